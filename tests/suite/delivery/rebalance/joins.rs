//! Tests processes that join and leave under load, with both group protocols. In other sinks, this alone
//! duplicates rows.

use std::time::Duration;

use crate::delivery::rebalance::group::{PROTOCOLS, count_log_lines};
use crate::delivery::rebalance::load::Load;
use crate::harness::{TIMEOUT, TestPipeline};

async fn pipeline_with_protocol(name: &str, partitions: i32, protocol: &str) -> TestPipeline {
    let mut pipeline = TestPipeline::new(name, partitions).await;
    pipeline.kafka_lines = protocol.to_owned();
    // Small batches ensure that a transaction is open whenever a partition is revoked.
    pipeline.sink_lines = "batch = { rows = 100 }".to_owned();
    pipeline
}

#[tokio::test(flavor = "multi_thread")]
async fn join_under_load_neither_loses_nor_duplicates_rows() {
    for protocol in PROTOCOLS {
        let mut pipeline = pipeline_with_protocol("join", 4, protocol).await;
        pipeline.produce(2_000).await;
        let load = Load::start(&pipeline, 100, Duration::from_millis(20));
        let first = pipeline.run();
        pipeline.wait_for_rows(1_000).await;

        let second = pipeline.run();
        pipeline.wait_until_shared_by(&[&first, &second]).await;
        pipeline.wait_for_progress(&[0, 1, 2, 3], 200).await;

        load.stop(&mut pipeline).await;
        pipeline.wait_for_all_rows().await;
        // No fault was injected, so no process may have been fenced or removed from the group.
        for process in [&first, &second] {
            assert_eq!(
                count_log_lines(process, "another process claimed it"),
                0,
                "{protocol}: {}",
                process.text()
            );
            assert_eq!(
                count_log_lines(process, "in a consumer group rebalance"),
                0,
                "{protocol}: {}",
                process.text()
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn repeated_joins_and_leaves_neither_lose_nor_duplicate_rows() {
    for protocol in PROTOCOLS {
        let mut pipeline = pipeline_with_protocol("joins", 6, protocol).await;
        pipeline.produce(2_000).await;
        let load = Load::start(&pipeline, 50, Duration::from_millis(20));
        let mut members = vec![pipeline.run()];
        pipeline.wait_for_rows(1_000).await;

        for _ in 0..2 {
            members.push(pipeline.run());
            pipeline.wait_until_shared_by(&members.iter().collect::<Vec<_>>()).await;
        }

        for _ in 0..2 {
            let leaver = members.remove(0);
            leaver.terminate();
            assert_eq!(leaver.wait_exit(TIMEOUT).await, 0, "{protocol}: {}", leaver.text());
            pipeline.wait_until_shared_by(&members.iter().collect::<Vec<_>>()).await;
        }

        members.push(pipeline.run());
        pipeline.wait_until_shared_by(&members.iter().collect::<Vec<_>>()).await;
        pipeline.wait_for_progress(&[0, 1, 2, 3, 4, 5], 100).await;

        load.stop(&mut pipeline).await;
        pipeline.wait_for_all_rows().await;
    }
}

/// librdkafka fetches partitions in a fixed order while their shared queue has room. If a writer freed only a
/// little room at a time, only its first partition would be fetched.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn slow_database_starves_no_partition_of_a_writer() {
    let mut pipeline = TestPipeline::new("fair", 4).await;
    pipeline.sink_lines = "writers = 1\nmemory = \"6MB\"\nbatch = { rows = 250 }".to_owned();
    pipeline
        .schema
        .execute(&format!(
            "CREATE FUNCTION hold_up() RETURNS trigger LANGUAGE plpgsql AS
                 'BEGIN PERFORM pg_sleep(0.02); RETURN NULL; END';
             CREATE TRIGGER hold_up AFTER INSERT ON \"{}\" FOR EACH STATEMENT EXECUTE FUNCTION hold_up()",
            pipeline.topic
        ))
        .await;

    // The records are produced in small batches, because a fetch returns at least one batch of any size.
    for _ in 0..20 {
        pipeline.produce(2_000).await;
    }

    let process = pipeline.run();
    // The test waits for half of the backlog. A fair share would then be 20,000 rows for each partition.
    process.wait_for_line(|line| line.text.contains(" claimed from "), TIMEOUT).await;
    pipeline.wait_for_rows(80_000).await;

    let stored = pipeline.stored_offsets().await;
    println!("stored after half of the rows: {stored:?}");
    assert!(stored.iter().all(|offset| *offset >= 8_000), "{stored:?}");
    drop(process);
}
