//! Implementations of `Sink` that read before they write, or that are slow.

use std::time::Duration;

use super::bank::{Bank, run};

#[tokio::test(flavor = "multi_thread")]
async fn a_record_is_not_rejected_because_of_a_write_that_is_rolled_back() {
    let bank = <Bank>::new(1, 100).await;
    bank.pipeline.schema.execute("INSERT INTO payments VALUES (1)").await;
    bank.send([(1, 0, 80), (2, 0, 50)]).await;
    bank.run_sink(bank.settings()).await.unwrap();
    assert_eq!(bank.dead_letters().await, ["0 unique"]);
    assert_eq!(bank.balance(0).await, 50);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_query_without_a_row_is_treated_like_a_missing_foreign_key() {
    let bank = <Bank>::new(1, 100).await;
    bank.send([(1, 0, 1), (2, 0, 1), (3, 99, 1), (4, 0, 1)]).await;
    bank.run_sink(bank.settings()).await.unwrap();
    assert_eq!(bank.dead_letters().await, ["2 foreign_key"]);
    assert_eq!(bank.balance(0).await, 97);
}

#[tokio::test(flavor = "multi_thread")]
async fn returning_at_the_first_rejection_has_linear_cost() {
    let bank = <Bank>::new(1, 1_000).await;
    bank.send((0..400).map(|id| (id, 0, if id % 20 == 19 { 5_000 } else { 1 }))).await;
    bank.run_sink(bank.settings()).await.unwrap();
    assert_eq!((bank.payments().await, bank.dead_letters().await.len()), (380, 20));
    assert!(bank.calls() <= 900, "{} calls", bank.calls());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_slow_sink_gets_transactions_that_end_within_the_timeout() {
    let bank = <Bank>::new(1, 1_000).await;
    // One transaction would take 6.5 seconds, and a write may take 4.
    bank.send((0..130).map(|id| (id, 0, 1))).await;
    let mut settings = bank.settings();
    settings.timeout = Duration::from_secs(4);
    run(bank.task(settings, Some("SELECT pg_sleep(0.05)"))).await.unwrap();
    assert_eq!((bank.payments().await, bank.calls()), (130, 130));
}
