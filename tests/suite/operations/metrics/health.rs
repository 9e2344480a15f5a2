//! `/healthz` reports on the process alone, and `/readyz` on its participation in the group.

use std::net::TcpListener;

use oncesink_test_support::eventually;
use oncesink_test_support::process::Launch;
use oncesink_test_support::scrape::Http;

use super::{is_caught_up, scrape_until, start_sink};
use crate::harness::{TIMEOUT, TestPipeline};

async fn wait_until_ready(http: &Http) {
    eventually(TIMEOUT, || async { (http.get("/readyz").await.0 == 200).then_some(()) }).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_process_that_waits_for_kafka_is_healthy_and_not_ready() {
    let pipeline = TestPipeline::new("waits", 1).await;
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = silent.local_addr().unwrap().to_string();
    let config = pipeline.config().replace(pipeline.kafka.bootstrap(), &address);
    let process =
        Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", &config).args(["run"]).start();

    let http = Http::of(&process).await;
    assert_eq!(http.get("/healthz").await, (200, "ok\n".to_owned()));
    let (status, reason) = http.get("/readyz").await;
    assert_eq!((status, reason), (503, format!("group {}: not joined yet\n", pipeline.topic)));

    // If the wait continues, the response includes its reason.
    eventually(TIMEOUT, || async {
        let (status, reason) = http.get("/readyz").await;
        assert_eq!(status, 503, "{reason}");
        (reason.contains("ledger: waiting for Kafka") && reason.contains(&address)).then_some(())
    })
    .await;

    let scrape = http.scrape().await;
    assert_eq!(scrape.value("oncesink_sink_up", &[("group", &pipeline.topic)]), Some(0.0));
    assert_eq!(scrape.value("oncesink_standstills", &[("cause", "kafka")]), Some(1.0));
    assert!(http.scrape().await.partitions(&pipeline.topic).is_empty());
    assert_eq!(http.get("/nothing").await.0, 404);

    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_is_ready_once_it_has_joined_and_claimed_its_partitions() {
    let mut pipeline = TestPipeline::new("ready", 1).await;
    pipeline.produce(5).await;
    let (first, http) = start_sink(&pipeline).await;
    wait_until_ready(&http).await;
    scrape_until(&http, |scrape| is_caught_up(&pipeline, scrape)).await;

    // The topic has one partition, so the second instance gets none. It is ready nevertheless.
    let (_second, idle) = start_sink(&pipeline).await;
    wait_until_ready(&idle).await;

    first.terminate();
    assert_eq!(first.wait_exit(TIMEOUT).await, 0);
    scrape_until(&idle, |scrape| is_caught_up(&pipeline, scrape)).await;
    assert_eq!(idle.get("/readyz").await.0, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_that_cannot_claim_a_partition_is_healthy_but_not_ready() {
    use oncesink::sqlx::Executor;

    let mut pipeline = TestPipeline::new("unclaimed", 1).await;
    pipeline.produce(5).await;
    pipeline.run_until_end().await;

    let mut lock_holder = pipeline.schema.connection().await;
    lock_holder.execute("BEGIN; SELECT 1 FROM kafka_offsets FOR UPDATE").await.unwrap();
    let (_process, http) = start_sink(&pipeline).await;
    let reason = format!("group {0}: {0}/0 is not claimed yet\n", pipeline.topic);
    eventually(TIMEOUT, || async { (http.get("/readyz").await == (503, reason.clone())).then_some(()) })
        .await;
    assert_eq!(http.get("/healthz").await.0, 200);
    let scrape = http.scrape().await;
    assert_eq!(scrape.state(&pipeline.topic, 0).as_deref(), Some("claiming"));
    assert_eq!(
        scrape.partition("oncesink_stored_offset", &pipeline.topic, 0),
        None,
        "an unknown offset must not be exported"
    );

    lock_holder.execute("ROLLBACK").await.unwrap();
    wait_until_ready(&http).await;
    pipeline.produce(5).await;
    pipeline.wait_for_all_rows().await;
}
