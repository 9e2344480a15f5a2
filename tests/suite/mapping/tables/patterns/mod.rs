//! Tables that a field or a header of the record names.

mod advice;
mod deletes;
mod guards;
mod lists;
mod load;
mod missing;
mod names;
mod recipes;
mod restarts;
mod shards;
mod templates;

use super::*;

/// Creates a pipeline with these lines for the sink, and a table `(id, note)` for each name.
async fn with_tables<H: TestDatabase>(partitions: i32, lines: &str, tables: &[&str]) -> TestPipeline<H> {
    let mut pipeline = TestPipeline::<H>::create("patterns", partitions).await;
    pipeline.sink_lines = lines.to_owned();
    for table in tables {
        create_table(&pipeline, table).await;
    }
    pipeline
}

async fn create_table<H: TestDatabase>(pipeline: &TestPipeline<H>, table: &str) {
    pipeline.schema.execute(&format!("CREATE TABLE \"{table}\" (id integer PRIMARY KEY, note text)")).await;
}

const BY_TYPE: &str = "table = { table = 'ev_${value.type}' }";

fn event(partition: i32, kind: &str, id: i32) -> Record {
    Record::to(partition).value(json!({ "type": kind, "id": id }).to_string())
}

async fn send<H: TestDatabase>(pipeline: &TestPipeline<H>, records: impl IntoIterator<Item = Record>) {
    pipeline.kafka.produce(&pipeline.topic, Vec::from_iter(records)).await;
}

async fn ids<H: TestDatabase>(pipeline: &TestPipeline<H>, table: &str) -> String {
    rows(pipeline, &format!("\"{table}\""), "id").await
}

/// Sends records with these values to the first partition.
async fn send_values<H: TestDatabase>(pipeline: &TestPipeline<H>, values: impl IntoIterator<Item = Value>) {
    send(pipeline, values.into_iter().map(|value| Record::to(0).value(value.to_string()))).await;
}

/// Runs a command that prints SQL, and then that SQL, which it returns.
async fn run_sql_of<H: TestDatabase>(pipeline: &TestPipeline<H>, command: &str) -> String {
    let sql = pipeline.cli(command).await.assert_success();
    pipeline.schema.execute(&sql).await;
    sql
}

/// Returns a prefix for the names of further schemas, which the sink may create and write.
async fn schema_prefix<H: TestDatabase>(pipeline: &TestPipeline<H>) -> String {
    let prefix = oncesink_test_support::unique("t") + "_";
    if H::KIND == "mysql" {
        let account = pipeline.schema.texts("SELECT substring_index(current_user(), '@', 1)").await.remove(0);
        pipeline.schema.execute_as_root(&format!("GRANT ALL ON `{prefix}%`.* TO {account}")).await;
    }
    prefix
}

/// Returns the type of a column that can collect fields.
fn json_type<H: TestDatabase>() -> &'static str {
    if H::KIND == "postgres" { "jsonb" } else { "json" }
}

fn of_tenant(tenant: &str, record: Record) -> Record {
    record.header("tenant", Some(tenant.as_bytes()))
}

/// Returns the offset and the code of each dead letter that is new.
async fn letters<H: TestDatabase>(pipeline: &TestPipeline<H>) -> String {
    let query = "SELECT concat(record_offset, ':', reason) FROM oncesink_dead_letters
                 WHERE status = 'new' ORDER BY partition_id, record_offset";
    pipeline.schema.texts(query).await.join(" ")
}

/// Returns the unqualified names of the recorded members.
async fn members<H: TestDatabase>(pipeline: &TestPipeline<H>) -> String {
    let recorded =
        pipeline.schema.texts("SELECT reason FROM oncesink_events WHERE kind = 'table_used'").await;
    let names = recorded.iter().map(|name| name.rsplit('.').next().unwrap());
    Vec::from_iter(std::collections::BTreeSet::from_iter(names)).join(" ")
}

/// Runs the sink until it gives up for a reason that only an operator can remove.
async fn assert_waits<H: TestDatabase>(pipeline: &TestPipeline<H>, offset: i64, expected: &'static str) {
    let sink = pipeline.run();
    let waiting = format!("waiting at offset {offset}");
    sink.wait_for_line(move |line| line.text.contains(&waiting) && line.text.contains(expected), TIMEOUT)
        .await;
    sink.terminate();
    sink.wait_exit(TIMEOUT).await;
}
