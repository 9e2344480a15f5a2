//! Compares the generated DDL of each database with `recorded/ddl-<database>.txt`. If a change is intended,
//! run the tests with `ONCESINK_WRITE_DIGESTS=1` and review the difference.

mod database;
mod invented;

use std::path::Path;

use oncesink_engine::schemas::Schemas;
use oncesink_engine::{Batch, SinkError};
use oncesink_mapping::internal::offline::{self, OfflineConnector, ProposalRequest, TableFactory};
use oncesink_mapping::plan::ConfiguredTableMappings;
use oncesink_mapping::plan::capability::Target;
use serde_json::{Value, json};

use self::database::{Speaks, needed};
use crate::transcript::{self, CONNECTORS, EchoTable, TestRecord};

const ADD: &str = "unknown_fields = 'add'";

fn mappings(options: &str) -> ConfiguredTableMappings {
    serde_json::from_value(json!({ "table": toml::from_str::<Value>(options).unwrap() })).unwrap()
}

fn batch(value: &str) -> Batch {
    transcript::batch("t", &Schemas::default(), (0..).zip(&[TestRecord::with_value(value)]))
}

fn field(name: &str, of: &str) -> Value {
    json!({ "field": name, "type": of, "optional": true })
}

/// Returns a batch with one record in Kafka Connect's envelope, in which all of these fields have one value.
fn typed(fields: &[Value], value: &Value) -> Batch {
    let row: Value = fields.iter().map(|field| (field["field"].as_str().unwrap(), value.clone())).collect();
    batch(&format!(r#"{{"schema":{},"payload":{row}}}"#, json!({ "type": "struct", "fields": fields })))
}

fn message(result: Result<(), SinkError>) -> String {
    match result {
        Ok(()) => "accepted".to_owned(),
        Err(SinkError::Bad(bad)) => bad[0].message.clone(),
        Err(SinkError::Failed(failure)) => failure.message,
    }
}

fn create(connector: &dyn OfflineConnector, options: &str, batch: &Batch) -> String {
    let tables = connector.ddl(&mappings(options), "t", &Vec::from_iter(batch.records()));
    tables.map_or_else(|error| error, |tables| tables.into_iter().map(|(_, sql)| sql).collect())
}

fn every_type() -> Vec<Value> {
    let plain = "int8 int16 int32 int64 float double boolean string bytes".split(' ');
    let mut fields: Vec<Value> = plain.map(|of| field(of, of)).collect();
    let mut add = |name: &str, of: &str, logical: &str, parameters: Value| {
        fields.push(
            json!({ "field": name, "type": of, "optional": true, "name": logical, "parameters": parameters }),
        );
    };
    for (of, names) in [
        ("int32", "time.Date time.Year"),
        ("int64", "time.MicroTime time.MicroTimestamp time.NanoTimestamp time.MicroDuration"),
        ("string", "time.ZonedTimestamp time.ZonedTime time.Interval data.Json data.Uuid"),
    ] {
        names.split(' ').for_each(|name| add(&name[5..], of, &format!("io.debezium.{name}"), json!({})));
    }
    for length in ["1", "64", "65", "5000"] {
        add(&format!("bits{length}"), "bytes", "io.debezium.data.Bits", json!({ "length": length }));
    }
    for (digits, scale) in
        [(0, 2), (5, -2), (2, 5), (15, 2), (16, 2), (65, 30), (65, 31), (66, 0), (1000, 0), (1001, 0)]
    {
        let parameters =
            json!({ "scale": scale.to_string(), "connect.decimal.precision": digits.to_string() });
        add(
            &format!("decimal {digits} {scale}"),
            "bytes",
            "org.apache.kafka.connect.data.Decimal",
            parameters,
        );
    }
    for of in ["int32", "string"] {
        fields.push(
            json!({ "field": format!("{of}s"), "type": "array", "optional": true, "items": { "type": of } }),
        );
    }
    fields
}

fn new_tables(connector: &dyn OfflineConnector, out: &mut Vec<String>) {
    let keyed = |key: &[&str]| format!("mode = 'upsert'\ndelete = 'none'\nkey = {key:?}");
    let conversions = "by_name = true\ncolumns.u = { from = 'value.int64', as = 'unsigned' }\n\
        columns.n = { from = 'value.string', as = 'number' }";
    out.push(create(connector, conversions, &typed(&every_type(), &Value::Null)));
    for fields in every_type().chunks(5) {
        let key = Vec::from_iter(fields.iter().map(|field| field["field"].as_str().unwrap()));
        out.push(create(connector, &keyed(&key), &typed(fields, &Value::Null)));
    }
    let lines = batch(r#"{"lines":[{"id":"a","n":1}]}"#);
    out.push(create(
        connector,
        "table = 's.t'\nmode = 'replace'\nkey = ['id']\nrows = 'value.lines'",
        &lines,
    ));
    let long = ["a".repeat(63), "a".repeat(64), "é".repeat(64), "a".repeat(65)];
    let names = ["a\"b`c", "xmin", "XMIN", "DB_ROW_ID", "rowid", "a ", "🦀", "ID", "É", "SQLite_a", "s.t"];
    for name in names.into_iter().chain(long.iter().map(String::as_str)) {
        let fields = ["id", "é", name].map(|name| field(name, "int32"));
        out.push(create(connector, "", &typed(&fields, &Value::Null)));
        out.push(create(connector, &format!("table = '{name}'"), &typed(&fields[..1], &Value::Null)));
    }
    for (columns, key) in [(16, 16), (17, 17), (33, 33), (1017, 1), (1018, 1), (1601, 1)] {
        let names = Vec::from_iter((0..columns).map(|nth| format!("c{nth}")));
        let fields = Vec::from_iter(names.iter().map(|name| field(name, "int32")));
        let key = Vec::from_iter(names.iter().take(key).map(String::as_str));
        let sql = create(connector, &keyed(&key), &typed(&fields, &Value::Null));
        out.push(format!("{columns} columns: {}", sql.lines().next().unwrap()));
    }
}

fn widened_columns(connector: &dyn OfflineConnector, out: &mut Vec<String>) {
    for (of, value) in [
        ("smallint", "70000"),
        ("smallint NOT NULL", "70000"),
        ("smallint[]", "[70000]"),
        ("bigint", "123456789012345678901234567890"),
        ("bigint NOT NULL", "\"a\""),
        ("int unsigned", "5000000000"),
        ("decimal(4,2)", "1234.5"),
        ("decimal(4,2)", "1.234"),
        ("float(10)", "1e100"),
        ("varchar(2)", "\"abc\""),
        ("varchar(2) PRIMARY KEY", "\"abc\""),
        ("boolean", "\"perhaps\""),
        ("date", "\"2026-01-02T03:04:05\""),
    ] {
        let tables = offline::tables(&format!("CREATE TABLE t (c {of})"), "", connector.dialect()).unwrap();
        let result = connector.encode(&mappings(ADD), &tables, "t", &batch(&format!(r#"{{"c":{value}}}"#)));
        out.push(format!("{of}: {}", result.map_or_else(|error| error, |result| message(result.map(drop)))));
    }
}

fn proposals(connector: &dyn OfflineConnector, out: &mut Vec<String>) {
    let sample = r#"{"orderId":1,"price":1.5,"wide":0.1234567890123,"huge":1e90,"paid":true,"day":"2026-01-02",
        "local":"2026-01-02T03:04:05","at":"2026-01-02T03:04:05Z","created_at":1700000000000,"none":null,
        "list":[1],"nested":{"a":"b"},"xmin":1,"rowid":1,"db_row_id":1,"a\"b`c":1,"PAID":1}"#;
    for (topic, batch) in [("pg_orders", batch(sample)), ("sqlite_a.b", typed(&every_type(), &Value::Null))] {
        let request = ProposalRequest { topic, offsets: Some(true), ..ProposalRequest::default() };
        let proposal = connector.propose(&request, &Vec::from_iter(batch.records())).unwrap();
        out.extend([proposal.sql, proposal.keys].into_iter().chain(proposal.notes));
    }
}

/// The bundled database with this index.
struct Bundled<const NTH: usize>;

impl<const NTH: usize> Speaks for Bundled<NTH> {
    const REQUIRES_PRIMARY_KEY: bool = matches!(Target::ALL[NTH], Target::Mysql);
    const FACTORY: TableFactory = TableFactory::new::<EchoTable>(Target::ALL[NTH].dialect());
}

async fn compare<const NTH: usize>() {
    let ((name, connector), mut out) = (CONNECTORS[NTH], Vec::new());
    new_tables(connector, &mut out);
    widened_columns(connector, &mut out);
    proposals(connector, &mut out);
    let (table, one) = ("CREATE TABLE t (id int)", typed(&[field("id", "int32")], &json!(1)));
    for fields in every_type().chunks(2) {
        out.push(needed::<Bundled<NTH>>(table, ADD, &typed(fields, &json!(1))).await);
    }
    out.push(needed::<Bundled<NTH>>("", "create = true", &one).await);
    out.push(needed::<Bundled<NTH>>(table, r#"columns.id.sql = 'f(:a, "b") /*! c */'"#, &one).await);

    let found = out.join("\n") + "\n";
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/digests/recorded/ddl-{name}.txt"));
    if std::env::var_os("ONCESINK_WRITE_DIGESTS").is_some() {
        std::fs::write(&path, &found).unwrap();
    }
    let recorded = std::fs::read_to_string(&path).unwrap();
    for (nth, (found, recorded)) in found.lines().zip(recorded.lines()).enumerate() {
        assert_eq!(found, recorded, "{}:{}", path.display(), nth + 1);
    }
    assert_eq!(found.len(), recorded.len());
}

#[tokio::test]
async fn postgres_gets_the_recorded_ddl() {
    compare::<0>().await;
}

#[tokio::test]
async fn mysql_gets_the_recorded_ddl() {
    compare::<1>().await;
}

#[tokio::test]
async fn sqlite_gets_the_recorded_ddl() {
    compare::<2>().await;
}
