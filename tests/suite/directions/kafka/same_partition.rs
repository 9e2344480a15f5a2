//! `partition = "same"`.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;

use super::{Pipe, says};
use crate::harness::TIMEOUT;

/// Sends records without a key, and records whose keys would hash to other partitions.
async fn produce_to(pipe: &Pipe, partition: i32) {
    let records = (0..20).map(|n| match Record::to(partition).value(n.to_string()) {
        record if n % 2 == 0 => record.key(n.to_string()),
        record => record,
    });
    pipe.kafka.produce(&pipe.input, records).await;
}

async fn arrived_in(pipe: &Pipe, partitions: i32) {
    let read = || pipe.kafka.read_committed(&pipe.output);
    let all = eventually_within(TIMEOUT, read, |all| all.len() >= 20 * partitions as usize).await;
    for partition in 0..partitions {
        let found = all.iter().filter(|read| read.partition == partition);
        let found: Vec<i32> = found.map(|read| read.value_text().parse().unwrap()).collect();
        assert_eq!(found, Vec::from_iter(0..20), "partition {partition}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn records_keep_their_partition_and_wait_for_a_missing_one() {
    let mut pipe = Pipe::without_output("k_same").await;
    pipe.target += ", partition = 'same'";
    pipe.kafka.create_topic(&pipe.output, 1, &[]).await;
    pipe.expect("check", 3, "needs 2 partitions").await;
    pipe.expect("run --until-end", 3, "--partitions 2").await;

    pipe.kafka.grow(&pipe.output, 2).await;
    for partition in 0..2 {
        produce_to(&pipe, partition).await;
    }
    pipe.sink_lines = "on_bad_record = 'skip'";
    let process = pipe.run("oncesink");
    arrived_in(&pipe, 2).await;

    pipe.kafka.grow(&pipe.input, 3).await;
    produce_to(&pipe, 2).await;
    says(&process, "needs 3 partitions").await;
    pipe.kafka.grow(&pipe.output, 3).await;
    arrived_in(&pipe, 3).await;
}
