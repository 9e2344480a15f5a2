//! A pipeline that also has a Kafka sink and a relay, so that one process uses every kind of Kafka client.

use oncesink_test_support::eventually_within;
use oncesink_test_support::process::{Launch, Line, Process};

use super::{PATIENCE, TestPipeline};

pub(crate) struct Directions {
    pub(crate) pipeline: TestPipeline,
}

impl Directions {
    /// Adds the Kafka sink and the relay to a pipeline, which must have one partition.
    pub(crate) async fn new(pipeline: TestPipeline) -> Self {
        let all = Self { pipeline };
        for topic in all.outputs() {
            all.pipeline.kafka.create_topic(&topic, 1, &[]).await;
        }
        // The first login at a broker that has just started may take longer than a command waits.
        let migrate = async || all.command("migrate").run(PATIENCE).await;
        let is_early = |line: &Line| line.text.contains("Kafka does not answer");
        let (code, lines) =
            eventually_within(PATIENCE, migrate, |(_, lines)| !lines.iter().any(is_early)).await;
        assert_eq!(code, 0, "migrate: {lines:#?}");
        all
    }

    fn outputs(&self) -> [String; 2] {
        ["copy", "events"].map(|name| format!("{}.{name}", self.pipeline.topic))
    }

    pub(crate) fn command(&self, verb: &str) -> Launch {
        let (TestPipeline { topic, url, .. }, [copy, events]) = (&self.pipeline, self.outputs());
        let file = format!(
            "{}[sinks.copy]\ntopics = ['{topic}']\ngroup = '{copy}'\ntarget = {{ kind = 'kafka', topic = '{copy}' }}\n\
             [relays.{topic}]\ntopic = '{events}'\nsource = {{ kind = 'postgres', url = '{url}' }}\n",
            self.pipeline.config()
        );
        self.pipeline.command(&[verb]).file("oncesink.toml", &file)
    }

    pub(crate) async fn succeeds(&self, verb: &str) {
        let (code, lines) = self.command(verb).run(PATIENCE).await;
        assert_eq!(code, 0, "{verb}: {lines:#?}");
    }

    /// Produces one record and inserts one outbox event.
    pub(crate) async fn send(&mut self) {
        let insert = format!(
            "INSERT INTO oncesink_outbox (aggregate_type, aggregate_id, event_type, payload) VALUES ('order', '1', 'paid', '{}')",
            super::row(0, self.pipeline.expected())
        );
        self.pipeline.schema.execute(&insert).await;
        self.pipeline.produce(1).await;
    }

    /// Sends a record and an event, and waits until everything sent so far has reached each target once.
    pub(crate) async fn flow(&mut self, process: &Process) {
        self.send().await;
        let expected = Vec::from_iter(0..self.pipeline.expected());
        for topic in self.outputs() {
            let look = async || (self.numbers(&topic).await, process.text());
            let (numbers, log) =
                eventually_within(PATIENCE, look, |(numbers, _)| numbers.last() == expected.last()).await;
            assert_eq!(numbers, expected, "{topic}: {log}");
        }
        self.pipeline.all_once().await;
    }

    async fn numbers(&self, topic: &str) -> Vec<i64> {
        let number = |text: &str| serde_json::from_str::<serde_json::Value>(text).ok()?["seq"].as_i64();
        self.pipeline
            .kafka
            .read_committed(topic)
            .await
            .iter()
            .filter_map(|read| number(read.value_text()))
            .collect()
    }
}
