//! Tests that a partition without a leader does not block the other partitions.

use std::time::{Duration, Instant};

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions};

use super::{shut_down, wait_for_offset};
use crate::harness::{TIMEOUT, TestPipeline};

/// How long a command waits for a leader.
const LEADER_WAIT: Duration = Duration::from_secs(30);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn other_partitions_continue_while_one_has_no_leader() {
    let options =
        KafkaOptions::three().set("default.replication.factor", "1").set("min.insync.replicas", "1");
    let cluster = KafkaCluster::start(options).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline =
        TestPipeline::with_servers(kafka, Servers::shared().await.postgres(), "leaderless", 3).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    let more = [pipeline.records(1, 5), pipeline.records(2, 5)].concat();

    let dead = cluster.broker(pipeline.kafka.leader(&pipeline.topic, 0).await);
    let other_leaders =
        [pipeline.kafka.leader(&pipeline.topic, 1).await, pipeline.kafka.leader(&pipeline.topic, 2).await];
    assert!(!other_leaders.contains(&dead.id()), "the killed broker must lead only partition 0");
    dead.kill9();

    let process = pipeline.run();
    pipeline.kafka.produce(&pipeline.topic, more).await;
    for partition in [1, 2] {
        wait_for_offset(&pipeline, &pipeline.topic, partition, 15).await;
    }

    // A `reset` of the leaderless partition waits for its leader.
    let topic_partition = format!("{}/0", pipeline.topic);
    let start_reset =
        || pipeline.command(&["reset", &topic_partition, "--to", "10", "--reason", "to where it is"]).start();
    let started = Instant::now();
    let mut reset = start_reset();
    let exit = async { (reset.wait_exit(TIMEOUT).await, started.elapsed()) };
    let ((), (code, waited)) = tokio::join!(dead.restart(), exit);
    if code != 0 {
        // On a busy machine, the broker may take longer to start than the command waits.
        assert!(waited >= LEADER_WAIT, "the command failed after only {waited:?}: {}", reset.text());
        reset = start_reset();
    }
    assert_eq!(reset.wait_exit(TIMEOUT).await, 0, "{}", reset.text());

    let more = pipeline.records(0, 5);
    pipeline.kafka.produce(&pipeline.topic, more).await;
    pipeline.wait_for_all_rows().await;
    shut_down(process).await;
}
