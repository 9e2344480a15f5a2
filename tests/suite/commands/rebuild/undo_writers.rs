//! `reset --delete-rows` and `verify` on a table that other sinks or applications write too.

use std::ops::Range;

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use serde_json::{Value, json};

use super::undo_loss::{assert_refused, assert_undone};
use super::{run, run_in};
use crate::harness::{Folder, Sqlite, TestDatabase, TestPipeline, on_all};

on_all!(
    #[ignore = "slow"]
    updates_of_a_sink_in_update_mode_are_kept,
    #[ignore = "slow"]
    updates_of_custom_sql_are_kept,
    #[slow_on(mysql, sqlite)]
    lost_values_and_returning_rows_are_reported,
);

const INSERT: &str = "table = { table = 't', columns = { source = 'topic', p = 'partition', o = 'offset' } }";
const UPDATE: &str = "table = { table = 't', mode = 'update', key = ['id'], delete = 'none' }";

fn records(ids: Range<i64>, paid: i64) -> impl Iterator<Item = Record> {
    ids.map(move |id| Record::to(0).key(id.to_string()).value(json!({ "id": id, "paid": paid }).to_string()))
}

/// Returns a sink that has inserted 20 unpaid orders.
async fn orders<P: TestDatabase>() -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create("undo_writers", 1).await;
    let table = "CREATE TABLE t (id integer PRIMARY KEY, paid integer, handled integer, unused integer,
                                 source varchar(249), p integer, o bigint)";
    pipeline.schema.execute(table).await;
    pipeline.sink_lines = INSERT.to_owned();
    pipeline.kafka.produce(&pipeline.topic, records(0..20, 0)).await;
    pipeline.run_until_end().await;
    pipeline
}

/// Writes payments with a sink that has its own topic and group, and returns its configuration.
async fn pay<P: TestDatabase>(pipeline: &TestPipeline<P>, mapping: &str, ids: Range<i64>) -> String {
    let topic = pipeline.kafka.topic("payments", 1).await;
    pipeline.kafka.produce(&topic, records(ids, 1)).await;
    let config = pipeline.config().replace(&pipeline.topic, &topic).replace(INSERT, mapping);
    run(&config, "run --until-end").await.assert_success();
    config
}

/// Leaves the events as a version without declarations stored them.
async fn forget_declarations<P: TestDatabase>(pipeline: &TestPipeline<P>) {
    pipeline.schema.execute("DELETE FROM oncesink_events WHERE kind = 'table_access'").await;
}

async fn assert_payments_are_safe<P: TestDatabase>(pipeline: &TestPipeline<P>) {
    assert_refused(pipeline, 10, &["payments", "may have updated rows of"]).await;
    let verdict = run_in(pipeline, "verify --json").await;
    assert!(verdict.code == 4 && verdict.out.contains("shared_table"), "{}", verdict.out);
    assert_eq!(pipeline.schema.number("SELECT count(*) FROM t WHERE paid = 1").await, 20);
}

async fn updates_of_a_sink_in_update_mode_are_kept<P: TestDatabase>() {
    let pipeline = orders::<P>().await;
    pay(&pipeline, UPDATE, 0..20).await;
    assert_payments_are_safe(&pipeline).await;
    forget_declarations(&pipeline).await;
    assert_payments_are_safe(&pipeline).await;
    pipeline.schema.execute("DELETE FROM kafka_offsets WHERE topic LIKE '%payments%'").await;
    assert_payments_are_safe(&pipeline).await;

    // The advice in the refusal works.
    pipeline.schema.execute("DELETE FROM t WHERE o >= 10").await;
    run_in(&pipeline, "reset % --to 10 --delete-rows --reason test").await.assert_success();
    assert_eq!(pipeline.stored_offset(0).await, 10);
}

async fn updates_of_custom_sql_are_kept<P: TestDatabase>() {
    let pipeline = orders::<P>().await;
    let payments = pay(&pipeline, "table.sql = 'UPDATE t SET paid = :paid WHERE id = :id'", 0..20).await;
    assert_payments_are_safe(&pipeline).await;
    // The rows keep the effects of a statement that was edited later.
    pipeline.schema.execute("CREATE TABLE other (id integer, paid integer)").await;
    run(&payments.replace("UPDATE t", "UPDATE other"), "run --until-end").await.assert_success();
    assert_payments_are_safe(&pipeline).await;
    forget_declarations(&pipeline).await;
    assert_payments_are_safe(&pipeline).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sinks_that_only_insert_or_write_other_tables_are_no_obstacle() {
    let pipeline = orders::<Sqlite>().await;
    pipeline.schema.execute("CREATE TABLE other (id integer, paid integer)").await;
    let statement = "table.sql = 'INSERT INTO other SELECT id, :paid FROM t WHERE id = :id'";
    let unrelated = pay(&pipeline, statement, 0..5).await;
    forget_declarations(&pipeline).await;
    run_in(&pipeline, "verify").await.assert_success();
    assert_refused(&pipeline, 10, &["has not recorded how it writes"]).await;
    for _ in 0..2 {
        run(&unrelated, "run --until-end").await.assert_success();
        assert_eq!(pipeline.schema.count("oncesink_events").await, 1);
    }
    pay(&pipeline, &format!("into_rows = 'accept'\n{INSERT}"), 20..40).await;
    assert_undone(&pipeline, 10, 10).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn updates_of_a_rebuilt_table_are_kept() {
    let pipeline = orders::<Schema>().await;
    let rebuilt = pipeline.config().replace("group = \"", "group = \"v2-");
    pipeline.schema.execute("CREATE TABLE t2 (LIKE t INCLUDING ALL)").await;
    run(&rebuilt.replace("'t'", "'t2'"), "run --until-end").await.assert_success();
    pipeline.schema.execute("ALTER TABLE t RENAME TO t1; ALTER TABLE t2 RENAME TO t").await;
    run(&rebuilt, &format!("reset {} --to stored --reason swapped", pipeline.topic)).await.assert_success();
    pay(&pipeline, UPDATE, 0..20).await;
    let undo = format!("reset {} --to 10 --delete-rows --reason test", pipeline.topic);
    run(&rebuilt, &undo).await.assert_failure(1, "may have updated rows of");
}

async fn lost_values_and_returning_rows_are_reported<P: TestDatabase>() {
    let pipeline = orders::<P>().await;
    pipeline.schema.execute("UPDATE t SET unused = 1 WHERE id < 10").await;
    let dry_run = run_in(&pipeline, "reset % --to 10 --delete-rows --dry-run --json").await.assert_success();
    assert_eq!(serde_json::from_str::<Value>(&dry_run).unwrap()["warnings"], json!([]));

    // One record has the field, and an application fills the column in another row.
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(r#"{"id":20,"handled":1}"#)]).await;
    pipeline.run_until_end().await;
    pipeline.schema.execute("UPDATE t SET handled = 1 WHERE id = 12").await;
    pipeline.schema.execute("DELETE FROM t WHERE id IN (3, 15)").await;
    for flag in ["--dry-run", "--reason=test"] {
        let output = run_in(&pipeline, &format!("reset % --to 10 --delete-rows {flag}")).await;
        let warnings = output.err.clone();
        let output = output.assert_success() + &warnings;
        for words in ["in these columns: handled.", "will also write 1 row that", "erasure request"] {
            assert_eq!(output.matches(words).count(), 1, "{words}: {output}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_terminal_is_warned_and_asked_before_rows_are_deleted() {
    const WARNING: &str = "in these columns: handled.";
    let pipeline = orders::<Sqlite>().await;
    pipeline.schema.execute("UPDATE t SET handled = 1").await;
    let folder = Folder::new();
    folder.write("oncesink.toml", pipeline.config());

    for (answer, arguments, asks, code, rows) in [
        ("no", "--to 10", true, 1, 20),
        ("yes", "--to 10", true, 0, 10),
        ("no", "--to 8 --dry-run", false, 0, 10),
        ("no", "--to 8 --yes", false, 0, 8),
        ("no", "--to 6 > result", false, 0, 6),
    ] {
        let reset = format!("oncesink reset {} --delete-rows --reason test {arguments}", pipeline.topic);
        let output = folder
            .assert_output(&format!("echo {answer} | script -qec '{reset}' /dev/null"), code, WARNING)
            .await;

        let (before, after) = output.split_once(WARNING).unwrap();
        assert!(!before.contains(": deleted") && !after.contains(WARNING), "{output}");
        assert_eq!(after.contains("Type yes"), asks, "{output}");
        assert_eq!(pipeline.schema.count("t").await, rows);
        assert_eq!(pipeline.schema.number("SELECT max(last_offset) FROM kafka_offsets").await, rows);
    }
    let result = folder.read("result");
    assert!(result.contains("deleted 2 rows") && !result.contains(WARNING), "{result}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_script_is_warned_before_the_deletion_begins() {
    let pipeline = orders::<Sqlite>().await;
    pipeline.schema.execute("UPDATE t SET handled = 1").await;
    pipeline
        .schema
        .execute("CREATE TRIGGER keeps BEFORE DELETE ON t BEGIN SELECT RAISE(ABORT, 'kept'); END")
        .await;

    let log = run_in(&pipeline, "reset % --to 10 --delete-rows --reason test").await.err;
    assert!(
        log.split_once("deleting from").is_some_and(|(before, _)| before.contains("columns: handled.")),
        "{log}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_advice_about_updates_works_without_a_topic_column() {
    let mut pipeline = orders::<Sqlite>().await;
    pay(&pipeline, UPDATE, 0..20).await;
    pipeline.sink_lines = INSERT.replace("source = 'topic', ", "");
    assert_refused(&pipeline, 10, &["payments", "may have updated rows of"]).await;
    pipeline.schema.execute("DELETE FROM t WHERE o >= 10").await;
    run_in(&pipeline, "reset % --to 10 --delete-rows --reason test").await.assert_success();
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count("t").await, 20);
    assert_eq!(pipeline.schema.number("SELECT count(*) FROM t WHERE paid = 1").await, 10);
}
