//! Opens sinks on a test database, and writes batches that are built from literals.

#[path = "../../../sql/tests/shared/fixture.rs"]
mod shared;

use oncesink::plan::ConfiguredTableMappings;
use oncesink::sqlite::{Sqlite, SqliteConfig, Tx};
use oncesink::store::Store;
use oncesink::{Batch, SinkError, Written};
use oncesink_sqlite::Tables;
use oncesink_test_support::sqlite::File;

pub(crate) use self::shared::{batch, batch_of, failure, keyed};

/// The database and the store of one test.
pub(crate) struct Fixture {
    pub(crate) file: File,
    store: Sqlite,
}

impl Fixture {
    /// Creates a database and runs the statements in it.
    pub(crate) async fn new(sql: &str) -> Self {
        let file = File::new("sink");
        file.execute(sql).await;
        let store = Sqlite::new(SqliteConfig::new(file.url()), "sink-tests").unwrap();
        Self { file, store }
    }

    /// Returns the first column of a query as text, in the query's order.
    pub(crate) async fn rows(&self, sql: &str) -> Vec<String> {
        self.file.column(sql).await
    }

    /// Begins a transaction.
    pub(crate) async fn begin(&self) -> Tx {
        self.store.begin(self.store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap()
    }

    /// Rolls the transaction back.
    pub(crate) async fn roll_back(&self, tx: Tx) {
        self.store.rollback(tx).await;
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
    pub(crate) async fn write(&self, sink: &Tables, batch: &mut Batch) -> Result<Written, SinkError> {
        batch.set_encoded(sink.encode(batch)?);
        let tx = self.begin().await;
        self.write_in(tx, sink, batch).await
    }

    /// Writes an encoded batch in the given transaction, and commits if that succeeds.
    pub(crate) async fn write_in(
        &self,
        mut tx: Tx,
        sink: &Tables,
        batch: &Batch,
    ) -> Result<Written, SinkError> {
        let written = match sink.write(&mut tx, batch).await {
            Ok(written) => self.store.guard(&mut tx).await.map(|()| written).map_err(SinkError::from),
            Err(error) => Err(error),
        };
        if written.is_ok() {
            self.store.commit(tx).await.unwrap();
        } else {
            self.store.rollback(tx).await;
        }
        written
    }
}
