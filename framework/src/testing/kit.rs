//! The [`Kit`] builder, which configures and runs the scenarios.

use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use oncesink_engine::schemas::Schemas;
use oncesink_engine::store::Store;
use oncesink_engine::{ConfigSource, Sink};

use super::conformance;
use super::message::TestRecord;
use super::report::{Report, ReportLine, ScenarioFailure, ScenarioResult};
use super::scenario::Scenario;
use super::subject::{ConnectorUnderTest, KitInputs, read_config};
use super::target::{SqlTarget, Target};

/// The default name of the topic.
const TOPIC: &str = "kit";
/// The default size of the largest batch. Even with one parameter for each record, it exceeds the limit of
/// 65,535 parameters in Postgres and MySQL, and that of 32,766 in SQLite.
const LARGE_BATCH_RECORDS: usize = 70_000;
/// The time allowed for taking over from a frozen owner. It is many times the lock timeout of a claim plus
/// the time needed to end a session.
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(30);
/// The shorter wait that is used when the author has declared that a frozen owner cannot be taken over.
const DECLARED_TAKEOVER_TIMEOUT: Duration = Duration::from_secs(3);
/// A scenario that takes longer than this is considered to hang.
const SCENARIO_TIMEOUT: Duration = Duration::from_secs(300);

/// Runs the conformance scenarios against one connector on a temporary target. See the [module
/// documentation](super) for an example.
pub struct Kit<T: Target> {
    target: T,
    inputs: KitInputs,
    differs: BTreeMap<Scenario, String>,
    only: Option<Vec<Scenario>>,
}

impl<T: Target> Kit<T> {
    /// Creates a kit for the target of a custom store.
    pub fn of(target: T) -> Self {
        let inputs = KitInputs {
            topic: TOPIC.into(),
            config: String::new(),
            schemas: Schemas::default(),
            make: None,
            again: None,
            bad: None,
            extremes: Vec::new(),
            large: LARGE_BATCH_RECORDS,
            checks_tables: true,
            takeover_timeout: TAKEOVER_TIMEOUT,
        };
        Self { target, inputs, differs: BTreeMap::new(), only: None }
    }

    /// Sets the connector's own options as TOML, as they would appear in `[sinks.<name>.target]` without the
    /// connection settings. Include `[table]` and `[tables."topic"]` if the connector reads them. The default
    /// is empty.
    #[must_use]
    pub fn config(mut self, toml: &str) -> Self {
        toml.clone_into(&mut self.inputs.config);
        self
    }

    /// Sets the schemas that the records refer to. Build them with [`Schemas::fixed`], because the kit does
    /// not contact a schema registry.
    #[must_use]
    pub fn schemas(mut self, schemas: Schemas) -> Self {
        self.inputs.schemas = schemas;
        self
    }

    /// Sets the name of the topic. The default is `kit`.
    #[must_use]
    pub fn topic(mut self, topic: &str) -> Self {
        self.inputs.topic = topic.into();
        self.target.set_topic(topic);
        self
    }

    /// Sets the function that makes the `n`th valid record. Records with different `n` must insert or change
    /// different rows, and the same `n` must give the same record. The default is `{"n":0}`, `{"n":1}` and so
    /// on.
    #[must_use]
    pub fn records<M: Into<TestRecord>>(mut self, make: impl Fn(u64) -> M + Send + Sync + 'static) -> Self {
        self.inputs.make = Some(Box::new(move |n| make(n).into()));
        self
    }

    /// Sets the function that makes another record with the same key as the `n`th. By default, the `n`th
    /// record itself is repeated.
    #[must_use]
    pub fn again<M: Into<TestRecord>>(mut self, make: impl Fn(u64) -> M + Send + Sync + 'static) -> Self {
        self.inputs.again = Some(Box::new(move |n| make(n).into()));
        self
    }

    /// Sets the function that makes a record that the connector must reject. The default has the key of the
    /// `n`th record and a value that is neither JSON nor UTF-8.
    #[must_use]
    pub fn bad<M: Into<TestRecord>>(mut self, make: impl Fn(u64) -> M + Send + Sync + 'static) -> Self {
        self.inputs.bad = Some(Box::new(move |n| make(n).into()));
        self
    }

    /// Adds records with values at the limits of what the target can store. Pair each with its expected row
    /// in the format of [`Target::rows`], or with `None` if it must be rejected.
    ///
    /// On Postgres, the format is that of `row_to_json`. On SQLite and MySQL, the values are joined with
    /// `, `. Numbers are plain, text is quoted as in Rust, binary data looks like `x'00ff'`, and null is
    /// `NULL`.
    ///
    /// If the records are JSON objects, the kit also generates extreme numbers and strings by itself.
    #[must_use]
    pub fn extremes<M: Into<TestRecord>>(
        mut self,
        records: impl IntoIterator<Item = (M, Option<&'static str>)>,
    ) -> Self {
        let given = records.into_iter().map(|(message, row)| (message.into(), row.map(ToOwned::to_owned)));
        self.inputs.extremes.extend(given);
        self
    }

    /// Sets the number of records in the largest batch, which should be too many for one statement. The
    /// default is 70,000.
    #[must_use]
    pub fn large(mut self, records: usize) -> Self {
        self.inputs.large = records;
        self
    }

    /// Declares that a scenario is expected to fail for this connector, and why. The scenario still runs. If
    /// it passes, the unnecessary declaration counts as a failure.
    #[must_use]
    pub fn differs(mut self, scenario: Scenario, why: &str) -> Self {
        self.differs.insert(scenario, why.to_owned());
        if scenario == Scenario::FrozenOwner {
            self.inputs.takeover_timeout = DECLARED_TAKEOVER_TIMEOUT;
        }
        self
    }

    /// Runs only these scenarios, which is useful during development. The report notes that the others were
    /// left out.
    #[must_use]
    pub fn only(mut self, scenarios: &[Scenario]) -> Self {
        self.only = Some(scenarios.to_vec());
        self
    }

    /// Combines the connector and the target into a [`ConnectorUnderTest`] for the functions in
    /// [`conformance`].
    pub fn subject<K: Sink<T::Store>>(self) -> ConnectorUnderTest<T, K> {
        ConnectorUnderTest { config: self.config_source(), target: self.target, inputs: self.inputs }
    }

    fn config_source<C: serde::de::DeserializeOwned>(&self) -> ConfigSource<C> {
        let text = self.inputs.config.clone();
        Arc::new(move || read_config(&text))
    }

    /// Runs the scenarios in order, and then removes the temporary targets. Requires a tokio runtime.
    pub async fn run<S: Store, K: Sink<S>>(self) -> Report
    where
        T: Target<Store = S>,
    {
        let config = self.config_source();
        self.run_with::<K>(config).await
    }

    /// Runs the scenarios on the handlers of a consumer. The kit uses its own temporary database instead of
    /// the consumer's, and the consumer's first topic unless [`topic`](Kit::topic) names another.
    #[cfg(any(feature = "mysql", feature = "postgres", feature = "sqlite"))]
    pub async fn run_consumer<S: Send + Sync + 'static>(
        mut self,
        consumer: &crate::handler::Consumer<T::Store, S>,
    ) -> Report
    where
        T::Store: crate::handler::HandlerDatabase,
    {
        let defaults = consumer.kit_defaults();
        let topic = defaults.topic;
        let batch_rows = defaults.batch_rows;
        if let Some(topic) = topic.filter(|_| *self.inputs.topic == *TOPIC) {
            self = self.topic(topic);
        }
        self.inputs.large = self.inputs.large.min(batch_rows.unwrap_or(usize::MAX));
        self.inputs.checks_tables = false;
        self.run_with::<crate::internal::HandlerSink<T::Store>>(consumer.handlers()).await
    }

    async fn run_with<K: Sink<T::Store>>(self, config: ConfigSource<K::Config>) -> Report {
        let Self { target, inputs, differs, only } = self;
        let mut subject: ConnectorUnderTest<T, K> = ConnectorUnderTest { target, inputs, config };
        let mut lines = Vec::new();
        let not_begun = subject.ready().await.err().map(|failure| failure.to_string());
        let wanted = |scenario: &Scenario| only.as_ref().is_none_or(|only| only.contains(scenario));
        let asked = Scenario::ALL.into_iter().filter(|scenario| not_begun.is_none() && wanted(scenario));
        for scenario in asked {
            let began = Instant::now();
            let found = run_isolated(scenario, &mut subject).await;
            let verdict = match (found, differs.get(&scenario)) {
                (Ok(()), None) => ScenarioResult::Passed,
                (Err(finding), None) => ScenarioResult::Failed(finding),
                (Ok(()), Some(why)) => ScenarioResult::Needless { why: why.clone() },
                (Err(finding), Some(why)) => ScenarioResult::Declared { why: why.clone(), finding },
            };
            lines.push(ReportLine { scenario, verdict, took: began.elapsed() });
        }
        let left_behind = subject.target.remove().await.err().map(|failure| failure.to_string());
        Report { kind: K::KIND, not_begun, left_out: Scenario::ALL.len() - lines.len(), lines, left_behind }
    }
}

/// Runs a scenario and turns a panic or a timeout into a failure, so that the next scenario still runs.
async fn run_isolated<T: Target, K: Sink<T::Store>>(
    scenario: Scenario,
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    let run = AssertUnwindSafe(conformance::run(scenario, subject)).catch_unwind();
    match tokio::time::timeout(SCENARIO_TIMEOUT, run).await {
        Ok(Ok(found)) => found,
        Ok(Err(panic)) => {
            let text = panic.downcast_ref::<String>().map(String::as_str);
            let text = text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("no message");
            Err(ScenarioFailure::new("no panic", format!("a panic: {text}")))
        }
        Err(_) => Err(ScenarioFailure::new(
            format!("the scenario to end within {} s", SCENARIO_TIMEOUT.as_secs()),
            "none",
        )),
    }
}

impl<T: SqlTarget> Kit<T> {
    /// Sets the statements that create the connector's tables. They run in every fresh target.
    #[must_use]
    pub fn schema(mut self, sql: &str) -> Self {
        self.target.set_schema(sql);
        self
    }

    /// Sets the query that reads back everything that the connector writes. Leave out columns whose values
    /// differ between runs.
    #[must_use]
    pub fn rows(mut self, query: &str) -> Self {
        self.target.set_rows(query);
        self
    }

    /// Sets the URL of the server. For SQLite, give a directory for the database files as `sqlite:folder`.
    #[must_use]
    pub fn url(mut self, url: &str) -> Self {
        self.target.set_url(url);
        self
    }
}

#[cfg(any(feature = "mysql", feature = "postgres"))]
impl<T: super::target::ServerTarget> Kit<T> {
    /// Prepares the kit for a consumer that uses the application's driver. `connect` receives the URL of a
    /// temporary database, and returns a driver with a new pool for it. The consumer's own driver is not used.
    pub fn driver<D, Connecting, E>(
        self,
        connect: impl Fn(String) -> Connecting + Send + Sync + 'static,
    ) -> Kit<super::DriverTarget<T, D>>
    where
        D: crate::handler::driver::Driver<Database = T::Store>,
        Connecting: Future<Output = Result<D, E>> + Send + 'static,
        E: Into<crate::handler::driver::BoxError>,
    {
        let Self { target, inputs, differs, only } = self;
        let connect = Box::new(move |url| connect(url).map(|driver| driver.map_err(Into::into)).boxed());
        Kit { target: super::DriverTarget { inner: target, connect }, inputs, differs, only }
    }
}

#[cfg(feature = "mysql")]
impl Kit<super::MysqlTarget> {
    /// Creates a kit for MySQL or MariaDB. Set the server with [`url`](Kit::url) or the environment variable
    /// `ONCESINK_TEST_MYSQL`, as in `mysql://user@host`. The account must be allowed to create databases.
    pub fn mysql() -> Self {
        crate::internal::mysql::register_error_classifier();
        Self::of(super::MysqlTarget::default())
    }
}

#[cfg(feature = "postgres")]
impl Kit<super::PostgresTarget> {
    /// Creates a kit for Postgres. Set the server with [`url`](Kit::url) or the environment variable
    /// `ONCESINK_TEST_POSTGRES`, as in `postgres://user@host/database`. The role must be allowed to create
    /// schemas.
    pub fn postgres() -> Self {
        crate::internal::postgres::register_error_classifier();
        Self::of(super::PostgresTarget::default())
    }
}

#[cfg(feature = "sqlite")]
impl Kit<super::SqliteTarget> {
    /// Creates a kit for SQLite. Its files go to the system's temporary directory unless [`url`](Kit::url)
    /// names another. [`Scenario::FrozenOwner`] is declared to differ, because only one process at a time can
    /// own a database file.
    pub fn sqlite() -> Self {
        crate::internal::sqlite::register_error_classifier();
        Self::of(super::SqliteTarget::default()).differs(
            Scenario::FrozenOwner,
            "only one process can write to a SQLite file, so oncesink names a frozen process and waits \
             until it ends",
        )
    }
}

impl<F: super::EntryFixture> Kit<super::EntryKitTarget<F>> {
    /// Creates a kit for an [`EntryTarget`](crate::entries::EntryTarget). Before the scenarios, it also tests
    /// the contract of that trait.
    pub fn entries(fixture: F) -> Self {
        Self::of(super::EntryKitTarget::new(fixture))
    }
}

impl Kit<super::KafkaTarget> {
    /// Creates a kit for a Kafka target. Set the cluster with [`brokers`](Kit::brokers) or the environment
    /// variable `ONCESINK_TEST_KAFKA`. The kit creates and deletes its own topics. The input topic gets a
    /// unique name unless [`topic`](Kit::topic) sets one.
    pub fn kafka() -> Self {
        Self::of(super::KafkaTarget::new()).topic(&super::target::unique_name())
    }

    /// Sets the bootstrap servers, as `host:port`.
    #[must_use]
    pub fn brokers(mut self, brokers: &str) -> Self {
        self.target.brokers = Some(brokers.to_owned());
        self
    }

    /// Adds a topic that the connector writes to. It must not exist yet. `${topic}` is replaced by the name
    /// of the input topic.
    #[must_use]
    pub fn output(mut self, topic: &str) -> Self {
        self.target.outputs.push(topic.to_owned());
        self
    }
}
