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

use super::{end, metric, seqs, stands_at};
use crate::harness::{PATIENCE, TestPipeline};

const TIMEOUT: Duration = Duration::from_secs(300);

#[tokio::test(flavor = "multi_thread")]
async fn records_whose_marker_the_brokers_forgot_wait_for_the_next_one_and_share_its_fate() {
    let options =
        KafkaOptions::three().set("default.replication.factor", "1").set("min.insync.replicas", "1");
    let cluster = KafkaCluster::start(options).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline = TestPipeline::between(kafka, Servers::shared().await.postgres(), "undecided", 4).await;
    let (leader, [kept, dropped]) = led_by_one(&pipeline).await;
    let process = pipeline.run();

    let mut producer = kafka.transactional("forgotten", TIMEOUT, PATIENCE);
    let first = [pipeline.records(kept, 3), pipeline.records(dropped, 3)].concat();
    producer = writes(producer, &pipeline.topic, first).await;
    cluster.broker(leader).kill9();
    kafka.wait_leaderless(&pipeline.topic, kept).await;
    producer = ends(producer, Outcome::Committed).await;
    cluster.broker(leader).restart().await;

    for partition in [kept, dropped] {
        let ends = kafka.watermarks(&pipeline.topic, partition).await;
        assert_eq!((ends.last_stable, ends.high), (0, 3), "the coordinator has written no marker");
        let place = format!("partition=\"{partition}\"");
        eventually(PATIENCE, || async {
            let waits = metric(&process, &["oncesink_lag_records{", &place]).await == Some(3.0);
            let readable = metric(&process, &["oncesink_lag_readable_records{", &place]).await;
            (waits && readable == Some(0.0)).then_some(())
        })
        .await;
    }
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 0);

    for (partition, outcome) in [(kept, Outcome::Committed), (dropped, Outcome::Aborted)] {
        let one_more = pipeline.records(partition, 1);
        producer = writes(producer, &pipeline.topic, one_more).await;
        producer = ends(producer, outcome).await;
        // Four records and the marker. First in the log, which tells a marker that was forgotten again from a sink that stands.
        let readable = async || kafka.watermarks(&pipeline.topic, partition).await.last_stable;
        eventually_within(PATIENCE, readable, |end| *end == 5).await;
        stands_at(&pipeline, &pipeline.topic, partition, 5).await;
        let ended = cluster.broker(leader).ended(&pipeline.topic, partition);
        let counts: Vec<bool> = ended.iter().map(|record| record.counts).collect();
        assert_eq!(counts, [outcome == Outcome::Committed; 4], "one marker ends both transactions");
    }
    assert_eq!(seqs(&pipeline, &pipeline.topic, kept).await, [0, 1, 2, 3]);
    assert_eq!(seqs(&pipeline, &pipeline.topic, dropped).await, [0; 0]);
    end(process).await;
}

/// A broker and two partitions that it leads: of four on three brokers there are such.
async fn led_by_one(pipeline: &TestPipeline) -> (i32, [i32; 2]) {
    let mut led = BTreeMap::<i32, i32>::new();
    for partition in 0..4 {
        let leader = pipeline.kafka.leader(&pipeline.topic, partition).await;
        if let Some(other) = led.insert(leader, partition) {
            return (leader, [other, partition]);
        }
    }
    unreachable!("three brokers lead four partitions")
}

/// Writes records into a transaction that it begins.
async fn writes(producer: Producer, topic: &str, records: Vec<Record>) -> Producer {
    let topic = topic.to_owned();
    blocking(producer, move |producer| {
        producer.begin().expect("beginning a transaction");
        for outcome in producer.send(&topic, &records) {
            outcome.expect("an acknowledged record");
        }
    })
    .await
}

/// Ends it, with the coordinator's word that it is done.
async fn ends(producer: Producer, outcome: Outcome) -> Producer {
    blocking(producer, move |producer| assert_eq!(producer.end(outcome), Ok(outcome))).await
}

async fn blocking(producer: Producer, work: impl FnOnce(&Producer) + Send + 'static) -> Producer {
    let work = move || {
        work(&producer);
        producer
    };
    tokio::task::spawn_blocking(work).await.expect("a call to the producer")
}
