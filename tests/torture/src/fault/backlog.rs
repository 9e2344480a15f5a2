//! Rebalances a sink whose writers have just given up many partitions, and are too slow to read them again.
//!
//! The main sink keeps up with its few partitions, so it never gets into that state. These faults run a sink
//! of their own on a backlog, and compare its rows with the records themselves.

use std::time::Duration;

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;
use oncesink_test_support::driver::{InstanceGroup, Launcher, oncesink};
use oncesink_test_support::process::Launch;
use oncesink_test_support::proxy::Proxy;

use super::{Fault, Kind, StepError};
use crate::run::{Direction, Target};
use crate::settings::protocol_options;
use crate::testbed::{STEP_TIMEOUT, Testbed};

/// The first load waits for the row that its foreign key refers to, and retries all partitions meanwhile.
pub(crate) const FIRST_LOAD: Kind =
    restricted(Kind::new("join_during_first_load", 20, |random| Backlog::of(random, 0)));
/// All partitions stop at a bad record, and a reset moves them past it.
pub(crate) const AFTER_RESET: Kind =
    restricted(Kind::new("join_after_reset", 20, |random| Backlog::of(random, 1)));

const PARTITIONS: u64 = 40;
const RECORDS_PER_PARTITION: u64 = 10_000;

const fn restricted(kind: Kind) -> Kind {
    kind.at_least_minutes(10).in_directions(&[Direction::Sink]).on_targets(&[Target::Postgres])
}

/// The configuration of the additional sink.
struct BacklogSink {
    brokers: String,
    kafka_options: String,
    section: String,
}

impl BacklogSink {
    fn command(&self) -> Launch {
        oncesink(&self.brokers, "", &self.kafka_options, &self.section)
    }
}

impl Launcher for BacklogSink {
    fn launch(&self, _: &str, _: &str, _: Option<&Proxy>) -> Launch {
        self.command().arg("run")
    }
}

struct Backlog {
    random: SeededRandom,
    /// The name of the topic, the sink, its consumer group and its table.
    name: String,
    /// The number of bad records at the beginning of each partition.
    bad_records: u64,
    instances: Option<InstanceGroup<BacklogSink>>,
}

impl Backlog {
    fn of(mut random: SeededRandom, bad_records: u64) -> Box<dyn Fault> {
        let name = format!("backlog_{}", random.number());
        Box::new(Self { random, name, bad_records, instances: None })
    }

    /// Creates the table and the topic. Each statement is slow until the instances have rebalanced.
    async fn prepare(&self, testbed: &Testbed) {
        let Self { name, bad_records, .. } = self;
        let tables = format!(
            "CREATE TABLE {name}_parents (id integer PRIMARY KEY);
             CREATE TABLE {name} (partition_id integer, seq bigint, parent integer REFERENCES {name}_parents);
             CREATE TABLE {name}_delay AS SELECT 0.5 AS seconds;
             CREATE FUNCTION {name}_delay() RETURNS trigger LANGUAGE plpgsql AS
                 'BEGIN PERFORM pg_sleep(seconds) FROM {name}_delay; RETURN NULL; END';
             CREATE TRIGGER delay AFTER INSERT ON {name} FOR EACH STATEMENT EXECUTE FUNCTION {name}_delay()"
        );
        testbed.database().execute(&tables).await;

        let bad_records = *bad_records;
        let record = move |n| match (n % PARTITIONS, n / PARTITIONS) {
            (_, seq) if seq < bad_records => "no JSON".to_owned(),
            (partition, seq) => format!("{{\"partition_id\":{partition},\"seq\":{seq},\"parent\":1}}"),
        };
        let (partitions, records) = (PARTITIONS as i32, PARTITIONS * RECORDS_PER_PARTITION);
        let settings = [("compression.type", "lz4"), ("enable.idempotence", "true")];
        testbed.kafka.create_topic(name, partitions, &[]).await;
        testbed.kafka.fill_as(&settings, name, partitions, records, move |n| (None, record(n))).await;
    }

    /// Returns the number of offset rows that meet a condition.
    async fn count_partitions(&self, testbed: &Testbed, condition: &str) -> u64 {
        let query =
            format!("SELECT count(*) FROM kafka_offsets WHERE topic = '{}' AND {condition}", self.name);
        testbed.database().integers(&query).await[0] as u64
    }

    async fn wait_for_all_partitions(&self, testbed: &Testbed, condition: &str) -> Result<(), StepError> {
        let what = format!("all partitions of {} have {condition}", self.name);
        testbed
            .wait_until(&what, async || self.count_partitions(testbed, condition).await == PARTITIONS)
            .await
    }
}

#[async_trait(?Send)]
impl Fault for Backlog {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        self.prepare(testbed).await;
        let name = self.name.clone();
        let section = format!(
            "[sinks.{name}]\ntopics = [{name:?}]\ngroup = {name:?}\ntarget = {{ kind = 'postgres', url = {:?} }}",
            testbed.admin
        );
        let kafka_options = protocol_options(testbed.run.protocol);
        let sink = BacklogSink { brokers: testbed.kafka.bootstrap().to_owned(), kafka_options, section };
        let command = sink.command();
        self.instances = Some(InstanceGroup::new(sink, &[""]));

        let add_parent = format!("INSERT INTO {name}_parents VALUES (1)");
        if self.bad_records == 0 {
            let has_retried = async || self.count_partitions(testbed, "owner_epoch > 1").await > 0;
            testbed.wait_until("a partition waits for its foreign key", has_retried).await?;
            tokio::time::sleep(Duration::from_millis(self.random.within(0..4000))).await;
            testbed.database().execute(&add_parent).await;
        } else {
            testbed.database().execute(&add_parent).await;
            self.wait_for_all_partitions(testbed, "state = 'stopped'").await?;

            let to = self.bad_records.to_string();
            let reset = command.args(["reset", &name, &name, "--to", &to, "--reason", "bad records"]);
            let (code, lines) = reset.run(STEP_TIMEOUT).await;
            if code != 0 {
                return Err(StepError(format!("the reset ended with {code}: {lines:?}")));
            }
            self.wait_for_all_partitions(testbed, "state = 'running'").await?;
        }

        testbed.log(&format!("a second instance joins the sink {name}"));
        self.instances.as_mut().map(|instances| instances.start(""));
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let Some(instances) = &self.instances else { return Ok(()) };
        let name = &self.name;
        let joined = format!("owner LIKE '%/{}'", instances.process(1).pid());
        let has_partitions = async || self.count_partitions(testbed, &joined).await > 0;
        testbed.wait_until("the second instance has partitions", has_partitions).await?;

        testbed.database().execute(&format!("DELETE FROM {name}_delay")).await;
        self.wait_for_all_partitions(testbed, &format!("last_offset = {RECORDS_PER_PARTITION}")).await?;

        let counts =
            format!("SELECT count(*), count(DISTINCT seq * {PARTITIONS} + partition_id) FROM {name}");
        let [rows, distinct] = testbed.database().table::<2>(&counts).await[0];
        let expected = (PARTITIONS * (RECORDS_PER_PARTITION - self.bad_records)) as i64;
        if (rows, distinct) == (expected, expected) {
            return Ok(());
        }
        Err(StepError(format!("{name}: lost {}, doubled {}", expected - distinct, rows - distinct)))
    }

    async fn heal(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let Some(instances) = self.instances.take() else { return Ok(()) };
        instances.stop_all().await?;

        let name = &self.name;
        testbed.database().execute(&format!("DROP TABLE {name}, {name}_parents")).await;
        testbed.kafka.delete_topic(name).await;
        Ok(())
    }
}
