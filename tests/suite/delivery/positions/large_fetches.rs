//! The larger fetches of a sink with much memory neither starve it under a quota nor exceed its size limit.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;

use super::{shut_down, wait_for_log};
use crate::harness::{TIMEOUT, TestPipeline};

const MUCH_MEMORY: &str = "memory = \"1 GiB\"\n";
const THROTTLED: &str = "a quota for its user or its client.id is used up";

/// Returns a pipeline whose partitions each have this many records of 10 KB.
async fn backlog(name: &str, partitions: i32, records: i64) -> TestPipeline {
    let mut pipeline = TestPipeline::new(name, partitions).await;
    let note = "x".repeat(10_000);

    for partition in 0..partitions {
        let value = |seq| format!(r#"{{"partition_id":{partition},"seq":{seq},"note":"{note}","amount":1}}"#);
        let records = (0..records).map(|seq| Record::to(partition).value(value(seq)));
        pipeline.kafka.produce(&pipeline.topic, records).await;
    }

    pipeline.add_produced(records);
    pipeline
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn more_memory_does_not_starve_a_sink_that_shares_a_quota() {
    let mut large = backlog("quota_large", 4, 2000).await;
    let mut small = backlog("quota_small", 4, 2000).await;
    let client_id = large.topic.clone();
    large.kafka.set_consumer_quota(&client_id, Some(2 << 20));
    large.kafka_lines = format!("client.id = \"{client_id}\"\n");
    small.kafka_lines.clone_from(&large.kafka_lines);
    large.sink_lines = MUCH_MEMORY.to_owned();

    // The quota lets a first burst pass, so the counts begin once it is used up.
    let processes = [small.run(), large.run()];
    wait_for_log(&processes[1], &[THROTTLED]).await;
    let large_before = large.count().await;
    let small_before = small.count().await;

    let rows = || async { (large.count().await - large_before, small.count().await - small_before) };
    let (of_large, of_small) = eventually_within(3 * TIMEOUT, rows, |(one, other)| one + other >= 8000).await;

    assert!(3 * of_large >= of_small, "{of_large} rows with much memory, {of_small} with the default");
    large.kafka.set_consumer_quota(&client_id, None);
    for process in processes {
        shut_down(process).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_quota_that_starves_a_sink_is_reported_and_replaces_no_client() {
    let mut pipeline = backlog("quota_named", 1, 20).await;
    // With this timeout, a partition is overdue after eight seconds. `status` names the quota after ten.
    pipeline.kafka_lines = format!("client.id = \"{}\"\nsocket.timeout.ms = 4000\n", pipeline.topic);
    // A single record exceeds what this quota allows within its window.
    pipeline.kafka.set_consumer_quota(&pipeline.topic, Some(500));

    let process = pipeline.run();
    let status = || async { pipeline.cli("status").await.out };
    eventually_within(2 * TIMEOUT, status, |status| status.contains(THROTTLED)).await;
    wait_for_log(&process, &[THROTTLED]).await;

    pipeline.kafka.set_consumer_quota(&pipeline.topic, None);
    pipeline.wait_for_all_rows().await;
    eventually_within(TIMEOUT, status, |status| !status.contains(THROTTLED)).await;
    assert!(!process.text().contains("creating a new client"), "{}", process.text());
    shut_down(process).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn responses_for_many_partitions_stay_below_the_receive_limit() {
    let mut pipeline = backlog("receive_limit", 48, 125).await;
    pipeline.kafka_lines = "receive.message.max.bytes = 5_000_000\n".to_owned();
    pipeline.sink_lines = MUCH_MEMORY.to_owned();

    let process = pipeline.run();

    pipeline.wait_for_all_rows().await;
    assert!(!process.text().contains("Invalid response size"), "{}", process.text());
    shut_down(process).await;
}
