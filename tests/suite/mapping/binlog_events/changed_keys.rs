//! What a changed key needs of the account, and what `verify` makes of it later.

use oncesink_test_support::kafka::Record;

use super::Tool;
use crate::harness::{Mysql, Sqlite, TestDatabase, TestPipeline};

/// Returns a sink whose topic inserts row 1.
async fn pipeline<P: TestDatabase>() -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create("changed_keys", 1).await;
    pipeline.schema.execute("CREATE TABLE boats (id integer PRIMARY KEY)").await;
    pipeline.sink_lines = "table = { table = 'boats', rows = 'value.data', key_from = 'value', \
        delete_when.'value.type' = 'delete' }"
        .to_owned();

    produce(&pipeline, Tool::Maxwell.event("insert", r#"{"id":1}"#, "")).await;
    pipeline
}

async fn produce<P: TestDatabase>(pipeline: &TestPipeline<P>, event: String) {
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(event)]).await;
}

fn changed_key() -> String {
    Tool::Maxwell.event("update", r#"{"id":2}"#, r#","old":{"id":1}"#)
}

#[tokio::test(flavor = "multi_thread")]
async fn verify_accepts_a_changed_key_from_before_a_new_column() {
    let pipeline = pipeline::<Sqlite>().await;
    produce(&pipeline, changed_key()).await;
    pipeline.run_until_end().await;

    pipeline.schema.execute("ALTER TABLE boats ADD name text").await;
    pipeline.cli("verify").await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_printed_grant_shows_a_running_sink_the_cascade_that_was_hidden() {
    let mut pipeline = pipeline::<Mysql>().await;
    pipeline.run_until_end().await;
    let notes =
        "CREATE TABLE notes (boat integer, FOREIGN KEY (boat) REFERENCES boats (id) ON DELETE CASCADE);
                 INSERT INTO notes VALUES (1)";
    pipeline.schema.execute(notes).await;

    let (url, account) = pipeline.schema.database.unprivileged_account().await;
    let tables = "SELECT CAST(TABLE_NAME AS CHAR) FROM information_schema.TABLES
                  WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME <> 'notes'";
    for table in pipeline.schema.texts(tables).await {
        pipeline.schema.execute_as_root(&format!("GRANT ALL ON `{table}` TO {account}")).await;
    }
    pipeline.url = url;
    let stops_at = async |decision: &str| {
        let rows = format!("kafka_offsets WHERE state_reason LIKE '%decision {decision}: %'");
        pipeline.wait_for_rows_in(&rows, 1).await;
        pipeline.schema.texts("SELECT state_reason FROM kafka_offsets").await.remove(0)
    };

    let _process = pipeline.run();
    produce(&pipeline, changed_key()).await;
    let reason = stops_at("hidden_cascade").await;
    let grant = reason.split_once("Run: ").and_then(|(_, rest)| rest.split_once(';')).expect(&reason).0;
    pipeline.schema.execute_as_root(grant).await;
    pipeline.cli("resume").await.assert_success();

    stops_at("changed_key_cascade").await;
    assert_eq!(pipeline.schema.count("notes").await, 1);
}
