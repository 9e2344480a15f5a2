//! Ordinary workloads with default settings and a database that is 2 ms away.
//!
//! A run is measured from its first commit, so neither the start of the process nor joining the group counts.

use std::path::Path;
use std::time::{Duration, Instant};

use oncesink_test_support::database::Session;
use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::mysql::{Mysql, MysqlServer};
use oncesink_test_support::postgres::Postgres;
use oncesink_test_support::process::Process;
use oncesink_test_support::proxy::DelayProxy;
use oncesink_test_support::unique;
use oncesink_test_support::workloads::{self, Backlog, PLAIN_UPSERTS, Workload};

use crate::report::{Figure, least, median};
use crate::{loads, process};

pub(crate) const NAMES: [&str; 2] = ["network_postgres", MYSQL];
const MYSQL: &str = "network_mysql";

const RECORDS: usize = 100_000;
const DELAY: Duration = Duration::from_millis(2);
/// How long a run may take after its first commit, and how long it may take to reach that commit.
const TIME_LIMIT: Duration = Duration::from_secs(20);
const POLL_EVERY: Duration = Duration::from_millis(5);
const WORKLOADS_VARIABLE: &str = "ONCESINK_TEST_WORKLOADS";

/// A workload whose records are in Kafka.
struct Input {
    name: &'static str,
    backlog: Backlog,
    topics: Vec<String>,
}

struct Run {
    records_per_second: f64,
    round_trips_per_1000: f64,
    is_cut_off: bool,
    /// The speed relative to that of the earlier build, if one was named.
    relative_to_base: Option<f64>,
}

/// Runs every workload once in each round. A round's ratio is that of its slowest workload to plain upserts.
pub(crate) async fn measure(
    name: &'static str,
    kafka: &Kafka,
    postgres: &Postgres,
    rounds: usize,
    base: Option<&Path>,
) -> Figure {
    let mysql =
        if name == MYSQL { Some(MysqlServer::start_with(&loads::MYSQL_SETTINGS).await) } else { None };
    eprintln!("{name}: {RECORDS} records for each workload, with a delay of {DELAY:?} ...");
    let mut results = Vec::new();
    for workload in chosen_workloads() {
        results.push((Input::produce(kafka, workload).await, Vec::new()));
    }

    let current = process::built();
    // This run warms up the servers.
    results[0].0.run(&current, kafka, postgres, mysql.as_deref()).await;
    let mut ratios = Vec::new();
    for _ in 0..rounds {
        let mut speeds = Vec::new();
        for (input, runs) in &mut results {
            let mut run = input.run(&current, kafka, postgres, mysql.as_deref()).await;
            if let Some(base) = base {
                let earlier = input.run(base, kafka, postgres, mysql.as_deref()).await;
                run.relative_to_base = Some(run.records_per_second / earlier.records_per_second);
            }

            eprintln!("{}", summary(input.name, std::slice::from_ref(&run)));
            if input.has_target() {
                speeds.push(run.records_per_second);
            }
            runs.push(run);
        }
        ratios.push(least(&speeds) / speeds[0]);
    }
    results.sort_by(|(_, one), (_, other)| speed(one).total_cmp(&speed(other)));
    let lines = Vec::from_iter(results.iter().map(|(input, runs)| summary(input.name, runs)));
    Figure {
        name,
        against: "plain upserts at the same distance (records/s)",
        ratios,
        target: ">= 0.1",
        base: false,
        note: format!("the ratio is that of the slowest workload without rejections\n{}", lines.join("\n")),
    }
}

/// Returns plain upserts, followed by the workloads that the environment names, or else by all others.
fn chosen_workloads() -> Vec<Workload> {
    let find = |name: &str| {
        workloads::ALL.into_iter().find(|workload| workload.name == name).unwrap_or_else(|| {
            let names = workloads::ALL.map(|workload| workload.name).join(", ");
            panic!("{WORKLOADS_VARIABLE}: there is no workload {name:?}; choose from {names}")
        })
    };
    let mut chosen = match std::env::var(WORKLOADS_VARIABLE) {
        Ok(names) => names.split(',').map(find).collect(),
        Err(_) => workloads::ALL.to_vec(),
    };
    chosen.retain(|workload| workload.name != PLAIN_UPSERTS.name);
    chosen.insert(0, PLAIN_UPSERTS);
    chosen
}

fn speed(runs: &[Run]) -> f64 {
    median(&Vec::from_iter(runs.iter().map(|run| run.records_per_second)))
}

fn summary(name: &str, runs: &[Run]) -> String {
    let round_trips = median(&Vec::from_iter(runs.iter().map(|run| run.round_trips_per_1000)));
    let mark = if runs.iter().any(|run| run.is_cut_off) { " (cut off)" } else { "" };
    let ratios = Vec::from_iter(runs.iter().filter_map(|run| run.relative_to_base));
    let base =
        if ratios.is_empty() { String::new() } else { format!(", {:.2} of the base", median(&ratios)) };

    format!(
        "  {name:<32} {:>7.0} records/s {round_trips:>8.1} round trips per 1,000{base}{mark}",
        speed(runs)
    )
}

impl Input {
    /// The speed with frequent rejections is only reported.
    fn has_target(&self) -> bool {
        self.backlog.dead_letters == 0
    }

    async fn produce(kafka: &Kafka, workload: Workload) -> Self {
        let mut backlog = workload.backlog(RECORDS);
        let topics = backlog.produce(kafka, &unique("bench_network")).await;
        Self { name: workload.name, backlog, topics }
    }

    /// Writes the backlog to new tables, on MySQL if that is given.
    async fn run(&self, binary: &Path, kafka: &Kafka, postgres: &Postgres, mysql: Option<&Mysql>) -> Run {
        match mysql {
            Some(mysql) => self.run_on(binary, kafka, "mysql", mysql.database("bench").await.url()).await,
            None => self.run_on(binary, kafka, "postgres", postgres.schema("bench").await.url()).await,
        }
    }

    async fn run_on(&self, binary: &Path, kafka: &Kafka, kind: &str, url: &str) -> Run {
        let mut session = Session::open(url).await.expect("connecting");
        self.backlog.create_tables(&mut session).await;
        let proxy = DelayProxy::start(url, DELAY);
        let config = format!(
            "kafka.brokers = {:?}\nhttp.listen = \"127.0.0.1:0\"\n[sinks.network]\ntopics = {:?}\n\
             group = {:?}\ninto_rows = \"accept\"\non_bad_record = \"dead-letter\"\n\
             target = {{ kind = {kind:?}, url = {:?} }}\n{}\n",
            kafka.bootstrap(),
            self.topics,
            unique("bench"),
            proxy.url(),
            self.backlog.mapping
        );
        process::run(binary, &config, &["migrate"]).await;
        let run = watch(process::start_build(binary, &config).await, &proxy, &mut session).await;
        if !run.is_cut_off {
            self.backlog.assert_written(&mut session).await;
        }
        self.backlog.drop_tables(&mut session).await;
        run
    }
}

/// Measures a running sink until it has written all records or is cut off, and then ends it.
async fn watch(process: Process, proxy: &DelayProxy, session: &mut Session) -> Run {
    let first = wait_for_records(1, &process, session).await;
    if first == 0 {
        eprintln!("nothing was committed within {TIME_LIMIT:?}:\n{}", process.text());
        return Run {
            records_per_second: 0.0,
            round_trips_per_1000: f64::INFINITY,
            is_cut_off: true,
            relative_to_base: None,
        };
    }
    let (began, round_trips) = (Instant::now(), proxy.round_trips());
    let last = wait_for_records(RECORDS, &process, session).await;
    let records = (last - first) as f64;
    Run {
        records_per_second: records / began.elapsed().as_secs_f64(),
        round_trips_per_1000: (proxy.round_trips() - round_trips) as f64 * 1000.0 / records,
        is_cut_off: last < RECORDS,
        relative_to_base: None,
    }
}

/// Waits until `wanted` records are committed or the time limit has passed. Returns how many are committed.
async fn wait_for_records(wanted: usize, process: &Process, session: &mut Session) -> usize {
    let began = Instant::now();
    loop {
        assert!(process.is_running(), "the command has ended:\n{}", process.text());
        let rows = session.texts("SELECT sum(last_offset) FROM kafka_offsets").await;
        let committed = rows[0][0].as_ref().map_or(0, |sum| sum.parse().expect("a number"));
        if committed >= wanted || began.elapsed() >= TIME_LIMIT {
            return committed;
        }
        tokio::time::sleep(POLL_EVERY).await;
    }
}
