//! Encodes records for a connector, and writes the outcome as text.

use std::fmt::Write;
use std::sync::Arc;

use oncesink_engine::internal::Decision;
use oncesink_engine::schemas::Schemas;
use oncesink_engine::{Batch, Part, Reason, Severity, Shown, SinkError, SliceBuilder, TopicPartition};
use oncesink_mapping::internal::offline::{
    self, DeclarableTable, DeclaredTable, OfflineConnector, TableFactory,
};
use oncesink_mapping::plan::capability::Target;
use oncesink_mapping::plan::{
    AcceptedValueKind, Cell, Column, ConfiguredTableMappings, EncodedBatch, SelectedRows, Table,
};
use oncesink_mapping::value::{ColumnReadOptions, ConversionError};

/// Each connector with the name of the SQL dialect in which its tables are declared.
pub(crate) const CONNECTORS: [(&str, &dyn OfflineConnector); 4] = [
    ("postgres", oncesink_postgres::internal::DRY),
    ("mysql", oncesink_mysql::internal::DRY),
    ("sqlite", oncesink_sqlite::internal::DRY),
    ("postgres", &TableFactory::new::<EchoTable>(Target::Postgres.dialect())),
];

/// A record to send.
#[derive(Clone, Default)]
pub(crate) struct TestRecord {
    pub(crate) key: Option<Vec<u8>>,
    pub(crate) value: Option<Vec<u8>>,
    pub(crate) headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

impl TestRecord {
    pub(crate) fn with_value(value: impl Into<Vec<u8>>) -> Self {
        Self { value: Some(value.into()), ..Self::default() }
    }
}

/// The configuration, the tables and the schemas of one topic.
pub(crate) struct TestSink<'t> {
    connector: &'t dyn OfflineConnector,
    /// This is `None` if the options are invalid, as random ones can be.
    keys: Option<ConfiguredTableMappings>,
    tables: Vec<DeclaredTable>,
    topic: &'t str,
    schemas: &'t Schemas,
}

impl<'t> TestSink<'t> {
    pub(crate) fn new(
        connector: &'t dyn OfflineConnector,
        options: &serde_json::Value,
        ddl: &str,
        topic: &'t str,
        schemas: &'t Schemas,
    ) -> Self {
        let keys = serde_json::from_value(options.clone()).ok();
        let tables = offline::tables(ddl, "ddl", connector.dialect()).unwrap();

        // Validation without tables must accept every mapping that fits some table.
        if keys.as_ref().is_some_and(|keys| connector.trial(keys, &tables, topic, &[]).is_ok())
            && let Some(mappings) = options["tables"].get(topic).or(options.get("table"))
        {
            let named = serde_json::from_value(serde_json::json!({ "tables": { topic: mappings } })).unwrap();
            assert_eq!(connector.validate(&named).mistakes, Vec::<String>::new(), "{options}");
        }
        Self { connector, keys, tables, topic, schemas }
    }

    /// Appends the outcome of writing these records.
    pub(crate) fn encode(&self, records: &[TestRecord], out: &mut String) {
        let Some(keys) = &self.keys else { return out.push_str("the options are invalid\n") };
        let encode = |batch: &Batch| self.connector.encode(keys, &self.tables, self.topic, batch);
        replay(self.topic, self.schemas, records, encode, out);
    }

    /// Returns the outcome of writing these records, with the messages but without the records' bytes.
    pub(crate) fn outcome_with_messages(&self, records: &[TestRecord]) -> Vec<String> {
        let mut out = String::new();
        self.encode(records, &mut out);
        let mut lines =
            Vec::from_iter(out.lines().skip_while(|line| line.starts_with("record ")).map(str::to_owned));

        let batch = batch(self.topic, self.schemas, (0..).zip(records));
        let encode = |keys| self.connector.encode(keys, &self.tables, self.topic, &batch);
        if let Some(Ok(Err(SinkError::Bad(bad)))) = self.keys.as_ref().map(encode) {
            lines.extend(bad.into_iter().map(|bad| format!("{}: {}", bad.offset, bad.message)));
        }
        lines
    }

    /// Appends what `oncesink test` and `oncesink preview --ddl` show for these records.
    pub(crate) fn inspect(&self, records: &[TestRecord], out: &mut String) {
        let Some(keys) = &self.keys else { return };
        let batch = batch(self.topic, self.schemas, (0..).zip(records));
        let records = Vec::from_iter(batch.records());
        if let Ok(trial) = self.connector.trial(keys, &self.tables, self.topic, &records) {
            for effect in trial.effects.iter().flatten().flatten() {
                writeln!(out, "{} {} {:?} {:?}", effect.verb, effect.table, effect.cells, effect.adds)
                    .unwrap();
            }

            let likely =
                trial.account.shown(Shown::WithLargeSample).filter(|one| one.severity == Severity::Warning);
            let misread = Vec::from_iter(likely.map(|warning| &warning.subject));
            writeln!(out, "{:?} {misread:?}", trial.account.fields).unwrap();
        }

        let Ok(tables) = self.connector.ddl(keys, self.topic, &records) else {
            return out.push_str("no table can be derived\n");
        };
        for (table, ddl) in tables {
            writeln!(out, "table {table}: {:?}", without_comments(&ddl)).unwrap();
        }
    }
}

/// Returns the lines of generated SQL without their comments, which are messages to the user.
fn without_comments(sql: &str) -> Vec<&str> {
    let lines = sql.lines().map(|line| line.split_once("-- ").map_or(line, |(code, _)| code).trim());
    lines.filter(|line| !line.is_empty()).collect()
}

pub(crate) fn batch<'r>(
    topic: &str,
    schemas: &Schemas,
    records: impl Iterator<Item = (i64, &'r TestRecord)>,
) -> Batch {
    let mut slice = SliceBuilder::new(TopicPartition::new(topic, 3), 0);
    for (offset, record) in records {
        let headers = record.headers.iter().map(|(name, value)| (&name[..], value.as_deref()));
        let timestamp = (offset % 7 != 6).then_some(1_700_000_000_000 + offset);
        slice.push(offset, timestamp, None, record.key.as_deref(), record.value.as_deref(), headers);
    }
    let batch = Batch::new(vec![Part::whole(Arc::new(slice.build()))]);
    schemas.serve(batch.parts());
    batch
}

/// Encodes records as a writer does: again and again without the bad ones, until the batch is accepted.
pub(crate) fn replay(
    topic: &str,
    schemas: &Schemas,
    records: &[TestRecord],
    encode: impl Fn(&Batch) -> Result<Result<EncodedBatch, SinkError>, String>,
    out: &mut String,
) {
    let mut remaining: Vec<(i64, &TestRecord)> = (0..).zip(records).collect();
    for (offset, record) in &remaining {
        let [key, value] = [&record.key, &record.value].map(|bytes| printable(bytes.as_deref()));
        writeln!(out, "record {offset}: {key} {value}").unwrap();
    }
    while !remaining.is_empty() {
        match encode(&batch(topic, schemas, remaining.iter().copied())) {
            Ok(Ok(planned)) => return write_plan(&planned, out),
            Ok(Err(SinkError::Bad(bad))) => {
                for bad in &bad {
                    assert_eq!(bad.decision, Decision::of_stored_reason(&bad.message), "{bad}");
                    let place = (&bad.table, &bad.column, &bad.sql_state);
                    writeln!(out, "bad {}: {} {place:?}", bad.offset, bad.code()).unwrap();
                }
                remaining.retain(|(offset, _)| bad.iter().all(|bad| bad.offset != *offset));
            }
            Ok(Err(SinkError::Failed(failure))) => panic!("a record caused a failure: {failure}"),
            Err(_) => return out.push_str("the tables do not fit the configuration\n"),
        }
    }
}

fn printable(bytes: Option<&[u8]>) -> String {
    match bytes.map(|bytes| (bytes, str::from_utf8(bytes))) {
        None => "NULL".to_owned(),
        Some((_, Ok(text))) if !text.contains(char::is_control) => format!("'{text}'"),
        Some((bytes, _)) => format!("x{}", hex::encode(bytes)),
    }
}

fn write_plan(planned: &EncodedBatch, out: &mut String) {
    let counts = planned.written.total();
    writeln!(out, "counts {:?}", [counts.records, counts.deleted, counts.collapsed, counts.skipped]).unwrap();
    for (target, changes) in &planned.targets {
        let order = Vec::from_iter(changes.in_order().map(|(group, row)| printable(Some(group.row(row)))));
        let truncate = changes.truncate().map(|record| record.offset);
        writeln!(out, "target {target} {truncate:?} {} {order:?}", changes.is_one_each()).unwrap();
        write_rows("required", changes.changed_before_deletes(), out);
        write_rows("delete", changes.deletes(), out);
        changes.groups().for_each(|rows| write_rows("write", rows, out));
        changes.updates().for_each(|rows| write_rows("update", rows, out));
    }
}

fn write_rows(action: &str, rows: SelectedRows<'_>, out: &mut String) {
    for nth in 0..rows.len() {
        out.push_str(action);
        for (column, cell) in rows.group.columns.iter().zip(rows.cells(nth)) {
            write!(out, " {column}={}", printable(cell)).unwrap();
        }
        for source in rows.sources.get(nth).into_iter().flatten() {
            write!(out, " @{}", source.offset).unwrap();
        }
        out.push('\n');
    }
}

/// A third party's table. It has only the required methods, and encodes the `Cell` and `ColumnReadOptions`
/// that it receives.
#[derive(Debug)]
pub(crate) struct EchoTable {
    name: String,
    columns: Vec<Column>,
    primary_key: Vec<String>,
}

impl DeclarableTable for EchoTable {
    fn declared(declared: &DeclaredTable) -> Self {
        let takes = |name: &str| match name {
            "bytea" => AcceptedValueKind::Bytes,
            "json" | "jsonb" => AcceptedValueKind::Json,
            "text" | "varchar" => AcceptedValueKind::Text,
            _ if name == "date" || name.starts_with("time") => AcceptedValueKind::Time,
            _ => AcceptedValueKind::Plain,
        };
        let columns = declared.columns.iter().map(|column| declared.column(column, takes(&column.of.name)));
        Self {
            name: declared.name.clone(),
            columns: columns.collect(),
            primary_key: declared.primary.clone(),
        }
    }

    fn extended(&self, added: Self) -> Self {
        let columns = [self.columns.clone(), added.columns].concat();
        Self { name: self.name.clone(), columns, primary_key: self.primary_key.clone() }
    }
}

impl Table for EchoTable {
    fn display(&self) -> String {
        self.name.clone()
    }

    fn columns(&self) -> &[Column] {
        &self.columns
    }

    fn encode(
        &self,
        _: usize,
        cell: Cell<'_>,
        form: &ColumnReadOptions,
        out: &mut Vec<u8>,
    ) -> Result<(), ConversionError> {
        let text = match cell {
            Cell::Json("13") => return Err(ConversionError::new(Reason::OutOfRange, "a number")),
            Cell::Json(json) => json.to_owned(),
            Cell::Bytes(bytes) => format!("bytes {}", hex::encode(bytes)),
        };
        let reading = form.reading.map_or("", |reading| reading.name());
        out.extend(format!("{text}|{reading}|{}", if form.zone.is_some() { "zone" } else { "" }).bytes());
        Ok(())
    }

    fn primary_key(&self) -> Vec<String> {
        self.primary_key.clone()
    }

    fn check_key(&self, _: &[usize]) -> Result<(), String> {
        Ok(())
    }

    fn json_types(&self) -> &'static str {
        "json"
    }
}
