//! Measures the rows per second with which the command loads a full topic into MySQL or SQLite. The baseline
//! is the database's own bulk loader.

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
/// The number of records that are generated at a time.
const PRODUCE_CHUNK: u64 = 50_000;

/// Whether rows are inserted into a table without a key, or upserted with keys that are all new.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    Insert,
    Upsert,
}

impl Mode {
    /// Returns the mapping options for this mode.
    fn options(self) -> &'static str {
        match self {
            Self::Insert => "",
            Self::Upsert => {
                "mode = \"upsert\"\nkey = [\"order_id\"]\nkey_from = \"value\"\ndelete = \"none\"\n"
            }
        }
    }
}

/// A dedicated database that both sides write to.
pub(crate) trait Target {
    /// Recreates the database with an empty table, so that the previous run leaves no work behind.
    async fn reset(&mut self, mode: Mode);

    /// Returns the options of `[sinks.orders.target]` on one line.
    fn section(&self) -> String;

    /// Prepares the loader's files.
    fn write_files(&mut self, folder: &Path, rows: u64);

    /// Loads all rows with the database's own loader, and returns the seconds that this took.
    async fn load(&mut self) -> f64;

    /// Returns the sum of a group's stored offsets.
    async fn stored(&mut self, group: &str) -> i64;

    /// Returns the numbers of distinct orders and of rows in the table.
    async fn counted(&mut self) -> (i64, i64);
}

/// A run of the command, and the baseline with which it is compared.
pub(crate) struct Benchmark {
    pub(crate) name: &'static str,
    mode: Mode,
    writers: usize,
    against: Baseline,
    target: &'static str,
}

/// The baseline of a benchmark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Baseline {
    /// The sqlite3 shell.
    Import,
    /// The mariadb client.
    LoadData,
    /// The command with one writer, into MySQL.
    OneWriter,
}

impl Baseline {
    fn description(self) -> &'static str {
        match self {
            Self::Import => "the sqlite3 shell's .import of the same rows into the same table (rows/s)",
            Self::LoadData => {
                "LOAD DATA LOCAL of the same rows into the same table, in transactions of 10,000 (rows/s)"
            }
            Self::OneWriter => "the command with one writer, into the same table of MySQL (rows/s)",
        }
    }
}

/// The benchmarks, in the order in which they run.
pub(crate) const ALL: [Benchmark; 5] = [
    benchmark("mysql_insert", Mode::Insert, 1, Baseline::LoadData, ">= 1.0"),
    benchmark("mysql_upsert_new", Mode::Upsert, 1, Baseline::LoadData, ">= 1.0"),
    benchmark("mysql_two_writers", Mode::Insert, 2, Baseline::OneWriter, ">= 1.5"),
    benchmark("sqlite_insert", Mode::Insert, 1, Baseline::Import, ">= 1.0"),
    benchmark("sqlite_upsert_new", Mode::Upsert, 1, Baseline::Import, ">= 1.0"),
];

const fn benchmark(
    name: &'static str,
    mode: Mode,
    writers: usize,
    against: Baseline,
    target: &'static str,
) -> Benchmark {
    Benchmark { name, mode, writers, against, target }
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

    /// Runs one benchmark on its own server or file.
    pub(crate) async fn measure(&self, benchmark: &Benchmark, rounds: usize) -> Figure {
        match benchmark.against {
            Baseline::Import => self.compare(&mut sqlite::Sqlite::new(), benchmark, rounds).await,
            _ => self.compare(&mut mysql::Mysql::new().await, benchmark, rounds).await,
        }
    }

    /// Runs the baseline and the command alternately. Each round gives one ratio.
    async fn compare<T: Target>(&self, target: &mut T, benchmark: &Benchmark, rounds: usize) -> Figure {
        eprintln!("{}: {} records in {PARTITIONS} partitions ...", benchmark.name, self.rows);
        let folder = tempfile::tempdir().expect("a folder");
        target.write_files(folder.path(), self.rows);

        // Warm up both sides.
        self.run_baseline(target, benchmark, 0).await;
        self.run(target, benchmark, benchmark.writers, 0).await;

        let (mut others, mut runs) = (Vec::new(), Vec::new());
        for round in 1..=rounds {
            let loaded = self.run_baseline(target, benchmark, round).await;
            let run = self.run(target, benchmark, benchmark.writers, round).await;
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
            benchmark.writers,
            if benchmark.writers == 1 { "" } else { "s" },
            median(&all(|run| run.cpu)),
            most(&all(|run| run.peak_mb)),
        );
        let ratios = runs.iter().zip(&others).map(|(run, other)| run.rows_per_second / other).collect();
        Figure {
            name: benchmark.name,
            against: benchmark.against.description(),
            ratios,
            target: benchmark.target,
            base: false,
            note,
        }
    }

    /// Runs the baseline, and returns its rows per second.
    async fn run_baseline<T: Target>(&self, target: &mut T, benchmark: &Benchmark, round: usize) -> f64 {
        match benchmark.against {
            Baseline::OneWriter => self.run(target, benchmark, 1, round).await.rows_per_second,
            _ => self.load(target, benchmark).await,
        }
    }

    async fn load<T: Target>(&self, target: &mut T, benchmark: &Benchmark) -> f64 {
        target.reset(benchmark.mode).await;
        let seconds = target.load().await;
        let rows = self.rows as i64;
        assert_eq!(target.counted().await, (rows, rows));
        self.rows as f64 / seconds
    }

    async fn run<T: Target>(
        &self,
        target: &mut T,
        benchmark: &Benchmark,
        writers: usize,
        round: usize,
    ) -> Run {
        target.reset(benchmark.mode).await;
        let group = format!("bench-{}-{writers}-{round}", benchmark.name);
        let config = self.config(target, benchmark.mode, writers, &group);
        let run = timed::run(&config, self.rows, async || target.stored(&group).await).await;
        let rows = self.rows as i64;
        assert_eq!(target.counted().await, (rows, rows));
        run
    }

    /// Returns a configuration with default settings and this number of writers.
    fn config<T: Target>(&self, target: &T, mode: Mode, writers: usize, group: &str) -> String {
        format!(
            "[kafka]\nbrokers = \"{}\"\n\n[http]\nlisten = \"127.0.0.1:0\"\n\n[sinks.orders]\ntopics = [\"{}\"]\ngroup = \"{group}\"\nwriters = {}\ntarget = {{ {} }}\n\n\
             [sinks.orders.table]\ntable = \"orders\"\n{}",
            self.kafka.bootstrap(),
            self.name,
            writers,
            target.section(),
            mode.options(),
        )
    }
}

/// The fields of an order, for the loaders' files.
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

/// Returns the n-th order as a CSV line. `time` converts its timestamp to the database's format.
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
