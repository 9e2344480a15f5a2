//! Opens sinks on a test database, and writes batches that are built from literals.

#[path = "../../../sql/tests/shared/fixture.rs"]
mod shared;

use std::sync::Arc;

use oncesink::plan::ConfiguredTableMappings;
use oncesink::postgres::{Postgres, PostgresConfig, Session, Tx};
use oncesink::store::Store;
use oncesink::{BadRecord, Batch, Part, SinkError, SliceBuilder, TopicPartition, Written};
use oncesink_postgres::{TableSink, Tables};
use oncesink_test_support::Servers;
use oncesink_test_support::postgres::Schema;

pub(crate) use self::shared::{batch, failure, keyed};

/// The database and the store of one test.
pub(crate) struct Fixture {
    pub(crate) schema: Schema,
    store: Postgres,
}

impl Fixture {
    /// Creates a schema and runs the statements in it.
    pub(crate) async fn new(stem: &str, sql: &str) -> Self {
        Self::on(Servers::shared().await.postgres(), stem, sql).await
    }

    /// Like [`Self::new`], on another server.
    pub(crate) async fn on(
        server: &oncesink_test_support::postgres::Postgres,
        stem: &str,
        sql: &str,
    ) -> Self {
        let schema = server.schema(stem).await;
        schema.execute(sql).await;
        let store = store(schema.url());
        Self { schema, store }
    }

    /// Returns a fixture that connects to the same schema as another role.
    pub(crate) fn acting_as(&self, role: &str) -> Self {
        let (before, host) = self.schema.url().split_once('@').unwrap();
        let scheme = before.split_once("://").unwrap().0;
        Self { schema: self.schema.clone(), store: store(&format!("{scheme}://{role}@{host}")) }
    }

    /// Begins a transaction.
    pub(crate) async fn begin(&self) -> Tx {
        self.begin_on(self.session().await).await
    }

    /// Begins a transaction on this session.
    pub(crate) async fn begin_on(&self, session: Session) -> Tx {
        self.store.begin(session, oncesink::Statements::Foreign).await.unwrap()
    }

    /// Checks that the transaction is intact, commits, and returns the session.
    pub(crate) async fn commit(&self, mut tx: Tx) -> Session {
        self.store.guard(&mut tx).await.unwrap();
        self.store.commit(tx).await.unwrap()
    }

    /// Opens a sink for the topics. `config` holds its options in JSON.
    pub(crate) async fn open(&self, config: &str, topics: &[&str]) -> Result<Tables, SinkError> {
        let config: ConfiguredTableMappings = serde_json::from_str(config).unwrap();
        let topics: Vec<_> = topics.iter().map(|topic| (*topic).to_owned()).collect();
        let mut tx = self.begin().await;
        let opened = Tables::open(&config, &topics, &mut tx).await;
        self.store.rollback(tx).await;
        opened
    }

    /// Encodes and writes a batch, checks that the transaction is intact, and commits.
    pub(crate) async fn write<C>(
        &self,
        sink: &TableSink<C>,
        batch: &mut Batch,
    ) -> Result<Written, SinkError> {
        batch.set_encoded(sink.encode(batch)?);
        let mut tx = self.begin().await;
        match sink.write(&mut tx, batch).await {
            Ok(written) => {
                self.store.guard(&mut tx).await?;
                self.store.commit(tx).await.unwrap();
                Ok(written)
            }
            Err(error) => {
                self.store.rollback(tx).await;
                Err(error)
            }
        }
    }

    /// Writes a batch on the session and rolls back. Returns the session if it is still usable.
    pub(crate) async fn try_on(
        &self,
        session: Session,
        sink: &Tables,
        batch: &Batch,
    ) -> (Result<Written, SinkError>, Option<Session>) {
        let mut tx = self.begin_on(session).await;
        let written = sink.write(&mut tx, batch).await;
        (written, self.store.rollback(tx).await)
    }

    /// Writes a batch on the session, commits, and returns the session.
    pub(crate) async fn commit_on(
        &self,
        session: Session,
        sink: &Tables,
        batch: &Batch,
    ) -> Result<Session, SinkError> {
        let mut tx = self.begin_on(session).await;
        sink.write(&mut tx, batch).await?;
        Ok(self.commit(tx).await)
    }

    /// Opens a session without beginning a transaction.
    pub(crate) async fn session(&self) -> Session {
        self.store.connect().await.unwrap()
    }

    /// Writes a batch of topic `t` with a table mapping in JSON, which may use every option.
    pub(crate) async fn put_with(&self, table: &str, mut batch: Batch) -> Result<Written, SinkError> {
        let keys: ConfiguredTableMappings = serde_json::from_str(&format!(r#"{{"table":{table}}}"#)).unwrap();
        let mut tx = self.begin().await;
        let opened = TableSink::open(&keys, &["t".to_owned()], &mut tx).await;
        self.store.rollback(tx).await;
        self.write(&opened?, &mut batch).await
    }

    /// Writes the good records of a batch, and returns the bad ones.
    pub(crate) async fn search(&self, table: &str, batch: Batch) -> Vec<BadRecord> {
        crate::search::split_until_written(batch, async |batch| self.put_with(table, batch).await).await
    }

    /// Returns the rows of a query as JSON text, sorted.
    pub(crate) async fn rows(&self, sql: &str) -> Vec<String> {
        self.schema.column(&format!("SELECT row_to_json(r)::text FROM ({sql}) AS r ORDER BY 1")).await
    }
}

/// On a busy machine, connecting, another writer or the encoding of a batch can outlast the default timeouts.
/// The round-trip time is fixed, so that the load does not change whether rows are sent in a PL/pgSQL block.
fn store(url: &str) -> Postgres {
    let mut config = PostgresConfig::new(url);
    config.timeouts.connect = std::time::Duration::from_secs(120);
    config.timeouts.lock = std::time::Duration::from_secs(120);
    config.timeouts.idle_in_transaction = std::time::Duration::from_secs(120);
    Postgres::new(config, "sink-tests").unwrap().assuming_round_trip(std::time::Duration::from_micros(300))
}

/// Builds one partition's part of a batch, starting at offset 0. `None` is a tombstone.
pub(crate) fn part<'v>(topic: &str, partition: i32, values: impl Iterator<Item = Option<&'v [u8]>>) -> Part {
    let mut slice = SliceBuilder::new(TopicPartition::new(topic, partition), 0);
    for (offset, value) in values.enumerate() {
        slice.push(offset as i64, Some(0), None, None, value, []);
    }
    Part::whole(Arc::new(slice.build()))
}
