//! Checks at every claim that the records of the last transaction were committed together with its offset.
//!
//! Each offset is stored with the receipt of the transaction that moved it. If all of those records were
//! aborted, the offset moves back. If only some were aborted, no offset is correct, so the partition is
//! paused until an operator chooses between duplicates and a gap. If the records were committed without the
//! offset, the offset moves forward, provided that this process wrote them and still remembers them.

use std::collections::{BTreeMap, HashMap};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::Kafka;
use super::stored::{StoredOffset, StoredOffsets};
use super::topics::from_kafka;
use crate::clients::kafka::monitor::locked;
use crate::clients::kafka::receipt::{
    OPEN_WAIT, ReceiptCheckResult, RecordCommitState, TransactionReceipt, last_records,
};
use crate::model::store::StoredState;
use crate::model::store::halts::PARTIAL_COMMIT;
use crate::util::command_hints::command;
use crate::{Failure, TopicPartition};

/// The room for a receipt in the metadata of an offset. Brokers accept 4,096 characters by default, and the
/// other fields need up to 1,800.
const RECEIPT_CHARACTERS: usize = 2_200;
/// How long one attempt to claim waits for open records. A claim that is busy for longer fences the last
/// writer.
const ATTEMPT_WAIT: Duration = Duration::from_secs(1);

/// A receipt as it is stored with an offset. The names of the fields are stored data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StoredReceipt {
    /// The offset before the transaction.
    pub(super) from: i64,
    /// The offset after the transaction. The receipt is void once a command has moved the offset elsewhere.
    pub(super) to: i64,
    /// The partitions and end offsets of each output topic.
    ends: BTreeMap<String, Vec<(i32, i64)>>,
    /// Whether there was room for every partition.
    complete: bool,
}

impl StoredReceipt {
    pub(super) fn new(from: i64, to: i64, receipt: &TransactionReceipt) -> Self {
        let mut stored = Self { from, to, ends: BTreeMap::new(), complete: true };
        let digits = |number: i64| number.checked_ilog10().unwrap_or(0) as usize + 1;
        let mut characters = 0;
        for (place, end) in receipt {
            let name = if stored.ends.contains_key(&*place.topic) { 0 } else { place.topic.len() + 6 };
            characters += name + digits(place.partition.into()) + digits(*end) + 4;
            if characters > RECEIPT_CHARACTERS {
                stored.complete = false;
                break;
            }
            stored.ends.entry(place.topic.to_string()).or_default().push((place.partition, *end));
        }
        stored
    }

    fn receipt(&self) -> TransactionReceipt {
        let topics = self.ends.iter().flat_map(|(topic, ends)| {
            ends.iter().map(move |(partition, end)| (TopicPartition::new(topic.as_str(), *partition), *end))
        });
        topics.collect()
    }
}

/// What this process remembers about partitions that need a repair.
#[derive(Default)]
pub(super) struct PendingRepairs {
    /// The offsets that transactions tried to write before they were found to be partly committed.
    partial: StoredOffsets,
    /// Since when the claim of a partition has been waiting for open records.
    waiting: HashMap<TopicPartition, Instant>,
}

impl PendingRepairs {
    pub(super) fn add(&mut self, offsets: StoredOffsets) {
        self.partial.extend(offsets);
    }

    /// Returns whether the partition must be claimed again before it is written.
    pub(super) fn is_due(&self, place: &TopicPartition) -> bool {
        self.partial.contains_key(place)
    }

    pub(super) fn claimed(&mut self, place: &TopicPartition) {
        self.partial.remove(place);
        self.waiting.remove(place);
    }

    /// Returns the offset as it would be if Kafka had not aborted it, unless somebody has claimed it since.
    fn completed(&self, place: &TopicPartition, stored: &StoredOffset) -> Option<StoredOffset> {
        let written = self.partial.get(place).filter(|written| written.fence() == stored.fence())?;
        (written.receipt.as_ref()?.from == stored.offset).then(|| written.clone())
    }
}

/// Offsets after their check, and the warnings to log once a claim has stored them.
pub(super) struct CheckedOffsets {
    pub(super) offsets: StoredOffsets,
    pub(super) warnings: HashMap<TopicPartition, String>,
}

impl Kafka {
    /// Reads the receipts of these offsets back. Returns `None` while it is worth waiting for open records.
    pub(super) async fn repaired(&self, found: &StoredOffsets) -> Result<Option<CheckedOffsets>, Failure> {
        let mut repaired = CheckedOffsets { offsets: StoredOffsets::new(), warnings: HashMap::new() };
        // Partitions that were written by one transaction share a receipt.
        let mut read: BTreeMap<TransactionReceipt, ReceiptCheckResult> = BTreeMap::new();

        for (place, found) in found {
            let completed = locked(&self.0.repairs).completed(place, found);
            let mut stored = completed.unwrap_or_else(|| found.clone());
            if let Some(written) = stored.receipt.take().filter(|written| written.to == stored.offset) {
                let receipt = written.receipt();
                let records = match read.get(&receipt) {
                    Some(records) => records.clone(),
                    None => {
                        let reading = self.0.monitor.read_back(&self.0.group, &receipt, ATTEMPT_WAIT);
                        reading.await.map_err(from_kafka)?
                    }
                };
                if records.any(RecordCommitState::Open) && self.waited_for(place) < OPEN_WAIT {
                    return Ok(None);
                }

                let warning = repair(&self.0.sink, place, &mut stored, written, &records);
                let moved_on = (stored.offset > found.offset).then(|| {
                    format!(
                        "Kafka aborted the offset of committed records, so it was moved to {}",
                        stored.offset
                    )
                });
                repaired.warnings.extend(warning.or(moved_on).map(|warning| (place.clone(), warning)));
                read.insert(receipt, records);
            }
            repaired.offsets.insert(place.clone(), stored);
        }

        Ok(Some(repaired))
    }

    fn waited_for(&self, place: &TopicPartition) -> Duration {
        let mut repairs = locked(&self.0.repairs);
        // An entry this old belongs to a claim that was given up.
        repairs.waiting.retain(|_, since| since.elapsed() < 6 * OPEN_WAIT);
        repairs.waiting.entry(place.clone()).or_insert_with(Instant::now).elapsed()
    }
}

/// Changes an offset according to what became of its records. Returns a warning for the log.
fn repair(
    sink: &str,
    place: &TopicPartition,
    stored: &mut StoredOffset,
    written: StoredReceipt,
    records: &ReceiptCheckResult,
) -> Option<String> {
    let StoredReceipt { from, to, complete, .. } = written;
    let copies = format!("the copies of offsets {from} to {}", to - 1);
    let (aborted, open) = (records.with(RecordCommitState::Aborted), records.with(RecordCommitState::Open));

    if complete && aborted == written.receipt() {
        (stored.offset, stored.leader_epoch, stored.record_timestamp) = (from, None, None);
        Some(format!("Kafka committed the offset but aborted {copies}, so they are copied again"))
    } else if !aborted.is_empty() {
        let reset =
            format_args!("reset {sink} {place} --to {from} --expect {to} --write-again --reason \"...\"");
        let reason = format!(
            "{PARTIAL_COMMIT}: {copies} are missing from some output partitions. To copy them again, which \
             duplicates them in the other partitions, stop the sink and run: {}. Resuming accepts the gap. The \
             aborted records end at {}",
            command(reset),
            last_records(&aborted)
        );
        stored.set_state(StoredState::Paused, Some(&reason));
        None
    } else if !open.is_empty() {
        stored.receipt = Some(written);
        Some(format!(
            "{copies} cannot be checked, because a transaction is open at or before {}. They are assumed to be \
             committed. If that transaction stays open, find it with kafka-transactions.sh find-hanging",
            last_records(&open)
        ))
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_receipt_of_many_partitions_fits_into_the_metadata_and_never_moves_the_offset_back() {
        let receipt =
            (0..1_000).map(|partition| (TopicPartition::new("output", partition), 1 << 40)).collect();
        let written = StoredReceipt::new(5, 9, &receipt);
        assert!(serde_json::json!(written).to_string().len() < RECEIPT_CHARACTERS + 100);

        let mut stored = StoredOffset::new(9, 1);
        let records = ReceiptCheckResult::all(&written.receipt(), RecordCommitState::Aborted);
        repair("copy", &TopicPartition::new("input", 0), &mut stored, written, &records);
        assert_eq!((stored.offset, stored.state.as_deref()), (9, Some("paused")));
    }
}
