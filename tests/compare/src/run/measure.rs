//! Runs the sinks of a prepared deployment behind counting relays, and measures what they cost.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use oncesink_test_support::kafka::DistantBroker;
use oncesink_test_support::postgres::{Pooler, Postgres};
use oncesink_test_support::process::Process;
use oncesink_test_support::production::cpu_time;
use oncesink_test_support::proxy::DelayProxy;
use oncesink_test_support::scrape::Http;

use super::{POLL_EVERY, Run, STALL_LIMIT, command, section};
use crate::database::Position;
use crate::deployment::{PoolMode, PoolerSettings};
use crate::production::{self, Incident, Meter};
use crate::records::Phase;

/// A process has stalled if it has not written the records of a phase within this time.
const TIME_LIMIT: Duration = Duration::from_secs(120);
/// An incident ends when no offset has moved for this long.
const INCIDENT_PATIENCE: Duration = Duration::from_secs(8);
const CPU_NOISE_MS: u64 = 1000;

/// The end offsets of each topic's partitions.
type Ends = BTreeMap<String, Vec<i64>>;

/// The running sinks, and what counts their costs.
struct Sinks {
    processes: Vec<Process>,
    proxy: DelayProxy,
    broker: DistantBroker,
    meter: Meter,
    transactions_before: u64,
    cpu_before: Duration,
}

/// How far the sinks have come.
struct Progress {
    stall: Option<String>,
    partitions_behind: usize,
    /// The time from the first commit to the last.
    writing_time: Duration,
}

impl Run<'_> {
    /// Runs the sinks until they have written all records.
    pub(super) async fn measure(&mut self, binary: &Path) {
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
        let application_url = self.database.with_role(&url, 0);
        let application = production::start_application(self.deployment, &application_url).await;

        let meter = Meter::start(self.deployment, &mut self.database).await;
        let transactions_before = self.database.transactions().await;
        let cpu_before = self.server_cpu();
        let start = |replica| self.start_replica(binary, &config, replica);
        let processes = Vec::from_iter((0..self.deployment.replicas()).map(start));
        let mut sinks = Sinks { processes, proxy, broker, meter, transactions_before, cpu_before };
        self.outcome.writing_time = self.wait_until_written(&mut sinks, &ends).await;

        if let Some(application) = application {
            production::check_application(application, &mut self.outcome).await;
        }
        if self.outcome.stall.is_none() && settings.rolling_restart {
            self.restart_each(&mut sinks.processes, binary, &config).await;
        }

        if settings.ignore_live_costs {
            self.add_costs(&sinks).await;
        }
        if self.outcome.stall.is_none() && self.deployment.has_live_records() {
            self.write_live_records(&mut sinks, &application_url).await;
        }
        if !settings.ignore_live_costs {
            self.add_costs(&sinks).await;
        }

        self.stop(&sinks.processes).await;
        drop(pooler);
        sinks.meter.finish(&mut self.database, &mut self.outcome).await;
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

    async fn restart_each(&mut self, processes: &mut [Process], binary: &Path, config: &str) {
        for (replica, process) in processes.iter_mut().enumerate() {
            process.terminate();
            self.finish(&format!("{} before its restart", self.replica_name(replica)), process).await;
            *process = self.start_replica(binary, config, replica);
        }
    }

    async fn stop(&mut self, processes: &[Process]) {
        for process in processes.iter().filter(|process| process.is_running()) {
            if self.outcome.stall.is_some() { process.kill9() } else { process.terminate() }
        }
        for (replica, process) in processes.iter().enumerate() {
            self.finish(&self.replica_name(replica), process).await;
        }
    }

    /// Produces the live records during the deployment's incident, if any, and waits until they are written.
    async fn write_live_records(&mut self, sinks: &mut Sinks, application_url: &str) {
        let logins_before = sinks.proxy.logins();
        let cpu_before = self.server_cpu();
        let incident = Incident::begin(self.deployment, &mut self.database, application_url).await;

        self.produce(Phase::Live).await;
        let ends = self.kafka.end_offsets(&self.topics).await;
        if let Some(incident) = incident {
            let progress = self.follow(sinks, &ends, INCIDENT_PATIENCE).await;
            self.outcome.add_cost("partitions held up", progress.partitions_behind as u64, 0);
            drop(incident);
        }
        self.wait_until_written(sinks, &ends).await;

        if !self.deployment.settings.ignore_live_costs {
            self.outcome.add_cost("logins for live records", sinks.proxy.logins() - logins_before, 20);
            self.add_cpu_cost("server CPU for live records in ms", cpu_before);
        }
    }

    /// Records the costs since the start of the sinks.
    async fn add_costs(&mut self, sinks: &Sinks) {
        self.add_cpu_cost("server CPU in ms", sinks.cpu_before);

        let transactions = self.database.transactions().await - sinks.transactions_before;
        self.outcome.add_cost("transactions", transactions, 100);
        self.outcome.add_cost("round trips", sinks.proxy.round_trips(), 300);
        self.outcome.add_cost("logins", sinks.proxy.logins(), 20);
        self.outcome.add_cost("connections", sinks.proxy.peak_connections(), 5);
        self.outcome.add_cost("Kafka requests", sinks.broker.requests(), 300);

        let peaks = sinks.processes.iter().filter_map(|process| Some(process.peak_mb()? as u64));
        if let Some(peak) = peaks.max() {
            self.outcome.add_cost("memory in MiB", peak, 32);
        }

        if self.deployment.settings.counts_retries && self.outcome.stall.is_none() {
            self.outcome.add_cost("retries", retries(&sinks.processes).await, 0);
        }
    }

    fn add_cpu_cost(&mut self, name: &str, before: Duration) {
        let used = self.server_cpu().saturating_sub(before);
        self.outcome.add_cost(name, used.as_millis() as u64, CPU_NOISE_MS);
    }

    /// Returns the server's CPU time. On Postgres, it excludes the session that polls the offsets.
    fn server_cpu(&self) -> Duration {
        cpu_time(self.server.pid).saturating_sub(self.database.backend.map_or(Duration::ZERO, cpu_time))
    }

    /// Waits until every sink has reached these offsets, or records a stall. Returns the time since the first
    /// commit.
    async fn wait_until_written(&mut self, sinks: &mut Sinks, ends: &Ends) -> Duration {
        let stall_limit = self.deployment.settings.stall_seconds.map_or(STALL_LIMIT, Duration::from_secs);
        let progress = self.follow(sinks, ends, stall_limit).await;

        if progress.stall.is_some() {
            self.outcome.stall = progress.stall;
        }
        progress.writing_time
    }

    /// Waits until every sink has reached these offsets, or has stalled.
    async fn follow(&mut self, sinks: &mut Sinks, ends: &Ends, stall_limit: Duration) -> Progress {
        let topics = self.sinks.values().filter_map(|(_, sink)| sink.get("topics")?.as_array()).flatten();
        let partitions: usize = topics.filter_map(|topic| Some(ends.get(topic.as_str()?)?.len())).sum();
        let total = |positions: &[Position]| positions.iter().map(|position| position.offset).sum::<i64>();

        let began = Instant::now();
        let mut last_progress = began;
        let mut first_commit = None;
        let mut committed = total(&self.database.positions().await);
        loop {
            sinks.meter.sample(&mut self.database).await;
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

            let stall = if stopped > self.deployment.settings.stopped_partitions {
                Some("a partition stopped".into())
            } else if !sinks.processes.iter().all(Process::is_running) {
                Some("the process ended".into())
            } else if last_progress.elapsed() > stall_limit || began.elapsed() > TIME_LIMIT {
                Some(format!("{waiting} of {partitions} partitions behind"))
            } else if waiting > 0 {
                tokio::time::sleep(POLL_EVERY).await;
                continue;
            } else {
                None
            };

            let writing_time = first_commit.map_or(Duration::ZERO, |first| last_progress - first);
            return Progress { stall, partitions_behind: waiting, writing_time };
        }
    }
}

/// Returns how many transactions the processes have retried, as after a deadlock or a lock timeout.
async fn retries(processes: &[Process]) -> u64 {
    let mut retries = 0.0;
    for process in processes {
        retries += Http::of(process).await.scrape().await.sum("oncesink_retries_total", &[]);
    }
    retries as u64
}
