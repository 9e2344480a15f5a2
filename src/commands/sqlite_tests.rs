//! Tests the commands end to end, with a SQLite file and a mock Kafka cluster in this process.

use std::sync::Arc;

use oncesink::config::{Config, Environment, LibrdkafkaValidator, SupportedKindsAndProperties};
use oncesink::kafka::MockCluster;
use oncesink::position::StartPolicy;
use oncesink::sqlite::{Sqlite, SqliteConfig, Tx};
use oncesink::store::{Identity, Starts, Store, TopicIdentity, Wanted};
use oncesink::{Batch, Sink, SinkError, TopicPartition, Written, sqlx};
use oncesink_test_support::sqlite::File;

use super::*;
use crate::exit::Exit;

/// A sink that only checks that its table exists.
struct NoOpSink;

#[derive(serde::Deserialize)]
#[serde(deny_unknown_fields)]
struct EmptyConfig {}

#[async_trait::async_trait]
impl Sink<Sqlite> for NoOpSink {
    const KIND: &'static str = "rows";
    type Config = EmptyConfig;

    async fn open(EmptyConfig {}: EmptyConfig, _topics: &[String], tx: &mut Tx) -> Result<Self, SinkError> {
        sqlx::query("SELECT 1 FROM rows WHERE false").execute(tx.sql()).await?;
        Ok(Self)
    }

    fn target(&self, _topic: &str) -> String {
        "rows".to_owned()
    }

    async fn write(&self, _tx: &mut Tx, _batch: &Batch) -> Result<Written, SinkError> {
        Ok(Written::records(0))
    }
}

struct CommandFixture {
    file: File,
    kafka: MockCluster,
}

impl CommandFixture {
    /// Creates a topic with two partitions of five records each. The SQLite file is not created yet.
    fn new(stem: &str) -> Self {
        let kafka = MockCluster::start().unwrap();
        kafka.create_topic("t", 2).unwrap();
        for n in 0..10 {
            kafka.produce("t", n % 2, None, Some(b"{}")).unwrap();
        }
        kafka.flush().unwrap();
        Self { file: File::new(stem), kafka }
    }

    async fn run(&self, line: &str) -> Result<Exit, CliError> {
        self.run_with("", line).await
    }

    /// Runs a command line. `more` has additional options for the target.
    async fn run_with(&self, more: &str, line: &str) -> Result<Exit, CliError> {
        let text = format!(
            "[kafka]\nbrokers = \"{}\"\n[sinks.o]\ntopics = [\"t\"]\n[sinks.o.target]\nkind = \"rows\"\nurl = \"{}\"\n{more}",
            self.kafka.brokers(),
            self.file.url()
        );
        let registry = crate::Command::default().with::<Sqlite, NoOpSink>().registry;
        let kinds = registry.kinds();
        let known = SupportedKindsAndProperties { kafka: &LibrdkafkaValidator, kinds: &kinds };
        let config = Config::parse(&text, "oncesink.toml", &Environment::default(), &known)?;
        registry.check(&config)?;
        tests::run_line(config, registry, line).await
    }

    fn store(&self) -> Sqlite {
        Sqlite::new(SqliteConfig::new(self.file.url()), "oncesink-o").unwrap()
    }

    /// Stores the state of a sink that has claimed partition 0 and stopped there.
    async fn stopped(&self) {
        let store = self.store();
        let text = |text: &str| Arc::<str>::from(text);
        let (group, sink) = (text("oncesink-o"), text("o"));
        let identity = Identity { group, sink, cluster_id: text("before"), owner: text("test") };
        let topic = TopicIdentity { name: text("t"), id: text("before"), target: text("o: rows") };
        let (first, beginning) = (vec![2, 2], vec![0, 0]);
        let starts = Starts { topic: topic.clone(), policy: StartPolicy::Earliest, first, beginning };
        store.register(&identity, &starts).await.unwrap();
        let place = TopicPartition::new("t", 0);
        store.claim(&identity, &[Wanted { place: place.clone(), topic }]).await.unwrap();
        let fence = store.rows(std::slice::from_ref(&place)).await.unwrap()[0].fence;
        store.note_state(&place, fence, "stopped", Some("test"), None).await.unwrap();
    }

    async fn offsets(&self) -> Vec<i64> {
        self.file.column("SELECT last_offset FROM kafka_offsets ORDER BY partition_id").await
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn migrate_check_and_status_work_on_a_new_sqlite_file() {
    let fixture = CommandFixture::new("commands_sqlite_new");
    for command in ["status", "skip t/0 --expect 0 --reason x"] {
        let failed = fixture.run(command).await.unwrap_err();
        assert_eq!(failed.exit, Exit::Preflight, "{failed}");
        assert!(failed.message.contains("there is no such file. Run: oncesink migrate"), "{failed}");
    }
    assert_eq!(fixture.run("check").await.unwrap(), Exit::Preflight);
    assert_eq!(fixture.run("migrate --print").await.unwrap(), Exit::Done);
    assert!(!fixture.file.path().exists());
    assert_eq!(fixture.run("migrate").await.unwrap(), Exit::Done);
    assert_eq!(fixture.run("migrate").await.unwrap(), Exit::Done);
    assert_eq!(fixture.run("check").await.unwrap(), Exit::Preflight, "the table of the rows is not there");
    fixture.file.execute("CREATE TABLE rows (n)").await;
    assert_eq!(fixture.run("check").await.unwrap(), Exit::Done);
    assert_eq!(fixture.run("status").await.unwrap(), Exit::Done);
    let failed = fixture.run_with("password = \"x\"", "status").await.unwrap_err();
    assert!(failed.message.contains("takes no password"), "{failed}");
    fixture.file.execute("DROP TABLE kafka_offsets").await;
    let failed = fixture.run("status").await.unwrap_err();
    assert!(
        failed.message.contains("no such table") && failed.message.contains("Run: oncesink migrate"),
        "{failed}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn skip_resume_and_reset_work_on_a_sqlite_file_beside_a_running_sink() {
    let fixture = CommandFixture::new("commands_sqlite_move");
    fixture.run("migrate").await.unwrap();
    fixture.file.execute("CREATE TABLE rows (n)").await;
    fixture.stopped().await;
    let running = fixture.store();
    running.take_possession().await.unwrap();

    assert_eq!(fixture.run("check").await.unwrap(), Exit::Preflight, "the topic was created again");
    let failed = fixture.run("skip t/0 --expect 3 --reason x").await.unwrap_err();
    assert_eq!(failed.exit, Exit::Refused, "{failed}");
    assert!(failed.message.contains("t/0 is at offset 2, not at 3"), "{failed}");
    assert_eq!(fixture.run("resume t/0").await.unwrap(), Exit::Done);
    assert_eq!(fixture.run("resume t/0").await.unwrap_err().exit, Exit::Refused);
    assert_eq!(fixture.run("skip t/0 --expect 2 --reason x").await.unwrap_err().exit, Exit::Refused);
    fixture.file.execute("UPDATE kafka_offsets SET state = 'stopped' WHERE partition_id = 0").await;
    assert_eq!(fixture.run("skip t/0 --expect 2 --reason broken").await.unwrap(), Exit::Done);
    assert_eq!(fixture.offsets().await, [3, 2]);
    assert_eq!(fixture.run("status").await.unwrap(), Exit::Done);
    assert_eq!(fixture.run("reset t/1 --to latest --expect 2 --reason x").await.unwrap(), Exit::Done);
    assert_eq!(fixture.offsets().await, [3, 5]);
    assert_eq!(fixture.run("reset t --to earliest --reason x").await.unwrap(), Exit::Done);
    assert_eq!(fixture.offsets().await, [0, 0]);
    let events: Vec<String> = fixture.file.column("SELECT kind FROM oncesink_events ORDER BY id").await;
    assert_eq!(
        events,
        [
            "started",
            "started",
            "resumed",
            "skipped",
            "log_replaced",
            "reset",
            "log_replaced",
            "reset",
            "reset"
        ]
    );
    let here: Vec<String> = fixture.file.column("SELECT DISTINCT topic_id FROM kafka_offsets").await;
    assert_ne!(here, ["before"], "a reset takes over the identity");
}

#[tokio::test(flavor = "multi_thread")]
async fn legacy_offsets_table_in_a_sqlite_file_is_adopted() {
    let fixture = CommandFixture::new("commands_sqlite_adopt");
    fixture
        .file
        .execute(
            "CREATE TABLE kafka_offsets (topic text, partition_id int, last_offset bigint, PRIMARY KEY (topic, partition_id));
             INSERT INTO kafka_offsets VALUES ('t', 0, 3), ('t', 1, 0)",
        )
        .await;
    let failed = fixture.run("migrate").await.unwrap_err();
    assert!(failed.message.contains("--adopt next|processed"), "{failed}");
    assert_eq!(fixture.run("migrate --adopt processed --group oncesink-o").await.unwrap(), Exit::Done);
    assert_eq!(fixture.offsets().await, [4, 1]);
}
