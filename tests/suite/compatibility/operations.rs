//! A scenario that runs on Redis as well as on the SQL databases. It leaves a paused sink, event IDs, dead
//! letters of each status, and a range of bad records that has been allowed but not yet read.

use std::collections::BTreeSet;

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::process::{Launch, program};
use serde_json::{Value, json};

use super::answers::{ask, output};
use super::target::Target;

/// The topic `visits` has this many records. The ID of each is its offset.
const VISITS: i64 = 9;
const BAD_VISITS: [i64; 3] = [2, 3, 7];

pub(super) struct Operations {
    kafka: &'static Kafka,
    pub(super) target: Target,
    /// The consumer group of the sink `payments`. Stored event IDs are valid only for this group.
    group: String,
    visits: String,
    payments: String,
    /// The exit codes and JSON members of the commands.
    pub(super) answers: BTreeSet<String>,
}

impl Operations {
    /// Creates the topics with their first records, and an empty target.
    pub(super) async fn new(kind: &'static str, group: String) -> Self {
        let (target, kafka) = (Target::new(kind).await, Servers::shared().await.kafka());
        let (visits, payments) = (kafka.topic("visits", 1).await, kafka.topic("payments", 1).await);
        let value = |id| {
            if BAD_VISITS.contains(&id) { "no json".to_owned() } else { json!({ "id": id }).to_string() }
        };
        kafka.produce(&visits, (0..VISITS).map(|id| Record::to(0).value(value(id)))).await;
        // The sink therefore does not start at offset 0.
        kafka.delete_records(&visits, 0, 1).await;
        let scenario = Self { kafka, target, group, visits, payments, answers: BTreeSet::new() };
        scenario.pay(0, "id", &[("a", 0), ("a", 1)]).await;
        // These become dead letters, until the sink also looks for the field `number`.
        scenario.pay(0, "number", &[("b", 2), ("c", 3), ("d", 4)]).await;
        scenario
    }

    pub(super) async fn with_stored_group(kind: &'static str) -> Self {
        Self::new(kind, format!("released-operations-{kind}")).await
    }

    /// Produces payments, each with an event ID and the value of one field.
    async fn pay(&self, partition: i32, field: &str, payments: &[(&str, i64)]) {
        let record = |(event, id): &(&str, i64)| {
            Record::to(partition).header("id", Some(event.as_bytes())).value(json!({ field: id }).to_string())
        };
        self.kafka.produce(&self.payments, payments.iter().map(record)).await;
    }

    pub(super) fn launch(&self, line: &str) -> Launch {
        let Self { group, visits, payments, target, .. } = self;
        let field = if line.starts_with("dead-letters replay") { "number" } else { "id" };
        let config = format!(
            "kafka.brokers = {:?}\nhttp.listen = '127.0.0.1:0'\n\
             [sinks.visits]\ntopics = [{visits:?}]\ngroup = {visits:?}\n{}\n\
             [sinks.payments]\ntopics = [{payments:?}]\ngroup = {group:?}\ndedupe = 'header:id'\n\
             dedupe_for = '3650 days'\non_bad_record = 'dead-letter'\n{}\n",
            self.kafka.bootstrap(),
            target.sink_options("visits", "id"),
            target.sink_options("payments", field),
        );
        let words = line.replace("@visits@", visits).replace("@payments@", payments);
        let launch = Launch::new(program()).file("oncesink.toml", &config);
        launch.args(words.split(' ')).env("USER", "somebody")
    }

    async fn run(&self, line: &str, code: i32) {
        output(self.launch(line), line, code).await;
    }

    pub(super) async fn ask(&mut self, line: &str, code: i32) -> Value {
        let launch = self.launch(line);
        ask(&mut self.answers, launch, line, code).await
    }

    /// Runs the part of the scenario whose result is stored.
    pub(super) async fn fill(&mut self) {
        self.target.create(&["visits", "payments"]).await;
        self.run("migrate", 0).await;
        self.ask("check", 0).await;
        self.ask("preview visits @visits@/0@1", 0).await;
        self.run("run --until-end", 4).await;
        self.ask("skip --dry-run visits @visits@/0 --expect 2", 0).await;
        self.run("skip visits @visits@/0 --expect 2 --reason known", 0).await;
        self.run("run --until-end", 4).await;
        self.ask("resume --dead-letter visits @visits@/0 --until 4", 0).await;
        self.run("run --until-end", 4).await;
        if matches!(self.target, Target::Sql(_)) {
            self.ask("reset --delete-rows --dry-run visits @visits@/0 --to 5", 0).await;
            self.ask("reset --delete-rows visits @visits@/0 --to 5 --reason again", 0).await;
            self.run("run --until-end", 4).await;
        }
        self.ask("status --check", 1).await;
        self.ask("resume --dead-letter visits @visits@/0", 0).await;
        self.ask("dead-letters replay payments @payments@/0@2", 0).await;
        self.ask("dead-letters discard payments @payments@/0@3 --why known", 0).await;
        self.ask("pause payments --reason repairs", 0).await;
        assert_eq!(self.target.ids("visits").await, [1, 4, 5, 6]);
        assert_eq!(self.target.ids("payments").await, [0, 2]);
    }

    /// Returns what the commands report about the stored events and dead letters.
    pub(super) async fn history(&mut self) -> Value {
        let mut history = json!({ "events": self.ask("events", 0).await });
        for status in ["new", "replayed", "discarded"] {
            history[status] = self.ask(&format!("dead-letters list payments --status {status}"), 0).await;
        }
        history["letter"] = self.ask("dead-letters show payments @payments@/0@4", 0).await;
        history
    }

    /// Checks that everything that [`Self::fill`] has left is still in force.
    pub(super) async fn finish(&mut self) {
        // The pause of a sink also applies to partitions that are added later.
        self.kafka.grow(&self.payments, 2).await;
        self.pay(1, "id", &[("a", 5), ("b", 6), ("c", 7)]).await;
        self.run("run --until-end", 4).await;
        assert_eq!(self.target.ids("visits").await, [1, 4, 5, 6, 8]);
        assert_eq!(self.target.ids("payments").await, [0, 2]);
        self.run("dead-letters show visits @visits@/0@7", 0).await;

        self.ask("resume payments", 0).await;
        self.run("run --until-end", 0).await;
        self.run("dead-letters replay payments", 0).await;
        assert_eq!(self.target.ids("payments").await, [0, 2, 4, 7]);
        if let Target::Sql(place) = &self.target {
            self.run("verify visits", 0).await;
            place.database.execute("UPDATE visits SET id = 40 WHERE id = 4").await;
            self.ask("verify visits --values", 1).await;
        }
        self.ask("dedupe keep-ids payments --reason moved", 0).await;
        self.ask("dedupe forget-ids payments --reason replaced", 0).await;
    }

    /// Returns the placeholders of a stored text, each with its value in this test.
    pub(super) async fn words(&self) -> Vec<(String, String)> {
        let mut words = self.target.words();
        words.push(("@cluster@".to_owned(), self.kafka.cluster_id().await));
        for (name, topic) in [("visits", &self.visits), ("payments", &self.payments)] {
            words.push((format!("@id of {name}@"), self.kafka.topic_id(topic).await));
            words.push((format!("@{name}@"), topic.clone()));
        }
        words
    }
}
