//! The connection breaks while the relay commits a Kafka transaction.

use oncesink_test_support::kafka::{ApiKey, Cut, Late};

use super::*;

#[tokio::test(flavor = "multi_thread")]
async fn a_commit_that_comes_late_does_not_end_the_next_transaction() {
    let (mut shop, cluster) = <Shop>::across("late").await;
    shop.lines = "batch.rows = 1";
    shop.write(1..=3).await;
    let late = cluster.network().delay_end("oncesink", Late::InNextTransaction);
    let _relay = shop.run();
    let answer = late.wait_until_complete().await;
    shop.once(1..=3).await;
    assert!(answer.is_some_and(|code| code != 0), "the broker's answer to the late copy: {answer:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_commit_without_an_answer_is_looked_up_in_the_ledger() {
    let (shop, cluster) = <Shop>::across("doubt").await;
    let relay = shop.run();
    for (number, cut) in [(1, Cut::AfterBroker), (2, Cut::BeforeBroker)] {
        cluster.network().cut_end("oncesink", cut);
        // So that the client gets no answer by asking again, either.
        let again: Vec<_> = (0..3).map(|_| cluster.network().hold("oncesink", ApiKey::EndTxn)).collect();
        let from = relay.lines().len();
        shop.write(number..=number).await;
        again[0].wait_until_caught().await;
        relay.wait_for_line_after(from, |line| line.text.contains("publishing: "), PATIENCE).await;
        again.iter().for_each(|snare| snare.discard());
        relay.wait_for_line_after(from, |line| line.text.contains("recovered"), PATIENCE).await;
        shop.once(1..=number).await;
    }
}

/// By these a person finds a transaction that the brokers have split.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_commit_that_is_not_confirmed_names_its_last_records() {
    let (shop, cluster) = <Shop>::across("named").await;
    let relay = shop.run();
    shop.write(1..=1).await;
    shop.once(1..=1).await;
    let says = "has not confirmed the transaction that ends with ";
    assert!(!relay.text().contains(says), "{}", relay.text());
    cluster.network().cut_end("oncesink", Cut::AfterBroker);
    let again: Vec<_> = (0..3).map(|_| cluster.network().hold("oncesink", ApiKey::EndTxn)).collect();
    shop.write(2..=2).await;
    let line = logs(&relay, says).await;
    again.iter().for_each(|snare| snare.discard());
    shop.once(1..=2).await;
    let published = shop.published().await;
    let event =
        published.iter().max_by_key(|event| (event.timestamp, event.offset)).expect("the second event");
    let ledger = shop.kafka.read_committed(&shop.ledger()).await.pop().expect("its record in the ledger");
    for (topic, read) in [(shop.topic(), event), (shop.ledger(), &ledger)] {
        let place = format!("{topic}/{}@{}", read.partition, read.offset);
        assert!([",", "."].iter().any(|end| line.contains(&format!("{place}{end}"))), "{place} in {line}");
    }
}
