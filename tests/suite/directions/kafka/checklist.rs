//! What `check` reports about Kafka transactions.

use oncesink::internal::kafka::Monitor;
use oncesink::internal::kafka::producer::{CommitOutcome, Producer};
use oncesink::kafka::OutgoingRecord;
use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::{KafkaCluster, KafkaOptions};

use super::Pipe;
use crate::harness::TIMEOUT;

/// Rights reach a broker a moment after they were given.
async fn lines_to_fix(pipe: &Pipe, are_there: impl Fn(&Vec<String>) -> bool) -> Vec<String> {
    let look = || async {
        let (code, lines) = pipe.command("check").run(TIMEOUT).await;
        let lines =
            Vec::from_iter(lines.into_iter().map(|line| line.text).filter(|line| line.contains(" FIX ")));
        assert_eq!(code, if lines.is_empty() { 0 } else { 3 });
        lines
    };
    eventually_within(TIMEOUT, look, are_there).await
}

#[tokio::test(flavor = "multi_thread")]
async fn one_broker_is_warned_of_and_is_no_failure() {
    let text = Pipe::new("k_laptop").await.expect("check", 0, "exactly once into").await;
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
async fn each_missing_right_comes_with_the_command_that_gives_it() {
    let mut pipe = Pipe::new("k_rights").await;
    for resource in [
        format!("Write --transactional-id oncesink-{}- --resource-pattern-type prefixed", pipe.input),
        format!("Write --topic {}", pipe.output),
        format!("Read --group {}", pipe.input),
    ] {
        let taken = format!("--allow-principal User:other --operation {resource}");
        pipe.kafka.acls(&Vec::from_iter(taken.split(' '))).await;
        let lines = lines_to_fix(&pipe, |lines| !lines.is_empty()).await;
        assert!(lines[0].ends_with(&resource), "{lines:?}");
        let (process, right) = (pipe.run("oncesink"), resource.clone());
        process.wait_for_line(move |line| line.text.contains(&right), TIMEOUT).await;
        process.terminate();
        process.wait_exit(TIMEOUT).await;
        let (_, command) = lines[0].split_once("kafka-acls.sh ").expect("a command");
        pipe.kafka.acls(&Vec::from_iter(command.split(' '))).await;
        lines_to_fix(&pipe, Vec::is_empty).await;
    }
    pipe.expect("check", 0, "min ISR cannot be read").await;
    pipe.produce(5).await;
    pipe.expect("run --until-end", 0, "").await;
}

/// Answers what is found out about an id under which a transaction is open, which commits afterwards.
async fn asked_beside_a_producer(pipe: &Pipe) -> (Monitor, Option<bool>) {
    let properties = [("bootstrap.servers".to_owned(), pipe.brokers.clone())].into();
    let mut transaction = Producer::open(&properties, &pipe.input).await.unwrap().begin().unwrap();
    transaction.look_up(&pipe.input).await.unwrap();
    transaction.send(&OutgoingRecord { topic: &pipe.input, ..OutgoingRecord::default() });
    transaction.flush().await.unwrap();
    let monitor = Monitor::new(&properties).unwrap();
    monitor.try_id_beside(&pipe.input).await;
    let may = monitor.may_have_id(&pipe.input).await.unwrap();
    assert_eq!(transaction.commit().await.0, CommitOutcome::Committed);
    (monitor, may)
}

#[tokio::test(flavor = "multi_thread")]
async fn the_right_to_an_id_is_found_out_without_fencing_its_producer() {
    let pipe = Pipe::without_output("k_unfenced").await;
    let (monitor, may) = asked_beside_a_producer(&pipe).await;
    assert_eq!(may, Some(true));
    pipe.kafka
        .acls(&["--allow-principal", "User:other", "--operation", "Write", "--transactional-id", &pipe.input])
        .await;
    eventually_within(TIMEOUT, || monitor.may_have_id(&pipe.input), |may| *may == Ok(Some(false)))
        .await
        .unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn brokers_without_a_limit_are_not_asked_for_the_id() {
    let cluster =
        KafkaCluster::start(KafkaOptions::one().set("transaction.max.timeout.ms", "2147483647")).await;
    assert_eq!(asked_beside_a_producer(&Pipe::on(&cluster, "k_unlimited").await).await.1, None);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn brokers_on_which_no_transaction_can_begin_are_to_be_fixed() {
    let options = KafkaOptions::one().set("transaction.state.log.replication.factor", "3");
    let cluster = KafkaCluster::start(options.set("transaction.max.timeout.ms", "5000")).await;
    let pipe = Pipe::on(&cluster, "k_never").await.with_output(&[]).await;
    let text = pipe.expect("check", 3, "log FIX it cannot be created").await;
    assert!(text.contains("timeout FIX") && !text.contains("exactly once into"), "{text}");
}
