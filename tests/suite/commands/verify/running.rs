//! A verification sees one snapshot while the sink runs, blocks nobody and changes nothing.

use std::sync::atomic::{AtomicBool, Ordering};

use oncesink_test_support::postgres::Schema;
use oncesink_test_support::proxy::{Action, Point, Proxy};

use super::{EQUAL, INSERT, UPSERT, command, load, numbered, pipeline, verify};
use crate::harness::{Mysql, TIMEOUT, TestDatabase, TestDatabaseServer, TestPipeline, on_all, on_pooler};

on_all!(
    #[slow_on(mysql, sqlite)]
    a_running_sink_is_equal_in_every_snapshot,
);
on_pooler!(
    #[ignore = "slow"]
    a_running_sink_is_equal_in_every_snapshot
);

async fn a_running_sink_is_equal_in_every_snapshot<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("verify_running", 2).await;
    pipeline.produce(50).await;
    let sink = pipeline.run();
    pipeline.wait_for_rows(100).await;
    let records: Vec<_> = (0..20_000).flat_map(|round| pipeline.records(round % 2, 1)).collect();
    let is_done = AtomicBool::new(false);
    let producing = async {
        for records in records.chunks(10).take_while(|_| !is_done.load(Ordering::Relaxed)) {
            pipeline.kafka.produce(&pipeline.topic, records.to_vec()).await;
        }
    };
    let verifying = async {
        // Each round in which the sink commits a row gives a wrong snapshot a chance to show.
        let mut overlapping = 0;
        for _ in 0..50 {
            let compared = verify(&pipeline, EQUAL).await["tables"][0]["rows"].as_i64().unwrap();
            overlapping += i32::from(pipeline.schema.count(&pipeline.topic).await > compared);
            if overlapping == 3 {
                break;
            }
        }
        is_done.store(true, Ordering::Relaxed);
        assert_eq!(overlapping, 3, "the sink did not write during the verifications");
    };
    tokio::join!(producing, verifying);
    sink.terminate();
    assert_eq!(sink.wait_exit(TIMEOUT).await, 0);
}

/// The trigger writes to a sequence, which no rollback would undo.
#[tokio::test(flavor = "multi_thread")]
async fn no_trigger_fires_and_no_sequence_advances() {
    let tables = format!(
        "CREATE SEQUENCE calls; CREATE DOMAIN counted AS bigint DEFAULT nextval('calls');
         CREATE TABLE t (id integer PRIMARY KEY, n integer, a serial, b bigint DEFAULT nextval('calls'),
                         c counted, d integer GENERATED ALWAYS AS IDENTITY); {}",
        Schema::after_insert("count_rows", "t", "true", "PERFORM nextval('calls');")
    );
    let pipeline = pipeline::<Schema>(1, &tables, UPSERT).await;
    load(&pipeline, (0..5).map(|id| numbered(0, id, id))).await;
    let sequences = "SELECT concat(sequencename, last_value) FROM pg_sequences WHERE schemaname = current_schema() ORDER BY 1";
    let before = (pipeline.schema.texts(sequences).await, pipeline.schema.dump("t").await);
    verify(&pipeline, EQUAL).await;
    assert_eq!((pipeline.schema.texts(sequences).await, pipeline.schema.dump("t").await), before);
}

/// Runs `statement` and writes two records while `verify` waits at `point`. Returns its exit code and output.
async fn held_at<P: TestDatabaseServer>(point: &str, statement: &str) -> (i32, String) {
    let mut pipeline =
        pipeline::<P>(2, "CREATE TABLE t (id integer PRIMARY KEY, n integer DEFAULT 0)", UPSERT).await;
    load(&pipeline, (0..5).map(|id| numbered(0, id, id))).await;
    let proxy = Proxy::start(&pipeline.url);
    proxy.arm(Point::Statement(point.into()), Action::Hold);
    let url = std::mem::replace(&mut pipeline.url, proxy.url().to_owned());
    let verification = pipeline.command(&["verify"]).start();
    pipeline.url = url;
    proxy.wait_for(|seen| seen.held > 0).await;

    pipeline.schema.execute(statement).await;
    load(&pipeline, [numbered(0, 1, 9), numbered(1, 7, 7)]).await;
    proxy.release();
    (verification.wait_exit(TIMEOUT).await, verification.text())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_replay_starts_again_if_the_table_changes_before_the_snapshot() {
    let (code, text) = held_at::<Schema>("topic, start_policy", "ALTER TABLE t ALTER n TYPE bigint").await;
    assert!(
        code == 0 && text.contains("starts again") && text.contains("equal (7 records replayed)"),
        "{text}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_table_can_be_altered_and_written_after_the_snapshot() {
    let alter = "ALTER TABLE t ADD COLUMN added integer";
    let (postgres, mysql, rebuilt) = tokio::join!(
        held_at::<Schema>("CREATE TEMPORARY", alter),
        held_at::<Mysql>("CREATE TEMPORARY", "UPDATE t SET n = 8"),
        held_at::<Mysql>("CREATE TEMPORARY", "ALTER TABLE t ADD COLUMN added integer, FORCE"),
    );
    for (code, text) in [postgres, mysql] {
        assert!(code == 0 && text.contains("equal (5 records replayed)"), "{code}: {text}");
    }
    // The server may refuse to read an altered table in an older snapshot. That must not count as a
    // difference.
    let expected = if rebuilt.0 == 0 { (0, "equal (5 records") } else { (4, "Table definition has changed") };
    assert!(rebuilt.0 == expected.0 && rebuilt.1.contains(expected.1), "{rebuilt:?}");
}

async fn with_locked_rows<P: TestDatabaseServer>() {
    let pipeline = pipeline::<P>(1, "CREATE TABLE t (id integer PRIMARY KEY, n integer)", UPSERT).await;
    load(&pipeline, (0..5).map(|id| numbered(0, id, id))).await;
    pipeline.schema.execute("UPDATE t SET n = 9 WHERE id = 1").await;
    let mut writer = pipeline.schema.foreign().await;
    P::run(&mut writer, "BEGIN; DELETE FROM t; UPDATE kafka_offsets SET last_offset = 9").await;
    verify(&pipeline, "exit 1, different 1").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_row_lock_or_write_lock_is_needed() {
    let on_sqlite = async {
        let pipeline =
            pipeline::<crate::harness::Sqlite>(1, "CREATE TABLE t (id integer, n integer)", INSERT).await;
        load(&pipeline, [numbered(0, 1, 1)]).await;
        let mut writer = oncesink_test_support::database::Session::open(&pipeline.url).await.unwrap();
        writer.execute("BEGIN IMMEDIATE; DELETE FROM t").await.unwrap();
        verify(&pipeline, EQUAL).await;
    };
    tokio::join!(with_locked_rows::<Schema>(), with_locked_rows::<Mysql>(), on_sqlite);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_privilege_is_named_with_its_grant() {
    let mut pipeline = pipeline::<Mysql>(1, "CREATE TABLE t (id integer, n integer)", INSERT).await;
    load(&pipeline, [numbered(0, 1, 1)]).await;
    let database = &pipeline.schema.database;
    let (url, account) = database.unprivileged_account().await;
    let grant = |privileges: &str| format!("GRANT {privileges} ON {}.* TO {account}", database.name());
    database.execute_as_root(&grant("SELECT, INSERT")).await;
    pipeline.url = url;
    let (code, out) = command(&pipeline, "verify --json").await;
    assert!(code == 3 && out.contains("GRANT CREATE TEMPORARY TABLES ON"), "{out}");
    database.execute_as_root(&grant("CREATE TEMPORARY TABLES")).await;
    verify(&pipeline, EQUAL).await;
}
