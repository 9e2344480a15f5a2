//! The inputs and outputs of the writer's state machine: events, effects, and reports to the supervisor.

use crate::clients::kafka::ClaimNumber;
use crate::model::batch::Part;
use crate::model::error::{BadRecord, Class};
use crate::model::record::TopicPartition;
use crate::model::store::{Fence, Settled, Step};
use crate::model::suspicion::SuspectedCause;

/// The state of the transaction at the front of the writer's queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) enum WriterPhase {
    /// There is no transaction, so the next batch may start.
    #[default]
    Idle,
    /// A transaction is running.
    Running,
    /// The writer waits before it retries the transaction.
    BackingOff,
    /// The commit is in doubt, and the stored offsets are being read to resolve it.
    Settling,
    /// The commit is in doubt, and the writer waits before it tries again to resolve it.
    SettleBackingOff,
}

/// An input to the writer's state machine.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum WriterEvent {
    /// A claimed partition starts at its stored offset. This event is handled between two drains.
    HandedOver {
        place: TopicPartition,
        claim: ClaimNumber,
        fence: Fence,
        start: i64,
        is_isolated: bool,
        /// Records below this offset have already waited for the rows that their foreign keys refer to.
        foreign_key_waited_until: i64,
        /// Bad records before this offset are saved as dead letters, whatever the policy is.
        dead_letter_until: i64,
    },
    /// A partition is taken away. With `finish`, a running transaction may complete instead of being
    /// withdrawn.
    Released { place: TopicPartition, claim: ClaimNumber, finish: bool },
    /// The queue delivered an error for this partition, or records are missing.
    Broken { place: TopicPartition, reason: ReadInterruption },
    /// The consumer has had another id for the partition's topic than the claimed one. The records that were
    /// collected since the last batch have been dropped.
    OtherTopicId { place: TopicPartition },
    /// A batch is ready to become the next transaction. This is sent only while the writer is idle.
    BatchClosed { parts: Vec<Part> },
    /// The transaction is committed.
    Committed,
    /// The transaction was rolled back because some offset rows did not match. `matched` has one entry per
    /// part.
    NotMine { matched: Vec<bool> },
    /// The transaction was rolled back because other transactions have locked these offset rows.
    Contended { locked: Vec<TopicPartition> },
    /// The transaction has not begun, because a gap in this partition may hide a delete.
    PurgedGap { place: TopicPartition, reason: String },
    /// The transaction was rolled back or never began, because these records are bad.
    Bad { records: Vec<BadRecord> },
    /// The transaction was rolled back because these records were rejected while it was written. The verdicts
    /// may depend on the records before them. With `may_have_more`, the sink has not looked at the later
    /// records.
    Rejected { records: Vec<BadRecord>, may_have_more: bool },
    /// The transaction was rolled back because these bad records are too large to store as dead letters. The
    /// next transaction uses a new connection.
    DeadLetterTooLarge { records: Vec<BadRecord> },
    /// The transaction was rolled back because an unidentified record is bad. The description applies to that
    /// record once it is found.
    UnidentifiedBadRecord { description: DataErrorDescription },
    /// Rolled back with an error that a record may have caused, although its code does not say so.
    Suspect(SuspectError),
    /// The examination has ended. These records fail alone.
    Examined { findings: Vec<ExaminationFinding> },
    /// Rolled back because another transaction has locked a table or one of its rows.
    LockTimeout,
    /// Custom code has ended the transaction, and its partitions are now stored as stopped.
    StrayCommit,
    /// Rolled back for another reason.
    RolledBack { class: Class },
    /// Rolled back before COMMIT was sent, because a partition was taken away.
    Withdrawn,
    /// COMMIT was sent and its outcome is unknown.
    InDoubt,
    /// The results of resolving a commit in doubt, one for each of its steps.
    Settled { verdicts: Vec<Settled> },
    /// The attempt to resolve a commit in doubt failed.
    SettleFailed,
    /// The back-off is over.
    BackedOff,
}

/// Why a writer stopped accepting the records of a partition. The texts are librdkafka's reasons.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum ReadInterruption {
    /// The broker has no record at our offset. This error may belong to an earlier assignment.
    OutOfRange(String),
    /// The log was truncated, so the leader epoch of our offset no longer matches. `intact` is the offset up
    /// to which the log is unchanged, if that is known.
    Truncated { intact: Option<i64> },
    /// The leader does not know the leader epoch of our offset, although the topic has the same id. It has
    /// usually been replaced without knowing it.
    UnknownEpoch,
    /// The batch that begins at `offset` cannot be decompressed.
    Decompression { offset: i64, reason: String },
    /// A damaged batch or another error.
    Error(String),
    /// The accepted records `from..to` are missing from the batch. This indicates a bug in oncesink.
    Missing { from: i64, to: i64 },
}

/// The server's description of a data error. It becomes a [`BadRecord`] once the record is identified.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct DataErrorDescription {
    pub(crate) reason: crate::model::error::Reason,
    pub(crate) decision: Option<crate::model::decision::Decision>,
    pub(crate) message: String,
    pub(crate) sql_state: Option<String>,
    pub(crate) table: Option<String>,
    pub(crate) column: Option<String>,
}

/// An error that a record may have caused.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct SuspectError {
    pub(crate) suspicion: SuspectedCause,
    /// The error code, which distinguishes one error from another.
    pub(crate) code: String,
    pub(crate) description: DataErrorDescription,
    /// The partition and the offset of the record, if the sink has named it.
    pub(crate) record: Option<(TopicPartition, i64)>,
}

/// A record that failed alone in an examination, with the error that has this code.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct ExaminationFinding {
    pub(crate) place: TopicPartition,
    pub(crate) offset: i64,
    pub(crate) code: String,
    pub(crate) evidence: OtherRecordsEvidence,
}

/// What other records have shown about a record that fails alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum OtherRecordsEvidence {
    /// The same statements accept another record, so this one is the cause.
    OthersPass,
    /// No other record uses the same statements yet.
    NoComparison,
}

/// An action that the state machine asks the writer's loop to carry out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum WriterEffect {
    /// Tell the supervisor that the partition has been taken over, and that no record of an earlier claim is
    /// accepted.
    AcknowledgeHandOver { place: TopicPartition, claim: ClaimNumber },
    /// Tell the supervisor that this writer no longer writes the partition.
    AcknowledgeRelease { place: TopicPartition, claim: ClaimNumber },
    /// Drop the collected records of a partition.
    Discard { place: TopicPartition },
    /// Run a transaction for these parts. With `has_reopened_sink`, they have failed before and the sink has
    /// been opened again since, so one of their records may be the cause.
    Run { parts: Vec<Part>, steps: Vec<Step>, has_reopened_sink: bool },
    /// Find out which records of these parts fail alone, then [`WriterEvent::Examined`]. Nothing is
    /// committed. The records of the `queued` parts can be used for comparison.
    Examine { parts: Vec<Part>, steps: Vec<Step>, queued: Vec<Part> },
    /// Open the sink again on a new connection before the next transaction.
    Reconnect,
    /// Open the sink again on the current connection before the next transaction, because its table
    /// definitions may be outdated.
    ReopenSink,
    /// Abandon the running transaction unless COMMIT has been sent.
    Withdraw,
    /// Wait, then [`WriterEvent::BackedOff`].
    BackOff { attempts: u32 },
    /// Use a new session to find out whether these steps were committed.
    Settle { steps: Vec<Step> },
    /// Report the outcome of a commit that was in doubt.
    Verdict(SettleOutcome),
    /// Send this report to the supervisor.
    Report(WriterReport),
}

/// The outcome of a commit that was in doubt, as the stored offsets show it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SettleOutcome {
    /// The transaction committed, so all its rows are stored.
    Applied,
    /// The transaction did not commit, so its parts are written again.
    NotApplied,
    /// Other owners have claimed all its partitions, and their claims have resolved the commit.
    Fenced,
    /// A stored offset is at neither the start nor the end of its part, or the parts disagree.
    Rewound,
}

impl SettleOutcome {
    /// Returns the label of this outcome in metrics.
    pub(crate) const fn label(self) -> &'static str {
        match self {
            Self::Applied => "applied",
            Self::NotApplied => "not_applied",
            Self::Fenced => "fenced",
            Self::Rewound => "rewound",
        }
    }
}

/// A report from the writer's state machine to the supervisor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum WriterReport {
    /// The stored offset has advanced.
    Stored { place: TopicPartition, claim: ClaimNumber, offset: i64, fence: Fence, records: usize },
    /// Resolving a commit wrote a new fence. Later reads of the offset row must be compared with this one.
    Refenced { place: TopicPartition, claim: ClaimNumber, fence: Fence },
    /// The writer has given up the partition. The supervisor decides what happens next.
    Gone { place: TopicPartition, claim: ClaimNumber, reason: GiveUpReason },
    /// The sink must end.
    Fatal,
}

/// Why a writer gave a partition up.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum GiveUpReason {
    /// The offset row belongs to another owner, or does not have the expected offset.
    NotMine,
    /// Its offset row is locked by another transaction.
    Contended,
    /// Custom code has ended its transaction. The next claim finds the stored stop.
    StrayCommit,
    /// The partition's table is locked, missing or not permitted. Other partitions continue.
    TableFailed,
    /// While resolving a commit, the writer found a stored offset below one that had certainly been
    /// committed.
    Rewound { found: i64 },
    /// While resolving a commit, the writer found a stored offset that fits neither outcome of the
    /// transaction.
    UnexpectedOffset { found: i64 },
    /// The partition stops at a bad record that has this leader epoch. All earlier records are committed.
    Stopped { bad: BadRecord, leader_epoch: Option<i32> },
    /// So many bad records occurred in a row that they indicate an outage. Nothing from this record on is
    /// committed.
    TooManyBadRecords { bad: BadRecord, records: u64 },
    /// A record's foreign key refers to a row that does not exist yet. All earlier records are committed. The
    /// records below `read` share its wait.
    MissingParentRow { bad: BadRecord, read: i64 },
    /// This record, which has this leader epoch, cannot be written now but is not known to be bad. Everything
    /// before it is stored. It is retried until it can be written or an operator skips it.
    Waiting { bad: BadRecord, leader_epoch: Option<i32> },
    /// Kafka may have purged a tombstone from a gap after the stored offset.
    PurgedGap(String),
    /// The consumer may have fetched from another topic of the same name.
    OtherTopicId,
    /// The queue delivered an error, or records are missing.
    Broken(ReadInterruption),
}

/// Whether the writer accepts a record or an end-of-partition offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RecordAcceptance {
    /// It is accepted. A slice that begins with it starts at this offset.
    From(i64),
    /// It is rejected, because it is below the next expected offset. Offsets should never go backwards.
    AlreadyRead,
    /// It is rejected, because the writer does not have the partition or has closed it.
    Unwanted,
}
