//! Runs one deployment with one binary, in a new database and with new topics.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use oncesink_test_support::kafka::{DistantBroker, Kafka};
use oncesink_test_support::postgres::{Pooler, Postgres};
use oncesink_test_support::process::{Launch, Process};
use oncesink_test_support::proxy::DelayProxy;
use oncesink_test_support::{unique, workloads};
use toml::Value;

use crate::database::{Database, Position, Table};
use crate::deployment::{Deployment, PoolMode, PoolerSettings};
use crate::records::Phase;
use crate::servers::Servers;

/// A process has stalled if no offset moves for this long, or if it has not finished within `TIME_LIMIT`.
const STALL_LIMIT: Duration = Duration::from_secs(45);
const TIME_LIMIT: Duration = Duration::from_secs(120);
const POLL_EVERY: Duration = Duration::from_millis(25);

/// Something that a run has used.
#[derive(Clone)]
pub(crate) struct Cost {
    pub(crate) amount: u64,
    /// An increase up to this amount is within the variation between runs.
    pub(crate) noise: u64,
}

/// What a run did, and what it cost.
#[derive(Clone, Default)]
pub(crate) struct Outcome {
    /// The exit code of each command.
    pub(crate) exits: BTreeMap<String, String>,
    /// How the process failed to write all records.
    pub(crate) stall: Option<String>,
    pub(crate) tables: BTreeMap<String, Table>,
    pub(crate) costs: BTreeMap<String, Cost>,
    /// The time from the first commit of the backlog to its last.
    pub(crate) writing_time: Duration,
}

impl Outcome {
    fn add_cost(&mut self, name: &str, amount: u64, noise: u64) {
        self.costs.insert(name.to_owned(), Cost { amount, noise });
    }

    pub(crate) fn keep_lower_costs(&mut self, other: &Self) {
        self.writing_time = self.writing_time.min(other.writing_time);
        for (name, cost) in &mut self.costs {
            cost.amount = other.costs.get(name).map_or(cost.amount, |other| other.amount.min(cost.amount));
        }
    }
}

struct Run<'r> {
    deployment: &'r Deployment,
    kafka: &'r Kafka,
    prefix: &'r str,
    database: Database<'r>,
    /// The topics with their numbers of partitions.
    topics: BTreeMap<String, i32>,
    /// The options outside the sinks.
    process_options: toml::Table,
    /// The sinks by name, with the number of their copy.
    sinks: BTreeMap<String, (usize, toml::Table)>,
    log: String,
    outcome: Outcome,
}

/// Runs the deployment, and saves the output of its commands. `earlier` sets up a deployment with `upgrade`.
pub(crate) async fn run(
    servers: &Servers,
    deployment: &Deployment,
    binary: &Path,
    earlier: &Path,
    log: &Path,
) -> Result<Outcome, String> {
    let prefix = &unique("c");
    let (kafka, server) = tokio::join!(servers.kafka(), servers.database_url(deployment.kind));
    let mut run = Run {
        deployment,
        kafka,
        prefix,
        database: Database::create(server, deployment, prefix).await?,
        topics: deployment.topics(prefix),
        process_options: toml::Table::new(),
        sinks: BTreeMap::new(),
        log: String::new(),
        outcome: Outcome::default(),
    };

    let prepared = run.prepare(binary, earlier).await;
    if prepared.is_ok() {
        run.measure(binary).await;
        run.read_tables().await;
    }

    fs::write(log, &run.log).map_err(|error| format!("{}: {error}", log.display()))?;
    prepared.map_err(|error| format!("{error} (see {})", log.display()))?;
    Ok(run.outcome)
}

impl Run<'_> {
    async fn prepare(&mut self, binary: &Path, earlier: &Path) -> Result<(), String> {
        let settings = &self.deployment.settings;
        if !self.topics.is_empty() {
            self.kafka.create_topics(&self.topics, &[]).await;
        }
        self.produce(Phase::Setup).await;

        let installer = if settings.upgrade { earlier } else { binary };
        match &settings.init {
            Some(arguments) => self.init(installer, arguments).await?,
            None => self.configure().await,
        }

        let as_administrator = self.config(self.kafka.bootstrap(), |_| self.database.url.clone());
        let as_sink =
            self.config(self.kafka.bootstrap(), |copy| self.database.with_role(&self.database.url, copy));
        self.log += &format!("== the generated oncesink.toml\n{as_sink}\n");
        self.require("migrate", command(installer, &as_administrator).arg("migrate")).await?;
        self.database.grant().await?;

        if settings.upgrade {
            self.require("the first run", command(earlier, &as_sink).args(["run", "--until-end"])).await?;
            self.require("migrate", command(binary, &as_administrator).arg("migrate")).await?;
        }

        self.produce(Phase::Backlog).await;
        // With many copies, `check` would take longer than the run and show nothing new.
        if self.deployment.copies() == 1 {
            self.finish("check", &command(binary, &as_sink).arg("check").start()).await;
        }
        Ok(())
    }

    /// Live records of all entries are produced at the same time, and the others in the order of the file.
    async fn produce(&self, phase: Phase) {
        let entries = self.deployment.settings.records.iter().filter(|records| records.phase == phase);
        let producers = entries.map(|records| records.produce(self.kafka, self.deployment, self.prefix));
        if phase == Phase::Live {
            join_all(producers).await;
        } else {
            for producer in producers {
                producer.await;
            }
        }
    }

    /// Takes the configuration and the tables from `init`.
    async fn init(&mut self, binary: &Path, arguments: &[String]) -> Result<(), String> {
        let launch = Launch::new(binary)
            .args(["init", "--create", "--brokers", self.kafka.bootstrap(), "--target", &self.database.url])
            .args(arguments.iter().chain(self.topics.keys()).map(String::as_str));
        let process = self.require("init", launch).await?;

        let text = fs::read_to_string(process.folder().join("oncesink.toml")).expect("the file from init");
        self.add_config(0, text.parse().expect("valid TOML from init"));
        Ok(())
    }

    /// Takes the configuration from the deployment. A workload adds its tables, records and mapping.
    async fn configure(&mut self) {
        for (copy, config) in self.deployment.configs.iter().enumerate() {
            self.add_config(copy, config.clone());
        }

        let lists = self.sinks.values_mut().filter_map(|(_, sink)| sink.get_mut("topics")?.as_array_mut());
        for topic in lists.flatten() {
            if let Value::String(topic) = topic {
                *topic = format!("{}.{topic}", self.prefix);
            }
        }

        if let Some((workload, count)) = self.deployment.workload {
            let mut backlog = workload.backlog(count);
            backlog.create_tables(&mut self.database.session).await;
            let topics = backlog.produce(self.kafka, self.prefix).await;

            for (_, sink) in self.sinks.values_mut().filter(|(_, sink)| !sink.contains_key("topics")) {
                sink.insert("topics".into(), topics.clone().into());
                sink.extend(backlog.mapping.parse::<toml::Table>().expect("the mapping of a workload"));
            }
            self.topics.extend(topics.into_iter().map(|topic| (topic, workloads::PARTITIONS)));
        }
    }

    fn add_config(&mut self, copy: usize, mut config: toml::Table) {
        for (name, sink) in std::mem::take(section(&mut config, "sinks")) {
            self.sinks.insert(name, (copy, sink.try_into().expect("a table for each sink")));
        }
        self.process_options = config;
    }

    /// Returns the configuration file. `url` returns the database URL for a copy.
    fn config(&self, brokers: &str, url: impl Fn(usize) -> String) -> String {
        let mut config = self.process_options.clone();
        section(&mut config, "kafka").insert("brokers".into(), brokers.into());
        section(&mut config, "http").insert("listen".into(), "127.0.0.1:0".into());

        for (name, (copy, mut sink)) in self.sinks.clone() {
            sink.insert("group".into(), format!("{}.{name}", self.prefix).into());
            section(&mut sink, "target").insert("kind".into(), self.deployment.kind.name().into());
            section(&mut sink, "target").insert("url".into(), url(copy).into());
            section(&mut config, "sinks").insert(name, sink.into());
        }
        config.to_string()
    }

    /// Runs a command without which the deployment cannot go on.
    async fn require(&mut self, name: &str, launch: Launch) -> Result<Process, String> {
        let process = launch.start();
        match self.finish(name, &process).await {
            0 => Ok(process),
            code => {
                let last_line = process.lines().pop().map(|line| line.text).unwrap_or_default();
                Err(format!("{name} exited with {code}: {last_line}"))
            }
        }
    }

    /// Waits for a process, and records its exit code and output. A process that does not end is killed.
    async fn finish(&mut self, name: &str, process: &Process) -> i32 {
        let began = Instant::now();
        while process.is_running() {
            if began.elapsed() > STALL_LIMIT {
                self.outcome.stall.get_or_insert(format!("{name} did not end"));
                process.kill9();
            }
            tokio::time::sleep(POLL_EVERY).await;
        }

        let code = process.wait_exit(STALL_LIMIT).await;
        self.outcome.exits.insert(name.to_owned(), code.to_string());
        self.log += &format!("== {name} exited with {code}\n{}\n", process.text());
        code
    }

    async fn start_pooler(&self) -> Option<Pooler> {
        let PoolerSettings { mode, sessions } = self.deployment.settings.pooler?;
        let mode = match mode {
            PoolMode::Session => "pool_mode = session",
            PoolMode::Transaction => "pool_mode = transaction",
        };

        let users = String::from_iter(self.database.roles().iter().map(|role| format!("\"{role}\" \"\"\n")));
        let users = users + "\"postgres\" \"\"\n";
        let server = Postgres::connect(&self.database.url);
        Some(Pooler::start_with(&server, sessions.get().into(), mode, &[("users", &users)]).await)
    }

    fn start_replica(&self, binary: &Path, config: &str, replica: usize) -> Process {
        let mut config: toml::Table = config.parse().expect("the generated configuration");
        if self.deployment.settings.static_members {
            section(&mut config, "kafka")
                .insert("group.instance.id".into(), format!("replica-{replica}").into());
        }
        command(binary, &config.to_string()).arg("run").start()
    }

    /// Returns the name under which a replica's exit code and output are recorded.
    fn replica_name(&self, replica: usize) -> String {
        if self.deployment.replicas() == 1 { "run".to_owned() } else { format!("run {replica}") }
    }

    /// Runs the sinks behind the counting relays until they have written all records.
    async fn measure(&mut self, binary: &Path) {
        let settings = &self.deployment.settings;
        let pooler = self.start_pooler().await;
        let url = pooler.as_ref().map_or(self.database.url.clone(), |pooler| pooler.url(&self.database.url));
        let proxy = DelayProxy::start(&url, Duration::from_millis(settings.database_delay_ms));
        let broker = DistantBroker::in_front_of(
            self.kafka.bootstrap(),
            Duration::from_millis(settings.broker_delay_ms),
            Duration::from_millis(settings.broker_request_ms),
        );

        let config = self.config(&broker.bootstrap(), |copy| self.database.with_role(proxy.url(), copy));
        let ends = self.kafka.end_offsets(&self.topics).await;
        let transactions_before = self.database.transactions().await;
        let start = |replica| self.start_replica(binary, &config, replica);
        let mut processes = Vec::from_iter((0..self.deployment.replicas()).map(start));
        self.outcome.writing_time = self.wait_until_written(&processes, &ends).await;

        if self.outcome.stall.is_none() && settings.rolling_restart {
            for (replica, process) in processes.iter_mut().enumerate() {
                process.terminate();
                self.finish(&format!("{} before its restart", self.replica_name(replica)), process).await;
                *process = self.start_replica(binary, &config, replica);
            }
        }

        if self.outcome.stall.is_none() && settings.records.iter().any(|records| records.phase == Phase::Live)
        {
            let logins_before = proxy.logins();
            self.produce(Phase::Live).await;
            self.wait_until_written(&processes, &self.kafka.end_offsets(&self.topics).await).await;
            self.outcome.add_cost("logins for live records", proxy.logins() - logins_before, 20);
        }

        let transactions = self.database.transactions().await - transactions_before;
        self.outcome.add_cost("transactions", transactions, 100);
        self.outcome.add_cost("round trips", proxy.round_trips(), 300);
        self.outcome.add_cost("logins", proxy.logins(), 20);
        self.outcome.add_cost("connections", proxy.peak_connections(), 5);
        self.outcome.add_cost("Kafka requests", broker.requests(), 300);
        if let Some(peak) = processes.iter().filter_map(|process| Some(process.peak_mb()? as u64)).max() {
            self.outcome.add_cost("memory in MiB", peak, 32);
        }

        for process in processes.iter().filter(|process| process.is_running()) {
            if self.outcome.stall.is_some() { process.kill9() } else { process.terminate() }
        }
        for (replica, process) in processes.iter().enumerate() {
            self.finish(&self.replica_name(replica), process).await;
        }
    }

    /// Waits until every sink has reached these offsets, or records a stall. Returns the time since the first
    /// commit.
    async fn wait_until_written(
        &mut self,
        processes: &[Process],
        ends: &BTreeMap<String, Vec<i64>>,
    ) -> Duration {
        let topics = self.sinks.values().filter_map(|(_, sink)| sink.get("topics")?.as_array()).flatten();
        let partitions: usize = topics.filter_map(|topic| Some(ends.get(topic.as_str()?)?.len())).sum();
        let total = |positions: &[Position]| positions.iter().map(|position| position.offset).sum::<i64>();

        let stall_limit = self.deployment.settings.stall_seconds.map_or(STALL_LIMIT, Duration::from_secs);
        let began = Instant::now();
        let mut last_progress = began;
        let mut first_commit = None;
        let mut committed = total(&self.database.positions().await);
        loop {
            let positions = self.database.positions().await;
            if total(&positions) != committed {
                committed = total(&positions);
                last_progress = Instant::now();
                first_commit.get_or_insert(last_progress);
            }

            let stopped = positions.iter().filter(|position| position.is_stopped).count();
            let is_complete =
                |position: &&Position| position.offset >= ends[&position.topic][position.partition as usize];
            let waiting = partitions.saturating_sub(stopped + positions.iter().filter(is_complete).count());

            if stopped > self.deployment.settings.stopped_partitions {
                self.outcome.stall = Some("a partition stopped".into());
            } else if !processes.iter().all(Process::is_running) {
                self.outcome.stall = Some("the process ended".into());
            } else if last_progress.elapsed() > stall_limit || began.elapsed() > TIME_LIMIT {
                self.outcome.stall = Some(format!("{waiting} of {partitions} partitions behind"));
            } else if waiting > 0 {
                tokio::time::sleep(POLL_EVERY).await;
                continue;
            }
            return first_commit.map_or(Duration::ZERO, |first| last_progress - first);
        }
    }

    async fn read_tables(&mut self) {
        for (name, table) in self.database.contents().await {
            if self.deployment.settings.counted_tables.contains(&name) {
                self.outcome.add_cost(&format!("rows of {name}"), table.rows.len() as u64, 50);
            } else {
                self.outcome.tables.insert(name, table);
            }
        }
    }
}

fn command(binary: &Path, config: &str) -> Launch {
    Launch::new(binary).file("oncesink.toml", config)
}

/// Returns a section of a configuration, and adds it if it is missing.
fn section<'t>(parent: &'t mut toml::Table, name: &str) -> &'t mut toml::Table {
    let value = parent.entry(name).or_insert_with(|| toml::Table::new().into());
    value.as_table_mut().unwrap_or_else(|| panic!("oncesink.toml: {name} must be a table"))
}
