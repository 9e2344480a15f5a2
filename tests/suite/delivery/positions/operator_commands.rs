//! A running owner notices the operator commands that another process runs.

use std::time::Duration;

use oncesink_test_support::kafka::Record;
use oncesink_test_support::{Stopwatch, eventually_within};

use super::{
    events, numbered_records, offset_column, run_command, sequence_numbers, shut_down, wait_for_log,
    wait_for_offset, wait_for_rows, wait_for_stop,
};
use crate::harness::{TIMEOUT, TestDatabaseServer, TestPipeline, on_both};

on_both!(
    #[slow_on(mysql)]
    a_stopped_partition_notices_a_skip,
    #[slow_on(mysql)]
    pause_in_offset_row_is_obeyed_until_resume,
);

/// An owner notices a command within two seconds. The rest is a margin for a busy machine.
const NOTICE_DEADLINE: Duration = Duration::from_secs(30);

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_owner_notices_a_reset() {
    let mut pipeline = TestPipeline::new("idle", 2).await;
    pipeline.produce(10).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    // Offsets 4 to 9 are written again, which adds 6 rows to the 20.
    let topic_partition = format!("{}/1", pipeline.topic);
    run_command(
        &pipeline,
        &["reset", &topic_partition, "--to", "4", "--expect", "10", "--write-again", "--reason", "again"],
    )
    .await;
    let started = Stopwatch::start();
    wait_for_rows(&pipeline, &pipeline.topic, 26).await;
    assert!(started.elapsed() < NOTICE_DEADLINE, "{:?}", started.elapsed());

    let twice: Vec<i64> = (0..10).chain(4..10).collect();
    let mut found = sequence_numbers(&pipeline, &pipeline.topic, 1).await;
    found.sort_unstable();
    let mut wanted = twice;
    wanted.sort_unstable();
    assert_eq!(found, wanted);
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await.len(), 10);
    assert_eq!(events(&pipeline).await, ["reset T/1 10->4"]);
    shut_down(process).await;
}

async fn a_stopped_partition_notices_a_skip<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("skip", 2).await;
    pipeline.produce(10).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value("no object")]).await;
    pipeline.produce(3).await;
    wait_for_stop(&pipeline, &pipeline.topic, 0).await;
    let topic_partition = format!("{}/0", pipeline.topic);
    wait_for_log(
        &process,
        &[
            &format!("{topic_partition}@10 stopped"),
            &format!("oncesink skip ledger {topic_partition} --expect 10"),
        ],
    )
    .await;
    wait_for_offset(&pipeline, &pipeline.topic, 1, 13).await;
    assert_eq!(pipeline.stored_offset(0).await, 10);

    run_command(&pipeline, &["skip", &topic_partition, "--expect", "10", "--reason", "not an object"]).await;
    let started = Stopwatch::start();
    pipeline.wait_for_all_rows().await;
    assert!(started.elapsed() < NOTICE_DEADLINE, "{:?}", started.elapsed());
    assert_eq!(pipeline.stored_offset(0).await, 14);
    assert_eq!(offset_column(&pipeline, &pipeline.topic, 0, "state").await.as_deref(), Some("running"));
    shut_down(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn stopped_partition_resumes_after_table_is_fixed() {
    let mut pipeline = TestPipeline::new("resume", 1).await;
    pipeline
        .schema
        .execute(&format!("ALTER TABLE \"{}\" ADD CONSTRAINT low CHECK (seq < 5)", pipeline.topic))
        .await;
    pipeline.produce(10).await;

    let process = pipeline.run();
    wait_for_stop(&pipeline, &pipeline.topic, 0).await;
    assert_eq!(pipeline.stored_offset(0).await, 5);
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, [0, 1, 2, 3, 4]);

    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" DROP CONSTRAINT low", pipeline.topic)).await;
    run_command(&pipeline, &["resume", &format!("{}/0", pipeline.topic)]).await;
    let started = Stopwatch::start();
    pipeline.wait_for_all_rows().await;
    assert!(started.elapsed() < NOTICE_DEADLINE, "{:?}", started.elapsed());
    shut_down(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_busy_owner_notices_a_reset() {
    let mut pipeline = TestPipeline::new("busy", 1).await;
    pipeline.sink_lines = "batch = { rows = 100 }".to_owned();
    let process = pipeline.run();
    wait_for_offset(&pipeline, &pipeline.topic, 0, 0).await;

    let records = pipeline.records(0, 20_000);
    let bootstrap = pipeline.kafka.bootstrap().to_owned();
    let topic = pipeline.topic.clone();
    let producing = tokio::spawn(async move {
        let kafka = oncesink_test_support::kafka::Kafka::connect(&bootstrap);
        for chunk in records.chunks(500) {
            kafka.produce(&topic, chunk.to_vec()).await;
        }
    });

    wait_for_rows(&pipeline, &pipeline.topic, 1_000).await;
    run_command(
        &pipeline,
        &["reset", &format!("{}/0", pipeline.topic), "--to", "500", "--write-again", "--reason", "again"],
    )
    .await;
    let old_offset: i64 =
        pipeline.schema.value("SELECT old_offset FROM oncesink_events WHERE kind = 'reset'").await;
    assert!(old_offset < 20_000, "the reset must happen while the owner is busy");
    producing.await.expect("producing");
    wait_for_offset(&pipeline, &pipeline.topic, 0, 20_000).await;

    // Exactly the records between the new offset and the old offset are written twice.
    let twice = format!(
        "SELECT format('%s..%s: %s', min(seq), max(seq), count(*)) FROM (SELECT seq FROM \"{}\" GROUP BY seq HAVING count(*) = 2) d",
        pipeline.topic
    );
    let expected = format!("500..{}: {}", old_offset - 1, old_offset - 500);
    assert_eq!(pipeline.schema.value::<String>(&twice).await, expected);
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 20_000 + old_offset - 500);
    shut_down(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn refused_partition_notices_immediate_reset() {
    let mut pipeline = TestPipeline::new("at_once", 1).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    pipeline.schema.execute("UPDATE kafka_offsets SET sink = 'other: elsewhere'").await;
    pipeline.kafka.produce(&pipeline.topic, numbered_records(0, 10..15)).await;

    let process = pipeline.run();
    wait_for_log(&process, &["refused", "sink differs"]).await;

    // The reset comes before the sink's first periodic check of the offset rows. The sink can therefore
    // compare the row only with what the refused claim saw.
    run_command(&pipeline, &["reset", &format!("{}/0", pipeline.topic), "--to", "10", "--reason", "ours"])
        .await;
    eventually_within(TIMEOUT, || pipeline.schema.count(&pipeline.topic), |count| *count == 15).await;
    shut_down(process).await;
}

async fn pause_in_offset_row_is_obeyed_until_resume<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("pause", 2).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    pipeline
        .schema
        .execute("UPDATE kafka_offsets SET state = 'paused', state_reason = 'repairs' WHERE partition_id = 0")
        .await;
    pipeline.produce(5).await;

    let process = pipeline.run();
    let topic_partition = format!("{}/0", pipeline.topic);
    wait_for_log(
        &process,
        &[&format!("{topic_partition}@10 paused"), &format!("oncesink resume ledger {topic_partition}")],
    )
    .await;
    wait_for_offset(&pipeline, &pipeline.topic, 1, 15).await;
    assert_eq!(pipeline.stored_offset(0).await, 10);
    assert_eq!(
        offset_column(&pipeline, &pipeline.topic, 0, "state_reason").await.as_deref(),
        Some("repairs")
    );

    run_command(&pipeline, &["resume", &topic_partition]).await;
    pipeline.wait_for_all_rows().await;
    shut_down(process).await;
}
