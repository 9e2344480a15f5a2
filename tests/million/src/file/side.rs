//! Writes the orders to one SQLite file, and kills the process on its way, usually during a transaction.

use std::str::FromStr;
use std::time::Duration;

use oncesink_test_support::database::Database;
use oncesink_test_support::driver::{InstanceGroup, Launcher, faults, migrate, oncesink};
use oncesink_test_support::process::Launch;
use oncesink_test_support::proxy::Proxy;
use oncesink_test_support::sqlite::File;
use oncesink_test_support::{control, eventually_within};
use sqlx::ConnectOptions;
use sqlx::sqlite::{SqliteConnectOptions, SqliteConnection};

use crate::contender::{Kind, ROWS};
use crate::damage::Damage;
use crate::database::create_tables;
use crate::orders::{Mode, Orders, PARTITIONS};
use crate::totals::Totals;

/// Three in four kills hit a transaction.
const KILLS: i64 = 22;
const SESSION: Duration = Duration::from_secs(6);
const POLL_INTERVAL: Duration = Duration::from_millis(3);
/// The deadline for the rows that remain after the last kill.
const FINISH: Duration = Duration::from_secs(120);

/// The command or the control, with its file.
pub(crate) struct Side {
    kind: Kind,
    orders: Orders,
    mode: Mode,
    brokers: String,
    database: Database,
    file: File,
}

impl Launcher for &Side {
    fn launch(&self, name: &str, _: &str, _: Option<&Proxy>) -> Launch {
        match self.kind {
            Kind::Oncesink => self.command(name).args(["run", "--until-end"]),
            _ => self.kind.control(self.mode, &self.brokers, &self.url(), name, SESSION),
        }
    }
}

impl Side {
    pub(crate) async fn new(brokers: &str, orders: Orders, mode: Mode, kind: Kind) -> Self {
        let file = File::new("million");
        let database = Database::connect(&file.url()).await;
        database.execute("PRAGMA journal_mode = WAL").await;
        create_tables(&database, mode).await;
        let side = Self { kind, orders, mode, brokers: brokers.to_owned(), database, file };
        if kind == Kind::Oncesink {
            migrate(side.command("")).await;
        } else {
            side.database.execute(control::OFFSETS).await;
        }
        side
    }

    pub(crate) fn url(&self) -> String {
        self.file.url()
    }

    fn command(&self, name: &str) -> Launch {
        let session = format!("session.timeout.ms = {}", SESSION.as_millis());
        let sink = self.mode.sink("sqlite", &self.url(), &format!("group = 'million'\nbatch.rows = {ROWS}"));
        oncesink(&self.brokers, name, &session, &sink)
    }

    /// Kills the process repeatedly, and then lets it write the remaining rows.
    pub(crate) async fn inflict(&self) -> Damage {
        let mut damage = Damage::default();
        let options = SqliteConnectOptions::from_str(&self.url()).expect("a valid URL");
        let mut probe = options.busy_timeout(Duration::ZERO).connect().await.expect("opening the file");
        // A static member gets its partitions back at once.
        let mut group = InstanceGroup::new(self, &["a"]);
        // The last fifth of the rows is written after the kills.
        let step = self.orders.total_good() * 4 / 5 / KILLS;
        for kill in 0..KILLS {
            // The steps vary, so that the kills do not always coincide with the end of a fetch.
            let target = self.rows().await + step * (80 + kill * 37 % 40) / 100;
            let is_reached = async || self.rows().await >= target;
            group
                .require(group.until(&format!("{target} rows are written"), POLL_INTERVAL, is_reached).await);
            let in_transaction = kill % 4 > 0;
            if in_transaction {
                let is_writing = async || is_locked(&mut probe).await;
                group.require(faults::freeze_in_transaction(group.process(0), is_writing).await);
            }
            group.kill_and_restart(0);
            damage.killed(in_transaction);
        }
        if self.kind == Kind::Oncesink {
            assert_eq!(group.process(0).wait_exit(FINISH).await, 0, "{}", group.process(0).text());
        } else {
            // The control does not stop at the end of the topic.
            let ends = Vec::from_iter((0..PARTITIONS).map(|partition| self.orders.end(partition)));
            let written = "SELECT max(seq) + 1 FROM orders GROUP BY partition_id ORDER BY partition_id";
            eventually_within(FINISH, || self.database.integers(written), |written| *written == ends).await;
        }
        damage
    }

    /// Returns the number of orders that have been written.
    async fn rows(&self) -> i64 {
        let query = match self.mode {
            Mode::Add => "SELECT sum(times) FROM orders",
            // Nothing is deleted, so the last row id is the number of rows.
            _ => "SELECT max(rowid) FROM orders",
        };
        self.database.integers(query).await[0]
    }

    /// Compares the table with the orders.
    pub(crate) async fn totals(&self) -> Totals {
        Totals::read(&self.database, self.orders, self.mode).await
    }

    /// Copies the database to a file that outlives the run, and returns its path.
    pub(crate) async fn keep(&self) -> String {
        let path = std::env::temp_dir().join(format!("oncesink-million-{}.db", std::process::id()));
        let path = path.display().to_string();
        self.database.execute(&format!("VACUUM INTO '{}'", path.replace('\'', "''"))).await;
        path
    }
}

/// Returns whether another connection holds the write lock. The probe must have no busy timeout.
async fn is_locked(probe: &mut SqliteConnection) -> bool {
    const SQLITE_BUSY: i32 = 5;
    let Err(error) = sqlx::raw_sql("BEGIN IMMEDIATE; ROLLBACK").execute(probe).await else { return false };
    let code = error.as_database_error().and_then(|error| error.code()?.parse::<i32>().ok());
    assert_eq!(code.map(|extended| extended & 0xff), Some(SQLITE_BUSY), "{error}");
    // The extended codes mean a recovery or a commit that has just happened.
    code == Some(SQLITE_BUSY)
}
