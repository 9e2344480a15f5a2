//! Tests the commands on custom stores that implement few or none of the optional items of `OperableStore`.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use oncesink::config::{Config, Environment, LibrdkafkaValidator, SinkSection, SupportedKindsAndProperties};
use oncesink::kafka::MockCluster;
use oncesink::plan::ConfiguredTableMappings;
use oncesink::sqlite::{Sqlite, SqliteConfig};
use oncesink::store::operator_rules::{ResetRequest, ResetTarget, StatusRow};
use oncesink::store::{Claim, EventRow, Fence, Identity, Row, Settled, Starts, Step, Store, Wanted};
use oncesink::{
    Batch, CommitFailure, DeadLetter, Failure, OperableStore, Sink, SinkError, Statements, TopicPartition,
    Uuid, Written,
};
use oncesink_test_support::sqlite::File;

use super::*;
use crate::exit::Exit;

/// A custom store that uses SQLite for its data. Each type `T` has its own `OperableStore` implementation.
struct CustomStore<T>(Sqlite, T);

/// A custom store without optional operations.
type MinimalStore = CustomStore<()>;

/// A custom store with `status` and `reset`. Just before its first reset, a sink advances partition 0 to
/// offset 7. The flag says whether that has happened.
type OvertakenStore = CustomStore<AtomicBool>;

#[async_trait::async_trait]
impl OperableStore for OvertakenStore {
    const SCHEMES: &'static [&'static str] = &["overtaken"];
    const EXAMPLE: &'static str = "overtaken:shop";

    fn of(sink: &SinkSection, group: &str, _who: &str) -> Result<Self, Failure> {
        let url = sink.target.url.current().map_err(Failure::fatal)?.replace("overtaken:", "sqlite:");
        Ok(Self(Sqlite::new(SqliteConfig::new(url), group)?, AtomicBool::new(false)))
    }

    async fn status(&self, group: &str) -> Result<Vec<StatusRow>, CommandError> {
        OperableStore::status(&self.0, group).await
    }

    async fn reset(&self, reset: &ResetRequest<'_>) -> Result<Vec<OffsetMove>, CommandError> {
        assert!(reset.reason != "whole" || matches!(reset.to, ResetTarget::All { .. }), "one request");
        if reset.reason == "race" && !self.1.swap(true, Ordering::Relaxed) {
            let to = ResetTarget::One { partition: 0, expect: None, to: 7 };
            self.0.reset(&ResetRequest { to, reason: "commit", ..*reset }).await?;
        }
        self.0.reset(reset).await
    }
}

impl OperableStore for MinimalStore {
    const SCHEMES: &'static [&'static str] = &["plain"];
    const EXAMPLE: &'static str = "plain:shop";

    fn of(sink: &SinkSection, group: &str, _who: &str) -> Result<Self, Failure> {
        let url = sink.target.url.current().map_err(Failure::fatal)?.replace("plain:", "sqlite:");
        Ok(Self(Sqlite::new(SqliteConfig::new(url), group)?, ()))
    }
}

struct NoOpSink;

#[derive(serde::Deserialize)]
#[serde(deny_unknown_fields)]
struct EmptyConfig {}

#[async_trait::async_trait]
impl<T: Send + Sync + 'static> Sink<CustomStore<T>> for NoOpSink {
    const KIND: &'static str = "rows";
    type Config = EmptyConfig;

    async fn open(_: EmptyConfig, _: &[String], _: &mut <Sqlite as Store>::Tx) -> Result<Self, SinkError> {
        Ok(Self)
    }

    fn target(&self, _topic: &str) -> String {
        "rows".to_owned()
    }

    async fn write(&self, _: &mut <Sqlite as Store>::Tx, batch: &Batch) -> Result<Written, SinkError> {
        Ok(Written::records(batch.len()))
    }
}

struct CommandFixture {
    file: File,
    kafka: MockCluster,
    /// The URL scheme that selects the store.
    scheme: &'static str,
}

impl CommandFixture {
    fn new(stem: &str) -> Self {
        let kafka = MockCluster::start().unwrap();
        kafka.create_topic("t", 2).unwrap();
        for partition in 0..2 {
            kafka.produce("t", partition, None, Some(b"{}")).unwrap();
        }
        kafka.flush().unwrap();
        Self { file: File::new(stem), kafka, scheme: "plain:" }
    }

    /// Runs a command line. `more` is appended to the configuration file.
    async fn run(&self, more: &str, line: &str) -> Result<Exit, CliError> {
        let text = format!(
            "[kafka]\nbrokers = \"{}\"\n[sinks.o]\ntopics = [\"t\"]\n[sinks.o.target]\nkind = \"rows\"\nurl = \"{}\"\n{more}",
            self.kafka.brokers(),
            self.file.url().replace("sqlite:", self.scheme)
        );
        let command = match self.scheme {
            "plain:" => crate::Command::default().with::<MinimalStore, NoOpSink>(),
            _ => crate::Command::default().with::<OvertakenStore, NoOpSink>(),
        };
        let registry = command.with::<Sqlite, oncesink_sqlite::TableSink<ConfiguredTableMappings>>().registry;
        let kinds = registry.kinds();
        let known = SupportedKindsAndProperties { kafka: &LibrdkafkaValidator, kinds: &kinds };
        let config = Config::parse(&text, "oncesink.toml", &Environment::default(), &known)?;
        registry.check(&config)?;
        tests::run_line(config, registry, line).await
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_unsupported_command_is_refused_by_name() {
    let fixture = CommandFixture::new("plain_commands");
    Sqlite::new(SqliteConfig::new(fixture.file.url()), "oncesink-o").unwrap().apply(None).await.unwrap();
    assert_eq!(fixture.run("", "check").await.unwrap(), Exit::Done);
    for (line, command) in [
        ("migrate", "migrate"),
        ("migrate --print", "migrate --print"),
        ("status", "status"),
        ("skip t/0 --expect 0 --reason x", "skip"),
        ("resume t/0", "resume"),
        ("resume t", "status"),
        ("reset t/0 --to earliest --reason x", "reset"),
    ] {
        let failed = fixture.run("", line).await.unwrap_err();
        assert_eq!(failed.exit, Exit::Refused, "{line}: {failed}");
        assert!(
            failed.message.contains(&format!("plain URLs does not support {command}; ")),
            "{line}: {failed}"
        );
    }
    for line in ["pause --reason x", "events", "resume t/0 --dead-letter"] {
        let failed = fixture.run("", line).await.unwrap_err();
        assert!(
            failed.exit == Exit::Refused && failed.message.contains("does not support"),
            "{line}: {failed}"
        );
    }
    let failed = fixture.run("colour = 1\n", "check").await.unwrap_err();
    assert!(failed.message.contains("unknown option \"colour\" in [sinks.o.target]"), "{failed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn unsupported_commands_still_work_for_other_stores() {
    let fixture = CommandFixture::new("plain_beside");
    let other = File::new("plain_other");
    other.execute("CREATE TABLE t (n INTEGER)").await;
    let more = format!(
        "[sinks.p]\ntopics = [\"t\"]\ngroup = \"p\"\ntarget = {{ kind = \"sqlite\", url = \"{}\" }}\n",
        other.url()
    );
    assert_eq!(fixture.run(&more, "migrate").await.unwrap(), Exit::Done);
    assert_eq!(other.count("kafka_offsets").await, 0);
    assert_eq!(fixture.run(&more, "status").await.unwrap(), Exit::Done);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_default_preflight_reports_what_verify_finds() {
    let fixture = CommandFixture::new("plain_missing");
    let store = CustomStore(Sqlite::new(SqliteConfig::new(fixture.file.url()), "oncesink-o").unwrap(), ());
    let found = store.preflight().await.unwrap();
    assert!(found.problems.iter().any(|problem| problem.contains("no such file")), "{found:?}");
    assert_eq!(fixture.run("", "check").await.unwrap(), Exit::Preflight);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reset_to_latest_keeps_what_a_sink_commits_to_a_custom_store() {
    for (place, offsets) in [("t", [7, 1]), ("t/0", [7, 0])] {
        let fixture = CommandFixture { scheme: "overtaken:", ..CommandFixture::new("plain_overtaken") };
        Sqlite::new(SqliteConfig::new(fixture.file.url()), "oncesink-o").unwrap().apply(None).await.unwrap();
        fixture.run("", "reset t --to earliest --reason start").await.unwrap();

        fixture.run("", &format!("reset {place} --to latest --reason race")).await.unwrap();
        let stored = "SELECT last_offset FROM kafka_offsets ORDER BY partition_id";
        assert_eq!(fixture.file.column::<i64>(stored).await, offsets);

        let events = "SELECT old_offset || ' to ' || new_offset FROM oncesink_events
                      WHERE reason = 'race' AND partition_id = 0";
        assert_eq!(fixture.file.column::<String>(events).await, ["7 to 7"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reload_reaches_a_custom_store_as_one_request() {
    let fixture = CommandFixture { scheme: "overtaken:", ..CommandFixture::new("plain_reload") };
    Sqlite::new(SqliteConfig::new(fixture.file.url()), "oncesink-o").unwrap().apply(None).await.unwrap();
    fixture.run("", "reset t --to latest --reason start").await.unwrap();

    fixture.run("", "reset t --to earliest --reason whole").await.unwrap();
    assert_eq!(fixture.file.column::<i64>("SELECT last_offset FROM kafka_offsets").await, [0, 0]);
}

/// Every method forwards to the wrapped SQLite store.
#[async_trait::async_trait]
impl<T: Send + Sync + 'static> Store for CustomStore<T> {
    type Session = <Sqlite as Store>::Session;
    type SessionId = <Sqlite as Store>::SessionId;
    type Tx = <Sqlite as Store>::Tx;

    async fn connect(&self) -> Result<Self::Session, Failure> {
        self.0.connect().await
    }

    async fn verify(&self) -> Result<String, Failure> {
        self.0.verify().await
    }

    fn session_id(session: &Self::Session) -> Self::SessionId {
        Sqlite::session_id(session)
    }

    fn tx_session_id(tx: &Self::Tx) -> Self::SessionId {
        Sqlite::tx_session_id(tx)
    }

    async fn end_session(&self, id: Self::SessionId) -> Result<bool, Failure> {
        self.0.end_session(id).await
    }

    async fn recorded(&self, topics: &[Arc<str>]) -> Result<Vec<Option<i32>>, Failure> {
        self.0.recorded(topics).await
    }

    async fn register(&self, identity: &Identity, starts: &Starts) -> Result<(), Failure> {
        self.0.register(identity, starts).await
    }

    async fn claim(&self, identity: &Identity, wanted: &[Wanted]) -> Result<Vec<Claim>, Failure> {
        self.0.claim(identity, wanted).await
    }

    async fn claim_waiting(&self, identity: &Identity, want: &Wanted, end: bool) -> Result<Claim, Failure> {
        self.0.claim_waiting(identity, want, end).await
    }

    async fn begin(&self, session: Self::Session, statements: Statements) -> Result<Self::Tx, Failure> {
        self.0.begin(session, statements).await
    }

    async fn advance(&self, tx: &mut Self::Tx, steps: &[Step]) -> Result<Vec<bool>, Failure> {
        self.0.advance(tx, steps).await
    }

    async fn dead_letters(&self, tx: &mut Self::Tx, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
        self.0.dead_letters(tx, letters).await
    }

    async fn guard(&self, tx: &mut Self::Tx) -> Result<(), Failure> {
        self.0.guard(tx).await
    }

    async fn commit(&self, tx: Self::Tx) -> Result<Self::Session, CommitFailure> {
        self.0.commit(tx).await
    }

    async fn rollback(&self, tx: Self::Tx) -> Option<Self::Session> {
        self.0.rollback(tx).await
    }

    async fn locked(&self, steps: &[Step]) -> Result<Vec<TopicPartition>, Failure> {
        self.0.locked(steps).await
    }

    async fn settle(&self, steps: &[Step], token: Uuid) -> Result<Vec<Settled>, Failure> {
        self.0.settle(steps, token).await
    }

    async fn rows(&self, places: &[TopicPartition]) -> Result<Vec<Row>, Failure> {
        self.0.rows(places).await
    }

    async fn forward(
        &self,
        place: &TopicPartition,
        fence: Fence,
        from: i64,
        to: i64,
        reason: &str,
    ) -> Result<bool, Failure> {
        self.0.forward(place, fence, from, to, reason).await
    }

    async fn record(&self, event: &EventRow) -> Result<(), Failure> {
        self.0.record(event).await
    }

    async fn note_state(
        &self,
        place: &TopicPartition,
        fence: Fence,
        state: &'static str,
        reason: Option<&str>,
        leader_epoch: Option<i32>,
    ) -> Result<(), Failure> {
        self.0.note_state(place, fence, state, reason, leader_epoch).await
    }
}
