//! Tests the outbox relay. Payloads are increasing numbers, which reveals lost, duplicated and reordered
//! events.

mod altered;
mod bad_events;
mod broker_bugs;
mod clusters;
mod dead_events;
mod delayed_end;
mod failover;
mod foreign_deletes;
mod frozen;
mod late_commit;
mod ledger;
mod manual;
mod order;
mod pause;
mod steady;
mod tables;
mod undecided;

use std::collections::{BTreeMap, HashMap};
use std::ops::RangeInclusive;
use std::time::Duration;

use oncesink::internal::kafka::producer::{OutgoingRecord, Producer, Transaction};
use oncesink_cli::Exit;
use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions, Read};
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::{Launch, Process};
use oncesink_test_support::{Servers, eventually_within, unique};

use crate::harness::TestDatabase;

const PATIENCE: Duration = Duration::from_secs(60);
const PREFLIGHT: i32 = Exit::Preflight as i32;
const FATAL: i32 = Exit::Fatal as i32;
const REFUSED: i32 = Exit::Refused as i32;
const INSERT: &str = "INSERT INTO oncesink_outbox (aggregate_type, aggregate_id, event_type, payload)";

struct Shop<P = Schema> {
    kafka: Kafka,
    db: P,
    /// Of the relay; events of type `order` go to `NAME.order`.
    name: String,
    brokers: String,
    url: String,
    /// Further lines of the relay.
    lines: &'static str,
}

impl<P: TestDatabase> Shop<P> {
    async fn new(stem: &str) -> Self {
        Self::on(Servers::shared().await.kafka(), P::make(stem).await, stem).await
    }

    /// With a broker of its own, behind a network that can break.
    async fn across(stem: &str) -> (Self, KafkaCluster) {
        let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
        let shop = Self::on(&cluster, P::make(stem).await, stem).await;
        (Self { brokers: cluster.network().bootstrap(), ..shop }, cluster)
    }

    async fn on(kafka: &Kafka, db: P, stem: &str) -> Self {
        let (brokers, url) = (kafka.bootstrap().to_owned(), db.url().to_owned());
        let shop = Self { kafka: Kafka::connect(&brokers), db, name: unique(stem), brokers, url, lines: "" };
        shop.says(&["migrate"], 0, "created topic").await;
        kafka.create_topic(&shop.topic(), 2, &[]).await;
        shop
    }

    fn topic(&self) -> String {
        format!("{}.order", self.name)
    }

    fn ledger(&self) -> String {
        format!("oncesink.relay.{}", self.name)
    }

    fn command(&self, args: &[&str]) -> Launch {
        let Self { name, brokers, url, lines, .. } = self;
        let file = format!(
            "[kafka]\nbrokers = '{brokers}'\nsession.timeout.ms = 6000\n[http]\nlisten = '127.0.0.1:0'\n[relays.{name}]\n\
             topic = '{name}.${{aggregate_type}}'\nsource = {{ kind = '{}', url = '{url}' }}\n{lines}\n",
            P::KIND
        );
        Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", &file).args(args.iter().copied())
    }

    /// A command that must end so and say that; answers all that it said.
    async fn says(&self, args: &[&str], exit: i32, words: &str) -> String {
        let (code, lines) = self.command(args).run(PATIENCE).await;
        let text = lines.iter().map(|line| &*line.text).collect::<Vec<_>>().join("\n");
        assert!(
            code == exit && text.contains(words),
            "{args:?} ended with {code}, and should say {words:?}: {text}"
        );
        text
    }

    fn run(&self) -> Process {
        self.command(&["run"]).start()
    }

    async fn run_until_end(&self) {
        self.says(&["run", "--until-end"], 0, "the end is reached").await;
    }

    async fn write(&self, numbers: RangeInclusive<i64>) {
        self.db.execute(&events(numbers)).await;
    }

    async fn waiting_reach(&self, rows: i64) {
        eventually_within(PATIENCE, || self.db.count("oncesink_outbox"), |count| *count == rows).await;
    }

    /// All records, once the outbox is empty.
    async fn published(&self) -> Vec<Read> {
        self.waiting_reach(0).await;
        self.kafka.wait_decided(&self.topic()).await;
        self.kafka.read_committed(&self.topic()).await
    }

    /// Exactly these are published, those of a key in their order.
    async fn once(&self, expected: impl IntoIterator<Item = i64>) {
        let (mut last, mut all) = (HashMap::new(), Vec::new());
        for read in self.published().await {
            let number: i64 = read.value_text().trim().parse().unwrap();
            let before = last.insert(read.key, number);
            assert!(before < Some(number), "doubled or out of order: {number} behind {before:?}");
            all.push(number);
        }
        all.sort_unstable();
        assert_eq!(all, Vec::from_iter(expected));
    }

    /// Takes the relay's transactional.id.
    async fn producer(&self) -> Producer {
        let properties =
            BTreeMap::from([("bootstrap.servers".to_owned(), self.kafka.bootstrap().to_owned())]);
        let id = format!("oncesink-relay-{}-0", self.name);
        oncesink_test_support::eventually(PATIENCE, || async { Producer::open(&properties, &id).await.ok() })
            .await
    }

    /// What a relay would send for the only row, event 1.
    async fn publish_by_hand(&self, producer: Producer) -> Transaction {
        let text = async |sql| self.db.texts(sql).await.remove(0);
        let source: oncesink::Uuid =
            text("SELECT concat(source) FROM oncesink_relays").await.parse().unwrap();
        let id: oncesink::Uuid = text("SELECT concat(event_id) FROM oncesink_outbox").await.parse().unwrap();
        let record = [b"OSL\x01", &source.as_bytes()[..], &1_i64.to_be_bytes(), &[1], id.as_bytes()].concat();
        let mut tx = producer.begin().unwrap();
        tx.send(&OutgoingRecord {
            topic: &self.topic(),
            key: Some(b"1"),
            value: Some(b"1"),
            ..OutgoingRecord::default()
        });
        tx.send(&OutgoingRecord { topic: &self.ledger(), value: Some(&record), ..OutgoingRecord::default() });
        tx
    }
}

/// The statement that inserts them, for ten aggregates.
fn events(numbers: RangeInclusive<i64>) -> String {
    let rows: Vec<String> =
        numbers.map(|number| format!("('order', '{}', 'paid', '{number}')", number % 10)).collect();
    format!("{INSERT} VALUES {}", rows.join(", "))
}

async fn logs(process: &Process, words: &str) -> String {
    let words = words.to_owned();
    process.wait_for_line(move |line| line.text.contains(&words), PATIENCE).await.text
}

async fn ends(process: &Process) {
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0, "{}", process.text());
}
