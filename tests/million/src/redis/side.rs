//! The instances of oncesink or of the control, with their own topic, Redis server and proxy.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io::Write;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

use oncesink_test_support::driver::{InstanceGroup, Launcher, STEP_TIMEOUT, oncesink};
use oncesink_test_support::kafka::{GroupOffsets, Kafka};
use oncesink_test_support::process::{Launch, Process};
use oncesink_test_support::proxy::Proxy as SqlProxy;
use oncesink_test_support::redis::RedisServer;
use oncesink_test_support::relay::Relay;

use super::control;
use super::counters::{self, PREFIX};
use super::proxy::{CaughtWrite, Moment, Proxy};
use crate::contender::{Kind, ROWS, SESSION};
use crate::orders::PARTITIONS;

const NAMES: [&str; 3] = ["a", "b", "c"];
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub(super) struct Side<'k> {
    pub(super) kind: Kind,
    pub(super) group: InstanceGroup<Settings>,
    pub(super) server: RedisServer,
    /// The number of records in the topic.
    pub(super) produced: i64,
    kafka: &'k Kafka,
    /// The topic, which is also the name of the consumer group.
    topic: String,
    offsets: GroupOffsets,
    proxy: Proxy,
}

/// What the instances are started with.
pub(super) struct Settings {
    kind: Kind,
    brokers: String,
    topic: String,
    /// The proxy's listener for each instance, by name.
    relays: HashMap<&'static str, Relay>,
}

impl Launcher for Settings {
    fn launch(&self, name: &str, _: &str, _: Option<&SqlProxy>) -> Launch {
        let Self { brokers, topic, .. } = self;
        let port = self.relays[name].port();
        if self.kind != Kind::Oncesink {
            let arguments = control::Arguments {
                brokers: brokers.clone(),
                topic: topic.clone(),
                instance: name.into(),
                port,
            };
            return arguments.launch();
        }
        let sink = format!(
            "[sinks.counters]
             topics = [{topic:?}]
             group = {topic:?}
             batch.rows = {ROWS}
             target = {{ kind = 'redis', url = 'redis://127.0.0.1:{port}' }}

             [[sinks.counters.operations]]
             command = 'incrby'
             key = '{PREFIX}${{value.account}}'
             amount = 'value.amount'"
        );
        oncesink(brokers, name, &format!("session.timeout.ms = {}", SESSION.as_millis()), &sink).arg("run")
    }
}

impl<'k> Side<'k> {
    pub(super) async fn start(kafka: &'k Kafka, kind: Kind) -> Self {
        let topic = format!("increments-{kind}");
        kafka.create_topic(&topic, PARTITIONS, &[]).await;
        // Without rewrites, all commands are in one append-only file.
        let server =
            RedisServer::start_with(&[("auto-aof-rewrite-percentage", "0"), ("aof-load-truncated", "no")]);
        let proxy = Proxy::new(server.port());
        let relays = NAMES.into_iter().enumerate().map(|(index, name)| (name, proxy.listen(index))).collect();
        let offsets = kafka.group_offsets(&topic);
        let settings = Settings { kind, brokers: kafka.bootstrap().into(), topic: topic.clone(), relays };
        Self {
            kind,
            group: InstanceGroup::new(settings, &NAMES),
            server,
            produced: 0,
            kafka,
            topic,
            offsets,
            proxy,
        }
    }

    /// Produces records until the topic has `total` of them.
    pub(super) async fn produce_until(&mut self, total: i64) {
        self.kafka.produce(&self.topic, (self.produced..total).map(counters::record)).await;
        self.produced = total;
    }

    /// Produces records until the topic has `total` of them, and catches a write once about `percent` of the
    /// new records have been written.
    pub(super) async fn catch(&mut self, moment: Moment, total: i64, percent: i64) -> CaughtWrite {
        let mut caught = self.proxy.catch(moment, (total - self.produced) * percent / 100 / ROWS as i64);
        self.produce_until(total).await;
        let mut write = None;
        self.until("a write is caught", async || {
            write = caught.try_recv().ok();
            write.is_some()
        })
        .await;
        write.expect("a caught write")
    }

    /// Waits until all records so far have been processed.
    pub(super) async fn catch_up(&self) {
        // The control loses and repeats increments, so only its offsets show how far it is.
        let processed = async || match self.kind {
            Kind::Oncesink => counters::applied(&self.server),
            _ => self.offsets.of(&self.topic, PARTITIONS).await.iter().flatten().sum(),
        };
        self.until("all records are processed", async || processed().await >= self.produced).await;
    }

    /// Ends the instances. oncesink then runs once more to the end of the topic, so that wrong offsets show
    /// in the counters.
    pub(super) async fn finish(&mut self) {
        if self.kind != Kind::Oncesink {
            return self.group.processes().for_each(Process::kill9);
        }
        self.group.require(self.group.stop_all().await);
        self.group.restart_as(0, |launch| launch.arg("--until-end"));
        let process = self.group.process(0);
        assert_eq!(process.wait_exit(STEP_TIMEOUT).await, 0, "{}", process.text());
    }

    async fn until(&self, what: &str, holds: impl AsyncFnMut() -> bool) {
        let waited = self.group.until(what, POLL_INTERVAL, holds).await;
        if waited.is_err() {
            eprintln!("{}: {}", self.kind, counters::totals(&self.server, self.produced));
        }
        self.group.require(waited);
    }

    /// Returns the server's append-only file.
    pub(super) fn append_only_file(&self) -> AppendOnlyFile {
        let (_, folder): (String, String) = self.server.query(&["CONFIG", "GET", "dir"]);
        let path = PathBuf::from(folder).join("appendonlydir/appendonly.aof.1.incr.aof");
        let known_length = fs::metadata(&path).expect("the append-only file").len() as usize;
        AppendOnlyFile { path, known_length }
    }
}

/// The append-only file of a server, and the length that it had when this value was created.
pub(super) struct AppendOnlyFile {
    path: PathBuf,
    known_length: usize,
}

impl AppendOnlyFile {
    /// Removes the second half of what was appended since, as a power failure might. The server must be down.
    /// Returns whether increments were removed.
    pub(super) fn lose_tail(&self) -> bool {
        let bytes = fs::read(&self.path).expect("reading the append-only file");
        let kept = self.known_length.midpoint(bytes.len());
        let file = File::options().write(true).open(&self.path).expect("opening the append-only file");
        file.set_len(kept as u64).expect("truncating the append-only file");
        String::from_utf8_lossy(&bytes[kept..]).contains(PREFIX)
    }

    /// Removes an incomplete transaction from the end with `redis-check-aof`, as the guide recommends. The
    /// server's own repair can leave a part of it in the file, which the next restart would apply.
    pub(super) fn repair(&self, server: &RedisServer) {
        let cli = server.cli_program();
        let name = cli.file_name().expect("a program name").to_string_lossy().replace("-cli", "-check-aof");
        let mut command = Command::new(cli.with_file_name(name));
        command.arg("--fix").arg(self.path.with_file_name("appendonly.aof.manifest"));
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("starting redis-check-aof");
        // The program asks for confirmation only if the file is damaged, so it may have ended already.
        let _ = child.stdin.take().expect("a pipe").write_all(b"y\n");
        let output = child.wait_with_output().expect("waiting for redis-check-aof");
        assert!(output.status.success(), "redis-check-aof: {}", String::from_utf8_lossy(&output.stdout));
    }
}
