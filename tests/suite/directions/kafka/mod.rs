//! Kafka to Kafka: checks the output as a `read_committed` consumer sees it, with and without failures.

mod bad_input;
mod broker_bugs;
mod by_hand;
mod checklist;
mod client_replaced;
mod delayed_end;
mod example;
mod faults;
mod flow;
mod loops;
mod rebalance;
mod same_partition;

use oncesink_test_support::kafka::{Kafka, KafkaCluster, Read, Record};
use oncesink_test_support::process::{Launch, Process};
use oncesink_test_support::{Servers, eventually_within};

use crate::harness::TIMEOUT;

const CLASSIC: &str = "session.timeout.ms = 3000";
const CONSUMER: &str = "group.protocol = \"consumer\"";

/// An input of two partitions, an output, and the command between them. Sink and group have the name of the input.
struct Pipe {
    kafka: Kafka,
    /// Where the sink finds it.
    brokers: String,
    input: String,
    output: String,
    kafka_lines: String,
    sink_lines: &'static str,
    target: String,
    /// To each partition.
    produced: usize,
}

impl Pipe {
    async fn new(stem: &str) -> Self {
        Self::without_output(stem).await.with_output(&[]).await
    }

    async fn without_output(stem: &str) -> Self {
        Self::on(Servers::shared().await.kafka(), stem).await
    }

    /// With a sink that comes by the cluster's network.
    async fn across(cluster: &KafkaCluster, stem: &str) -> Self {
        Self {
            brokers: cluster.network().bootstrap(),
            ..Self::on(cluster, stem).await.with_output(&[]).await
        }
    }

    async fn on(kafka: &Kafka, stem: &str) -> Self {
        let input = kafka.topic(stem, 2).await;
        Self {
            kafka: Kafka::connect(kafka.bootstrap()),
            brokers: kafka.bootstrap().to_owned(),
            output: format!("{input}.clean"),
            input,
            kafka_lines: String::new(),
            sink_lines: "",
            target: "kind = 'kafka', topic = '${topic}.clean'".to_owned(),
            produced: 0,
        }
    }

    async fn with_output(self, settings: &[(&str, &str)]) -> Self {
        self.kafka.create_topic(&self.output, 3, settings).await;
        self
    }

    fn config(&self) -> String {
        let Self { brokers, kafka_lines, input, sink_lines, target, .. } = self;
        format!(
            "[kafka]\nbrokers = '{brokers}'\n{kafka_lines}\n[http]\nlisten = '127.0.0.1:0'\n\
             [sinks.{input}]\ntopics = ['{input}']\ngroup = '{input}'\n{sink_lines}\ntarget = {{ {target} }}\n"
        )
    }

    /// `IN` stands for the input.
    fn command(&self, words: &str) -> Launch {
        let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", &self.config());
        launch.args(words.replace("IN", &self.input).split(' '))
    }

    fn run(&self, client: &str) -> Process {
        let config = self.config().replace("[kafka]", &format!("[kafka]\nclient.id = '{client}'"));
        self.command("run").file("oncesink.toml", &config).env("RUST_LOG", "info").start()
    }

    /// Gives all that it said, with one blank between words.
    async fn expect(&self, words: &str, exit: i32, says: &str) -> String {
        let (code, lines) = self.command(words).run(TIMEOUT).await;
        let lines = lines.iter().map(|line| Vec::from_iter(line.text.split_whitespace()).join(" "));
        let text = Vec::from_iter(lines).join("\n");
        assert!(code == exit && text.contains(says), "{words}: not {exit} and {says:?}, but {code}:\n{text}");
        text
    }

    /// The key is a record's partition, and the value its place there.
    async fn produce(&mut self, each: usize) {
        let numbers = self.produced..self.produced + each;
        let of = |n: usize| {
            [0, 1].map(|partition| Record::to(partition).key(partition.to_string()).value(n.to_string()))
        };
        self.kafka.produce(&self.input, numbers.flat_map(of)).await;
        self.produced += each;
    }

    async fn decided(&self, topic: &str) -> Vec<Read> {
        self.kafka.wait_decided(topic).await;
        self.kafka.read_committed(topic).await
    }

    /// Waits for all records: each is there once, and in its order.
    async fn all_once(&self) {
        let count = || async { self.kafka.read_committed(&self.output).await.len() };
        eventually_within(TIMEOUT, count, |count| *count >= 2 * self.produced).await;
        let all = self.decided(&self.output).await;
        for key in ["0", "1"] {
            let found = all.iter().filter(|read| read.key_text() == key);
            let found: Vec<usize> = found.map(|read| read.value_text().parse().expect("a number")).collect();
            assert_eq!(found, Vec::from_iter(0..self.produced), "of partition {key}");
        }
    }
}

async fn says(process: &Process, words: &'static str) {
    process.wait_for_line(move |line| line.text.contains(words), TIMEOUT).await;
}

async fn end(process: Process) {
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
}
