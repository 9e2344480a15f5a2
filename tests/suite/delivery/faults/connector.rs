//! In-process connectors that break the contract are stopped and reported, and no row is duplicated.

use std::sync::Arc;
use std::time::Duration;

use oncesink::postgres::{Postgres, PostgresConfig, Tx};
use oncesink::sqlx::AssertSqlSafe;
use oncesink::{
    BadRecord, Batch, BatchLimits, Class, ConfigSource, Encoded, Failure, Reason, Sink, SinkError,
    SinkOutcome, SinkSettings, SinkTask, Written, async_trait, sqlx,
};

use crate::harness::{TIMEOUT, TestPipeline};

/// The ways in which the test connector can misbehave. Its configuration selects one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Deserialize)]
enum Fault {
    None,
    Commits,
    RollsBack,
    CommitsAndBeginsAgain,
    LeavesTransactionOpen,
    CommitsAndIgnoresAnError,
    MiscountsRecords,
    InventsBadRecords,
    Panics,
    PanicsWhileEncoding,
}

#[derive(Clone, serde::Deserialize)]
struct Config {
    fault: Fault,
    table: String,
}

struct FaultySink(Config);

const PANICS_AT: i64 = 137;

#[async_trait]
impl Sink<Postgres> for FaultySink {
    const KIND: &'static str = "faulty";
    type Config = Config;

    async fn open(config: Config, _topics: &[String], _tx: &mut Tx) -> Result<Self, SinkError> {
        Ok(Self(config))
    }

    fn target(&self, _topic: &str) -> String {
        self.0.table.clone()
    }

    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        let has_record = batch.records().any(|record| record.offset() == PANICS_AT);
        assert!(self.0.fault != Fault::PanicsWhileEncoding || !has_record, "by order");
        Ok(Encoded::default())
    }

    async fn write(&self, tx: &mut Tx, batch: &Batch) -> Result<Written, SinkError> {
        let insert = format!(
            "INSERT INTO \"{}\" (partition_id, seq) SELECT * FROM UNNEST($1::int[], $2::bigint[])",
            self.0.table
        );
        let partitions: Vec<i32> = batch.records().map(|record| record.partition()).collect();
        let offsets: Vec<i64> = batch.records().map(|record| record.offset()).collect();
        sqlx::query(AssertSqlSafe(insert)).bind(&partitions).bind(&offsets).execute(tx.sql()).await?;

        let statement = match self.0.fault {
            Fault::Commits => "COMMIT",
            Fault::RollsBack => "ROLLBACK",
            Fault::CommitsAndBeginsAgain => "COMMIT; BEGIN; SAVEPOINT mine",
            Fault::LeavesTransactionOpen => {
                std::mem::forget(sqlx::Connection::begin(tx.sql()).await?);
                "SELECT 1"
            }
            Fault::CommitsAndIgnoresAnError => {
                let _ = sqlx::Executor::execute(tx.sql(), "COMMIT; BEGIN; SELECT 1 / 0").await;
                return Ok(Written::records(offsets.len()));
            }
            Fault::MiscountsRecords => return Ok(Written::records(offsets.len() + 1)),
            Fault::InventsBadRecords => {
                let place = oncesink::TopicPartition::new("nowhere", 7);
                return Err(BadRecord::new(place, 99, Reason::Rejected, "never given").into());
            }
            Fault::Panics if offsets.contains(&PANICS_AT) => panic!("by order"),
            Fault::None | Fault::Panics | Fault::PanicsWhileEncoding => "SELECT 1",
        };
        sqlx::Executor::execute(tx.sql(), statement).await?;
        Ok(Written::records(offsets.len()))
    }
}

/// Runs a [`FaultySink`] on the pipeline's topic until the sink ends, and returns the outcome.
async fn run_sink(pipeline: &TestPipeline, fault: Fault) -> SinkOutcome {
    let mut settings = SinkSettings::of("faulty", pipeline.kafka.bootstrap(), &[&pipeline.topic]);
    settings.group = pipeline.topic.as_str().into();
    settings.writers = 1;
    settings.batch = BatchLimits { rows: 1_000, bytes: 1 << 20, linger: Duration::from_millis(5) };
    settings.memory = 1 << 24;
    settings.until_end = true;
    settings.owner = "test".into();

    let store = Postgres::new(PostgresConfig::new(pipeline.url.as_str()), &pipeline.topic).expect("a store");
    let config = Config { fault, table: pipeline.topic.clone() };
    let source: ConfigSource<Config> = Arc::new(move || Ok::<_, Failure>(config.clone()));
    let task = SinkTask::new::<Postgres, FaultySink>(settings, Arc::new(store), source);

    let running = oncesink::run(vec![task], std::future::pending());
    let mut outcomes = tokio::time::timeout(TIMEOUT, running).await.expect("the sink should end in time");
    outcomes.pop().expect("one sink").1
}

/// Asserts that the fault ends the sink with an error that names the connector, and that a correct connector
/// can then finish the topic without duplicates.
async fn assert_fatal(name: &str, fault: Fault, expected_message: &str) {
    let mut pipeline = TestPipeline::new(name, 2).await;
    pipeline.produce(200).await;

    let outcome = run_sink(&pipeline, fault).await;
    let SinkOutcome::Fatal(failure) = outcome else { panic!("{fault:?}: {outcome:?}") };

    assert_eq!(failure.class, Class::Fatal);
    assert!(
        failure.message.contains(expected_message) && failure.message.contains("faulty"),
        "{fault:?}: {failure}"
    );
    let ended_rows =
        format!("kafka_offsets WHERE state = 'ended' AND position('{expected_message}' IN state_reason) > 0");
    assert!(pipeline.schema.count(&ended_rows).await > 0, "{fault:?}");

    let stored = pipeline.stored_offset(0).await + pipeline.stored_offset(1).await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, stored, "{fault:?}");

    let second_run = run_correct_sink(&pipeline).await;
    assert!(matches!(second_run, SinkOutcome::Reached), "{second_run:?}");
    pipeline.assert_exactly_once().await;
}

/// Runs the same connector without any fault.
async fn run_correct_sink(pipeline: &TestPipeline) -> SinkOutcome {
    run_sink(pipeline, Fault::None).await
}

#[tokio::test(flavor = "multi_thread")]
async fn commit_of_a_connector_is_refused_and_stops_its_partition() {
    for fault in [Fault::Commits, Fault::CommitsAndBeginsAgain] {
        let mut pipeline = TestPipeline::new("commits", 1).await;
        pipeline.produce(20).await;

        run_sink(&pipeline, fault).await.into_result().unwrap_err();
        let reason: String = pipeline.schema.value("SELECT state_reason FROM kafka_offsets").await;
        assert!(reason.contains("\"faulty\"") && reason.contains("with COMMIT"), "{reason}");
        assert_eq!((pipeline.stored_offset(0).await, pipeline.count().await), (0, 0));

        run_correct_sink(&pipeline).await.into_result().unwrap();
        pipeline.assert_exactly_once().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn connector_that_continues_without_its_transaction_stays_stopped_after_a_restart() {
    for fault in [Fault::RollsBack, Fault::CommitsAndIgnoresAnError] {
        let mut pipeline = TestPipeline::new("rolls", 1).await;
        pipeline.produce(20).await;

        run_sink(&pipeline, fault).await.into_result().unwrap_err();
        run_correct_sink(&pipeline).await.into_result().unwrap_err();

        let reason: String = pipeline.schema.value("SELECT state_reason FROM kafka_offsets").await;
        assert!(reason.contains("may have committed rows for offset"), "{reason}");
        assert_eq!((pipeline.stored_offset(0).await, pipeline.count().await), (0, 0));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn connector_that_leaves_nested_transaction_open_is_stopped() {
    assert_fatal("leaves", Fault::LeavesTransactionOpen, "left a transaction of its own open").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn connector_that_miscounts_records_is_stopped_and_named() {
    assert_fatal("miscounted", Fault::MiscountsRecords, "\"faulty\" accounts for").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn connector_that_rejects_unknown_records_is_stopped_and_named() {
    assert_fatal("invents", Fault::InventsBadRecords, "not in its batch").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_panic_stops_the_partition_at_its_record_which_can_be_skipped() {
    for fault in [Fault::Panics, Fault::PanicsWhileEncoding] {
        let mut pipeline = TestPipeline::new("panics", 1).await;
        pipeline.produce(200).await;

        let failure = run_sink(&pipeline, fault).await.into_result().unwrap_err();
        assert!(failure.message.contains("stopped before their end"), "{failure}");
        let reason: String = pipeline.schema.value("SELECT state_reason FROM kafka_offsets").await;
        assert!(reason.contains("\"faulty\" panicked"), "{reason}");
        assert_eq!((pipeline.stored_offset(0).await, pipeline.count().await), (PANICS_AT, PANICS_AT));

        pipeline.cli("skip @/0 --expect 137 --reason test").await.assert_success();
        run_sink(&pipeline, fault).await.into_result().unwrap();
        assert_eq!(pipeline.count().await, 199);
    }
}
