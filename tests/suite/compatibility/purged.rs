//! A scenario that leaves a partition stopped at a gap from which a tombstone may have been purged.

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::process::{Launch, program};

use super::answers::output;
use super::place::Place;

pub(super) struct Purged {
    kafka: &'static Kafka,
    pub(super) place: Place,
    topic: String,
}

/// Returns a record from 2020.
fn boat(id: i64) -> Record {
    Record::to(0).key(id.to_string()).value("{}").timestamp(1_600_000_000_000)
}

impl Purged {
    /// Creates the topic with its first record, and an empty database.
    pub(super) async fn new(kind: &'static str) -> Self {
        let (place, kafka) = (Place::new(kind).await, Servers::shared().await.kafka());
        let topic = oncesink_test_support::topic("purged");

        kafka.create_topic(&topic, 1, &[("cleanup.policy", "compact")]).await;
        kafka.produce(&topic, [boat(1)]).await;
        Self { kafka, place, topic }
    }

    async fn run(&self, line: &str, code: i32) -> String {
        let Self { kafka, place: Place { kind, url, .. }, topic } = self;
        let config = format!(
            "kafka.brokers = {:?}\nhttp.listen = '127.0.0.1:0'\n[sinks.boats]\ntopics = [{topic:?}]\n\
             group = {topic:?}\ntarget = {{ kind = {kind:?}, url = {url:?} }}\n\
             table = {{ table = 'boats', mode = 'upsert', delete = 'tombstone' }}\n",
            kafka.bootstrap()
        );

        let launch = Launch::new(program()).file("oncesink.toml", &config).env("USER", "somebody");
        output(launch.args(line.split(' ')), line, code).await
    }

    async fn produce_after_gap(&self) {
        self.kafka.produce_aborted(&self.topic, [boat(9)]).await;
        self.kafka.wait_decided(&self.topic).await;
        self.kafka.produce(&self.topic, [boat(2)]).await;
    }

    /// Runs the part of the scenario whose result is stored.
    pub(super) async fn fill(&self) {
        self.place.database.execute("CREATE TABLE boats (id bigint NOT NULL PRIMARY KEY)").await;
        self.run("migrate", 0).await;
        self.run("run --until-end", 0).await;

        self.place.database.execute("UPDATE oncesink_completeness SET until_ms = 1600000000000").await;
        self.produce_after_gap().await;
        self.run("run --until-end", 4).await;
    }

    /// Checks that the stop is still in force, and that it can be lifted.
    pub(super) async fn finish(&self) {
        self.produce_after_gap().await;
        let status = self.run("status", 0).await;
        assert!(status.contains("--accept-damage"), "{status}");

        self.run("resume --accept-damage --reason compared", 0).await;
        self.run("run --until-end", 0).await;
        assert_eq!(self.place.database.integers("SELECT id FROM boats ORDER BY id").await, [1, 2]);
    }

    /// Returns the placeholders of a stored text, each with its value in this test.
    pub(super) async fn words(&self) -> Vec<(String, String)> {
        let mut words = self.place.words();
        words.push(("@cluster@".to_owned(), self.kafka.cluster_id().await));
        words.push(("@id of boats@".to_owned(), self.kafka.topic_id(&self.topic).await));
        words.push(("@boats@".to_owned(), self.topic.clone()));
        words
    }
}
