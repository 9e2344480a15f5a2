//! The [`Sink`] trait, which a connector implements to write rows into the open transaction.
//!
//! A sink needs only `KIND`, `Config`, `open`, `target` and `write`. The other methods are optional, and
//! serve these purposes:
//!
//! | Purpose | Methods |
//! |---|---|
//! | Prepare a write | `open_more`, `encode` |
//! | Choose the kind of transaction | `statements`, `isolation` |
//! | Avoid duplicates at a first start | `holds_rows` |
//! | Describe the target to operators | `target`, `origin` |
//! | Show the rows that a record would become | `preview`, `previews`, `sums` |
//! | Compare the fields of records with the configuration | `outlook`, `account` |
//! | Replay a dead letter without undoing later records | `touches` |
//! | Create tables and add columns | `managed`, `foresee` |
//!
//! A topic's *target* receives its rows, and is usually a table. A *managed* table is one that the sink may
//! create or extend. A *dead letter* is a bad record that was saved instead of written.

mod built_in;
mod connector;
mod judgement;

use std::collections::BTreeSet;

use async_trait::async_trait;
use serde::de::DeserializeOwned;

use self::built_in::NothingKnown;
pub use self::built_in::{BuiltInSink, ReloadNeed, SinkFacts};
pub use self::connector::{ConnectorFacts, Provenance, TransactionKind};
pub use self::judgement::RecordJudgement;
use crate::model::accounting::Written;
use crate::model::batch::{Batch, Encoded};
use crate::model::error::SinkError;
use crate::model::members::TableRequest;
use crate::model::preview::{Account, MappingSummary, Origin, Preview, Touches};
use crate::model::record::Record;
use crate::model::store::Store;
use crate::model::tables::{Foreseen, Managed, without_patterns};

/// The kind of SQL statements that a sink runs in its transactions. It decides how strictly the store must
/// protect a transaction from them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Statements {
    /// Statements of a fixed, known form. None of them ends the transaction or leaves state in the session,
    /// and the sink never ignores an error. The bundled table sinks use this.
    Known,
    /// Arbitrary statements. A procedure may run COMMIT, and an ignored deadlock may have ended the
    /// transaction. A store ensures that the offsets are not stored in either case.
    Foreign,
}

/// The isolation level of the transactions in which a sink writes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Isolation {
    /// Another transaction can change a row between a read and a write. A sink that reads before it writes
    /// must lock what it reads, for example with `SELECT ... FOR UPDATE`.
    #[default]
    ReadCommitted,
    /// Concurrent transactions have the same result as if they had run one after the other. The framework
    /// retries a transaction that conflicts with another one.
    Serializable,
}

/// Writes the rows of a batch into the transaction that also moves the stored offsets.
///
/// The framework calls these methods on a writer's connection, in this order:
/// 1. [`open`](Sink::open) runs on every new connection, and again when the table definitions seem to have
///    changed. Each writer has its own instance of the sink.
/// 2. [`encode`](Sink::encode) runs before the transaction begins, on the writer's thread, while the previous
///    batch commits.
/// 3. [`write`](Sink::write) runs after the offsets have been advanced and before the store's final check and
///    COMMIT.
///
/// `encode` and `write` may be called again with the same batch, or with a part of it, in a new transaction.
/// They must therefore depend only on the batch and the transaction, and keep no state elsewhere. A sink
/// never commits, rolls back, retries, sleeps, spawns tasks or emits metrics. The framework stores the
/// offsets, commits, retries and resolves commits whose outcome is unknown.
///
/// # Errors
///
/// The [`crate::Class`] of a failure decides what the framework does. Report a record that is known to be bad
/// as [`SinkError::Bad`], with its partition and offset. If the server reports a data error without naming
/// the record, return a failure of class `BadRecord`, and the framework bisects the batch to find it.
///
/// A fault of `write` affects only the partition of the record that causes it. A panic, an invalid statement
/// and an ignored SQL error stop that partition. After a timeout or [`Record::retry`], it waits at the
/// record.
///
/// `write` may return at the first record that it rejects. It may report several records together only if it
/// tries them in the order of the batch, and undoes each rejected one before it continues. If two records
/// have the same unique key and the first is rejected, the second must not be rejected as its duplicate.
#[async_trait]
pub trait Sink<S: Store>: Sized + Send + Sync + 'static {
    /// The value of `kind` in `[sinks.<name>.target]` that selects this sink.
    const KIND: &'static str;

    /// The kind of statements that [`write`](Sink::write) runs. Use
    /// [`Statements::Known`] only if all statements have a known form and the sink returns every error.
    const STATEMENTS: Statements = Statements::Foreign;

    /// Who has written the sink, which decides how far the framework trusts it.
    #[doc(hidden)]
    const PROVENANCE: Provenance = Provenance::Custom;

    /// The options in `[sinks.<name>.target]` other than those of the connection. An unknown option is
    /// rejected, and the error suggests the most similar one. A sink that also accepts `[sinks.<name>.table]`
    /// and `[sinks.<name>.tables."topic"]` declares them as the fields `table` and `tables`.
    type Config: DeserializeOwned + Send;

    /// Creates the sink and inspects its target in `tx`, which is rolled back afterwards. `topics` are the
    /// topics that the sink reads. A missing table should fail here, with an error that names it.
    ///
    /// # Errors
    ///
    /// Returns `Fatal` for a problem that an operator must fix, such as a missing table, column or grant.
    /// Returns a transient class for a problem that goes away by itself.
    async fn open(config: Self::Config, topics: &[String], tx: &mut S::Tx) -> Result<Self, SinkError>;

    /// Creates a replacement for this sink on the same session, for its current topics and some new ones. A
    /// sink that reuses what it knows about its current topics can start hundreds of topics in linear time.
    ///
    /// # Errors
    ///
    /// Fails like [`open`](Sink::open). After a failure the framework calls `open` on a new connection.
    async fn open_more(
        &self,
        config: Self::Config,
        topics: &[String],
        tx: &mut S::Tx,
    ) -> Result<Self, SinkError> {
        Self::open(config, topics, tx).await
    }

    /// Creates a replacement for this sink after a failure. It is open for `topics`, and may stay open for
    /// other topics. It reads the `doubted` tables again, and may keep the definition of any other that is
    /// unaltered.
    #[doc(hidden)]
    async fn reopen(
        &self,
        config: Self::Config,
        topics: &[String],
        doubted: &BTreeSet<String>,
        tx: &mut S::Tx,
    ) -> Result<Self, SinkError> {
        let _ = doubted;
        Self::open(config, topics, tx).await
    }

    /// Creates a replacement for this sink on the same session, which also has some tables of its patterns. A
    /// problem of one table is not an error, but makes the records that name it bad.
    #[doc(hidden)]
    async fn open_named(&self, request: &TableRequest, tx: &mut S::Tx) -> Result<Self, SinkError> {
        let _ = (request, tx);
        Err(without_patterns().into())
    }

    /// Returns the kind of statements that [`write`](Sink::write) runs. Override this if the kind depends on
    /// the configuration.
    fn statements(&self) -> Statements {
        Self::STATEMENTS
    }

    /// Returns the isolation level for [`write`](Sink::write). A sink that reads rows without locking them,
    /// and decides from them what to write, needs [`Isolation::Serializable`].
    fn isolation(&self) -> Isolation {
        Isolation::ReadCommitted
    }

    /// Returns the readable name of the target that receives a topic's rows, such as a table name. Together
    /// with the sink's name, it identifies the sink.
    fn target(&self, topic: &str) -> String;

    /// Returns whether a topic's target already has rows before this sink has written any. Reading the topic
    /// from the start could then duplicate them. This is not called if the configuration has
    /// `into_rows = "accept"`. Whatever this returns, a first start is refused if another consumer group has
    /// written the topic to the same [`target`](Sink::target).
    ///
    /// `reset` also asks before it moves offsets back, and again if the sink commits in the meantime.
    /// Implement this method unless writing a record twice is harmless.
    ///
    /// # Errors
    ///
    /// Returns the classified database error, for example `Fatal` for a missing grant.
    async fn holds_rows(&self, tx: &mut S::Tx, topic: &str) -> Result<bool, SinkError> {
        let _ = (tx, topic);
        Ok(false)
    }

    /// Returns the columns that identify the source record of each row, or `None` if a topic's rows have no
    /// such columns. Messages use them to show an operator how to list those rows.
    fn origin(&self, topic: &str) -> Option<Origin> {
        let _ = topic;
        None
    }

    /// Returns the row that a record would become, or `None` if the record would be skipped. Nothing is
    /// written.
    ///
    /// # Errors
    ///
    /// Returns the reason why the record is bad, or `Fatal` if the sink does not support previews.
    fn preview(&self, record: &Record<'_>) -> Result<Option<Preview>, SinkError> {
        let _ = record;
        let message = format!("the connector {:?} does not support previewing records", Self::KIND);
        Err(crate::Failure::fatal(message).into())
    }

    /// Returns all rows that a record would become, each with the name of its target. A delete without a key
    /// stands for deleting all rows.
    ///
    /// # Errors
    ///
    /// Fails like [`preview`](Sink::preview).
    fn previews(&self, record: &Record<'_>) -> Result<Vec<(String, Preview)>, SinkError> {
        Ok(self.preview(record)?.map(|preview| (self.target(record.topic()), preview)).into_iter().collect())
    }

    /// Returns, for each row of [`Sink::previews`], the columns whose values are added to the stored values
    /// instead of replacing them.
    fn sums(&self, record: &Record<'_>) -> Vec<Vec<String>> {
        let _ = record;
        Vec::new()
    }

    /// Summarizes a topic's mapping: which of these top-level fields it uses, and how it writes the records.
    /// Users see this as an outlook on what the sink will do, before they run it. Returns `None` if the sink
    /// cannot tell.
    fn outlook(&self, topic: &str, fields: &[&str]) -> Option<MappingSummary> {
        let _ = (topic, fields);
        None
    }

    /// Accounts for the fields of sample records: it reports the configured field paths that the records
    /// lack, and the fields that nothing maps. Returns `None` if the sink has no field paths. This is called
    /// before reading begins, and periodically while the sink runs.
    fn account(&self, topic: &str, records: &[Record<'_>]) -> Option<Account> {
        let _ = (topic, records);
        None
    }

    /// Returns the rows that a record touches, which are those that it overwrites or deletes. Before a dead
    /// letter is replayed, this is called for it and for the later records of its partition, so that the
    /// replay does not overwrite newer data.
    fn touches(&self, record: &Record<'_>) -> Touches {
        let _ = record;
        Touches::Unknown
    }

    /// Returns the managed tables of a topic, which are those that the sink creates or extends. If there are
    /// any and [`encode`](Sink::encode) fails, the framework calls [`foresee`](Sink::foresee), lets the store
    /// run the resulting statements, and opens the sink again.
    fn managed(&self, topic: &str) -> Vec<Managed> {
        let _ = topic;
        Vec::new()
    }

    /// Plans the changes that the managed tables need before these records can be written, without making
    /// them. The result includes the sink as it will be afterwards. Returns `None` if no change is needed.
    ///
    /// # Errors
    ///
    /// Returns the class `SickObject`, for an unusable table, if an operator has to make the change.
    fn foresee(&self, records: &[Record<'_>]) -> Result<Option<Foreseen<Self>>, crate::Failure> {
        let _ = records;
        Ok(None)
    }

    /// Returns what only the sinks that come with oncesink can tell about their targets.
    #[doc(hidden)]
    fn built_in(&self) -> &dyn BuiltInSink<S::Tx> {
        &NothingKnown
    }

    /// Converts the batch into whatever `write` needs, without using the database.
    ///
    /// # Errors
    ///
    /// Returns all bad records of the batch at once.
    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        let _ = batch;
        Ok(Encoded::default())
    }

    /// Writes the rows. The offsets have been advanced in the same transaction.
    ///
    /// # Errors
    ///
    /// See the documentation of the trait. After any error the transaction is rolled back.
    async fn write(&self, tx: &mut S::Tx, batch: &Batch) -> Result<Written, SinkError>;
}
