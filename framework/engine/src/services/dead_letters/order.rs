//! Determines which dead letters would undo a newer record if they were replayed, by scanning the records of
//! the log. This module does no I/O.
//!
//! Invariant: a dead letter whose order matters is safe to replay only if its own record was found in the
//! log. Retention, compaction or a recreated topic may have removed it, and then the later records are
//! unknown too. Memory use must not grow with the records that are not dead letters.

use std::collections::{BTreeMap, HashMap};
use std::hash::{BuildHasher, RandomState};

use super::NotReplayedReason;
use crate::model::preview::Touches;
use crate::model::record::Record;

/// Tracks whether later records supersede the order-dependent dead letters of a partition.
#[derive(Default)]
pub(super) struct ReplayOrder {
    letters: BTreeMap<i64, LetterOrderState>,
    /// The dead letters whose records were found, indexed by the effects that would supersede them.
    watched: HashMap<RecordEffect, Vec<i64>>,
    hasher: RandomState,
}

enum LetterOrderState {
    /// The dead letter's record has not been found yet. The value is the hash of its key and value.
    Expected(u64),
    Free,
    Superseded(i64),
}

/// An effect that a record has on the target, as far as it matters for the order of a replay.
#[derive(PartialEq, Eq, Hash)]
enum RecordEffect {
    Anything,
    Everything,
    Overwrites(Vec<u8>),
    Adds(Vec<u8>),
    /// A change to known rows by a record with this Kafka key.
    Known(Vec<u8>),
    /// A change to unknown rows by a record with this Kafka key.
    Unknown(Vec<u8>),
}

fn record_effects(touches: &Touches, key: Option<&[u8]>) -> Vec<RecordEffect> {
    let key = key.map(<[u8]>::to_vec);
    let mut record_effects: Vec<RecordEffect> = match touches {
        Touches::Keys(rows) | Touches::Sums(rows) if rows.is_empty() => Vec::new(),
        Touches::Keys(rows) => {
            rows.iter().cloned().map(RecordEffect::Overwrites).chain(key.map(RecordEffect::Known)).collect()
        }
        Touches::Sums(rows) => {
            rows.iter().cloned().map(RecordEffect::Adds).chain(key.map(RecordEffect::Known)).collect()
        }
        Touches::Everything => vec![RecordEffect::Everything],
        Touches::Unknown => key.map(RecordEffect::Unknown).into_iter().collect(),
    };
    record_effects.push(RecordEffect::Anything);
    record_effects
}

/// Returns the effects after which this record must not be written.
fn conflicts(touches: &Touches, key: Option<&[u8]>) -> Vec<RecordEffect> {
    let of = |effect| match effect {
        RecordEffect::Anything => Vec::new(),
        // A truncate would undo even a record that only inserted a row.
        RecordEffect::Everything => vec![RecordEffect::Anything],
        RecordEffect::Overwrites(row) => vec![RecordEffect::Overwrites(row.clone()), RecordEffect::Adds(row)],
        RecordEffect::Adds(row) => vec![RecordEffect::Overwrites(row)],
        RecordEffect::Known(key) => vec![RecordEffect::Unknown(key)],
        RecordEffect::Unknown(key) => vec![RecordEffect::Unknown(key.clone()), RecordEffect::Known(key)],
    };
    let mut conflicts: Vec<RecordEffect> = record_effects(touches, key).into_iter().flat_map(of).collect();
    if !conflicts.is_empty() {
        conflicts.push(RecordEffect::Everything);
    }
    conflicts
}

impl ReplayOrder {
    /// Starts to track a dead letter, if its order matters.
    pub(super) fn expect(&mut self, letter: &Record<'_>, touches: &Touches) {
        if !conflicts(touches, letter.key()).is_empty() {
            self.letters.insert(letter.offset(), LetterOrderState::Expected(self.hash(letter)));
        }
    }

    /// Returns the offset of the first tracked dead letter at or after this offset.
    pub(super) fn first_from(&self, offset: i64) -> Option<i64> {
        self.letters.range(offset..).next().map(|(offset, _)| *offset)
    }

    /// Processes the next record of the log.
    pub(super) fn observe(&mut self, record: &Record<'_>, touches: &Touches, was_applied: bool) {
        let offset = record.offset();
        if was_applied {
            for effect in record_effects(touches, record.key()) {
                let letters = self.watched.remove(&effect).into_iter().flatten();
                self.letters.extend(letters.map(|letter| (letter, LetterOrderState::Superseded(offset))));
            }
        }
        if matches!(self.letters.get(&offset), Some(LetterOrderState::Expected(hash)) if *hash == self.hash(record))
        {
            self.letters.insert(offset, LetterOrderState::Free);
            for effect in conflicts(touches, record.key()) {
                self.watched.entry(effect).or_default().push(offset);
            }
        }
    }

    /// Returns what prevents the replay of a dead letter, according to the records processed so far.
    pub(super) fn obstacle(&self, offset: i64) -> Option<NotReplayedReason> {
        match self.letters.get(&offset)? {
            LetterOrderState::Free => None,
            LetterOrderState::Expected(_) => Some(NotReplayedReason::LogGone),
            LetterOrderState::Superseded(by) => Some(NotReplayedReason::Superseded(*by)),
        }
    }

    fn hash(&self, record: &Record<'_>) -> u64 {
        self.hasher.hash_one((record.key(), record.value()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Touches::{Everything, Keys, Sums, Unknown};
    use crate::{Slice, SliceBuilder, TopicPartition};

    fn log(keys: &[&str]) -> Slice {
        let mut slice = SliceBuilder::new(TopicPartition::new("t", 0), 0);
        for (offset, key) in (0..).zip(keys) {
            slice.push(offset, None, None, Some(key.as_bytes()).filter(|key| !key.is_empty()), None, []);
        }
        slice.build()
    }

    fn rows(names: &str) -> Vec<Vec<u8>> {
        names.bytes().map(|name| vec![name]).collect()
    }

    #[test]
    fn dead_letter_is_superseded_by_later_changes_to_its_rows() {
        let (same, other, none) = (["k", "k"], ["k", "l"], ["", ""]);
        for (letter, later, keys, superseded) in [
            (Keys(rows("ab")), Keys(rows("bc")), other, true),
            (Keys(rows("a")), Keys(rows("b")), same, false),
            (Keys(rows("a")), Sums(rows("a")), none, true),
            (Sums(rows("a")), Keys(rows("a")), none, true),
            (Sums(rows("a")), Sums(rows("a")), same, false),
            (Sums(rows("a")), Everything, none, true),
            (Everything, Keys(rows("")), none, true),
            (Keys(rows("")), Unknown, same, false),
            (Keys(rows("a")), Unknown, same, true),
            (Keys(rows("a")), Unknown, other, false),
            (Unknown, Sums(rows("a")), same, true),
            (Unknown, Keys(rows("")), same, false),
            (Unknown, Unknown, same, true),
            (Unknown, Unknown, other, false),
            (Unknown, Unknown, none, false),
        ] {
            for was_applied in [true, false] {
                let (log, mut order) = (log(&keys), ReplayOrder::default());
                order.expect(&log.record(0).unwrap(), &letter);
                order.observe(&log.record(0).unwrap(), &letter, false);
                order.observe(&log.record(1).unwrap(), &later, was_applied);
                let expected = (superseded && was_applied).then_some(NotReplayedReason::Superseded(1));
                assert_eq!(order.obstacle(0), expected, "{letter:?} before {later:?}, {keys:?}");
            }
        }
    }

    #[test]
    fn dead_letter_needs_its_record_in_the_log_only_if_order_matters() {
        let (kept, mut order) = (log(&["k", "k"]), ReplayOrder::default());
        order.expect(&kept.record(0).unwrap(), &Keys(Vec::new()));
        order.expect(&kept.record(1).unwrap(), &Unknown);
        assert_eq!(order.first_from(0), Some(1));
        order.observe(&log(&["k", "another"]).record(1).unwrap(), &Unknown, false);
        assert_eq!([order.obstacle(0), order.obstacle(1)], [None, Some(NotReplayedReason::LogGone)]);
    }
}
