//! Replica mode, and the refusals and warnings for tables that copy a source table.

mod heirs;
mod mode;
mod new_columns;
mod null_characters;
mod publication;
mod refusals;
mod warnings;

use oncesink_test_support::kafka::Record;
use serde_json::{Value, json};

use crate::harness::{TestDatabase, TestPipeline};

const REPLICA: &str = ", replica = true";

/// Creates a sink for change events. Its table `t` has a cascading foreign key to itself, and a trigger that
/// writes to `audit`.
async fn pipeline<P: TestDatabase>() -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create("replica", 1).await;
    let (function, body) = match P::KIND {
        "postgres" => (
            "CREATE FUNCTION log() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO audit VALUES (1); RETURN NULL; END';",
            "EXECUTE FUNCTION log()",
        ),
        _ => ("", "BEGIN INSERT INTO audit VALUES (1); END"),
    };
    let ddl = format!(
        "CREATE TABLE t (id integer PRIMARY KEY, parent integer, email varchar(40),
                         FOREIGN KEY (parent) REFERENCES t (id) ON DELETE CASCADE);
         CREATE TABLE audit (n integer); {function}
         CREATE TRIGGER logs AFTER INSERT ON t FOR EACH ROW {body}"
    );
    pipeline.schema.execute(&ddl).await;
    pipeline.sink_lines = "table.table = 't'\ntable.format = 'debezium'\n".into();
    pipeline
}

fn event_from(connector: &str, row: &Value) -> Record {
    let event = json!({ "op": "u", "before": null, "after": row, "source": { "connector": connector } });
    tombstone(&row["id"]).value(event.to_string())
}

fn event(row: &Value) -> Record {
    event_from("postgresql", row)
}

fn tombstone(id: &Value) -> Record {
    Record::to(0).key(json!({ "id": id }).to_string())
}
