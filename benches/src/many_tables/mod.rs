//! Measures what a sink with 30 tables costs the database, in a backlog and at 200 records a second.
//!
//! A first run of the sink shows which records share a transaction. The baseline writes the same records in
//! the same transactions, with one prepared statement for each table and operation. A figure is the server's
//! CPU time for the sink divided by that for the baseline. The notes add the round trips, and the runs at a
//! distance.
//!
//! The sink has written to each table before a measurement begins, so reading the definitions is not counted.

mod baseline;
mod changes;

use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::Path;
use std::time::{Duration, Instant};

use oncesink_test_support::database::Database;
use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::postgres::PostgresServer;
use oncesink_test_support::proxy::DelayProxy;
use oncesink_test_support::unique;

use self::changes::{Change, Layout, TABLES};
use crate::report::{Figure, NO_TARGET, median};
use crate::{cost, loads, process};

/// The records that precede a measurement.
const WARM_UP: usize = 1500;
const STEADY_RECORDS: usize = 2000;
const STEADY_INTERVAL: Duration = Duration::from_millis(5);
const DISTANCES: [Duration; 2] = [Duration::from_millis(2), Duration::from_millis(20)];

/// The pause between two reads of the offsets while the transactions are recorded.
const RECORDING_INTERVAL: Duration = Duration::from_millis(3);
/// The same pause during a measurement, in which the reads must cost almost nothing.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Clone, Copy)]
pub(crate) struct Workload {
    pub(crate) name: &'static str,
    layout: Layout,
    is_steady: bool,
    is_mysql: bool,
}

pub(crate) const ALL: [Workload; 8] = {
    const fn workload(name: &'static str, layout: Layout, is_steady: bool, is_mysql: bool) -> Workload {
        Workload { name, layout, is_steady, is_mysql }
    }
    [
        workload("copy_backlog", Layout::Copy, false, false),
        workload("copy_steady", Layout::Copy, true, false),
        workload("pattern_backlog", Layout::Pattern, false, false),
        workload("pattern_steady", Layout::Pattern, true, false),
        workload("copy_backlog_mysql", Layout::Copy, false, true),
        workload("copy_steady_mysql", Layout::Copy, true, true),
        workload("pattern_backlog_mysql", Layout::Pattern, false, true),
        workload("pattern_steady_mysql", Layout::Pattern, true, true),
    ]
};

/// The time at which a transaction was seen, and the offset of each topic after it.
type Commit = (Duration, Vec<usize>);

/// One run of a sink.
struct Run {
    /// The server's CPU time for a record, in microseconds.
    cpu: f64,
    round_trips: f64,
    records_per_second: f64,
    commits: Vec<Commit>,
}

struct Bench<'b> {
    workload: Workload,
    kafka: &'b Kafka,
    postgres: &'b PostgresServer,
    mysql: Option<MysqlServer>,
    /// The records of the warm-up, followed by the measured ones.
    changes: Vec<Change>,
}

impl Workload {
    /// `backlog` is the number of records, unless they arrive steadily.
    pub(crate) async fn measure(
        self,
        (kafka, postgres): (&Kafka, &PostgresServer),
        base: Option<&Path>,
        backlog: usize,
        rounds: usize,
    ) -> Vec<Figure> {
        let records = if self.is_steady { STEADY_RECORDS } else { backlog };
        eprintln!("{}: {records} records for {TABLES} tables ...", self.name);
        let mysql = match self.is_mysql {
            true => Some(MysqlServer::start_with(&loads::MYSQL_SETTINGS).await),
            false => None,
        };
        let bench =
            Bench { workload: self, kafka, postgres, mysql, changes: self.layout.changes(WARM_UP + records) };

        let built = process::built();
        let binaries = Vec::from_iter([built.as_path()].into_iter().chain(base));
        let commits = bench.run_sink(&built, Duration::ZERO, RECORDING_INTERVAL).await.commits;

        let mut baseline = Vec::new();
        let mut runs = Vec::from_iter(binaries.iter().map(|_| Vec::new()));
        for _ in 0..rounds {
            baseline.push(bench.run_baseline(&commits).await);
            for (binary, runs) in binaries.iter().zip(&mut runs) {
                runs.push(bench.run_sink(binary, Duration::ZERO, POLL_INTERVAL).await);
            }
        }

        let mut figures = Vec::new();
        for (binary, runs) in binaries.into_iter().zip(runs) {
            let mut note = format!(
                "baseline: {:.1} µs a record, in {} transactions\nat 0 ms: {}",
                median(&baseline),
                commits.len(),
                describe(&runs)
            );
            for distance in DISTANCES {
                let run = bench.run_sink(binary, distance, POLL_INTERVAL).await;
                let _ = write!(note, "\nat {} ms: {}", distance.as_millis(), describe(&[run]));
            }

            figures.push(Figure {
                name: self.name,
                against: "a prepared statement for each table and operation (the server's CPU time)",
                ratios: runs.iter().zip(&baseline).map(|(run, baseline)| run.cpu / baseline).collect(),
                target: if self.is_steady || self.is_mysql { NO_TARGET } else { "<= 1.5" },
                base: binary != built,
                note,
            });
        }
        figures
    }
}

fn describe(runs: &[Run]) -> String {
    let of = |value: fn(&Run) -> f64| median(&Vec::from_iter(runs.iter().map(value)));
    format!(
        "{:.1} µs a record, {:.0} round trips for 1,000 records, {:.0} records/s",
        of(|run| run.cpu),
        of(|run| run.round_trips * 1000.0),
        of(|run| run.records_per_second)
    )
}

impl Bench<'_> {
    /// Returns the URL of a new database with empty tables.
    async fn create_tables(&self) -> String {
        let url = match &self.mysql {
            Some(mysql) => mysql.database("bench").await.root_url(),
            None => self.postgres.schema("bench").await.url().to_owned(),
        };

        let database = Database::connect(&url).await;
        for table in 0..TABLES {
            database.execute(&self.workload.layout.create_table(table)).await;
        }
        url
    }

    fn server_cpu(&self) -> f64 {
        cost::cpu_with_children(self.mysql.as_ref().map_or_else(|| self.postgres.pid(), MysqlServer::pid))
    }

    fn measured_records(&self) -> f64 {
        (self.changes.len() - WARM_UP) as f64
    }

    async fn run_sink(&self, binary: &Path, distance: Duration, poll_interval: Duration) -> Run {
        let Workload { layout, is_steady, is_mysql, .. } = self.workload;
        let (url, group) = (self.create_tables().await, unique("bench"));
        let (database, proxy) = (Database::connect(&url).await, DelayProxy::start(&url, distance));

        let topics = Vec::from_iter((0..layout.topic_count()).map(|nth| format!("{group}_{nth:02}")));
        self.kafka
            .create_topics(&BTreeMap::from_iter(topics.iter().map(|topic| (topic.clone(), 1))), &[])
            .await;
        let config = |url: &str| {
            format!(
                "kafka.brokers = {:?}\nhttp.listen = '127.0.0.1:0'\n[sinks.shop]\ntopics = {topics:?}\n\
                 group = {group:?}\nwriters = 1\ntarget = {{ kind = {:?}, url = {url:?} }}\n{}",
                self.kafka.bootstrap(),
                if is_mysql { "mysql" } else { "postgres" },
                layout.mappings(&topics)
            )
        };

        let records = |changes: &[Change]| {
            let record = |change: &Change| (topics[layout.topic_of(change)].clone(), layout.record(change));
            Vec::from_iter(changes.iter().map(record))
        };
        let (warm_up, measured) = (records(&self.changes[..WARM_UP]), records(&self.changes[WARM_UP..]));

        process::run(binary, &config(&url), &["migrate"]).await;
        self.kafka.produce_to_each(&warm_up).await;
        let sink = process::start_build(binary, &config(proxy.url())).await;
        watch_commits(&database, WARM_UP, POLL_INTERVAL).await;

        let mut stream = Vec::new();
        if is_steady {
            stream = measured;
        } else {
            sink.freeze();
            self.kafka.produce_to_each(&measured).await;
        }

        let (cpu, round_trips) = (self.server_cpu(), proxy.round_trips());
        sink.thaw();
        let producing = self.kafka.produce_to_each_as(&[("linger.ms", "1")], stream, STEADY_INTERVAL);
        let (commits, ()) =
            tokio::join!(watch_commits(&database, self.changes.len(), poll_interval), producing);

        let run = Run {
            cpu: (self.server_cpu() - cpu) * 1e6 / self.measured_records(),
            round_trips: (proxy.round_trips() - round_trips) as f64 / self.measured_records(),
            records_per_second: self.measured_records() / commits[commits.len() - 1].0.as_secs_f64(),
            commits,
        };
        self.check_rows(&database).await;

        drop(sink);
        for topic in topics.iter().filter(|_| !is_steady) {
            self.kafka.delete_topic(topic).await;
        }
        run
    }

    /// Returns the server's CPU time for a record, in microseconds.
    async fn run_baseline(&self, commits: &[Commit]) -> f64 {
        let Workload { layout, is_steady, is_mysql, .. } = self.workload;
        let url = self.create_tables().await;
        let mut client = baseline::Client::connect(&url, is_mysql, layout).await;

        let mut logs = vec![Vec::new(); layout.topic_count()];
        self.changes.iter().for_each(|change| logs[layout.topic_of(change)].push(change));

        let mut offsets = vec![0; logs.len()];
        for changes in self.changes[..WARM_UP].chunks(WARM_UP / 10) {
            client.write(changes.iter()).await;
            changes.iter().for_each(|change| offsets[layout.topic_of(change)] += 1);
        }

        let (cpu, began) = (self.server_cpu(), Instant::now());
        for (seen, ends) in commits {
            if is_steady {
                tokio::time::sleep(seen.saturating_sub(began.elapsed())).await;
            }
            let ranges = offsets.iter().zip(ends).map(|(from, to)| *from..*to);
            client.write(logs.iter().zip(ranges).flat_map(|(log, range)| log[range].iter().copied())).await;
            offsets.clone_from(ends);
        }

        let cpu = (self.server_cpu() - cpu) * 1e6 / self.measured_records();
        self.check_rows(&Database::connect(&url).await).await;
        cpu
    }

    /// Checks that the first table has the last version of each row that remains.
    async fn check_rows(&self, database: &Database) {
        let changes = self.changes.iter().filter(|change| change.table == 0);
        let last = BTreeMap::from_iter(changes.map(|change| (change.id, change.version)));

        let expected = Vec::from_iter(last.into_values().flatten());
        assert_eq!(database.integers("SELECT n0 FROM t0 ORDER BY id").await, expected);
    }
}

/// Returns each change of the stored offsets, until they add up to `total`.
async fn watch_commits(database: &Database, total: usize, interval: Duration) -> Vec<Commit> {
    let (began, mut commits) = (Instant::now(), Vec::<Commit>::new());
    loop {
        let offsets = database.integers("SELECT last_offset FROM kafka_offsets ORDER BY topic").await;
        let offsets = Vec::from_iter(offsets.into_iter().map(|offset| offset as usize));
        let is_complete = offsets.iter().sum::<usize>() == total;

        if commits.last().is_none_or(|(_, last)| *last != offsets) {
            commits.push((began.elapsed(), offsets));
        }
        if is_complete {
            return commits;
        }
        assert!(began.elapsed() < process::TIMEOUT, "the sink has not written {total} records");
        tokio::time::sleep(interval).await;
    }
}
