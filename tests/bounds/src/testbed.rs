//! The servers of a measurement, and the sinks that run between them.

use std::time::{Duration, Instant};

use oncesink_test_support::eventually;
use oncesink_test_support::kafka::{KafkaCluster, KafkaOptions};
use oncesink_test_support::postgres::{PostgresServer, Schema};
use oncesink_test_support::process::{Launch, Process, program};

/// This is far longer than any run needs, even on a busy machine.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(1800);
/// The broker's heap is large enough for topics with gigabytes of data or 1,000 partitions.
const HEAP_MB: u32 = 512;

/// One broker and one database server.
pub(crate) struct Testbed {
    pub(crate) kafka: KafkaCluster,
    pub(crate) postgres: PostgresServer,
}

/// A sink and its table. Each sink has its own schema, and therefore its own offsets table.
pub(crate) struct Sink {
    pub(crate) schema: Schema,
    config: String,
}

impl Testbed {
    pub(crate) async fn start() -> Self {
        let settings =
            [("track_commit_timestamp", "on"), ("shared_buffers", "128MB"), ("max_wal_size", "1GB")];
        let (kafka, postgres) = tokio::join!(
            KafkaCluster::start(KafkaOptions::one().heap_mb(HEAP_MB).network()),
            PostgresServer::start_with(&settings)
        );
        Self { kafka, postgres }
    }

    /// Creates a table `orders` with these columns, and a sink that writes the topic into it. `sink_options`
    /// and `kafka_options` are added to the default configuration.
    pub(crate) async fn sink(
        &self,
        topic: &str,
        columns: &str,
        sink_options: &str,
        kafka_options: &str,
    ) -> Sink {
        let schema = self.postgres.schema("bounds").await;
        schema.execute(&format!("CREATE TABLE orders ({columns})")).await;

        let config = format!(
            "[kafka]\nbrokers = \"{}\"\n{kafka_options}\n[http]\nlisten = \"127.0.0.1:0\"\n\n[sinks.orders]\ntopics = [\"{topic}\"]\ngroup = \"{}\"\n{sink_options}\n\
             table = {{ table = \"orders\" }}\ntarget = {{ kind = \"postgres\", url = \"{}\" }}\n",
            self.kafka.bootstrap(),
            schema.name(),
            schema.url(),
        );

        let sink = Sink { schema, config };
        sink.wait_for_success(&sink.start(&["migrate"])).await;
        sink
    }
}

impl Sink {
    /// Returns the same sink with `old` replaced by `new` in its configuration.
    pub(crate) fn with_replacement(&self, old: &str, new: &str) -> Self {
        assert!(self.config.contains(old), "{old} is not in {}", self.config);
        Self { schema: self.schema.clone(), config: self.config.replace(old, new) }
    }

    /// Prepares the command with this sink's configuration.
    pub(crate) fn launch(&self, arguments: &[&str]) -> Launch {
        let launch = Launch::new(program()).file("oncesink.toml", &self.config);
        launch.args(["--config", "oncesink.toml"]).args(arguments.iter().copied())
    }

    /// Starts the command with this sink's configuration.
    pub(crate) fn start(&self, arguments: &[&str]) -> Process {
        self.launch(arguments).start()
    }

    /// Waits until the table has exactly this many rows.
    pub(crate) async fn wait_for_rows(&self, rows: u64) {
        eventually(TIMEOUT, async || (self.schema.count("orders").await as u64 == rows).then_some(())).await;
    }

    /// Waits until the process exits successfully. Returns the time waited in seconds, and the peak resident
    /// memory in MB.
    pub(crate) async fn wait_for_success(&self, process: &Process) -> (f64, f64) {
        let started = Instant::now();
        let mut peak = 0.0;
        while let Some(current_peak) = process.peak_mb() {
            peak = current_peak;
            assert!(started.elapsed() < TIMEOUT, "still running; all lines:\n{}", process.text());
            tokio::time::sleep(Duration::from_millis(20)).await;
        }

        let seconds = started.elapsed().as_secs_f64();
        assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
        (seconds, peak)
    }
}
