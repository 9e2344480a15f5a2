//! A process loses the brokers but still reaches the database. After the group has removed it, only fencing
//! prevents it from writing.

use std::time::{Duration, Instant};

use oncesink_test_support::kafka::{ApiKey, Kafka, KafkaCluster, KafkaOptions};
use oncesink_test_support::scrape::Http;
use oncesink_test_support::{Servers, eventually_within};

use crate::harness::{PATIENCE, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
async fn a_process_without_its_brokers_is_replaced_and_comes_back() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline = TestPipeline::between(kafka, Servers::shared().await.postgres(), "apart", 2).await;
    pipeline.brokers = cluster.network().bootstrap();
    pipeline.kafka_lines = "client.id = \"${env:CLIENT}\"\nsession.timeout.ms = 6000\n".into();
    let start = |client: &str| pipeline.command(&["run"]).env("CLIENT", client).start();
    let (first, second) = (start("first"), start("second"));
    pipeline.produce(500).await;
    pipeline.all_once().await;

    cluster.network().silence("first");
    pipeline.produce(500).await;
    // What the first one had, the second one takes over; `kafka_black_hole` of the torture harness looks at that.
    pipeline.all_once().await;
    cluster.network().pass("first");

    for client in ["first", "second"] {
        let before = cluster.network().seen(client);
        cluster.network().cut(client);
        pipeline.produce(500).await;
        pipeline.all_once().await;
        cluster.network().half_open(client);
        pipeline.produce(500).await;
        pipeline.all_once().await;
        assert!(cluster.network().seen(client).broken > before.broken, "nothing was broken");
    }
    for process in [first, second] {
        process.terminate();
        assert_eq!(process.wait_exit(PATIENCE).await, 0, "{}", process.text());
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_process_that_the_group_has_not_taken_back_is_not_ready() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline = TestPipeline::between(kafka, Servers::shared().await.postgres(), "outside", 1).await;
    pipeline.brokers = cluster.network().bootstrap();
    pipeline.kafka_lines = "client.id = \"sink\"\nsession.timeout.ms = 6000\n".into();
    let process = pipeline.run();
    let http = Http::of(&process).await;
    pipeline.produce(10).await;
    pipeline.all_once().await;

    let heartbeat = cluster.network().hold("sink", ApiKey::Heartbeat);
    let join = cluster.network().hold("sink", ApiKey::JoinGroup);
    process.wait_for_line(|line| line.text.contains("in a consumer group rebalance"), PATIENCE).await;
    heartbeat.release();
    join.caught().await;
    let why = "has not rejoined it";
    eventually_within(PATIENCE, || http.get("/readyz"), |said| said.0 == 503 && said.1.contains(why)).await;
    process.wait_for_line(move |line| line.text.contains(why), PATIENCE).await;

    join.release();
    pipeline.produce(10).await;
    pipeline.all_once().await;
    eventually_within(PATIENCE, || http.get("/readyz"), |said| said.0 == 200).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_process_that_is_back_without_partitions_is_ready() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let protocols = [("spare", "session.timeout.ms = 6000"), ("spare_848", "group.protocol = \"consumer\"")];
    for (name, protocol) in protocols {
        let mut pipeline = TestPipeline::between(kafka, Servers::shared().await.postgres(), name, 1).await;
        pipeline.brokers = cluster.network().bootstrap();
        pipeline.kafka_lines = format!("client.id = \"${{env:CLIENT}}\"\n{protocol}\n");
        let start =
            |pipeline: &TestPipeline, client: &str| pipeline.command(&["run"]).env("CLIENT", client).start();
        let first = start(&pipeline, name);
        let http = Http::of(&first).await;
        pipeline.produce(10).await;
        pipeline.all_once().await;

        cluster.network().silence(name);
        let _second = start(&pipeline, "heir");
        pipeline.produce(10).await;
        pipeline.all_once().await;
        cluster.network().pass(name);
        first.wait_for_line(|line| line.text.contains("in a consumer group rebalance"), PATIENCE).await;

        // A standstill shows only when it has lasted.
        let lost = Instant::now();
        let ready = |said: &(u16, String)| said.0 == 200 && lost.elapsed() > Duration::from_secs(4);
        eventually_within(PATIENCE, || http.get("/readyz"), ready).await;
    }
}
