//! Sinks that run one statement for each record. One has slow records, and one rejects after a SQL error.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use oncesink::config::OnBadRecord;
use oncesink::mysql::{Mysql, MysqlConfig};
use oncesink::postgres::{Postgres, PostgresConfig};
use oncesink::sqlx::AssertSqlSafe;
use oncesink::{Batch, Sink, SinkError, SinkSettings, SinkTask, Written, async_trait, sqlx};
use oncesink_test_support::Servers;
use oncesink_test_support::database::Database;
use oncesink_test_support::kafka::Record;

use super::bank::run;

/// Returns the settings of a sink that reads these values to their end.
async fn settings_for(values: impl IntoIterator<Item = &'static str>) -> SinkSettings {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("sinks", 1).await;
    kafka.produce(&topic, Vec::from_iter(values.into_iter().map(|value| Record::to(0).value(value)))).await;

    let mut settings = SinkSettings::of("sink", kafka.bootstrap(), &[&topic]);
    settings.group = topic.as_str().into();
    settings.until_end = true;
    settings
}

/// Each record is the number of seconds that its statement takes.
#[derive(Clone, Default, serde::Deserialize)]
struct SlowSink {
    /// The calls with a single record that have begun and not finished.
    #[serde(skip)]
    unfinished: Arc<AtomicUsize>,
}

#[async_trait]
impl Sink<Postgres> for SlowSink {
    const KIND: &'static str = "slow";
    type Config = Self;

    async fn open(config: Self, _: &[String], _: &mut oncesink::postgres::Tx) -> Result<Self, SinkError> {
        Ok(config)
    }

    fn target(&self, _: &str) -> String {
        "reports".to_owned()
    }

    async fn write(&self, tx: &mut oncesink::postgres::Tx, batch: &Batch) -> Result<Written, SinkError> {
        let is_alone = usize::from(batch.len() == 1);
        self.unfinished.fetch_add(is_alone, Ordering::Relaxed);

        for record in batch.records() {
            let seconds: f64 = record.json()?;
            let insert = sqlx::query("INSERT INTO reports SELECT $1 FROM pg_sleep($2)");
            insert.bind(record.offset()).bind(seconds).execute(tx.sql()).await?;
        }

        self.unfinished.fetch_sub(is_alone, Ordering::Relaxed);
        Ok(Written::records(batch.len()))
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn slow_records_that_fit_the_timeout_are_never_cancelled_when_alone() {
    let schema = Servers::shared().await.postgres().schema("slow").await;
    let (url, database) = (schema.url(), Database::connect(schema.url()).await);
    database.execute("CREATE TABLE reports (id bigint)").await;
    let mut settings = settings_for(["0"; 60].into_iter().chain(["4"; 3])).await;
    settings.timeout = Duration::from_secs(7);

    let store = Postgres::new(PostgresConfig::new(url), &settings.group).unwrap();
    store.apply(None).await.unwrap();
    let sink = SlowSink::default();
    let unfinished = Arc::clone(&sink.unfinished);
    run(SinkTask::new::<_, SlowSink>(settings, Arc::new(store), Arc::new(move || Ok(sink.clone()))))
        .await
        .unwrap();

    assert_eq!(database.integers("SELECT id FROM reports ORDER BY id").await, Vec::from_iter(0..63));
    assert_eq!(unfinished.load(Ordering::Relaxed), 0);
}

/// Each record is the table of a tenant.
#[derive(serde::Deserialize)]
struct TenantSink {}

#[async_trait]
impl Sink<Mysql> for TenantSink {
    const KIND: &'static str = "tenants";
    type Config = Self;

    async fn open(config: Self, _: &[String], _: &mut oncesink::mysql::Tx) -> Result<Self, SinkError> {
        Ok(config)
    }

    fn target(&self, _: &str) -> String {
        "tenants".to_owned()
    }

    async fn write(&self, tx: &mut oncesink::mysql::Tx, batch: &Batch) -> Result<Written, SinkError> {
        for record in batch.records() {
            let table: String = record.json()?;
            let insert = format!("INSERT INTO {table} VALUES (?)");
            let Err(error) = sqlx::query(AssertSqlSafe(insert)).bind(record.offset()).execute(tx.sql()).await
            else {
                continue;
            };

            // A table in an unknown database is reported as a missing privilege.
            let state = error.as_database_error().and_then(|error| error.code());
            let is_unknown = matches!(state.as_deref(), Some("42S02" | "42000"));
            return Err(if is_unknown { record.reject("unknown tenant") } else { error.into() });
        }
        Ok(Written::records(batch.len()))
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mysql_sink_rejects_the_records_of_unknown_tenants() {
    const KNOWN: &str = r#""tenant_1""#;
    let schema = Servers::shared().await.mysql().await.database("tenants").await;
    let (url, database) = (schema.url(), Database::connect(schema.url()).await);
    database.execute("CREATE TABLE tenant_1 (id bigint)").await;
    let mut settings = settings_for([KNOWN, r#""tenant_2""#, KNOWN, r#""tenant_3.orders""#, KNOWN]).await;
    settings.on_bad_record = OnBadRecord::DeadLetter;

    let store = Mysql::new(MysqlConfig::new(url), &settings.group).unwrap();
    store.apply(None).await.unwrap();
    run(SinkTask::new::<_, TenantSink>(settings, Arc::new(store), Arc::new(|| Ok(TenantSink {}))))
        .await
        .unwrap();

    let dead_letters = "SELECT record_offset FROM oncesink_dead_letters ORDER BY record_offset";
    assert_eq!(database.integers("SELECT id FROM tenant_1 ORDER BY id").await, [0, 2, 4]);
    assert_eq!(database.integers(dead_letters).await, [1, 3]);
}
