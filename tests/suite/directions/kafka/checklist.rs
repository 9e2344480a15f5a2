//! What `check` reports about Kafka transactions.

use oncesink::internal::kafka::Monitor;
use oncesink::internal::kafka::producer::{CommitOutcome, Producer};
use oncesink::kafka::OutgoingRecord;
use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::{KafkaCluster, KafkaOptions};

use super::KafkaPipeline;
use crate::harness::TIMEOUT;

/// Repeats `check` until its FIX lines are as expected, because an ACL takes a moment to reach the broker.
async fn lines_to_fix(pipeline: &KafkaPipeline, is_expected: impl Fn(&Vec<String>) -> bool) -> Vec<String> {
    let run_check = || async {
        let (code, lines) = pipeline.command("check").run(TIMEOUT).await;
        let lines =
            Vec::from_iter(lines.into_iter().map(|line| line.text).filter(|line| line.contains(" FIX ")));
        assert_eq!(code, if lines.is_empty() { 0 } else { 3 });
        lines
    };
    eventually_within(TIMEOUT, run_check, is_expected).await
}

#[tokio::test(flavor = "multi_thread")]
async fn single_broker_causes_warnings_but_no_failure() {
    let text =
        KafkaPipeline::new("k_laptop").await.assert_command_output("check", 0, "exactly once into").await;
    for line in [
        "log WARN replication 1, min ISR 1",
        ".clean WARN replication 1",
        "readers WARN",
        "timeout ok",
        "-* ok",
    ] {
        assert!(text.contains(line), "{line}: {text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn check_prints_the_command_that_grants_each_missing_acl() {
    let mut pipeline = KafkaPipeline::new("k_rights").await;
    for resource in [
        format!("Write --transactional-id oncesink-{}- --resource-pattern-type prefixed", pipeline.input),
        format!("Write --topic {}", pipeline.output),
        format!("Read --group {}", pipeline.input),
    ] {
        let acl_for_other_user = format!("--allow-principal User:other --operation {resource}");
        pipeline.kafka.acls(&Vec::from_iter(acl_for_other_user.split(' '))).await;
        let lines = lines_to_fix(&pipeline, |lines| !lines.is_empty()).await;
        assert!(lines[0].ends_with(&resource), "{lines:?}");

        let (process, expected) = (pipeline.run("oncesink"), resource.clone());
        process.wait_for_line(move |line| line.text.contains(&expected), TIMEOUT).await;
        process.terminate();
        process.wait_exit(TIMEOUT).await;

        let (_, command) = lines[0].split_once("kafka-acls.sh ").expect("a command");
        pipeline.kafka.acls(&Vec::from_iter(command.split(' '))).await;
        lines_to_fix(&pipeline, Vec::is_empty).await;
    }

    pipeline.assert_command_output("check", 0, "min ISR cannot be read").await;
    pipeline.produce(5).await;
    pipeline.assert_command_output("run --until-end", 0, "").await;
}

/// Probes the permission for a transactional id that has an open transaction, and checks that this
/// transaction still commits.
async fn probe_id_during_transaction(pipeline: &KafkaPipeline) -> (Monitor, Option<bool>) {
    let properties = [("bootstrap.servers".to_owned(), pipeline.brokers.clone())].into();
    let mut transaction = Producer::open(&properties, &pipeline.input).await.unwrap().begin().unwrap();
    transaction.look_up(&pipeline.input).await.unwrap();
    transaction.send(&OutgoingRecord { topic: &pipeline.input, ..OutgoingRecord::default() });
    transaction.flush().await.unwrap();

    let monitor = Monitor::new(&properties).unwrap();
    monitor.try_id_beside(&pipeline.input).await;
    let is_allowed = monitor.may_have_id(&pipeline.input).await.unwrap();

    assert_eq!(transaction.commit().await.0, CommitOutcome::Committed);
    (monitor, is_allowed)
}

#[tokio::test(flavor = "multi_thread")]
async fn probing_a_transactional_id_does_not_fence_its_producer() {
    let pipeline = KafkaPipeline::without_output("k_unfenced").await;
    let (monitor, is_allowed) = probe_id_during_transaction(&pipeline).await;
    assert_eq!(is_allowed, Some(true));

    pipeline
        .kafka
        .acls(&[
            "--allow-principal",
            "User:other",
            "--operation",
            "Write",
            "--transactional-id",
            &pipeline.input,
        ])
        .await;
    eventually_within(
        TIMEOUT,
        || monitor.may_have_id(&pipeline.input),
        |is_allowed| *is_allowed == Ok(Some(false)),
    )
    .await
    .unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn transactional_id_is_not_probed_if_brokers_allow_any_timeout() {
    let cluster =
        KafkaCluster::start(KafkaOptions::one().set("transaction.max.timeout.ms", "2147483647")).await;
    assert_eq!(probe_id_during_transaction(&KafkaPipeline::on(&cluster, "k_unlimited").await).await.1, None);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn check_fails_if_the_brokers_cannot_begin_a_transaction() {
    let options = KafkaOptions::one().set("transaction.state.log.replication.factor", "3");
    let cluster = KafkaCluster::start(options.set("transaction.max.timeout.ms", "5000")).await;
    let pipeline = KafkaPipeline::on(&cluster, "k_never").await.with_output(&[]).await;

    let text = pipeline.assert_command_output("check", 3, "log FIX it cannot be created").await;
    assert!(text.contains("timeout FIX") && !text.contains("exactly once into"), "{text}");
}
