//! A contender is the command or one of the controls. All read the same topic, and each has its own tables
//! and consumer group.

use std::fmt;
use std::time::Duration;

use oncesink_test_support::control;
use oncesink_test_support::database::Database;
use oncesink_test_support::driver::{Launcher, Server, migrate, oncesink, sql};
use oncesink_test_support::process::Launch;
use oncesink_test_support::proxy::Proxy;

use crate::accounts::Accounts;
use crate::database::{Dialect, create_tables, dialect_of, url_for};
use crate::orders::{Mode, Orders, TOPIC};
use crate::totals::Totals;

/// How long a dead or frozen member keeps its partitions. It is short, but longer than a busy machine delays
/// a heartbeat.
pub(crate) const SESSION: Duration = Duration::from_secs(3);
/// The number of rows in a transaction. The command uses COPY from 200 rows on.
pub(crate) const ROWS: usize = 250;

/// This lets each writer prefetch a few thousand orders. The writes are throttled, so with a larger buffer, a
/// reassigned partition would wait too long behind the others.
const MEMORY: &str = "18MB";
/// An instance has this many partitions while another one is frozen.
const WRITERS: usize = 3;

/// What all contenders share.
pub(crate) struct Testbed {
    pub(crate) kafka: String,
    pub(crate) server: Server,
    pub(crate) orders: Orders,
    pub(crate) mode: Mode,
}

/// The programs that contend.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Writes the rows, and then commits the offsets to Kafka.
    Naive,
    /// Upserts the offset unconditionally in the transaction of the rows.
    Unfenced,
    /// The command.
    Oncesink,
}

impl Kind {
    /// Prepares an instance of this control.
    pub(crate) fn control(
        self,
        mode: Mode,
        brokers: &str,
        url: &str,
        instance: &str,
        session: Duration,
    ) -> Launch {
        let arguments = control::Arguments {
            kind: self.to_string(),
            brokers: brokers.to_owned(),
            url: url.to_owned(),
            upsert: mode == Mode::Upsert,
            session: session.as_millis() as u64,
            instance: instance.to_owned(),
            rows: ROWS,
            spread: 0,
        };
        arguments.launch().args((mode == Mode::Add).then_some("--sums"))
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Naive => "naive",
            Self::Unfenced => "unfenced",
            Self::Oncesink => "oncesink",
        })
    }
}

/// One contender with its tables.
pub(crate) struct Contender {
    pub(crate) kind: Kind,
    pub(crate) orders: Orders,
    pub(crate) database: Database,
    pub(crate) url: String,
    kafka: String,
    mode: Mode,
}

impl Launcher for &Contender {
    fn launch(&self, name: &str, _: &str, proxy: Option<&Proxy>) -> Launch {
        let url = proxy.map_or(self.url.as_str(), Proxy::url);
        match self.kind {
            Kind::Oncesink => self.command(name, url).arg("run"),
            _ => self.kind.control(self.mode, &self.kafka, url, name, SESSION),
        }
    }
}

impl Contender {
    /// Creates the tables.
    pub(crate) async fn new(testbed: &Testbed, kind: Kind) -> Self {
        let url = url_for(&testbed.server, kind).await;
        let database = Database::connect(&url).await;
        let contender = Self {
            kind,
            orders: testbed.orders,
            database,
            url,
            kafka: testbed.kafka.clone(),
            mode: testbed.mode,
        };
        let dialect = contender.dialect();
        create_tables(&contender.database, testbed.mode).await;
        contender.execute(dialect.throttle).await;
        if kind == Kind::Oncesink {
            migrate(contender.command("", &contender.url)).await;
        } else {
            contender.execute(control::OFFSETS).await;
        }
        contender
    }

    pub(crate) fn dialect(&self) -> &'static Dialect {
        dialect_of(&self.database)
    }

    pub(crate) async fn execute(&self, sql: &str) {
        self.database.execute(sql).await;
    }

    pub(crate) async fn integers(&self, sql: &str) -> Vec<i64> {
        self.database.integers(sql).await
    }

    /// Returns the first value of a query, or 0 if there is none.
    pub(crate) async fn integer(&self, sql: &str) -> i64 {
        self.integers(sql).await.first().copied().unwrap_or(0)
    }

    fn command(&self, instance: &str, url: &str) -> Launch {
        let policy = if self.orders.with_bad() { "dead-letter" } else { "stop" };
        let options = format!(
            "group = 'million'
             memory = {MEMORY:?}
             writers = {WRITERS}
             batch.rows = {ROWS}
             on_bad_record = {policy:?}"
        );
        let session = format!("session.timeout.ms = {}", SESSION.as_millis());
        oncesink(&self.kafka, instance, &session, &self.mode.sink(self.dialect().kind, url, &options))
    }

    /// Returns the number of duplicates so far.
    pub(crate) async fn duplicates(&self) -> i64 {
        match self.mode {
            Mode::Add => Accounts::read(&self.database).await.duplicates(self.orders),
            _ => Totals::read(&self.database, self.orders, self.mode).await.duplicates,
        }
    }

    /// Returns the partitions that this process was the last to claim.
    pub(crate) async fn owned_by(&self, pid: u32) -> Vec<i64> {
        self.integers(&sql::owned_by(TOPIC, pid)).await
    }

    /// Returns whether the successors of a frozen control wait for its row locks. This happens in a table
    /// with a key, because nothing ends the old session. The control still writes duplicates when it resumes.
    pub(crate) async fn wait_for_frozen_rows(&self) -> bool {
        if self.mode == Mode::Insert || self.kind == Kind::Oncesink {
            return false;
        }
        // InnoDB refreshes its list of transactions only after a tenth of a second without reads.
        tokio::time::sleep(Duration::from_millis(150)).await;
        self.integer(self.dialect().waiting).await > 0
    }

    /// Returns the sequence number that follows the last row of each partition.
    pub(crate) async fn written(&self) -> Vec<i64> {
        self.integers(self.dialect().written).await
    }
}
