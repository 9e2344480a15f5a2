//! A session with an inbox whose dead letters are replayed and discarded, and with a relay that has a dead
//! event. SQLite has no relay.

use std::collections::BTreeSet;

use oncesink::internal::relay::LEDGER_SETTINGS;
use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::process::{Launch, program};
use oncesink_test_support::{Servers, unique};
use serde_json::Value;

use super::answers::{ask, output};
use super::place::Place;

/// The event id and the value of each record that is there when the session begins.
const PAYMENTS: [(&str, &str); 7] = [
    ("a", r#"{"id":0}"#),
    ("b", r#"{"id":1}"#),
    ("b", r#"{"id":2}"#),
    // This dead letter is replayed once the table has the column.
    ("c", r#"{"id":3,"note":"n"}"#),
    // This one is discarded.
    ("d", "no json"),
    // This one stays new.
    ("e", r#"{"id":5,"tip":1}"#),
    ("f", r#"{"id":6}"#),
];

pub(super) struct Events {
    kafka: &'static Kafka,
    pub(super) place: Place,
    group: String,
    payments: String,
    relay: String,
    /// The exit codes and JSON members of the commands.
    pub(super) said: BTreeSet<String>,
}

impl Events {
    /// Creates the topics with their first records, and an empty database.
    pub(super) async fn new(kind: &'static str, group: String) -> Self {
        let (place, kafka) = (Place::new(kind).await, Servers::shared().await.kafka());
        let (payments, relay) = (kafka.topic("payments", 1).await, unique("shop"));
        let events = Self { kafka, place, group, payments, relay, said: BTreeSet::new() };
        kafka.create_topic(&events.orders(), 1, &[]).await;
        events.produce(&PAYMENTS).await;
        events
    }

    /// The inbox stores a hash of the group and the event id, so a dump only fits the group that made it.
    pub(super) async fn with_stored_group(kind: &'static str) -> Self {
        Self::new(kind, format!("released-inbox-{kind}")).await
    }

    pub(super) fn has_relay(&self) -> bool {
        self.place.kind != "sqlite"
    }

    fn orders(&self) -> String {
        format!("{}.order", self.relay)
    }

    fn ledger(&self) -> String {
        format!("oncesink.relay.{}", self.relay)
    }

    async fn produce(&self, payments: &[(&str, &str)]) {
        let record =
            |(id, value): &(&str, &str)| Record::to(0).header("id", Some(id.as_bytes())).value(*value);
        self.kafka.produce(&self.payments, payments.iter().map(record)).await;
    }

    /// Inserts events whose payloads are these numbers.
    async fn insert(&self, numbers: &[i64], headers: &str) {
        for number in numbers {
            let sql = format!(
                "INSERT INTO oncesink_outbox (aggregate_type, aggregate_id, event_type, payload, headers) \
                 VALUES ('order', 'o-{number}', 'paid', '{number}', '{headers}')"
            );
            self.place.database.execute(&sql).await;
        }
    }

    pub(super) fn launch(&self, line: &str) -> Launch {
        let Self { group, payments, relay, place, .. } = self;
        let database = format!("{{ kind = {:?}, url = {:?} }}", place.kind, place.url);
        let mut config = format!(
            "[kafka]\nbrokers = {:?}\n[http]\nlisten = \"127.0.0.1:0\"\n\
             [sinks.payments]\ntopics = [{payments:?}]\ngroup = {group:?}\ndedupe = \"header:id\"\n\
             dedupe_for = \"3650 days\"\non_bad_record = \"dead-letter\"\ntable.table = \"payments\"\n\
             target = {database}\n",
            self.kafka.bootstrap()
        );
        if self.has_relay() {
            config +=
                &format!("[relays.{relay}]\ntopic = \"{relay}.${{aggregate_type}}\"\nsource = {database}\n");
        }
        let words = line.replace("@payments@", payments).replace("@relay@", relay);
        let launch = Launch::new(program()).file("oncesink.toml", &config);
        launch.args(words.split(' ')).env("USER", "somebody")
    }

    async fn run(&self, line: &str, code: i32) {
        output(self.launch(line), line, code).await;
    }

    async fn ask(&mut self, line: &str, code: i32) -> Value {
        let launch = self.launch(line);
        ask(&mut self.said, launch, line, code).await
    }

    async fn integers(&self, sql: &str) -> Vec<i64> {
        self.place.database.integers(sql).await
    }

    /// Runs the session. It leaves events 5 and 6 in the outbox.
    pub(super) async fn whole(&mut self) {
        self.place.database.execute("CREATE TABLE payments (id bigint NOT NULL)").await;
        self.ask("migrate --print", 0).await;
        self.ask("migrate", 0).await;
        if self.has_relay() {
            self.insert(&[1, 2], r#"{"trace":"t"}"#).await;
            // The relay sets this header itself, so the event cannot be published.
            self.insert(&[3], r#"{"id":"taken"}"#).await;
            self.insert(&[4], "{}").await;
            self.ask("preview @relay@", 0).await;
            self.run("run --until-end", 4).await;
            self.ask("skip @relay@ --expect 3 --reason known", 0).await;
        }
        self.run("run --until-end", 0).await;
        self.ask("dead-letters list payments", 0).await;
        self.ask("dead-letters show payments @payments@/0@4", 0).await;
        self.ask("dead-letters replay payments @payments@/0@3", 1).await;
        self.place.database.execute("ALTER TABLE payments ADD COLUMN note text").await;
        self.ask("dead-letters replay payments @payments@/0@3", 0).await;
        self.ask("dead-letters discard payments @payments@/0@4 --why known", 0).await;
        assert_eq!(self.integers("SELECT id FROM payments ORDER BY id").await, [0, 1, 3, 6]);
        if self.has_relay() {
            self.ask("dead-letters list @relay@", 0).await;
            self.ask("dead-letters show @relay@ 3", 0).await;
            self.ask("dead-letters replay @relay@ 3", 1).await;
            self.insert(&[5, 6], "{}").await;
        }
        self.ask("status", 0).await;
    }

    /// Publishes what is in the outbox, and returns the ledger's records: an offset, a value and the
    /// headers on each line.
    ///
    /// Together with a dump from before this call, this is what a crash right after the Kafka commit leaves.
    pub(super) async fn publish_and_dump_ledger(&self) -> String {
        self.run("run --until-end", 0).await;
        assert_eq!(self.published().await, ["1", "2", "4", "5", "6"]);
        let mut lines = String::new();
        for (record, nth) in self.kafka.read_committed(&self.ledger()).await.iter().zip(0..) {
            assert_eq!(record.offset, nth * 2, "a transaction was aborted; record again");
            assert!(record.key.is_none(), "keys are not stored");
            lines += &format!("{} {}", record.offset, hex::encode(record.value.as_deref().expect("a value")));
            for (name, value) in &record.headers {
                lines += &format!(" {name}={}", hex::encode(value.as_deref().expect("a value")));
            }
            lines.push('\n');
        }
        let events = self.kafka.read_committed(&self.orders()).await;
        let offsets = Vec::from_iter(events.iter().map(|event| event.offset));
        assert_eq!(offsets, [0, 1, 3, 5, 6], "restore_ledger uses other transactions; record again");
        lines.replace(&hex::encode(self.orders()), "@orders@")
    }

    /// Creates the ledger, with each record in a transaction of its own and at its old offset. The published
    /// events are restored too, because the ledger's receipts refer to them.
    pub(super) async fn restore_ledger(&self, lines: &str) {
        for events in [&["1", "2"][..], &["4"], &["5", "6"]] {
            self.kafka
                .produce_committed(&self.orders(), events.iter().map(|event| Record::to(0).value(*event)))
                .await;
            self.kafka.wait_decided(&self.orders()).await;
        }
        self.kafka.create_topic(&self.ledger(), 1, &LEDGER_SETTINGS).await;
        let bytes = |digits: &str| hex::decode(digits).expect("hexadecimal digits");
        for line in lines.replace("@orders@", &hex::encode(self.orders())).lines() {
            let fields = Vec::from_iter(line.split(' '));
            let (offset, mut record) = (fields[0], Record::to(0).value(bytes(fields[1])));
            for (name, value) in fields[2..].iter().map(|header| header.split_once('=').expect("a header")) {
                record = record.header(name, Some(&bytes(value)));
            }
            let offsets = self.kafka.produce_committed(&self.ledger(), [record]).await;
            assert_eq!(offsets[0].to_string(), offset);
            self.kafka.wait_decided(&self.ledger()).await;
        }
    }

    /// Checks that the stored ids still keep copies out, and that the dead letters have kept their status.
    pub(super) async fn continue_inbox(&self) {
        // The first two ids were written, the second one by a replay. The id of a discarded letter is free.
        self.produce(&[("a", r#"{"id":7}"#), ("c", r#"{"id":8}"#), ("d", r#"{"id":9}"#)]).await;
        self.run("run --until-end", 0).await;
        for (status, offset) in [("replayed", 3), ("discarded", 4), ("new", 5)] {
            let sql = format!("SELECT record_offset FROM oncesink_dead_letters WHERE status = '{status}'");
            assert_eq!(self.integers(&sql).await, [offset], "{status}");
        }
        self.place.database.execute("ALTER TABLE payments ADD COLUMN tip bigint").await;
        self.run("dead-letters replay payments", 0).await;
        assert_eq!(self.integers("SELECT id FROM payments ORDER BY id").await, [0, 1, 3, 5, 6, 9]);
    }

    /// Checks that events 5 and 6, which the ledger names, are deleted and not published a second time.
    pub(super) async fn continue_relay(&self) {
        self.insert(&[7], "{}").await;
        self.run("run --until-end", 0).await;
        assert_eq!(self.published().await, ["1", "2", "4", "5", "6", "7"]);
        assert_eq!(self.integers("SELECT count(*) FROM oncesink_outbox").await, [0]);
        assert_eq!(self.integers("SELECT position FROM oncesink_dead_events").await, [3]);
    }

    async fn published(&self) -> Vec<String> {
        self.kafka.wait_decided(&self.orders()).await;
        let records = self.kafka.read_committed(&self.orders()).await;
        records.iter().map(|record| record.value_text().to_owned()).collect()
    }

    /// The placeholders of a stored text, each with its value in this session.
    pub(super) async fn words(&self) -> Vec<(String, String)> {
        let mut words = self.place.words();
        words.push(("@cluster@".to_owned(), self.kafka.cluster_id().await));
        words.push(("@id of payments@".to_owned(), self.kafka.topic_id(&self.payments).await));
        words.push(("@payments@".to_owned(), self.payments.clone()));
        if self.has_relay() {
            words.push(("@id of ledger@".to_owned(), self.kafka.topic_id(&self.ledger()).await));
            words.push(("@relay@".to_owned(), self.relay.clone()));
        }
        words
    }
}
