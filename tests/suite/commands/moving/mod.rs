//! Moves a sink to a copy of its topic in a second Kafka cluster. Except in `mirror_maker`, the tests produce
//! the copy themselves.

mod consent;
mod mirror_maker;
mod positions;
mod returning;

use std::ops::Range;
use std::time::UNIX_EPOCH;

use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions, Record};
use oncesink_test_support::process::Launch;
use oncesink_test_support::{Servers, unique};

use crate::harness::{CommandOutput, TIMEOUT, TestDatabase, command_output};

const MOVE: &str = "reset shop --to copy --from old.toml --reason test";
const RUN: &str = "run --until-end";
const RUN_OLD: &str = "--config old.toml run --until-end";
const INSERTS: &str = "[sinks.shop.table]\ntable = 't'";
const REFUSED: i32 = 1;

/// A topic in the shared cluster, its copy in a second one, and the sink `shop` with the keyless table `t`.
struct TwoClusters<P> {
    old: &'static Kafka,
    new: KafkaCluster,
    db: P,
    topic: String,
    copy: String,
    /// The pattern that selects the sink's topics, unless they are named.
    pattern: Option<String>,
    target: String,
    /// The rest of the sink's configuration.
    lines: String,
    /// The timestamp of the first record.
    began: i64,
}

impl<P: TestDatabase> TwoClusters<P> {
    /// Creates both topics with three partitions, of which the last one stays empty.
    async fn new(prefix: &str, lines: &str) -> Self {
        let old = Servers::shared().await.kafka();
        let new = KafkaCluster::start(KafkaOptions::one()).await;
        let topic = unique("moving");
        let copy = format!("{prefix}{topic}");
        old.create_topic(&topic, 3, &[]).await;
        new.create_topic(&copy, 3, &[]).await;

        let db = P::make("moving").await;
        db.execute("CREATE TABLE t (id integer)").await;
        let target = format!("kind = '{}', url = '{}'", P::KIND, db.url());
        let began = UNIX_EPOCH.elapsed().unwrap().as_millis() as i64 - 60_000;
        let clusters =
            Self { old, new, db, topic, copy, pattern: None, target, lines: lines.to_owned(), began };
        clusters.succeed("migrate").await;
        clusters
    }

    /// Returns records that alternate between two partitions. Eight of them share each timestamp.
    fn records(&self, ids: Range<i32>) -> Vec<Record> {
        let record = |id| {
            Record::to(id % 2).timestamp(self.began + i64::from(id / 8)).value(format!("{{\"id\":{id}}}"))
        };
        ids.map(record).collect()
    }

    /// Lets the sink write 20 of 40 records, up to offset 10. The copy lacks the oldest six.
    async fn write_half(&self) {
        self.old.produce(&self.topic, self.records(0..20)).await;
        self.succeed(RUN_OLD).await;
        self.old.produce(&self.topic, self.records(20..40)).await;
        self.new.produce(&self.copy, self.records(6..40)).await;
    }

    /// Prepares a command, in which `@` stands for the copy. The default configuration is the new one.
    fn command(&self, line: &str) -> Launch {
        let Self { topic: group, target, lines, .. } = self;
        let config = |kafka: &Kafka, topic| {
            format!(
                "kafka.brokers = '{}'\nhttp.listen = '127.0.0.1:0'\n[sinks.shop]\ntopics = ['{}']\n\
                 group = '{group}'\ntarget = {{ {target} }}\n{lines}\n",
                kafka.bootstrap(),
                self.pattern.as_deref().unwrap_or(topic)
            )
        };
        Launch::new(env!("CARGO_BIN_EXE_oncesink"))
            .file("old.toml", &config(self.old, &self.topic))
            .file("oncesink.toml", &config(&self.new, &self.copy))
            .args(line.replace('@', &self.copy).split(' '))
    }

    async fn cli(&self, line: &str) -> CommandOutput {
        command_output(self.command(line).run(TIMEOUT).await)
    }

    async fn succeed(&self, line: &str) -> String {
        self.cli(line).await.assert_success()
    }

    /// Runs the first command in a message that contains `part`.
    async fn follow(&self, message: &str, part: &str) -> CommandOutput {
        let command = |rest: &str| {
            let (words, rest) = rest.split_once(" --reason ")?;
            let (_, after_reason) = rest.split_once(' ').unwrap_or_default();
            let config =
                if after_reason.starts_with("--config old.toml") { " --config old.toml" } else { "" };
            Some(format!("{words} --reason test{config}"))
        };
        let mut commands = message.split("run: oncesink ").skip(1).filter_map(command);
        let line = commands.find(|line| line.contains(part)).unwrap_or_else(|| panic!("{part}: {message}"));
        self.cli(&line).await
    }

    /// Runs a command that must be refused with a message that contains `text`, and returns the message.
    async fn refusal(&self, line: &str, text: &str) -> String {
        let output = self.cli(line).await;
        let message = output.err.clone();
        output.assert_failure(REFUSED, text);
        message
    }

    async fn assert_rows(&self, rows: i64, distinct: i64) {
        assert_eq!(self.db.count("t").await, rows);
        assert_eq!(self.db.number("SELECT count(DISTINCT id) FROM t").await, distinct);
    }
}
