//! If brokers report a transaction as committed but leave it open, the rows follow its final outcome in the
//! log.
//!
//! A coordinator treats a partition without a leader as deleted. It writes no marker there, but reports
//! success to the producer (KAFKA-20734, seen in 4.4.0). The records stay uncommitted, block all later
//! records, and share the outcome of the producer's next transaction in that partition. On a fixed broker,
//! the marker only arrives late, and there is nothing to test.

use std::collections::BTreeMap;
use std::time::Duration;

use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions, Outcome, Producer, Record};
use oncesink_test_support::{Servers, eventually, eventually_within};

use super::{metric, sequence_numbers, shut_down, wait_for_offset};
use crate::harness::{TIMEOUT, TestPipeline};

const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(300);

#[tokio::test(flavor = "multi_thread")]
async fn records_without_marker_share_outcome_of_next_transaction() {
    let options =
        KafkaOptions::three().set("default.replication.factor", "1").set("min.insync.replicas", "1");
    let cluster = KafkaCluster::start(options).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline =
        TestPipeline::with_servers(kafka, Servers::shared().await.postgres(), "undecided", 4).await;
    let (leader, [kept, dropped]) = two_partitions_with_same_leader(&pipeline).await;
    let process = pipeline.run();

    // The producer commits while both partitions have no leader.
    let mut producer = kafka.transactional("forgotten", TRANSACTION_TIMEOUT, TIMEOUT);
    let first = [pipeline.records(kept, 3), pipeline.records(dropped, 3)].concat();
    producer = begin_and_send(producer, &pipeline.topic, first).await;
    cluster.broker(leader).kill9();
    kafka.wait_leaderless(&pipeline.topic, kept).await;
    producer = end_transaction(producer, Outcome::Committed).await;
    cluster.broker(leader).restart().await;

    for partition in [kept, dropped] {
        let watermarks = kafka.watermarks(&pipeline.topic, partition).await;
        assert_eq!(
            (watermarks.last_stable, watermarks.high),
            (0, 3),
            "the coordinator must not have written a marker"
        );
        let label = format!("partition=\"{partition}\"");
        eventually(TIMEOUT, || async {
            let has_lag = metric(&process, &["oncesink_lag_records{", &label]).await == Some(3.0);
            let readable = metric(&process, &["oncesink_lag_readable_records{", &label]).await;
            (has_lag && readable == Some(0.0)).then_some(())
        })
        .await;
    }
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 0);

    // The next transaction commits in one partition and aborts in the other.
    for (partition, outcome) in [(kept, Outcome::Committed), (dropped, Outcome::Aborted)] {
        let one_more = pipeline.records(partition, 1);
        producer = begin_and_send(producer, &pipeline.topic, one_more).await;
        producer = end_transaction(producer, outcome).await;
        // The four records and the marker end at offset 5. The log is checked first, to distinguish another
        // missing marker from a stalled sink.
        let readable = async || kafka.watermarks(&pipeline.topic, partition).await.last_stable;
        eventually_within(TIMEOUT, readable, |end| *end == 5).await;
        wait_for_offset(&pipeline, &pipeline.topic, partition, 5).await;
        let records = cluster.broker(leader).ended_records(&pipeline.topic, partition);
        let counts: Vec<bool> = records.iter().map(|record| record.is_committed).collect();
        assert_eq!(counts, [outcome == Outcome::Committed; 4], "one marker must end both transactions");
    }

    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, kept).await, [0, 1, 2, 3]);
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, dropped).await, [0; 0]);
    shut_down(process).await;
}

/// Returns a broker and two partitions that it leads. With four partitions on three brokers, one must exist.
async fn two_partitions_with_same_leader(pipeline: &TestPipeline) -> (i32, [i32; 2]) {
    let mut partition_by_leader = BTreeMap::<i32, i32>::new();
    for partition in 0..4 {
        let leader = pipeline.kafka.leader(&pipeline.topic, partition).await;
        if let Some(other) = partition_by_leader.insert(leader, partition) {
            return (leader, [other, partition]);
        }
    }
    unreachable!("three brokers lead four partitions")
}

/// Begins a transaction and sends the records in it.
async fn begin_and_send(producer: Producer, topic: &str, records: Vec<Record>) -> Producer {
    let topic = topic.to_owned();
    blocking(producer, move |producer| {
        producer.begin().expect("beginning a transaction");
        for outcome in producer.send(&topic, &records) {
            outcome.expect("an acknowledged record");
        }
    })
    .await
}

/// Commits or aborts the transaction, and asserts that the coordinator confirms this outcome.
async fn end_transaction(producer: Producer, outcome: Outcome) -> Producer {
    blocking(producer, move |producer| assert_eq!(producer.end(outcome), Ok(outcome))).await
}

/// Calls the producer on a thread that may block, and returns the producer.
async fn blocking(producer: Producer, work: impl FnOnce(&Producer) + Send + 'static) -> Producer {
    let work = move || {
        work(&producer);
        producer
    };
    tokio::task::spawn_blocking(work).await.expect("a call to the producer")
}
