//! A pipeline on librdkafka's mock cluster, for tests that need no real broker or that inject mock faults.

use oncesink::kafka::MockCluster;
use oncesink_test_support::eventually_within;
use oncesink_test_support::process::Launch;

use super::{CommandOutput, TIMEOUT, TestDatabase, command_output, row};

/// The topic `orders` with one partition, its table, and the sink `s` between them.
pub(crate) struct MockPipeline<P> {
    pub(crate) cluster: MockCluster,
    pub(crate) schema: P,
    /// Further lines for `[kafka]`.
    pub(crate) kafka_lines: &'static str,
}

impl<P: TestDatabase> MockPipeline<P> {
    /// Creates the topic with this many records, the target table and the internal tables.
    pub(crate) async fn new(name: &str, records: i64) -> Self {
        let cluster = MockCluster::start().expect("a cluster");
        cluster.create_topic("orders", 1).expect("a topic");

        let schema = P::make(name).await;
        schema
            .execute(
                "CREATE TABLE orders (partition_id integer, seq bigint, note text, amount numeric(12,2))",
            )
            .await;

        let pipeline = Self { cluster, schema, kafka_lines: "" };
        pipeline.produce(0..records);
        pipeline.cli("migrate").await.assert_success();
        pipeline
    }

    /// Produces one record for each of these sequence numbers.
    pub(crate) fn produce(&self, seqs: std::ops::Range<i64>) {
        for seq in seqs {
            self.cluster.produce("orders", 0, None, Some(row(0, seq).as_bytes())).expect("a record");
        }
        self.cluster.flush().expect("all records");
    }

    /// Returns the text of the configuration file.
    pub(crate) fn config(&self) -> String {
        // The session timeout is short, so that a restart does not wait long for the previous member.
        format!(
            "[kafka]\nbrokers = \"{}\"\n\"session.timeout.ms\" = \"1000\"\n{}\n[http]\nlisten = \"127.0.0.1:0\"\n\
             [sinks.s]\ntopics = [\"orders\"]\ntarget = {{ kind = \"{}\", url = \"{}\" }}\n",
            self.cluster.brokers(),
            self.kafka_lines,
            P::KIND,
            self.schema.url()
        )
    }

    /// Prepares the command with these arguments and the log level `info`.
    pub(crate) fn launch(&self, args: &[&str]) -> Launch {
        self.shell(&format!("exec $oncesink {}", args.join(" "))).env("RUST_LOG", "info")
    }

    /// Prepares a shell script in which `$oncesink` is the command, for tests of pipes and redirection.
    pub(crate) fn shell(&self, script: &str) -> Launch {
        Launch::new("/bin/sh")
            .file("oncesink.toml", &self.config())
            .env("oncesink", env!("CARGO_BIN_EXE_oncesink"))
            .args(["-c", script])
    }

    /// Runs a command line to its end.
    pub(crate) async fn cli(&self, line: &str) -> CommandOutput {
        command_output(self.shell(&format!("exec $oncesink {line}")).run(TIMEOUT).await)
    }

    /// Waits for this many rows, and asserts that none is duplicated.
    pub(crate) async fn wait_for_rows(&self, count: i64) {
        eventually_within(TIMEOUT, || self.schema.count("orders"), |rows| *rows >= count).await;
        assert_eq!(self.schema.number("SELECT count(DISTINCT seq) FROM orders").await, count);
        assert_eq!(self.schema.count("orders").await, count);
    }
}
