//! Records whose table is missing, dropped or unsuitable.

use super::*;
use crate::harness::{Sqlite, on_all, on_pooler};

on_all!(
    #[ignore = "slow"]
    partition_waits_until_the_printed_table_exists,
    #[slow_on(mysql, sqlite)]
    dead_letters_of_a_missing_table_are_replayed,
    #[ignore = "slow"]
    tables_are_created_and_extended_but_not_created_again,
    #[slow_on(mysql, sqlite)]
    unsuitable_table_holds_only_its_partition,
);
on_pooler!(
    #[ignore = "slow"]
    unsuitable_table_holds_only_its_partition
);

/// Runs the SQL that `check` prints.
async fn run_printed_sql<H: TestDatabase>(pipeline: &TestPipeline<H>) {
    let sql = pipeline.cli("check --ddl").await.assert_success();
    assert!(sql.contains("CREATE TABLE") && !sql.contains("ev_a"), "{sql}");

    let statements = Vec::from_iter(sql.lines().filter(|line| !line.starts_with("--")));
    pipeline.schema.execute(&statements.join("\n").replace('`', "\"")).await;
}

async fn partition_waits_until_the_printed_table_exists<H: TestDatabase>() {
    // Neither another taker nor the policy lets the record pass.
    let lines = "on_bad_record = 'skip'
                 table = [{ table = 'ev_${value.type}' }, { table = 'everything' }, { mode = 'skip' }]";
    let pipeline = with_tables::<H>(2, lines, &["ev_a", "ev_unused", "everything"]).await;
    send(&pipeline, [event(0, "a", 1), event(0, "b", 2), event(0, "a", 3), event(1, "a", 4)]).await;

    let sink = pipeline.run();
    wait_for_log(&sink, "waiting at offset 1").await;
    wait_until_consumed(&pipeline, 2).await;
    assert_eq!((ids(&pipeline, "everything").await, pipeline.stored_offset(0).await), ("1 4".into(), 1));

    run_printed_sql(&pipeline).await;
    wait_until_consumed(&pipeline, 4).await;
    assert_eq!((ids(&pipeline, "ev_a").await, ids(&pipeline, "ev_b").await), ("1 3 4".into(), "2".into()));
    assert_eq!(members(&pipeline).await, "ev_a ev_b");

    send(&pipeline, [event(0, "typo", 5), event(0, "a", 6)]).await;
    let reason = "SELECT concat(coalesce(state_reason, '')) FROM kafka_offsets WHERE partition_id = 0";
    let is_stored = |reasons: &Vec<String>| reasons[0].contains("waiting at offset 3");
    oncesink_test_support::eventually_within(TIMEOUT, || pipeline.schema.texts(reason), is_stored).await;

    pipeline.cli("skip ledger @/0 --expect 3 --reason typo").await.assert_success();
    wait_until_consumed(&pipeline, 6).await;
    assert_eq!(ids(&pipeline, "everything").await, "1 2 3 4 6");
    pipeline.cli("verify").await.assert_success();
}

async fn dead_letters_of_a_missing_table_are_replayed<H: TestDatabase>() {
    let pipeline = with_tables::<H>(1, &format!("on_bad_record = 'dead-letter'\n{BY_TYPE}"), &["ev_a"]).await;
    send(&pipeline, [event(0, "b", 1), event(0, "a", 2), event(0, "b", 3)]).await;
    // The dead letters are not among the newest records.
    send(&pipeline, (4..2000).map(|id| event(0, "a", id))).await;
    pipeline.cli("run --until-end").await;
    assert_eq!(letters(&pipeline).await, "0:missing_table 2:missing_table");

    run_printed_sql(&pipeline).await;
    pipeline.cli("dead-letters replay @").await.assert_success();
    assert_eq!((ids(&pipeline, "ev_b").await, members(&pipeline).await), ("1 3".into(), "ev_a ev_b".into()));
    pipeline.cli("verify").await.assert_success();

    pipeline.schema.execute("DELETE FROM ev_b WHERE id = 3").await;
    assert_ne!(pipeline.cli("verify").await.code, 0);
}

fn of_kind(kind: &str, record: Record) -> Record {
    record.header("kind", Some(kind.as_bytes()))
}

async fn tables_are_created_and_extended_but_not_created_again<H: TestDatabase>() {
    let lines = format!("table = {{ table = 'ev_${{header.kind|snake-case}}', {BOTH} }}");
    let pipeline = with_tables::<H>(1, &lines, &[]).await;
    let records =
        [("PageView", typed(1, &[])), ("Sale", typed(2, &["name"])), ("PageView", typed(3, &["url"]))];
    send(&pipeline, records.map(|(kind, record)| of_kind(kind, record))).await;

    assert_command_output(&pipeline, "check", 0, "ev_page_view").await;
    pipeline.run_until_end().await;
    assert_eq!(rows(&pipeline, "ev_page_view", "id, url").await, "1 3|x");
    assert_eq!(columns(&pipeline, "ev_sale").await, "id name");

    pipeline.schema.execute("DROP TABLE ev_sale").await;
    send(&pipeline, [of_kind("PageView", typed(4, &["url"])), of_kind("Sale", typed(5, &["name"]))]).await;
    assert_waits(&pipeline, 4, "was in use and is gone").await;
    assert_eq!(
        (ids(&pipeline, "ev_page_view").await, columns(&pipeline, "ev_sale").await),
        ("1 3 4".into(), "".into())
    );
    assert!(pipeline.cli("verify").await.out.contains("ev_sale was not compared"));
    assert!(pipeline.cli("check --ddl").await.out.contains("-- CREATE TABLE"));

    assert!(pipeline.cli("reset @ --to stored --reason r").await.assert_success().contains("a new table"));
    pipeline.run_until_end().await;
    assert_eq!(ids(&pipeline, "ev_sale").await, "5");
}

async fn unsuitable_table_holds_only_its_partition<H: TestDatabase>() {
    let lines = "on_bad_record = 'dead-letter'
                 table = { table = 'ev_${value.type}', columns.note = 'value.type' }";
    let pipeline = with_tables::<H>(2, lines, &["ev_a"]).await;
    pipeline.schema.execute("CREATE TABLE ev_b (id integer)").await;
    send(&pipeline, [event(0, "a", 1), event(0, "b", 2), event(1, "a", 3)]).await;

    let sink = pipeline.run();
    wait_for_log(&sink, "ev_b has no column").await;
    wait_until_consumed(&pipeline, 2).await;
    assert_eq!((ids(&pipeline, "ev_a").await, letters(&pipeline).await), ("1 3".into(), "".into()));

    pipeline.schema.execute("ALTER TABLE ev_b ADD COLUMN note text").await;
    wait_until_consumed(&pipeline, 3).await;
    assert_eq!(rows(&pipeline, "ev_b", "id, note").await, "2|b");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_creates_no_more_than_a_thousand_tables() {
    let pipeline =
        with_tables::<Sqlite>(1, "table = { table = 'ev_${header.kind}', create = true }", &[]).await;
    let earlier = format!(
        "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 998)
         INSERT INTO oncesink_events (who, consumer_group, topic, partition_id, kind, reason)
         SELECT 'test', '{}', 'other', 0, 'table_used', 'ev_' || i FROM n",
        pipeline.topic
    );
    pipeline.schema.execute(&earlier).await;
    send(&pipeline, ["a", "b", "c"].map(|kind| of_kind(kind, typed(1, &[])))).await;

    assert_waits(&pipeline, 2, "already uses 1000 tables").await;
    assert_eq!(
        (columns(&pipeline, "ev_b").await, columns(&pipeline, "ev_c").await),
        ("id".into(), "".into())
    );

    run_printed_sql(&pipeline).await;
    pipeline.run_until_end().await;
    assert_eq!(ids(&pipeline, "ev_c").await, "1");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_batch_job_does_not_wait_for_a_missing_table() {
    let pipeline = with_tables::<Sqlite>(1, BY_TYPE, &["ev_a"]).await;
    send(&pipeline, [event(0, "a", 1), event(0, "b", 2)]).await;

    let output = pipeline.cli("run --until-end").await;
    assert!(output.code != 0 && output.err.contains("ev_b does not exist"), "{}", output.err);
    assert_eq!(ids(&pipeline, "ev_a").await, "1");

    pipeline.cli("skip ledger @/0 --expect 1 --reason typo").await.assert_success();
    pipeline.run_until_end().await;
    assert_eq!(pipeline.stored_offset(0).await, 2);
}
