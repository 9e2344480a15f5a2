//! Tests `migrate`, `check`, `status`, `skip`, `resume` and `reset` on a SQLite file.

use oncesink_test_support::kafka::Record;

use super::harness::wait_for_log;
use crate::harness::{Sqlite, TestPipeline, row};

#[tokio::test(flavor = "multi_thread")]
async fn check_reports_missing_tables_and_migrate_creates_its_own_on_sqlite() {
    let mut pipeline = TestPipeline::<Sqlite>::unmigrated("check", 2).await;
    pipeline.cli("check").await.assert_failure(3, "Run: oncesink migrate");

    let printed = pipeline.cli("migrate --print").await.assert_success();
    assert!(printed.contains("CREATE TABLE") && printed.contains("COMMIT"), "{printed}");
    pipeline.cli("migrate").await.assert_success();
    assert!(pipeline.cli("migrate").await.assert_success().contains("nothing to do"));

    pipeline.produce(5).await;
    let report = pipeline.cli("check").await.assert_success();
    assert!(report.contains(&format!("{0} -> {0}", pipeline.topic)), "{report}");
    assert!(report.contains("ledger: exactly once into "), "{report}");

    pipeline.schema.file.execute(&format!("DROP TABLE \"{}\"", pipeline.topic)).await;
    pipeline.cli("check").await.assert_failure(3, &format!("no table {}", pipeline.topic));
    pipeline.cli("run --until-end").await.assert_failure(3, &format!("no table {}", pipeline.topic));
}

/// A partition stops at a bad record and reports it. It continues after the record is skipped, and is read
/// again after a reset to an earlier offset.
#[tokio::test(flavor = "multi_thread")]
async fn a_partition_stops_is_skipped_resumed_and_reset_on_sqlite() {
    let pipeline = TestPipeline::<Sqlite>::create("verbs", 1).await;
    let good = |seq| Record::to(0).value(row(0, seq));
    let bad = || Record::to(0).value("{\"seq\":\"abc\"}");
    pipeline
        .kafka
        .produce(&pipeline.topic, [good(0), good(1), good(2), bad(), good(4), bad(), good(6)])
        .await;

    let process = pipeline.run();
    let skip = format!("oncesink skip ledger {}/0 --expect 3 --reason", pipeline.topic);
    wait_for_log(&process, &skip).await;
    pipeline.wait_for_offset_and_state(0, "3 stopped").await;

    let status = pipeline.cli("status").await.assert_success();
    assert!(status.contains("stopped") && status.contains(&skip), "{status}");
    let shown = pipeline.cli("status --json").await.assert_success();
    assert!(shown.contains("\"stored_offset\":3"), "{shown}");
    pipeline.cli("skip @/0 --expect 2 --reason no").await.assert_failure(1, "is at offset 3, not at 2");

    // The running process notices the skip, continues, and stops at the next bad record.
    pipeline.cli("skip @/0 --expect 3 --reason known").await.assert_success();
    wait_for_log(&process, &format!("oncesink skip ledger {}/0 --expect 5 --reason", pipeline.topic)).await;
    pipeline.wait_for_offset_and_state(0, "5 stopped").await;
    assert_eq!(pipeline.count().await, 4);
    process.terminate();
    assert_eq!(process.wait_exit(crate::harness::TIMEOUT).await, 0, "{}", process.text());

    pipeline.cli("resume @/0 --reason again").await.assert_success();
    assert_eq!(pipeline.offset_and_state(0).await, "5 waiting");
    pipeline.cli("run --until-end").await.assert_failure(4, &format!("{}/0", pipeline.topic));
    pipeline.cli("skip @/0 --expect 5 --reason known").await.assert_success();
    pipeline.cli("run --until-end").await.assert_success();
    assert_eq!((pipeline.count().await, pipeline.offset_and_state(0).await), (5, "7 ended".into()));

    pipeline.cli("reset @/0 --to 6 --expect 7 --write-again --reason back").await.assert_success();
    assert_eq!(pipeline.offset_and_state(0).await, "6 waiting");
    pipeline.cli("run --until-end").await.assert_success();
    assert_eq!(
        (pipeline.count().await, pipeline.offset_and_state(0).await),
        (6, "7 ended".into()),
        "the reset should write the last record again"
    );

    let kinds: Vec<String> =
        pipeline.schema.file.column("SELECT kind FROM oncesink_events ORDER BY id").await;
    let count = |kind: &str| kinds.iter().filter(|found| *found == kind).count();
    assert_eq!((count("skipped"), count("resumed"), count("reset")), (2, 1, 1), "{kinds:?}");
}
