//! Works out which offsets of each partition the sink has read, from the stored offsets and the events.
//!
//! Invariant: a record is expected in the tables once, however often a reset made the sink read it.

use std::collections::BTreeMap;

use oncesink_engine::letters::{DEAD_LETTERS_DELETED, REPLAYED};
use oncesink_engine::position::{Interval, after};
use oncesink_engine::{Failure, TopicPartition};

use crate::offsets::{QueryParameter, ROWS_DELETED, ResultRow, STARTED, SqlStore, SqlTransaction};

/// An event that moved the stored offset of a partition without reading records.
#[derive(Clone, Copy, Debug)]
struct OffsetJump {
    /// The previous offset, or `None` if the partition had no stored offset of ours.
    from: Option<i64>,
    to: i64,
    /// The time of the event, in milliseconds since the Unix epoch.
    at: i64,
    /// Whether the rows of the records from `to` on were deleted.
    deletes_rows: bool,
}

/// A range of offsets that the sink read without a jump.
#[derive(Clone, Copy, Debug)]
struct ConsumedRange {
    range: Interval,
    began_at: i64,
}

/// A dead letter, without its content.
pub(super) struct DeadLetterSummary {
    pub(super) is_replayed: bool,
    is_unique_violation: bool,
    attempts: i64,
    last_seen: i64,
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
    /// The offset after the last dead letter that `dead-letters delete` has removed, or 0.
    pub(super) letters_deleted_until: i64,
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
            if step.deletes_rows {
                self.passes.iter_mut().for_each(|pass| pass.range.to = pass.range.to.min(step.to));
            }
            (from, began_at) = (step.to, step.at);
        }
        self.passes.push(ConsumedRange { range: Interval { from, to: self.stored }, began_at });
    }

    /// Returns the lowest offset that the partition has had.
    pub(super) fn start(&self) -> i64 {
        self.passes.iter().map(|pass| pass.range.from).min().unwrap_or(0).min(self.stored)
    }

    /// Returns whether a reset moved the partition back and the sink has not yet caught up again.
    pub(super) fn is_rewound(&self) -> bool {
        self.passes.iter().any(|pass| pass.range.from < pass.range.to && pass.range.to > self.stored)
    }

    fn passes_over(&self, offset: i64) -> impl Iterator<Item = &ConsumedRange> {
        self.passes.iter().filter(move |pass| (pass.range.from..pass.range.to).contains(&offset))
    }

    /// Returns whether the sink has read the record at an offset.
    pub(super) fn has_read(&self, offset: i64) -> bool {
        self.passes_over(offset).next().is_some()
    }

    /// Returns whether the sink wrote a record although it has a dead letter, by reading it more than once.
    pub(super) fn wrote_despite(&self, offset: i64, letter: &DeadLetterSummary) -> bool {
        let passes = i64::try_from(self.passes_over(offset).count()).unwrap_or(i64::MAX);
        self.passes_over(offset).any(|pass| pass.began_at >= letter.last_seen)
            // The record collided with its own row from an earlier pass.
            || (letter.is_unique_violation && letter.attempts < passes)
    }

    /// Returns the ranges below the stored offset that contain records with rows, sorted and disjoint.
    pub(super) fn ranges(&self) -> Vec<Interval> {
        self.merged(self.passes.iter().map(|pass| pass.range).chain(self.replayed))
    }

    /// Returns the number of offsets between the start and the stored offset that the sink jumped over.
    pub(super) fn skipped(&self) -> u64 {
        let read: u64 = self.merged(self.passes.iter().map(|pass| pass.range)).into_iter().map(length).sum();
        length(Interval { from: self.start(), to: self.stored }).saturating_sub(read)
    }

    fn merged(&self, ranges: impl Iterator<Item = Interval>) -> Vec<Interval> {
        let below_stored = ranges.map(|range| Interval { to: range.to.min(self.stored), ..range });
        let mut ranges: Vec<Interval> = below_stored.filter(|range| range.from < range.to).collect();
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
    let offsets = "SELECT topic, partition_id, last_offset, cluster_id, topic_id, sink
                   FROM @offsets@ WHERE consumer_group = $1";
    for row in S::fetch(tx, offsets, &group).await? {
        let history = PartitionHistory {
            stored: row.int(2)?,
            cluster_id: row.maybe_text(3)?,
            topic_id: row.maybe_text(4)?,
            sink: row.maybe_text(5)?,
            ..PartitionHistory::default()
        };
        histories.insert(place(&row)?, history);
    }

    // Other events do not excuse missing rows. A rewind lost the rows together with the offset, and an offset
    // that was moved with SQL bypassed the sink.
    let events = format!(
        "SELECT topic, partition_id, kind, old_offset, new_offset, {} FROM @events@ AS e
         WHERE consumer_group = $1
           AND kind IN ('{STARTED}', 'adopted', 'reset', 'skipped', 'expired', '{ROWS_DELETED}',
                        '{DEAD_LETTERS_DELETED}')
         ORDER BY id",
        (S::Transaction::DIALECT.milliseconds)("e.at")
    );
    let mut all: Vec<(TopicPartition, OffsetJump)> = Vec::new();
    for row in S::fetch(tx, &events, &group).await? {
        let (place, kind) = (place(&row)?, row.text(2)?);
        let Some(history) = histories.get_mut(&place) else { continue };
        if kind == DEAD_LETTERS_DELETED {
            history.has_letters = true;
            history.letters_deleted_until = history.letters_deleted_until.max(row.int(4)?);
            continue;
        }
        history.was_reset |= kind == "reset";
        if kind == ROWS_DELETED {
            // This event follows the moves of its reset, and names the partition of the first one.
            let first = all.iter().rposition(|(moved, _)| *moved == place).unwrap_or(all.len());
            for (_, step) in all[first..].iter_mut().filter(|(moved, _)| moved.topic == place.topic) {
                step.deletes_rows = true;
            }
            continue;
        }
        let from = row.maybe_int(3)?.filter(|_| kind != "adopted");
        history.was_taken_over |= from.is_none() && kind != STARTED;
        // A partition that a reset removed starts at its beginning when it is created again.
        let to = row.maybe_int(4)?.unwrap_or(0);
        all.push((place, OffsetJump { from, to, at: row.int(5)?, deletes_rows: false }));
    }
    let mut moves: BTreeMap<TopicPartition, Vec<OffsetJump>> = BTreeMap::new();
    all.into_iter().for_each(|(place, step)| moves.entry(place).or_default().push(step));
    for (place, history) in &mut histories {
        history.follow(moves.get(place).map_or(&[], Vec::as_slice));
    }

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

/// Returns the start policy that is recorded for each topic of the group.
pub(super) async fn start_policies<S: SqlStore>(
    tx: &mut S::Tx,
    group: &str,
) -> Result<BTreeMap<String, String>, Failure> {
    let query = "SELECT topic, start_policy FROM @topics@ WHERE consumer_group = $1";
    S::fetch(tx, query, &[group.into()]).await?.iter().map(|row| Ok((row.text(0)?, row.text(1)?))).collect()
}

/// Returns the topic and the sink of every stored offset of other groups that has moved.
pub(super) async fn other_groups<S: SqlStore>(
    tx: &mut S::Tx,
    group: &str,
) -> Result<Vec<(String, String)>, Failure> {
    let query = "SELECT DISTINCT topic, sink FROM @offsets@
                 WHERE consumer_group <> $1 AND last_offset > 0 AND sink IS NOT NULL";
    S::fetch(tx, query, &[group.into()]).await?.iter().map(|row| Ok((row.text(0)?, row.text(1)?))).collect()
}

/// Reads the dead letters in a range, by offset.
pub(super) async fn letters<S: SqlStore>(
    tx: &mut S::Tx,
    group: &str,
    place: &TopicPartition,
    range: Interval,
) -> Result<BTreeMap<i64, DeadLetterSummary>, Failure> {
    let query = format!(
        "SELECT record_offset, status, reason, attempts, {} FROM @dead_letters@
         WHERE consumer_group = $1 AND topic = $2 AND partition_id = $3
           AND record_offset >= $4 AND record_offset < $5",
        (S::Transaction::DIALECT.milliseconds)("last_seen")
    );
    let values =
        [group.into(), (&*place.topic).into(), place.partition.into(), range.from.into(), range.to.into()];
    let letter = |row: &ResultRow| {
        let letter = DeadLetterSummary {
            is_replayed: row.text(1)? == REPLAYED,
            is_unique_violation: row.text(2)? == oncesink_engine::Reason::Unique.code(),
            attempts: row.int(3)?,
            last_seen: row.int(4)?,
        };
        Ok((row.int(0)?, letter))
    };
    S::fetch(tx, &query, &values).await?.iter().map(letter).collect()
}

/// The key and the value from which a dead letter was replayed. An operator may have corrected them.
pub(super) struct ReplayedContent {
    pub(super) key: Option<Vec<u8>>,
    pub(super) value: Option<Vec<u8>>,
}

/// Reads the content of the replayed dead letters in a range, by offset.
pub(super) async fn replayed_contents<S: SqlStore>(
    tx: &mut S::Tx,
    group: &str,
    place: &TopicPartition,
    range: Interval,
) -> Result<BTreeMap<i64, ReplayedContent>, Failure> {
    let query = format!(
        "SELECT record_offset, record_key, record_value FROM @dead_letters@
         WHERE consumer_group = $1 AND topic = $2 AND partition_id = $3
           AND record_offset >= $4 AND record_offset < $5 AND status = '{REPLAYED}'"
    );
    let values =
        [group.into(), (&*place.topic).into(), place.partition.into(), range.from.into(), range.to.into()];
    let content = |row: &ResultRow| {
        Ok((row.int(0)?, ReplayedContent { key: row.maybe_bytes(1)?, value: row.maybe_bytes(2)? }))
    };
    S::fetch(tx, &query, &values).await?.iter().map(content).collect()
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
            deletes_rows: false,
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
        assert_eq!((history.start(), history.skipped(), history.is_rewound()), (5, 11, false));
    }

    #[test]
    fn a_record_that_was_read_twice_is_expected_once() {
        let moves = [(Some(3), 4), (Some(10), 0)];
        assert_eq!(
            (ranges(&history(&moves, 12)).as_str(), history(&moves, 12).is_rewound()),
            ("0..12", false)
        );
        assert_eq!((ranges(&history(&moves, 2)).as_str(), history(&moves, 2).is_rewound()), ("0..2", true));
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
        assert!(history.wrote_despite(7, &letter(3, false)));
        assert!(!history.wrote_despite(2, &letter(3, false)));
        assert!(!history.wrote_despite(7, &letter(15, false)));
        assert!(history.wrote_despite(7, &letter(15, true)));
    }
}
