//! Rejections that hide a conflict, and several rejections in one call.

use std::sync::atomic::Ordering;

use oncesink::Isolation;
use oncesink::handler::standard::reject;
use oncesink::handler::{Event, HandlerResult, Rejections};
use oncesink::sqlx::PgConnection;
use oncesink_test_support::eventually_within;

use super::bank::{Bank, BankDatabase, Calls, Payment, Sql, in_time};
use crate::harness::{TIMEOUT, TestDatabaseServer, on_both, on_pooler};

on_both!(
    #[slow_on(mysql)]
    a_lock_timeout_does_not_become_a_dead_letter,
    #[ignore = "slow"]
    conflicts_between_writers_do_not_become_dead_letters
);
on_pooler!(
    #[ignore = "slow"]
    conflicts_between_writers_do_not_become_dead_letters
);

const NO_OVERDRAFT: &str = "ALTER TABLE accounts ADD CHECK (cents >= 0)";

/// Takes every error of its statement for a violation of the check constraint.
async fn careless<C: Sql>(db: &mut C, payment: Payment, calls: &Calls) -> HandlerResult {
    calls.fetch_add(1, Ordering::Relaxed);
    let update =
        format!("UPDATE accounts SET cents = cents - {} WHERE id = {}", payment.cents, payment.account);
    db.run(&update).await.map_err(|_| reject("no_funds").into())
}

async fn a_lock_timeout_does_not_become_a_dead_letter<P: BankDatabase + TestDatabaseServer>() {
    let bank = Bank::<P>::new(1, 100).await;
    bank.pipeline.schema.execute(NO_OVERDRAFT).await;
    let mut host = bank.pipeline.schema.foreign().await;
    P::run(&mut host, "BEGIN; UPDATE accounts SET cents = cents + 1 WHERE id = 0").await;
    bank.send([(1, 0, 10), (2, 0, 500), (3, 0, 10)]).await;
    let steps = async {
        eventually_within(TIMEOUT, || async { bank.calls() }, |calls| *calls >= 3).await;
        P::run(&mut host, "COMMIT").await;
        bank.pipeline.wait_for_rows_in("kafka_offsets WHERE last_offset = 3", 1).await;
    };
    bank.consumer().on(&bank.topic, careless).run_until(steps).await.unwrap();
    assert_eq!(bank.dead_letters().await, ["1 rejected:no_funds"]);
    assert_eq!(bank.balance(0).await, 81);
}

async fn conflicts_between_writers_do_not_become_dead_letters<P: BankDatabase>() {
    for isolation in [Isolation::Serializable, Isolation::ReadCommitted] {
        let bank = Bank::<P>::new(2, 1_000).await;
        bank.pipeline.schema.execute(NO_OVERDRAFT).await;
        bank.send((0..1_000).map(|id| (id, id % 5, 1)).chain([(1_000, 0, 5_000)])).await;
        let consumer = bank.consumer().option("writers", 2).isolation(isolation).on(&bank.topic, careless);
        in_time(consumer.run_to_end()).await.unwrap();
        assert_eq!(bank.dead_letters().await, ["500 rejected:no_funds"], "{isolation:?}");
        assert_eq!(bank.pipeline.schema.count("accounts WHERE cents = 800").await, 5);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_handler_rejects_many_events_in_one_call() {
    async fn insert_all(
        db: &mut PgConnection,
        payments: Vec<Event<Payment>>,
        calls: &Calls,
    ) -> HandlerResult {
        calls.fetch_add(payments.len(), Ordering::Relaxed);
        let mut rejections = Rejections::default();
        for payment in payments.iter().filter(|payment| payment.cents == 49) {
            rejections.add(payment, "too_large");
        }
        rejections.into_result()?;
        let ids = Vec::from_iter(payments.iter().map(|payment| format!("({})", payment.id)));
        Ok(db.run(&format!("INSERT INTO payments VALUES {}", ids.join(", "))).await?)
    }
    let bank = <Bank>::new(1, 0).await;
    bank.send((0..2_000).map(|id| (id, 0, id % 50))).await;
    in_time(bank.consumer().on_batch(&bank.topic, insert_all).run_to_end()).await.unwrap();
    let expected =
        Vec::from_iter((49..2_000).step_by(50).map(|offset| format!("{offset} rejected:too_large")));
    assert_eq!(bank.dead_letters().await, expected);
    assert_eq!(bank.payments().await, 1_960);
    assert!(bank.calls() <= 6_100, "the handler received {} records", bank.calls());
}
