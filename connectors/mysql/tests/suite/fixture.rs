//! Opens sinks on a test database, and writes batches that are built from literals.

#[path = "../../../sql/tests/shared/fixture.rs"]
mod shared;

use oncesink::mysql::{Mysql, MysqlConfig, Tx};
use oncesink::plan::ConfiguredTableMappings;
use oncesink::sqlx::Row;
use oncesink::store::Store;
use oncesink::{BadRecord, Batch, SinkError, Written};
use oncesink_mysql::{TableSink, Tables};
use oncesink_test_support::Servers;
use oncesink_test_support::mysql::Database;

pub(crate) use self::shared::{batch, batch_of, failure, keyed};

/// The database and the store of one test.
pub(crate) struct Fixture {
    pub(crate) database: Database,
    store: Mysql,
}

impl Fixture {
    /// Creates a database and runs the statements in it.
    pub(crate) async fn new(stem: &str, sql: &str) -> Self {
        Self::on(Servers::shared().await.mysql().await.database(stem).await, sql).await
    }

    /// Runs the statements in an existing database.
    pub(crate) async fn on(database: Database, sql: &str) -> Self {
        if !sql.is_empty() {
            database.execute(sql).await;
        }

        let store = store(database.url());
        Self { database, store }
    }

    /// Returns the first column of a query as text, in the query's order.
    pub(crate) async fn rows(&self, sql: &str) -> Vec<String> {
        let rows = self.database.rows(sql).await;
        let text = |row: &oncesink::sqlx::mysql::MySqlRow| {
            row.try_get_unchecked::<Option<String>, _>(0).unwrap().unwrap_or("NULL".to_owned())
        };
        rows.iter().map(text).collect()
    }

    /// Whether the server is MariaDB; otherwise it is MySQL.
    pub(crate) async fn is_mariadb(&self) -> bool {
        self.database.value::<String>("SELECT VERSION()").await.contains("MariaDB")
    }

    /// Begins a transaction.
    pub(crate) async fn begin(&self) -> Tx {
        begin(&self.store).await
    }

    /// Opens a sink for the topics. `config` holds its options in JSON.
    pub(crate) async fn open(&self, config: &str, topics: &[&str]) -> Result<Tables, SinkError> {
        self.open_at(self.database.url(), config, topics).await
    }

    /// Like [`Self::open`], with the URL of another account.
    pub(crate) async fn open_at(
        &self,
        url: &str,
        config: &str,
        topics: &[&str],
    ) -> Result<Tables, SinkError> {
        let config: ConfiguredTableMappings = serde_json::from_str(config).unwrap();
        let topics: Vec<_> = topics.iter().map(|topic| (*topic).to_owned()).collect();
        let store = store(url);
        let mut tx = begin(&store).await;
        let opened = Tables::open(&config, &topics, &mut tx).await;
        store.rollback(tx).await;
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

    /// Writes a batch of topic `t` in a transaction. `table` can have all options of a configuration file.
    async fn put_with(&self, table: &str, batch: Batch) -> Result<Written, SinkError> {
        let config: ConfiguredTableMappings =
            serde_json::from_str(&format!(r#"{{"table":{table}}}"#)).unwrap();
        let session = self.store.connect().await.unwrap();
        let mut tx = self.store.begin(session, oncesink::Statements::Foreign).await.unwrap();
        let sink = TableSink::open(&config, &["t".to_owned()], &mut tx).await.unwrap();
        let written = sink.write(&mut tx, &batch).await;
        if written.is_ok() {
            self.store.guard(&mut tx).await.unwrap();
            self.store.commit(tx).await.unwrap();
        } else {
            self.store.rollback(tx).await;
        }
        written
    }

    /// Writes the good records of a batch, and returns the bad ones.
    pub(crate) async fn search(&self, table: &str, batch: Batch) -> Vec<BadRecord> {
        crate::search::split_until_written(batch, async |batch| self.put_with(table, batch).await).await
    }

    /// Writes a batch that must succeed at the first attempt.
    pub(crate) async fn apply(&self, table: &str, batch: Batch) {
        self.put_with(table, batch).await.expect(table);
    }
}

async fn begin(store: &Mysql) -> Tx {
    store.begin(store.connect().await.unwrap(), oncesink::Statements::Known).await.unwrap()
}

/// On a busy machine, connecting, another writer or the encoding of a batch can outlast the default timeouts.
fn store(url: &str) -> Mysql {
    let mut config = MysqlConfig::new(url);
    config.timeouts.connect = std::time::Duration::from_secs(120);
    config.timeouts.lock = std::time::Duration::from_secs(120);
    config.timeouts.idle = std::time::Duration::from_secs(120);
    Mysql::new(config, "sink-tests").unwrap()
}
