//! The servers, a topic with its table, and the command between them.

use std::time::{Duration, Instant};

use oncesink_test_support::eventually;
use oncesink_test_support::kafka::{KafkaCluster, KafkaOptions};
use oncesink_test_support::postgres::{PostgresServer, Schema};
use oncesink_test_support::process::{Launch, Process, program};

/// Far more than any run needs on a busy machine.
pub(crate) const PATIENCE: Duration = Duration::from_secs(1800);
/// A broker's heap for topics of gigabytes and of a thousand partitions.
const HEAP_MB: u32 = 512;

/// One broker and one database server.
pub(crate) struct Arena {
    pub(crate) kafka: KafkaCluster,
    pub(crate) postgres: PostgresServer,
}

/// A table and what is written into it: every sink has a schema, and so a state, of its own.
pub(crate) struct Sink {
    pub(crate) schema: Schema,
    config: String,
}

impl Arena {
    pub(crate) async fn open() -> Self {
        let settings =
            [("track_commit_timestamp", "on"), ("shared_buffers", "128MB"), ("max_wal_size", "1GB")];
        let (kafka, postgres) = tokio::join!(
            KafkaCluster::start(KafkaOptions::one().heap_mb(HEAP_MB).network()),
            PostgresServer::start_with(&settings)
        );
        Self { kafka, postgres }
    }

    /// A sink of the topic into a new table `orders` with these columns: the defaults, but for further keys of the sink and of Kafka.
    pub(crate) async fn sink(&self, topic: &str, columns: &str, keys: &str, kafka: &str) -> Sink {
        let schema = self.postgres.schema("bounds").await;
        schema.execute(&format!("CREATE TABLE orders ({columns})")).await;
        let config = format!(
            "[kafka]\nbrokers = \"{}\"\n{kafka}\n[http]\nlisten = \"127.0.0.1:0\"\n\n[sinks.orders]\ntopics = [\"{topic}\"]\ngroup = \"{}\"\n{keys}\n\
             table = {{ table = \"orders\" }}\ntarget = {{ kind = \"postgres\", url = \"{}\" }}\n",
            self.kafka.bootstrap(),
            schema.name(),
            schema.url(),
        );
        let sink = Sink { schema, config };
        sink.finish(&sink.start(&["migrate"])).await;
        sink
    }
}

impl Sink {
    /// The same sink with something else in its file.
    pub(crate) fn with(&self, old: &str, new: &str) -> Self {
        assert!(self.config.contains(old), "{old} in {}", self.config);
        Self { schema: self.schema.clone(), config: self.config.replace(old, new) }
    }

    /// The released command with this sink's file.
    pub(crate) fn start(&self, arguments: &[&str]) -> Process {
        let launch = Launch::new(program()).file("oncesink.toml", &self.config);
        launch.args(["--config", "oncesink.toml"]).args(arguments.iter().copied()).start()
    }

    /// Waits until the table has so many rows.
    pub(crate) async fn has_rows(&self, rows: u64) {
        eventually(PATIENCE, async || (self.schema.count("orders").await as u64 == rows).then_some(())).await;
    }

    /// Waits for a good end; gives the seconds that it took and the most memory that was resident, in MB.
    pub(crate) async fn finish(&self, process: &Process) -> (f64, f64) {
        let (begin, mut peak) = (Instant::now(), 0.0);
        while let Some(now) = process.peak_mb() {
            peak = now;
            assert!(begin.elapsed() < PATIENCE, "still running; all lines:\n{}", process.text());
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        let took = begin.elapsed().as_secs_f64();
        assert_eq!(process.wait_exit(PATIENCE).await, 0, "{}", process.text());
        (took, peak)
    }
}
