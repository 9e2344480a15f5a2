//! A running owner notices the operator commands that another process runs.

use std::time::{Duration, Instant};

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;

use super::{column, end, events, numbered, rows_reach, run_command, says, seqs, stands_at, stops};
use crate::harness::{PATIENCE, TestDatabaseServer, TestPipeline, on_both};

on_both!(
    #[slow_on(mysql)]
    a_stopped_partition_notices_a_skip,
    #[slow_on(mysql)]
    a_pause_in_the_row_is_obeyed_until_a_resume,
);

/// A word is noticed within two seconds; the rest is for a busy machine.
const NOTICED: Duration = Duration::from_secs(30);

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_owner_notices_a_reset() {
    let mut pipeline = TestPipeline::new("idle", 2).await;
    pipeline.produce(10).await;
    let process = pipeline.run();
    pipeline.all_once().await;
    let place = format!("{}/1", pipeline.topic);
    run_command(
        &pipeline,
        &["reset", &place, "--to", "4", "--expect", "10", "--write-again", "--reason", "again"],
    )
    .await;
    let began = Instant::now();
    rows_reach(&pipeline, &pipeline.topic, 26).await;
    assert!(began.elapsed() < NOTICED, "{:?}", began.elapsed());
    let twice: Vec<i64> = (0..10).chain(4..10).collect();
    let mut found = seqs(&pipeline, &pipeline.topic, 1).await;
    found.sort_unstable();
    let mut wanted = twice;
    wanted.sort_unstable();
    assert_eq!(found, wanted);
    assert_eq!(seqs(&pipeline, &pipeline.topic, 0).await.len(), 10);
    assert_eq!(events(&pipeline).await, ["reset T/1 10->4"]);
    end(process).await;
}

async fn a_stopped_partition_notices_a_skip<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::of("skip", 2).await;
    pipeline.produce(10).await;
    let process = pipeline.run();
    pipeline.all_once().await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value("no object")]).await;
    pipeline.produce(3).await;
    stops(&pipeline, &pipeline.topic, 0).await;
    let place = format!("{}/0", pipeline.topic);
    says(&process, &[&format!("{place}@10 stopped"), &format!("oncesink skip ledger {place} --expect 10")])
        .await;
    stands_at(&pipeline, &pipeline.topic, 1, 13).await;
    assert_eq!(pipeline.stored(0).await, 10);

    run_command(&pipeline, &["skip", &place, "--expect", "10", "--reason", "not an object"]).await;
    let began = Instant::now();
    pipeline.all_once().await;
    assert!(began.elapsed() < NOTICED, "{:?}", began.elapsed());
    assert_eq!(pipeline.stored(0).await, 14);
    assert_eq!(column(&pipeline, &pipeline.topic, 0, "state").await.as_deref(), Some("running"));
    end(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stopped_partition_notices_a_resume_after_the_table_was_mended() {
    let mut pipeline = TestPipeline::new("resume", 1).await;
    pipeline
        .schema
        .execute(&format!("ALTER TABLE \"{}\" ADD CONSTRAINT low CHECK (seq < 5)", pipeline.topic))
        .await;
    pipeline.produce(10).await;
    let process = pipeline.run();
    stops(&pipeline, &pipeline.topic, 0).await;
    assert_eq!(pipeline.stored(0).await, 5);
    assert_eq!(seqs(&pipeline, &pipeline.topic, 0).await, [0, 1, 2, 3, 4]);
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" DROP CONSTRAINT low", pipeline.topic)).await;
    run_command(&pipeline, &["resume", &format!("{}/0", pipeline.topic)]).await;
    let began = Instant::now();
    pipeline.all_once().await;
    assert!(began.elapsed() < NOTICED, "{:?}", began.elapsed());
    end(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_busy_owner_notices_a_reset() {
    let mut pipeline = TestPipeline::new("busy", 1).await;
    pipeline.sink_lines = "batch = { rows = 100 }".to_owned();
    let process = pipeline.run();
    stands_at(&pipeline, &pipeline.topic, 0, 0).await;
    let records = pipeline.records(0, 20_000);
    let (bootstrap, topic) = (pipeline.kafka.bootstrap().to_owned(), pipeline.topic.clone());
    let producing = tokio::spawn(async move {
        let kafka = oncesink_test_support::kafka::Kafka::connect(&bootstrap);
        for some in records.chunks(500) {
            kafka.produce(&topic, some.to_vec()).await;
        }
    });
    rows_reach(&pipeline, &pipeline.topic, 1_000).await;
    run_command(
        &pipeline,
        &["reset", &format!("{}/0", pipeline.topic), "--to", "500", "--write-again", "--reason", "again"],
    )
    .await;
    let ordered: i64 =
        pipeline.schema.value("SELECT old_offset FROM oncesink_events WHERE kind = 'reset'").await;
    assert!(ordered < 20_000, "the word came while the owner was busy");
    producing.await.expect("producing");
    stands_at(&pipeline, &pipeline.topic, 0, 20_000).await;
    // Exactly what the person ordered is there twice: from the new offset to the old one.
    let twice = format!(
        "SELECT format('%s..%s: %s', min(seq), max(seq), count(*)) FROM (SELECT seq FROM \"{}\" GROUP BY seq HAVING count(*) = 2) d",
        pipeline.topic
    );
    let expected = format!("500..{}: {}", ordered - 1, ordered - 500);
    assert_eq!(pipeline.schema.value::<String>(&twice).await, expected);
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 20_000 + ordered - 500);
    end(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_partition_notices_a_reset_that_comes_at_once() {
    let mut pipeline = TestPipeline::new("at_once", 1).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    pipeline.schema.execute("UPDATE kafka_offsets SET sink = 'other: elsewhere'").await;
    pipeline.kafka.produce(&pipeline.topic, numbered(0, 10..15)).await;
    let process = pipeline.run();
    says(&process, &["refused", "sink differs"]).await;
    // Before any look at the rows: only what the claim saw under the lock can be compared with.
    run_command(&pipeline, &["reset", &format!("{}/0", pipeline.topic), "--to", "10", "--reason", "ours"])
        .await;
    eventually_within(PATIENCE, || pipeline.schema.count(&pipeline.topic), |count| *count == 15).await;
    end(process).await;
}

async fn a_pause_in_the_row_is_obeyed_until_a_resume<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::of("pause", 2).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    pipeline
        .schema
        .execute("UPDATE kafka_offsets SET state = 'paused', state_reason = 'repairs' WHERE partition_id = 0")
        .await;
    pipeline.produce(5).await;
    let process = pipeline.run();
    let place = format!("{}/0", pipeline.topic);
    says(&process, &[&format!("{place}@10 paused"), &format!("oncesink resume ledger {place}")]).await;
    stands_at(&pipeline, &pipeline.topic, 1, 15).await;
    assert_eq!(pipeline.stored(0).await, 10);
    assert_eq!(column(&pipeline, &pipeline.topic, 0, "state_reason").await.as_deref(), Some("repairs"));
    run_command(&pipeline, &["resume", &place]).await;
    pipeline.all_once().await;
    end(process).await;
}
