//! The offset rows and events that a store reads and writes, and the changes that it makes to them.

use super::{Fence, TopicIdentity};
use crate::model::batch::SliceEnd;
use crate::model::position::{Interval, StartPolicy};
use crate::model::record::TopicPartition;

/// The change that a transaction makes to the stored offset of one partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Step {
    /// The partition.
    pub place: TopicPartition,
    /// The fence that the offset row must have.
    pub fence: Fence,
    /// The offset that the row must have, and the offset to store.
    pub interval: Interval,
    /// The leader epoch and timestamp to store with the offset.
    pub end: SliceEnd,
}

/// The result of a settle for one step. It is read after the old session has been fenced out of the row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Settled {
    /// The row is still ours.
    Mine {
        /// The stored offset.
        offset: i64,
        /// The fence that the settle wrote.
        fence: Fence,
    },
    /// Another owner, or an operator, raised the epoch.
    Fenced,
}

/// An offset row as it is read without a lock, for example to detect changes by other processes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// The partition.
    pub place: TopicPartition,
    /// The row's fence.
    pub fence: Fence,
    /// The stored offset.
    pub offset: i64,
    /// The leader epoch of the stored offset. It is `None` if the brokers have not reported one yet.
    pub leader_epoch: Option<i32>,
}

/// The offsets at which the partitions of a topic begin when they have no row yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Starts {
    /// The topic.
    pub topic: TopicIdentity,
    /// The policy from which `first` was resolved.
    pub policy: StartPolicy,
    /// The start offsets for the topic's first claim, indexed by partition number.
    pub first: Vec<i64>,
    /// The log start offsets, indexed by partition number. They apply to partitions beyond the recorded
    /// count.
    pub beginning: Vec<i64>,
}

/// The maximum size of a dead letter that a store can save.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeadLetterLimit {
    /// The maximum total size of the key, the value and the headers.
    pub bytes: usize,
    /// A description of what sets the limit and whether it can be raised, for use in messages.
    pub limit: &'static str,
}

/// An event to insert into `oncesink_events`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EventRow {
    /// The partition.
    pub place: TopicPartition,
    /// The kind of the event, such as `rewound`, `stopped`, `skipped`, `reset` or `resumed`.
    pub kind: &'static str,
    /// The stored offset before the event.
    pub old_offset: Option<i64>,
    /// The stored offset after the event.
    pub new_offset: Option<i64>,
    /// An explanation for operators.
    pub reason: String,
}
