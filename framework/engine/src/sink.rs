//! What a connector author writes: rows into the open transaction.

use async_trait::async_trait;
use serde::de::DeserializeOwned;

use crate::accounting::Written;
use crate::answers::{Account, Origin, Outlook, Preview, Touches};
use crate::batch::{Batch, Encoded};
use crate::error::SinkError;
use crate::record::Record;
use crate::store::Store;
use crate::tables::{Foreseen, Managed};

/// Whose statements run in a sink's transactions, beside the framework's own: how closely a store has to watch over them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Statements {
    /// Statements of a fixed, known form: none ends the transaction, none is run whose error is passed over. Said by the bundled sinks of tables.
    Known,
    /// Whatever an author wrote or calls: a procedure may COMMIT, a swallowed deadlock may have ended the transaction. A store that can refuse this beforehand
    /// does so, where a guard before COMMIT would find it only afterwards.
    Foreign,
}

/// Writes the rows of a batch into the transaction that also moves the stored offsets.
///
/// The contract, in the order in which things happen on a writer's connection:
/// 1. [`open`](Sink::open) on every new connection, and again when the catalog seems to have changed: each writer has its own instance.
/// 2. [`encode`](Sink::encode) before the transaction begins, on the writer's own thread while the previous batch commits.
/// 3. [`write`](Sink::write) between the advance of the offsets and the guard before COMMIT.
///
/// `encode` and `write` may be called again with the same batch, or with a part of it, in a fresh transaction: they are functions of the batch and the
/// transaction, and keep no state elsewhere. A sink never commits, rolls back, retries, sleeps, spawns or emits metrics; offset, COMMIT, retry and
/// settling are the framework's.
///
/// # Errors
/// By class, see [`crate::Class`]. A record that is known to be bad is reported with its coordinates ([`SinkError::Bad`]); for a data error of the
/// server whose record is unknown, a failure of class `BadRecord` makes the framework search by prefix.
#[async_trait]
pub trait Sink<S: Store>: Sized + Send + Sync + 'static {
    /// The `kind` in `[sinks.<name>.target]`.
    const KIND: &'static str;

    /// Whose statements [`open`](Sink::open) and [`write`](Sink::write) run. Only a sink whose statements are all of a known form, and whose every error it
    /// returns, may say [`Statements::Known`].
    const STATEMENTS: Statements = Statements::Foreign;

    /// Keys of `[sinks.<name>.target]` beside the connection's; unknown ones are refused with the nearest known. A sink that also takes
    /// `[sinks.<name>.table]` and `[sinks.<name>.tables."topic"]` names these keys `table` and `tables`.
    type Config: DeserializeOwned + Send;

    /// Looks at the target within `tx`, which is rolled back afterwards: a missing table stops the start, by name. `topics` are those that the sink reads.
    ///
    /// # Errors
    /// `Fatal` for what a person must mend (missing table, column, grant), transient classes for what waiting mends.
    async fn open(config: Self::Config, topics: &[String], tx: &mut S::Tx) -> Result<Self, SinkError>;

    /// Opens this sink's successor on its session, for its topics and new ones. A sink that keeps what it knows of the old ones starts hundreds of
    /// topics in linear time.
    ///
    /// # Errors
    /// As [`open`](Sink::open), which is then tried on a new connection.
    async fn open_more(
        &self,
        config: Self::Config,
        topics: &[String],
        tx: &mut S::Tx,
    ) -> Result<Self, SinkError> {
        Self::open(config, topics, tx).await
    }

    /// Whose statements [`write`](Sink::write) runs, for a sink in which that depends on its configuration.
    fn statements(&self) -> Statements {
        Self::STATEMENTS
    }

    /// The target that a topic's rows go to, as people write it; part of the sink's identity beside its name.
    fn target(&self, topic: &str) -> String;

    /// Whether the target of a topic holds rows before anything of it was written here, so that a first claim would write them twice. Not asked when the
    /// file says `into_rows = "accept"`. The default suits sinks that write the same record twice without harm.
    ///
    /// # Errors
    /// The database's, by class: `Fatal` for a missing grant.
    async fn holds_rows(&self, tx: &mut S::Tx, topic: &str) -> Result<bool, SinkError> {
        let _ = (tx, topic);
        Ok(false)
    }

    /// By which columns the rows of a topic tell the records that they come from, so that a person can be told how to list them; none where they do not.
    fn origin(&self, topic: &str) -> Option<Origin> {
        let _ = topic;
        None
    }

    /// What a record would become, for people who look before they run; none for one that is skipped. Nothing is written.
    ///
    /// # Errors
    /// Why the record is bad; `Fatal` where a sink cannot say.
    fn preview(&self, record: &Record<'_>) -> Result<Option<Preview>, SinkError> {
        let _ = record;
        let message = format!("the connector {:?} does not support previewing records", Self::KIND);
        Err(crate::Failure::fatal(message).into())
    }

    /// The same for a sink that makes several rows of a record: each with its target. A delete without a key is one of all rows.
    ///
    /// # Errors
    /// As [`preview`](Sink::preview).
    fn previews(&self, record: &Record<'_>) -> Result<Vec<(String, Preview)>, SinkError> {
        Ok(self.preview(record)?.map(|preview| (self.target(record.topic()), preview)).into_iter().collect())
    }

    /// For each of a record's [`Sink::previews`] the columns whose values are added to what the row has.
    fn sums(&self, record: &Record<'_>) -> Vec<Vec<String>> {
        let _ = record;
        Vec::new()
    }

    /// Which of these top-level fields of values the mapping of a topic knows, and how its records are written, for people who look before they run; none where
    /// a sink cannot say.
    fn outlook(&self, topic: &str, fields: &[&str]) -> Option<Outlook> {
        let _ = (topic, fields);
        None
    }

    /// What some records of a topic have of the places that the file names, and what of them goes nowhere; none where a sink has no such places. Asked before
    /// records are read, and now and then while they are.
    fn account(&self, topic: &str, records: &[Record<'_>]) -> Option<Account> {
        let _ = (topic, records);
        None
    }

    /// Which rows a record overwrites or deletes. Asked before a dead letter is replayed: of the letter, and of the records behind it in its partition.
    fn touches(&self, record: &Record<'_>) -> Touches {
        let _ = record;
        Touches::Unknown
    }

    /// The tables of a topic that it makes or extends. Where there are any and [`encode`](Sink::encode) fails, the framework asks
    /// [`foresee`](Sink::foresee), has the store run the statements, and opens the sink again.
    fn managed(&self, topic: &str) -> Vec<Managed> {
        let _ = topic;
        Vec::new()
    }

    /// What must be done to these tables before the records can be written; none where nothing must.
    ///
    /// # Errors
    /// `SickObject` where a person has to do it.
    fn foresee(&self, records: &[Record<'_>]) -> Result<Option<Foreseen<Self>>, crate::Failure> {
        let _ = records;
        Ok(None)
    }

    /// Turns the batch into whatever `write` needs, without the database.
    ///
    /// # Errors
    /// Bad records, all that the batch holds.
    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        let _ = batch;
        Ok(Encoded::default())
    }

    /// Writes the rows. The offsets have been advanced in the same transaction.
    ///
    /// # Errors
    /// See the trait. After any error the transaction is rolled back.
    async fn write(&self, tx: &mut S::Tx, batch: &Batch) -> Result<Written, SinkError>;
}
