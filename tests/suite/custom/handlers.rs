//! Handlers on each database.

use oncesink::handler::standard::{emit, reject};
use oncesink::handler::{Event, HandlerResult};
use oncesink::letters::{AcceptedRisks, DeadLetterFilter};
use oncesink::mysql::SqlExecutor;
use oncesink::sqlx::PgConnection;

use super::bank::{Bank, BankDatabase, Payment, Sql, debit, in_time, pay};
use crate::harness::{Mysql, on_all, on_pooler};

on_all!(
    bad_records_become_dead_letters_and_are_replayed_through_the_handler,
    a_batch_handler_can_reject_with_or_without_naming_the_record,
    #[ignore = "slow"]
    a_batch_with_too_many_parameters_is_split
);
on_pooler!(
    #[ignore = "slow"]
    bad_records_become_dead_letters_and_are_replayed_through_the_handler
);

async fn bad_records_become_dead_letters_and_are_replayed_through_the_handler<P: BankDatabase>() {
    let bank = Bank::<P>::new(1, 100).await;
    bank.send([(1, 0, 60), (1, 0, 30), (2, 0, 50), (3, 99, 1), (4, 0, 40)]).await;
    let consumer = bank.consumer().on(&bank.topic, pay);
    in_time(consumer.run_to_end()).await.unwrap();
    assert_eq!(bank.dead_letters().await, ["1 unique", "2 rejected:no_funds", "3 foreign_key"]);
    assert_eq!((bank.balance(0).await, bank.payments().await), (0, 2));

    bank.pipeline.schema.execute("UPDATE accounts SET cents = 70").await;
    let report = consumer.replay(&DeadLetterFilter::default(), AcceptedRisks::default()).await.unwrap();
    let codes = Vec::from_iter(report.left.values().map(|obstacle| obstacle.code()));
    assert_eq!(codes, ["maybe_superseded"; 3], "the records have no keys, and a later one was written");

    let mut risks = AcceptedRisks::default();
    (risks.force, risks.except_superseded) = (true, true);
    let report = consumer.replay(&DeadLetterFilter::default(), risks).await.unwrap();
    assert_eq!((report.replayed, report.left.len()), (1, 2), "{report:?}");
    assert_eq!((bank.balance(0).await, bank.payments().await), (20, 3));
}

async fn a_batch_handler_can_reject_with_or_without_naming_the_record<P: BankDatabase>() {
    async fn pay_all<C: Sql>(db: &mut C, payments: Vec<Event<Payment>>) -> HandlerResult {
        for payment in &payments {
            if payment.cents == 0 {
                return Err(reject("empty").into());
            }
            if !debit(db, payment).await? {
                return Err(payment.reject("no_funds"));
            }
        }
        let ids = Vec::from_iter(payments.iter().map(|payment| format!("({})", payment.id)));
        Ok(db.run(&format!("INSERT INTO payments VALUES {}", ids.join(", "))).await?)
    }
    let bank = Bank::<P>::new(1, 100).await;
    bank.send([(1, 0, 10), (1, 0, 80), (2, 0, 50), (3, 0, 0), (4, 0, 50), (5, 0, 5)]).await;
    in_time(bank.consumer().on_batch(&bank.topic, pay_all).run_to_end()).await.unwrap();
    assert_eq!(bank.dead_letters().await, ["1 unique", "3 rejected:empty", "4 rejected:no_funds"]);
    assert_eq!(bank.balance(0).await, 35);
}

async fn a_batch_with_too_many_parameters_is_split<P: BankDatabase>() {
    async fn insert_all<C: Sql>(db: &mut C, payments: Vec<Payment>) -> HandlerResult {
        db.bind(10_000 * payments.len()).await?;
        let ids = Vec::from_iter(payments.iter().map(|payment| format!("({})", payment.id)));
        Ok(db.run(&format!("INSERT INTO payments VALUES {}", ids.join(", "))).await?)
    }
    let bank = Bank::<P>::new(1, 0).await;
    bank.send((0..10).map(|id| (id, 0, 1))).await;

    in_time(bank.consumer().on_batch(&bank.topic, insert_all).run_to_end()).await.unwrap();

    assert_eq!(bank.payments().await, 10);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn two_thousand_records_with_forty_rejections_take_at_most_six_thousand_calls() {
    let bank = <Bank>::new(2, 10_000).await;
    bank.send((0..2_000).map(|id| (id, id % 5, if id % 49 == 48 { 50_000 } else { 1 }))).await;
    in_time(bank.consumer().on(&bank.topic, pay).run_to_end()).await.unwrap();
    assert_eq!((bank.payments().await, bank.dead_letters().await.len()), (1_960, 40));
    println!("{} calls", bank.calls());
    assert!(bank.calls() <= 6_000);
}

#[tokio::test(flavor = "multi_thread")]
async fn each_topic_goes_to_its_own_handler() {
    async fn deposit(db: &mut PgConnection, cents: i64) -> oncesink::sqlx::Result<()> {
        db.run(&format!("UPDATE accounts SET cents = cents + {cents} WHERE id = 1")).await
    }
    let bank = <Bank>::new(1, 100).await;
    let (kafka, deposits) = (bank.pipeline.kafka, format!("{}_in", bank.topic));
    kafka.create_topic(&deposits, 1, &[]).await;
    kafka
        .produce(
            &deposits,
            ["5", "x", "7"].map(|cents| oncesink_test_support::kafka::Record::to(0).value(cents)),
        )
        .await;
    bank.send([(1, 0, 10)]).await;
    let consumer = bank.consumer().on(&format!("^{}.*", bank.topic), deposit).on(&bank.topic, pay);
    in_time(consumer.run_to_end()).await.unwrap();
    assert_eq!((bank.balance(0).await, bank.balance(1).await), (90, 112));
    assert_eq!(bank.dead_letters().await, ["1 invalid_json"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_events_of_committed_records_are_published_on_mysql() {
    async fn announce(db: &mut SqlExecutor, payment: Payment) -> HandlerResult {
        emit(db, "account", payment.account, "paid", &payment.id).await?;
        if debit(db, &payment).await? { Ok(()) } else { Err(reject("no_funds").into()) }
    }
    let bank = Bank::<Mysql>::new(1, 100).await;
    bank.send([(1, 0, 60), (2, 0, 60), (3, 0, 10)]).await;
    let (pipeline, events) = (&bank.pipeline, bank.pipeline.kafka.topic("paid", 1).await);
    let consumer = oncesink::handler::Consumer::mysql(&bank.topic, &pipeline.brokers, &pipeline.url);
    let consumer = consumer.on(&bank.topic, announce).dead_letters().relay(&events).migrate();
    in_time(consumer.run_to_end()).await.unwrap();
    pipeline.kafka.wait_decided(&events).await;
    let published = pipeline.kafka.read_committed(&events).await;
    assert_eq!(Vec::from_iter(published.iter().map(|event| event.value_text())), ["1", "3"]);

    let mut test = consumer.test().await.unwrap();
    test.send(&bank.topic, super::bank::json(9, 1, 1)).await.unwrap();
    assert_eq!(test.emitted().await.unwrap()[0].payload, "9");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_record_handler_gets_short_transactions() {
    #[tracing::instrument(skip(db))]
    async fn slow(db: &mut PgConnection, payment: Event<Payment>) -> oncesink::sqlx::Result<()> {
        db.run(&format!("SELECT pg_sleep(0.01); INSERT INTO payments VALUES ({})", payment.id)).await
    }
    let bank = <Bank>::new(1, 0).await;
    bank.send((0..120).map(|id| (id, 0, 1))).await;
    in_time(bank.consumer().on(&bank.topic, slow).run_to_end()).await.unwrap();
    let transactions: i64 =
        bank.pipeline.schema.value("SELECT count(DISTINCT xmin::text) FROM payments").await;
    assert!(transactions >= 7, "{transactions} transactions for 1.2 seconds of work");
}
