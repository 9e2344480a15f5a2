//! What the kit must know of a target: a store in it, a way to make it fresh, a way to read back what was written.

use async_trait::async_trait;
use oncesink_engine::store::Store;
use oncesink_engine::{Failure, TopicPartition};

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

/// A target as the kit uses it. For a store of one's own; the bundled stores have theirs: `Kit::postgres()`, `Kit::mysql()`, `Kit::sqlite()`, `Kit::kafka()`.
///
/// The kit writes through the store and the connector only. What it learns, it reads by these methods, which must go another way than the transaction that is being
/// looked at: on a connection, or by file handles, of their own.
///
/// # Errors
/// Any [`Failure`] ends the scenario as failed.
#[async_trait]
pub trait Target: Send + Sync {
    /// The store under test.
    type Store: Store;

    /// Told of another name than `kit` for the topic that is read.
    fn set_topic(&mut self, topic: &str) {
        let _ = topic;
    }

    /// Makes a target in which nothing was ever written: tables, files or whatever rows go to, and the store's own, empty. Called before every scenario and
    /// also in the middle of some. Sessions of an earlier one may still be open: a new schema, database or folder each time is best.
    async fn fresh(&mut self) -> Result<(), Failure>;

    /// The same without what the connector writes to, so that it cannot be opened; false where there is nothing that could be missing.
    async fn without_tables(&mut self) -> Result<bool, Failure> {
        Ok(false)
    }

    /// A store of this group in the target, as a process of its own would open it. Called once for each owner.
    async fn store(&self, group: &str) -> Result<Self::Store, Failure>;

    /// Everything that is stored, one text a row, in any order: equal texts are equal rows. Of what is committed only.
    async fn rows(&self) -> Result<Vec<String>, Failure>;

    /// The bad records that are kept in this group: partition and offset.
    async fn dead_letters(&self, group: &str) -> Result<Vec<(TopicPartition, i64)>, Failure>;

    /// Does behind the store's back what a restore, a failover or a careless hand does: sets the stored offset of a partition, or with none removes what is stored
    /// of it. Everything else, owner and recorded partition count above all, stays as it is.
    async fn tamper(&self, group: &str, place: &TopicPartition, offset: Option<i64>) -> Result<(), Failure>;

    /// Removes what [`fresh`](Target::fresh) made. Called at the end.
    async fn remove(&mut self) -> Result<(), Failure> {
        Ok(())
    }
}

/// A target whose rows are read by a query.
pub trait SqlTarget: Target {
    /// Statements that make the author's tables, run in every fresh target.
    fn set_schema(&mut self, sql: &str);

    /// The query that reads back everything that the connector writes.
    fn set_rows(&mut self, query: &str);

    /// Where the server or the file's folder is.
    fn set_url(&mut self, url: &str);
}

/// A name that nobody else has: lower case, needs no quotes.
pub(crate) fn unique() -> String {
    format!("oncesink_kit_{}", uuid::Uuid::new_v4().simple())
}
