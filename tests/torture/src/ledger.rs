//! What producers wrote and what became of it: the truth that the rows are held against.
//!
//! Invariant: a record's fate is written down when the cluster has told it, never when it was only asked for.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard};

use crate::run::Direction;

/// One partition's records.
#[derive(Debug, Default, Clone)]
struct Partition {
    /// Number of the next record to be made.
    next: i64,
    /// Numbers of the records that count, by their offsets.
    committed: BTreeMap<i64, i64>,
    /// Numbers of records of transactions that were aborted, or left behind.
    aborted: BTreeSet<i64>,
    /// Numbers of records that were sent once more, to whichever partition.
    repeated: BTreeSet<i64>,
    /// What the topics before held that had this name, and the first number of the present one.
    closed: Vec<Chapter>,
    first: i64,
}

/// The life of a topic from its creation to its deletion, of one partition.
#[derive(Debug, Clone)]
pub(crate) struct Chapter {
    /// Of its records, whatever became of them.
    pub(crate) numbers: Range<i64>,
    /// Up to where it was written.
    pub(crate) stored: i64,
    /// Offsets and numbers of what counts below that.
    pub(crate) records: Vec<(i64, i64)>,
}

impl Partition {
    fn chapter(&self, stored: i64) -> Chapter {
        let records = self.committed.range(..stored).map(|(offset, seq)| (*offset, *seq)).collect();
        Chapter { numbers: self.first..self.next, stored, records }
    }
}

/// All partitions of a topic.
#[derive(Debug)]
pub(crate) struct Ledger {
    /// The topic, and the table that has its name.
    pub(crate) topic: &'static str,
    pub(crate) direction: Direction,
    partitions: Mutex<Vec<Partition>>,
    pen: Mutex<()>,
    held: AtomicBool,
}

impl Ledger {
    pub(crate) fn new(topic: &'static str, partitions: i32, direction: Direction) -> Self {
        Self {
            topic,
            direction,
            partitions: Mutex::new((0..partitions).map(|_| Partition::default()).collect()),
            pen: Mutex::new(()),
            held: AtomicBool::new(false),
        }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Partition>> {
        self.partitions.lock().expect("the ledger's lock")
    }

    /// For whoever writes to the topic, while he does; none while [`hold`](Self::hold) is in force. Only the producers of the small topic ask for it.
    pub(crate) fn pen(&self) -> Option<MutexGuard<'_, ()>> {
        let pen = self.pen.lock().expect("the pen");
        (!self.held.load(Ordering::SeqCst)).then_some(pen)
    }

    /// Nobody begins to write any more, and nobody writes when this returns.
    pub(crate) fn hold(&self) {
        self.held.store(true, Ordering::SeqCst);
        drop(self.pen.lock().expect("the pen"));
    }

    /// Ends that.
    pub(crate) fn release(&self) {
        self.held.store(false, Ordering::SeqCst);
    }

    /// The topic is deleted and made again: offsets begin anew, numbers go on. All of it must have been written.
    pub(crate) fn begin_again(&self) {
        for partition in self.lock().iter_mut() {
            let chapter = partition.chapter(i64::MAX);
            partition.closed.push(Chapter {
                stored: chapter.records.last().map_or(0, |(offset, _)| offset + 1),
                ..chapter
            });
            partition.committed.clear();
            partition.first = partition.next;
        }
    }

    /// How many partitions there are.
    pub(crate) fn partitions(&self) -> i32 {
        self.lock().len() as i32
    }

    /// The topic has so many partitions now.
    pub(crate) fn grow(&self, partitions: i32) {
        self.lock().resize(partitions as usize, Partition::default());
    }

    /// Numbers for new records of a partition, which nobody else gets.
    pub(crate) fn numbers(&self, partition: i32, count: i64) -> Range<i64> {
        let next = &mut self.lock()[partition as usize].next;
        let first = *next;
        *next += count;
        first..*next
    }

    /// A record that counts.
    pub(crate) fn committed(&self, partition: i32, offset: i64, seq: i64) {
        let before = self.lock()[partition as usize].committed.insert(offset, seq);
        assert_eq!(before, None, "two records at {partition}/{offset}");
    }

    /// One that never will.
    pub(crate) fn aborted(&self, partition: i32, seq: i64) {
        self.lock()[partition as usize].aborted.insert(seq);
    }

    /// One that is sent once more.
    pub(crate) fn repeated(&self, partition: i32, seq: i64) {
        self.lock()[partition as usize].repeated.insert(seq);
    }

    /// Numbers of those.
    pub(crate) fn repeated_of(&self, partition: i32) -> BTreeSet<i64> {
        self.lock()[partition as usize].repeated.clone()
    }

    /// What the partition's log says of a record of a transaction; gives whether its producer was told otherwise.
    pub(crate) fn corrected(&self, partition: i32, offset: i64, seq: i64, counts: bool) -> bool {
        let partition = &mut self.lock()[partition as usize];
        if counts {
            partition.committed.insert(offset, seq);
            partition.aborted.remove(&seq)
        } else {
            partition.aborted.insert(seq);
            partition.committed.remove(&offset).is_some()
        }
    }

    /// Offset behind the last record that counts, of each partition.
    pub(crate) fn ends(&self) -> Vec<i64> {
        let end =
            |partition: &Partition| partition.committed.last_key_value().map_or(0, |(offset, _)| offset + 1);
        self.lock().iter().map(end).collect()
    }

    /// Whether a record that counts lies in these offsets.
    pub(crate) fn has(&self, partition: i32, offsets: Range<i64>) -> bool {
        !offsets.is_empty() && self.lock()[partition as usize].committed.range(offsets).next().is_some()
    }

    /// All that the topics of this name held in a partition; the present one below an offset.
    pub(crate) fn chapters(&self, partition: i32, stored: i64) -> Vec<Chapter> {
        let partition = &self.lock()[partition as usize];
        partition.closed.iter().cloned().chain([partition.chapter(stored)]).collect()
    }

    /// Numbers of what was aborted.
    pub(crate) fn aborted_of(&self, partition: i32) -> BTreeSet<i64> {
        self.lock()[partition as usize].aborted.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_has_the_last_word_on_a_transaction() {
        let ledger = Ledger::new("orders", 1, Direction::Sink);
        ledger.committed(0, 5, 50);
        ledger.aborted(0, 60);
        assert!(!ledger.corrected(0, 5, 50, true) && !ledger.corrected(0, 6, 60, false), "as it was told");
        assert!(ledger.corrected(0, 5, 50, false) && ledger.corrected(0, 6, 60, true), "told otherwise");
        assert_eq!(ledger.chapters(0, 10)[0].records, [(6, 60)]);
        assert_eq!(ledger.aborted_of(0), BTreeSet::from([50]));
    }
}
