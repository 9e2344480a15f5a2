//! Determines which dead letters would undo a newer record if they were replayed, by scanning the records of
//! the log. This module does no I/O.
//!
//! Invariant: a dead letter whose order matters is safe to replay only if its own record was found in the
//! log. Retention, compaction or a recreated topic may have removed it, and then the later records are
//! unknown too. A dead letter with versions is the exception, because it cannot overwrite a higher version.
//! It is compared with the later records that remain. Memory use must not grow with the records that are not
//! dead letters.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{BuildHasher, RandomState};

use super::NotReplayedReason;
use crate::model::preview::Touches;
use crate::model::record::Record;

/// Tracks whether later records supersede the order-dependent dead letters of a partition.
#[derive(Default)]
pub(super) struct ReplayOrder {
    letters: BTreeMap<i64, LetterOrderState>,
    /// The dead letters that may be replayed so far, indexed by the effects that would supersede them.
    watched: HashMap<RecordEffect, BTreeSet<i64>>,
    hasher: RandomState,
}

enum LetterOrderState {
    /// The dead letter's record has not been found yet. The value is the hash of its key and value.
    Expected(u64),
    /// The same for a dead letter with versions, which may be replayed nevertheless.
    Unconfirmed(u64),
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
    WritesVersion(Vec<u8>),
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
        Touches::Versions(versions) => versions.iter().cloned().map(RecordEffect::WritesVersion).collect(),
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
        RecordEffect::WritesVersion(version) => {
            let unknown = key.map(|key| RecordEffect::Unknown(key.to_vec()));
            unknown.into_iter().chain([RecordEffect::WritesVersion(version)]).collect()
        }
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
        if conflicts(touches, letter.key()).is_empty() {
            return;
        }

        let hash = self.hash(letter);
        if matches!(touches, Touches::Versions(_)) {
            self.letters.insert(letter.offset(), LetterOrderState::Unconfirmed(hash));
            self.watch(letter, touches);
        } else {
            self.letters.insert(letter.offset(), LetterOrderState::Expected(hash));
        }
    }

    /// Returns the first offset to read from a log that begins at `log_start`, or `None` if it is not needed.
    pub(super) fn first_from(&self, log_start: i64) -> Option<i64> {
        if self.unconfirmed().next().is_some_and(|offset| offset < log_start) {
            return Some(log_start);
        }
        self.letters.range(log_start..).next().map(|(offset, _)| *offset)
    }

    /// Returns the offsets of the dead letters that may be replayed although their records were not found.
    pub(super) fn unconfirmed(&self) -> impl Iterator<Item = i64> {
        let letters = self.letters.iter();
        letters
            .filter(|(_, state)| matches!(state, LetterOrderState::Unconfirmed(_)))
            .map(|(offset, _)| *offset)
    }

    /// Processes the next record of the log.
    pub(super) fn observe(&mut self, record: &Record<'_>, touches: &Touches, was_applied: bool) {
        let offset = record.offset();
        if was_applied {
            for effect in record_effects(touches, record.key()) {
                let Some(letters) = self.watched.get_mut(&effect) else { continue };
                let earlier = letters.extract_if(..offset, |_| true);
                self.letters.extend(earlier.map(|letter| (letter, LetterOrderState::Superseded(offset))));
            }
        }

        if let Some(LetterOrderState::Expected(hash) | LetterOrderState::Unconfirmed(hash)) =
            self.letters.get(&offset)
            && *hash == self.hash(record)
        {
            self.letters.insert(offset, LetterOrderState::Free);
            self.watch(record, touches);
        }
    }

    /// Starts to look for later records that supersede a dead letter.
    fn watch(&mut self, letter: &Record<'_>, touches: &Touches) {
        for effect in conflicts(touches, letter.key()) {
            self.watched.entry(effect).or_default().insert(letter.offset());
        }
    }

    /// Returns what prevents the replay of a dead letter, according to the records processed so far.
    pub(super) fn obstacle(&self, offset: i64) -> Option<NotReplayedReason> {
        match self.letters.get(&offset)? {
            LetterOrderState::Free | LetterOrderState::Unconfirmed(_) => None,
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
    use crate::Touches::{Everything, Keys, Sums, Unknown, Versions};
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
            (Versions(rows("ab")), Versions(rows("bc")), other, true),
            (Versions(rows("a")), Versions(rows("b")), same, false),
            (Versions(rows("a")), Everything, none, true),
            (Versions(rows("a")), Unknown, same, true),
            (Versions(rows("a")), Unknown, other, false),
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
    fn dead_letter_with_a_version_is_compared_with_the_later_records_that_remain() {
        let log = log(&["k", "k", "k", "k"]);
        let record = |offset| log.record(offset).unwrap();
        let version = Versions(rows("a"));
        let mut order = ReplayOrder::default();
        order.expect(&record(0), &version);
        order.expect(&record(1), &Versions(rows("b")));
        order.expect(&record(3), &version);
        assert_eq!(order.first_from(2), Some(2));

        order.observe(&record(2), &version, true);
        order.observe(&record(3), &version, false);

        let obstacles = [0, 1, 3].map(|offset| order.obstacle(offset));
        assert_eq!(obstacles, [Some(NotReplayedReason::Superseded(2)), None, None]);
        assert_eq!(Vec::from_iter(order.unconfirmed()), [1]);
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
