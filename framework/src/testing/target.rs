//! The traits through which the kit resets a target, opens a store in it, and reads back what was written.

use async_trait::async_trait;
use oncesink_engine::store::Store;
use oncesink_engine::{Failure, TopicPartition};

#[cfg(any(feature = "mysql", feature = "postgres"))]
mod driver;
#[cfg(any(feature = "mysql", feature = "postgres"))]
pub use driver::DriverTarget;
#[cfg(any(feature = "mysql", feature = "postgres"))]
pub(super) use driver::ServerTarget;
mod entries;
pub use entries::{EntryFixture, EntryKitTarget};
mod kafka;
pub use kafka::KafkaTarget;
#[cfg(feature = "mysql")]
mod mysql;
#[cfg(feature = "mysql")]
pub use mysql::MysqlTarget;
#[cfg(feature = "postgres")]
mod postgres;
#[cfg(feature = "postgres")]
pub use postgres::PostgresTarget;
#[cfg(feature = "sqlite")]
mod sqlite;
#[cfg(feature = "sqlite")]
pub use sqlite::SqliteTarget;

/// A system that the kit can test a connector against. Implement this for a custom store. For the built-in
/// stores, use `Kit::postgres()`, `Kit::mysql()`, `Kit::sqlite()` or `Kit::kafka()`.
///
/// The kit writes only through the store and the connector, and reads the results through these methods. They
/// must use their own connection or file handles, not the transaction under test.
///
/// # Errors
/// Any [`Failure`] makes the current scenario fail.
#[async_trait]
pub trait Target: Send + Sync {
    /// The store under test.
    type Store: Store;

    /// Sets the name of the input topic. It is called if that name is not the default, `kit`.
    fn set_topic(&mut self, topic: &str) {
        let _ = topic;
    }

    /// Creates an empty target, with both the connector's tables or files and those of the store. It is
    /// called before every scenario, and also during some. Sessions on the previous target may still be open,
    /// so it is best to create a new schema, database or directory each time.
    async fn fresh(&mut self) -> Result<(), Failure>;

    /// Creates an empty target without the connector's tables, so that opening the connector must fail.
    /// Returns `false` if the target has nothing that could be missing.
    async fn without_tables(&mut self) -> Result<bool, Failure> {
        Ok(false)
    }

    /// Opens a store for this consumer group, as a separate process would. It is called once for each owner.
    async fn store(&self, group: &str) -> Result<Self::Store, Failure>;

    /// Returns all committed rows in any order, with one string for each row. Equal strings must mean equal
    /// rows.
    async fn rows(&self) -> Result<Vec<String>, Failure>;

    /// Returns the partition and offset of each dead letter of this consumer group.
    async fn dead_letters(&self, group: &str) -> Result<Vec<(TopicPartition, i64)>, Failure>;

    /// Changes the stored offset of a partition without going through the store, as a restore, a failover or
    /// a manual edit would. `None` deletes the partition's state. Everything else must stay unchanged,
    /// especially the owner and the recorded partition count.
    async fn tamper(&self, group: &str, place: &TopicPartition, offset: Option<i64>) -> Result<(), Failure>;

    /// Removes everything that [`fresh`](Target::fresh) created. It is called after the last scenario.
    async fn remove(&mut self) -> Result<(), Failure> {
        Ok(())
    }
}

/// A target whose rows are read with a SQL query.
pub trait SqlTarget: Target {
    /// Sets the statements that create the connector's tables. They run in every fresh target.
    fn set_schema(&mut self, sql: &str);

    /// Sets the query that reads back everything that the connector writes.
    fn set_rows(&mut self, query: &str);

    /// Sets the URL of the server, or of the directory for the database files.
    fn set_url(&mut self, url: &str);
}

/// Returns a unique lower-case name that needs no quoting.
pub(crate) fn unique_name() -> String {
    format!("oncesink_kit_{}", uuid::Uuid::new_v4().simple())
}
