//! Runs Kafka Connect in standalone mode. Its class path has either Debezium's sources for Postgres and MySQL
//! or Debezium's JDBC sink.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::{Kafka, install};
use crate::process::{Launch, Process};
use crate::{cache, ports, programs};

const JDBC_POM: &str = include_str!("../../connect-jdbc/pom.xml");
/// JVM options for fast startup and low resource use.
pub(super) const SMALL_JVM: &[&str] = &["-Xmx768m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"];

/// A Kafka Connect worker, which is killed when it is dropped.
#[derive(Debug)]
pub struct Connect {
    process: Process,
    /// The port of the REST API.
    port: u16,
}

impl Connect {
    /// Starts a worker with the properties of each connector, without waiting for it. Keys and values are
    /// JSON. Files that the connectors name are removed with the worker.
    pub fn start(kafka: &Kafka, connectors: &[String]) -> Self {
        Self::launch(kafka, "connect", include_str!("../../connect/pom.xml"), SMALL_JVM, "", connectors)
    }

    /// Like [`Self::start`], with the source offsets in a file from which a later worker can continue.
    pub fn with_offsets_file(kafka: &Kafka, connectors: &[String], file: &std::path::Path) -> Self {
        let extra_properties = format!("offset.storage.file.filename={}", file.display());
        Self::launch(
            kafka,
            "connect",
            include_str!("../../connect/pom.xml"),
            SMALL_JVM,
            &extra_properties,
            connectors,
        )
    }

    /// Starts a worker with JDBC sinks that commit their offsets only when they are stopped.
    pub fn with_jdbc_sinks(kafka: &Kafka, connectors: &[String]) -> Self {
        let extra_properties = "offset.flush.interval.ms=3600000\nconsumer.session.timeout.ms=15000";
        Self::launch(kafka, "connect-jdbc", JDBC_POM, SMALL_JVM, extra_properties, connectors)
    }

    /// Starts a worker with JDBC sinks that commit their offsets every two seconds.
    pub fn with_committing_sinks(kafka: &Kafka, connectors: &[String]) -> Self {
        let extra_properties = "offset.flush.interval.ms=2000\noffset.flush.timeout.ms=60000";
        Self::launch(kafka, "connect-jdbc", JDBC_POM, SMALL_JVM, extra_properties, connectors)
    }

    /// Starts a worker with JDBC sinks, Connect's default heap, the optimizing compiler and the throughput
    /// collector.
    pub fn tuned_for_throughput(kafka: &Kafka, connectors: &[String]) -> Self {
        let jvm = ["-Xms256m", "-Xmx2g", "-XX:+UseParallelGC"];
        Self::launch(kafka, "connect-jdbc", JDBC_POM, &jvm, "consumer.session.timeout.ms=10000", connectors)
    }

    /// Returns the versions of Connect and of the JDBC sink, for reports.
    pub fn jdbc_versions() -> String {
        let [kafka, debezium] = ["<kafka.version>", "<debezium.version>"].map(|tag| {
            JDBC_POM.split_once(tag).and_then(|(_, rest)| rest.split('<').next()).expect("a version")
        });
        format!("Connect {kafka}, Debezium {debezium}")
    }

    fn launch(
        kafka: &Kafka,
        folder: &str,
        pom: &str,
        jvm: &[&str],
        extra_properties: &str,
        connectors: &[String],
    ) -> Self {
        let port = ports::free();
        let jars = cached_jars(folder, pom);

        let worker = format!(
            "bootstrap.servers={}
             listeners=http://127.0.0.1:{port}
             key.converter=org.apache.kafka.connect.json.JsonConverter
             value.converter=org.apache.kafka.connect.json.JsonConverter
             offset.storage.file.filename=offsets
             offset.flush.interval.ms=5000
             task.shutdown.graceful.timeout.ms=60000
             plugin.discovery=service_load
             producer.compression.type=lz4
             producer.batch.size=262144
             {extra_properties}",
            kafka.bootstrap(),
        );

        let mut launch = Launch::new(programs::java())
            .args(jvm.iter().copied())
            .arg("-XX:+ExitOnOutOfMemoryError")
            .args(["-cp", &install::class_path(&jars), "org.apache.kafka.connect.cli.ConnectStandalone"]);
        for (number, properties) in [&worker].into_iter().chain(connectors).enumerate() {
            let name = format!("{number}.properties");
            launch = launch.file(&name, properties).arg(&name);
        }
        Self { process: launch.start(), port }
    }

    /// Sends the command `stop` or `resume` to a connector.
    pub async fn send_command(&self, connector: &str, command: &str) {
        let mut stream = TcpStream::connect(("127.0.0.1", self.port)).await.expect("the REST API");
        let request = format!("PUT /connectors/{connector}/{command} HTTP/1.0\r\nContent-Length: 0\r\n\r\n");
        stream.write_all(request.as_bytes()).await.expect("a request");

        let mut response = String::new();
        stream.read_to_string(&mut response).await.expect("a response");
        assert!(response.split(' ').nth(1).is_some_and(|status| status.starts_with('2')), "{response}");
    }

    /// Returns the process id of the JVM.
    pub fn pid(&self) -> u32 {
        self.process.pid()
    }

    /// Kills the worker with SIGKILL.
    pub fn kill9(self) {
        self.process.kill9();
    }

    /// Returns the errors that the worker has logged.
    pub fn log(&self) -> String {
        self.process.text()
    }

    /// Whether its JVM is running.
    pub fn is_running(&self) -> bool {
        self.process.is_running()
    }

    /// Whether the worker is running and none of its tasks has failed.
    pub fn is_healthy(&self) -> bool {
        self.process.is_running() && !self.log().contains("unrecoverable exception")
    }

    /// Shuts the worker down cleanly, which flushes its producers.
    pub async fn stop(self) {
        self.process.terminate();
        self.process.wait_exit(Duration::from_secs(300)).await;
    }
}

/// Returns the folder with the jars that a POM lists, and downloads them if the POM has changed.
pub(super) fn cached_jars(folder: &str, pom: &str) -> std::path::PathBuf {
    let mut hasher = DefaultHasher::new();
    pom.hash(&mut hasher);
    cache::entry(&format!("connect-{:016x}", hasher.finish()), |target| install::fetch_jars(folder, target))
}
