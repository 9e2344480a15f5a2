//! Accounts and payments on any database, with a handler and a sink that read before they write.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use oncesink::config::OnBadRecord;
use oncesink::handler::standard::reject;
use oncesink::handler::{Consumer, HandlerDatabase, HandlerResult};
use oncesink::postgres::{Postgres, PostgresConfig, Tx};
use oncesink::sqlx::AssertSqlSafe;
use oncesink::{Batch, Failure, Sink, SinkError, SinkSettings, SinkTask, Written, async_trait, sqlx};
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use serde::Deserialize;

use crate::harness::{self, CommandOutput, TIMEOUT, TestDatabase, TestPipeline, command_output};

/// A connection of any database.
#[async_trait]
pub(super) trait Sql: Send + 'static {
    async fn number(&mut self, sql: &str) -> sqlx::Result<i64>;
    async fn run(&mut self, sql: &str) -> sqlx::Result<()>;
    /// Runs a query with this number of parameters.
    async fn bind(&mut self, parameters: usize) -> sqlx::Result<()>;
}

pub(super) trait BankDatabase: TestDatabase {
    type Store: HandlerDatabase<Connection: Sql>;
}

macro_rules! databases {
    ($($database:ty => $store:ty, $connection:ty;)+) => {$(
        impl BankDatabase for $database {
            type Store = $store;
        }

        #[async_trait]
        impl Sql for $connection {
            async fn number(&mut self, sql: &str) -> sqlx::Result<i64> {
                sqlx::query_scalar(AssertSqlSafe(sql)).fetch_one(self).await
            }

            async fn run(&mut self, sql: &str) -> sqlx::Result<()> {
                sqlx::Executor::execute(self, AssertSqlSafe(sql)).await.map(drop)
            }

            async fn bind(&mut self, parameters: usize) -> sqlx::Result<()> {
                let mut query = sqlx::QueryBuilder::new("SELECT 1 WHERE 1 IN (0");
                for _ in 0..parameters {
                    query.push(", ").push_bind(0_i64);
                }
                query.push(")").build().execute(self).await.map(drop)
            }
        }
    )+};
}

databases! {
    Schema => Postgres, sqlx::PgConnection;
    harness::Mysql => oncesink::mysql::Mysql, oncesink::mysql::SqlExecutor;
    harness::Sqlite => oncesink::sqlite::Sqlite, sqlx::SqliteConnection;
}

impl BankDatabase for harness::Pooled {
    type Store = Postgres;
}

#[derive(Deserialize)]
pub(super) struct Payment {
    pub(super) id: i64,
    pub(super) account: i64,
    pub(super) cents: i64,
}

pub(super) fn json(id: i64, account: i64, cents: i64) -> String {
    format!(r#"{{"id":{id},"account":{account},"cents":{cents}}}"#)
}

/// Returns the SQL for the tables, with the accounts 0 to 4.
pub(super) fn tables(cents: i64) -> String {
    let accounts = Vec::from_iter((0..5).map(|id| format!("({id}, {cents})"))).join(", ");
    format!(
        "CREATE TABLE accounts (id bigint PRIMARY KEY, cents bigint);
         CREATE TABLE payments (id bigint PRIMARY KEY);
         INSERT INTO accounts VALUES {accounts}"
    )
}

/// Debits an account without locking it. Returns false if its balance is too low.
pub(super) async fn debit(db: &mut impl Sql, Payment { account, cents, .. }: &Payment) -> sqlx::Result<bool> {
    let left = db.number(&format!("SELECT cents FROM accounts WHERE id = {account}")).await? - cents;
    if left >= 0 {
        db.run(&format!("UPDATE accounts SET cents = {left} WHERE id = {account}")).await?;
    }
    Ok(left >= 0)
}

pub(super) type Calls = Arc<AtomicUsize>;

/// Inserts the payment first, so that a rejection has something to roll back.
pub(super) async fn pay<C: Sql>(db: &mut C, payment: Payment, calls: &Calls) -> HandlerResult {
    calls.fetch_add(1, Ordering::Relaxed);
    db.run(&format!("INSERT INTO payments VALUES ({})", payment.id)).await?;
    if debit(db, &payment).await? { Ok(()) } else { Err(reject("no_funds").into()) }
}

/// Debits each payment, and then inserts all of them.
#[derive(Clone, Default, Deserialize)]
pub(super) struct PaymentSink {
    pub(super) target: String,
    /// A statement that runs for each record.
    pub(super) extra: Option<String>,
    #[serde(skip)]
    calls: Calls,
}

#[async_trait]
impl Sink<Postgres> for PaymentSink {
    const KIND: &'static str = "payments";
    type Config = Self;

    async fn open(config: Self, _: &[String], _: &mut Tx) -> Result<Self, SinkError> {
        Ok(config)
    }

    fn target(&self, _: &str) -> String {
        self.target.clone()
    }

    async fn write(&self, tx: &mut Tx, batch: &Batch) -> Result<Written, SinkError> {
        let mut ids = Vec::new();
        for record in batch.records() {
            self.calls.fetch_add(1, Ordering::Relaxed);
            let payment: Payment = record.json()?;
            if !debit(tx.sql(), &payment).await? {
                return Err(record.reject("no funds"));
            }
            if let Some(extra) = &self.extra {
                tx.sql().run(extra).await?;
            }
            ids.push(payment.id);
        }
        sqlx::query("INSERT INTO payments SELECT unnest($1)").bind(ids).execute(tx.sql()).await?;
        Ok(Written::records(batch.len()))
    }
}

pub(super) struct Bank<P = Schema> {
    pub(super) pipeline: TestPipeline<P>,
    pub(super) topic: String,
    pub(super) calls: Calls,
}

impl<P: BankDatabase> Bank<P> {
    pub(super) async fn new(partitions: i32, cents: i64) -> Self {
        let pipeline = TestPipeline::<P>::create("bank", partitions).await;
        pipeline.schema.execute(&tables(cents)).await;
        Self { topic: pipeline.topic.clone(), pipeline, calls: Calls::default() }
    }

    /// Sends an ID, an account and an amount to each partition in turn.
    pub(super) async fn send(&self, payments: impl IntoIterator<Item = (i64, i64, i64)>) {
        let partitions = (0..self.pipeline.partitions).cycle();
        let records = partitions
            .zip(payments)
            .map(|(to, (id, account, cents))| Record::to(to).value(json(id, account, cents)));
        self.pipeline.kafka.produce(&self.topic, Vec::from_iter(records)).await;
    }

    /// Returns a consumer without handlers that has the name and the group of the pipeline's sink.
    pub(super) fn consumer(&self) -> Consumer<P::Store, Calls> {
        Consumer::new("ledger", &self.pipeline.brokers, &self.pipeline.url)
            .state(Arc::clone(&self.calls))
            .option("group", &self.topic)
            .option("foreign_key_wait", "0 s")
            .dead_letters()
    }

    pub(super) fn calls(&self) -> usize {
        self.calls.load(Ordering::Relaxed)
    }

    pub(super) async fn balance(&self, account: i64) -> i64 {
        self.pipeline.schema.number(&format!("SELECT cents FROM accounts WHERE id = {account}")).await
    }

    pub(super) async fn payments(&self) -> i64 {
        self.pipeline.schema.count("payments").await
    }

    /// Returns the offset and the code of each pending dead letter.
    pub(super) async fn dead_letters(&self) -> Vec<String> {
        let query = "SELECT concat(record_offset, ' ', reason) FROM oncesink_dead_letters
                     WHERE status = 'new' ORDER BY record_offset";
        self.pipeline.schema.texts(query).await
    }

    /// Runs the `oncesink` command with a kind that it does not know. `@` stands for the topic.
    pub(super) async fn cli(&self, line: &str) -> CommandOutput {
        let line = line.replace('@', &self.topic);
        let command = self.pipeline.command(&Vec::from_iter(line.split(' ')));
        command_output(command.env("ONCESINK_SINKS__LEDGER__TARGET__KIND", "payments").run(TIMEOUT).await)
    }
}

impl Bank {
    pub(super) fn settings(&self) -> SinkSettings {
        let mut settings = SinkSettings::of("ledger", &self.pipeline.brokers, &[&self.topic]);
        settings.group = self.topic.as_str().into();
        settings.on_bad_record = OnBadRecord::DeadLetter;
        settings.foreign_key_wait = Duration::ZERO;
        settings.until_end = true;
        settings
    }

    /// The sink has the same target as the pipeline's built-in sink.
    pub(super) fn task(&self, settings: SinkSettings, extra: Option<&str>) -> SinkTask {
        let store = Postgres::new(PostgresConfig::new(&self.pipeline.url), &settings.group).unwrap();
        let target = format!("{}.{}", self.pipeline.schema.name(), self.topic);
        let sink = PaymentSink { target, extra: extra.map(str::to_owned), calls: Arc::clone(&self.calls) };
        SinkTask::new::<_, PaymentSink>(settings, Arc::new(store), Arc::new(move || Ok(sink.clone())))
    }

    pub(super) async fn run_sink(&self, settings: SinkSettings) -> Result<(), Failure> {
        run(self.task(settings, None)).await
    }
}

pub(super) async fn run(task: SinkTask) -> Result<(), Failure> {
    in_time(oncesink::run(vec![task], std::future::pending())).await.remove(0).1.into_result()
}

pub(super) async fn in_time<T>(work: impl Future<Output = T>) -> T {
    tokio::time::timeout(TIMEOUT, work).await.expect("an end within the deadline")
}
