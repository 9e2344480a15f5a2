//! Works out which offsets of each partition the sink has read, from the stored offsets and the events.
//!
//! Invariant: a record is expected in the tables once, however often a reset made the sink read it.

use std::collections::BTreeMap;

use oncesink_engine::letters::{DEAD_LETTERS_DELETED, REPLAYED};
use oncesink_engine::position::{Interval, after};
use oncesink_engine::store::halts::HaltKind;
use oncesink_engine::{Failure, TopicPartition};

use super::doubts::Cause;
use super::letters::DeadLetterSummary;
use super::model::RecordFate;
use crate::offsets::{
    LATER_ROWS_KEPT, LOG_REPLACED, PARTITION_ADDED, QueryParameter, ROWS_DELETED, ResultRow, STARTED,
    SqlStore, SqlTransaction,
};

/// An event that moved the stored offset of a partition without reading records.
#[derive(Clone, Copy, Debug)]
struct OffsetJump {
    /// The previous offset, or `None` if the partition had no stored offset of ours.
    from: Option<i64>,
    to: i64,
    /// The time of the event, in milliseconds since the Unix epoch.
    at: i64,
    /// The offsets whose rows were deleted.
    deleted: Option<Interval>,
    /// The offset from which the partition had other records before this event.
    replaces_from: Option<i64>,
}

/// A range of offsets that the sink read without a jump.
#[derive(Clone, Copy, Debug)]
struct ConsumedRange {
    range: Interval,
    began_at: i64,
}

impl ConsumedRange {
    /// Returns the part before a range, even if it is empty, and any part after it.
    fn without(self, undone: Interval) -> impl Iterator<Item = Self> {
        let Interval { from, to } = self.range;
        let before = Interval { from, to: to.min(undone.from) };
        let after = (undone.to < to).then(|| Interval { from: from.max(undone.to), to });
        [before].into_iter().chain(after).map(move |range| Self { range, ..self })
    }
}

/// Some dead letters that one command has replayed or deleted.
#[derive(Clone, Copy, Debug)]
pub(super) struct LetterRange {
    pub(super) range: Interval,
    pub(super) count: u64,
    /// Whether a replay was allowed to overwrite newer records.
    pub(super) is_forced: bool,
}

impl LetterRange {
    /// Reads an event whose reason begins with the number of letters. That of a replay also has their range.
    fn of_event(reason: &str, range: Option<Interval>) -> Self {
        let mut numbers =
            reason.split(|next: char| !next.is_ascii_digit()).filter_map(|word| word.parse::<i64>().ok());
        let count = numbers.next().map(i64::unsigned_abs);
        let written = numbers.next().zip(numbers.next()).map(|(from, to)| Interval { from, to });
        let range = range.or(written).unwrap_or(Interval { from: 0, to: i64::MAX });
        Self { range, count: count.unwrap_or(length(range)), is_forced: reason.contains("--") }
    }

    fn contains(&self, offset: i64) -> bool {
        (self.range.from..self.range.to).contains(&offset)
    }
}

/// The offsets of one partition that the sink has read, as reconstructed from its events.
#[derive(Debug, Default)]
pub(super) struct PartitionHistory {
    pub(super) stored: i64,
    pub(super) cluster_id: Option<String>,
    pub(super) topic_id: Option<String>,
    pub(super) sink: Option<String>,
    /// Whether an event records the offset at which the sink started.
    pub(super) has_recorded_start: bool,
    /// Whether `reset` has moved the partition, which can replace the recorded start policy.
    pub(super) was_reset: bool,
    /// Whether the first offset came from another consumer or from a `reset`, and not from the start policy.
    pub(super) was_taken_over: bool,
    pub(super) has_letters: bool,
    pub(super) deleted_letters: Vec<LetterRange>,
    pub(super) replays: Vec<LetterRange>,
    /// Whether the partition has stopped, other than by a pause.
    pub(super) is_stopped: bool,
    /// When the sink learned that the partition had been added to its topic.
    pub(super) added_at: Option<i64>,
    /// The number of offsets that the sink has read in logs that were replaced.
    pub(super) replaced: u64,
    /// Whether some of those followed records that the log still has.
    pub(super) was_truncated: bool,
    /// The number of events that have changed what is expected of the records below the stored offset.
    pub(super) revision: u64,
    /// The range that contains all replayed dead letters.
    replayed: Option<Interval>,
    passes: Vec<ConsumedRange>,
}

impl PartitionHistory {
    fn follow(&mut self, moves: &[OffsetJump]) {
        let (mut from, mut began_at) = (0, i64::MIN);
        for step in moves {
            match step.from {
                Some(to) => self.passes.push(ConsumedRange { range: Interval { from, to }, began_at }),
                None => {
                    self.passes.clear();
                    self.has_recorded_start = true;
                }
            }
            if let Some(first) = step.replaces_from {
                let lost = |pass: &ConsumedRange| {
                    length(Interval { from: pass.range.from.max(first), ..pass.range })
                };
                self.replaced += self.passes.iter().map(lost).sum::<u64>();
                self.was_truncated |= first > 0;
            }
            let replaced = step.replaces_from.map(|from| Interval { from, to: i64::MAX });
            for undone in replaced.into_iter().chain(step.deleted).filter(|range| !range.is_empty()) {
                self.passes = self.passes.iter().flat_map(|pass| pass.without(undone)).collect();
            }
            (from, began_at) = (step.to, step.at);
        }
        self.passes.push(ConsumedRange { range: Interval { from, to: self.stored }, began_at });
    }

    /// Returns the lowest offset that the partition has had.
    pub(super) fn start(&self) -> i64 {
        self.passes.iter().map(|pass| pass.range.from).min().unwrap_or(0).min(self.stored)
    }

    /// Returns whether the sink has read records again, and then jumped over their successors.
    pub(super) fn has_abandoned_pass(&self) -> bool {
        let mut reached = i64::MIN;
        let mut is_behind = false;
        self.passes.windows(2).any(|pair| {
            let (range, next) = (pair[0].range, pair[1].range);
            if range.from < range.to {
                (is_behind, reached) = (range.to < reached, reached.max(range.to));
            }
            is_behind && next.from > range.to
        })
    }

    fn passes_over(&self, offset: i64) -> impl Iterator<Item = &ConsumedRange> {
        self.passes.iter().filter(move |pass| (pass.range.from..pass.range.to).contains(&offset))
    }

    /// Returns whether a dead letter is older than every reading of its offset that still counts.
    pub(super) fn is_outdated(&self, offset: i64, letter: &DeadLetterSummary) -> bool {
        self.passes_over(offset).next().is_some_and(|pass| pass.began_at >= letter.last_seen)
    }

    /// Returns what the sink did with a record, or `None` if it has not written it.
    pub(super) fn fate(&self, offset: i64, letter: Option<&DeadLetterSummary>) -> Option<RecordFate> {
        let passes = i64::try_from(self.passes_over(offset).count()).unwrap_or(i64::MAX);
        let mut replays = self.replays.iter().filter(|replay| replay.contains(offset));
        let may_be_replayed = replays.clone().next().is_some();
        let first_beyond = self.passes.iter().find(|pass| pass.range.to > offset.max(pass.range.from));
        let mut fate = RecordFate {
            uncertain: (offset >= self.stored).then_some(Cause::Reset),
            was_read_again: passes > 1,
            is_late: first_beyond.is_some_and(|pass| pass.range.from > offset),
            ..RecordFate::default()
        };
        match letter {
            Some(letter) if letter.is_replayed => {
                (fate.is_late, fate.is_forced) = (true, replays.any(|replay| replay.is_forced))
            }
            // The record was accepted when it was read again.
            Some(letter) if self.passes_over(offset).any(|pass| pass.began_at >= letter.last_seen) => {
                fate.is_late = true
            }
            // The record collided with its own row from an earlier pass.
            Some(letter) if letter.is_unique_violation && letter.attempts < passes => {
                fate.was_rejected_later = true
            }
            Some(letter) if letter.attempts < passes || (passes > 1 && may_be_replayed) => {
                fate.uncertain = Some(Cause::Reset)
            }
            Some(_) => return None,
            None if passes == 0 && !may_be_replayed => return None,
            None if self.deleted_letters.iter().any(|letters| letters.contains(offset)) => {
                fate.uncertain.get_or_insert(Cause::DeletedDeadLetters);
            }
            None if passes == 0 => return None,
            None => {}
        }
        Some(fate)
    }

    /// Returns the ranges that contain records with rows, sorted and disjoint. After a reset to an earlier
    /// offset, they can go beyond the stored offset.
    pub(super) fn ranges(&self) -> Vec<Interval> {
        let deleted =
            self.deleted_letters.iter().map(|letters| letters.range).filter(|_| !self.replays.is_empty());
        let letters =
            deleted.chain(self.replayed).map(|range| Interval { to: range.to.min(self.stored), ..range });
        merged(self.passes.iter().map(|pass| pass.range).chain(letters))
    }

    /// Returns the number of offsets between the start and the stored offset that the sink jumped over.
    pub(super) fn skipped(&self) -> u64 {
        let below_stored =
            |pass: &ConsumedRange| Interval { to: pass.range.to.min(self.stored), ..pass.range };
        let read: u64 = merged(self.passes.iter().map(below_stored)).into_iter().map(length).sum();
        length(Interval { from: self.start(), to: self.stored }).saturating_sub(read)
    }
}

fn merged(ranges: impl Iterator<Item = Interval>) -> Vec<Interval> {
    let mut ranges: Vec<Interval> = ranges.filter(|range| range.from < range.to).collect();
    ranges.sort_unstable();
    ranges.dedup_by(|next, kept| {
        let overlaps = next.from <= kept.to;
        if overlaps {
            kept.to = kept.to.max(next.to);
        }
        overlaps
    });
    ranges
}

/// Returns the number of offsets in a range.
pub(super) fn length(range: Interval) -> u64 {
    u64::try_from(range.to - range.from).unwrap_or(0)
}

fn place(row: &ResultRow) -> Result<TopicPartition, Failure> {
    Ok(TopicPartition::new(row.text(0)?, i32::try_from(row.int(1)?).unwrap_or(i32::MAX)))
}

/// Reads the history of every partition of the group.
pub(super) async fn read<S: SqlStore>(
    tx: &mut S::Tx,
    group: &str,
) -> Result<BTreeMap<TopicPartition, PartitionHistory>, Failure> {
    let group = [QueryParameter::from(group)];
    let mut histories = BTreeMap::new();
    let offsets = "SELECT topic, partition_id, last_offset, cluster_id, topic_id, sink, state, state_reason
                   FROM @offsets@ WHERE consumer_group = $1";
    for row in S::fetch(tx, offsets, &group).await? {
        let history = PartitionHistory {
            stored: row.int(2)?,
            cluster_id: row.maybe_text(3)?,
            topic_id: row.maybe_text(4)?,
            sink: row.maybe_text(5)?,
            is_stopped: HaltKind::of(row.maybe_text(6)?.as_deref(), row.maybe_text(7)?.as_deref())
                .is_some_and(|kind| kind != HaltKind::Paused),
            ..PartitionHistory::default()
        };
        histories.insert(place(&row)?, history);
    }

    follow_events::<S>(tx, &group, &mut histories).await?;

    let replayed = format!("CASE WHEN status = '{REPLAYED}' THEN record_offset END");
    let letters = format!(
        "SELECT topic, partition_id, min({replayed}), max({replayed}) FROM @dead_letters@
         WHERE consumer_group = $1 GROUP BY topic, partition_id"
    );
    for row in S::fetch(tx, &letters, &group).await? {
        let Some(history) = histories.get_mut(&place(&row)?) else { continue };
        history.has_letters = true;
        let span = row.maybe_int(2)?.zip(row.maybe_int(3)?);
        history.replayed = span.map(|(first, last)| Interval { from: first, to: after(last) });
    }
    Ok(histories)
}

async fn follow_events<S: SqlStore>(
    tx: &mut S::Tx,
    group: &[QueryParameter<'_>],
    histories: &mut BTreeMap<TopicPartition, PartitionHistory>,
) -> Result<(), Failure> {
    // Other events do not excuse missing rows. A rewind lost the rows together with the offset, and an offset
    // that was moved with SQL bypassed the sink.
    let events = format!(
        "SELECT topic, partition_id, kind, old_offset, new_offset, {}, reason FROM @events@ AS e
         WHERE consumer_group = $1
           AND kind IN ('{STARTED}', 'adopted', 'reset', 'skipped', 'expired', '{ROWS_DELETED}', '{REPLAYED}',
                        '{DEAD_LETTERS_DELETED}', '{LOG_REPLACED}', '{PARTITION_ADDED}')
         ORDER BY id",
        (S::Transaction::DIALECT.milliseconds)("e.at")
    );
    let (mut all, mut replaced) = (Vec::<(TopicPartition, OffsetJump)>::new(), BTreeMap::new());
    for row in S::fetch(tx, &events, group).await? {
        let (place, kind, at) = (place(&row)?, row.text(2)?, row.int(5)?);
        // A partition that a reset removed starts at its beginning when it is created again.
        let (from, to) = (row.maybe_int(3)?.filter(|_| kind != "adopted"), row.maybe_int(4)?.unwrap_or(0));
        let first_partition = TopicPartition::new(place.topic.clone(), 0);
        let Some(history) = histories.get_mut(&place) else {
            // The topic was created again with fewer partitions.
            if let Some(first) = histories.get_mut(&first_partition).filter(|_| kind == "reset") {
                first.replaced += from.unwrap_or(0).unsigned_abs();
            }
            continue;
        };
        history.revision += u64::from(!["skipped", "expired"].contains(&&*kind));
        match &*kind {
            DEAD_LETTERS_DELETED => {
                history.has_letters = true;
                let range = Interval { from: from.unwrap_or(0), to };
                history.deleted_letters.push(LetterRange::of_event(&row.text(6)?, Some(range)));
            }
            REPLAYED => history.replays.push(LetterRange::of_event(&row.text(6)?, None)),
            LOG_REPLACED => drop(replaced.insert(place, to)),
            ROWS_DELETED => {
                // This event follows the moves of its reset, and names the partition of the first one.
                let first = all.iter().rposition(|(moved, _)| *moved == place).unwrap_or(all.len());
                let keeps_later_rows = row.text(6)?.ends_with(LATER_ROWS_KEPT);
                for (_, step) in all[first..].iter_mut().filter(|(moved, _)| moved.topic == place.topic) {
                    let end = step.from.filter(|_| keeps_later_rows).unwrap_or(i64::MAX);
                    step.deleted = Some(Interval { from: step.to, to: end });
                }
            }
            PARTITION_ADDED => {
                history.added_at = Some(at);
                all.push((place, OffsetJump { from: Some(0), to, at, deleted: None, replaces_from: None }));
            }
            _ => {
                history.was_reset |= kind == "reset";
                let is_first_offset = from.is_none() && kind != STARTED;
                let latest_of_first = || all.iter().rfind(|(moved, _)| *moved == first_partition);
                if is_first_offset
                    && place.partition > 0
                    && latest_of_first().is_none_or(|(_, step)| step.from.is_some())
                {
                    history.added_at = Some(at);
                }
                history.was_taken_over |= is_first_offset && (to > 0 || history.added_at.is_none());
                let replaces_from = replaced.remove(&place);
                all.push((place, OffsetJump { from, to, at, deleted: None, replaces_from }));
            }
        }
    }
    let mut moves: BTreeMap<TopicPartition, Vec<OffsetJump>> = BTreeMap::new();
    all.into_iter().for_each(|(place, step)| moves.entry(place).or_default().push(step));
    for (place, history) in histories {
        history.follow(moves.get(place).map_or(&[], Vec::as_slice));
    }
    Ok(())
}

/// Returns the start policy that is recorded for each topic of the group.
pub(super) async fn start_policies<S: SqlStore>(
    tx: &mut S::Tx,
    group: &str,
) -> Result<BTreeMap<String, String>, Failure> {
    let query = "SELECT topic, start_policy FROM @topics@ WHERE consumer_group = $1";
    S::fetch(tx, query, &[group.into()]).await?.iter().map(|row| Ok((row.text(0)?, row.text(1)?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The n-th move happens at the time `10 * n`.
    fn history(moves: &[(Option<i64>, i64)], stored: i64) -> PartitionHistory {
        let moves = (1..).zip(moves).map(|(nth, &(from, to))| OffsetJump {
            from,
            to,
            at: 10 * nth,
            deleted: None,
            replaces_from: None,
        });
        let mut history = PartitionHistory { stored, ..PartitionHistory::default() };
        history.follow(&moves.collect::<Vec<_>>());
        history
    }

    fn ranges(history: &PartitionHistory) -> String {
        history.ranges().iter().map(ToString::to_string).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn a_start_and_forward_moves_leave_offsets_out() {
        let history = history(&[(None, 5), (Some(7), 8), (Some(10), 20)], 30);
        assert_eq!(ranges(&history), "5..7 8..10 20..30");
        assert_eq!((history.start(), history.skipped()), (5, 11));
    }

    #[test]
    fn a_record_that_was_read_twice_is_expected_once() {
        let moves = [(Some(3), 4), (Some(10), 0)];
        assert_eq!(ranges(&history(&moves, 12)), "0..12");
        let rewound = history(&moves, 2);
        assert_eq!(ranges(&rewound), "0..3 4..10");
        assert_eq!(
            [1, 2].map(|offset| rewound.fate(offset, None).unwrap().uncertain),
            [None, Some(Cause::Reset)]
        );
    }

    #[test]
    fn a_dead_letter_is_outdated_only_if_the_record_was_read_again() {
        let letter = |last_seen, is_unique_violation| DeadLetterSummary {
            is_replayed: false,
            is_unique_violation,
            attempts: 1,
            last_seen,
        };
        let history = history(&[(Some(10), 5)], 10);
        let uncertain = |offset, letter| history.fate(offset, Some(&letter)).map(|fate| fate.uncertain);
        assert_eq!(uncertain(7, letter(3, false)), Some(None));
        assert_eq!(uncertain(2, letter(3, false)), None);
        assert_eq!(uncertain(7, letter(15, false)), Some(Some(Cause::Reset)));
        assert_eq!(uncertain(7, letter(15, true)), Some(None));
    }
}
