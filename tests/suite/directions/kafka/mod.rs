//! Kafka to Kafka: checks the output as a `read_committed` consumer sees it, with and without failures.

mod bad_input;
mod broker_bugs;
mod checklist;
mod client_replaced;
mod delayed_end;
mod example;
mod faults;
mod first_position;
mod flow;
mod loops;
mod manual_writer;
mod rebalance;
mod same_partition;

use oncesink_test_support::kafka::{Kafka, KafkaCluster, Read, Record};
use oncesink_test_support::process::{Launch, Process};
use oncesink_test_support::{Servers, eventually_within};

use crate::harness::TIMEOUT;

const CLASSIC: &str = "session.timeout.ms = 3000";
const CONSUMER: &str = "group.protocol = \"consumer\"";

/// An input topic with two partitions, an output topic, and a sink between them. The sink and its group are
/// named after the input.
struct KafkaPipeline {
    kafka: Kafka,
    /// The address at which the sink reaches the brokers.
    brokers: String,
    input: String,
    output: String,
    kafka_lines: String,
    sink_lines: &'static str,
    target: String,
    /// The number of records that were produced to each partition.
    produced: usize,
}

impl KafkaPipeline {
    async fn new(prefix: &str) -> Self {
        Self::without_output(prefix).await.with_output(&[]).await
    }

    async fn without_output(prefix: &str) -> Self {
        Self::on(Servers::shared().await.kafka(), prefix).await
    }

    /// Creates a pipeline whose sink connects through the cluster's fault-injecting proxy.
    async fn behind_proxy(cluster: &KafkaCluster, prefix: &str) -> Self {
        Self {
            brokers: cluster.network().bootstrap(),
            ..Self::on(cluster, prefix).await.with_output(&[]).await
        }
    }

    async fn on(kafka: &Kafka, prefix: &str) -> Self {
        let input = kafka.topic(prefix, 2).await;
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

    /// Prepares a command. In `arguments`, `IN` stands for the input topic.
    fn command(&self, arguments: &str) -> Launch {
        let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", &self.config());
        launch.args(arguments.replace("IN", &self.input).split(' '))
    }

    fn run(&self, client: &str) -> Process {
        let config = self.config().replace("[kafka]", &format!("[kafka]\nclient.id = '{client}'"));
        self.command("run").file("oncesink.toml", &config).env("RUST_LOG", "info").start()
    }

    /// Runs a command, and checks its exit code and output. Returns the output with single spaces between
    /// words.
    async fn assert_command_output(&self, arguments: &str, exit: i32, expected: &str) -> String {
        let (code, lines) = self.command(arguments).run(TIMEOUT).await;
        let lines = lines.iter().map(|line| Vec::from_iter(line.text.split_whitespace()).join(" "));
        let text = Vec::from_iter(lines).join("\n");

        assert!(
            code == exit && text.contains(expected),
            "{arguments}: expected exit code {exit} and {expected:?}, but got {code}:\n{text}"
        );
        text
    }

    /// Produces records to both partitions. A record's key is its partition, and its value is its sequence
    /// number there.
    async fn produce(&mut self, each: usize) {
        let numbers = self.produced..self.produced + each;
        let records_numbered = |n: usize| {
            [0, 1].map(|partition| Record::to(partition).key(partition.to_string()).value(n.to_string()))
        };
        self.kafka.produce(&self.input, numbers.flat_map(records_numbered)).await;
        self.produced += each;
    }

    /// Waits until the topic has no open transaction, and returns its committed records.
    async fn committed_records(&self, topic: &str) -> Vec<Read> {
        self.kafka.wait_decided(topic).await;
        self.kafka.read_committed(topic).await
    }

    /// Waits for all records, and checks that each was copied once and in order.
    async fn assert_copied_once(&self) {
        let count = || async { self.kafka.read_committed(&self.output).await.len() };
        eventually_within(TIMEOUT, count, |count| *count >= 2 * self.produced).await;

        let all = self.committed_records(&self.output).await;
        for key in ["0", "1"] {
            let found = all.iter().filter(|read| read.key_text() == key);
            let found: Vec<usize> = found.map(|read| read.value_text().parse().expect("a number")).collect();
            assert_eq!(found, Vec::from_iter(0..self.produced), "partition {key}");
        }
    }
}

async fn wait_for_log(process: &Process, text: &'static str) {
    process.wait_for_line(move |line| line.text.contains(text), TIMEOUT).await;
}

async fn stop(process: Process) {
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
}
