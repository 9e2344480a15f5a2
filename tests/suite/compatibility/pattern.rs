//! A scenario that leaves the members of a table pattern, one of which was dropped, and a dead letter for a
//! table that is missing.

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::process::{Launch, program};

use super::answers::output;
use super::place::Place;

pub(super) struct Pattern {
    kafka: &'static Kafka,
    pub(super) place: Place,
    topic: String,
}

fn event(kind: &str, id: i64) -> Record {
    Record::to(0).value(format!(r#"{{"type":"{kind}","id":{id}}}"#))
}

impl Pattern {
    /// Creates the topic with its first records, and an empty database.
    pub(super) async fn new(kind: &'static str) -> Self {
        let (place, kafka) = (Place::new(kind).await, Servers::shared().await.kafka());
        let topic = kafka.topic("pattern", 1).await;

        kafka.produce(&topic, [event("paid", 1), event("gone", 2), event("late", 3)]).await;
        Self { kafka, place, topic }
    }

    async fn run(&self, line: &str, code: i32) -> String {
        let Self { kafka, place: Place { kind, url, .. }, topic } = self;
        let config = format!(
            "kafka.brokers = {:?}\nhttp.listen = '127.0.0.1:0'\n[sinks.events]\ntopics = [{topic:?}]\n\
             group = {topic:?}\ntarget = {{ kind = {kind:?}, url = {url:?} }}\non_bad_record = 'dead-letter'\n\
             table.table = 'ev_${{value.type}}'\n",
            kafka.bootstrap()
        );

        let launch = Launch::new(program()).file("oncesink.toml", &config).env("USER", "somebody");
        output(launch.args(line.split(' ')), line, code).await
    }

    async fn create(&self, table: &str) {
        self.place.database.execute(&format!("CREATE TABLE {table} (id bigint NOT NULL)")).await;
    }

    async fn ids(&self, table: &str) -> Vec<i64> {
        self.place.database.integers(&format!("SELECT id FROM {table} ORDER BY id")).await
    }

    /// Runs the part of the scenario whose result is stored.
    pub(super) async fn fill(&self) {
        self.create("ev_paid").await;
        self.create("ev_gone").await;
        self.run("migrate", 0).await;
        self.run("run --until-end", 0).await;

        self.place.database.execute("DROP TABLE ev_gone").await;
    }

    /// Checks that everything that [`Self::fill`] has left is still in force.
    pub(super) async fn finish(&self) {
        // Only a member may have rows already.
        self.kafka.produce(&self.topic, [event("paid", 4)]).await;
        self.run("run --until-end", 0).await;
        assert_eq!(self.ids("ev_paid").await, [1, 4]);

        self.create("ev_late").await;
        self.run("dead-letters replay --code missing_table", 0).await;
        assert_eq!(self.ids("ev_late").await, [3]);

        self.kafka.produce(&self.topic, [event("gone", 5)]).await;
        let report = self.run("check", 3).await;
        assert!(report.contains("ev_gone was in use and is gone"), "{report}");
    }

    /// Returns the placeholders of a stored text, each with its value in this test.
    pub(super) async fn words(&self) -> Vec<(String, String)> {
        let mut words = self.place.words();
        words.push(("@cluster@".to_owned(), self.kafka.cluster_id().await));
        words.push(("@id of events@".to_owned(), self.kafka.topic_id(&self.topic).await));
        words.push(("@events@".to_owned(), self.topic.clone()));
        words
    }
}
