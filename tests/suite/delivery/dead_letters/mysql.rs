//! Tests dead letters for records that a MySQL server rejects.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::mysql::MysqlServer;

use super::{
    dead_letter_offsets, dead_letter_pipeline, records_with_bad, wait_for_rows_and_dead_letters, written_rows,
};
use crate::harness::{Mysql, TIMEOUT, TestDatabase, TestPipeline, row};

/// Only the server can detect these two bad records. The search for them must not blame any other record.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn records_rejected_by_a_check_constraint_are_dead_lettered() {
    let mut pipeline = dead_letter_pipeline::<Mysql>("checked", 3, "writers = 1").await;
    let check = "ADD CONSTRAINT no_such CHECK (NOT (partition_id = 1 AND seq IN (137, 138)))";
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" {check}", pipeline.topic)).await;
    pipeline.produce(300).await;

    let process = pipeline.run();
    wait_for_rows_and_dead_letters(&pipeline, &[(1, 137), (1, 138)]).await;

    let reasons = "SELECT DISTINCT concat_ws(' ', class, reason) FROM oncesink_dead_letters";
    assert_eq!(pipeline.schema.texts(reasons).await, ["constraint check"]);
    assert!(!process.text().contains("stopped: "), "{}", process.text());
}

/// The record at offset 10 is too long for its column and exceeds `max_allowed_packet`, so it can become
/// neither a row nor a dead letter. A retry would not help, and the record must not be skipped.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn oversized_dead_letter_stops_partition_until_limit_is_raised() {
    let server = MysqlServer::start_with(&[("max-allowed-packet", "128K")]).await;
    let mut pipeline = TestPipeline::<Mysql>::on_server(&server, "unkept", 2).await;
    pipeline.sink_lines = "on_bad_record = \"dead-letter\"\nwriters = 1".into();
    let mut records = records_with_bad(&mut pipeline, 0, 20, &[3, 15]);
    records.extend(pipeline.records(1, 20));
    let note = "x".repeat(256 << 10);
    records[10] = Record::to(0).value(row(0, 10).replace("\"note\":\"", &format!("\"note\":\"{note}")));
    pipeline.kafka.produce(&pipeline.topic, records).await;

    let process = pipeline.run();
    let stopped = process.wait_for_line(|line| line.text.contains("stopped: "), TIMEOUT).await.text;
    let partition = format!("{}/0", pipeline.topic);
    let skip = format!("oncesink skip ledger {partition} --expect 10");
    for expected in [&format!("{partition}@10 stopped"), "cannot be kept", "max_allowed_packet", &skip] {
        assert!(stopped.contains(expected), "{expected}: {stopped}");
    }
    eventually_within(TIMEOUT, || pipeline.stored_offsets(), |stored| stored == &[10, 20]).await;
    assert_eq!(
        (written_rows(&pipeline).await.len(), dead_letter_offsets(&pipeline).await),
        (29, [(0, 3)].into())
    );

    pipeline.schema.database.execute_as_root("SET GLOBAL max_allowed_packet = 1 << 20").await;
    let (code, lines) = pipeline.command(&["resume", "ledger", &partition]).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:?}");
    wait_for_rows_and_dead_letters(&pipeline, &[(0, 3), (0, 10), (0, 15)]).await;
}
