//! Processes that are killed or frozen at each request of a transaction, and commits without an answer.

use oncesink::internal::kafka::producer::{CommitOutcome, Producer};
use oncesink::kafka::{GroupProtocol, OutgoingRecord};
use oncesink::store::Store;
use oncesink_test_support::kafka::ApiKey::{AddPartitionsToTxn, EndTxn, Produce, TxnOffsetCommit};
use oncesink_test_support::kafka::{Cut, KafkaCluster, KafkaOptions, Loss, Network, Reply};

use super::manual_writer::ManualWriter;
use super::{CLASSIC, CONSUMER, KafkaPipeline, stop, wait_for_log};
use crate::harness::TIMEOUT;

async fn replace_process_at_each_request(cluster: &KafkaCluster, lines: &str, freezes: bool) {
    let mut pipeline = KafkaPipeline {
        kafka_lines: lines.to_owned(),
        ..KafkaPipeline::behind_proxy(cluster, "k_fault").await
    };
    let client = pipeline.input.clone();
    let mut running = pipeline.run(&client);

    for request in [Produce, TxnOffsetCommit, EndTxn] {
        pipeline.produce(10).await;
        pipeline.assert_copied_once().await;

        let fault = cluster.network().hold(&client, request);
        pipeline.produce(10).await;
        fault.wait_until_caught().await;
        if freezes {
            running.freeze()
        } else {
            running.kill9()
        }

        let old = std::mem::replace(&mut running, pipeline.run(&client));
        wait_for_log(&running, "claimed").await;
        fault.release();
        if freezes {
            let before = old.lines().len();
            old.thaw();
            old.wait_for_line_after(before, |line| line.text.contains(" claimed from "), TIMEOUT).await;
            pipeline.produce(10).await;
            pipeline.assert_copied_once().await;
            stop(old).await;
        }
    }

    pipeline.produce(10).await;
    pipeline.assert_copied_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn records_are_copied_once_despite_a_kill_at_each_request() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let with_protocol = |lines| replace_process_at_each_request(&cluster, lines, false);
    tokio::join!(with_protocol(CLASSIC), with_protocol(CONSUMER));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn records_are_copied_once_despite_a_freeze_at_each_request() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let with_protocol = |lines| replace_process_at_each_request(&cluster, lines, true);
    tokio::join!(with_protocol(CLASSIC), with_protocol(CONSUMER));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn records_are_copied_once_despite_unanswered_commits() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let (mut pipeline, network) = (KafkaPipeline::behind_proxy(&cluster, "k_doubt").await, cluster.network());
    let process = pipeline.run("doubt");
    wait_for_log(&process, "claimed").await;

    for cut in [Cut::BeforeBroker, Cut::AfterBroker] {
        let fault = network.cut_end("doubt", cut);
        pipeline.produce(10).await;
        fault.wait_until_complete().await;
        pipeline.assert_copied_once().await;
    }
    assert!(!process.text().contains("has not confirmed"), "{}", process.text());

    let fault = network.hold("doubt", EndTxn);
    pipeline.produce(10).await;
    fault.wait_until_caught().await;
    network.silence("doubt");
    fault.release();
    wait_for_log(&process, "in doubt").await;
    let expected = format!("has not confirmed the transaction that ends with {}/", pipeline.output);
    assert!(process.text().contains(&expected), "{}", process.text());

    network.pass("doubt");
    pipeline.produce(10).await;
    pipeline.assert_copied_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn half_open_connections_cost_one_timeout() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let pipeline = KafkaPipeline::behind_proxy(&cluster, "k_silence").await;
    let mut writer = ManualWriter::new(&pipeline, GroupProtocol::Cooperative);
    writer.consumer.properties.insert("client.id".into(), "spared".into());
    let mut client = writer.join();
    let places = client.assigned().await;
    let steps = writer.claim(&places).await;

    cluster.network().half_open("oncesink");
    writer.store.rows(&places).await.expect_err("no answer");
    writer.store.recorded(&[pipeline.input.as_str().into()]).await.expect("a new monitor");
    writer.write(&steps).await.expect("a new producer");
}

/// librdkafka fails an assertion if an abort completes while an earlier request is still unanswered. Whether
/// that happens depends on its timers, so this test checks that no abort is sent.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_next_producer_aborts_a_transaction_that_timed_out() {
    const CLIENT: &str = "timed-out";
    let pipeline = KafkaPipeline::new("k_timed_out").await;
    let network = Network::in_front_of(&pipeline.brokers);
    let properties = [("bootstrap.servers", network.bootstrap()), ("client.id", CLIENT.to_owned())];
    let properties = properties.map(|(key, value)| (key.to_owned(), value)).into();
    let commit = async |value: &[u8]| {
        let mut transaction = Producer::open(&properties, &pipeline.input).await.unwrap().begin().unwrap();
        transaction.look_up(&pipeline.output).await.unwrap();
        transaction.send(&OutgoingRecord {
            topic: &pipeline.output,
            value: Some(value),
            ..Default::default()
        });
        transaction.commit().await
    };

    let reply = Reply { api: AddPartitionsToTxn, containing: Vec::new(), nth: 1 };
    let lost = network.lose_reply(CLIENT, reply, Loss::Swallow);
    let (outcome, producer) = commit(b"first").await;
    assert!(lost.has_happened());
    assert!(matches!(outcome, CommitOutcome::Aborted(_)), "{outcome:?}");
    assert_eq!(network.requests(CLIENT, EndTxn), 0);
    assert!(producer.is_none(), "a producer with an unanswered request must not be reused");

    assert_eq!(commit(b"second").await.0, CommitOutcome::Committed);
    let records = pipeline.committed_records(&pipeline.output).await;
    assert_eq!(Vec::from_iter(records.iter().map(|record| record.value_text())), ["second"]);
}
