//! Deduplication with a custom connector that is embedded in an application.

use std::sync::Arc;

use oncesink::inbox::{self, DedupeOptions};
use oncesink::mysql::{Mysql, MysqlConfig, Tx};
use oncesink::{Batch, Sink, SinkError, SinkOutcome, SinkSettings, SinkTask, Written, async_trait, sqlx};
use serde::de::IgnoredAny;

use super::event;
use crate::harness::{self, TIMEOUT, TestDatabase, TestPipeline};

struct Offsets;

#[async_trait]
impl Sink<Mysql> for Offsets {
    const KIND: &'static str = "offsets";
    type Config = IgnoredAny;

    async fn open(_: IgnoredAny, _: &[String], _: &mut Tx) -> Result<Self, SinkError> {
        Ok(Self)
    }

    fn target(&self, _: &str) -> String {
        "given".to_owned()
    }

    async fn write(&self, tx: &mut Tx, batch: &Batch) -> Result<Written, SinkError> {
        for record in batch.records() {
            sqlx::query("INSERT INTO given VALUES (?)").bind(record.offset()).execute(tx.sql()).await?;
        }
        Ok(Written::records(batch.len()))
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn two_groups_each_receive_every_event_once() {
    let pipeline = TestPipeline::<harness::Mysql>::create("own", 1).await;
    pipeline.schema.execute("CREATE TABLE given (n bigint)").await;
    pipeline.kafka.produce(&pipeline.topic, [1, 1, 1, 2].map(|id| event(0, id, 1))).await;

    let mut tasks = Vec::new();
    for name in ["a", "b"] {
        let mut settings =
            SinkSettings::of(&format!("{name}_{}", pipeline.topic), &pipeline.brokers, &[&pipeline.topic]);
        (settings.until_end, settings.batch.rows) = (true, 2);
        // Both groups write to one table on purpose.
        settings.into_rows = true;
        let store = Mysql::new(MysqlConfig::new(pipeline.url.clone()), &settings.group).unwrap();
        inbox::of(&store).unwrap().migrate().await.unwrap();
        let task = SinkTask::new::<Mysql, Offsets>(settings, Arc::new(store), Arc::new(|| Ok(IgnoredAny)));
        tasks.push(task.dedupe(DedupeOptions::by("header:id").unwrap()));
    }

    let outcomes = oncesink::run(tasks, tokio::time::sleep(TIMEOUT)).await;
    assert!(outcomes.iter().all(|(_, outcome)| matches!(outcome, SinkOutcome::Reached)), "{outcomes:?}");
    assert_eq!(pipeline.schema.texts("SELECT n FROM given ORDER BY n").await, ["0", "0", "3", "3"]);
    assert_eq!(pipeline.schema.count("oncesink_seen").await, 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_task_made_from_a_section_has_all_of_its_settings() {
    use oncesink::config::{Config, Environment, LibrdkafkaValidator, SinkKind, SupportedKindsAndProperties};

    let mut pipeline = TestPipeline::<harness::Mysql>::create("section", 1).await;
    pipeline.schema.execute("CREATE TABLE given (n bigint)").await;
    pipeline.kafka.produce(&pipeline.topic, [7, 1, 1, 2].map(|id| event(0, id, 1))).await;
    let old = format!("old_{}", pipeline.topic);
    pipeline.kafka.commit_offsets(&old, &pipeline.topic, &[(0, 1)]).await;
    pipeline.sink_lines = format!("dedupe = 'header:id'\nstart = 'group:{old}'\nmirror_offsets = true");

    let kinds = [SinkKind {
        name: "mysql",
        schemes: &["mysql"],
        example: "mysql://app@localhost/shop",
        check_url: |_| Ok(()),
        one_writer: false,
        refuses: |_| None,
    }];
    let known = SupportedKindsAndProperties { kafka: &LibrdkafkaValidator, kinds: &kinds };
    let config = Config::parse(&pipeline.config(), "oncesink.toml", &Environment::default(), &known).unwrap();

    let store = Mysql::new(MysqlConfig::new(pipeline.url.clone()), &pipeline.topic).unwrap();
    inbox::of(&store).unwrap().migrate().await.unwrap();
    let task = SinkTask::from_section::<Mysql, Offsets>(&config.kafka, &config.sinks[0], Arc::new(store));
    let outcomes = oncesink::run(vec![task.until_end(true)], tokio::time::sleep(TIMEOUT)).await;
    assert!(matches!(outcomes[..], [(_, SinkOutcome::Reached)]), "{outcomes:?}");
    // The old group has read offset 0, and offset 2 is a duplicate.
    assert_eq!(pipeline.schema.texts("SELECT n FROM given ORDER BY n").await, ["1", "3"]);
    assert_eq!(pipeline.kafka.group_offsets(&pipeline.topic).of(&pipeline.topic, 1).await, Some(vec![4]));
}
