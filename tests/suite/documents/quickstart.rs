//! Runs the commands of the quickstart, and checks that they print the lines that the page shows.
//!
//! The test broker comes without Kafka's command-line tools, so a Kafka client does their work. The sink is
//! killed by its process ID, because `pgrep` could find the sink of another test.

use std::process::Stdio;

use oncesink_test_support::documents::Page;
use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::{Launch, Process};
use oncesink_test_support::{Servers, eventually_within};
use rdkafka::producer::{BaseRecord, DefaultProducerContext, Producer, ThreadedProducer};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::task::JoinHandle;

use crate::harness::{Folder, TIMEOUT};

const PAGE: &str = "docs/start/quickstart.md";
const PARTITIONS: i32 = 3;

// The test carries out these three commands itself.
const CREATE_TOPIC: &str =
    "kafka-topics.sh --bootstrap-server localhost:9092 --create --topic payments --partitions 3";
const PIPE_TO_KAFKA: &str = "| kafka-console-producer.sh --bootstrap-server localhost:9092 --topic payments";
const KILL_SINK: &str = "kill -9 $(pgrep -n oncesink)";

/// The numbers of rows that the page shows after the kill and at the end.
const EXAMPLE_COUNTS: [&str; 2] = ["329", "667"];

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_that_is_killed_while_records_arrive_writes_each_once() {
    let steps = read_steps(&Page::read(PAGE));
    let [
        create_topic,
        produce,
        init,
        run,
        kill,
        compare_offsets,
        restart,
        stop,
        count_sent,
        count_rows,
        verify,
    ] = steps.as_slice()
    else {
        panic!("the test must run every command of {PAGE}");
    };

    let tutorial = Tutorial::new(create_topic).await;
    let producer = tutorial.start_producer(produce).await;
    tutorial.wait_for_new_records().await;

    tutorial.run(init, 0).await;
    let table = tutorial.folder.read("oncesink.sql");
    assert!(!table.contains("PRIMARY KEY") && !table.contains("UNIQUE"), "a key hides duplicates: {table}");

    let sink = tutorial.start_sink(run).await;
    assert_eq!(kill.command, KILL_SINK);
    sink.kill9();
    tutorial.wait_for_new_records().await;

    // A commit that was sent just before the kill can still complete. This lock waits for it.
    tutorial.schema.execute("BEGIN; LOCK TABLE kafka_offsets; COMMIT").await;
    tutorial.run(compare_offsets, tutorial.rows().await).await;

    let _sink = tutorial.start_sink(restart).await;
    tutorial.run(stop, 0).await;
    let sent = tokio::time::timeout(TIMEOUT, producer).await.expect("the producer stops").unwrap();
    tutorial.wait_for_rows(sent).await;

    for step in [count_sent, count_rows, verify] {
        tutorial.run(step, sent).await;
    }
}

/// A command of the page, and the lines of output that follow it.
struct Step {
    command: String,
    output: Vec<String>,
}

/// Reads the console blocks. A line that is indented by four spaces continues the command.
fn read_steps(page: &Page) -> Vec<Step> {
    let text = page.blocks("console").concat().replace("\\\n", "").replace("\n    ", " ");

    let mut steps = Vec::new();
    for line in text.lines() {
        match line.strip_prefix("$ ") {
            Some(command) => steps.push(Step { command: command.to_owned(), output: Vec::new() }),
            None => steps.last_mut().expect("a command before its output").output.push(line.to_owned()),
        }
    }
    steps
}

/// The topic, the schema and the working directory in which the commands run.
struct Tutorial {
    kafka: &'static Kafka,
    topic: String,
    schema: Schema,
    folder: Folder,
}

impl Tutorial {
    async fn new(create_topic: &Step) -> Self {
        assert_eq!(create_topic.command, CREATE_TOPIC);

        let servers = Servers::shared().await;
        let kafka = servers.kafka();
        let topic = kafka.topic("quickstart", PARTITIONS).await;
        let schema = servers.postgres().schema("quickstart").await;
        Self { kafka, topic, schema, folder: Folder::new() }
    }

    /// Replaces the names and addresses of the page with those of the test.
    fn with_test_names(&self, text: &str) -> String {
        text.replace("payments", &self.topic)
            .replace("public.", &format!("{}.", self.schema.name()))
            .replace("localhost:9092", self.kafka.bootstrap())
            .replace("postgres://app@localhost/shop", &format!("'{}'", self.schema.url()))
    }

    /// Runs a command that must succeed. It must print `count` wherever the page has an example count.
    async fn run(&self, step: &Step, count: i64) {
        let output = self.folder.assert_output(&self.with_test_names(&step.command), 0, "").await;

        for shown in &step.output {
            let expected = match EXAMPLE_COUNTS.into_iter().find(|example| shown.contains(example)) {
                Some(example) => self.with_test_names(&shown.replace(example, &count.to_string())),
                None => self.with_test_names(shown),
            };
            let found = output.lines().any(|line| line.split_whitespace().eq(expected.split_whitespace()));
            assert!(found, "{} did not print {expected:?}:\n{output}", step.command);
        }
    }

    /// Starts the page's loop, and sends its lines to Kafka. The task returns the number of lines.
    async fn start_producer(&self, step: &Step) -> JoinHandle<i64> {
        let script = step.command.strip_suffix(PIPE_TO_KAFKA).expect("a pipe to the console producer");
        let directory = self.folder.assert_output("pwd", 0, "").await;

        // If the test fails, the pipe is closed, which ends the loop.
        let mut command = tokio::process::Command::new("bash");
        command.args(["-c", script]).current_dir(directory.trim_end()).stdout(Stdio::piped());
        let mut shell = command.kill_on_drop(true).spawn().unwrap();
        let mut lines = BufReader::new(shell.stdout.take().unwrap()).lines();

        let producer: ThreadedProducer<DefaultProducerContext> =
            self.kafka.client_config().set("enable.idempotence", "true").create().unwrap();
        let topic = self.topic.clone();

        tokio::spawn(async move {
            let mut sent = 0;
            while let Some(line) = lines.next_line().await.unwrap() {
                let record = BaseRecord::<str, str>::to(&topic).partition(sent % PARTITIONS).payload(&line);
                producer.send(record).unwrap();
                sent += 1;
            }

            assert!(shell.wait().await.unwrap().success());
            tokio::task::block_in_place(|| producer.flush(TIMEOUT)).unwrap();
            i64::from(sent)
        })
    }

    /// Starts the sink, and waits until it has written more records than the topic had at its start.
    async fn start_sink(&self, step: &Step) -> Process {
        let arguments = step.command.strip_prefix("oncesink ").expect("a command of oncesink");
        let sink = Launch::new(env!("CARGO_BIN_EXE_oncesink"))
            .file("oncesink.toml", &self.folder.read("oncesink.toml"))
            .env("ONCESINK_HTTP__LISTEN", "127.0.0.1:0")
            // This shortens the wait for the partitions of the killed process.
            .env("ONCESINK_KAFKA__SESSION__TIMEOUT__MS", "4000")
            .args(arguments.split(' '))
            .start();

        for shown in &step.output {
            let expected = self.with_test_names(shown);
            sink.wait_for_line(move |line| line.text.contains(&expected), TIMEOUT).await;
        }

        self.wait_for_rows(self.records().await + 1).await;
        sink
    }

    async fn records(&self) -> i64 {
        let mut total = 0;
        for partition in 0..PARTITIONS {
            total += self.kafka.high_watermark(&self.topic, partition).await;
        }
        total
    }

    async fn rows(&self) -> i64 {
        self.schema.count(&self.topic).await
    }

    async fn wait_for_new_records(&self) {
        let before = self.records().await;
        eventually_within(TIMEOUT, || self.records(), |records| *records > before).await;
    }

    async fn wait_for_rows(&self, minimum: i64) {
        eventually_within(TIMEOUT, || self.rows(), |rows| *rows >= minimum).await;
    }
}
