//! The commit's connection breaks.

use oncesink_test_support::kafka::{ApiKey, Cut, Late};

use super::*;

#[tokio::test(flavor = "multi_thread")]
async fn a_commit_that_comes_late_does_not_end_the_next_transaction() {
    let (mut shop, cluster) = <Shop>::across("late").await;
    shop.lines = "batch.rows = 1";
    shop.write(1..=3).await;
    let late = cluster.network().delay_end("oncesink", Late::InNextTransaction);
    let _relay = shop.run();
    let answer = late.over().await;
    shop.once(1..=3).await;
    assert!(answer.is_some_and(|code| code != 0), "the broker's answer to the late copy: {answer:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_commit_without_an_answer_is_looked_up_in_the_ledger() {
    let (shop, cluster) = <Shop>::across("doubt").await;
    let relay = shop.run();
    for (number, cut) in [(1, Cut::AfterBroker), (2, Cut::BeforeBroker)] {
        cluster.network().cut_end("oncesink", cut);
        // So that the client gets no answer by asking again, either.
        let again: Vec<_> = (0..3).map(|_| cluster.network().hold("oncesink", ApiKey::EndTxn)).collect();
        let from = relay.lines().len();
        shop.write(number..=number).await;
        again[0].caught().await;
        relay.wait_for_line_after(from, |line| line.text.contains("publishing: "), PATIENCE).await;
        again.iter().for_each(|snare| snare.discard());
        relay.wait_for_line_after(from, |line| line.text.contains("flows again"), PATIENCE).await;
        shop.once(1..=number).await;
    }
}
