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

use oncesink::internal::kafka::producer::{OutgoingRecord, Producer, Transaction};
use oncesink_cli::Exit;
use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions, Read};
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::{Launch, Process};
use oncesink_test_support::{Servers, eventually_within, unique};

use crate::harness::{TIMEOUT, TestDatabase};

const PREFLIGHT: i32 = Exit::Preflight as i32;
const FATAL: i32 = Exit::Fatal as i32;
const REFUSED: i32 = Exit::Refused as i32;
const INSERT: &str = "INSERT INTO oncesink_outbox (aggregate_type, aggregate_id, event_type, payload)";

/// An outbox table, a topic for its events, and the configuration of a relay between them.
struct RelayPipeline<P = Schema> {
    kafka: Kafka,
    db: P,
    /// The name of the relay. Events of the type `order` go to the topic `NAME.order`.
    name: String,
    brokers: String,
    url: String,
    /// Extra lines for the relay's section.
    lines: &'static str,
}

impl<P: TestDatabase> RelayPipeline<P> {
    async fn new(prefix: &str) -> Self {
        Self::on(Servers::shared().await.kafka(), P::make(prefix).await, prefix).await
    }

    /// Creates a pipeline with its own broker, which the relay reaches through a fault-injecting proxy.
    async fn behind_proxy(prefix: &str) -> (Self, KafkaCluster) {
        let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
        let pipeline = Self::on(&cluster, P::make(prefix).await, prefix).await;
        (Self { brokers: cluster.network().bootstrap(), ..pipeline }, cluster)
    }

    async fn on(kafka: &Kafka, db: P, prefix: &str) -> Self {
        let (brokers, url) = (kafka.bootstrap().to_owned(), db.url().to_owned());
        let pipeline =
            Self { kafka: Kafka::connect(&brokers), db, name: unique(prefix), brokers, url, lines: "" };
        pipeline.assert_command_output(&["migrate"], 0, "created topic").await;
        kafka.create_topic(&pipeline.topic(), 2, &[]).await;
        pipeline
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

    /// Runs a command, and checks its exit code and that its output contains `expected`. Returns the output.
    async fn assert_command_output(&self, args: &[&str], exit: i32, expected: &str) -> String {
        let (code, lines) = self.command(args).run(TIMEOUT).await;
        let text = lines.iter().map(|line| &*line.text).collect::<Vec<_>>().join("\n");

        assert!(
            code == exit && text.contains(expected),
            "{args:?} should exit with {exit} and print {expected:?}, but exited with {code}: {text}"
        );
        text
    }

    fn run(&self) -> Process {
        self.command(&["run"]).start()
    }

    async fn run_until_end(&self) {
        self.assert_command_output(&["run", "--until-end"], 0, "the end is reached").await;
    }

    async fn write(&self, numbers: RangeInclusive<i64>) {
        self.db.execute(&events(numbers)).await;
    }

    async fn wait_for_outbox_rows(&self, rows: i64) {
        eventually_within(TIMEOUT, || self.db.count("oncesink_outbox"), |count| *count == rows).await;
    }

    /// Waits until the outbox is empty, and returns all published records.
    async fn published(&self) -> Vec<Read> {
        self.wait_for_outbox_rows(0).await;
        self.kafka.wait_decided(&self.topic()).await;
        self.kafka.read_committed(&self.topic()).await
    }

    /// Checks that exactly these events were published, and that those of each key are in order.
    async fn assert_published_once(&self, expected: impl IntoIterator<Item = i64>) {
        let (mut last, mut all) = (HashMap::new(), Vec::new());
        for read in self.published().await {
            let number: i64 = read.value_text().trim().parse().unwrap();
            let before = last.insert(read.key, number);
            assert!(before < Some(number), "duplicated or out of order: {number} after {before:?}");
            all.push(number);
        }

        all.sort_unstable();
        assert_eq!(all, Vec::from_iter(expected));
    }

    /// Opens a producer with the relay's `transactional.id`.
    async fn producer(&self) -> Producer {
        let properties =
            BTreeMap::from([("bootstrap.servers".to_owned(), self.kafka.bootstrap().to_owned())]);
        let id = format!("oncesink-relay-{}-0", self.name);
        oncesink_test_support::eventually(TIMEOUT, || async { Producer::open(&properties, &id).await.ok() })
            .await
    }

    /// Sends what a relay would send for event 1, which must be the only row. The transaction stays open.
    async fn publish_manually(&self, producer: Producer) -> Transaction {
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

/// Returns the statement that inserts these events, spread over ten aggregates.
fn events(numbers: RangeInclusive<i64>) -> String {
    let rows: Vec<String> =
        numbers.map(|number| format!("('order', '{}', 'paid', '{number}')", number % 10)).collect();
    format!("{INSERT} VALUES {}", rows.join(", "))
}

async fn wait_for_log(process: &Process, expected: &str) -> String {
    let expected = expected.to_owned();
    process.wait_for_line(move |line| line.text.contains(&expected), TIMEOUT).await.text
}

async fn stop(process: &Process) {
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
}
