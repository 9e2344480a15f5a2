//! Receipts, which say where the records of a Kafka transaction are, and what became of those records.
//!
//! Kafka ends a transaction by writing a commit or abort marker into each of its partitions. Two broker bugs
//! make the markers unreliable. After quick changes of the coordinator, different partitions can receive
//! different markers (KAFKA-21349). A coordinator that finds a partition without a leader writes no marker
//! there at all (KAFKA-20734). No client is informed of either, so the only way to find out is to read the
//! records back.
//!
//! A receipt lists the last offset that its transaction wrote in each output partition. The records are read
//! back after a commit that needed a retry, and when a process starts or takes over. A commit that succeeds
//! at the first attempt needs no additional request.
//!
//! Records without a marker are decided by the next marker of the same producer. After a failure, the next
//! transaction therefore checks whether its partitions still have open records. If they do, it aborts
//! deliberately, which aborts those records too, and its own records are sent again.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::model::record::TopicPartition;
use crate::util::names;

/// How long a read-back waits for records that are neither committed nor aborted. The open transaction of an
/// unrelated producer has the same appearance, and it can last for many minutes.
pub(crate) const OPEN_WAIT: Duration = Duration::from_secs(10);

/// For each partition of a transaction, the offset after the last record that the transaction wrote there.
pub(crate) type TransactionReceipt = BTreeMap<TopicPartition, i64>;

/// The state of a transaction's records in one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RecordCommitState {
    /// A `read_committed` consumer receives them.
    Committed,
    /// Only a `read_uncommitted` consumer receives them.
    Aborted,
    /// They are at or after the last stable offset.
    Open,
    /// They were removed from the log, or we lack permission to read them.
    Unknown,
}

/// The result of reading a receipt back: the end offset and the state of each partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ReceiptCheckResult(pub(super) BTreeMap<TopicPartition, (i64, RecordCommitState)>);

impl ReceiptCheckResult {
    /// Assigns one state to every partition of a receipt.
    pub(crate) fn all(receipt: &TransactionReceipt, state: RecordCommitState) -> Self {
        Self(receipt.iter().map(|(place, end)| (place.clone(), (*end, state))).collect())
    }

    /// Returns the part of the receipt that is in this state.
    pub(crate) fn with(&self, state: RecordCommitState) -> TransactionReceipt {
        let matching = self.0.iter().filter(|(_, (_, found))| *found == state);
        matching.map(|(place, (end, _))| (place.clone(), *end)).collect()
    }

    pub(crate) fn any(&self, state: RecordCommitState) -> bool {
        self.0.values().any(|(_, found)| *found == state)
    }
}

/// Lists the last records of a receipt for a message, as `topic/partition@offset`.
pub(crate) fn last_records(receipt: &TransactionReceipt) -> String {
    names::list(receipt.iter().map(|(place, end)| format!("{place}@{}", end - 1)))
}
