//! The instances of oncesink or of the control, with their own topic, Redis server and proxy.

use std::fs::{self, File};
use std::io::Write;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use oncesink_test_support::kafka::{GroupOffsets, Kafka};
use oncesink_test_support::process::{Launch, Process, program};
use oncesink_test_support::redis::RedisServer;

use super::control;
use super::counters::{self, PREFIX};
use super::proxy::{CaughtWrite, Moment, Proxy};
use crate::contender::{Kind, ROWS, SESSION};
use crate::instances::PATIENCE;
use crate::orders::PARTITIONS;

const INSTANCES: usize = 3;
const LOOK_EVERY: Duration = Duration::from_millis(100);

pub(super) struct Side<'k> {
    pub(super) kind: Kind,
    pub(super) instances: Vec<Process>,
    pub(super) server: RedisServer,
    /// The number of records in the topic.
    pub(super) produced: i64,
    kafka: &'k Kafka,
    /// The topic, which is also the name of the consumer group.
    topic: String,
    offsets: GroupOffsets,
    proxy: Proxy,
    /// The proxy's port for each instance.
    ports: [u16; INSTANCES],
}

impl<'k> Side<'k> {
    pub(super) async fn start(kafka: &'k Kafka, kind: Kind) -> Self {
        let topic = format!("increments-{kind}");
        kafka.create_topic(&topic, PARTITIONS, &[]).await;
        // Without rewrites, all commands are in one append-only file.
        let server =
            RedisServer::start_with(&[("auto-aof-rewrite-percentage", "0"), ("aof-load-truncated", "no")]);
        let proxy = Proxy::new(server.port());
        let ports = std::array::from_fn(|instance| proxy.listen(instance));
        let offsets = kafka.group_offsets(&topic);
        let mut side =
            Self { kind, instances: Vec::new(), server, produced: 0, kafka, topic, offsets, proxy, ports };
        side.instances = (0..INSTANCES).map(|instance| side.launch(instance).start()).collect();
        side
    }

    fn launch(&self, instance: usize) -> Launch {
        let (brokers, topic, port) = (self.kafka.bootstrap(), &self.topic, self.ports[instance]);
        let instance = format!("instance-{instance}");
        if self.kind != Kind::Oncesink {
            return control::Arguments { brokers: brokers.into(), topic: topic.clone(), instance, port }
                .launch();
        }
        let session = SESSION.as_millis();
        let file = format!(
            r#"[kafka]
brokers = "{brokers}"
session.timeout.ms = {session}
group.instance.id = "{instance}"

[http]
listen = "127.0.0.1:0"

[sinks.counters]
topics = ["{topic}"]
group = "{topic}"
batch = {{ rows = {ROWS} }}
target = {{ kind = "redis", url = "redis://127.0.0.1:{port}" }}

[[sinks.counters.operations]]
command = "incrby"
key = "{PREFIX}${{value.account}}"
amount = "value.amount"
"#
        );
        let launch = Launch::new(program()).file("oncesink.toml", &file).env("RUST_LOG", "info");
        launch.args(["--config", "oncesink.toml", "run"])
    }

    /// Kills an instance with SIGKILL, and starts it again under the same name.
    pub(super) fn kill(&mut self, instance: usize) {
        self.instances[instance].kill9();
        self.instances[instance] = self.launch(instance).start();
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
        self.until("a write", async || {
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
        self.until("all records to be processed", async || processed().await >= self.produced).await;
    }

    /// Ends the instances. oncesink then runs once more to the end of the topic, so that wrong offsets show
    /// in the counters.
    pub(super) async fn finish(&mut self) {
        let instances = std::mem::take(&mut self.instances);
        if self.kind != Kind::Oncesink {
            return;
        }
        let ends_well = async |process: &Process| {
            assert_eq!(process.wait_exit(PATIENCE).await, 0, "{}", process.text());
        };
        instances.iter().for_each(Process::terminate);
        for process in &instances {
            ends_well(process).await;
        }
        ends_well(&self.launch(0).arg("--until-end").start()).await;
    }

    async fn until(&self, what: &str, mut holds: impl AsyncFnMut() -> bool) {
        let begin = Instant::now();
        while !holds().await {
            let problem = match self.instances.iter().all(Process::is_running) {
                false => "an instance ended by itself",
                true if begin.elapsed() > PATIENCE => "the time ran out",
                true => {
                    tokio::time::sleep(LOOK_EVERY).await;
                    continue;
                }
            };
            let logs = Vec::from_iter(self.instances.iter().map(Process::text)).join("\n--\n");
            let books = counters::books(&self.server, self.produced);
            panic!("{logs}\n{}: {problem} while waiting for {what}; {books}", self.kind);
        }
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
