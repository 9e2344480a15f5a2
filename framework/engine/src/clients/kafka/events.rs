//! The messages between the consumer thread and the supervisor.
//!
//! Both directions preserve order. Every command about partitions is answered by an event that names them.

use std::time::Duration;

use super::{ErrorCode, OversizedResponse};
use crate::model::record::TopicPartition;

/// Identifies one claim of a partition. The supervisor chooses it, and the consumer thread only returns it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ClaimNumber(pub u64);

/// Identifies one period of owning partitions, from [`ConsumerEvent::Assigned`] to [`ConsumerEvent::Revoked`]
/// or [`ConsumerEvent::Lost`]. A [`FetchStart`] names the tenure in which its partition was claimed. If the
/// partition was lost and assigned again in the meantime, the start is rejected, because its offset is stale.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct AssignmentEpoch(pub u64);

/// A message from the consumer thread to the supervisor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConsumerEvent {
    /// The group has assigned partitions to us. The thread has already answered with an empty incremental
    /// assignment, so the claims can take their time.
    Assigned {
        /// The assigned partitions. The list is never empty.
        places: Vec<TopicPartition>,
        /// The tenure that each [`FetchStart`] for these partitions must name.
        tenure: AssignmentEpoch,
    },
    /// We are a member of the group, and our assignment, which may be empty, has not changed.
    Joined,
    /// The group revokes these partitions, of which there is at least one. It waits for a
    /// [`ConsumerCommand::Unassign`] that has `revoke` set and names all of them. Until then, all partitions
    /// of this consumer are paused.
    Revoked(Vec<TopicPartition>),
    /// These partitions are lost. They are already unassigned, so no answer is needed. This is also sent when
    /// a revocation was not answered in time and the thread has answered it.
    Lost(Vec<TopicPartition>),
    /// A [`FetchStart`] was carried out, and fetching has begun.
    Positioned {
        /// The partition.
        place: TopicPartition,
        /// The claim number from the [`FetchStart`].
        claim: ClaimNumber,
    },
    /// A [`FetchStart`] was not carried out. The partition is not fetched, and never falls back to a default
    /// offset.
    Refused {
        /// The partition.
        place: TopicPartition,
        /// The claim number from the [`FetchStart`].
        claim: ClaimNumber,
        /// A readable explanation.
        reason: String,
    },
    /// [`ConsumerCommand::Unassign`] was carried out.
    Unassigned {
        /// The partitions from the command, whether they were assigned or not.
        places: Vec<TopicPartition>,
    },
    /// A record arrived on the consumer's own queue instead of a writer's, because librdkafka lost a queue
    /// forward. Its partition must be read again from a claimed offset.
    Stray {
        /// The partition.
        place: TopicPartition,
        /// The record's offset.
        offset: i64,
    },
    /// A broker's response exceeded our size limit, so some partition is stuck at a batch that is too large.
    /// This is reported at most every 30 s for as long as it lasts.
    Oversized(OversizedResponse),
    /// A broker is unreachable, a topic is not known yet, or access was denied and an operator must fix it.
    /// The client retries by itself and sends no further event. A fatal error is also reported here, before
    /// [`ConsumerEvent::Fatal`].
    Error {
        /// librdkafka's error code.
        code: ErrorCode,
        /// librdkafka's error message.
        reason: String,
    },
    /// The client has failed for good. No revocation follows, and all partitions count as lost. Once the
    /// writers' queues are dropped, the thread ends with [`ConsumerEvent::Stopped`].
    Fatal {
        /// The kind of fatal error.
        kind: FatalErrorKind,
        /// librdkafka's error message.
        reason: String,
    },
    /// The thread has closed the client and ends.
    Stopped {
        /// This is `false` if the deadline passed first. The client is then leaked until the process ends.
        clean: bool,
    },
}

/// The kind of fatal error that ended a Kafka client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FatalErrorKind {
    /// Another member with our `group.instance.id` has replaced us (classic protocol).
    FencedInstanceId,
    /// Another member has our `group.instance.id`, and keeps it until its session ends (KIP-848).
    UnreleasedInstanceId,
    /// Any other error, with librdkafka's name for it.
    Other(String),
}

/// A request to the consumer thread. Commands are carried out in order and within milliseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConsumerCommand {
    /// Fetch these partitions from these offsets. Each is answered by [`ConsumerEvent::Positioned`] or
    /// [`ConsumerEvent::Refused`]. The command is deferred until a pending revocation or offset commit has
    /// been answered.
    Assign(Vec<FetchStart>),
    /// Stop fetching those of the partitions that are assigned. It is answered by
    /// [`ConsumerEvent::Unassigned`].
    ///
    /// librdkafka would take a plain unassign for the answer to a pending revocation, so it is deferred too.
    /// Answer the revocation first.
    Unassign {
        /// The partitions. For a revocation, these must include all that [`ConsumerEvent::Revoked`] named.
        places: Vec<TopicPartition>,
        /// Whether this answers [`ConsumerEvent::Revoked`].
        revoke: bool,
    },
    /// Subscribe to these topics, which must include all earlier ones. The command is deferred during a
    /// rebalance and until we are a member. librdkafka then changes the subscription in place, without
    /// interrupting the assigned partitions.
    ///
    /// With an empty list, even a static member leaves the group. The client must not subscribe again.
    Subscribe(Vec<String>),
    /// Unassign everything, wait until all drain queues are dropped, leave the group and close.
    Stop {
        /// The total time that the shutdown may take.
        deadline: Duration,
    },
}

/// The position from which to fetch a claimed partition, and the writer that receives its records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FetchStart {
    /// The partition.
    pub place: TopicPartition,
    /// The tenure in which it was claimed.
    pub tenure: AssignmentEpoch,
    /// The claim number, which is returned in the resulting event.
    pub claim: ClaimNumber,
    /// The next offset to read. It is absolute and never negative.
    pub offset: i64,
    /// The leader epoch of this offset or a later one, which lets the consumer detect a truncated log. Use
    /// `None` if it is unknown, because an earlier epoch causes a false alarm.
    pub leader_epoch: Option<i32>,
    /// The index of the [`WriterQueueReader`](super::WriterQueueReader) that receives the records.
    pub writer: usize,
}
