//! The [`Store`] trait, which keeps the offsets: it claims partitions, and provides the transaction that rows
//! and offsets share.
//!
//! Terms:
//! - A `place` is a topic and a partition number. Its *offset row* holds its stored offset.
//! - A [`Fence`] is an epoch and a random token in that row. To *claim* a row is to write a new fence into
//!   it, after which the previous owner can no longer move the offset. The row is *ours* while it has that
//!   fence.
//! - A [`Step`] moves one partition's offset, for example from 100 to 150 under our fence.
//! - To *settle* is to find out whether an unanswered COMMIT succeeded. This writes a new fence too, so that
//!   the old transaction cannot commit later.
//! - A *session* is a database connection, and a *dead letter* is a bad record that is saved instead of
//!   written.
//!
//! The methods serve these purposes:
//!
//! | Purpose | Methods |
//! |---|---|
//! | Start a sink | `verify`, `take_possession`, `may_begin` |
//! | Manage sessions | `connect`, `set_idle`, `rested`, `end_session` |
//! | Claim partitions | `recorded`, `register`, `claim`, `claim_waiting`, `forward` |
//! | Run a transaction, in this order | `begin`, `advance`, `dead_letters`, `guard`, `commit` or `rollback` |
//! | Recover from a failed transaction | `locked`, `settle`, `is_conflict` |
//! | Inform operators and readers | `record`, `note_state`, `note_complete`, `let_go` |
//!
//! Invariant: a sink moves an offset only in [`Store::advance`], in the transaction that holds the rows of
//! exactly the offsets that it passes. The exception is [`Store::forward`], for records that Kafka has
//! deleted. Both move an offset only if its row is ours and is still at the expected offset.

use std::fmt;
use std::sync::Arc;

use async_trait::async_trait;
use uuid::Uuid;

use crate::model::custom_sink::TransactionProbe;
use crate::model::dead_letter::DeadLetter;
use crate::model::error::{CommitFailure, Failure};
use crate::model::inbox::SeenIds;
use crate::model::record::TopicPartition;
use crate::model::sink::Statements;

#[cfg(feature = "sqlx")]
mod driver;
#[cfg(feature = "sqlx")]
pub use driver::{ErrorClassifier, translate_errors_of};
pub(crate) mod budget;
pub(crate) use budget::ServerCapacity;
mod claim;
pub use claim::{Claim, Claimed, Fence, Identity, Refusal, TopicIdentity, UNCLAIMED, Wanted};
mod rows;
pub use rows::{DeadLetterLimit, EventRow, Row, Settled, Starts, Step};
pub(crate) mod cluster_id;
pub(crate) use cluster_id::is_same_cluster;
pub(crate) mod stored_sink_name;
pub(crate) use stored_sink_name::StoredSinkName;
pub(crate) mod stored_identity;
pub(crate) use stored_identity::StoredIdentity;
pub(crate) mod stored_state;
pub(crate) use stored_state::StoredState;
mod mark;
pub use mark::Mark;
pub(crate) mod built_in;
pub(crate) mod claim_rules;
pub(crate) mod controls;
pub(crate) mod copies;
pub(crate) mod events;
pub(crate) mod halts;
pub(crate) mod leader_epochs;
pub(crate) mod membership;
pub(crate) mod operator_rules;
pub(crate) mod other_groups;
pub(crate) mod overrides;
pub(crate) mod pauses;
pub(crate) mod reset_guards;

/// Keeps the offsets of a consumer group in a database. There is one implementation per database. `Tx` is the
/// transaction that rows and offsets share, so the author of a sink cannot forget to store the offset.
///
/// The framework applies a timeout to every call. When it drops the future, the session or transaction is
/// dropped with it. Dropping either **must** close the connection, and never return it to a pool.
///
/// # Errors
/// The methods return a [`Failure`] whose class decides what the framework does. Its `session_alive` field
/// says whether the session can be used again.
#[async_trait]
pub trait Store: Send + Sync + 'static {
    /// A connection that has no open transaction.
    type Session: Send + Sync + 'static;
    /// Identifies a session on the server, even after its connection was dropped.
    type SessionId: Clone + Send + Sync + fmt::Debug + 'static;
    /// An open transaction, which owns its connection.
    type Tx: Send + Sync + 'static;

    /// Returns the abilities that only the stores that come with oncesink have.
    #[doc(hidden)]
    fn built_in(&self) -> Option<&dyn built_in::BuiltInStore> {
        None
    }

    /// Opens a session on a writable server. The store applies its own connect timeout.
    async fn connect(&self) -> Result<Self::Session, Failure>;

    /// Checks the store's own tables before a start. They must exist in the required version, be crash-safe,
    /// and be accessible. Returns the name of the offsets table, for use in messages.
    ///
    /// # Errors
    /// Returns `Fatal`, with every object that an operator must fix and how to fix it.
    async fn verify(&self) -> Result<String, Failure>;

    /// Takes exclusive ownership of a database that supports only one process. It is called once, before a
    /// sink joins its consumer group.
    ///
    /// # Errors
    /// Returns `Fatal`, with the process that owns the database.
    async fn take_possession(&self) -> Result<(), Failure> {
        Ok(())
    }

    /// Returns `Some` only if this store keeps its offsets in Kafka. Such a store commits them in the name of
    /// the consumer, and so needs the consumer's seat in its group: the member id, generation and partitions.
    /// The consumer publishes them through the returned handle.
    fn seat(&self) -> Option<membership::SharedGroupMembership> {
        None
    }

    /// Checks that a topic may be written to this [target](crate::Sink::target) from its beginning. It is
    /// called whenever [`holds_rows`](crate::Sink::holds_rows) is. A store implements it if it can detect
    /// earlier writes without the help of the sink.
    ///
    /// # Errors
    /// Returns `Fatal`, with the fix, if the records may have been written before.
    async fn may_begin(&self, target: &str) -> Result<(), Failure> {
        let _ = target;
        Ok(())
    }

    /// Returns the largest number of records that a batch may have, if there is a limit. It takes precedence
    /// over a larger `batch.rows`.
    fn batch_records_max(&self) -> Option<usize> {
        None
    }

    /// Returns the server's id of a session.
    fn session_id(session: &Self::Session) -> Self::SessionId
    where
        Self: Sized;

    /// Returns the server's id of a transaction's session.
    fn tx_session_id(tx: &Self::Tx) -> Self::SessionId
    where
        Self: Sized;

    /// Returns a probe that examines this transaction for faults of a custom sink, such as an ignored error.
    #[doc(hidden)]
    fn probe(tx: &mut Self::Tx) -> Option<&mut dyn TransactionProbe>
    where
        Self: Sized,
    {
        let _ = tx;
        None
    }

    /// Terminates a session whose connection was dropped during a statement. The server may otherwise keep
    /// its locks until the statement ends. The store must first check that the session is still ours. Returns
    /// whether the session existed. The framework calls this in the background.
    async fn end_session(&self, id: Self::SessionId) -> Result<bool, Failure>;

    /// Returns the recorded partition count of each topic, or `None` for a topic that this group has never
    /// claimed.
    async fn recorded(&self, topics: &[Arc<str>]) -> Result<Vec<Option<i32>>, Failure>;

    /// Creates the missing offset rows of a topic, while it holds the lock on the topic's row in
    /// `oncesink_topics`.
    ///
    /// At the topic's first claim, every partition gets a row at the offset that the start policy has chosen
    /// (`starts.first`). Partitions that are added later get rows at the start of their logs
    /// (`starts.beginning`), atomically with the new partition count. Existing rows are never changed, so the
    /// call is idempotent.
    ///
    /// A topic that does not exist yet is registered with no partitions, so that all its partitions later
    /// start at their beginning.
    async fn register(&self, identity: &Identity, starts: &Starts) -> Result<(), Failure>;

    /// Claims offset rows, and returns one result per wanted partition, in order.
    ///
    /// The store locks the rows in sorted order, and reports those that are already locked as
    /// [`Claim::Busy`]. It compares the identity under the lock, raises the epoch and the token, and commits
    /// durably.
    async fn claim(&self, identity: &Identity, wanted: &[Wanted]) -> Result<Vec<Claim>, Failure>;

    /// Claims one row and waits for its lock. Returns [`Claim::Busy`] after the lock timeout. If `end_frozen`
    /// is set, a blocking session of our own consumer group is terminated. Other sessions never are.
    async fn claim_waiting(
        &self,
        identity: &Identity,
        wanted: &Wanted,
        end_frozen: bool,
    ) -> Result<Claim, Failure>;

    /// Tells the store that the session will not be used before the next call of [`rested`](Store::rested).
    /// Until then, the store may close its connection or give it to another sink. A store that forwards this
    /// method to another one must forward that method too.
    fn set_idle(&self, session: &mut Self::Session) {
        let _ = session;
    }

    /// Takes a session back into use after its rest, which began with [`set_idle`](Store::set_idle). This is
    /// called before each transaction. Returns `None` if the session has lost its connection in the meantime.
    /// That is not an error, and the framework opens a new session.
    async fn rested(&self, session: Self::Session) -> Option<Self::Session> {
        Some(session)
    }

    /// Begins a transaction. The session settings that the store relies on and the savepoint for
    /// [`guard`](Store::guard) are sent in the same round trip. `statements` says what kind of statements the
    /// sink will run.
    async fn begin(&self, session: Self::Session, statements: Statements) -> Result<Self::Tx, Failure>;

    /// Begins a transaction like [`begin`](Store::begin), for a sink whose statements cannot run COMMIT. The
    /// store may leave out its protection against such a COMMIT.
    #[doc(hidden)]
    async fn begin_plain(&self, session: Self::Session, statements: Statements) -> Result<Self::Tx, Failure> {
        self.begin(session, statements).await
    }

    /// Begins a transaction like [`begin`](Store::begin), at the level [`Serializable`](crate::Isolation).
    ///
    /// # Errors
    /// The default implementation returns `Fatal`.
    async fn begin_serializable(&self, session: Self::Session) -> Result<Self::Tx, Failure> {
        let _ = session;
        Err(Failure::fatal("the sink needs serializable transactions, but its store does not support them"))
    }

    /// Returns whether a concurrent transaction has caused a failure, as with a deadlock, a lock timeout or a
    /// serialization failure. A serializable transaction is then retried with fewer records, and the failure
    /// is logged only if it keeps occurring.
    fn is_conflict(&self, failure: &Failure) -> bool {
        let _ = failure;
        false
    }

    /// Moves all offsets in one statement, for the rows that have the step's fence and expected offset.
    /// Returns whether each step matched. The steps are sorted by partition.
    async fn advance(&self, tx: &mut Self::Tx, steps: &[Step]) -> Result<Vec<bool>, Failure>;

    /// Stores the current time for each of these partitions that has written no record since its start or its
    /// last reset. It precedes [`advance`](Store::advance).
    #[doc(hidden)]
    async fn note_first_rows(&self, tx: &mut Self::Tx, places: &[TopicPartition]) -> Result<(), Failure> {
        let _ = (tx, places);
        Ok(())
    }

    /// Saves bad records as dead letters, in the transaction that moves the offset past them. `letters` is in
    /// batch order and is never empty.
    ///
    /// This is an upsert on group, topic, partition and offset. If a record is read again after a reset, its
    /// row gets a higher `attempts`, a new `last_seen`, the current error and the status `new`.
    ///
    /// # Errors
    /// Returns the class `SickObject`, for an unusable table, if not all letters were stored. The message
    /// names the table. The offset must never pass a bad record that was not saved.
    async fn dead_letters(&self, tx: &mut Self::Tx, letters: &[DeadLetter<'_>]) -> Result<(), Failure>;

    /// Returns how much room there is for one dead letter in this transaction, or `None` if its size has no
    /// limit. A larger one is never passed to [`dead_letters`](Store::dead_letters). Its partition stops
    /// before it instead, because retrying would not help.
    fn letter_room(&self, _tx: &Self::Tx) -> Option<DeadLetterLimit> {
        None
    }

    /// Returns the storage for the event ids of sinks with `dedupe`. Such a sink does not start if this
    /// returns `None`.
    fn seen_ids(&self) -> Option<Box<dyn SeenIds<Self::Tx> + '_>> {
        None
    }

    /// Returns the operations that create tables and add columns, for sinks that are configured to do so.
    fn tables(&self) -> Option<Box<dyn crate::model::tables::Tables + '_>> {
        None
    }

    /// Checks, just before COMMIT, that the transaction is still the one that [`begin`](Store::begin) opened
    /// and is not aborted. It fails if the connector ignored an error, and is `Fatal` if the connector ran
    /// its own COMMIT. It also checks deferred constraints.
    async fn guard(&self, tx: &mut Self::Tx) -> Result<(), Failure>;

    /// Sends COMMIT exactly once, and never resends it. A store that checks offsets or records only now
    /// reports the result with [`CommitFailure::fenced`] or [`CommitFailure::bad_records`].
    async fn commit(&self, tx: Self::Tx) -> Result<Self::Session, CommitFailure>;

    /// Rolls back, and returns the session if it is still usable.
    async fn rollback(&self, tx: Self::Tx) -> Option<Self::Session>;

    /// Returns the partitions whose offset rows are currently locked by another transaction.
    async fn locked(&self, steps: &[Step]) -> Result<Vec<TopicPartition>, Failure>;

    /// Resolves a transaction whose commit is in doubt, on a new session. Returns one result per step, in
    /// order.
    ///
    /// The store raises the epoch and sets `token` in each row that is still ours, and then reads the rows.
    /// The write waits for the old session and fences it out permanently. It is safe to call this again with
    /// the same token after a failure.
    async fn settle(&self, steps: &[Step], token: Uuid) -> Result<Vec<Settled>, Failure>;

    /// Reads the offset rows of these partitions without a lock. Partitions without a row are left out.
    async fn rows(&self, places: &[TopicPartition]) -> Result<Vec<Row>, Failure>;

    /// Moves an offset past records that Kafka has already deleted, if the row has this fence and is still at
    /// `from`. An event is recorded in the same transaction. Returns whether the offset was moved.
    async fn forward(
        &self,
        place: &TopicPartition,
        fence: Fence,
        from: i64,
        to: i64,
        reason: &str,
    ) -> Result<bool, Failure>;

    /// Records an event, such as `rewound`, `stopped` or `reset`, with the offsets before and after it.
    async fn record(&self, event: &EventRow) -> Result<(), Failure>;

    /// Stores a partition's state and its reason for operators to read, if the row has this fence.
    ///
    /// If the partition has stopped or waits at a record, `leader_epoch` is that record's epoch. It replaces
    /// the stored epoch unless that is higher. The offset then still has its epoch after an operator skips the
    /// record, so a truncation of the log in the meantime is detected.
    async fn note_state(
        &self,
        place: &TopicPartition,
        fence: Fence,
        state: &'static str,
        reason: Option<&str>,
        leader_epoch: Option<i32>,
    ) -> Result<(), Failure>;

    /// Returns the reason for a partition's stored state, as [`note_state`](Store::note_state) or an operator
    /// wrote it. This is called for paused partitions. With the default implementation, every pause counts as
    /// an operator's.
    async fn state_reason(&self, place: &TopicPartition) -> Result<Option<String>, Failure> {
        let _ = place;
        Ok(None)
    }

    /// Stores the leader epoch of an offset that has none, such as a first offset or one that an operator has
    /// set. The row is updated only if it is still as in `seen`. Without this method, a restarted sink cannot
    /// detect that a log was truncated below such an offset and has since grown past it.
    async fn note_epoch(&self, seen: &Row, leader_epoch: i32) -> Result<(), Failure> {
        let _ = (seen, leader_epoch);
        Ok(())
    }

    /// Stores the times until which topics are completely written, for readers of the tables. A [`Mark`] is a
    /// time and the end offsets that a topic had then. Store a mark's time only if the committed offsets
    /// belong to the same topic and cluster ([`Mark::is_of`]), and have reached those end offsets
    /// ([`Mark::is_reached`]). A reset clears the time.
    ///
    /// With the default implementation, no time is published.
    async fn note_complete(&self, marks: &[Mark]) -> Result<(), Failure> {
        let _ = marks;
        Ok(())
    }

    /// Records that an ending sink has let go of its partitions, by storing the state `ended` for operators
    /// to see. `released` is sorted, and `reason` is set if the sink was not asked to stop.
    ///
    /// Only rows that have the given fence and the state `running` are updated, so another process's claim or
    /// an operator's command is preserved. The sink never bases a decision on this state. With the default
    /// implementation, the partitions still appear as running.
    async fn let_go(
        &self,
        released: &[(TopicPartition, Fence)],
        reason: Option<&str>,
    ) -> Result<(), Failure> {
        let _ = (released, reason);
        Ok(())
    }
}
