//! A partition without a leader does not hold up the other partitions.

use std::time::{Duration, Instant};

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions};

use super::{end, stands_at};
use crate::harness::{PATIENCE, TestPipeline};

/// How long a command waits for a leader.
const LEADER_COMES: Duration = Duration::from_secs(30);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_others_are_claimed_and_flow_while_one_has_no_leader() {
    let options =
        KafkaOptions::three().set("default.replication.factor", "1").set("min.insync.replicas", "1");
    let cluster = KafkaCluster::start(options).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline =
        TestPipeline::between(kafka, Servers::shared().await.postgres(), "leaderless", 3).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    let more = [pipeline.records(1, 5), pipeline.records(2, 5)].concat();

    let dead = cluster.broker(pipeline.kafka.leader(&pipeline.topic, 0).await);
    let others =
        [pipeline.kafka.leader(&pipeline.topic, 1).await, pipeline.kafka.leader(&pipeline.topic, 2).await];
    assert!(!others.contains(&dead.id()), "each broker leads one partition");
    dead.kill9();
    let process = pipeline.run();
    pipeline.kafka.produce(&pipeline.topic, more).await;
    for partition in [1, 2] {
        stands_at(&pipeline, &pipeline.topic, partition, 15).await;
    }
    // What a person orders there waits for the leader as well.
    let place = format!("{}/0", pipeline.topic);
    let order = || pipeline.command(&["reset", &place, "--to", "10", "--reason", "to where it is"]).start();
    let (began, mut reset) = (Instant::now(), order());
    let ended = async { (reset.wait_exit(PATIENCE).await, began.elapsed()) };
    let ((), (code, waited)) = tokio::join!(dead.restart(), ended);
    if code != 0 {
        // On a busy machine a broker starts for longer than the command waits.
        assert!(waited >= LEADER_COMES, "gave up after {waited:?}: {}", reset.text());
        reset = order();
    }
    assert_eq!(reset.wait_exit(PATIENCE).await, 0, "{}", reset.text());
    let more = pipeline.records(0, 5);
    pipeline.kafka.produce(&pipeline.topic, more).await;
    pipeline.all_once().await;
    end(process).await;
}
