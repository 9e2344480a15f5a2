//! Tests the commands on a custom store that implements only the required items of `OperableStore`.

use std::sync::Arc;

use clap::Parser;
use oncesink::config::{Config, Environment, LibrdkafkaValidator, SinkSection, SupportedKindsAndProperties};
use oncesink::kafka::MockCluster;
use oncesink::plan::ConfiguredTableMappings;
use oncesink::sqlite::{Sqlite, SqliteConfig};
use oncesink::store::{Claim, EventRow, Fence, Identity, Row, Settled, Starts, Step, Store, Wanted};
use oncesink::{
    Batch, CommitFailure, DeadLetter, Failure, OperableStore, Sink, SinkError, Statements, TopicPartition,
    Uuid, Written,
};
use oncesink_test_support::sqlite::File;

use super::*;
use crate::arguments::CliArguments;
use crate::exit::Exit;

/// A custom store without optional operations. It uses SQLite for its data.
struct MinimalStore(Sqlite);

impl OperableStore for MinimalStore {
    const SCHEMES: &'static [&'static str] = &["plain"];
    const EXAMPLE: &'static str = "plain:shop";

    fn of(sink: &SinkSection, group: &str, _who: &str) -> Result<Self, Failure> {
        let url = sink.target.url.current().map_err(Failure::fatal)?.replace("plain:", "sqlite:");
        Ok(Self(Sqlite::new(SqliteConfig::new(url), group)?))
    }
}

struct NoOpSink;

#[derive(serde::Deserialize)]
#[serde(deny_unknown_fields)]
struct EmptyConfig {}

#[async_trait::async_trait]
impl Sink<MinimalStore> for NoOpSink {
    const KIND: &'static str = "rows";
    type Config = EmptyConfig;

    async fn open(
        _: EmptyConfig,
        _: &[String],
        _: &mut <MinimalStore as Store>::Tx,
    ) -> Result<Self, SinkError> {
        Ok(Self)
    }

    fn target(&self, _topic: &str) -> String {
        "rows".to_owned()
    }

    async fn write(&self, _: &mut <MinimalStore as Store>::Tx, batch: &Batch) -> Result<Written, SinkError> {
        Ok(Written::records(batch.len()))
    }
}

struct CommandFixture {
    file: File,
    kafka: MockCluster,
}

impl CommandFixture {
    fn new(stem: &str) -> Self {
        let kafka = MockCluster::start().unwrap();
        kafka.create_topic("t", 1).unwrap();
        kafka.produce("t", 0, None, Some(b"{}")).unwrap();
        kafka.flush().unwrap();
        Self { file: File::new(stem), kafka }
    }

    /// Runs a command line. `more` is appended to the configuration file.
    async fn run(&self, more: &str, line: &str) -> Result<Exit, CliError> {
        let text = format!(
            "[kafka]\nbrokers = \"{}\"\n[sinks.o]\ntopics = [\"t\"]\n[sinks.o.target]\nkind = \"rows\"\nurl = \"{}\"\n{more}",
            self.kafka.brokers(),
            self.file.url().replace("sqlite:", "plain:")
        );
        let registry = crate::Command::default()
            .with::<MinimalStore, NoOpSink>()
            .with::<Sqlite, oncesink_sqlite::TableSink<ConfiguredTableMappings>>()
            .registry;
        let kinds = registry.kinds();
        let known = SupportedKindsAndProperties { kafka: &LibrdkafkaValidator, kinds: &kinds };
        let config = Config::parse(&text, "oncesink.toml", &Environment::default(), &known)?;
        registry.check(&config)?;
        let words = CliArguments::try_parse_from(format!("oncesink {line}").split(' ')).unwrap();
        crate::dispatch(
            CommandContext { config, registry, output: ResultPrinter { json: false } },
            words.command,
            false,
        )
        .await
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
    let store = MinimalStore(Sqlite::new(SqliteConfig::new(fixture.file.url()), "oncesink-o").unwrap());
    let found = store.preflight().await.unwrap();
    assert!(found.problems.iter().any(|problem| problem.contains("no such file")), "{found:?}");
    assert_eq!(fixture.run("", "check").await.unwrap(), Exit::Preflight);
}

/// Every method forwards to the wrapped SQLite store.
#[async_trait::async_trait]
impl Store for MinimalStore {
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
