//! The transactions that a writer has yet to commit, and the ways to split them.

use super::*;

/// A part, with the claim and the fence that entitle this writer to write it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct ClaimedPart {
    pub(super) part: Part,
    pub(super) claim: ClaimNumber,
    pub(super) fence: Fence,
    /// Why the partition leaves the writer after this part, if it does.
    pub(super) leave_reason: Option<GiveUpReason>,
    /// Records below this offset have already waited for the rows that their foreign keys refer to.
    pub(super) foreign_key_waited_until: i64,
    /// Whether the partition was released while the transaction was running.
    pub(super) released: bool,
}

impl ClaimedPart {
    pub(super) fn place(&self) -> &TopicPartition {
        self.part.topic_partition()
    }

    pub(super) fn step(&self) -> Step {
        Step {
            place: self.place().clone(),
            fence: self.fence,
            interval: self.part.interval(),
            end: self.part.end(),
        }
    }
}

/// A transaction that has not committed yet, with its parts and the history of its attempts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct PendingTransaction {
    pub(super) parts: Vec<ClaimedPart>,
    /// The number of its back-offs so far, each of which lengthens the next one.
    pub(super) attempts: u32,
    /// How often its commit was in doubt and turned out not to be applied.
    pub(super) undone: u32,
    pub(super) timeouts: u32,
    /// Whether it has failed, and the sink was opened again to rule out outdated table definitions.
    pub(super) has_reopened_sink: bool,
    /// Whether it was already retried on a new connection because a dead letter was too large.
    pub(super) renewed: bool,
    /// The codes of the suspicious errors that it has failed with.
    pub(super) errors: Vec<String>,
    /// The result of its examination, once there was one.
    pub(super) findings: Option<Vec<ExaminationFinding>>,
}

impl PendingTransaction {
    pub(super) fn new(parts: Vec<ClaimedPart>) -> Self {
        Self { parts, ..Self::default() }
    }

    /// Returns the number of records that it passes over.
    pub(super) fn size(&self) -> usize {
        self.parts.iter().map(|claimed| claimed.part.read()).sum()
    }

    /// Returns how it moves the offset of each of its partitions.
    pub(super) fn steps(&self) -> Vec<Step> {
        self.parts.iter().map(ClaimedPart::step).collect()
    }

    /// Makes one more timeout enough to halve it, by counting the others as if they had occurred.
    pub(super) fn split_at_next_timeout(&mut self) {
        self.timeouts = self.timeouts.max(TIMEOUTS_BEFORE_SPLIT - 1);
    }

    /// Keeps the first `records` records, which must be at least one, and returns the rest if there is any.
    pub(super) fn split_off(&mut self, records: usize) -> Option<Self> {
        let mut room = records;
        let too_large = self.parts.iter().position(|claimed| {
            let fits = claimed.part.read() <= room;
            room -= if fits { claimed.part.read() } else { 0 };
            !fits
        })?;
        let mut rest = self.parts.split_off(too_large);
        if let Some(first) = rest.first_mut()
            && let Some((left, right)) = first.part.split_at(room)
        {
            self.parts.push(ClaimedPart { part: left, leave_reason: None, ..first.clone() });
            first.part = right;
        }
        Some(Self { parts: rest, ..self.clone() })
    }
}

/// Splits a transaction in two: by partition if it has several, and otherwise by record. The left half runs
/// first.
pub(super) fn split(transaction: &PendingTransaction) -> Option<(PendingTransaction, PendingTransaction)> {
    if transaction.parts.len() > 1 {
        let (left, right) = transaction.parts.split_at(transaction.parts.len() / 2);
        let with =
            |parts: &[ClaimedPart]| PendingTransaction { parts: parts.to_vec(), ..transaction.clone() };
        return Some((with(left), with(right)));
    }
    let claimed = transaction.parts.first()?;
    let (left, right) = claimed.part.halves()?;
    // If the partition is to leave, it does so after the right half.
    let left = ClaimedPart { part: left, leave_reason: None, ..claimed.clone() };
    let right = ClaimedPart { part: right, ..claimed.clone() };
    Some((
        PendingTransaction { parts: vec![left], ..transaction.clone() },
        PendingTransaction { parts: vec![right], ..transaction.clone() },
    ))
}
