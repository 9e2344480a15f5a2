//! A pipeline with a few records, for the tests of the commands that show and change offsets.

use std::ops::Deref;

use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Launch;

use crate::harness::{CommandOutput, TIMEOUT, TestPipeline, command_output};

pub(crate) const PARTITIONS: i32 = 2;
/// The number of records in each partition.
pub(crate) const RECORDS: i64 = 5;

/// The sink is called `o`, and its table has the single column `n`.
pub(crate) struct CommandPipeline(TestPipeline);

impl Deref for CommandPipeline {
    type Target = TestPipeline;

    fn deref(&self) -> &TestPipeline {
        &self.0
    }
}

impl CommandPipeline {
    /// Creates the topic with its records and the target table, but not the internal tables.
    pub(crate) async fn new(stem: &str) -> Self {
        let pipeline: TestPipeline = TestPipeline::unmigrated(stem, PARTITIONS).await;
        let records = (0..PARTITIONS).flat_map(|partition| {
            (0..RECORDS).map(move |n| {
                Record::to(partition).value(format!("{{\"n\":{n}}}")).timestamp(1_000_000 + n * 1000)
            })
        });
        pipeline.kafka.produce(&pipeline.topic, records).await;
        pipeline
            .schema
            .execute(&format!("DROP TABLE {0}; CREATE TABLE {0} (n bigint)", pipeline.topic))
            .await;
        Self(pipeline)
    }

    /// Also creates the internal tables.
    pub(crate) async fn migrated(stem: &str) -> Self {
        let fixture = Self::new(stem).await;
        fixture.migrate().await;
        fixture
    }

    /// Returns the configuration file.
    pub(crate) fn file(&self) -> String {
        let file = self.config().replace("[sinks.ledger]", "[sinks.o]").replace("group = \"", "group = \"g-");
        file.replace("\n\n", "\n")
    }

    pub(crate) fn group(&self) -> String {
        format!("g-{}", self.topic)
    }

    /// Runs a command line, in which `@` stands for the topic.
    pub(crate) async fn run(&self, line: &str) -> CommandOutput {
        run(&self.file(), &line.replace('@', &self.topic)).await
    }

    /// Stores the offset row that a sink leaves when a bad record stops a partition.
    pub(crate) async fn stopped_at(&self, partition: i32, offset: i64) {
        let (group, topic) = (self.group(), &self.topic);
        self.schema
            .execute(&format!(
                "INSERT INTO oncesink_topics (consumer_group, topic, partition_count, start_policy)
                 VALUES ('{group}', '{topic}', {PARTITIONS}, 'earliest')
                 ON CONFLICT DO NOTHING;
                 INSERT INTO kafka_offsets (consumer_group, topic, partition_id, last_offset, owner_epoch, state, state_reason)
                 VALUES ('{group}', '{topic}', {partition}, {offset}, 4, 'stopped', 'a bad record')"
            ))
            .await;
    }

    /// Returns a partition's `last_offset`, `owner_epoch` and `state`, separated by spaces.
    pub(crate) async fn row(&self, partition: i32) -> String {
        self.schema
            .value(&format!(
                "SELECT last_offset || ' ' || owner_epoch || ' ' || state FROM kafka_offsets WHERE partition_id = {partition}"
            ))
            .await
    }

    /// Returns the kind, partition, old offset, new offset and reason of each event.
    pub(crate) async fn events(&self) -> Vec<String> {
        self.schema
            .column(
                "SELECT kind || ' ' || partition_id || ' ' || COALESCE(old_offset::text, '-') || ' ' || COALESCE(new_offset::text, '-') || ' ' || reason
                 FROM oncesink_events ORDER BY id",
            )
            .await
    }
}

/// Runs a command line with `file` as the configuration.
pub(crate) async fn run(file: &str, line: &str) -> CommandOutput {
    let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", file);
    command_output(launch.args(line.split(' ')).run(TIMEOUT).await)
}
