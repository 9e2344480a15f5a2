//! A scenario that leaves a sink which has moved to the copy of its topic in another cluster. The original
//! topic is retired, and its history ends with resets that have no new offset.

use std::ops::Range;

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions, Record};
use oncesink_test_support::process::{Launch, program};
use serde_json::Value;

use super::answers::output;
use super::target::Target;

/// The number of records that are written before the move. The ID of each is its offset.
const BEFORE: i64 = 4;

pub(super) struct Moved {
    /// The cluster that has the copy.
    kafka: &'static Kafka,
    pub(super) target: Target,
    original: String,
    copy: String,
}

fn visits(ids: Range<i64>) -> impl Iterator<Item = Record> {
    ids.map(|id| Record::to(0).timestamp(1_795_996_800_000 + id).value(format!(r#"{{"id":{id}}}"#)))
}

async fn create_topic(kafka: &Kafka, topic: &str) {
    kafka.create_topic(topic, 1, &[("retention.ms", "-1")]).await;
    kafka.produce(topic, visits(0..BEFORE)).await;
}

impl Moved {
    /// Creates the copy with its first records, and an empty target.
    pub(super) async fn new(kind: &'static str) -> Self {
        let (target, kafka) = (Target::new(kind).await, Servers::shared().await.kafka());
        let original = oncesink_test_support::topic("visits");
        let copy = format!("old.{original}");

        create_topic(kafka, &copy).await;
        Self { kafka, target, original, copy }
    }

    fn config(&self, kafka: &Kafka, topic: &str) -> String {
        format!(
            "kafka.brokers = {:?}\nhttp.listen = '127.0.0.1:0'\n[sinks.visits]\ntopics = [{topic:?}]\ngroup = {:?}\n{}\n",
            kafka.bootstrap(),
            self.original,
            self.target.sink_options("visits", "id")
        )
    }

    fn launch(config: &str, line: &str) -> Launch {
        Launch::new(program()).file("oncesink.toml", config).args(line.split(' ')).env("USER", "somebody")
    }

    async fn run(&self, line: &str) -> String {
        output(Self::launch(&self.config(self.kafka, &self.copy), line), line, 0).await
    }

    /// Writes the original topic from a cluster of its own, and then moves to the copy.
    pub(super) async fn fill(&self) {
        let old_kafka = KafkaCluster::start(KafkaOptions::one()).await;
        create_topic(&old_kafka, &self.original).await;
        self.target.create(&["visits"]).await;

        let old_config = self.config(&old_kafka, &self.original);
        for line in ["migrate", "run --until-end"] {
            output(Self::launch(&old_config, line), line, 0).await;
        }

        let line = "reset visits --to copy --from old.toml --reason moved";
        let reset = Self::launch(&self.config(self.kafka, &self.copy), line).file("old.toml", &old_config);
        output(reset, line, 0).await;
    }

    /// Returns what the command reports about the stored events.
    pub(super) async fn history(&self) -> Value {
        serde_json::from_str(&self.run("events --json").await).expect("JSON")
    }

    /// Checks that the sink continues in the copy, and that `verify` attributes the first rows to the original.
    pub(super) async fn finish(&self) {
        self.kafka.produce(&self.copy, visits(BEFORE..BEFORE + 2)).await;
        self.run("run --until-end").await;
        assert_eq!(self.target.ids("visits").await, Vec::from_iter(0..BEFORE + 2));

        if matches!(self.target, Target::Sql(_)) {
            let report = self.run("verify visits --allow-unverified").await;
            assert_eq!(report.matches("cause: other_log").count(), BEFORE as usize, "{report}");
        }
    }

    /// Returns the placeholders of a stored text, each with its value in this test.
    pub(super) async fn words(&self) -> Vec<(String, String)> {
        let mut words = self.target.words();
        words.push(("@cluster@".to_owned(), self.kafka.cluster_id().await));
        words.push(("@id of copy@".to_owned(), self.kafka.topic_id(&self.copy).await));
        words.push(("@visits@".to_owned(), self.original.clone()));
        words
    }
}
