//! Determines which dead letters would undo a newer record if they were replayed, by scanning the records of
//! the log. This module does no I/O.
//!
//! Invariants: a dead letter is judged by the content that would be written, which an operator may have
//! corrected. A later record whose rows are unknown never counts as a change of another row, unless the Kafka
//! keys of both records stand for their rows. Memory use must not grow with the records that are not dead
//! letters.
//!
//! A dead letter whose order matters is safe to replay only if its own record was found in the log. Retention,
//! compaction or a recreated topic may have removed it, and then some later records may be missing too. Those
//! that remain still supersede it. A dead letter with versions does not need its record, because it cannot
//! overwrite a higher version.
//!
//! Effects are kept as hashes, so that memory does not depend on the keys. A collision can only hold a dead
//! letter back.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;

use super::NotReplayedReason;
use super::passes::Written;
use crate::model::preview::{OrderedVersion, Touches};
use crate::model::record::Record;

/// The version that a record writes to a row, if the target keeps the highest one.
type Version = Option<Arc<dyn OrderedVersion>>;

/// The key is the hash of an effect, and the offset of a dead letter that it would supersede.
type WatchedLetters = BTreeMap<(u64, i64), Version>;

/// Tracks whether later records supersede the order-dependent dead letters of a partition.
#[derive(Default)]
pub(super) struct ReplayOrder {
    /// The dead letters whose order matters.
    letters: BTreeMap<i64, TrackedLetter>,
    /// The dead letters that may be replayed so far, indexed by the effects that would supersede them.
    watched: WatchedLetters,
    /// A copy of `watched` for the records that a reset jumped over, so that they do not hide a written one.
    /// It is made when the first of those is seen.
    watched_in_jumps: Option<WatchedLetters>,
    /// The hashes of the key and of the value with which each dead letter was judged.
    contents: HashMap<i64, [u64; 2]>,
    /// The dead letters that were saved before a reset that may have moved the partition to another log.
    of_earlier_log: HashSet<i64>,
    /// Whether the operator wants every dead letter written that is not known to be superseded.
    accepts_doubt: bool,
    hasher: RandomState,
}

struct TrackedLetter {
    timestamp: Option<i64>,
    has_versions: bool,
    is_in_log: bool,
    obstacle: Option<NotReplayedReason>,
}

/// An effect that a record has on the target, as far as it matters for the order of a replay.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum RecordEffect {
    Anything,
    Everything,
    Overwrites(Vec<u8>),
    Adds(Vec<u8>),
    WritesVersion(Vec<u8>),
    /// A change to known rows by a record with this Kafka key.
    Known(Vec<u8>),
    /// A change to unknown rows by a record with this Kafka key.
    Unknown(Vec<u8>),
    /// A change to unknown rows by a record with any Kafka key.
    UnknownWithAnyKey,
    /// A change that may concern any row.
    AnyRow,
    /// Any record at all, as it concerns a dead letter whose own rows are unknown.
    AnyWrite,
    /// A record that compaction may have removed.
    MissingRecord,
}

impl RecordEffect {
    /// Returns whether a record with this effect is known to concern the dead letters that conflict with it.
    pub(super) fn is_certain(&self) -> bool {
        !matches!(self, Self::AnyRow | Self::UnknownWithAnyKey | Self::AnyWrite | Self::MissingRecord)
    }
}

pub(super) fn record_effects(touches: &Touches, key: Option<&[u8]>) -> Vec<(RecordEffect, Version)> {
    use RecordEffect::{Adds, AnyRow, Known, Overwrites, Unknown, UnknownWithAnyKey, WritesVersion};

    let of_any_record = [(RecordEffect::Anything, None), (RecordEffect::AnyWrite, None)];
    let key = key.map(<[u8]>::to_vec);
    let effects: Vec<RecordEffect> = match touches {
        Touches::Keys(rows) | Touches::Sums(rows) if rows.is_empty() => Vec::new(),
        Touches::Keys(rows) => rows.iter().cloned().map(Overwrites).chain(key.map(Known)).collect(),
        Touches::Sums(rows) => rows.iter().cloned().map(Adds).chain(key.map(Known)).collect(),
        Touches::Mixed { overwritten, added_to, has_unknown } => {
            let rows = overwritten.iter().cloned().map(Overwrites).chain(added_to.iter().cloned().map(Adds));
            rows.chain(key.map(if *has_unknown { Unknown } else { Known })).collect()
        }
        Touches::Unreadable(Some(rows)) => {
            rows.iter().cloned().map(Overwrites).chain(key.map(Unknown)).collect()
        }
        Touches::Versions(versions) => versions.iter().cloned().map(WritesVersion).collect(),
        Touches::OrderedVersions(rows) => {
            let effects =
                rows.iter().map(|(row, version)| (Overwrites(row.clone()), Some(Arc::clone(version))));
            return effects.chain(of_any_record).collect();
        }
        Touches::Everything => vec![RecordEffect::Everything],
        Touches::Unknown => key.map_or_else(|| vec![AnyRow], |key| vec![Unknown(key), UnknownWithAnyKey]),
        Touches::Unreadable(None) => key.map(Unknown).into_iter().chain([AnyRow]).collect(),
    };
    effects.into_iter().map(|effect| (effect, None)).chain(of_any_record).collect()
}

/// Returns the effects after which this record must not be written, unless they have a lower version.
pub(super) fn conflicts(touches: &Touches, key: Option<&[u8]>) -> Vec<(RecordEffect, Version)> {
    use RecordEffect::{Adds, AnyRow, Anything, Everything, Known, Overwrites, Unknown, WritesVersion};

    let unknown = || key.map_or(RecordEffect::UnknownWithAnyKey, |key| Unknown(key.to_vec()));
    let mut conflicts = Vec::new();
    if key.is_none() && matches!(touches, Touches::Unknown | Touches::Mixed { has_unknown: true, .. }) {
        conflicts.push((RecordEffect::AnyWrite, None));
    }

    for (effect, version) in record_effects(touches, key) {
        let effects = match effect {
            Anything | AnyRow | Known(_) | RecordEffect::UnknownWithAnyKey => Vec::new(),
            RecordEffect::AnyWrite | RecordEffect::MissingRecord => Vec::new(),
            // A truncate would undo even a record that only inserted a row.
            Everything => vec![Anything],
            Overwrites(row) => vec![Overwrites(row.clone()), Adds(row), unknown(), AnyRow, Everything],
            Adds(row) => vec![Overwrites(row), unknown(), AnyRow, Everything],
            WritesVersion(item) => vec![WritesVersion(item), unknown(), AnyRow, Everything],
            Unknown(key) => vec![Unknown(key.clone()), Known(key), Everything],
        };
        conflicts.extend(effects.into_iter().map(|effect| (effect, version.clone())));
    }
    conflicts
}

impl ReplayOrder {
    pub(super) fn new(of_earlier_log: HashSet<i64>, accepts_doubt: bool) -> Self {
        Self { of_earlier_log, accepts_doubt, ..Self::default() }
    }

    /// Starts to track a dead letter.
    pub(super) fn expect(&mut self, letter: &Record<'_>, touches: &Touches) {
        // The write is going to report why the record is still bad, which is the first thing to fix.
        if matches!(touches, Touches::Unreadable(_)) {
            return;
        }

        let offset = letter.offset();
        self.contents.insert(offset, self.hashes(letter));

        let conflicts = conflicts(touches, letter.key());
        if conflicts.is_empty() {
            return;
        }

        let has_versions = matches!(touches, Touches::Versions(_) | Touches::OrderedVersions(_));
        let timestamp = letter.timestamp();
        self.letters
            .insert(offset, TrackedLetter { timestamp, has_versions, is_in_log: false, obstacle: None });
        for (effect, version) in conflicts {
            self.watched.insert((self.hasher.hash_one(effect), offset), version);
        }
    }

    /// Notes that compaction can remove a later record of a dead letter's row, and keep the dead letter's
    /// own.
    pub(super) fn expect_whole_log(&mut self, offset: i64) {
        if self.letters.get(&offset).is_some_and(|letter| !letter.has_versions) {
            self.watched.insert((self.hasher.hash_one(RecordEffect::MissingRecord), offset), None);
        }
    }

    /// Notes that the log lacks an offset at which a record may have been written.
    pub(super) fn note_missing(&mut self, missing: i64) {
        let effect = self.hasher.hash_one(RecordEffect::MissingRecord);
        for ((_, offset), _) in self.watched.extract_if((effect, 0)..(effect, missing), |_, _| true) {
            if let Some(letter) = self.letters.get_mut(&offset) {
                letter.obstacle.get_or_insert(NotReplayedReason::MaybeCompacted(missing));
            }
        }
    }

    /// Returns whether a dead letter could be written with a content that was not judged.
    pub(super) fn has_changed(&self, letter: &Record<'_>, touches: &Touches) -> bool {
        !matches!(touches, Touches::Unreadable(_))
            && self.contents.get(&letter.offset()) != Some(&self.hashes(letter))
    }

    /// Allows the dead letters before this offset to be forgotten, so that their memory is free for the
    /// report.
    pub(super) fn forget_before(&mut self, offset: i64) {
        // Each removal visits all entries, so it waits for a quarter of them.
        if self.letters.range(..offset).count() * 4 < self.letters.len() {
            return;
        }

        self.letters = self.letters.split_off(&offset);
        for watched in [&mut self.watched].into_iter().chain(&mut self.watched_in_jumps) {
            watched.retain(|(_, letter), _| *letter >= offset);
        }
    }

    /// Returns the offset of the first dead letter whose order matters.
    pub(super) fn first_offset(&self) -> Option<i64> {
        self.letters.keys().next().copied()
    }

    /// Returns the offsets of the dead letters that may be replayed although their records were not found.
    pub(super) fn unconfirmed(&self) -> impl Iterator<Item = i64> {
        let letters = self.letters.iter();
        letters
            .filter(|(_, letter)| letter.has_versions && !letter.is_in_log && letter.obstacle.is_none())
            .map(|(offset, _)| *offset)
    }

    /// Notes that the log has this record, which may be that of a dead letter.
    pub(super) fn note_in_log(&mut self, record: &Record<'_>) {
        let offset = record.offset();
        let Some(judged) = self.contents.get(&offset) else { return };
        let found = self.hashes(record);
        let Some(letter) = self.letters.get_mut(&offset) else { return };

        // The timestamp identifies a corrected record. In a copy of the log, however, a neighbour with the
        // same timestamp may have moved to this offset.
        let has_same_time = letter.timestamp.is_some() && letter.timestamp == record.timestamp();
        let has_same_key = record.key().is_some() && found[0] == judged[0];
        letter.is_in_log =
            found == *judged || (has_same_time && (has_same_key || !self.of_earlier_log.contains(&offset)));
    }

    /// Notes what a record has done to the target. Records may be passed in any order.
    pub(super) fn note_record(&mut self, record: &Record<'_>, touches: &Touches, written: Written) {
        // Whoever wrote the records that a reset jumped over cannot have written one that the sink rejects.
        let is_rejected = written == Written::Maybe && matches!(touches, Touches::Unreadable(_));
        if written == Written::No || is_rejected {
            return;
        }

        let watched = if written == Written::Maybe {
            self.watched_in_jumps.get_or_insert_with(|| self.watched.clone())
        } else {
            &mut self.watched
        };

        let by = record.offset();
        for (effect, later) in record_effects(touches, record.key()) {
            let is_outdated = |_: &(u64, i64), version: &mut Version| match (&later, version) {
                (Some(later), Some(version)) => !later.as_ref().is_below(&**version),
                _ => true,
            };
            let is_certain = written == Written::Yes && effect.is_certain();

            let effect = self.hasher.hash_one(effect);
            for ((_, offset), _) in watched.extract_if((effect, 0)..(effect, by), is_outdated) {
                let Some(letter) = self.letters.get_mut(&offset) else { continue };
                if is_certain {
                    letter.obstacle = Some(NotReplayedReason::Superseded(by));
                } else {
                    letter.obstacle.get_or_insert(NotReplayedReason::MaybeSuperseded(by));
                }
            }
        }
    }

    /// Returns what prevents the replay of a dead letter, according to the records processed so far.
    pub(super) fn obstacle(&self, offset: i64) -> Option<NotReplayedReason> {
        let letter = self.letters.get(&offset)?;
        let is_gone = !letter.is_in_log && !letter.has_versions;
        // In another log, a higher offset does not prove that a record is newer.
        let is_comparable = !is_gone || !self.of_earlier_log.contains(&offset);

        match &letter.obstacle {
            Some(NotReplayedReason::Superseded(_)) if is_comparable => letter.obstacle.clone(),
            _ if self.accepts_doubt => None,
            _ if is_gone => Some(NotReplayedReason::LogGone),
            doubt => doubt.clone(),
        }
    }

    fn hashes(&self, record: &Record<'_>) -> [u64; 2] {
        [record.key(), record.value()].map(|bytes| self.hasher.hash_one(bytes))
    }
}

#[cfg(test)]
mod tests {
    use super::NotReplayedReason::{LogGone, MaybeSuperseded, Superseded};
    use super::*;
    use crate::Touches::{Everything, Keys, Sums, Unknown, Unreadable, Versions};
    use crate::{Slice, SliceBuilder, TopicPartition};

    fn log(keys: &[&str]) -> Slice {
        let mut slice = SliceBuilder::new(TopicPartition::new("t", 0), 0);
        for (offset, key) in (0..).zip(keys) {
            slice.push(offset, None, None, Some(key.as_bytes()).filter(|key| !key.is_empty()), None, []);
        }
        slice.build()
    }

    fn single(timestamp: Option<i64>, key: Option<&str>, value: &str) -> Slice {
        let mut slice = SliceBuilder::new(TopicPartition::new("t", 0), 0);
        slice.push(0, timestamp, None, key.map(str::as_bytes), Some(value.as_bytes()), []);
        slice.build()
    }

    fn rows(names: &str) -> Vec<Vec<u8>> {
        names.bytes().map(|name| vec![name]).collect()
    }

    fn with_unknown(names: &str) -> Touches {
        Touches::of_rows(rows(names), Vec::new(), true)
    }

    fn mixed(overwritten: &str, added_to: &str) -> Touches {
        Touches::of_rows(rows(overwritten), rows(added_to), false)
    }

    fn version(row: u8, version: i64) -> Touches {
        Touches::OrderedVersions(vec![(vec![row], Arc::new(version))])
    }

    #[test]
    fn dead_letter_is_superseded_by_later_changes_to_its_rows() {
        let (same, other, none) = (["k", "k"], ["k", "l"], ["", ""]);
        let (yes, maybe, no) = (&Some(Superseded(1)), &Some(MaybeSuperseded(1)), &None);
        for (letter, later, keys, expected) in [
            (Keys(rows("ab")), Keys(rows("bc")), other, yes),
            (Keys(rows("a")), Keys(rows("b")), same, no),
            (Keys(rows("a")), Sums(rows("a")), none, yes),
            (Sums(rows("a")), Keys(rows("a")), none, yes),
            (Sums(rows("a")), Sums(rows("a")), same, no),
            (mixed("a", "t"), mixed("b", "t"), same, no),
            (mixed("a", "t"), mixed("a", "u"), other, yes),
            (mixed("a", "t"), Keys(rows("t")), other, yes),
            (mixed("a", "t"), Sums(rows("a")), other, yes),
            (Sums(rows("a")), Everything, none, yes),
            (Everything, Keys(rows("")), none, yes),
            (Keys(rows("")), Unknown, same, no),
            (Keys(rows("a")), Unknown, same, yes),
            (Keys(rows("a")), Unknown, other, no),
            (Keys(rows("a")), Unknown, ["k", ""], maybe),
            (Keys(rows("a")), Unknown, ["", "k"], maybe),
            (Unknown, Sums(rows("a")), same, yes),
            (Unknown, Keys(rows("")), same, no),
            (Unknown, Unknown, same, yes),
            (Unknown, Unknown, other, no),
            (Unknown, Unknown, none, maybe),
            (Unknown, Keys(rows("")), ["", "k"], maybe),
            (Unknown, version(b'a', 5), none, maybe),
            (with_unknown("a"), with_unknown("a"), none, yes),
            (with_unknown("a"), with_unknown("b"), none, maybe),
            (with_unknown("a"), Keys(rows("b")), same, yes),
            (Keys(rows("a")), Unreadable(Some(rows("a"))), other, yes),
            (Keys(rows("a")), Unreadable(Some(rows("b"))), other, no),
            (Keys(rows("a")), Unreadable(None), other, maybe),
            (Keys(rows("")), Unreadable(None), none, no),
            (Unreadable(Some(rows("a"))), Keys(rows("a")), same, no),
            (Versions(rows("ab")), Versions(rows("bc")), other, yes),
            (Versions(rows("a")), Versions(rows("b")), same, no),
            (Versions(rows("a")), Everything, none, yes),
            (Versions(rows("a")), Unknown, same, yes),
            (Versions(rows("a")), Unknown, other, no),
            (version(b'a', 5), version(b'a', 4), same, no),
            (version(b'a', 5), version(b'a', 5), other, yes),
            (version(b'a', 5), version(b'a', 6), none, yes),
            (version(b'a', 5), version(b'b', 6), same, no),
            (version(b'a', 5), Keys(rows("a")), none, yes),
            (Keys(rows("a")), version(b'a', 5), none, yes),
            (version(b'a', 5), Unreadable(None), none, maybe),
        ] {
            let (log, mut order) = (log(&keys), ReplayOrder::default());
            order.expect(&log.record(0).unwrap(), &letter);
            order.note_in_log(&log.record(0).unwrap());
            order.note_record(&log.record(1).unwrap(), &later, Written::Yes);
            assert_eq!(&order.obstacle(0), expected, "{letter:?} before {later:?}, {keys:?}");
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

        order.note_record(&record(2), &version, Written::Yes);
        order.note_in_log(&record(3));

        let obstacles = [0, 1, 3].map(|offset| order.obstacle(offset));
        assert_eq!(obstacles, [Some(Superseded(2)), None, None]);
        assert_eq!(Vec::from_iter(order.unconfirmed()), [1]);
    }

    #[test]
    fn dead_letter_needs_its_record_in_the_log_only_if_order_matters() {
        let (kept, mut order) = (log(&["k", "k"]), ReplayOrder::default());
        order.expect(&kept.record(0).unwrap(), &Keys(Vec::new()));
        order.expect(&kept.record(1).unwrap(), &Unknown);
        assert_eq!(order.first_offset(), Some(1));
        order.note_in_log(&log(&["k", "another"]).record(1).unwrap());
        assert_eq!([order.obstacle(0), order.obstacle(1)], [None, Some(LogGone)]);
    }

    #[test]
    fn missing_offset_concerns_only_the_earlier_dead_letters_that_need_the_whole_log() {
        let (log, mut order) = (log(&["a", "b", "c", "d", "e"]), ReplayOrder::default());
        for (offset, touches) in
            [(0, Keys(rows("a"))), (1, Keys(rows("b"))), (2, version(b'c', 1)), (4, Keys(rows("e")))]
        {
            order.expect(&log.record(offset).unwrap(), &touches);
            order.note_in_log(&log.record(offset).unwrap());
        }
        [0, 2, 4].into_iter().for_each(|offset| order.expect_whole_log(offset));
        order.note_missing(3);

        let obstacles = [0, 1, 2, 4].map(|offset| order.obstacle(offset));
        assert_eq!(obstacles, [Some(NotReplayedReason::MaybeCompacted(3)), None, None, None]);
    }

    #[test]
    fn known_newer_record_takes_precedence_over_a_doubt() {
        use Written::{Maybe, No, Yes};

        let log = log(&["k", "k", "k"]);
        let row = Keys(rows("a"));
        for (is_in_log, is_of_earlier_log, later, expected) in [
            (false, false, [No, Yes], Some(Superseded(2))),
            (false, false, [No, No], Some(LogGone)),
            (false, true, [No, Yes], Some(LogGone)),
            (true, true, [No, Yes], Some(Superseded(2))),
            (true, false, [No, No], None),
            (true, false, [Maybe, No], Some(MaybeSuperseded(1))),
            (true, false, [Maybe, Yes], Some(Superseded(2))),
            (true, false, [Yes, Maybe], Some(Superseded(1))),
        ] {
            let mut order = ReplayOrder::new(is_of_earlier_log.then_some(0).into_iter().collect(), false);
            order.expect(&log.record(0).unwrap(), &row);
            if is_in_log {
                order.note_in_log(&log.record(0).unwrap());
            }
            for (offset, written) in (1..).zip(later) {
                order.note_record(&log.record(offset).unwrap(), &row, written);
            }
            assert_eq!(order.obstacle(0), expected, "{is_in_log} {is_of_earlier_log} {later:?}");

            order.accepts_doubt = true;
            assert_eq!(order.obstacle(0), expected.filter(|obstacle| matches!(obstacle, Superseded(_))));
        }
    }

    #[test]
    fn corrected_dead_letter_is_found_by_its_timestamp_and_after_a_reset_also_by_its_key() {
        for (times, keys, was_reset, is_found) in [
            ([Some(1), Some(1)], [None, None], false, true),
            ([Some(1), Some(1)], [Some("k"), Some("l")], false, true),
            ([Some(1), Some(2)], [Some("k"), Some("k")], false, false),
            ([None, None], [Some("k"), Some("k")], false, false),
            ([Some(1), Some(1)], [Some("k"), Some("k")], true, true),
            ([Some(1), Some(1)], [Some("k"), Some("l")], true, false),
            ([Some(1), Some(1)], [None, None], true, false),
        ] {
            let mut order = ReplayOrder::new(was_reset.then_some(0).into_iter().collect(), false);
            order.expect(&single(times[0], keys[0], "5").record(0).unwrap(), &Keys(rows("a")));
            order.note_in_log(&single(times[1], keys[1], "5 EUR").record(0).unwrap());
            assert_eq!(order.obstacle(0), (!is_found).then_some(LogGone), "{times:?} {keys:?} {was_reset}");
        }
    }

    #[test]
    fn correction_after_the_check_is_noticed() {
        let [saved, corrected] = ["1", "2"].map(|value| single(None, None, value));
        let (readable, unreadable) = (&Keys(rows("a")), &Unreadable(None));
        for (judged, content, now, has_changed) in [
            (readable, &saved, readable, false),
            (readable, &corrected, readable, true),
            (unreadable, &saved, unreadable, false),
            (unreadable, &saved, readable, true),
            (unreadable, &corrected, readable, true),
        ] {
            let mut order = ReplayOrder::default();
            order.expect(&saved.record(0).unwrap(), judged);
            assert_eq!(
                order.has_changed(&content.record(0).unwrap(), now),
                has_changed,
                "{judged:?} {now:?}"
            );
        }
    }
}
