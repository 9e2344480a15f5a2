//! Where offsets live: claims, and the transaction that rows and offsets share.
//!
//! Invariant: the stored offset moves only in [`Store::advance`] of the transaction that holds the rows of exactly the offsets passed over, and only
//! when the row is *mine* (its epoch and token are those that my last claim or settle wrote) and still stands at the offset expected.

use std::fmt;
use std::sync::Arc;

use async_trait::async_trait;
use uuid::Uuid;

use crate::model::batch::SliceEnd;
use crate::model::dead_letter::DeadLetter;
use crate::model::error::{CommitFailure, Failure};
use crate::model::inbox::SeenIds;
use crate::model::position::{Interval, StartPolicy};
use crate::model::record::TopicPartition;
use crate::model::sink::Statements;

#[cfg(feature = "sqlx")]
mod driver;
#[cfg(feature = "sqlx")]
pub use driver::{Translation, translate_errors_of};
mod mark;
pub use mark::Mark;
pub mod claim_rules;
#[doc(hidden)]
pub mod controls;
#[doc(hidden)]
pub mod halts;
pub mod operator_rules;
#[doc(hidden)]
pub mod pauses;
pub(crate) mod seat;
/// The names that these had at first.
#[doc(hidden)]
pub use self::{claim_rules as judge, operator_rules as operate};

/// The kind of an event that says why a partition could not be claimed.
pub const UNCLAIMED: &str = "blocked";

/// Who owns a row: written by a claim or a settle, compared by every advance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Fence {
    /// Raised by every claim, settle and verb.
    pub epoch: i64,
    /// Random per claim: epochs can recur after a failover, tokens cannot.
    pub token: Uuid,
}

/// Whose rows these are: written once, compared under the row lock before every claim.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// Kafka group and `kafka_offsets.consumer_group`, at most 255 characters.
    pub group: Arc<str>,
    /// The sink's name.
    pub sink: Arc<str>,
    /// The cluster's id as the brokers tell it.
    pub cluster_id: Arc<str>,
    /// For people: host and process id.
    pub owner: Arc<str>,
}

/// A topic as the brokers know it now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicIdentity {
    /// Name, at most 249 characters.
    pub name: Arc<str>,
    /// Kafka's topic id in its base64 form: changes when a topic is deleted and created again, and never recurs. Empty when the brokers tell none, as before
    /// Kafka 2.8: stored as NULL, and later filled by the first claim that knows it. Where an id is stored already, claims wait until it can be compared.
    pub id: Arc<str>,
    /// The sink and the resolved target, for instance `orders: public.orders`; another sink in the same group differs here.
    pub target: Arc<str>,
}

/// A partition to be claimed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wanted {
    /// The partition.
    pub place: TopicPartition,
    /// Its topic's identity now.
    pub topic: TopicIdentity,
}

/// What became of a claim.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Claim {
    /// The row is mine now.
    Claimed(Claimed),
    /// Another transaction holds the row; try again, alone.
    Busy,
    /// Identity differs: nothing was touched.
    Refused(Refusal),
    /// No row although the topic's recorded count covers the partition: a position that cannot be.
    Missing,
}

/// A row after its claim.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claimed {
    /// The fence that this claim wrote.
    pub fence: Fence,
    /// Stored offset: next to read.
    pub offset: i64,
    /// Leader epoch that belongs to the stored offset.
    pub leader_epoch: Option<i32>,
    /// The fence found under the lock, before it was raised: ours, when nobody else has been here.
    pub previous: Fence,
    /// Whose row it was before this claim, for people.
    pub owner: Option<String>,
    /// Set when a person ordered a pause, or the limit on bad records did.
    pub paused: bool,
}

/// Why a claim was refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// What differs: `cluster`, `topic id` or `sink`.
    pub what: &'static str,
    /// The value in the row.
    pub stored: String,
    /// The value here; empty when nothing is told here, and so nothing could be compared.
    pub here: String,
    /// The fence of the row, which was not touched; none when there is no row.
    pub fence: Option<Fence>,
}

impl Refusal {
    /// The value of `what` if the offset belongs to another Kafka cluster.
    pub(crate) const CLUSTER: &'static str = "cluster";
    /// The value of `what` if the offset belongs to an earlier topic of the same name.
    pub(crate) const TOPIC_ID: &'static str = "topic id";
    /// The value of `what` if the offset belongs to another sink or target. It is also stored, as the first
    /// word of a refusal.
    pub(crate) const SINK: &'static str = "sink";

    /// Whether nothing differs as far as is known: what is stored is not told here now. That may pass, as when brokers are upgraded one by one.
    pub fn is_unknown(&self) -> bool {
        self.here.is_empty()
    }

    /// Compares a stored part of an identity with what it is here. What was never stored, as in a row taken over from the old recipe, is filled by the claim; what
    /// is stored must be met, and that nothing is told here does not meet it.
    pub fn unless_same(what: &'static str, stored: Option<&str>, here: &str) -> Option<Self> {
        let stored = stored.filter(|stored| *stored != here)?;
        Some(Self { what, stored: stored.to_owned(), here: here.to_owned(), fence: None })
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { what, stored, here, .. } = self;
        if self.is_unknown() {
            let reset = crate::util::command_hints::command("reset SINK TOPIC --to stored --reason \"...\"");
            return write!(
                f,
                "{what} unknown: the stored offset belongs to {stored:?}, but the brokers report none now. \
                 If that is permanent, run: {reset}"
            );
        }
        write!(
            f,
            "{what} differs: the stored offset belongs to {stored:?}, but the current one is {here:?}"
        )?;
        if *what == Self::TOPIC_ID {
            f.write_str(" (the topic was deleted and created again)")?;
        } else if *what == Self::CLUSTER {
            f.write_str(
                " (if this topic is a copy of the one that was read, its first records would be written \
                 again; reset each partition to the matching offset in the copy)",
            )?;
        }
        Ok(())
    }
}

/// One partition's step in a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Step {
    /// The partition.
    pub place: TopicPartition,
    /// The fence that makes the row mine.
    pub fence: Fence,
    /// Expected offset and the one left behind.
    pub interval: Interval,
    /// Stored beside the offset.
    pub end: SliceEnd,
}

/// The verdict of a settle on one step, read after the row was shut for the old session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Settled {
    /// Still mine; the offset that stands there, and the fence from now on.
    Mine {
        /// The stored offset.
        offset: i64,
        /// The fence that the settle wrote.
        fence: Fence,
    },
    /// Another owner, or an operator, raised the epoch.
    Fenced,
}

/// A row as the words-from-outside look sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// The partition.
    pub place: TopicPartition,
    /// Its fence.
    pub fence: Fence,
    /// Its stored offset.
    pub offset: i64,
    /// Leader epoch that belongs to the stored offset; none where no record stands before it.
    pub leader_epoch: Option<i32>,
}

/// The offsets at which the partitions of a topic begin when they have no row yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Starts {
    /// The topic.
    pub topic: TopicIdentity,
    /// The policy that `first` was resolved by.
    pub policy: StartPolicy,
    /// By partition number: for the first claim of the topic, resolved by the policy.
    pub first: Vec<i64>,
    /// By partition number: the log start, for partitions beyond the recorded count.
    pub beginning: Vec<i64>,
}

/// Where offsets live. One implementation per database; `Tx` is the transaction that rows and offsets share, so that an author of a sink cannot forget the offset.
///
/// Every call is raced by a timer of the framework: a dropped future means that its session or transaction is dropped with it, and dropping one **must** close
/// the connection, never return it to a pool.
///
/// # Errors
/// A [`Failure`] whose class tells what the framework does. `session_alive` says whether the session can be used again.
#[async_trait]
pub trait Store: Send + Sync + 'static {
    /// A connection between transactions.
    type Session: Send + Sync + 'static;
    /// What identifies a session on the server after its connection was dropped.
    type SessionId: Clone + Send + Sync + fmt::Debug + 'static;
    /// An open transaction; owns its connection.
    type Tx: Send + Sync + 'static;

    /// A new session on a writable server, with a connect timeout of its own.
    async fn connect(&self) -> Result<Self::Session, Failure>;

    /// Looks at the store's own tables before a start: they exist in the version needed, keep their rows through a crash, and may be used. Answers the name
    /// of the offsets table for people.
    ///
    /// # Errors
    /// `Fatal`, naming every object that a person must mend and what helps.
    async fn verify(&self) -> Result<String, Failure>;

    /// Makes this process the one that may claim, where a database takes only one: asked once, before a sink joins its group.
    ///
    /// # Errors
    /// `Fatal`, naming the process that has it.
    async fn take_possession(&self) -> Result<(), Failure> {
        Ok(())
    }

    /// Of a store whose offsets are those of the Kafka group: where the consumer tells it who it is there.
    fn seat(&self) -> Option<seat::Seat> {
        None
    }

    /// Whether records may be written to this [target](crate::Sink::target) from their beginning, for a store that knows so for all of its sinks. Asked
    /// wherever [`holds_rows`](crate::Sink::holds_rows) is.
    ///
    /// # Errors
    /// `Fatal`, with what helps, where they may have been written before.
    async fn may_begin(&self, target: &str) -> Result<(), Failure> {
        let _ = target;
        Ok(())
    }

    /// Identifies a session on the server.
    fn session_id(session: &Self::Session) -> Self::SessionId;

    /// Identifies the session of a transaction on the server.
    fn tx_session_id(tx: &Self::Tx) -> Self::SessionId;

    /// Ends a session on the server whose connection was dropped in mid-statement: the server may not notice before the statement ends, and keeps its
    /// locks. Only if it is still ours; answers whether it was there. Called in the background.
    async fn end_session(&self, id: Self::SessionId) -> Result<bool, Failure>;

    /// The recorded partition count of each topic; none for a topic that was never claimed in this group.
    async fn recorded(&self, topics: &[Arc<str>]) -> Result<Vec<Option<i32>>, Failure>;

    /// Under the topic's row in `oncesink_topics`: at the first claim a row for every partition at `first`; for partitions beyond the recorded count rows
    /// at `beginning`, all at once with the new count. Rows that exist are never touched. Idempotent. A topic that does not exist yet is registered with no
    /// partitions, so that all its partitions begin at their beginning later.
    async fn register(&self, identity: &Identity, starts: &Starts) -> Result<(), Failure>;

    /// Claims rows, in sorted order: locks those that are free (skipping locked ones, reported [`Claim::Busy`]), compares the identity under the lock, raises
    /// epoch and token, commits durably. One answer per wanted partition, in order.
    async fn claim(&self, identity: &Identity, wanted: &[Wanted]) -> Result<Vec<Claim>, Failure>;

    /// Claims one row, waiting for its lock (up to the lock timeout, then [`Claim::Busy`]). With `end_frozen`, a session of our own group that blocks it is
    /// ended; foreign sessions never are.
    async fn claim_waiting(
        &self,
        identity: &Identity,
        wanted: &Wanted,
        end_frozen: bool,
    ) -> Result<Claim, Failure>;

    /// The session, if it can still be used; none when the server has closed it while it rested, which is no error: a new one is opened. Asked before each
    /// transaction, of stores whose servers do so.
    async fn rested(&self, session: Self::Session) -> Option<Self::Session> {
        Some(session)
    }

    /// Begins a transaction with the session's pins and the guard's savepoint, in one trip; `statements` says whose will run in it.
    async fn begin(&self, session: Self::Session, statements: Statements) -> Result<Self::Tx, Failure>;

    /// Moves all offsets in one statement, where mine and at the expected offset; answers which steps matched. Steps are sorted.
    async fn advance(&self, tx: &mut Self::Tx, steps: &[Step]) -> Result<Vec<bool>, Failure>;

    /// Keeps bad records within the transaction that passes over them: an upsert on group, topic, partition and offset, so that one that comes again (after a
    /// reset) raises `attempts` and `last_seen` of its row, takes what is wrong with it now, and is new again. In the order of the batch; never empty.
    ///
    /// # Errors
    /// `SickObject`, naming the table, when it takes fewer than all of them or none: no bad record is passed over that is not kept.
    async fn dead_letters(&self, tx: &mut Self::Tx, letters: &[DeadLetter<'_>]) -> Result<(), Failure>;

    /// How large a dead letter may be to be kept by this transaction; none where there is no limit. A larger one is never given to
    /// [`dead_letters`](Store::dead_letters): waiting would not help it, so that its partition stops before it.
    fn letter_room(&self, _tx: &Self::Tx) -> Option<LetterRoom> {
        None
    }

    /// The event ids of sinks with `dedupe`. Over a store without them such a sink does not start.
    fn seen_ids(&self) -> Option<Box<dyn SeenIds<Self::Tx> + '_>> {
        None
    }

    /// What makes and extends tables for sinks that ask for it.
    fn tables(&self) -> Option<Box<dyn crate::model::tables::Tables + '_>> {
        None
    }

    /// Fails when the transaction is not the one that [`begin`](Store::begin) opened or is aborted: an error swallowed by the connector, or a COMMIT of its own
    /// (`Fatal`). Checks deferred constraints.
    async fn guard(&self, tx: &mut Self::Tx) -> Result<(), Failure>;

    /// Sends COMMIT once. Never resent.
    async fn commit(&self, tx: Self::Tx) -> Result<Self::Session, CommitFailure>;

    /// Rolls back and gives the session back when it is still usable.
    async fn rollback(&self, tx: Self::Tx) -> Option<Self::Session>;

    /// Which of these rows another transaction holds locked now.
    async fn locked(&self, steps: &[Step]) -> Result<Vec<TopicPartition>, Failure>;

    /// Settles a transaction in doubt on a new session: a conditional write that raises epoch and token where mine, then a read. Waits for the old backend and
    /// shuts it out for good. `token` is the new token of all rows; calling again with the same token after a failure is safe. One answer per step, in order.
    async fn settle(&self, steps: &[Step], token: Uuid) -> Result<Vec<Settled>, Failure>;

    /// The present rows of these partitions, without a lock; partitions without a row are left out.
    async fn rows(&self, places: &[TopicPartition]) -> Result<Vec<Row>, Failure>;

    /// Moves an expired offset forward, where mine and still at `from`, with an event row in the same transaction; answers whether it did.
    async fn forward(
        &self,
        place: &TopicPartition,
        fence: Fence,
        from: i64,
        to: i64,
        reason: &str,
    ) -> Result<bool, Failure>;

    /// Records an event: `rewound`, `stopped`, `reset` and their like, with the offsets before and after.
    async fn record(&self, event: &EventRow) -> Result<(), Failure>;

    /// Writes down for people that a partition stopped or runs, where mine. Where it stopped at a bad record, `leader_epoch` is that record's and is stored beside
    /// the offset, so that a person who skips the record leaves behind an offset with its epoch: a log that was cut meanwhile is noticed.
    async fn note_state(
        &self,
        place: &TopicPartition,
        fence: Fence,
        state: &'static str,
        reason: Option<&str>,
        leader_epoch: Option<i32>,
    ) -> Result<(), Failure>;

    /// Why a partition is in the state that its row tells, as [`note_state`](Store::note_state) or a person wrote it. Asked of those that are paused: without this all
    /// pauses are taken for a person's.
    async fn state_reason(&self, place: &TopicPartition) -> Result<Option<String>, Failure> {
        let _ = place;
        Ok(None)
    }

    /// Stores the leader epoch beside an offset that has none, as behind control records. Only where the row is still as it was `seen`. A store without this
    /// cannot tell a log that was cut there, and has grown since, from the one that was read.
    async fn note_epoch(&self, seen: &Row, leader_epoch: i32) -> Result<(), Failure> {
        let _ = (seen, leader_epoch);
        Ok(())
    }

    /// Writes down for readers that topics are complete until the times of these marks: for each that [belongs](Mark::is_of) to the offsets that are committed
    /// now, and [is reached](Mark::is_reached) by them. A reset takes it back. No decision is ever read from it. A store without this tells its readers no time.
    async fn note_complete(&self, marks: &[Mark]) -> Result<(), Failure> {
        let _ = marks;
        Ok(())
    }

    /// Writes down for people that a sink has ended and let go of these partitions, in sorted order: the state `ended`, with why where nobody told it to stop.
    /// Where mine and `running` only: a row that another process claimed meanwhile, and what a person ordered, stay as they are. No decision is ever read from
    /// it. A store without this shows the partitions as running.
    async fn let_go(&self, held: &[(TopicPartition, Fence)], why: Option<&str>) -> Result<(), Failure> {
        let _ = (held, why);
        Ok(())
    }
}

/// How large a dead letter may be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LetterRoom {
    /// Bytes of its key, value and headers together.
    pub bytes: usize,
    /// What sets the limit, and whether it can be raised, for people.
    pub limit: &'static str,
}

/// A line for `oncesink_events`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EventRow {
    /// The partition.
    pub place: TopicPartition,
    /// `rewound`, `stopped`, `skipped`, `reset`, `resumed`.
    pub kind: &'static str,
    /// Offset before.
    pub old_offset: Option<i64>,
    /// Offset after.
    pub new_offset: Option<i64>,
    /// For people.
    pub reason: String,
}
