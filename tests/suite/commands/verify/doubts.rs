//! A doubt covers every row that its cause can have affected, and no other.

use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Launch;
use serde_json::json;

use super::*;
use crate::harness::{Mysql, Sqlite, command_output, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    an_opening_balance_is_unverified,
    #[slow_on(mysql, sqlite)]
    an_expired_record_explains_only_rows_with_higher_versions
);

#[tokio::test(flavor = "multi_thread")]
async fn one_expired_record_explains_one_row() {
    let pipeline = pipeline::<Schema>(1, KEYLESS, INSERT).await;
    load(&pipeline, (0..100).map(|id| numbered(0, id, id))).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 1).await;
    let (code, text) = command(&pipeline, "verify --allow-unverified --values").await;
    assert!(code == 0 && text.contains("cause: retention\n             found:    id = 0, n = 0"), "{text}");
    assert!(text.contains("not every row could be") && !text.contains("no difference found"), "{text}");
    pipeline.schema.execute("INSERT INTO t SELECT * FROM t").await;
    verify(&pipeline, "exit 1, extra 100, unverified 1, retention").await;
    // Any one of the copies may be the row of the expired record.
    assert_eq!(command(&pipeline, "verify --allow-unverified --repair --yes").await.0, 1);
    assert_eq!(pipeline.schema.count("t").await, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_takeover_explains_only_as_many_rows_as_the_table_had() {
    let mut pipeline =
        pipeline::<Sqlite>(1, &format!("{KEYLESS}; INSERT INTO t VALUES (0, 0), (1, 1), (2, 2)"), "").await;
    pipeline.kafka.produce(&pipeline.topic, (0..5).map(|id| numbered(0, id, id))).await;
    let group = format!("connect-{}", pipeline.topic);
    pipeline.kafka.commit_offsets(&group, &pipeline.topic, &[(0, 3)]).await;
    pipeline.sink_lines = format!("start = 'group:{group}'\n{INSERT}");
    pipeline.run_until_end().await;
    verify(&pipeline, "exit 4, unverified 3, earlier_rows").await;
    pipeline.schema.execute("INSERT INTO t SELECT * FROM t WHERE id > 2").await;
    verify(&pipeline, "exit 1, extra 2, unverified 3, earlier_rows").await;
}

async fn an_opening_balance_is_unverified<P: TestDatabase>() {
    let lines = "into_rows = 'accept'\ntable = { table = 't', mode = 'upsert', delete = 'none', columns.n.add = true }";
    let pipeline = pipeline::<P>(1, &format!("{KEYED}; INSERT INTO t VALUES (7, 10), (8, 1)"), lines).await;
    load(&pipeline, [numbered(0, 7, 5)]).await;
    verify(&pipeline, "exit 4, unverified 2, earlier_rows").await;
    // A sink that an earlier version has started has no record of its initial rows.
    pipeline.schema.execute("DELETE FROM oncesink_events").await;
    verify(&pipeline, "exit 4, unverified 2, earlier_rows").await;
    pipeline.schema.execute("DELETE FROM t").await;
    verify(&pipeline, "exit 1, missing 1").await;
}

async fn an_expired_record_explains_only_rows_with_higher_versions<P: TestDatabase>() {
    let table = "CREATE TABLE t (id integer PRIMARY KEY, n integer, lsn bigint)";
    let lines =
        "table = { table = 't', format = 'debezium', newer = 'lsn', columns.lsn = 'value.source.lsn' }";
    let pipeline = pipeline::<P>(2, table, lines).await;
    let event = |(op, id, lsn): (&str, i32, i64)| {
        let row = json!({ "id": id, "n": lsn });
        let (before, after) = if op == "d" { (row, json!(null)) } else { (json!(null), row) };
        let value = json!({ "op": op, "before": before, "after": after, "source": { "lsn": lsn } });
        Record::to(id % 2).key(json!({ "id": id }).to_string()).value(value.to_string())
    };
    load(
        &pipeline,
        [("c", 0, 10), ("u", 0, 9), ("c", 1, 1), ("c", 2, 2), ("c", 4, 3), ("d", 4, 4)].map(event),
    )
    .await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 1).await;
    verify(&pipeline, "exit 4, unverified 1, retention").await;
    pipeline.schema.execute("UPDATE t SET n = -1; INSERT INTO t VALUES (4, 3, 3)").await;
    verify(&pipeline, "exit 1, extra 1, different 2, unverified 1, retention").await;
    succeed(&pipeline, "verify --repair --yes --allow-unverified").await;
    assert_eq!(pairs(&pipeline).await, ["0=-1", "1=1", "2=2"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_that_moved_to_a_new_partition_are_unverified() {
    let pipeline = pipeline::<Sqlite>(1, KEYED, UPSERT).await;
    load(&pipeline, [numbered(0, 1, 1), numbered(0, 2, 1)]).await;
    pipeline.kafka.grow(&pipeline.topic, 2).await;
    load(&pipeline, [numbered(1, 1, 2), tombstone(1, 2)]).await;
    for rows in ["(1, 1), (2, 1)", "(1, 2)"] {
        pipeline.schema.execute(&format!("DELETE FROM t; INSERT INTO t VALUES {rows}")).await;
        verify(&pipeline, "exit 4, unverified 2, partition_order").await;
    }
    pipeline.kafka.delete_records(&pipeline.topic, 1, 2).await;
    verify(&pipeline, "exit 4, unverified 2, retention").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn versions_order_only_the_columns_of_the_newest_record() {
    let table = "CREATE TABLE t (id integer PRIMARY KEY, n integer, m integer)";
    let pipeline = pipeline::<Sqlite>(3, table, &UPSERT.replace(" }", ", newer = 'n' }")).await;
    load(&pipeline, [numbered(1, 1, 3), numbered(1, 2, 3)]).await;
    let older = |partition| Record::to(partition).key("1").value(r#"{"n":2,"m":5}"#);
    load(&pipeline, [older(0), older(2), numbered(0, 2, 1)]).await;
    verify(&pipeline, "exit 4, unverified 1, partition_order").await;
    pipeline.schema.execute("UPDATE t SET n = 2").await;
    verify(&pipeline, "exit 1, different 2").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_record_that_a_narrowed_column_rejects_leaves_only_its_key_unverified() {
    let pipeline = pipeline::<Schema>(1, KEYED, UPSERT).await;
    load(&pipeline, [numbered(0, 1, 1), numbered(0, 2, 2), numbered(0, 3, 70_000)]).await;
    pipeline.schema.execute("ALTER TABLE t ALTER n TYPE smallint USING least(n, 9)").await;
    verify(&pipeline, "exit 4, unverified 1, rejected_records").await;
    pipeline.schema.execute("DELETE FROM t").await;
    verify(&pipeline, "exit 1, missing 2, unverified 1, rejected_records").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_rebuilt_table_has_no_other_writer_but_may_lack_expired_records() {
    let pipeline =
        pipeline::<Schema>(1, &format!("{KEYED}; CREATE TABLE t2 (LIKE t INCLUDING ALL)"), UPSERT).await;
    load(&pipeline, (0..5).map(|id| numbered(0, id, id))).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 3).await;
    let rebuild = async |table: &str, line: &str| {
        let config = pipeline.config().replace("group = \"", "group = \"v2-").replace("'t'", table);
        let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", &config);
        command_output(launch.args(line.replace('@', &pipeline.topic).split(' ')).run(TIMEOUT).await)
    };
    for line in ["check", "run --until-end"] {
        rebuild("'t2'", line).await.assert_failure(0, "Kafka has deleted 3 of the offsets");
    }
    rebuild("'t2'", "verify").await.assert_failure(4, "/0 before offset 3");
    pipeline.schema.execute("ALTER TABLE t RENAME TO t1; ALTER TABLE t2 RENAME TO t").await;
    rebuild("'t'", "reset @ --to stored --reason swapped").await.assert_success();
    pipeline.schema.execute("INSERT INTO t SELECT * FROM t1 WHERE id < 3").await;
    rebuild("'t'", "verify --repair --yes")
        .await
        .assert_failure(1, "not repaired (3 rows): no record deletes");
    assert_eq!(pipeline.schema.count("t").await, 5);
    pipeline.schema.execute("DELETE FROM t; INSERT INTO t VALUES (9, 9)").await;
    rebuild("'t'", "verify").await.assert_failure(1, "2 missing, 1 extra, 0 different (");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_rows_of_a_recreated_topic_are_unverified() {
    let pipeline = pipeline::<Sqlite>(1, KEYLESS, INSERT).await;
    load(&pipeline, (100..105).map(|id| numbered(0, id, id))).await;
    pipeline.kafka.delete_topic(&pipeline.topic).await;
    pipeline.kafka.create_topic(&pipeline.topic, 1, &[]).await;
    assert_eq!(command(&pipeline, "verify --allow-unverified").await.0, 4);
    succeed(&pipeline, "reset @ --to earliest --write-again --reason recreated").await;
    load(&pipeline, (0..10).map(|id| numbered(0, id, id))).await;
    verify(&pipeline, "exit 4, unverified 5, other_log").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_dead_letters_do_not_become_missing_rows() {
    let table = "CREATE TABLE t (id integer PRIMARY KEY, n integer CHECK (n >= 0))";
    let pipeline = pipeline::<Schema>(1, table, &format!("on_bad_record = 'dead-letter'\n{INSERT}")).await;
    load(&pipeline, [numbered(0, 1, 1), numbered(0, 1, 2), numbered(0, 2, -1)]).await;
    succeed(&pipeline, "dead-letters discard --reason test").await;
    succeed(&pipeline, "dead-letters delete --reason test").await;
    verify(&pipeline, "exit 4, unverified 2, deleted_dead_letters").await;
    pipeline.schema.execute("UPDATE t SET n = 7").await;
    verify(&pipeline, "exit 1, different 1, unverified 2, deleted_dead_letters").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_row_that_a_statement_deleted_is_not_missing() {
    let lines = "table = [
        { when = { 'value.n' = 1 }, table = 't', mode = 'upsert', delete = 'none' },
        { when = { 'value.n' = 0 }, sql = 'DELETE FROM t WHERE id = :id' }]";
    let pipeline = pipeline::<Sqlite>(1, KEYED, lines).await;
    load(&pipeline, [numbered(0, 2, 1), numbered(0, 2, 0)]).await;
    verify(&pipeline, "exit 4, unverified 1, custom_sql, custom_sql").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_verdict_names_unread_records_and_stopped_partitions() {
    let pipeline = pipeline::<Sqlite>(1, KEYLESS, INSERT).await;
    load(&pipeline, [numbered(0, 1, 1)]).await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value("{"), numbered(0, 2, 2)]).await;
    let (code, text) = command(&pipeline, "verify").await;
    assert!(code == 0 && text.ends_with("equal (1 record replayed; 2 not yet read by the sink)"), "{text}");
    assert_eq!(command(&pipeline, "run --until-end").await.0, 4);
    let report = verify(&pipeline, "exit 4, stopped").await;
    assert_eq!((&report["records"]["unread"], &report["stopped_partitions"]), (&json!(2), &json!(["T/0"])));
    assert_eq!(command(&pipeline, "verify --allow-unverified").await.0, 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn mysql_keys_are_equal_by_their_collation_and_text_defaults_are_constant() {
    let table =
        "CREATE TABLE t (id varchar(9) COLLATE utf8mb4_general_ci PRIMARY KEY, status text DEFAULT ('new'))";
    let mapping = "table = { table = 't', mode = 'upsert', delete = 'tombstone', columns.id.round = true }";
    let pipeline = pipeline::<Mysql>(1, table, mapping).await;
    let record = |id: &str, value: &str| Record::to(0).key(id).value(value);
    load(&pipeline, [record("a", "{}"), record("A", r#"{"status":"old"}"#), record("e", "{}")]).await;
    verify(&pipeline, EQUAL).await;
    pipeline.schema.execute("UPDATE t SET status = 'edited' WHERE id = 'e'").await;
    verify(&pipeline, "exit 1, different 1").await;
    load(&pipeline, [Record::to(0).key("é")]).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 1).await;
    verify(&pipeline, "exit 4, unverified 1, retention, equal_keys").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_value_that_only_the_server_rejects_does_not_end_the_comparison() {
    let pipeline = pipeline::<Schema>(
        1,
        "CREATE TABLE t (id integer, span int4range)",
        &format!("on_bad_record = 'skip'\n{INSERT}"),
    )
    .await;
    load(
        &pipeline,
        ["[1,2)", "[3,1)", "[4,5)"]
            .map(|span| Record::to(0).value(json!({ "id": 1, "span": span }).to_string())),
    )
    .await;
    assert_eq!(verify(&pipeline, EQUAL).await["tables"][0]["rows"], 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_row_stays_in_its_partition_only_if_the_kafka_key_follows_from_its_key() {
    let lines = "table = { table = 't', mode = 'upsert', key_from = 'value', delete = 'none' }";
    for (key, verdict) in
        [("user", "exit 4, unverified 1, retention"), ("1", "exit 1, different 1, retention")]
    {
        let pipeline = pipeline::<Sqlite>(2, KEYED, lines).await;
        load(&pipeline, [numbered(0, 1, 5).key(key), numbered(1, 2, 7)]).await;
        pipeline.kafka.delete_records(&pipeline.topic, 1, 1).await;
        // This is the right table if the expired record had the ID 1.
        pipeline.schema.execute("DELETE FROM t WHERE id = 2; UPDATE t SET n = 7").await;
        verify(&pipeline, verdict).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_soft_delete_determines_its_mark_even_if_the_row_has_expired() {
    let table = "CREATE TABLE t (id integer PRIMARY KEY, n integer, gone boolean)";
    let pipeline = pipeline::<Sqlite>(1, table, &UPSERT.replace("tombstone", "soft:gone")).await;
    load(&pipeline, [numbered(0, 1, 1)].into_iter().chain((1..4).map(|id| tombstone(0, id)))).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 1).await;
    verify(&pipeline, "exit 4, unverified 3, retention").await;
    pipeline.schema.execute("UPDATE t SET gone = false").await;
    verify(&pipeline, "exit 1, different 1, unverified 2, retention").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn records_that_expired_unread_are_reported_even_without_a_temporary_directory() {
    let pipeline = pipeline::<Schema>(1, KEYED, UPSERT).await;
    load(&pipeline, [numbered(0, 1, 1)]).await;
    pipeline.kafka.produce(&pipeline.topic, [numbered(0, 2, 2)]).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 2).await;
    let output = command_output(
        pipeline.command(&["verify", "--allow-unverified"]).env("TMPDIR", "absent").run(TIMEOUT).await,
    );
    assert!(output.err.contains("kept in memory"), "{}", output.err);
    output.assert_failure(4, "offsets 1 to 1 before the sink read them");
}
