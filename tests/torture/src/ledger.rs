//! Records what the producers wrote, and whether it was committed. The rows are compared with this ledger.
//!
//! Invariant: the outcome of a record is entered when the cluster has confirmed it, not when it was
//! requested.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard};

use crate::run::Direction;

/// One partition's records.
#[derive(Debug, Default, Clone)]
struct Partition {
    /// The sequence number of the next record.
    next: i64,
    /// The sequence numbers of the committed records, by offset.
    committed: BTreeMap<i64, i64>,
    /// The sequence numbers of the records whose transactions were aborted or abandoned.
    aborted: BTreeSet<i64>,
    /// The sequence numbers of the records that were sent a second time, to any partition.
    repeated: BTreeSet<i64>,
    /// The contents of earlier topics with the same name.
    closed: Vec<Generation>,
    /// The first sequence number in the current topic.
    first: i64,
}

/// The contents of a partition between the creation and the deletion of its topic.
#[derive(Debug, Clone)]
pub(crate) struct Generation {
    /// The sequence numbers of all its records, whether they were committed or not.
    pub(crate) numbers: Range<i64>,
    /// The offset up to which the partition was written.
    pub(crate) stored: i64,
    /// The offsets and sequence numbers of the committed records below that offset.
    pub(crate) records: Vec<(i64, i64)>,
}

impl Partition {
    fn generation(&self, stored: i64) -> Generation {
        let records = self.committed.range(..stored).map(|(offset, seq)| (*offset, *seq)).collect();
        Generation { numbers: self.first..self.next, stored, records }
    }
}

/// All partitions of a topic.
#[derive(Debug)]
pub(crate) struct Ledger {
    /// The name of the topic and of its table.
    pub(crate) topic: &'static str,
    pub(crate) direction: Direction,
    partitions: Mutex<Vec<Partition>>,
    write_lock: Mutex<()>,
    is_paused: AtomicBool,
}

impl Ledger {
    pub(crate) fn new(topic: &'static str, partitions: i32, direction: Direction) -> Self {
        Self {
            topic,
            direction,
            partitions: Mutex::new((0..partitions).map(|_| Partition::default()).collect()),
            write_lock: Mutex::new(()),
            is_paused: AtomicBool::new(false),
        }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Partition>> {
        self.partitions.lock().expect("the ledger's lock")
    }

    /// Returns the guard that a producer holds while it writes, or `None` after [`pause`](Self::pause). Only
    /// the producer of the small topic uses it.
    pub(crate) fn write_lock(&self) -> Option<MutexGuard<'_, ()>> {
        let write_lock = self.write_lock.lock().expect("the write lock");
        (!self.is_paused.load(Ordering::SeqCst)).then_some(write_lock)
    }

    /// Prevents new writes, and waits for the current one to finish.
    pub(crate) fn pause(&self) {
        self.is_paused.store(true, Ordering::SeqCst);
        drop(self.write_lock.lock().expect("the write lock"));
    }

    /// Allows writes again.
    pub(crate) fn resume(&self) {
        self.is_paused.store(false, Ordering::SeqCst);
    }

    /// Records that the topic was recreated. Offsets restart at zero, but sequence numbers continue. All
    /// earlier records must have been written.
    pub(crate) fn start_generation(&self) {
        for partition in self.lock().iter_mut() {
            let generation = partition.generation(i64::MAX);
            partition.closed.push(Generation {
                stored: generation.records.last().map_or(0, |(offset, _)| offset + 1),
                ..generation
            });
            partition.committed.clear();
            partition.first = partition.next;
        }
    }

    /// Returns the number of partitions.
    pub(crate) fn partitions(&self) -> i32 {
        self.lock().len() as i32
    }

    /// Sets the new number of partitions.
    pub(crate) fn grow(&self, partitions: i32) {
        self.lock().resize(partitions as usize, Partition::default());
    }

    /// Reserves sequence numbers for new records of a partition.
    pub(crate) fn numbers(&self, partition: i32, count: i64) -> Range<i64> {
        let next = &mut self.lock()[partition as usize].next;
        let first = *next;
        *next += count;
        first..*next
    }

    /// Marks a record as committed.
    pub(crate) fn committed(&self, partition: i32, offset: i64, seq: i64) {
        let before = self.lock()[partition as usize].committed.insert(offset, seq);
        assert_eq!(before, None, "two records at {partition}/{offset}");
    }

    /// Marks a record as aborted.
    pub(crate) fn aborted(&self, partition: i32, seq: i64) {
        self.lock()[partition as usize].aborted.insert(seq);
    }

    /// Marks a record as sent twice.
    pub(crate) fn repeated(&self, partition: i32, seq: i64) {
        self.lock()[partition as usize].repeated.insert(seq);
    }

    /// Returns the sequence numbers of the records that were sent twice.
    pub(crate) fn repeated_of(&self, partition: i32) -> BTreeSet<i64> {
        self.lock()[partition as usize].repeated.clone()
    }

    /// Enters the outcome that the broker's log has for a record. Returns whether its producer received a
    /// different one.
    pub(crate) fn corrected(&self, partition: i32, offset: i64, seq: i64, is_committed: bool) -> bool {
        let partition = &mut self.lock()[partition as usize];
        if is_committed {
            partition.committed.insert(offset, seq);
            partition.aborted.remove(&seq)
        } else {
            partition.aborted.insert(seq);
            partition.committed.remove(&offset).is_some()
        }
    }

    /// Returns the offset after the last committed record of each partition.
    pub(crate) fn ends(&self) -> Vec<i64> {
        let end =
            |partition: &Partition| partition.committed.last_key_value().map_or(0, |(offset, _)| offset + 1);
        self.lock().iter().map(end).collect()
    }

    /// Returns whether this range of offsets contains a committed record.
    pub(crate) fn has(&self, partition: i32, offsets: Range<i64>) -> bool {
        !offsets.is_empty() && self.lock()[partition as usize].committed.range(offsets).next().is_some()
    }

    /// Returns the partition's contents in each topic that had this name. The current topic is cut off at
    /// `stored`.
    pub(crate) fn generations(&self, partition: i32, stored: i64) -> Vec<Generation> {
        let partition = &self.lock()[partition as usize];
        partition.closed.iter().cloned().chain([partition.generation(stored)]).collect()
    }

    /// Returns the sequence numbers of the aborted records.
    pub(crate) fn aborted_of(&self, partition: i32) -> BTreeSet<i64> {
        self.lock()[partition as usize].aborted.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outcome_in_the_log_overrides_the_producers_outcome() {
        let ledger = Ledger::new("orders", 1, Direction::Sink);
        ledger.committed(0, 5, 50);
        ledger.aborted(0, 60);
        assert!(
            !ledger.corrected(0, 5, 50, true) && !ledger.corrected(0, 6, 60, false),
            "the outcomes agree"
        );
        assert!(ledger.corrected(0, 5, 50, false) && ledger.corrected(0, 6, 60, true), "the outcomes differ");
        assert_eq!(ledger.generations(0, 10)[0].records, [(6, 60)]);
        assert_eq!(ledger.aborted_of(0), BTreeSet::from([50]));
    }
}
