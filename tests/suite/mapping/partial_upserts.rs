//! An upsert can omit a required column even if the catalog does not show plainly that it is required.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use crate::harness::{Mysql, Sqlite, TestDatabase, TestPipeline};

/// Sends partial upserts for the existing row 1 and the missing row 2.
async fn pipeline<P: TestDatabase>(ddl: &str) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create("partial", 1).await;
    pipeline.sink_lines =
        "on_bad_record = 'dead-letter'\ntable = { table = 't', mode = 'upsert', delete = 'none' }".into();
    pipeline.schema.execute(&format!("{ddl}; INSERT INTO t VALUES (1, 'a', 1, 1)")).await;
    pipeline
        .kafka
        .produce(&pipeline.topic, ["1", "2"].map(|id| Record::to(0).key(id).value(r#"{"n":6}"#)))
        .await;
    pipeline
}

async fn updates_only_the_existing_row<P: TestDatabase>(ddl: &str, code: &str) {
    let pipeline = pipeline::<P>(ddl).await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).key("3").value(r#"{"name":"c","n":7}"#)]).await;
    pipeline.run_until_end().await;
    assert_eq!(
        pipeline.schema.texts("SELECT concat(id, name, n, filled) FROM t ORDER BY id").await,
        ["1a61", "3c71"]
    );
    assert_eq!(pipeline.schema.texts("SELECT reason FROM oncesink_dead_letters").await, [code]);
}

const TABLE: &str =
    "CREATE TABLE t (id integer PRIMARY KEY, name text NOT NULL, n integer, filled integer NOT NULL)";

#[tokio::test(flavor = "multi_thread")]
async fn a_trigger_fills_another_column_on_postgres() {
    let ddl = format!(
        "{TABLE}; CREATE FUNCTION fill() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.filled = 1; RETURN NEW; END';
         CREATE TRIGGER fill BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION fill()"
    );
    updates_only_the_existing_row::<Schema>(&ddl, "null_in_not_null").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_trigger_fills_another_column_on_mysql() {
    let ddl = format!("{TABLE}; CREATE TRIGGER fill BEFORE INSERT ON t FOR EACH ROW SET NEW.filled = 1");
    updates_only_the_existing_row::<Mysql>(&ddl, "missing_field").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_column_has_a_domain_on_postgres() {
    let ddl = "CREATE DOMAIN label AS text NOT NULL; CREATE DOMAIN one AS integer NOT NULL DEFAULT 1;
               CREATE TABLE t (id integer PRIMARY KEY, name label, n integer, filled one)";
    updates_only_the_existing_row::<Schema>(ddl, "missing_field").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn check_warns_if_no_record_can_insert_a_row() {
    let pipeline = pipeline::<Sqlite>(TABLE).await;
    pipeline.cli("check").await.assert_failure(0, "no sampled record can insert a row into t");
    pipeline
        .kafka
        .produce(&pipeline.topic, [Record::to(0).key("3").value(r#"{"name":"c","filled":1}"#)])
        .await;
    assert!(!pipeline.cli("check").await.assert_success().contains("WARN"));
}
