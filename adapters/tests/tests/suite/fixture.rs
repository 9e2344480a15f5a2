//! A topic, a database, and a handler that runs the steps that its record lists.

use std::marker::PhantomData;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::Poll;
use std::time::Duration;

use anyhow::bail;
use oncesink::handler::driver::DriverStore;
use oncesink::handler::standard::reject;
use oncesink::handler::{Consumer, Health};
use oncesink_test_support::database::{Database, Session};
use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::{Servers, eventually_within};
use tokio::time::timeout;

use crate::adapter::Adapter;

pub(crate) const TIMEOUT: Duration = Duration::from_secs(90);
/// How long the steps `abandon` and `time out` wait for their statement.
pub(crate) const PATIENCE: Duration = Duration::from_millis(50);

/// `applied` has no key, so that a record that is applied twice shows.
const TABLES: &str = "CREATE TABLE applied (id bigint);
                      CREATE TABLE accounts (id bigint PRIMARY KEY, cents bigint);
                      INSERT INTO accounts VALUES (0, 0), (1, 0)";

pub(crate) const DUPLICATE: &str = "INSERT INTO accounts VALUES (0, 0)";
pub(crate) const CREDIT_0: &str = "UPDATE accounts SET cents = cents + 1 WHERE id = 0";

pub(crate) type Calls = Arc<AtomicUsize>;

/// Runs each step as SQL, unless it has one of the prefixes below.
pub(crate) async fn run_steps<A: Adapter>(
    tx: &mut A::Transaction,
    steps: Vec<String>,
    calls: &Calls,
) -> anyhow::Result<()> {
    calls.fetch_add(1, Ordering::Relaxed);
    for step in steps {
        match step.split_once(": ") {
            Some(("ignore", sql)) => drop(A::run(tx, sql).await),
            Some(("or reject", sql)) => A::run(tx, sql).await.map_err(|_| reject("refused"))?,
            Some(("nested", sql)) => A::run_nested(tx, sql).await?,
            Some(("ignore nested", sql)) => drop(A::run_nested(tx, sql).await),
            Some(("repeat nested", attempts)) => {
                let (attempts, sql) = attempts.split_once(": ").unwrap();
                let mut result = A::run_nested(tx, sql).await;
                for _ in 1..attempts.parse().unwrap() {
                    if result.is_err() {
                        result = A::run_nested(tx, sql).await;
                    }
                }
                result?;
            }
            Some(("within nested", steps)) => A::run_within_nested(tx, steps).await?,
            Some(("abandon", sql)) => drop(timeout(PATIENCE, A::run(tx, sql)).await),
            Some(("time out", sql)) => timeout(PATIENCE, A::run(tx, sql)).await??,
            Some(("cancel", "begin")) => A::cancel_begin(tx).await,
            Some(("cancel", "commit")) => A::cancel_commit(tx).await?,
            Some(("bind once", sql)) => A::run_with_zeros(tx, sql, 1).await?,
            Some(("emit", text)) => A::emit(tx, text).await?,
            Some(("fail", "no row")) => return Err(A::no_row()),
            Some(("fail", "panic")) => panic!("on purpose"),
            Some(("fail", _)) => bail!(reject("refused")),
            _ => A::run(tx, &step).await?,
        }
    }
    Ok(())
}

/// Polls a future once, and then drops it. Returns false if it has completed nevertheless, which happens when
/// the server replies while this thread is preempted.
pub(crate) async fn cancel(work: impl Future) -> bool {
    let mut work = std::pin::pin!(work);
    std::future::poll_fn(|context| Poll::Ready(work.as_mut().poll(context).is_pending())).await
}

pub(crate) fn apply(id: i64) -> String {
    format!("INSERT INTO applied VALUES ({id})")
}

pub(crate) fn record(partition: i32, steps: &[&str]) -> Record {
    Record::to(partition).value(serde_json::to_string(steps).unwrap())
}

/// Returns the URL of an empty schema or database.
pub(crate) async fn new_database(is_mysql: bool) -> String {
    let servers = Servers::shared().await;
    if is_mysql {
        servers.mysql().await.database("adapter").await.url().to_owned()
    } else {
        servers.postgres().schema("adapter").await.url().to_owned()
    }
}

pub(crate) struct Fixture<A> {
    pub(crate) kafka: &'static Kafka,
    pub(crate) topic: String,
    pub(crate) url: String,
    pub(crate) database: Database,
    pub(crate) calls: Calls,
    adapter: PhantomData<A>,
}

impl<A: Adapter> Fixture<A> {
    pub(crate) async fn new(partitions: i32) -> Self {
        let kafka = Servers::shared().await.kafka();
        let topic = kafka.topic("steps", partitions).await;
        let url = new_database(A::IS_MYSQL).await;
        let database = Database::connect(&url).await;
        database.execute(TABLES).await;
        Self { kafka, topic, url, database, calls: Calls::default(), adapter: PhantomData }
    }

    /// Returns a consumer with a pool of one connection, which shows any connection that is not given back.
    pub(crate) async fn consumer(&self) -> Consumer<DriverStore<A>, Calls> {
        self.consumer_with(A::connect(&self.url, 1).await.0)
    }

    pub(crate) fn consumer_with(&self, driver: A) -> Consumer<DriverStore<A>, Calls> {
        Consumer::with_driver(&self.topic, self.kafka.bootstrap(), &self.url, driver)
            .state(Arc::clone(&self.calls))
            .on(&self.topic, run_steps::<A>)
            .option("foreign_key_wait", "0 s")
            .migrate()
    }

    pub(crate) async fn send(&self, partition: i32, steps: &[&str]) {
        self.kafka.produce(&self.topic, [record(partition, steps)]).await;
    }

    /// Sends records that each insert their number into `applied`.
    pub(crate) async fn send_numbers(&self, partition: i32, numbers: impl IntoIterator<Item = i64>) {
        let records = Vec::from_iter(numbers.into_iter().map(|id| record(partition, &[&apply(id)])));
        self.kafka.produce(&self.topic, records).await;
    }

    pub(crate) async fn applied(&self) -> Vec<i64> {
        self.database.integers("SELECT id FROM applied ORDER BY id").await
    }

    pub(crate) async fn wait_for_applied(&self, numbers: impl IntoIterator<Item = i64>) {
        let expected = Vec::from_iter(numbers);
        eventually_within(TIMEOUT, || self.applied(), |found| *found == expected).await;
    }

    /// Returns the rows of a query, with spaces between their values.
    pub(crate) async fn lines(&self, query: &str) -> Vec<String> {
        let rows = self.session().await.texts(query).await;
        let line = |row: Vec<Option<String>>| {
            Vec::from_iter(row.into_iter().map(|value| value.unwrap_or("NULL".to_owned()))).join(" ")
        };
        rows.into_iter().map(line).collect()
    }

    pub(crate) async fn dead_letters(&self) -> Vec<String> {
        let query = "SELECT record_offset, reason FROM oncesink_dead_letters WHERE status = 'new' ORDER BY 1";
        self.lines(query).await
    }

    pub(crate) async fn session(&self) -> Session {
        Session::open(&self.url).await.unwrap()
    }

    pub(crate) fn calls(&self) -> usize {
        self.calls.load(Ordering::Relaxed)
    }
}

pub(crate) async fn wait_for_problem(health: &Health, text: &str) -> String {
    let problems = || async { health.problems().join("\n") };
    eventually_within(TIMEOUT, problems, |found| found.contains(text)).await
}

pub(crate) async fn in_time<T>(work: impl Future<Output = T>) -> T {
    timeout(TIMEOUT, work).await.expect("an end within the deadline")
}
