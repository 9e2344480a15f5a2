//! A query that a handler has given up on does not keep the locks of its transaction.

use std::time::Duration;

use oncesink::handler::HandlerResult;
use oncesink::handler::standard::retry_for;

use super::bank::{Bank, BankDatabase, Payment, Sql, in_time};
use super::faults::{insert, reaches, send_ten_each};
use crate::harness::{on_both, on_pooler};

on_both!(
    #[slow_on(mysql)]
    its_record_is_named_and_the_earlier_ones_are_committed,
    #[ignore = "slow"]
    retry_for_expires
);
on_pooler!(
    #[ignore = "slow"]
    its_record_is_named_and_the_earlier_ones_are_committed
);

/// Gives up on a query of the record at offset 3, which keeps running on the server.
async fn impatient<C: Sql>(db: &mut C, payment: Payment, kind: &&'static str) -> HandlerResult {
    if payment.cents == 3 {
        let slow_query = if *kind == "mysql" { "SELECT SLEEP(12)" } else { "SELECT pg_sleep(12)" };
        tokio::time::timeout(Duration::from_millis(200), db.run(slow_query)).await??;
    }
    insert(db, &payment).await
}

async fn its_record_is_named_and_the_earlier_ones_are_committed<P: BankDatabase>() {
    let bank = Bank::<P>::new(1, 0).await;
    send_ten_each(&bank).await;
    let consumer = bank.consumer().state(P::KIND).on(&bank.topic, impatient);

    consumer.run_until(reaches(&bank, 0, 3, "blocked", "deadline has elapsed")).await.unwrap();

    assert_eq!(bank.payments().await, 3);
}

async fn retry_for_expires<P: BankDatabase>() {
    async fn limited<C: Sql>(db: &mut C, payment: Payment, kind: &&'static str) -> HandlerResult {
        impatient(db, payment, kind).await.map_err(|_| retry_for(Duration::from_secs(1), "slow").into())
    }
    let bank = Bank::<P>::new(1, 0).await;
    send_ten_each(&bank).await;

    in_time(bank.consumer().state(P::KIND).on(&bank.topic, limited).run_to_end()).await.unwrap();

    assert_eq!(bank.payments().await, 9);
    assert_eq!(bank.dead_letters().await, ["3 rejected:slow"]);
}
