//! Handlers that share accounts between writers and between processes.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use oncesink::handler::{Consumer, HandlerResult};
use oncesink_test_support::eventually_within;
use oncesink_test_support::process::Launch;
use tokio::sync::Barrier;
use tracing::Instrument;

use super::bank::{Bank, BankDatabase, Calls, Payment, Sql, in_time, pay};
use crate::harness::{TIMEOUT, on_both};

on_both!(
    two_writers_lose_no_update,
    #[ignore = "slow"]
    balances_are_exact_through_kills_of_two_processes
);

async fn two_writers_lose_no_update<P: BankDatabase>() {
    let bank = Bank::<P>::new(2, 1_000).await;
    bank.send((0..400).map(|id| (id, id % 5, 1))).await;
    in_time(bank.consumer().option("writers", 2).on(&bank.topic, pay).run_to_end()).await.unwrap();
    for account in 0..5 {
        assert_eq!(bank.balance(account).await, 920);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn consumers_that_share_only_the_offsets_table_do_not_conflict() {
    type Meeting = Arc<(Barrier, AtomicUsize)>;
    async fn meet(_: &mut oncesink::sqlx::PgConnection, _: Payment, meeting: &Meeting) -> HandlerResult {
        if meeting.1.fetch_add(1, Ordering::Relaxed) < 2 {
            meeting.0.wait().await;
        }
        Ok(())
    }
    let (bank, meeting) = (<Bank>::new(1, 100).await, Arc::new((Barrier::new(2), AtomicUsize::new(0))));
    let consumers = ["a", "b"].map(|name| {
        bank.consumer()
            .option("group", format!("{}_{name}", bank.topic))
            .target(name)
            .state(Arc::clone(&meeting))
            .on(&bank.topic, meet)
    });
    let run_both = async || tokio::try_join!(consumers[0].run_to_end(), consumers[1].run_to_end()).unwrap();
    in_time(run_both()).await;
    // With statistics, the planner prefers to scan the whole table.
    bank.pipeline.schema.execute("ANALYZE kafka_offsets").await;
    bank.send([(1, 0, 1)]).await;
    in_time(run_both()).await;
    assert_eq!(meeting.1.load(Ordering::Relaxed), 2);
}

/// The variable that makes the test act as one of the processes. It holds the brokers, the URL, the topic and
/// the ID of the instance.
const CHILD: &str = "BANK_CONSUMER";

async fn run_child<P: BankDatabase>(arguments: &str) {
    async fn pay_in_span<C: Sql>(db: &mut C, payment: Payment, calls: &Calls) -> HandlerResult {
        assert_eq!(tracing::Span::current().metadata().map(|span| span.name()), Some("host"));
        pay(db, payment, calls).await
    }
    let [brokers, url, topic, instance] = Vec::from_iter(arguments.split(' '))[..] else {
        panic!("{arguments}")
    };
    tracing_subscriber::fmt().init();
    let consumer = Consumer::<P::Store>::new(topic, brokers, url)
        .kafka("group.instance.id", instance)
        .state(Calls::default())
        .on(topic, pay_in_span)
        .dead_letters();
    consumer.run().instrument(tracing::info_span!("host")).await.unwrap();
}

async fn balances_are_exact_through_kills_of_two_processes<P: BankDatabase>() {
    if let Ok(arguments) = std::env::var(CHILD) {
        return run_child::<P>(&arguments).await;
    }
    // Each account gets 600 payments of 7 cents from all partitions, and can afford 580 of them.
    let bank = Bank::<P>::new(4, 580 * 7 + 3).await;
    let (pipeline, topic) = (&bank.pipeline, &bank.topic);
    let test = std::thread::current().name().unwrap().to_owned();
    let start = |instance: usize| {
        let arguments = format!("{} {} {topic} {instance}", pipeline.brokers, pipeline.url);
        Launch::new(std::env::current_exe().unwrap())
            .args(["--exact", &test, "--include-ignored", "--nocapture"])
            .env(CHILD, &arguments)
            .start()
    };
    let mut processes = [start(0), start(1)];
    let owners = || pipeline.schema.number("SELECT count(DISTINCT owner) FROM kafka_offsets");
    eventually_within(TIMEOUT, owners, |owners| *owners == 2).await;
    for round in 0..6 {
        bank.send((round * 500..(round + 1) * 500).map(|id| (id, id % 5, 7))).await;
        pipeline.wait_for_rows_in("payments", round * 500 + 1).await;
        let instance = round as usize % 2;
        processes[instance].kill9();
        processes[instance] = start(instance);
    }
    pipeline.wait_for_rows_in("kafka_offsets WHERE last_offset = 750", 4).await;
    for account in 0..5 {
        assert_eq!(bank.balance(account).await, 3);
    }
    let dead_letters = bank.dead_letters().await;
    assert_eq!((bank.payments().await, dead_letters.len()), (2_900, 100));
    assert!(dead_letters.iter().all(|letter| letter.ends_with("rejected:no_funds")), "{dead_letters:?}");
}
