//! A faulty call names its record, keeps the records before it, and affects only its partition.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use anyhow::anyhow;
use oncesink::handler::HandlerResult;
use oncesink::sqlx::{self, PgConnection};

use super::bank::{Bank, BankDatabase, Calls, Payment, Sql, in_time};
use crate::harness::{on_all, on_pooler};

on_all!(
    #[slow_on(mysql, sqlite)]
    a_bug_stops_only_its_partition_at_its_record,
    #[ignore = "slow"]
    retries_of_a_hanging_call_get_a_shorter_timeout,
    #[ignore = "slow"]
    an_error_that_may_pass_is_retried_and_can_be_skipped,
);
on_pooler!(
    #[ignore = "slow"]
    a_bug_stops_only_its_partition_at_its_record
);

pub(super) async fn insert(db: &mut impl Sql, payment: &Payment) -> HandlerResult {
    Ok(db.run(&format!("INSERT INTO payments VALUES ({})", payment.id)).await?)
}

/// Sends ten payments to each partition. The account is the partition, and the amount is the offset.
pub(super) async fn send_ten_each<P: BankDatabase>(bank: &Bank<P>) {
    let partitions = i64::from(bank.pipeline.partitions);
    bank.send((0..10 * partitions).map(|id| (id, id % partitions, id / partitions))).await;
}

pub(super) async fn reaches<P: BankDatabase>(
    bank: &Bank<P>,
    partition: i32,
    offset: i64,
    state: &str,
    reason: &str,
) {
    let query = format!(
        "SELECT concat(last_offset, ' ', state, ' ', coalesce(state_reason, '')) FROM kafka_offsets
         WHERE partition_id = {partition}"
    );
    let row = || async { bank.pipeline.schema.texts(&query).await.concat() };
    let matches = |row: &String| row.starts_with(&format!("{offset} {state}")) && row.contains(reason);
    oncesink_test_support::eventually_within(crate::harness::TIMEOUT, row, matches).await;
}

async fn a_bug_stops_only_its_partition_at_its_record<P: BankDatabase>() {
    async fn buggy<C: Sql>(db: &mut C, payment: Payment, kind: &&'static str) -> HandlerResult {
        insert(db, &payment).await?;
        match (payment.account, payment.cents) {
            (0, 5) => panic!("on purpose"),
            (1, 5) => db.run("SELEC 1").await?,
            // SQLite binds NULL to a missing parameter, and most of its errors leave the transaction intact.
            (2, 5) if *kind == "sqlite" => db.run("SELECT (").await?,
            (2, 5) => drop(db.number(if *kind == "mysql" { "SELECT ?" } else { "SELECT $1::bigint" }).await?),
            (3, 5) | (4, 9) if *kind == "sqlite" => {
                drop(db.run("INSERT OR ROLLBACK INTO accounts VALUES (0, 0)").await)
            }
            (3, 5) | (4, 9) => drop(insert(db, &payment).await),
            _ => {}
        }
        Ok(())
    }
    let bank = Bank::<P>::new(6, 0).await;
    send_ten_each(&bank).await;
    let steps = async {
        reaches(&bank, 0, 5, "stopped", "panicked").await;
        reaches(&bank, 1, 5, "stopped", "invalid statement").await;
        reaches(&bank, 2, 5, "stopped", "call bind").await;
        reaches(&bank, 3, 5, "stopped", "nested transaction").await;
        reaches(&bank, 4, 9, "stopped", "nested transaction").await;
        reaches(&bank, 5, 10, "", "").await;
    };
    bank.consumer().state(P::KIND).on(&bank.topic, buggy).run_until(steps).await.unwrap();
    assert_eq!(bank.payments().await, 39);
    assert!(bank.dead_letters().await.is_empty());
}

#[derive(Default)]
struct Service {
    is_up: AtomicBool,
    /// How long each call has hung before it was cancelled.
    hangs: Mutex<Vec<Duration>>,
}

struct HangTimer<'a>(&'a Service, Instant);

impl Drop for HangTimer<'_> {
    fn drop(&mut self) {
        self.0.hangs.lock().unwrap().push(self.1.elapsed());
    }
}

async fn hanging<C: Sql>(db: &mut C, payment: Payment, service: &Arc<Service>) -> HandlerResult {
    insert(db, &payment).await?;
    if (payment.account, payment.cents) == (0, 5) && !service.is_up.load(Ordering::Relaxed) {
        let _timer = HangTimer(service, Instant::now());
        std::future::pending::<()>().await;
    }
    Ok(())
}

async fn retries_of_a_hanging_call_get_a_shorter_timeout<P: BankDatabase>() {
    async fn hanging_batch<C: Sql>(
        db: &mut C,
        payments: Vec<Payment>,
        service: &Arc<Service>,
    ) -> HandlerResult {
        for payment in payments {
            hanging(db, payment, service).await?;
        }
        Ok(())
    }
    for is_batch in [false, true] {
        let bank = Bank::<P>::new(2, 0).await;
        send_ten_each(&bank).await;
        let service = Arc::new(Service::default());
        let consumer = bank.consumer().option("timeout", "4 s").state(Arc::clone(&service));
        let consumer = if is_batch {
            consumer.on_batch(&bank.topic, hanging_batch)
        } else {
            consumer.on(&bank.topic, hanging)
        };
        let steps = async {
            reaches(&bank, 0, 5, "blocked", "did not finish in time").await;
            bank.send([(100, 0, 10), (101, 1, 10)]).await;
            reaches(&bank, 1, 11, "", "").await;
            service.is_up.store(true, Ordering::Relaxed);
            reaches(&bank, 0, 11, "", "").await;
        };
        consumer.run_until(steps).await.unwrap();
        assert_eq!(bank.payments().await, 22);

        // A batch gets the full timeout, and then the record gets it in a call of its own.
        let hangs = service.hangs.lock().unwrap();
        let full = hangs.iter().filter(|hang| hang.as_secs() >= 3).count();
        assert!(hangs.len() > full && full == 1 + usize::from(is_batch), "{hangs:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_statement_that_hangs_is_ended_and_its_record_can_be_skipped() {
    async fn sleepy(db: &mut PgConnection, payment: Payment) -> HandlerResult {
        if (payment.account, payment.cents) == (0, 5) {
            db.run("SET LOCAL statement_timeout = 0; SELECT pg_sleep(600)").await?;
        }
        insert(db, &payment).await
    }
    let bank = <Bank>::new(2, 0).await;
    send_ten_each(&bank).await;
    let steps = async {
        reaches(&bank, 0, 5, "blocked", "did not finish in time").await;
        reaches(&bank, 1, 10, "", "").await;
        bank.cli("skip @/0 --expect 5 --reason test").await.assert_success();
        reaches(&bank, 0, 10, "", "").await;
    };
    in_time(bank.consumer().option("timeout", "2 s").on(&bank.topic, sleepy).run_until(steps)).await.unwrap();
    assert_eq!(bank.payments().await, 19);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_later_error_does_not_hide_a_rollback_that_happens_only_once() {
    async fn rolls_back_once(db: &mut PgConnection, payment: Payment, calls: &Calls) -> HandlerResult {
        if calls.fetch_add(1, Ordering::Relaxed) == 2 {
            db.run("ROLLBACK").await?;
        }
        if payment.cents == 8 {
            db.run("INSERT INTO accounts VALUES (0, 0)").await?;
        }
        Ok(db.run("UPDATE accounts SET cents = cents + 1 WHERE id = 0").await?)
    }
    let bank = <Bank>::new(1, 0).await;
    send_ten_each(&bank).await;

    in_time(bank.consumer().on(&bank.topic, rolls_back_once).run_to_end()).await.unwrap_err();

    reaches(&bank, 0, 0, "paused", "may have committed rows").await;
    assert_eq!(bank.balance(0).await, 6, "the records at offsets 2 to 7 must be applied only once");
}

async fn an_error_that_may_pass_is_retried_and_can_be_skipped<P: BankDatabase>() {
    async fn priced<C: Sql>(db: &mut C, payment: Payment, service: &Arc<Service>) -> HandlerResult {
        match (payment.account, payment.cents) {
            _ if service.is_up.load(Ordering::Relaxed) => {}
            (0..=2, 5) => return Err(anyhow!("HTTP 503").into()),
            (3, 5) => return Err(sqlx::Error::PoolTimedOut.into()),
            (4, 5) => db.run("DELETE FROM absent").await?,
            _ => {}
        }
        insert(db, &payment).await
    }
    let bank = Bank::<P>::new(6, 0).await;
    send_ten_each(&bank).await;
    let service = Arc::new(Service::default());
    let steps = async {
        for (partition, reason) in (0..).zip(["HTTP 503", "HTTP 503", "HTTP 503", "pool timed out", "absent"])
        {
            reaches(&bank, partition, 5, "blocked", reason).await;
        }
        reaches(&bank, 5, 10, "", "").await;
        let status = bank.cli("status").await.out;
        assert!(status.contains("HTTP 503") && status.contains("--expect 5"), "{status}");
        bank.cli("skip @/0 --expect 5 --reason test").await.assert_success();
        bank.cli("pause @/1 --reason test").await.assert_success();
        bank.cli("resume @/1 --dead-letter").await.assert_success();
        reaches(&bank, 1, 10, "", "").await;
        service.is_up.store(true, Ordering::Relaxed);
        bank.pipeline.wait_for_rows_in("kafka_offsets WHERE last_offset = 10", 6).await;
    };
    bank.consumer().state(Arc::clone(&service)).on(&bank.topic, priced).run_until(steps).await.unwrap();
    assert_eq!(bank.payments().await, 58);
    assert_eq!(bank.dead_letters().await, ["5 rejected"]);
}
