//! In-process connectors that break the contract are stopped and reported, and no row is duplicated.

use std::sync::Arc;
use std::time::Duration;

use oncesink::postgres::{Postgres, PostgresConfig, Tx};
use oncesink::{
    BadRecord, Batch, BatchLimits, Class, ConfigSource, Encoded, Failure, Reason, Sink, SinkError,
    SinkOutcome, SinkSettings, SinkTask, Written, async_trait, sqlx,
};

use crate::harness::{PATIENCE, TestPipeline};

/// How a connector misbehaves; which one is asked for is its configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Deserialize)]
enum Vice {
    None,
    Commits,
    RollsBack,
    CommitsAndBeginsAnew,
    LeavesOneOpen,
    CommitsAndIgnoresAnError,
    MiscountsRecords,
    InventsBadRecords,
    Panics,
    PanicsWhileEncoding,
}

#[derive(Clone, serde::Deserialize)]
struct Config {
    vice: Vice,
    table: String,
}

struct Crooked(Config);

const PANICS_AT: i64 = 137;

#[async_trait]
impl Sink<Postgres> for Crooked {
    const KIND: &'static str = "crooked";
    type Config = Config;

    async fn open(config: Config, _topics: &[String], _tx: &mut Tx) -> Result<Self, SinkError> {
        Ok(Self(config))
    }

    fn target(&self, _topic: &str) -> String {
        self.0.table.clone()
    }

    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        let has_record = batch.records().any(|record| record.offset() == PANICS_AT);
        assert!(self.0.vice != Vice::PanicsWhileEncoding || !has_record, "by order");
        Ok(Encoded::default())
    }

    async fn write(&self, tx: &mut Tx, batch: &Batch) -> Result<Written, SinkError> {
        let insert = format!(
            "INSERT INTO \"{}\" (partition_id, seq) SELECT * FROM UNNEST($1::int[], $2::bigint[])",
            self.0.table
        );
        let partitions: Vec<i32> = batch.records().map(|record| record.partition()).collect();
        let offsets: Vec<i64> = batch.records().map(|record| record.offset()).collect();
        sqlx::query(&insert).bind(&partitions).bind(&offsets).execute(tx.sql()).await?;
        let statement = match self.0.vice {
            Vice::Commits => "COMMIT",
            Vice::RollsBack => "ROLLBACK",
            Vice::CommitsAndBeginsAnew => "COMMIT; BEGIN; SAVEPOINT mine",
            Vice::LeavesOneOpen => {
                std::mem::forget(sqlx::Connection::begin(tx.sql()).await?);
                "SELECT 1"
            }
            Vice::CommitsAndIgnoresAnError => {
                let _ = sqlx::Executor::execute(tx.sql(), "COMMIT; BEGIN; SELECT 1 / 0").await;
                return Ok(Written::records(offsets.len()));
            }
            Vice::MiscountsRecords => return Ok(Written::records(offsets.len() + 1)),
            Vice::InventsBadRecords => {
                let place = oncesink::TopicPartition::new("nowhere", 7);
                return Err(BadRecord {
                    place,
                    offset: 99,
                    reason: Reason::Rejected,
                    message: "never given".into(),
                    sql_state: None,
                    table: None,
                    column: None,
                }
                .into());
            }
            Vice::Panics if offsets.contains(&PANICS_AT) => panic!("by order"),
            Vice::None | Vice::Panics | Vice::PanicsWhileEncoding => "SELECT 1",
        };
        sqlx::Executor::execute(tx.sql(), statement).await?;
        Ok(Written::records(offsets.len()))
    }
}

/// Runs the pipeline's topic through a crooked sink until it ends by itself.
async fn ended(pipeline: &TestPipeline, vice: Vice) -> SinkOutcome {
    let settings = SinkSettings {
        group: pipeline.topic.as_str().into(),
        writers: 1,
        batch: BatchLimits { rows: 1_000, bytes: 1 << 20, linger: Duration::from_millis(5) },
        memory: 1 << 24,
        drain: Duration::from_secs(5),
        timeout: Duration::from_secs(10),
        until_end: true,
        owner: "test".into(),
        ..SinkSettings::of("crooked", pipeline.kafka.bootstrap(), &[&pipeline.topic])
    };
    let store = Postgres::new(PostgresConfig::new(pipeline.url.as_str()), &pipeline.topic).expect("a store");
    let config = Config { vice, table: pipeline.topic.clone() };
    let source: ConfigSource<Config> = Arc::new(move || Ok::<_, Failure>(config.clone()));
    let task = SinkTask::new::<Postgres, Crooked>(settings, Arc::new(store), source);
    let running = oncesink::run(vec![task], std::future::pending());
    let mut ended = tokio::time::timeout(PATIENCE, running).await.expect("an end");
    ended.pop().expect("one sink").1
}

async fn fatal(stem: &str, vice: Vice, told: &str) {
    let mut pipeline = TestPipeline::new(stem, 2).await;
    pipeline.produce(200).await;
    let ended = ended(&pipeline, vice).await;
    let SinkOutcome::Fatal(failure) = ended else { panic!("{vice:?}: {ended:?}") };
    assert_eq!(failure.class, Class::Fatal);
    assert!(failure.message.contains(told) && failure.message.contains("crooked"), "{vice:?}: {failure}");
    let noted = format!("kafka_offsets WHERE state = 'ended' AND position('{told}' IN state_reason) > 0");
    assert!(pipeline.schema.count(&noted).await > 0, "{vice:?}");
    // Whatever the connector committed by itself, it committed together with the offset: the same records do not come again.
    let stored = pipeline.stored(0).await + pipeline.stored(1).await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, stored, "{vice:?}");
    let again = ended_well(&pipeline).await;
    assert!(matches!(again, SinkOutcome::Reached), "{again:?}");
    pipeline.each_once().await;
}

/// A connector without vice takes over.
async fn ended_well(pipeline: &TestPipeline) -> SinkOutcome {
    ended(pipeline, Vice::None).await
}

#[tokio::test(flavor = "multi_thread")]
async fn one_that_commits_by_itself_is_ended_and_named() {
    fatal("commits", Vice::Commits, "ended the transaction by itself").await;
    fatal("begins", Vice::CommitsAndBeginsAnew, "ended the transaction by itself").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_that_rolls_back_by_itself_is_ended_and_named() {
    fatal("rolls", Vice::RollsBack, "ended the transaction by itself").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn ignored_error_after_a_commit_still_ends_the_sink() {
    fatal("swallows", Vice::CommitsAndIgnoresAnError, "ended the transaction by itself").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_that_leaves_a_transaction_of_its_own_open_is_ended_and_named() {
    fatal("leaves", Vice::LeavesOneOpen, "left a transaction of its own open").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_whose_books_do_not_balance_is_ended_and_named() {
    fatal("books", Vice::MiscountsRecords, "\"crooked\" accounts for").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_that_calls_records_bad_that_it_was_not_given_is_ended_and_named() {
    fatal("invents", Vice::InventsBadRecords, "not in its batch").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_panic_stops_the_partition_at_its_record_which_can_be_skipped() {
    for vice in [Vice::Panics, Vice::PanicsWhileEncoding] {
        let mut pipeline = TestPipeline::new("panics", 1).await;
        pipeline.produce(200).await;
        let failure = ended(&pipeline, vice).await.into_result().unwrap_err();
        assert!(failure.message.contains("stopped before their end"), "{failure}");
        let reason: String = pipeline.schema.value("SELECT state_reason FROM kafka_offsets").await;
        assert!(reason.contains("\"crooked\" panicked"), "{reason}");
        assert_eq!((pipeline.stored(0).await, pipeline.count().await), (PANICS_AT, PANICS_AT));
        pipeline.cli("skip @/0 --expect 137 --reason test").await.done();
        ended(&pipeline, vice).await.into_result().unwrap();
        assert_eq!(pipeline.count().await, 199);
    }
}
