//! Processes that are killed or frozen at each request of a transaction, and commits without an answer.

use oncesink::internal::kafka::producer::{CommitOutcome, Producer};
use oncesink::kafka::{GroupProtocol, OutgoingRecord};
use oncesink::store::Store;
use oncesink_test_support::kafka::ApiKey::{AddPartitionsToTxn, EndTxn, Produce, TxnOffsetCommit};
use oncesink_test_support::kafka::{Cut, KafkaCluster, KafkaOptions, Loss, Network, Reply};

use super::by_hand::Hand;
use super::{CLASSIC, CONSUMER, Pipe, end, says};
use crate::harness::TIMEOUT;

async fn replaced_at_each_request(cluster: &KafkaCluster, lines: &str, thaws: bool) {
    let mut pipe = Pipe { kafka_lines: lines.to_owned(), ..Pipe::across(cluster, "k_fault").await };
    let client = pipe.input.clone();
    let mut running = pipe.run(&client);
    for request in [Produce, TxnOffsetCommit, EndTxn] {
        pipe.produce(10).await;
        pipe.all_once().await;
        let snare = cluster.network().hold(&client, request);
        pipe.produce(10).await;
        snare.wait_until_caught().await;
        if thaws {
            running.freeze()
        } else {
            running.kill9()
        }

        let old = std::mem::replace(&mut running, pipe.run(&client));
        says(&running, "claimed").await;
        snare.release();
        if thaws {
            let before = old.lines().len();
            old.thaw();
            old.wait_for_line_after(before, |line| line.text.contains(" claimed from "), TIMEOUT).await;
            pipe.produce(10).await;
            pipe.all_once().await;
            end(old).await;
        }
    }
    pipe.produce(10).await;
    pipe.all_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn kills() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let under = |lines| replaced_at_each_request(&cluster, lines, false);
    tokio::join!(under(CLASSIC), under(CONSUMER));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn freezes() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let under = |lines| replaced_at_each_request(&cluster, lines, true);
    tokio::join!(under(CLASSIC), under(CONSUMER));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn commits_without_an_answer() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let (mut pipe, network) = (Pipe::across(&cluster, "k_doubt").await, cluster.network());
    let process = pipe.run("doubt");
    says(&process, "claimed").await;
    for cut in [Cut::BeforeBroker, Cut::AfterBroker] {
        let snare = network.cut_end("doubt", cut);
        pipe.produce(10).await;
        snare.wait_until_complete().await;
        pipe.all_once().await;
    }
    assert!(!process.text().contains("has not confirmed"), "{}", process.text());

    let snare = network.hold("doubt", EndTxn);
    pipe.produce(10).await;
    snare.wait_until_caught().await;
    network.silence("doubt");
    snare.release();
    says(&process, "in doubt").await;
    let named = format!("has not confirmed the transaction that ends with {}/", pipe.output);
    assert!(process.text().contains(&named), "{}", process.text());
    network.pass("doubt");
    pipe.produce(10).await;
    pipe.all_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn connections_that_die_without_a_word_cost_one_timeout() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let pipe = Pipe::across(&cluster, "k_silence").await;
    let mut hand = Hand::new(&pipe, GroupProtocol::Cooperative);
    hand.consumer.properties.insert("client.id".into(), "spared".into());
    let mut client = hand.join();
    let places = client.assigned().await;
    let steps = hand.claim(&places).await;

    cluster.network().half_open("oncesink");
    hand.store.rows(&places).await.expect_err("no answer");
    hand.store.recorded(&[pipe.input.as_str().into()]).await.expect("a new monitor");
    hand.write(&steps).await.expect("a new producer");
}

/// librdkafka fails an assertion if an abort completes while an earlier request is still unanswered. Whether
/// that happens depends on its timers, so this test checks that no abort is sent.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_next_producer_aborts_a_transaction_that_timed_out() {
    const CLIENT: &str = "timed-out";
    let pipe = Pipe::new("k_timed_out").await;
    let network = Network::in_front_of(&pipe.brokers);
    let properties = [("bootstrap.servers", network.bootstrap()), ("client.id", CLIENT.to_owned())];
    let properties = properties.map(|(key, value)| (key.to_owned(), value)).into();
    let commit = async |value: &[u8]| {
        let mut transaction = Producer::open(&properties, &pipe.input).await.unwrap().begin().unwrap();
        transaction.look_up(&pipe.output).await.unwrap();
        transaction.send(&OutgoingRecord { topic: &pipe.output, value: Some(value), ..Default::default() });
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
    let records = pipe.decided(&pipe.output).await;
    assert_eq!(Vec::from_iter(records.iter().map(|record| record.value_text())), ["second"]);
}
