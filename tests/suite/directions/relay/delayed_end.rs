//! The connection breaks while the relay commits a Kafka transaction.

use oncesink_test_support::kafka::{ApiKey, Cut, Late};

use super::*;

#[tokio::test(flavor = "multi_thread")]
async fn a_commit_that_comes_late_does_not_end_the_next_transaction() {
    let (mut pipeline, cluster) = <RelayPipeline>::behind_proxy("late").await;
    pipeline.lines = "batch.rows = 1";
    pipeline.write(1..=3).await;

    let late = cluster.network().delay_end("oncesink", Late::InNextTransaction);
    let _relay = pipeline.run();
    let answer = late.wait_until_complete().await;
    pipeline.assert_published_once(1..=3).await;
    assert!(answer.is_some_and(|code| code != 0), "the broker should reject the delayed commit: {answer:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_commit_without_an_answer_is_looked_up_in_the_ledger() {
    let (pipeline, cluster) = <RelayPipeline>::behind_proxy("doubt").await;
    let relay = pipeline.run();

    for (number, cut) in [(1, Cut::AfterBroker), (2, Cut::BeforeBroker)] {
        cluster.network().cut_end("oncesink", cut);
        // The client's retries must not get a response either.
        let retries: Vec<_> = (0..3).map(|_| cluster.network().hold("oncesink", ApiKey::EndTxn)).collect();
        let from = relay.lines().len();
        pipeline.write(number..=number).await;
        retries[0].wait_until_caught().await;
        relay.wait_for_line_after(from, |line| line.text.contains("publishing: "), TIMEOUT).await;
        retries.iter().for_each(|fault| fault.discard());
        relay.wait_for_line_after(from, |line| line.text.contains("recovered"), TIMEOUT).await;
        pipeline.assert_published_once(1..=number).await;
    }
}

/// An operator needs these offsets to find a transaction that the brokers have split.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_commit_that_is_not_confirmed_names_its_last_records() {
    let (pipeline, cluster) = <RelayPipeline>::behind_proxy("named").await;
    let relay = pipeline.run();
    pipeline.write(1..=1).await;
    pipeline.assert_published_once(1..=1).await;
    let warning = "has not confirmed the transaction that ends with ";
    assert!(!relay.text().contains(warning), "{}", relay.text());

    cluster.network().cut_end("oncesink", Cut::AfterBroker);
    let retries: Vec<_> = (0..3).map(|_| cluster.network().hold("oncesink", ApiKey::EndTxn)).collect();
    pipeline.write(2..=2).await;
    let line = wait_for_log(&relay, warning).await;
    retries.iter().for_each(|fault| fault.discard());
    pipeline.assert_published_once(1..=2).await;

    let published = pipeline.published().await;
    let event =
        published.iter().max_by_key(|event| (event.timestamp, event.offset)).expect("the second event");
    let ledger =
        pipeline.kafka.read_committed(&pipeline.ledger()).await.pop().expect("its record in the ledger");
    for (topic, read) in [(pipeline.topic(), event), (pipeline.ledger(), &ledger)] {
        let place = format!("{topic}/{}@{}", read.partition, read.offset);
        assert!([",", "."].iter().any(|end| line.contains(&format!("{place}{end}"))), "{place} in {line}");
    }
}
