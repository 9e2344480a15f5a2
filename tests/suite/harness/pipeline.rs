//! Provides [`TestPipeline`], which consists of a topic, a table, and a sink between them.
//!
//! The table has no key, and each record contains its partition and its sequence number. Missing and
//! duplicated rows are therefore visible.

use std::path::PathBuf;

use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::postgres::{Postgres, Schema};
use oncesink_test_support::process::{Launch, Process};
use oncesink_test_support::{Servers, eventually_within};

use super::{CommandOutput, TIMEOUT, TestDatabase, command_output};

/// The topic, table and sink configuration of one test. `P` is the test database, by default on Postgres.
pub(crate) struct TestPipeline<P = Schema> {
    pub(crate) kafka: &'static Kafka,
    pub(crate) schema: P,
    pub(crate) topic: String,
    pub(crate) partitions: i32,
    /// The brokers that the sink connects to, which can differ from those that the test uses.
    pub(crate) brokers: String,
    /// The database URL of the sink. A test can replace it with that of a proxy.
    pub(crate) url: String,
    /// Additional lines for `[kafka]`.
    pub(crate) kafka_lines: String,
    /// Additional lines for `[sinks.ledger]`.
    pub(crate) sink_lines: String,
    /// Additional options for `target`, with a leading comma.
    pub(crate) target_options: String,
    /// Additional elements for `topics`, with a leading comma.
    pub(crate) more_topics: String,
    /// A library to preload into the command, for example to simulate a full disk.
    pub(crate) library: Option<PathBuf>,
    /// The number of records that were produced to each partition.
    produced: Vec<i64>,
}

impl TestPipeline {
    /// Creates a topic, and a schema with the target table and the internal tables. A trigger rejects
    /// unrecorded rewinds of the stored offsets.
    pub(crate) async fn new(name: &str, partitions: i32) -> Self {
        Self::on_postgres(Servers::shared().await.postgres(), name, partitions).await
    }

    /// Like [`Self::new`], on a dedicated database server.
    pub(crate) async fn on_postgres(postgres: &Postgres, name: &str, partitions: i32) -> Self {
        Self::with_servers(Servers::shared().await.kafka(), postgres, name, partitions).await
    }

    /// Like [`Self::new`], on the given Kafka cluster and database server.
    pub(crate) async fn with_servers(
        kafka: &'static Kafka,
        postgres: &Postgres,
        name: &str,
        partitions: i32,
    ) -> Self {
        Self::with_database(kafka, postgres.schema(name).await, name, partitions).await
    }
}

impl<P: super::TestDatabaseServer> TestPipeline<P> {
    /// Returns a text that occurs only in the statements that write the pipeline's rows.
    pub(crate) fn write_statement_text(&self) -> String {
        P::writing(&self.topic)
    }

    /// Returns the sum of the stored offsets of all partitions.
    pub(crate) async fn stored_offset_sum(&self) -> i64 {
        let mut sum = 0;
        for partition in 0..self.produced_per_partition().len() {
            sum += self.stored_offset(partition as i32).await;
        }
        sum
    }
}

impl<P: TestDatabase> TestPipeline<P> {
    /// Creates a pipeline in a new test database of type `P`.
    pub(crate) async fn create(name: &str, partitions: i32) -> Self {
        Self::with_database(Servers::shared().await.kafka(), P::make(name).await, name, partitions).await
    }

    /// Creates a pipeline in the given test database, which must be empty.
    pub(crate) async fn with_database(kafka: &'static Kafka, schema: P, name: &str, partitions: i32) -> Self {
        let pipeline = Self::unmigrated_at(kafka, schema, name, partitions).await;

        // This runs the same migration as the command, but saves starting a process.
        super::writer::migrate(&pipeline.url).await;
        pipeline.schema.guard_offsets().await;
        pipeline
    }

    /// Creates the topic and the target table, but not the internal tables.
    pub(crate) async fn unmigrated(name: &str, partitions: i32) -> Self {
        Self::unmigrated_at(Servers::shared().await.kafka(), P::make(name).await, name, partitions).await
    }

    /// Like [`Self::unmigrated`], in the given test database.
    pub(crate) async fn unmigrated_at(kafka: &'static Kafka, schema: P, name: &str, partitions: i32) -> Self {
        let topic = kafka.topic(name, partitions).await;
        schema
            .execute(&format!(
                "CREATE TABLE \"{topic}\" (partition_id integer, seq bigint, note text, amount numeric(12,2))"
            ))
            .await;

        let url = schema.url().to_owned();
        Self {
            kafka,
            schema,
            topic,
            partitions,
            brokers: kafka.bootstrap().to_owned(),
            url,
            kafka_lines: String::new(),
            sink_lines: String::new(),
            target_options: String::new(),
            more_topics: String::new(),
            library: None,
            produced: vec![0; partitions as usize],
        }
    }

    /// Creates the internal tables with `oncesink migrate`.
    pub(crate) async fn migrate(&self) {
        let (code, lines) = self.command(&["migrate"]).run(TIMEOUT).await;
        assert_eq!(code, 0, "migrate: {lines:?}");
        self.schema.guard_offsets().await;
    }

    /// Returns the text of the configuration file.
    pub(crate) fn config(&self) -> String {
        format!(
            "[kafka]\nbrokers = \"{}\"\n{}\n[http]\nlisten = \"127.0.0.1:0\"\n\n[sinks.ledger]\ntopics = [\"{}\"{}]\ngroup = \"{}\"\n{}\n\
             target = {{ kind = \"{}\", url = \"{}\"{} }}\n",
            self.brokers,
            self.kafka_lines,
            self.topic,
            self.more_topics,
            self.topic,
            self.sink_lines,
            P::KIND,
            self.url,
            self.target_options,
        )
    }

    /// Prepares the command with this pipeline's configuration.
    pub(crate) fn command(&self, args: &[&str]) -> Launch {
        let mut all = vec!["--config", "oncesink.toml"];
        all.extend(args);
        let launch =
            Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", &self.config()).args(all);
        match &self.library {
            Some(library) => launch.env("LD_PRELOAD", &library.display().to_string()),
            None => launch,
        }
    }

    /// Runs a command line to its end. `@` stands for the topic.
    pub(crate) async fn cli(&self, line: &str) -> CommandOutput {
        let line = line.replace('@', &self.topic);
        command_output(self.command(&Vec::from_iter(line.split(' '))).run(TIMEOUT).await)
    }

    /// Returns the number of rows in the target table.
    pub(crate) async fn count(&self) -> i64 {
        self.schema.count(&self.topic).await
    }

    /// Starts `oncesink run`.
    pub(crate) fn run(&self) -> Process {
        self.command(&["run"]).env("RUST_LOG", "info").start()
    }

    /// Runs to the end of the topic and expects success.
    pub(crate) async fn run_until_end(&self) {
        let (code, lines) = self.command(&["run", "--until-end"]).run(TIMEOUT).await;
        assert_eq!(code, 0, "run --until-end: {lines:#?}");
    }

    /// Produces `count` more records to each partition.
    pub(crate) async fn produce(&mut self, count: i64) {
        let mut records = Vec::new();
        for partition in 0..self.partitions {
            records.extend(self.records(partition, count));
        }
        self.kafka.produce(&self.topic, records).await;
    }

    /// Like [`Self::produce`], with an idempotent producer, which takes longer to start. Each record is in
    /// the log once, even if a late acknowledgement causes a retry.
    pub(crate) async fn produce_idempotently(&mut self, count: i64) {
        let records = (0..self.partitions).flat_map(|partition| self.records(partition, count)).collect();
        self.send_idempotently(records).await;
    }

    /// Sends the records with an idempotent producer.
    pub(crate) async fn send_idempotently(&self, records: Vec<Record>) {
        let kafka = self.kafka;
        let topic = self.topic.clone();
        let sending = tokio::task::spawn_blocking(move || kafka.producer(TIMEOUT).send(&topic, &records));
        for outcome in sending.await.expect("sending") {
            outcome.expect("an acknowledgement");
        }
    }

    /// Builds the next `count` records of a partition, and counts them as produced.
    pub(crate) fn records(&mut self, partition: i32, count: i64) -> Vec<Record> {
        let next = &mut self.produced[partition as usize];
        let first = *next;
        *next += count;
        (first..first + count).map(|seq| Record::to(partition).value(row(partition, seq))).collect()
    }

    /// Returns the number of records that were produced to each partition.
    pub(crate) fn produced_per_partition(&self) -> Vec<i64> {
        self.produced.clone()
    }

    /// Accounts for `each` records that another producer has sent to every partition.
    pub(crate) fn add_produced(&mut self, each: i64) {
        self.produced.iter_mut().for_each(|produced| *produced += each);
    }

    /// Returns the number of rows that the table must end up with.
    pub(crate) fn expected_rows(&self) -> i64 {
        self.produced.iter().sum()
    }

    /// Waits until the table has as many rows as records were produced, and then calls
    /// [`Self::assert_exactly_once`].
    pub(crate) async fn wait_for_all_rows(&self) {
        self.wait_for_rows(self.expected_rows()).await;
        self.assert_exactly_once().await;
    }

    /// Waits until `table` has at least this many rows.
    pub(crate) async fn wait_for_rows_in(&self, table: &str, rows: i64) {
        eventually_within(TIMEOUT, || self.schema.count(table), |count| *count >= rows).await;
    }

    /// Waits until the target table has at least this many rows.
    pub(crate) async fn wait_for_rows(&self, rows: i64) {
        eventually_within(TIMEOUT, || self.schema.count(&self.topic), |count| *count >= rows).await;
    }

    /// Asserts that each partition's sequence has no gaps or duplicates, and that the trigger on the offsets
    /// did not have to reject a rewind.
    pub(crate) async fn assert_exactly_once(&self) {
        let sql = format!(
            "SELECT concat('p', partition_id, ': ', n, ' rows, ', d, ' distinct, ', lo, '..', hi) FROM (
                 SELECT partition_id, count(*) AS n, count(DISTINCT seq) AS d, min(seq) AS lo, max(seq) AS hi FROM \"{}\" GROUP BY partition_id) AS s
             WHERE n <> d OR lo <> 0 OR hi <> n - 1",
            self.topic
        );
        let wrong = self.schema.texts(&sql).await;

        assert!(
            wrong.is_empty(),
            "missing or duplicated rows: {wrong:?}; stored offsets: {:?}",
            self.stored_offsets().await
        );
        assert_eq!(self.schema.silent_rewinds().await, 0, "a stored offset was rewound without an event");
        assert_eq!(self.schema.count(&self.topic).await, self.expected_rows());
    }

    /// Returns the stored offset of a partition.
    pub(crate) async fn stored_offset(&self, partition: i32) -> i64 {
        let sql = format!(
            "SELECT last_offset FROM kafka_offsets WHERE topic = '{}' AND partition_id = {partition}",
            self.topic
        );
        self.schema.number(&sql).await
    }
}

/// Returns the JSON value of a record.
pub(crate) fn row(partition: i32, seq: i64) -> String {
    format!(
        "{{\"partition_id\":{partition},\"seq\":{seq},\"note\":\"n-{seq}\",\"amount\":{}.25}}",
        seq % 1000
    )
}
