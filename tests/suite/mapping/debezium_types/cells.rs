//! Writes every cell of the table to one database.
//!
//! A cell is one form of one value from one source, with or without a schema. It starts without options. As
//! long as an error or a warning names an option that the table lists for it, that option is added. In the
//! end, no listed option may be left over, and the database must hold the right value.
//!
//! All cells share one table, which has a row for each cell and a column for each type. Cells with the same
//! options share a sink and a batch.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use oncesink::plan::{ConfiguredTableMappings, Shown};
use oncesink::store::Store;
use oncesink::{Batch, Part, Sink, SinkError, SliceBuilder, TopicPartition};
use serde_json::{Value, json};

use super::table::{MYSQL, Source, Table};
use crate::mapping::behaviour::CaseDatabase;

struct Cell {
    id: usize,
    /// Identifies the cell in a failure.
    name: String,
    column: usize,
    /// The values of the events for its row, in order.
    events: Vec<String>,
    /// The options that were added so far, and the others that it needs.
    options: BTreeSet<String>,
    missing: Vec<String>,
    /// The stored value, or the advice in the error.
    expected: Result<String, String>,
}

/// Runs the cells of one database. `has_extensions` selects those that need pgvector or PostGIS.
pub(super) async fn run<W: CaseDatabase>(db: &W, database: usize, has_extensions: bool) {
    let (types, mut pending) = cells(database, has_extensions);
    let count = pending.len();
    assert!(count > 10, "{count} cells");
    let columns: String = types.iter().enumerate().map(|(nth, name)| format!(", c{nth} {name}")).collect();
    db.execute(&format!("CREATE TABLE t (id integer PRIMARY KEY{columns})")).await;

    let mut written = Vec::new();
    let mut failures = Vec::new();
    while !pending.is_empty() {
        let mut groups = BTreeMap::<_, Vec<Cell>>::new();
        for cell in std::mem::take(&mut pending) {
            groups.entry(cell.options.clone()).or_default().push(cell);
        }
        for (options, cells) in groups {
            let sink = open(db, &mapping(&options, &cells)).await.expect("a sink");
            let mut accepted = Vec::new();
            for mut cell in cells {
                let messages = complaints::<W>(&sink, &cell);
                match (cell.missing.iter().position(|option| names(&messages, option)), &cell.expected) {
                    (Some(nth), _) => {
                        cell.options.insert(cell.missing.remove(nth));
                        pending.push(cell);
                    }
                    (None, Ok(_)) if messages.is_empty() && cell.missing.is_empty() => accepted.push(cell),
                    (None, Err(advice)) if messages.contains(advice) => {}
                    _ => failures
                        .push(format!("{}: lacks {:?} and gets {messages:?}", cell.name, cell.missing)),
                }
            }
            for nth in 0..2 {
                let events =
                    accepted.iter().filter_map(|cell| Some((cell.id, cell.events.get(nth)?.as_str())));
                write(db, &sink, batch(events)).await.unwrap_or_else(|error| panic!("{options:?}: {error}"));
            }
            written.extend(accepted);
        }
    }

    let rows = stored(db, database, &types).await;
    assert_eq!(rows.len(), written.len());
    for Cell { id, name, column, expected, .. } in written {
        let found = &rows[&id][column];
        let expected = expected.unwrap();
        let document = |text: &str| serde_json::from_str::<Value>(text).ok();
        let is_document = types[column].to_lowercase().starts_with("json");
        if *found != expected
            && !(is_document && document(found).is_some_and(|one| Some(one) == document(&expected)))
        {
            failures.push(format!("{name}: stored {found}, not {expected}"));
        }
    }
    assert!(failures.is_empty(), "{} of {count} cells fail:\n{}", failures.len(), failures.join("\n"));
}

/// Returns the types of the target columns, and the cells.
fn cells(database: usize, has_extensions: bool) -> (Vec<String>, Vec<Cell>) {
    let table = Table::read();
    let mut types = Vec::new();
    let mut cells = Vec::new();
    for case in &table.cases {
        let target = &case.targets()[database];
        if target.extension.is_some() != has_extensions {
            continue;
        }
        let column = types.iter().position(|name| *name == target.column).unwrap_or_else(|| {
            types.push(target.column.clone());
            types.len() - 1
        });
        for form in case.sends.iter().filter(|form| form.null.is_none()) {
            for (source, has_schema) in case.sources().flat_map(|source| [(source, true), (source, false)]) {
                let id = cells.len();
                let schema = has_schema.then(|| table.schema(&form.schema));
                let values = form.previous.iter().chain([&form.json]);
                let mut missing = [form.options(has_schema), target.needs.clone()].concat();
                missing.extend(target.with_schema.iter().filter(|_| has_schema).cloned());
                let options = match form.undetected || target.undetected {
                    true => missing.drain(..).collect(),
                    false => BTreeSet::new(),
                };
                let changed =
                    form.schemaless_stored.as_ref().filter(|_| !has_schema).or(form.stored.as_ref());
                let stored =
                    changed.map(|all| &all[database]).or(target.stored.as_ref()).unwrap_or(&case.value);
                cells.push(Cell {
                    id,
                    name: format!(
                        "{} {:?} as {} {} into {} (schema: {has_schema})",
                        source.key, case.types[source.key], form.schema, form.json, target.column
                    ),
                    column,
                    events: values.map(|value| event(source, id, column, value, schema.clone())).collect(),
                    options,
                    missing,
                    expected: target.rejected.clone().map_or_else(|| Ok(stored.clone()), Err),
                });
            }
        }
    }
    (types, cells)
}

/// Builds a change event. The value stays text, so that its digits are not changed.
fn event(source: Source, id: usize, column: usize, value: &str, schema: Option<Value>) -> String {
    let row = format!(r#"{{"id":{id},"c{column}":{value}}}"#);
    let payload = match source.connector {
        Some(name) => {
            format!(r#"{{"before":null,"after":{row},"source":{{"connector":"{name}"}},"op":"u"}}"#)
        }
        None => row,
    };
    let Some(mut field) = schema else { return payload };
    field["field"] = json!(format!("c{column}"));
    let mut schema = json!({ "type": "struct", "fields": [{ "field": "id", "type": "int32" }, field] });
    if source.connector.is_some() {
        schema["field"] = json!("after");
        schema = json!({ "type": "struct", "fields": [schema] });
    }
    format!(r#"{{"schema":{schema},"payload":{payload}}}"#)
}

/// Builds the table mapping for some cells. An `as` goes to each of their columns.
fn mapping(options: &BTreeSet<String>, cells: &[Cell]) -> String {
    let columns: BTreeSet<usize> = cells.iter().map(|cell| cell.column).collect();
    let lines = options.iter().flat_map(|option| match option.starts_with("as = ") {
        true => columns.iter().map(|column| format!("columns.c{column}.{option}\n")).collect(),
        false => vec![format!("{option}\n")],
    });
    lines.chain(["format = \"debezium\"".to_owned()]).collect()
}

/// Whether a message names an option. No message can know the scale of a decimal.
fn names(message: &str, option: &str) -> bool {
    let (name, value) = option.split_once(" = ").expect(option);
    let names_option =
        message.contains(&format!("{name} = ")) || message.contains(&format!("set {name} to "));
    names_option && message.contains(value.split(':').next().unwrap_or(value))
}

/// Returns the errors for the events of a cell, or else the warnings for a sample that consists of them.
fn complaints<W: CaseDatabase>(sink: &W::Sink, cell: &Cell) -> String {
    let batch = batch(cell.events.iter().map(|event| (cell.id, event.as_str())));
    if let Err(error) = sink.encode(&batch) {
        return message(error);
    }
    let account = sink.account("t", &Vec::from_iter(batch.records())).expect("an account");
    account.shown(Shown::WithLargeSample).map(ToString::to_string).collect()
}

/// Returns each row's values by its id.
async fn stored<W: CaseDatabase>(db: &W, database: usize, types: &[String]) -> BTreeMap<usize, Vec<String>> {
    let printed =
        types.iter().enumerate().map(|(nth, name)| match database == MYSQL && name.starts_with("bit") {
            true => format!(", BIN(c{nth}) AS c{nth}"),
            false => format!(", c{nth}"),
        });
    let rows = db.rows(&format!("SELECT id{} FROM t", printed.collect::<String>())).await;
    let row = |line: &String| {
        let mut values = line.split('|');
        (values.next().unwrap().parse().unwrap(), values.map(str::to_owned).collect())
    };
    rows.iter().map(row).collect()
}

/// Builds a batch of the topic `t` from ids, which become the keys, and values. Every record has the
/// timestamp 2026-11-30T23:30:00Z.
pub(super) fn batch<'v>(records: impl IntoIterator<Item = (usize, &'v str)>) -> Batch {
    let mut slice = SliceBuilder::new(TopicPartition::new("t", 0), 0);
    let mut is_empty = true;
    for (offset, (id, value)) in (0..).zip(records) {
        let key = format!(r#"{{"id":{id}}}"#);
        slice.push(offset, Some(1_796_081_400_000), None, Some(key.as_bytes()), Some(value.as_bytes()), []);
        is_empty = false;
    }
    Batch::new(if is_empty { Vec::new() } else { vec![Part::whole(Arc::new(slice.build()))] })
}

/// Opens a sink for the topic `t` with a table mapping in TOML.
pub(super) async fn open<W: CaseDatabase>(db: &W, mapping: &str) -> Result<W::Sink, String> {
    let table: Value = toml::from_str(mapping).expect(mapping);
    let keys: ConfiguredTableMappings =
        serde_json::from_str(&json!({ "table": table }).to_string()).expect(mapping);
    let store = db.store();
    let session = store.connect().await.expect("a session");
    let mut tx = store.begin(session, <W::Sink as Sink<W::Store>>::STATEMENTS).await.expect("a transaction");
    let sink = W::Sink::open(keys, &["t".to_owned()], &mut tx).await;
    store.rollback(tx).await;
    sink.map_err(message)
}

pub(super) async fn write<W: CaseDatabase>(db: &W, sink: &W::Sink, mut batch: Batch) -> Result<(), String> {
    if batch.parts().is_empty() {
        return Ok(());
    }
    batch.set_encoded(sink.encode(&batch).map_err(message)?);
    let store = db.store();
    let session = store.connect().await.expect("a session");
    let mut tx = store.begin(session, <W::Sink as Sink<W::Store>>::STATEMENTS).await.expect("a transaction");
    if let Err(error) = sink.write(&mut tx, &batch).await {
        store.rollback(tx).await;
        return Err(message(error));
    }
    store.guard(&mut tx).await.expect("no warnings from the server");
    store.commit(tx).await.unwrap_or_else(|error| panic!("COMMIT: {error:?}"));
    Ok(())
}

fn message(error: SinkError) -> String {
    match error {
        SinkError::Bad(bad) => bad.into_iter().map(|bad| bad.message).collect(),
        SinkError::Failed(failure) => failure.message,
    }
}
