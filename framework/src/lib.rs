//! Rows from Kafka reach a database **exactly once**.
//!
//! ```text
//!                               one transaction
//!  Kafka topic ──> oncesink ──> ┌─ rows ────> your tables ───┐
//!                               └─ offset ──> kafka_offsets ─┘ COMMIT
//! ```
//!
//! A connector is a [`Sink`]: it writes the rows of a batch into a transaction that it is given. The framework reads from Kafka, moves the
//! stored offset in the same transaction, commits, tries again, and shuts out whoever was replaced.
//!
//! ```no_run
//! use oncesink::postgres::{Postgres, Tx};
//! use oncesink::{Batch, Sink, SinkError, Written, async_trait, sqlx};
//!
//! struct Visits;
//!
//! #[async_trait]
//! impl Sink<Postgres> for Visits {
//!     const KIND: &'static str = "visits";
//!     type Config = std::collections::BTreeMap<String, String>;
//!
//!     async fn open(_: Self::Config, _: &[String], _: &mut Tx) -> Result<Self, SinkError> {
//!         Ok(Self)
//!     }
//!
//!     fn target(&self, _: &str) -> String {
//!         "visits".to_owned()
//!     }
//!
//!     async fn write(&self, tx: &mut Tx, batch: &Batch) -> Result<Written, SinkError> {
//!         for record in batch.records() {
//!             let page: String = record.json()?;
//!             sqlx::query("INSERT INTO visits VALUES ($1)").bind(page).execute(tx.sql()).await?;
//!         }
//!         Ok(Written::records(batch.len()))
//!     }
//! }
//! ```
//!
//! With the `oncesink-cli` crate one line makes a command of it, `Command::bundled().with::<Postgres, Visits>().main()`; [`run`] runs it inside a
//! program of your own.
//!
//! - [`Sink`]: what a connector is asked for, and when
//! - [`store::Store`]: where offsets live; implement it for a target that is none of the bundled databases
//! - `testing` (feature of that name): the kit that says whether a connector keeps the promise
//! - [`config`]: the file
//! - [`plan`] and [`value`]: records as rows of tables, for connectors to SQL databases

/// What a connector author writes. A writer calls it for each of its batches:
///
/// ```
/// use oncesink::postgres::{Postgres, Tx};
/// use oncesink::{Batch, Encoded, Sink, SinkError, Written, async_trait, sqlx};
///
/// /// Counts the bytes of each record by its key.
/// struct Sizes {
///     least: i64,
/// }
///
/// #[async_trait]
/// impl Sink<Postgres> for Sizes {
///     const KIND: &'static str = "sizes";
///     type Config = std::collections::BTreeMap<String, i64>;
///
///     // On every new connection, in a transaction that is rolled back: the place to look whether the table is there.
///     async fn open(config: Self::Config, _: &[String], tx: &mut Tx) -> Result<Self, SinkError> {
///         sqlx::query("SELECT key, bytes FROM sizes LIMIT 0").execute(tx.sql()).await?;
///         Ok(Self { least: config.get("least").copied().unwrap_or(0) })
///     }
///
///     fn target(&self, _: &str) -> String {
///         "sizes".to_owned()
///     }
///
///     // While the batch before commits, without the database: the place for what takes time, and for finding bad records.
///     fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
///         let size = |value: Option<&[u8]>| value.map_or(0, |bytes| bytes.len() as i64);
///         let rows = batch.records().map(|record| (record.key().map(<[u8]>::to_vec), size(record.value())));
///         Ok(Encoded::new(rows.filter(|(_, bytes)| *bytes >= self.least).collect::<Vec<_>>()))
///     }
///
///     // In the transaction that has moved the offsets already. An error rolls both back, and the batch comes again.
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
/// The name that it had at first.
#[doc(hidden)]
pub use oncesink_engine::command_hints as remedy;
#[doc(inline)]
pub use oncesink_engine::{
    BadRecord, Batch, BatchLimits, Checked, Class, CommitFailure, ConfigSource, Counts, DataError,
    DeadLetter, Encoded, Ended, Failure, Headers, LiveSink, Part, Pattern, Promise, Reason, Record, Records,
    SinkError, SinkSettings, SinkTask, Slice, SliceBuilder, SliceEnd, Statements, TopicIds, TopicPartition,
    Topics, Touches, Uuid, Written, check, command_hints, kafka, metrics, position, run,
};
#[doc(hidden)]
pub use oncesink_engine::{FailureCause, refuse_swapped, rehearse};
#[doc(inline)]
pub use oncesink_engine::{inbox, letters, schemas, tables};
#[doc(hidden)]
pub use oncesink_sql::{TableSink, offsets, verify};
#[doc(inline)]
pub use oncesink_sql::{plan, value};

/// Events of an outbox table reach Kafka exactly once: `Relay::<Postgres, Published<_>>::new(..)?.task(false)` [runs](run) beside sinks.
pub mod relay {
    #[doc(inline)]
    pub use oncesink_engine::relay::*;
    #[doc(hidden)]
    pub use oncesink_sql::outbox::{OutboxStore, dead_events};
    #[doc(inline)]
    pub use oncesink_sql::outbox::{Published, migrate, migration_text};
}

/// The file that says what is read and where it goes.
pub mod config {
    #[doc(inline)]
    pub use oncesink_engine::config::*;

    const PARTS: [&[u8]; 2] =
        [oncesink_engine::config::REFERENCE.as_bytes(), oncesink_sql::REFERENCE.as_bytes()];

    /// Both parts, one behind the other.
    const WHOLE: [u8; PARTS[0].len() + PARTS[1].len()] = {
        let mut whole = [0; PARTS[0].len() + PARTS[1].len()];
        let (first, second) = whole.split_at_mut(PARTS[0].len());
        first.copy_from_slice(PARTS[0]);
        second.copy_from_slice(PARTS[1]);
        whole
    };

    /// Every key with its default and what it means: those of the engine, and those of the sinks of tables.
    pub const REFERENCE: &str = match std::str::from_utf8(&WHOLE) {
        Ok(text) => text,
        Err(_) => "",
    };
}

/// Where offsets live: the contract of a store, and those of the bundled databases.
pub mod store {
    /// Where offsets live. This is the order in which a writer calls it, once a claim has given it a partition:
    ///
    /// ```
    /// use oncesink::store::{Step, Store};
    /// use oncesink::{CommitFailure, Failure, Statements};
    ///
    /// /// Answers whether the rows are written; if not, another process owns one of the partitions by now.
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
    ///         // No answer: `Store::settle` finds out on a new session, and shuts the old one out.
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
