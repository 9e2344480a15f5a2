//! Measures the command as it loads a full topic into a table without a key. The baseline is psql's COPY of
//! the same rows.
//!
//! The speed is the number of rows after the first commit, divided by the time from the first commit to the
//! last. These times come from the server, so starting the process and joining the group are excluded. For
//! psql, the time is the one that it reports for `\copy`, which excludes its startup and connection.

use std::fmt::Write;
use std::path::{Path, PathBuf};

use oncesink::sqlx::Row;
use oncesink_test_support::kafka::{KafkaCluster, Record};
use oncesink_test_support::postgres::{PostgresServer, Schema};

use crate::data::{self, Orders};
use crate::report::{Figure, NO_TARGET, least, median, most, span};
use crate::{cost, process, psql};

/// The number of records that are generated at a time.
const PRODUCE_CHUNK: usize = 50_000;

/// One run of the command.
pub(crate) struct Run {
    pub(crate) rows_per_second: f64,
    transactions: usize,
    rows_median: f64,
    pub(crate) cpu: f64,
    threads: Vec<(String, f64)>,
    postgres_cpu: f64,
    kafka_cpu: f64,
    pub(crate) peak_mb: f64,
    first_commit: f64,
    phases: Vec<(&'static str, f64)>,
}

/// One load by psql.
struct Loaded {
    rows_per_second: f64,
    postgres_cpu: f64,
}

pub(crate) struct Insert<'s> {
    kafka: &'s KafkaCluster,
    postgres: &'s PostgresServer,
    pub(crate) orders: Orders,
    pub(crate) schema: Schema,
    /// Each topic has a table of the same name. The view `orders` has the rows of all.
    pub(crate) topics: Vec<String>,
    rows: u64,
    runs: usize,
}

/// The runs of a benchmark. Each round runs psql and then every side.
pub(crate) struct Plan {
    pub(crate) orders: Orders,
    /// The names of the figures for one writer and for two.
    pub(crate) names: [&'static str; 2],
    pub(crate) rows: u64,
    pub(crate) rounds: usize,
    pub(crate) sides: Vec<Side>,
}

/// A build of the command and its number of writers.
pub(crate) struct Side {
    pub(crate) writers: usize,
    pub(crate) binary: PathBuf,
}

pub(crate) async fn insert(kafka: &KafkaCluster, postgres: &PostgresServer, plan: &Plan) -> Vec<Figure> {
    eprintln!("insert: {} records in {} partitions ...", plan.rows, plan.orders.partitions);
    let mut insert = Insert::new(kafka, postgres, plan.orders, plan.rows).await;
    // The earlier build migrates if there is one, because it would refuse the tables of a later build.
    process::run(&plan.sides.last().expect("a side").binary, &insert.config(1), &["migrate"]).await;

    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("orders.copy");
    // This run warms up the servers, and produces the rows that psql will load.
    insert.run(&Side { writers: 1, binary: process::built() }).await;
    psql::dump(insert.schema.url(), &insert.topics[0], &file);

    let mut by_psql = Vec::new();
    let mut runs: Vec<Vec<Run>> = plan.sides.iter().map(|_| Vec::new()).collect();
    for round in 1..=plan.rounds {
        let psql = insert.psql(&file).await;
        let mut line = format!("round {round}: psql {:.0} rows/s", psql.rows_per_second);
        by_psql.push(psql);

        let mut turns: Vec<_> = plan.sides.iter().zip(&mut runs).collect();
        if round % 2 == 0 {
            // Alternate the order, so that no side always follows the same one.
            turns.reverse();
        }
        for (side, runs) in turns {
            let run = insert.run(side).await;
            let _ = write!(
                line,
                "; {} writers{} {:.0}, {:.2} µs",
                side.writers,
                if side.binary == process::built() { "" } else { " (base)" },
                run.rows_per_second,
                run.cpu
            );
            runs.push(run);
        }
        eprintln!("{line}");
    }

    let figures = plan.sides.iter().zip(&runs).map(|(side, runs)| figure(plan, side, runs, &by_psql));
    figures.collect()
}

fn figure(plan: &Plan, side: &Side, runs: &[Run], by_psql: &[Loaded]) -> Figure {
    let ratios = runs.iter().zip(by_psql).map(|(run, psql)| run.rows_per_second / psql.rows_per_second);
    let all = |of: fn(&Run) -> f64| runs.iter().map(of).collect::<Vec<_>>();
    let psql = |of: fn(&Loaded) -> f64| by_psql.iter().map(of).collect::<Vec<_>>();

    let mut note = format!(
        "{} rows/s, psql {} rows/s\n\
         {:.0} transactions of {:.0} rows (median); first commit {:.2} s after the start; peak memory {:.0} MB\n\
         CPU a row: sink {:.2} ({:.2}..{:.2}) µs between first and last commit; over the whole run postgres {:.2} µs (psql's rows {:.2} µs), kafka {:.2} µs",
        span(&all(|run| run.rows_per_second)),
        span(&psql(|psql| psql.rows_per_second)),
        median(&all(|run| run.transactions as f64)),
        median(&all(|run| run.rows_median)),
        median(&all(|run| run.first_commit)),
        median(&all(|run| run.peak_mb)),
        median(&all(|run| run.cpu)),
        least(&all(|run| run.cpu)),
        most(&all(|run| run.cpu)),
        median(&all(|run| run.postgres_cpu)),
        median(&psql(|psql| psql.postgres_cpu)),
        median(&all(|run| run.kafka_cpu)),
    );

    if let Some(last) = runs.last() {
        let threads = last.threads.iter().map(|(name, cpu)| format!("{name} {cpu:.2}"));
        let phases = last.phases.iter().map(|(phase, took)| format!("{phase} {:.1}", took * 1000.0));
        let (threads, phases) =
            (threads.collect::<Vec<_>>().join(", "), phases.collect::<Vec<_>>().join(", "));
        let _ = write!(note, "\nlast run: µs a row by thread: {threads}; ms a transaction: {phases}");
    }

    let base = side.binary != process::built();
    if base {
        let _ = write!(note, "\nby {}", side.binary.display());
    }

    let (name, target) =
        if side.writers == 1 { (plan.names[0], ">= 0.8") } else { (plan.names[1], NO_TARGET) };
    let against = "one psql binary \\copy of the same rows (rows/s)";
    Figure { name, against, ratios: ratios.collect(), target, base, note }
}

impl<'s> Insert<'s> {
    pub(crate) async fn new(
        kafka: &'s KafkaCluster,
        postgres: &'s PostgresServer,
        orders: Orders,
        rows: u64,
    ) -> Self {
        let mut topics = Vec::new();
        for table in 0..orders.tables {
            let topic = kafka.topic("bench_orders", orders.partitions).await;
            let numbers = Vec::from_iter((table..rows).step_by(orders.tables as usize));
            for numbers in numbers.chunks(PRODUCE_CHUNK) {
                let records = numbers.iter().map(|&n| {
                    let record = Record::to((n % orders.partitions as u64) as i32).value((orders.record)(n));
                    if orders.are_events { record.key(data::event_key(n)) } else { record }
                });
                kafka.produce(&topic, records).await;
            }
            topics.push(topic);
        }

        let schema = postgres.schema("bench_insert").await;
        Self { kafka, postgres, orders, schema, topics, rows, runs: 0 }
    }

    /// Returns a configuration with default settings and this number of writers.
    pub(crate) fn config(&self, writers: usize) -> String {
        let format = if self.orders.are_events { "table.format = \"debezium\"\n" } else { "" };
        format!(
            "[kafka]\nbrokers = \"{}\"\n\n[http]\nlisten = \"127.0.0.1:0\"\n\n[sinks.orders]\ntopics = {:?}\ngroup = \"{}\"\n\
             writers = {writers}\n{format}target = {{ kind = \"postgres\", url = \"{}\" }}\n",
            self.kafka.bootstrap(),
            self.topics,
            self.group(),
            self.schema.url(),
        )
    }

    /// Returns the consumer group, which changes whenever the table is emptied.
    pub(crate) fn group(&self) -> String {
        format!("{}-{}", self.topics[0], self.runs)
    }

    /// Recreates the tables and runs a checkpoint, so that the previous run leaves no work behind.
    pub(crate) async fn reset(&mut self) {
        self.runs += 1;
        let columns = self.orders.columns;
        let create = |table: &String| {
            format!(
                "DROP TABLE IF EXISTS {table}; CREATE TABLE {table} ({columns}) WITH (autovacuum_enabled = off);"
            )
        };
        let rows = Vec::from_iter(self.topics.iter().map(|table| format!("SELECT xmin, * FROM {table}")));

        let tables = String::from_iter(self.topics.iter().map(create));
        let view = format!("CREATE VIEW orders AS {}", rows.join(" UNION ALL "));
        self.schema.execute(&format!("DROP VIEW IF EXISTS orders; {tables} {view}")).await;
        self.schema.execute("CHECKPOINT").await;
    }

    async fn psql(&mut self, file: &Path) -> Loaded {
        self.reset().await;
        let before = cost::cpu_with_children(self.postgres.pid());
        let (url, table, path) = (self.schema.url().to_owned(), self.topics[0].clone(), file.to_owned());
        let seconds =
            tokio::task::spawn_blocking(move || psql::load(&url, &table, &path)).await.expect("psql");
        let spent = cost::cpu_with_children(self.postgres.pid()) - before;

        let rows = self.rows as f64;
        assert_eq!(self.schema.count("orders").await as u64, self.rows);
        Loaded { rows_per_second: rows / seconds, postgres_cpu: spent * 1e6 / rows }
    }

    pub(crate) async fn run(&mut self, side: &Side) -> Run {
        self.reset().await;
        let broker = self.kafka.broker(1).pid();
        let before = (cost::cpu_with_children(self.postgres.pid()), cost::cpu_with_children(broker));
        let started = cost::now();
        let watched = process::run(&side.binary, &self.config(side.writers), &["run", "--until-end"]).await;
        let after = (cost::cpu_with_children(self.postgres.pid()), cost::cpu_with_children(broker));

        let commits = self.commits().await;
        let (Some(first), Some(last)) = (commits.first().copied(), commits.last().copied()) else {
            panic!("no commit");
        };

        let micros_per_row = |seconds: f64, rows: f64| seconds * 1e6 / rows;
        let counted = self.rows as f64 - first.1;
        let threads = cost::within(&watched.samples, first.0, last.0);
        let mut threads: Vec<_> =
            threads.into_iter().map(|(name, cpu)| (name, micros_per_row(cpu, counted))).collect();
        threads.sort_by(|a, b| b.1.total_cmp(&a.1));
        threads.retain(|(_, cpu)| *cpu >= 0.005);

        let phases = ["advance", "write", "guard", "commit"].map(|phase| {
            let value = |part: &str| {
                let name = format!(
                    "oncesink_transaction_seconds_{part}{{group=\"{}\",phase=\"{phase}\"}}",
                    self.group()
                );
                watched.metrics.get(&name).copied().unwrap_or(f64::NAN)
            };
            (phase, value("sum") / value("count"))
        });

        Run {
            rows_per_second: counted / (last.0 - first.0),
            transactions: commits.len(),
            rows_median: median(&commits.iter().map(|(_, rows)| *rows).collect::<Vec<_>>()),
            cpu: threads.iter().map(|(_, cpu)| cpu).sum(),
            threads,
            postgres_cpu: micros_per_row(after.0 - before.0, self.rows as f64),
            kafka_cpu: micros_per_row(after.1 - before.1, self.rows as f64),
            peak_mb: watched.samples.last().map_or(0.0, |sample| sample.peak_mb),
            first_commit: first.0 - started,
            phases: phases.to_vec(),
        }
    }

    /// Checks that each record has one row. Returns the commit time and the row count of each transaction, in
    /// order.
    pub(crate) async fn commits(&self) -> Vec<(f64, f64)> {
        let distinct: i64 = self.schema.value("SELECT count(DISTINCT order_id) FROM orders").await;
        assert_eq!((distinct as u64, self.schema.count("orders").await as u64), (self.rows, self.rows));

        let sql = "SELECT extract(epoch FROM pg_xact_commit_timestamp(id))::float8, rows::float8
             FROM (SELECT xmin AS id, count(*) AS rows FROM orders GROUP BY xmin) AS t ORDER BY 1";
        let rows = self.schema.rows(sql).await;
        rows.iter().map(|row| (row.get(0), row.get(1))).collect()
    }
}
