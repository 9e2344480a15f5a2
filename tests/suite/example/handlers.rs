//! The examples `handler` and `service`. Their topics have fixed names, so they get brokers of their own.

#[path = "../../../examples/service/payments.rs"]
mod payments;
#[path = "../../../examples/service/tests.rs"]
mod tests;

use oncesink_test_support::kafka::{KafkaCluster, KafkaOptions, Record};
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::{Launch, Process};
use oncesink_test_support::scrape::Http;
use oncesink_test_support::{Servers, eventually_within};

use super::example;
use crate::harness::{TIMEOUT, command_output};

async fn database() -> Schema {
    let schema = Servers::shared().await.postgres().schema("handlers").await;
    let tables = "CREATE TABLE orders (id bigint, cents bigint);
                  CREATE TABLE accounts (id bigint PRIMARY KEY, cents bigint NOT NULL);
                  INSERT INTO accounts VALUES (7, 100)";
    schema.execute(tables).await;
    schema
}

async fn stop_cleanly(process: &Process) {
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
    assert!(
        process.text().contains("exactly once") && !process.text().contains("ERROR"),
        "{}",
        process.text()
    );
}

#[test]
fn the_smallest_program_has_at_most_25_lines() {
    let lines = include_str!("../../../examples/handler.rs").lines().map(str::trim);
    assert!(lines.filter(|line| !line.is_empty() && !line.starts_with("//")).count() <= 25);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_smallest_program_writes_its_orders_and_stops_without_an_error() {
    let (kafka, schema) = (KafkaCluster::start(KafkaOptions::one()).await, database().await);
    kafka.create_topic("orders", 2, &[]).await;
    kafka
        .produce("orders", (0..100).map(|id| Record::to(id % 2).value(format!(r#"{{"id":{id},"cents":5}}"#))))
        .await;
    let process = Launch::new(example("handler"))
        .env("KAFKA", kafka.bootstrap())
        .env("DATABASE_URL", schema.url())
        .start();
    eventually_within(TIMEOUT, || schema.count("orders"), |count| *count == 100).await;
    stop_cleanly(&process).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_service_reports_its_lag_and_has_the_operator_commands() {
    let (kafka, schema) = (KafkaCluster::start(KafkaOptions::one()).await, database().await);
    for topic in ["payments", "balances"] {
        kafka.create_topic(topic, 1, &[]).await;
    }
    let pay = |cents: [i32; 2]| {
        kafka.produce(
            "payments",
            cents.map(|cents| Record::to(0).value(format!(r#"{{"account":7,"cents":{cents}}}"#))),
        )
    };
    let launch =
        || Launch::new(example("service")).env("KAFKA", kafka.bootstrap()).env("DATABASE_URL", schema.url());
    let command =
        async |line: &str| command_output(launch().args(line.split(' ')).run(TIMEOUT).await).assert_success();
    pay([80, 50]).await;
    let service = launch().env("LISTEN", "127.0.0.1:0").start();
    let http = Http::of(&service).await;
    let gauge_reaches = async |name: &str, value: f64| {
        let gauge = || async { http.scrape().await.partition(name, "payments", 0) };
        eventually_within(TIMEOUT, gauge, |found| *found == Some(value)).await;
    };
    gauge_reaches("oncesink_stored_offset", 2.0).await;
    // The lag is sampled once a second, so it can still count these two payments after their commit.
    gauge_reaches("oncesink_lag_records", 0.0).await;
    eventually_within(TIMEOUT, || http.get("/readyz"), |(status, _)| *status == 200).await;
    let (_, scrape) = http.get("/metrics").await;
    assert!(
        scrape.contains("_bucket{") && scrape.contains("reason=\"rejected:insufficient_funds\"} 1"),
        "{scrape}"
    );

    command("pause payments payments --reason test").await;
    pay([1, 2]).await;
    gauge_reaches("oncesink_lag_records", 2.0).await;
    command("resume payments payments").await;
    gauge_reaches("oncesink_stored_offset", 4.0).await;
    gauge_reaches("oncesink_lag_records", 0.0).await;
    // The series of the earlier states are 0.
    assert_eq!(http.scrape().await.sum("oncesink_partition_state", &[("topic", "payments")]), 1.0);

    schema.execute("UPDATE accounts SET cents = cents + 100").await;
    assert!(command("dead-letters replay payments --force --except-superseded").await.contains("1 replayed"));
    assert!(command("status").await.contains("payments/0"));
    assert!(command("check").await.contains("exactly once"));
    let balances = || async {
        Vec::from_iter(
            kafka.read_committed("balances").await.iter().map(|event| event.value_text().to_owned()),
        )
    };
    eventually_within(TIMEOUT, balances, |balances| *balances == ["20", "19", "17", "67"]).await;
    stop_cleanly(&service).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_unit_test_of_the_service_passes() {
    tests::a_payment_needs_funds(database().await.url()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_service_passes_the_kit() {
    tests::each_payment_is_applied_once(Servers::shared().await.postgres().url()).await;
}
