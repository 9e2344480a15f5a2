//! A pipeline that also has a Kafka sink and a relay, so that one process uses every kind of Kafka client.

use oncesink_test_support::eventually_within;
use oncesink_test_support::process::{Launch, Line, Process};

use super::{TIMEOUT, TestPipeline};

/// A pipeline whose configuration also has a Kafka sink and a relay.
pub(crate) struct AllClientsPipeline {
    pub(crate) pipeline: TestPipeline,
}

impl AllClientsPipeline {
    /// Adds the Kafka sink and the relay to a pipeline, which must have one partition.
    pub(crate) async fn new(pipeline: TestPipeline) -> Self {
        let fixture = Self { pipeline };
        for topic in fixture.output_topics() {
            fixture.pipeline.kafka.create_topic(&topic, 1, &[]).await;
        }

        // The first login at a broker that has just started may take longer than a command waits.
        let migrate = async || fixture.command("migrate").run(TIMEOUT).await;
        let is_unreachable = |line: &Line| line.text.contains("Kafka does not answer");
        let (code, lines) =
            eventually_within(TIMEOUT, migrate, |(_, lines)| !lines.iter().any(is_unreachable)).await;
        assert_eq!(code, 0, "migrate: {lines:#?}");
        fixture
    }

    /// Returns the topics to which the Kafka sink and the relay write.
    fn output_topics(&self) -> [String; 2] {
        ["copy", "events"].map(|name| format!("{}.{name}", self.pipeline.topic))
    }

    /// Prepares a subcommand with the extended configuration.
    pub(crate) fn command(&self, subcommand: &str) -> Launch {
        let TestPipeline { topic, url, .. } = &self.pipeline;
        let [copy, events] = self.output_topics();
        let config = format!(
            "{}[sinks.copy]\ntopics = ['{topic}']\ngroup = '{copy}'\ntarget = {{ kind = 'kafka', topic = '{copy}' }}\n\
             [relays.{topic}]\ntopic = '{events}'\nsource = {{ kind = 'postgres', url = '{url}' }}\n",
            self.pipeline.config()
        );
        self.pipeline.command(&[subcommand]).file("oncesink.toml", &config)
    }

    /// Runs a subcommand, and asserts that it succeeds.
    pub(crate) async fn run_successfully(&self, subcommand: &str) {
        let (code, lines) = self.command(subcommand).run(TIMEOUT).await;
        assert_eq!(code, 0, "{subcommand}: {lines:#?}");
    }

    /// Produces one record and inserts one outbox event.
    pub(crate) async fn send(&mut self) {
        let insert = format!(
            "INSERT INTO oncesink_outbox (aggregate_type, aggregate_id, event_type, payload) VALUES ('order', '1', 'paid', '{}')",
            super::row(0, self.pipeline.expected_rows())
        );
        self.pipeline.schema.execute(&insert).await;
        self.pipeline.produce(1).await;
    }

    /// Sends a record and an event, and waits until everything sent so far has reached each target once.
    pub(crate) async fn send_and_verify(&mut self, process: &Process) {
        self.send().await;

        let expected = Vec::from_iter(0..self.pipeline.expected_rows());
        for topic in self.output_topics() {
            let read_state = async || (self.sequence_numbers(&topic).await, process.text());
            let (numbers, log) =
                eventually_within(TIMEOUT, read_state, |(numbers, _)| numbers.last() == expected.last())
                    .await;
            assert_eq!(numbers, expected, "{topic}: {log}");
        }
        self.pipeline.wait_for_all_rows().await;
    }

    /// Returns the sequence numbers of the committed records in a topic.
    async fn sequence_numbers(&self, topic: &str) -> Vec<i64> {
        let sequence_number =
            |text: &str| serde_json::from_str::<serde_json::Value>(text).ok()?["seq"].as_i64();
        self.pipeline
            .kafka
            .read_committed(topic)
            .await
            .iter()
            .filter_map(|record| sequence_number(record.value_text()))
            .collect()
    }
}
