//! Kafka Connect in standalone mode, with Debezium's sources for Postgres and MySQL on its class path.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use super::{Kafka, install};
use crate::process::{Launch, Process};
use crate::{cache, ports};

/// A worker. Dropping it kills it.
#[derive(Debug)]
pub struct Connect(Process);

impl Connect {
    /// Starts it with the properties of each connector, and waits for nothing. Keys and values are JSON. Files that connectors name go with the worker.
    pub fn start(kafka: &Kafka, connectors: &[String]) -> Self {
        let mut pom = DefaultHasher::new();
        include_str!("../../connect/pom.xml").hash(&mut pom);
        let jars = cache::entry(&format!("connect-{:016x}", pom.finish()), |place| {
            install::fetch_jars("connect", place)
        });
        let worker = format!(
            "bootstrap.servers={}
             listeners=http://127.0.0.1:{}
             key.converter=org.apache.kafka.connect.json.JsonConverter
             value.converter=org.apache.kafka.connect.json.JsonConverter
             offset.storage.file.filename=offsets
             offset.flush.interval.ms=5000
             task.shutdown.graceful.timeout.ms=60000
             plugin.discovery=service_load
             producer.compression.type=lz4
             producer.batch.size=262144",
            kafka.bootstrap(),
            ports::free()
        );
        let mut launch = Launch::new("java")
            .args(["-Xmx768m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:+ExitOnOutOfMemoryError"])
            .args(["-cp", &install::class_path(&jars), "org.apache.kafka.connect.cli.ConnectStandalone"]);
        for (number, properties) in [&worker].into_iter().chain(connectors).enumerate() {
            let name = format!("{number}.properties");
            launch = launch.file(&name, properties).arg(&name);
        }
        Self(launch.start())
    }

    /// The errors that it has logged.
    pub fn log(&self) -> String {
        self.0.text()
    }

    /// Whether it runs and none of its tasks has given up.
    pub fn works(&self) -> bool {
        self.0.is_running() && !self.log().contains("unrecoverable exception")
    }

    /// Ends it in good order: what its producers held is in Kafka then.
    pub async fn stop(self) {
        self.0.terminate();
        self.0.wait_exit(Duration::from_secs(300)).await;
    }
}
