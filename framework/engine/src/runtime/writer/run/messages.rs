//! The messages that a writer and the supervisor exchange.

use uuid::Uuid;

use crate::clients::kafka::ClaimNumber;
use crate::clients::schemas::AwaitedSchemas;
use crate::model::error::Failure;
use crate::model::record::TopicPartition;
use crate::model::store::Fence;
use crate::runtime::writer::state::WriterReport;

/// A message from the supervisor to a writer.
#[derive(Debug)]
pub(crate) enum WriterInstruction {
    /// Start writing a claimed partition at offset `start`.
    HandOver {
        place: TopicPartition,
        claim: ClaimNumber,
        fence: Fence,
        start: i64,
        /// Whether this process has read the partition from its first offset, or is about to.
        is_from_beginning: bool,
        /// The topic id that the claim has found, if the brokers report ids.
        topic_id: Option<String>,
        /// Whether the partition has failed before, and gets its own transactions until it has committed.
        is_isolated: bool,
        /// Records below this offset have already waited for the rows that their foreign keys refer to.
        foreign_key_waited_until: i64,
        /// Bad records before this offset are saved as dead letters, whatever the policy is.
        dead_letter_until: i64,
    },
    /// Stop writing a partition. With `finish`, a running transaction may complete first.
    Release { place: TopicPartition, claim: ClaimNumber, finish: bool },
    /// Drop the queue and end the thread, without waiting for a running transaction.
    End,
}

/// A message from a writer to the supervisor.
#[derive(Debug)]
pub(crate) enum WriterMessage {
    /// The writer has taken over the partition, and accepts no more records of an earlier claim.
    HandedOver { place: TopicPartition, claim: ClaimNumber },
    /// The writer no longer writes this partition.
    Released { place: TopicPartition, claim: ClaimNumber },
    /// The consumer has reached the end of the partition, which proves that the log extends to the stored
    /// offset. This is sent only if `reports_ends` is set.
    AtEnd { place: TopicPartition, claim: ClaimNumber },
    /// A transaction with this many records was committed. This precedes the release of its partitions, after
    /// which a stopping supervisor reads no more messages.
    Committed { records: usize },
    /// See [`WriterReport`].
    Report(WriterReport),
    /// A readable explanation of why the partition in the next report cannot be written.
    PartitionFailed { place: TopicPartition, reason: String, sql_state: Option<String> },
    /// The writer cannot write anything, because the database is unreachable or rejects it. Holds the reason.
    DatabaseDown(String),
    /// The writer commits again after a database failure.
    DatabaseUp,
    /// Why the writer waits for the schema registry, or `None` when the wait has ended.
    Registry(Option<String>),
    /// The partition is about to stop at a bad record. Holds the missing schemas, if they are the cause.
    AwaitsSchemas { place: TopicPartition, schemas: Option<AwaitedSchemas> },
    /// The writer is about to settle a commit in doubt. It will write this token into its offset rows, and
    /// the supervisor must not mistake that for the claim of another process.
    SettleToken(Uuid),
    /// The sink cannot continue.
    Fatal(Failure),
}
