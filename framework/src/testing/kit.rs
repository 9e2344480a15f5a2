//! The builder, and the run of all scenarios.

use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::panic::AssertUnwindSafe;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use oncesink_engine::Sink;
use oncesink_engine::schemas::Schemas;
use oncesink_engine::store::Store;

use super::conformance;
use super::message::Message;
use super::report::{Finding, Line, Report, Verdict};
use super::scenario::Scenario;
use super::subject::{Material, Subject};
use super::target::{SqlTarget, Target};

/// Beyond the 65,535 parameters of Postgres and MySQL and the 32,766 of SQLite, with one a record.
const LARGE: usize = 70_000;
/// A frozen owner is taken over within this time: the lock timeout of a claim and what it takes to end a session, many times over.
const TAKEN_OVER: Duration = Duration::from_secs(30);
/// Where it is declared that none is, this is long enough to see it.
const NOT_TAKEN_OVER: Duration = Duration::from_secs(3);
/// A scenario that takes longer hangs.
const LONGEST: Duration = Duration::from_secs(300);

/// Runs every scenario against one connector on a target of its own; see the [module](super).
pub struct Kit<T: Target> {
    target: T,
    material: Material,
    differs: BTreeMap<Scenario, String>,
    only: Option<Vec<Scenario>>,
}

impl<T: Target> Kit<T> {
    /// For a store of one's own.
    pub fn of(target: T) -> Self {
        let material = Material {
            topic: "kit".into(),
            config: String::new(),
            schemas: Schemas::default(),
            make: None,
            again: None,
            bad: None,
            extremes: Vec::new(),
            large: LARGE,
            taken_over: TAKEN_OVER,
        };
        Self { target, material, differs: BTreeMap::new(), only: None }
    }

    /// The connector's own keys, as they stand in `[sinks.<name>.target]` beside the connection, in TOML; `[table]` and `[tables."topic"]` too where it reads
    /// them. Nothing by default.
    #[must_use]
    pub fn config(mut self, toml: &str) -> Self {
        toml.clone_into(&mut self.material.config);
        self
    }

    /// The schemas that the records name, as [`Schemas::fixed`]: the kit asks no registry.
    #[must_use]
    pub fn schemas(mut self, schemas: Schemas) -> Self {
        self.material.schemas = schemas;
        self
    }

    /// The topic's name; `kit` by default.
    #[must_use]
    pub fn topic(mut self, topic: &str) -> Self {
        self.material.topic = topic.into();
        self.target.set_topic(topic);
        self
    }

    /// The `n`th good record. Two of different `n` must be different rows, or change different rows; the same `n` gives the same record. `{"n":0}`, `{"n":1}` and so
    /// on by default.
    #[must_use]
    pub fn records<M: Into<Message>>(mut self, make: impl Fn(u64) -> M + Send + Sync + 'static) -> Self {
        self.material.make = Some(Box::new(move |n| make(n).into()));
        self
    }

    /// Another record of the same key as the `n`th; the very same record by default.
    #[must_use]
    pub fn again<M: Into<Message>>(mut self, make: impl Fn(u64) -> M + Send + Sync + 'static) -> Self {
        self.material.again = Some(Box::new(move |n| make(n).into()));
        self
    }

    /// A record that can never become a row; by default the `n`th record's key with a value that is neither JSON nor UTF-8.
    #[must_use]
    pub fn bad<M: Into<Message>>(mut self, make: impl Fn(u64) -> M + Send + Sync + 'static) -> Self {
        self.material.bad = Some(Box::new(move |n| make(n).into()));
        self
    }

    /// Records at the ends of what the target holds, each with its row as [`Target::rows`] tells it (on Postgres `row_to_json`; on SQLite and MySQL the values with `, ` between,
    /// numbers plain, texts as Rust quotes them, other bytes as `x'00ff'`, `NULL`), or none where the record is bad. Beside them the kit stretches the numbers and texts of a record that is a
    /// JSON object.
    #[must_use]
    pub fn extremes<M: Into<Message>>(
        mut self,
        records: impl IntoIterator<Item = (M, Option<&'static str>)>,
    ) -> Self {
        let given = records.into_iter().map(|(message, row)| (message.into(), row.map(ToOwned::to_owned)));
        self.material.extremes.extend(given);
        self
    }

    /// Records of the batch at the limit, 70,000 by default: beyond what one statement takes.
    #[must_use]
    pub fn large(mut self, records: usize) -> Self {
        self.material.large = records;
        self
    }

    /// Says that a scenario must differ here, and why. It is run all the same, and must not pass: what needs no declaration must not have one.
    #[must_use]
    pub fn differs(mut self, scenario: Scenario, why: &str) -> Self {
        self.differs.insert(scenario, why.to_owned());
        if scenario == Scenario::FrozenOwner {
            self.material.taken_over = NOT_TAKEN_OVER;
        }
        self
    }

    /// Runs these scenarios only, while a connector is being written; the report says that others were left out.
    #[must_use]
    pub fn only(mut self, scenarios: &[Scenario]) -> Self {
        self.only = Some(scenarios.to_vec());
        self
    }

    /// The connector on this target, for the functions of [`conformance`].
    pub fn subject<K: Sink<T::Store>>(self) -> Subject<T, K> {
        Subject { target: self.target, material: self.material, sink: PhantomData }
    }

    /// Runs the scenarios, one after the other, and removes what was made. Must run on tokio.
    pub async fn run<S: Store, K: Sink<S>>(self) -> Report
    where
        T: Target<Store = S>,
    {
        let Self { target, material, differs, only } = self;
        let mut subject: Subject<T, K> = Subject { target, material, sink: PhantomData };
        let mut lines = Vec::new();
        let not_begun = subject.ready().await.err().map(|failure| failure.to_string());
        let wanted = |scenario: &Scenario| only.as_ref().is_none_or(|only| only.contains(scenario));
        let asked = Scenario::ALL.into_iter().filter(|scenario| not_begun.is_none() && wanted(scenario));
        for scenario in asked {
            let began = Instant::now();
            let found = guarded(scenario, &mut subject).await;
            let verdict = match (found, differs.get(&scenario)) {
                (Ok(()), None) => Verdict::Passed,
                (Err(finding), None) => Verdict::Failed(finding),
                (Ok(()), Some(why)) => Verdict::Needless { why: why.clone() },
                (Err(finding), Some(why)) => Verdict::Declared { why: why.clone(), finding },
            };
            lines.push(Line { scenario, verdict, took: began.elapsed() });
        }
        let left_behind = subject.target.remove().await.err().map(|failure| failure.to_string());
        Report { kind: K::KIND, not_begun, left_out: Scenario::ALL.len() - lines.len(), lines, left_behind }
    }
}

/// A scenario that panics or hangs has failed, and the next one runs.
async fn guarded<T: Target, K: Sink<T::Store>>(
    scenario: Scenario,
    subject: &mut Subject<T, K>,
) -> Result<(), Finding> {
    let run = AssertUnwindSafe(conformance::run(scenario, subject)).catch_unwind();
    match tokio::time::timeout(LONGEST, run).await {
        Ok(Ok(found)) => found,
        Ok(Err(panic)) => {
            let text = panic.downcast_ref::<String>().map(String::as_str);
            let text = text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("no message");
            Err(Finding::new("no panic", format!("a panic: {text}")))
        }
        Err(_) => Err(Finding::new(format!("an end within {} s", LONGEST.as_secs()), "none")),
    }
}

impl<T: SqlTarget> Kit<T> {
    /// Statements that make the tables that the connector writes to, run in every fresh target.
    #[must_use]
    pub fn schema(mut self, sql: &str) -> Self {
        self.target.set_schema(sql);
        self
    }

    /// The query that reads back everything that the connector writes, without columns that differ from run to run.
    #[must_use]
    pub fn rows(mut self, query: &str) -> Self {
        self.target.set_rows(query);
        self
    }

    /// Where the server is; for SQLite a folder for the files, `sqlite:folder`.
    #[must_use]
    pub fn url(mut self, url: &str) -> Self {
        self.target.set_url(url);
        self
    }
}

#[cfg(feature = "mysql")]
impl Kit<super::MysqlTarget> {
    /// On MySQL or MariaDB: the server of [`url`](Kit::url), or of the variable `ONCESINK_TEST_MYSQL`, `mysql://user@host`. The account must be allowed to create databases there.
    pub fn mysql() -> Self {
        crate::mysql::know_errors();
        Self::of(super::MysqlTarget::default())
    }
}

#[cfg(feature = "postgres")]
impl Kit<super::PostgresTarget> {
    /// On Postgres: the server of [`url`](Kit::url), or of the variable `ONCESINK_TEST_POSTGRES`, `postgres://user@host/database`. The role must be allowed to create schemas there.
    pub fn postgres() -> Self {
        crate::postgres::know_errors();
        Self::of(super::PostgresTarget::default())
    }
}

#[cfg(feature = "sqlite")]
impl Kit<super::SqliteTarget> {
    /// On SQLite: files in the system's folder for temporary ones, unless [`url`](Kit::url) names another. A frozen owner is declared to differ: one process has a file.
    pub fn sqlite() -> Self {
        crate::sqlite::know_errors();
        Self::of(super::SqliteTarget::default()).differs(
            Scenario::FrozenOwner,
            "one process has a file: a frozen one is named, and waited for until it ends",
        )
    }
}

impl Kit<super::KafkaTarget> {
    /// On Kafka: the cluster of [`brokers`](Kit::brokers), or of the variable `ONCESINK_TEST_KAFKA`. The kit creates its topics there and deletes them; the one
    /// that is read has a name of its own, unless [`topic`](Kit::topic) gives it one.
    pub fn kafka() -> Self {
        Self::of(super::KafkaTarget::new()).topic(&super::target::unique())
    }

    /// Where the cluster is: `host:port`.
    #[must_use]
    pub fn brokers(mut self, brokers: &str) -> Self {
        self.target.brokers = Some(brokers.to_owned());
        self
    }

    /// A topic that the connector writes to, which must not exist; `${topic}` stands for the one that is read.
    #[must_use]
    pub fn output(mut self, topic: &str) -> Self {
        self.target.outputs.push(topic.to_owned());
        self
    }
}
