//! A handler can limit how long its record is retried, and an outage does not use up that time.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::ensure;
use oncesink::handler::standard::retry_for;
use oncesink::sqlx::PgConnection;
use oncesink_test_support::database::Session;
use oncesink_test_support::eventually_within;
use oncesink_test_support::proxy::Proxy;

use super::bank::{Bank, Calls, Payment, Sql, in_time};
use super::faults::reaches;
use crate::harness::TIMEOUT;

const LIMIT: Duration = Duration::from_secs(3);

/// It even takes an error of the database for a missing account.
async fn pay_within(
    limit: Duration,
    db: &mut PgConnection,
    payment: Payment,
    calls: &Calls,
) -> anyhow::Result<()> {
    calls.fetch_add(1, Ordering::Relaxed);
    let account = db.number(&format!("SELECT id FROM accounts WHERE id = {}", payment.account)).await;
    ensure!(account.is_ok(), retry_for(limit, "no_account"));
    Ok(db.run(&format!("INSERT INTO payments VALUES ({})", payment.id)).await?)
}

async fn pay(db: &mut PgConnection, payment: Payment, calls: &Calls) -> anyhow::Result<()> {
    pay_within(LIMIT, db, payment, calls).await
}

async fn pay_all(db: &mut PgConnection, payments: Vec<Payment>, calls: &Calls) -> anyhow::Result<()> {
    for payment in payments {
        pay(db, payment, calls).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_record_is_bad_once_it_has_waited_for_its_limit() {
    for is_batch in [false, true] {
        let bank: Bank = Bank::new(1, 0).await;
        bank.send([(0, 0, 0), (1, 9, 0), (2, 0, 0), (3, 9, 0), (4, 0, 0)]).await;
        let consumer = bank.consumer();
        let consumer =
            if is_batch { consumer.on_batch(&bank.topic, pay_all) } else { consumer.on(&bank.topic, pay) };

        let began = Instant::now();
        in_time(consumer.run_to_end()).await.unwrap();

        assert!(began.elapsed() >= LIMIT);
        assert_eq!(bank.dead_letters().await, ["1 rejected:no_account", "3 rejected:no_account"]);
        assert_eq!(bank.payments().await, 3);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lock_timeout_does_not_use_up_the_limit() {
    async fn pay_at_once(db: &mut PgConnection, payment: Payment, calls: &Calls) -> anyhow::Result<()> {
        pay_within(Duration::ZERO, db, payment, calls).await
    }

    let bank: Bank = Bank::new(1, 0).await;
    bank.send([(0, 0, 0), (1, 9, 0), (2, 0, 0)]).await;
    let mut other = Session::open(&bank.pipeline.url).await.unwrap();
    other.execute("BEGIN; LOCK TABLE accounts").await.unwrap();

    let steps = async {
        reaches(&bank, 0, 0, "blocked", "another transaction holds a lock").await;
        other.execute("ROLLBACK").await.unwrap();
        reaches(&bank, 0, 3, "", "").await;
    };
    bank.consumer().on(&bank.topic, pay_at_once).run_until(steps).await.unwrap();

    assert_eq!(bank.dead_letters().await, ["1 rejected:no_account"]);
    assert_eq!(bank.payments().await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_wait_starts_anew_after_an_outage() {
    static HAS_HAD_OUTAGE: AtomicBool = AtomicBool::new(false);

    /// The limit must not run out while the test is still preparing the outage.
    async fn pay_patiently(db: &mut PgConnection, payment: Payment, calls: &Calls) -> anyhow::Result<()> {
        let limit = if HAS_HAD_OUTAGE.load(Ordering::SeqCst) { LIMIT } else { TIMEOUT };
        pay_within(limit, db, payment, calls).await
    }

    let mut bank: Bank = Bank::new(1, 0).await;
    let proxy = Proxy::start(&bank.pipeline.url);
    bank.pipeline.url = proxy.url().to_owned();
    bank.send([(0, 9, 0)]).await;

    let steps = async {
        eventually_within(TIMEOUT, || async { bank.calls() }, |calls| *calls > 1).await;
        proxy.refuse();
        proxy.cut_sessions();
        let outage = Instant::now();
        eventually_within(TIMEOUT, || async { outage.elapsed() }, |lasted| *lasted > LIMIT).await;

        let calls_before = bank.calls();
        HAS_HAD_OUTAGE.store(true, Ordering::SeqCst);
        proxy.pass();
        reaches(&bank, 0, 1, "", "").await;
        assert!(outage.elapsed() >= 2 * LIMIT && bank.calls() > calls_before + 1);
    };
    bank.consumer().on(&bank.topic, pay_patiently).run_until(steps).await.unwrap();

    assert_eq!(bank.dead_letters().await, ["0 rejected:no_account"]);
}
