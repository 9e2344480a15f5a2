//! A fault in a custom `Sink` has the same effect as in a handler: it affects one partition, at its record.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use oncesink::config::{Config, Environment, LibrdkafkaValidator, SinkKind, SupportedKindsAndProperties};
use oncesink::handler::HandlerDatabase;
use oncesink::{Batch, OperableStore, Sink, SinkError, SinkTask, Written, async_trait};
use oncesink_test_support::database::Session;
use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::Schema;

use super::bank::{Bank, BankDatabase, Payment, Sql};
use super::faults::{reaches, send_ten_each};
use crate::harness::{TIMEOUT, on_all};

on_all!(
    #[ignore = "slow"]
    bug_in_a_sink_stops_only_its_partition_at_its_record,
    #[ignore = "slow"]
    hanging_sink_gets_the_full_timeout_for_its_batch_and_for_its_record,
    #[slow_on(mysql, sqlite)]
    batch_with_too_many_parameters_is_split,
);

#[derive(Clone, Copy, Default, PartialEq)]
enum Fault {
    #[default]
    None,
    Bugs,
    Hang,
    Slow,
    MissingTable,
    LockedRow,
    ManyParameters,
}

#[derive(Default)]
struct Observations {
    is_fixed: AtomicBool,
    opens: AtomicUsize,
    lock_attempts: AtomicUsize,
    /// How long each call has hung before it was cancelled.
    hangs: Mutex<Vec<Duration>>,
}

struct HangTimer<'a>(&'a Observations, Instant);

impl Drop for HangTimer<'_> {
    fn drop(&mut self) {
        self.0.hangs.lock().unwrap().push(self.1.elapsed());
    }
}

#[derive(Clone, Default, serde::Deserialize)]
struct FaultySink {
    #[serde(skip)]
    fault: Fault,
    #[serde(skip)]
    database: &'static str,
    #[serde(skip)]
    target: String,
    #[serde(skip)]
    seen: Arc<Observations>,
}

impl FaultySink {
    async fn run_bug(&self, db: &mut impl Sql, payment: &Payment) -> Result<(), SinkError> {
        match (payment.account, payment.cents, self.database) {
            (0, 5, _) => db.run("SELEC 1").await?,
            // SQLite binds NULL to a missing parameter, and most of its errors leave the transaction intact.
            (1, 5, "sqlite") => db.run("SELECT (").await?,
            (1, 5, "mysql") => drop(db.number("SELECT ?").await?),
            (1, 5, _) => drop(db.number("SELECT $1::bigint").await?),
            (2, 5, "sqlite") | (3, 9, "sqlite") => {
                drop(db.run("INSERT OR ROLLBACK INTO accounts VALUES (0, 0)").await);
            }
            (2, 5, _) | (3, 9, _) => drop(db.run("INSERT INTO accounts VALUES (0, 0)").await),
            _ => {}
        }
        Ok(())
    }
}

#[async_trait]
impl<D: HandlerDatabase<Connection: Sql>> Sink<D> for FaultySink {
    const KIND: &'static str = "payments";
    type Config = Self;

    async fn open(config: Self, _: &[String], _: &mut D::Tx) -> Result<Self, SinkError> {
        config.seen.opens.fetch_add(1, Ordering::Relaxed);
        Ok(config)
    }

    fn target(&self, _: &str) -> String {
        self.target.clone()
    }

    async fn write(&self, tx: &mut D::Tx, batch: &Batch) -> Result<Written, SinkError> {
        let db = D::connection(tx);
        if self.fault == Fault::ManyParameters {
            db.bind(10_000 * batch.len()).await?;
        }

        for record in batch.records() {
            let payment: Payment = record.json()?;
            if self.fault == Fault::None {
                continue;
            }
            db.run(&format!("INSERT INTO payments VALUES ({})", payment.id)).await?;

            let is_broken = !self.seen.is_fixed.load(Ordering::Relaxed);
            match (self.fault, payment.account, payment.cents) {
                (Fault::Bugs, 4, 5) => return Err(record.retry("the rate is missing")),
                (Fault::MissingTable, 0, 5) => {
                    db.run("DELETE FROM absent").await.map_err(|_| record.reject("unknown tenant"))?;
                }
                (Fault::LockedRow, 0, 5) => {
                    let locked = db.run("SELECT id FROM accounts WHERE id = 0 FOR UPDATE NOWAIT").await;
                    self.seen.lock_attempts.fetch_add(1, Ordering::Relaxed);
                    locked.map_err(|_| record.reject("unknown account"))?;
                }
                (Fault::Bugs, ..) => self.run_bug(db, &payment).await?,
                (Fault::Hang | Fault::Slow, 0, 5) if is_broken => {
                    let _timer = HangTimer(&self.seen, Instant::now());
                    std::future::pending::<()>().await;
                }
                (Fault::Slow, 0, 5) => tokio::time::sleep(Duration::from_millis(2_500)).await,
                _ => {}
            }
        }
        Ok(Written::records(batch.len()))
    }
}

/// Creates a sink with the name and the group of the pipeline's sink, unless `suffix` is given.
fn task<P: BankDatabase>(bank: &Bank<P>, sink: &FaultySink, suffix: &str, options: &str) -> SinkTask {
    let text = format!(
        "[kafka]\nbrokers = {:?}\n[sinks.ledger{suffix}]\ntopics = [{:?}]\ngroup = \"{}{suffix}\"\n{options}\n\
         on_bad_record = \"dead-letter\"\ntarget = {{ kind = \"payments\", url = {:?} }}",
        bank.pipeline.brokers, bank.topic, bank.topic, bank.pipeline.url
    );
    let kinds = [SinkKind::of::<P::Store, FaultySink>()];
    let known = SupportedKindsAndProperties { kafka: &LibrdkafkaValidator, kinds: &kinds };
    let config = Config::parse(&text, "test", &Environment::process().without_overrides(), &known).unwrap();

    let section = &config.sinks[0];
    let store = Arc::new(P::Store::of(section, &section.group, "test").unwrap());
    let sink = FaultySink { database: P::KIND, target: format!("payments{suffix}"), ..sink.clone() };
    SinkTask::from_section_with::<_, FaultySink>(
        &config.kafka,
        section,
        store,
        Arc::new(move || Ok(sink.clone())),
    )
}

async fn run_during(tasks: Vec<SinkTask>, steps: impl Future<Output = ()>) {
    let (stop, stopped) = tokio::sync::oneshot::channel::<()>();
    let steps = async {
        steps.await;
        drop(stop);
    };
    let (outcomes, ()) = tokio::join!(oncesink::run(tasks, async { drop(stopped.await) }), steps);
    outcomes.into_iter().for_each(|(_, outcome)| outcome.into_result().unwrap());
}

async fn bug_in_a_sink_stops_only_its_partition_at_its_record<P: BankDatabase>() {
    let bank = Bank::<P>::new(6, 0).await;
    send_ten_each(&bank).await;
    let sink = FaultySink { fault: Fault::Bugs, ..FaultySink::default() };

    let steps = async {
        reaches(&bank, 0, 5, "stopped", "invalid statement").await;
        reaches(&bank, 1, 5, "stopped", "call bind").await;
        reaches(&bank, 2, 5, "stopped", "nested transaction").await;
        reaches(&bank, 3, 9, "stopped", "nested transaction").await;
        reaches(&bank, 4, 5, "blocked", "the rate is missing").await;
        reaches(&bank, 5, 10, "", "").await;
        assert_eq!(bank.payments().await, 39);

        bank.cli("skip @/1 --expect 5 --reason test").await.assert_success();
        assert!(bank.pipeline.stored_offset(1).await > 5);
    };
    run_during(vec![task(&bank, &sink, "", "writers = 1")], steps).await;

    assert!(bank.dead_letters().await.is_empty());
}

async fn hanging_sink_gets_the_full_timeout_for_its_batch_and_for_its_record<P: BankDatabase>() {
    let bank = Bank::<P>::new(2, 0).await;
    send_ten_each(&bank).await;
    let sink = FaultySink { fault: Fault::Hang, ..FaultySink::default() };

    let steps = async {
        reaches(&bank, 0, 5, "blocked", "did not finish in time").await;
        reaches(&bank, 1, 10, "", "").await;
        sink.seen.is_fixed.store(true, Ordering::Relaxed);
        reaches(&bank, 0, 10, "", "").await;
    };
    run_during(vec![task(&bank, &sink, "", "writers = 1\ntimeout = \"4 s\"")], steps).await;

    assert_eq!(bank.payments().await, 20);
    let hangs = sink.seen.hangs.lock().unwrap();
    let full_timeouts = hangs.iter().filter(|hang| hang.as_secs() >= 3).count();
    assert!(hangs.len() > 2 && full_timeouts == 2, "{hangs:?}");
}

async fn batch_with_too_many_parameters_is_split<P: BankDatabase>() {
    let bank = Bank::<P>::new(1, 0).await;
    send_ten_each(&bank).await;
    let sink = FaultySink { fault: Fault::ManyParameters, ..FaultySink::default() };

    run_during(vec![task(&bank, &sink, "", "")], reaches(&bank, 0, 10, "", "")).await;

    assert_eq!(bank.payments().await, 10);
    assert!(bank.dead_letters().await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn mysql_sink_can_reject_a_record_after_a_failed_statement() {
    let bank = Bank::<crate::harness::Mysql>::new(1, 0).await;
    send_ten_each(&bank).await;
    let sink = FaultySink { fault: Fault::MissingTable, ..FaultySink::default() };

    run_during(vec![task(&bank, &sink, "", "")], reaches(&bank, 0, 10, "", "")).await;

    assert_eq!(bank.payments().await, 9);
    assert_eq!(bank.dead_letters().await, ["5 rejected"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn mysql_sink_cannot_reject_a_record_because_of_a_lock() {
    let bank = Bank::<crate::harness::Mysql>::new(1, 0).await;
    send_ten_each(&bank).await;
    let sink = FaultySink { fault: Fault::LockedRow, ..FaultySink::default() };
    let mut other = Session::open(&bank.pipeline.url).await.unwrap();
    other.execute("BEGIN; UPDATE accounts SET cents = 1 WHERE id = 0").await.unwrap();

    let steps = async {
        let attempts = async || sink.seen.lock_attempts.load(Ordering::Relaxed);
        eventually_within(TIMEOUT, attempts, |count| *count > 2).await;
        other.execute("ROLLBACK").await.unwrap();
        reaches(&bank, 0, 10, "", "").await;
    };
    run_during(vec![task(&bank, &sink, "", "")], steps).await;

    assert_eq!(bank.payments().await, 10);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn record_that_has_hung_and_is_then_slow_gets_through_without_a_restart() {
    let bank = <Bank>::new(1, 0).await;
    send_ten_each(&bank).await;
    let sink = FaultySink { fault: Fault::Slow, ..FaultySink::default() };

    let steps = async {
        let hangs = async || sink.seen.hangs.lock().unwrap().len();
        eventually_within(TIMEOUT, hangs, |count| *count > 0).await;
        sink.seen.is_fixed.store(true, Ordering::Relaxed);
        reaches(&bank, 0, 10, "", "").await;
    };
    run_during(vec![task(&bank, &sink, "", "timeout = \"16 s\"")], steps).await;

    assert_eq!(bank.payments().await, 10);
}

#[tokio::test(flavor = "multi_thread")]
async fn eight_busy_sinks_are_not_opened_again() {
    let bank = Bank::<Schema>::new(2, 0).await;
    let sink = FaultySink::default();
    let tasks = Vec::from_iter((0..8).map(|index| task(&bank, &sink, &format!("_{index}"), "")));
    let send_round = async |round: i64| {
        bank.send([(0, 0, 0), (1, 0, 0)]).await;
        bank.pipeline.wait_for_rows_in(&format!("kafka_offsets WHERE last_offset = {round}"), 16).await;
    };

    let steps = async {
        send_round(1).await;
        let opens = sink.seen.opens.load(Ordering::Relaxed);
        for round in 2..=10 {
            send_round(round).await;
        }
        assert_eq!(sink.seen.opens.load(Ordering::Relaxed), opens);
    };
    run_during(tasks, steps).await;
}
