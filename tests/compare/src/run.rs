//! Runs one deployment with one binary, in a new database and with new topics.

mod measure;

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::process::{Launch, Process};
use oncesink_test_support::{unique, workloads};
use toml::Value;

use crate::database::Database;
use crate::deployment::Deployment;
use crate::outcome::Outcome;
use crate::production;
use crate::records::Phase;
use crate::servers::{DatabaseServer, Servers};

/// A process has stalled if no offset moves for this long, or if it takes this long to end.
const STALL_LIMIT: Duration = Duration::from_secs(45);
const POLL_EVERY: Duration = Duration::from_millis(25);

struct Run<'r> {
    deployment: &'r Deployment,
    kafka: &'r Kafka,
    prefix: &'r str,
    server: DatabaseServer<'r>,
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
    let (kafka, server) = tokio::join!(servers.kafka(), servers.database(deployment));
    if let Some(replicated) = server.replicated {
        // The replica lags during the run, so it takes no CPU time from the primary.
        replicated.stop_applying().await;
    }

    let mut run = Run {
        deployment,
        kafka,
        prefix,
        server,
        database: Database::create(server.url, deployment, prefix).await?,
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
    if let Some(replicated) = server.replicated {
        production::check_replica(replicated, prefix, &mut run.outcome).await;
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
