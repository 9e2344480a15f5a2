//! Processes join and leave under load, with both group protocols. This alone duplicates rows in other sinks.

use std::time::Duration;

use crate::delivery::rebalance::group::{PROTOCOLS, said};
use crate::delivery::rebalance::load::Load;
use crate::harness::{PATIENCE, TestPipeline};

async fn with_protocol(stem: &str, partitions: i32, protocol: &str) -> TestPipeline {
    let mut pipeline = TestPipeline::new(stem, partitions).await;
    pipeline.kafka_lines = protocol.to_owned();
    // Many small transactions, so that some are open whenever a partition is taken away.
    pipeline.sink_lines = "batch = { rows = 100 }".to_owned();
    pipeline
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plain_join_under_load_doubles_and_loses_nothing() {
    for protocol in PROTOCOLS {
        let mut pipeline = with_protocol("join", 4, protocol).await;
        pipeline.produce(2_000).await;
        let load = Load::start(&pipeline, 100, Duration::from_millis(20));
        let first = pipeline.run();
        pipeline.rows_reach(1_000).await;
        let second = pipeline.run();
        pipeline.shared_by(&[&first, &second]).await;
        pipeline.flows(&[0, 1, 2, 3], 200).await;
        load.stop(&mut pipeline).await;
        pipeline.all_once().await;
        // No fault, so nobody was fenced, and the group took nothing by force.
        for process in [&first, &second] {
            assert_eq!(said(process, "another process claimed it"), 0, "{protocol}: {}", process.text());
            assert_eq!(said(process, "in a consumer group rebalance"), 0, "{protocol}: {}", process.text());
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn several_joins_and_leaves_double_and_lose_nothing() {
    for protocol in PROTOCOLS {
        let mut pipeline = with_protocol("joins", 6, protocol).await;
        pipeline.produce(2_000).await;
        let load = Load::start(&pipeline, 50, Duration::from_millis(20));
        let mut members = vec![pipeline.run()];
        pipeline.rows_reach(1_000).await;
        for _ in 0..2 {
            members.push(pipeline.run());
            pipeline.shared_by(&members.iter().collect::<Vec<_>>()).await;
        }
        for _ in 0..2 {
            let leaver = members.remove(0);
            leaver.terminate();
            assert_eq!(leaver.wait_exit(PATIENCE).await, 0, "{protocol}: {}", leaver.text());
            pipeline.shared_by(&members.iter().collect::<Vec<_>>()).await;
        }
        members.push(pipeline.run());
        pipeline.shared_by(&members.iter().collect::<Vec<_>>()).await;
        pipeline.flows(&[0, 1, 2, 3, 4, 5], 100).await;
        load.stop(&mut pipeline).await;
        pipeline.all_once().await;
    }
}

/// librdkafka lets partitions fetch in a fixed order while the queue that they share has room: a writer that made a little room at a time would feed the first
/// one alone.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn behind_a_slow_database_every_partition_of_a_writer_flows() {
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
    // In small batches: a fetch brings at least one, however large.
    for _ in 0..20 {
        pipeline.produce(2_000).await;
    }
    let process = pipeline.run();
    // Half of the whole backlog: fair shares would be 20,000 each.
    process.wait_for_line(|line| line.text.contains(" claimed from "), PATIENCE).await;
    pipeline.rows_reach(80_000).await;
    let stored = pipeline.stored_all().await;
    println!("stored after half of the rows: {stored:?}");
    assert!(stored.iter().all(|offset| *offset >= 8_000), "{stored:?}");
    drop(process);
}
