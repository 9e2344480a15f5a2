//! Tests a process that loses the brokers but still reaches the database. After the consumer group has
//! removed it, only fencing prevents it from writing.

use std::time::{Duration, Instant};

use oncesink_test_support::kafka::{ApiKey, Kafka, KafkaCluster, KafkaOptions};
use oncesink_test_support::scrape::{Http, Scrape};
use oncesink_test_support::{Servers, eventually_within};

use crate::harness::{TIMEOUT, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
async fn process_cut_off_from_brokers_is_replaced_and_recovers() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline =
        TestPipeline::with_servers(kafka, Servers::shared().await.postgres(), "apart", 2).await;
    pipeline.brokers = cluster.network().bootstrap();
    pipeline.kafka_lines = "client.id = \"${env:CLIENT}\"\nsession.timeout.ms = 6000\n".into();
    let start = |client: &str| pipeline.command(&["run"]).env("CLIENT", client).start();

    let first = start("first");
    let second = start("second");
    pipeline.produce(500).await;
    pipeline.wait_for_all_rows().await;

    cluster.network().silence("first");
    pipeline.produce(500).await;
    // The second process takes over the partitions of the first. The `kafka_black_hole` scenario of the
    // torture harness checks the takeover itself.
    pipeline.wait_for_all_rows().await;
    cluster.network().pass("first");

    for client in ["first", "second"] {
        let before = cluster.network().seen(client);
        cluster.network().cut(client);
        pipeline.produce(500).await;
        pipeline.wait_for_all_rows().await;
        cluster.network().half_open(client);
        pipeline.produce(500).await;
        pipeline.wait_for_all_rows().await;
        assert!(
            cluster.network().seen(client).broken > before.broken,
            "the faults did not break any connection"
        );
    }

    for process in [first, second] {
        process.terminate();
        assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn process_is_not_ready_until_it_rejoins_the_group() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline =
        TestPipeline::with_servers(kafka, Servers::shared().await.postgres(), "outside", 1).await;
    pipeline.brokers = cluster.network().bootstrap();
    pipeline.kafka_lines = "client.id = \"sink\"\nsession.timeout.ms = 6000\n".into();

    let process = pipeline.run();
    let http = Http::of(&process).await;
    pipeline.produce(10).await;
    pipeline.wait_for_all_rows().await;

    let heartbeat = cluster.network().hold("sink", ApiKey::Heartbeat);
    let join = cluster.network().hold("sink", ApiKey::JoinGroup);
    process.wait_for_line(|line| line.text.contains("in a consumer group rebalance"), TIMEOUT).await;
    heartbeat.release();
    join.wait_until_caught().await;
    let reason = "has not rejoined it";
    eventually_within(
        TIMEOUT,
        || http.get("/readyz"),
        |response| response.0 == 503 && response.1.contains(reason),
    )
    .await;
    process.wait_for_line(move |line| line.text.contains(reason), TIMEOUT).await;

    join.release();
    pipeline.produce(10).await;
    pipeline.wait_for_all_rows().await;
    eventually_within(TIMEOUT, || http.get("/readyz"), |response| response.0 == 200).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn process_that_rejoins_without_partitions_is_ready() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let protocols = [("spare", "session.timeout.ms = 6000"), ("spare_848", "group.protocol = \"consumer\"")];

    for (name, protocol) in protocols {
        let mut pipeline =
            TestPipeline::with_servers(kafka, Servers::shared().await.postgres(), name, 1).await;
        pipeline.brokers = cluster.network().bootstrap();
        pipeline.kafka_lines = format!("client.id = \"${{env:CLIENT}}\"\n{protocol}\n");
        let start =
            |pipeline: &TestPipeline, client: &str| pipeline.command(&["run"]).env("CLIENT", client).start();

        let first = start(&pipeline, name);
        let http = Http::of(&first).await;
        pipeline.produce(10).await;
        pipeline.wait_for_all_rows().await;

        cluster.network().silence(name);
        let _second = start(&pipeline, "heir");
        pipeline.produce(10).await;
        pipeline.wait_for_all_rows().await;
        cluster.network().pass(name);

        // librdkafka reports the loss as a revocation if the fenced process has just unassigned the partition.
        let count = |scrape: &Scrape, kind| scrape.sum("oncesink_rebalances_total", &[("kind", kind)]);
        http.scrape_until(TIMEOUT, |scrape| count(scrape, "lost") + count(scrape, "revoke") > 0.0).await;

        // A stall is reported only after a delay, so the process must still be ready after four seconds.
        let lost_at = Instant::now();
        let ready =
            |response: &(u16, String)| response.0 == 200 && lost_at.elapsed() > Duration::from_secs(4);
        eventually_within(TIMEOUT, || http.get("/readyz"), ready).await;
    }
}
