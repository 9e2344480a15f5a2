//! A scenario that leaves a partition which has stopped because a MySQL procedure committed a row without its
//! offset.

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::process::{Launch, program};

use super::answers::output;
use super::place::Place;

pub(super) struct StrayCommit {
    kafka: &'static Kafka,
    pub(super) place: Place,
    topic: String,
}

impl StrayCommit {
    /// Creates a topic with one record, and an empty database.
    pub(super) async fn new() -> Self {
        let (place, kafka) = (Place::new("mysql").await, Servers::shared().await.kafka());
        let scenario = Self { kafka, place, topic: kafka.topic("visits", 1).await };

        scenario.produce(0).await;
        scenario
    }

    async fn produce(&self, id: i64) {
        self.kafka.produce(&self.topic, [Record::to(0).value(format!(r#"{{"id":{id}}}"#))]).await;
    }

    async fn define_procedure(&self, end: &str) {
        let procedure =
            format!("CREATE PROCEDURE visit(n bigint) BEGIN INSERT INTO visits VALUES (n); {end} END");
        self.place.database.execute(&procedure).await;
    }

    async fn run(&self, line: &str, code: i32) {
        let Self { kafka, place, topic } = self;
        let config = format!(
            "kafka.brokers = {:?}\nhttp.listen = '127.0.0.1:0'\n[sinks.visits]\ntopics = [{topic:?}]\n\
             group = {topic:?}\ntable.sql = 'CALL visit(:id)'\ntarget = {{ kind = 'mysql', url = {:?} }}\n",
            kafka.bootstrap(),
            place.url
        );

        let launch = Launch::new(program()).file("oncesink.toml", &config).env("USER", "somebody");
        output(launch.args(line.replace("@visits@", topic).split(' ')), line, code).await;
    }

    async fn ids(&self) -> Vec<i64> {
        self.place.database.integers("SELECT id FROM visits ORDER BY id").await
    }

    /// Runs the part of the scenario whose result is stored. A dump omits the procedure.
    pub(super) async fn fill(&self) {
        self.place.database.execute("CREATE TABLE visits (id bigint NOT NULL)").await;
        self.define_procedure("COMMIT;").await;

        self.run("migrate", 0).await;
        self.run("run --until-end", 4).await;
        assert_eq!(self.ids().await, [0]);
    }

    /// Checks that only a reset ends the stop, because anything else would write the row again.
    pub(super) async fn finish(&self) {
        self.define_procedure("").await;
        self.produce(1).await;

        self.run("resume visits @visits@/0", 1).await;
        self.run("run --until-end", 4).await;
        assert_eq!(self.ids().await, [0]);

        self.run("reset visits @visits@/0 --to 1 --expect 0 --reason committed", 0).await;
        self.run("run --until-end", 0).await;
        assert_eq!(self.ids().await, [0, 1]);
    }

    /// Returns the placeholders of a stored text, each with its value in this test.
    pub(super) async fn words(&self) -> Vec<(String, String)> {
        let mut words = self.place.words();
        words.push(("@cluster@".to_owned(), self.kafka.cluster_id().await));
        words.push(("@id of visits@".to_owned(), self.kafka.topic_id(&self.topic).await));
        words.push(("@visits@".to_owned(), self.topic.clone()));
        words
    }
}
