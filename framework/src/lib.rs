//! Writes Kafka records to a database **exactly once**.
//!
//! ```text
//!                               one transaction
//!  Kafka topic ──> oncesink ──> ┌─ rows ────> your tables ───┐
//!                               └─ offset ──> kafka_offsets ─┘ COMMIT
//! ```
//!
//! Your code writes rows into a transaction that it is given. The framework consumes from Kafka and advances
//! the stored offset in the same transaction. It also commits, retries, and fences consumers that have lost
//! their partitions.
//!
//! ```no_run
//! use oncesink::handler::{Consumer, ConsumerError};
//! use oncesink::sqlx::{self, PgConnection};
//!
//! async fn visit(db: &mut PgConnection, page: String) -> anyhow::Result<()> {
//!     sqlx::query("INSERT INTO visits VALUES ($1)").bind(page).execute(db).await?;
//!     Ok(())
//! }
//!
//! #[tokio::main]
//! async fn main() -> Result<(), ConsumerError> {
//!     let consumer = Consumer::postgres("visits", "localhost:9092", "postgres://app@localhost/shop");
//!     consumer.on("visits", visit).migrate().run().await
//! }
//! ```
//!
//! - [`handler`] runs async functions like this one.
//! - [`Sink`] is the trait below it, for connectors that are configured in a file or have another target.
//!   [`run`] embeds such a connector in your program.
//! - [`decode`] deserializes JSON, Avro, Protobuf and Debezium records into your own types.
//! - [`entries::EntryTarget`] is the small trait that a new kind of target implements.
//! - [`store::Store`] is the larger trait for targets with sessions and locks, such as SQL databases.
//! - `testing`, enabled by the feature of that name, tests that a connector writes exactly once.
//! - [`config`] reads the configuration file.
//! - [`plan`] and [`value`] map records to table rows, for connectors to SQL databases.

/// The trait that a connector implements. A writer thread calls it for each batch:
///
/// ```
/// use oncesink::postgres::{Postgres, Tx};
/// use oncesink::{Batch, Encoded, Sink, SinkError, Written, async_trait, sqlx};
///
/// /// Stores the key and the size of each record.
/// struct Sizes {
///     bytes_min: i64,
/// }
///
/// #[async_trait]
/// impl Sink<Postgres> for Sizes {
///     const KIND: &'static str = "sizes";
///     type Config = std::collections::BTreeMap<String, i64>;
///
///     // Runs on every new connection, in a transaction that is rolled back. Check your tables here.
///     async fn open(config: Self::Config, _: &[String], tx: &mut Tx) -> Result<Self, SinkError> {
///         sqlx::query("SELECT key, bytes FROM sizes LIMIT 0").execute(tx.sql()).await?;
///         Ok(Self { bytes_min: config.get("bytes_min").copied().unwrap_or(0) })
///     }
///
///     fn target(&self, _: &str) -> String {
///         "sizes".to_owned()
///     }
///
///     // Runs while the previous batch commits. Do slow work and find bad records here.
///     fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
///         let size = |value: Option<&[u8]>| value.map_or(0, |bytes| bytes.len() as i64);
///         let rows = batch.records().map(|record| (record.key().map(<[u8]>::to_vec), size(record.value())));
///         Ok(Encoded::new(rows.filter(|(_, bytes)| *bytes >= self.bytes_min).collect::<Vec<_>>()))
///     }
///
///     // Runs in the transaction that has advanced the offsets. An error rolls back both rows and offsets.
///     async fn write(&self, tx: &mut Tx, batch: &Batch) -> Result<Written, SinkError> {
///         for (key, bytes) in batch.encoded::<Vec<(Option<Vec<u8>>, i64)>>().into_iter().flatten() {
///             sqlx::query("INSERT INTO sizes VALUES ($1, $2)").bind(key).bind(bytes).execute(tx.sql()).await?;
///         }
///         Ok(Written::records(batch.len()))
///     }
/// }
/// ```
#[doc(inline)]
pub use oncesink_engine::Sink;
#[doc(inline)]
pub use oncesink_engine::{
    BadRecord, Batch, BatchLimits, Class, CommitFailure, ConfigSource, Counts, DataError, DeadLetter,
    Encoded, Failure, Headers, Isolation, LiveSink, OperableStore, Part, Pattern, Reason, Record, RecordIter,
    RejectionCode, SinkError, SinkOutcome, SinkSettings, SinkTask, Slice, SliceBuilder, SliceEnd,
    StartupCheckReport, Statements, TopicPartition, Topics, Touches, Uuid, Written, check, command_hints,
    kafka, metrics, position, run,
};
#[doc(inline)]
pub use oncesink_engine::{entries, inbox, letters, schemas, tables};
#[doc(inline)]
pub use oncesink_sql::{plan, value};

/// The outbox relay, which publishes the events in an outbox table to Kafka exactly once. Create a task with
/// `Relay::<Postgres, SqlOutbox<_>>::new(..)?.task(until_end)`, and pass it to [`run`] like a sink. If
/// `until_end` is true, the task ends once the existing events are published.
pub mod relay {
    #[doc(inline)]
    pub use oncesink_engine::relay::*;
    #[doc(inline)]
    pub use oncesink_sql::internal::outbox::{SqlOutbox, migrate, migration_text};
}

/// The configuration file, which defines the topics to read and the targets to write to.
pub mod config {
    #[doc(inline)]
    pub use oncesink_engine::config::*;

    /// The two texts of `REFERENCE`. `concat!` takes only literals, so they are joined as bytes.
    const PARTS: [&[u8]; 2] =
        [oncesink_engine::config::REFERENCE.as_bytes(), oncesink_sql::internal::REFERENCE.as_bytes()];

    const WHOLE: [u8; PARTS[0].len() + PARTS[1].len()] = {
        let mut whole = [0; PARTS[0].len() + PARTS[1].len()];
        let (first, second) = whole.split_at_mut(PARTS[0].len());
        first.copy_from_slice(PARTS[0]);
        second.copy_from_slice(PARTS[1]);
        whole
    };

    /// A description of every option with its default value, for both the engine and the table sinks.
    pub const REFERENCE: &str = match std::str::from_utf8(&WHOLE) {
        Ok(text) => text,
        Err(_) => panic!("two strings are always valid UTF-8 when joined"),
    };
}

/// Offset storage: the `Store` trait and its implementations for the built-in databases.
pub mod store {
    /// Stores offsets in the same transaction as the rows. After a partition has been claimed, a writer calls
    /// the methods in this order:
    ///
    /// ```
    /// use oncesink::store::{Step, Store};
    /// use oncesink::{CommitFailure, Failure, Statements};
    ///
    /// /// Returns `false` if another process has taken over one of the partitions.
    /// async fn transaction<S: Store>(store: &S, steps: &[Step]) -> Result<bool, Failure> {
    ///     let session = store.connect().await?;
    ///     let mut tx = store.begin(session, Statements::Foreign).await?;
    ///     if store.advance(&mut tx, steps).await?.contains(&false) {
    ///         store.rollback(tx).await;
    ///         return Ok(false);
    ///     }
    ///     // Here the sink writes its rows.
    ///     store.guard(&mut tx).await?;
    ///     match store.commit(tx).await {
    ///         Ok(_session) => Ok(true),
    ///         Err(CommitFailure::RolledBack(failure)) => Err(failure),
    ///         // There was no reply. `Store::settle` fences the old session and finds the result.
    ///         Err(CommitFailure::InDoubt(failure)) => Err(failure),
    ///     }
    /// }
    /// ```
    #[doc(inline)]
    pub use oncesink_engine::store::Store;
    #[doc(inline)]
    pub use oncesink_engine::store::*;

    #[cfg(feature = "mysql")]
    #[doc(inline)]
    pub use oncesink_mysql::store as mysql;
    #[cfg(feature = "postgres")]
    #[doc(inline)]
    pub use oncesink_postgres::store as postgres;
    #[cfg(feature = "sqlite")]
    #[doc(inline)]
    pub use oncesink_sqlite::store as sqlite;
}

pub mod decode;
#[cfg(any(feature = "mysql", feature = "postgres", feature = "sqlite"))]
pub mod handler;
#[cfg(feature = "prometheus")]
pub mod prometheus;
#[cfg(feature = "prometheus")]
mod recorder;
#[cfg(feature = "testing")]
pub mod testing;

pub use async_trait::async_trait;
#[cfg(any(feature = "mysql", feature = "postgres", feature = "sqlite"))]
pub use sqlx;
#[cfg(feature = "mysql")]
pub use store::mysql;
#[cfg(feature = "postgres")]
pub use store::postgres;
#[cfg(feature = "sqlite")]
pub use store::sqlite;

#[doc(hidden)]
pub mod internal;
