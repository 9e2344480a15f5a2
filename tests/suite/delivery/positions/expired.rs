//! Stored offsets below the log start, at its end, and above it.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use super::{column, end, events, metric, rows_reach, run_command, says, seqs, stands_at, stops};
use crate::harness::{TestDatabaseServer, TestPipeline, on_both};

on_both!(
    #[slow_on(mysql)]
    c149_with_a_configured_choice_it_goes_on_at_the_log_start_and_says_what_is_lost,
    #[slow_on(mysql)]
    a_position_above_the_high_watermark_stops,
    #[slow_on(mysql)]
    a_leader_epoch_that_is_not_the_logs_stops_its_partition,
);

/// Stored next 100; the log then holds 500 to 900.
async fn expired<P: TestDatabaseServer>(stem: &str) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::of(stem, 3).await;
    pipeline.produce(100).await;
    pipeline.run_until_end().await;
    let more = pipeline.records(0, 801);
    pipeline.kafka.produce(&pipeline.topic, more).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 500).await;
    pipeline
}

#[tokio::test(flavor = "multi_thread")]
async fn c149_c137_an_expired_partition_stops_and_the_others_flow_without_a_rebalance() {
    let mut pipeline = expired::<Schema>("c149").await;
    let process = pipeline.run();
    let reason = stops(&pipeline, &pipeline.topic, 0).await;
    for part in ["100", "400 offsets", "500 to 900 exist"] {
        assert!(reason.contains(part), "{part} in {reason}");
    }
    says(
        &process,
        &[
            &format!("{}/0@100 stopped", pipeline.topic),
            "400 offsets",
            "2 other partitions are still running",
        ],
    )
    .await;
    let rebalances = metric(&process, &["oncesink_rebalances_total"]).await;

    let more = [pipeline.records(1, 10), pipeline.records(2, 10)].concat();
    pipeline.kafka.produce(&pipeline.topic, more).await;
    for partition in [1, 2] {
        stands_at(&pipeline, &pipeline.topic, partition, 110).await;
        assert_eq!(seqs(&pipeline, &pipeline.topic, partition).await, (0..110).collect::<Vec<i64>>());
    }
    assert_eq!(metric(&process, &["oncesink_rebalances_total"]).await, rebalances);
    assert_eq!(column(&pipeline, &pipeline.topic, 0, "last_offset").await.as_deref(), Some("100"));
    assert_eq!(seqs(&pipeline, &pipeline.topic, 0).await.len(), 100);
    end(process).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn c137_a_partition_that_expires_while_the_sink_runs_stops_alone() {
    let mut pipeline = TestPipeline::new("c137", 2).await;
    pipeline.produce(100).await;
    let process = pipeline.run();
    pipeline.all_once().await;
    // It stands still at a bad record while retention goes on.
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value("no object")]).await;
    let more = pipeline.records(0, 800);
    pipeline.kafka.produce(&pipeline.topic, more).await;
    stops(&pipeline, &pipeline.topic, 0).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 500).await;
    let rebalances = metric(&process, &["oncesink_rebalances_total"]).await;
    pipeline.cli("resume @/0").await.failed(1, "The stored offset has expired");
    let more = pipeline.records(1, 10);
    pipeline.kafka.produce(&pipeline.topic, more).await;
    stands_at(&pipeline, &pipeline.topic, 1, 110).await;
    assert_eq!(metric(&process, &["oncesink_rebalances_total"]).await, rebalances);

    // The person who is told the command runs it.
    run_command(
        &pipeline,
        &["reset", &format!("{}/0", pipeline.topic), "--to", "earliest", "--reason", "lost"],
    )
    .await;
    stands_at(&pipeline, &pipeline.topic, 0, 901).await;
    // Offset 500 is record 499: one offset was the bad record's.
    assert_eq!(seqs(&pipeline, &pipeline.topic, 0).await, (0..100).chain(499..900).collect::<Vec<i64>>());
    end(process).await;
}

async fn c149_with_a_configured_choice_it_goes_on_at_the_log_start_and_says_what_is_lost<
    P: TestDatabaseServer,
>() {
    let mut pipeline = expired::<P>("goes_on").await;
    pipeline.sink_lines = "on_expired = \"earliest\"".to_owned();
    pipeline.run_until_end().await;
    let left: Vec<i64> = (0..100).chain(500..901).collect();
    assert_eq!(seqs(&pipeline, &pipeline.topic, 0).await, left);
    assert_eq!(events(&pipeline).await, ["expired T/0 100->500"]);
    assert_eq!(pipeline.stored(0).await, 901);
}

#[tokio::test(flavor = "multi_thread")]
async fn c159_the_end_itself_is_a_valid_position_also_of_an_empty_partition() {
    let mut pipeline = TestPipeline::new("c159", 2).await;
    let first = pipeline.records(0, 42);
    pipeline.kafka.produce(&pipeline.topic, first).await;
    pipeline.run_until_end().await;
    assert_eq!((pipeline.stored(0).await, pipeline.stored(1).await), (42, 0));
    let process = pipeline.run();
    says(&process, &["2 partitions claimed"]).await;
    pipeline.produce(1).await;
    pipeline.all_once().await;
    assert_eq!(events(&pipeline).await, [""; 0]);
    end(process).await;
}

async fn a_position_above_the_high_watermark_stops<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::of("beyond", 2).await;
    pipeline.produce(20).await;
    pipeline.run_until_end().await;
    pipeline
        .schema
        .execute("UPDATE kafka_offsets SET last_offset = 1000, leader_epoch = NULL WHERE partition_id = 0")
        .await;
    pipeline.produce(5).await;
    let process = pipeline.run();
    let reason = stops(&pipeline, &pipeline.topic, 0).await;
    assert!(reason.contains("1000") && reason.contains("high watermark 25"), "{reason}");
    rows_reach(&pipeline, &pipeline.topic, 45).await;
    assert_eq!(seqs(&pipeline, &pipeline.topic, 0).await.len(), 20);
    assert_eq!(pipeline.stored(0).await, 1000);
    end(process).await;
}

async fn a_leader_epoch_that_is_not_the_logs_stops_its_partition<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::of("truncated", 2).await;
    pipeline.produce(20).await;
    pipeline.run_until_end().await;
    assert_eq!(column(&pipeline, &pipeline.topic, 0, "leader_epoch").await.as_deref(), Some("0"));
    // As after an unclean election: the epoch under which the offset was stored is unknown to the log, which
    // is longer already.
    pipeline.schema.execute("UPDATE kafka_offsets SET leader_epoch = 7 WHERE partition_id = 0").await;
    pipeline.produce(5).await;
    let process = pipeline.run();
    let reason = stops(&pipeline, &pipeline.topic, 0).await;
    assert!(reason.contains("truncated"), "{reason}");
    stands_at(&pipeline, &pipeline.topic, 1, 25).await;
    assert_eq!(seqs(&pipeline, &pipeline.topic, 0).await.len(), 20);
    end(process).await;
}
