//! End to end into the other databases: the released command on a topic that is full already, against the loader that comes with the database, by rows a second.

mod mysql;
mod sqlite;

pub(crate) use mysql::SETTINGS as MYSQL_SETTINGS;

use std::path::Path;

use oncesink_test_support::kafka::{KafkaCluster, Record};
use serde::Deserialize;
use serde_json::value::RawValue;

use crate::data;
use crate::report::{Figure, median, most, span};
use crate::timed::{self, Run};

const PARTITIONS: i32 = 6;
/// Records that are made at once.
const PRODUCE_CHUNK: u64 = 50_000;

/// How rows are written, and by hand loaded: into a table without a key, or into one whose keys are all new.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    Insert,
    Upsert,
}

impl Mode {
    /// The command's keys for it.
    fn keys(self) -> &'static str {
        match self {
            Self::Insert => "",
            Self::Upsert => {
                "mode = \"upsert\"\nkey = [\"order_id\"]\nkey_from = \"value\"\ndelete = \"none\"\n"
            }
        }
    }
}

/// A database of our own, as both sides use it.
pub(crate) trait Target {
    /// An empty table and our own tables, with nothing left to do of the side before.
    async fn fresh(&mut self, mode: Mode);

    /// `[sinks.orders.target]`, in one line.
    fn section(&self) -> String;

    /// Prepares the loader's files.
    fn lay_out(&mut self, folder: &Path, rows: u64);

    /// Loads all rows by the database's own loader; seconds.
    async fn load(&mut self) -> f64;

    /// The sum of the stored offsets of a group.
    async fn stored(&mut self, group: &str) -> i64;

    /// Different orders in the table, and rows.
    async fn counted(&mut self) -> (i64, i64);
}

/// What is measured: one side by the command, the other mostly by hand.
pub(crate) struct Asked {
    pub(crate) name: &'static str,
    mode: Mode,
    writers: usize,
    against: Against,
    target: &'static str,
}

/// The other side.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Against {
    /// The sqlite3 shell.
    Import,
    /// The mariadb client.
    LoadData,
    /// The command with one writer, into MySQL.
    OneWriter,
}

impl Against {
    fn words(self) -> &'static str {
        match self {
            Self::Import => "the sqlite3 shell's .import of the same rows into the same table (rows/s)",
            Self::LoadData => {
                "LOAD DATA LOCAL of the same rows into the same table, in transactions of 10,000 (rows/s)"
            }
            Self::OneWriter => "the command with one writer, into the same table of MySQL (rows/s)",
        }
    }
}

/// In the order in which they are measured.
pub(crate) const ASKED: [Asked; 5] = [
    asked("mysql_insert", Mode::Insert, 1, Against::LoadData, ">= 1.0"),
    asked("mysql_upsert_new", Mode::Upsert, 1, Against::LoadData, ">= 1.0"),
    asked("mysql_two_writers", Mode::Insert, 2, Against::OneWriter, ">= 1.5"),
    asked("sqlite_insert", Mode::Insert, 1, Against::Import, ">= 1.0"),
    asked("sqlite_upsert_new", Mode::Upsert, 1, Against::Import, ">= 1.0"),
];

const fn asked(
    name: &'static str,
    mode: Mode,
    writers: usize,
    against: Against,
    target: &'static str,
) -> Asked {
    Asked { name, mode, writers, against, target }
}

/// A topic of orders.
pub(crate) struct Topic<'k> {
    kafka: &'k KafkaCluster,
    name: String,
    rows: u64,
}

impl<'k> Topic<'k> {
    pub(crate) async fn new(kafka: &'k KafkaCluster, rows: u64) -> Self {
        let name = kafka.topic("bench_loads", PARTITIONS).await;
        let mut first = 0;
        while first < rows {
            let last = rows.min(first + PRODUCE_CHUNK);
            let records =
                (first..last).map(|n| Record::to((n % PARTITIONS as u64) as i32).value(data::order(n)));
            kafka.produce(&name, records).await;
            first = last;
        }
        Self { kafka, name, rows }
    }

    /// One figure, on a server or file of its own.
    pub(crate) async fn measure(&self, asked: &Asked, rounds: usize) -> Figure {
        match asked.against {
            Against::Import => self.compare(&mut sqlite::Sqlite::new(), asked, rounds).await,
            _ => self.compare(&mut mysql::Mysql::new().await, asked, rounds).await,
        }
    }

    /// Takes turns: the loader, the command; a round gives one ratio.
    async fn compare<T: Target>(&self, target: &mut T, asked: &Asked, rounds: usize) -> Figure {
        eprintln!("{}: {} records in {PARTITIONS} partitions ...", asked.name, self.rows);
        let folder = tempfile::tempdir().expect("a folder");
        target.lay_out(folder.path(), self.rows);
        // Warms both up.
        self.other(target, asked, 0).await;
        self.run(target, asked, asked.writers, 0).await;
        let (mut others, mut runs) = (Vec::new(), Vec::new());
        for round in 1..=rounds {
            let loaded = self.other(target, asked, round).await;
            let run = self.run(target, asked, asked.writers, round).await;
            eprintln!(
                "round {round}: other side {loaded:.0} rows/s; {:.0}, {:.2} µs",
                run.rows_per_second, run.cpu
            );
            others.push(loaded);
            runs.push(run);
        }
        let all = |of: fn(&Run) -> f64| runs.iter().map(of).collect::<Vec<_>>();
        let note = format!(
            "{} rows/s, other side {} rows/s; {} writer{}; CPU of the process {:.2} µs a row; peak memory {:.0} MB",
            span(&all(|run| run.rows_per_second)),
            span(&others),
            asked.writers,
            if asked.writers == 1 { "" } else { "s" },
            median(&all(|run| run.cpu)),
            most(&all(|run| run.peak_mb)),
        );
        let ratios = runs.iter().zip(&others).map(|(run, other)| run.rows_per_second / other).collect();
        Figure {
            name: asked.name,
            against: asked.against.words(),
            ratios,
            target: asked.target,
            base: false,
            note,
        }
    }

    /// Rows a second of the other side.
    async fn other<T: Target>(&self, target: &mut T, asked: &Asked, round: usize) -> f64 {
        match asked.against {
            Against::OneWriter => self.run(target, asked, 1, round).await.rows_per_second,
            _ => self.load(target, asked).await,
        }
    }

    async fn load<T: Target>(&self, target: &mut T, asked: &Asked) -> f64 {
        target.fresh(asked.mode).await;
        let seconds = target.load().await;
        let rows = self.rows as i64;
        assert_eq!(target.counted().await, (rows, rows));
        self.rows as f64 / seconds
    }

    async fn run<T: Target>(&self, target: &mut T, asked: &Asked, writers: usize, round: usize) -> Run {
        target.fresh(asked.mode).await;
        let group = format!("bench-{}-{writers}-{round}", asked.name);
        let config = self.config(target, asked.mode, writers, &group);
        let run = timed::run(&config, self.rows, async || target.stored(&group).await).await;
        let rows = self.rows as i64;
        assert_eq!(target.counted().await, (rows, rows));
        run
    }

    /// The defaults, but for the number of writers.
    fn config<T: Target>(&self, target: &T, mode: Mode, writers: usize, group: &str) -> String {
        format!(
            "[kafka]\nbrokers = \"{}\"\n\n[http]\nlisten = \"127.0.0.1:0\"\n\n[sinks.orders]\ntopics = [\"{}\"]\ngroup = \"{group}\"\nwriters = {}\ntarget = {{ {} }}\n\n\
             [sinks.orders.table]\ntable = \"orders\"\n{}",
            self.kafka.bootstrap(),
            self.name,
            writers,
            target.section(),
            mode.keys(),
        )
    }
}

/// A record's value, as the loaders' files have it.
#[derive(Deserialize)]
struct Order<'o> {
    order_id: &'o str,
    customer_id: i64,
    #[serde(borrow)]
    amount: &'o RawValue,
    status: &'o str,
    #[serde(borrow)]
    payload: &'o RawValue,
    created_at: &'o str,
}

/// The n-th order as a line of comma-separated values; `time` puts the time into the database's form.
fn csv(n: u64, time: impl Fn(&str) -> String) -> String {
    let json = data::order(n);
    let order: Order<'_> = serde_json::from_str(&json).expect("an order");
    let payload = order.payload.get().replace('"', "\"\"");
    format!(
        "{},{},{},{},\"{payload}\",{}\n",
        order.order_id,
        order.customer_id,
        order.amount,
        order.status,
        time(order.created_at)
    )
}
