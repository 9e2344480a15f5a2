//! A scenario that leaves what a sink remembers beside its offsets: the key of a table, a new field, an
//! overridden offset of another program, and a stop behind a pause. Redis has only the last two.

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::process::{Launch, program};

use super::answers::output;
use super::place::Place;
use super::target::Target;

pub(super) struct Remembered {
    kafka: &'static Kafka,
    pub(super) target: Target,
    boats: String,
    visits: String,
}

fn boat(id: i64) -> Record {
    Record::to(0).value(format!(r#"{{"id":{id},"code":{id}0,"colour":"red"}}"#))
}

fn visit(id: i64) -> Record {
    Record::to(0).value(format!(r#"{{"id":{id}}}"#))
}

async fn create_boats(place: &Place, primary_key: &str, unique: &str) {
    let columns = format!("{primary_key} bigint NOT NULL PRIMARY KEY, {unique} bigint NOT NULL UNIQUE");
    place.database.execute(&format!("CREATE TABLE boats ({columns})")).await;
}

impl Remembered {
    /// Creates the topics with their first records, and an empty database.
    pub(super) async fn new(kind: &'static str) -> Self {
        let (target, kafka) = (Target::new(kind).await, Servers::shared().await.kafka());
        let (boats, visits) = (kafka.topic("boats", 1).await, kafka.topic("visits", 1).await);

        kafka.produce(&boats, [boat(1), Record::to(0).value("no json")]).await;
        kafka.produce(&visits, [visit(0)]).await;
        Self { kafka, target, boats, visits }
    }

    async fn run(&self, line: &str, code: i32) -> String {
        let Self { kafka, target, boats, visits } = self;
        let (visit_options, boat_options) = match target {
            Target::Sql(Place { kind, url, .. }) => {
                let target = format!("target = {{ kind = {kind:?}, url = {url:?} }}");
                let boats = "table = 'boats', mode = 'upsert', key_from = 'value', delete = 'none', \
                             unknown_fields = 'ignore'";
                (format!("{target}\ntable.table = 'visits'"), format!("{target}\ntable = {{ {boats} }}"))
            }
            Target::Redis(_) => (target.sink_options("visits", "id"), target.sink_options("boats", "id")),
        };
        let config = format!(
            "kafka.brokers = {:?}\nhttp.listen = '127.0.0.1:0'\n\
             [sinks.visits]\ntopics = [{visits:?}]\ngroup = {visits:?}\n{visit_options}\n\
             [sinks.boats]\ntopics = [{boats:?}]\ngroup = {boats:?}\n{boat_options}\n",
            kafka.bootstrap()
        );

        let words = line.replace("@boats@", boats).replace("@visits@", visits);
        let launch = Launch::new(program()).file("oncesink.toml", &config).env("USER", "somebody");
        output(launch.args(words.split(' ')), line, code).await
    }

    /// Produces a visit, and commits its offset in the sink's group as a console consumer would.
    async fn let_another_program_read_ahead(&self) {
        self.kafka.produce(&self.visits, [visit(1)]).await;
        self.kafka.commit_offsets(&self.visits, &self.visits, &[(0, 2)]).await;
    }

    /// Runs the part of the scenario whose result is stored.
    pub(super) async fn fill(&self) {
        if let Target::Sql(place) = &self.target {
            create_boats(place, "id", "code").await;
            place.database.execute("CREATE TABLE visits (id bigint NOT NULL)").await;
        }
        self.run("migrate", 0).await;
        self.run("run --until-end", 4).await;

        self.run("pause boats --reason repairs", 0).await;
        self.let_another_program_read_ahead().await;
        self.run("reset visits @visits@ --to stored --reason console", 0).await;
    }

    /// Checks that everything that [`Self::fill`] has left is still in force.
    pub(super) async fn finish(&self) {
        if let Target::Sql(place) = &self.target {
            let new_fields = "SELECT count(*) FROM oncesink_events WHERE kind = 'new_field'";
            assert_eq!(place.database.integers(new_fields).await, [1]);
        }

        let status = self.run("status", 0).await;
        assert!(status.contains("repairs") && status.contains("JSON"), "{status}");

        self.let_another_program_read_ahead().await;
        self.run("resume boats", 0).await;
        self.run("run --until-end", 4).await;
        assert_eq!(self.target.ids("visits").await, [0, 1]);

        self.run("skip boats @boats@/0 --expect 1 --reason known", 0).await;
        self.kafka.produce(&self.boats, [boat(2)]).await;
        self.run("run --until-end", 0).await;
        assert_eq!(self.target.ids("boats").await, [1, 2]);

        if let Target::Sql(place) = &self.target {
            self.check_facts_about_tables(place).await;
        }
    }

    async fn check_facts_about_tables(&self, place: &Place) {
        assert_eq!(place.database.integers("SELECT code FROM boats ORDER BY id").await, [10, 20]);

        // Both events are from the dump, so only the stored key can reveal the change.
        for kind in ["new_field", "table_keys"] {
            let count = format!("SELECT count(*) FROM oncesink_events WHERE kind = '{kind}'");
            assert_eq!(place.database.integers(&count).await, [1], "{kind}");
        }
        place.database.execute("DROP TABLE boats").await;
        create_boats(place, "code", "id").await;
        let report = self.run("check", 3).await;
        assert!(report.contains("primary key"), "{report}");
    }

    /// Returns the placeholders of a stored text, each with its value in this test.
    pub(super) async fn words(&self) -> Vec<(String, String)> {
        let mut words = self.target.words();
        words.push(("@cluster@".to_owned(), self.kafka.cluster_id().await));

        // The note of an overridden offset has a hash in place of its topic.
        let hash = hex::encode(&openssl::sha::sha256(self.visits.as_bytes())[..8]);
        words.push(("@hash of visits@".to_owned(), hash));

        for (name, topic) in [("boats", &self.boats), ("visits", &self.visits)] {
            words.push((format!("@id of {name}@"), self.kafka.topic_id(topic).await));
            words.push((format!("@{name}@"), topic.clone()));
        }
        words
    }
}
