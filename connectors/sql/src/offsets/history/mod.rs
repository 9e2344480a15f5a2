//! Works out which offsets of each partition a consumer group has read, from its stored offsets and its events.
//!
//! `verify` expects a record in the tables once, however often a reset made the sink read it. An undo deletes
//! rows, so it uses the stricter [`PartitionHistory::read_since`].

mod read;

use oncesink_engine::internal::store::events::EventKind;
use oncesink_engine::internal::store::halts::HaltKind;
use oncesink_engine::position::Interval;

pub(crate) use self::read::{GroupHistory, read, read_group};

const EVERY_OFFSET: Interval = Interval { from: 0, to: i64::MAX };

/// An event that moved the stored offset of a partition without reading records.
#[derive(Clone, Copy, Debug)]
struct OffsetJump {
    kind: EventKind,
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

/// Offsets that the sink jumped over and has not read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct JumpedRange {
    pub(crate) range: Interval,
    /// The kind of the event that moved the offset.
    pub(crate) kind: EventKind,
}

/// A range of offsets that the sink read without a jump.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ConsumedRange {
    pub(crate) range: Interval,
    pub(crate) began_at: i64,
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
pub(crate) struct LetterRange {
    pub(crate) range: Interval,
    pub(crate) count: u64,
    /// Whether a replay was allowed to overwrite newer records.
    pub(crate) is_forced: bool,
}

impl LetterRange {
    pub(crate) fn contains(&self, offset: i64) -> bool {
        (self.range.from..self.range.to).contains(&offset)
    }
}

/// The offsets of one partition that the sink has read, as reconstructed from its events.
#[derive(Debug, Default)]
pub(crate) struct PartitionHistory {
    pub(crate) stored: i64,
    pub(crate) cluster_id: Option<String>,
    pub(crate) topic_id: Option<String>,
    pub(crate) sink: Option<String>,
    pub(super) halt: Option<HaltKind>,
    /// The time of the last change to the offset row, in milliseconds since the Unix epoch.
    pub(super) updated_at: i64,
    /// Whether an event records the offset at which the sink started.
    pub(crate) has_recorded_start: bool,
    /// Whether `reset` has moved the partition, which can replace the recorded start policy.
    pub(crate) was_reset: bool,
    /// Whether the first offset came from another consumer or from a `reset`, and not from the start policy.
    pub(crate) was_taken_over: bool,
    /// Whether `reset` has chosen the first offset of the partition, or has moved it before that.
    pub(crate) was_reset_before_start: bool,
    /// Whether `stored` is the offset that another consumer has committed to Kafka after writing its rows.
    #[cfg(feature = "verify")]
    pub(crate) is_of_predecessor: bool,
    pub(crate) has_letters: bool,
    pub(crate) deleted_letters: Vec<LetterRange>,
    pub(crate) replays: Vec<LetterRange>,
    /// Whether the partition has stopped, other than by a pause.
    pub(crate) is_stopped: bool,
    /// When the sink learned that the partition had been added to its topic.
    pub(crate) added_at: Option<i64>,
    /// The number of offsets that the sink has read in logs that were replaced.
    pub(crate) replaced: u64,
    /// Whether some of those followed records that the log still has.
    pub(crate) was_truncated: bool,
    /// The number of events that have changed what is expected of the records below the stored offset.
    pub(crate) revision: u64,
    /// The range that contains all replayed dead letters.
    pub(crate) replayed: Option<Interval>,
    /// The ranges whose records are expected in the tables, in the order in which they were read.
    pub(crate) passes: Vec<ConsumedRange>,
    jumps: Vec<OffsetJump>,
}

impl PartitionHistory {
    fn follow_jumps(&mut self) {
        let mut from = 0;
        let mut began_at = i64::MIN;
        // An offset that was moved with SQL bypassed the sink, so it does not excuse missing rows.
        for step in self.jumps.iter().filter(|jump| jump.kind != EventKind::Moved) {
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

            from = step.to;
            began_at = step.at;
        }

        self.passes.push(ConsumedRange { range: Interval { from, to: self.stored }, began_at });
    }

    /// Returns the lowest offset that the partition has had.
    pub(crate) fn start(&self) -> i64 {
        self.passes.iter().map(|pass| pass.range.from).min().unwrap_or(0).min(self.stored)
    }

    /// Returns the range that contains every record that the group may ever have read.
    pub(super) fn span(&self) -> Interval {
        let first = self.jumps.first().filter(|jump| jump.from.is_none()).map_or(0, |jump| jump.to);
        Interval {
            from: self.jumps.iter().map(|jump| jump.to).fold(first, i64::min),
            to: self.jumps.iter().filter_map(|jump| jump.from).fold(self.stored, i64::max),
        }
    }

    /// Returns a time before the group last read an offset, or will read it. Returns `None` unless that reading
    /// is in the current log and follows every reset that went back over the offset.
    pub(super) fn read_since(&self, offset: i64) -> Option<i64> {
        let mut since = Some(i64::MIN);
        for jump in &self.jumps {
            let valid_until = jump.from.unwrap_or(0).min(jump.replaces_from.unwrap_or(i64::MAX));
            let stays = jump.from == Some(jump.to) && jump.replaces_from.is_none();
            if offset >= jump.to && !stays {
                since = Some(jump.at);
            } else if (valid_until..jump.to).contains(&offset) {
                since = None;
            }
        }
        since
    }

    /// Returns the offsets of the current log that the sink jumped over after its start, and has not read.
    pub(crate) fn jumped_over(&self) -> Vec<JumpedRange> {
        let mut jumped = Vec::new();
        for (index, jump) in self.jumps.iter().enumerate() {
            let Some(from) = jump.from else { continue };
            let mut from = from.min(jump.replaces_from.unwrap_or(from));
            let end = self.jumps[index + 1..]
                .iter()
                .filter_map(|later| later.replaces_from)
                .fold(jump.to, i64::min);
            // A move with SQL does not end the pass during which it happened.
            let passes =
                self.passes.iter().filter(|pass| jump.kind != EventKind::Moved || pass.began_at > jump.at);
            for read in merged(passes.map(|pass| pass.range).chain([Interval { from: end, to: i64::MAX }])) {
                if from < read.from {
                    jumped.push(JumpedRange { range: Interval { from, to: read.from }, kind: jump.kind });
                }
                from = from.max(read.to);
            }
        }
        jumped
    }

    /// Returns whether the sink has read records again, and then jumped over their successors.
    pub(crate) fn has_abandoned_pass(&self) -> bool {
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

    pub(crate) fn passes_over(&self, offset: i64) -> impl Iterator<Item = &ConsumedRange> {
        self.passes.iter().filter(move |pass| (pass.range.from..pass.range.to).contains(&offset))
    }

    /// Returns the ranges that contain records with rows, sorted and disjoint. After a reset to an earlier
    /// offset, they can go beyond the stored offset.
    pub(crate) fn ranges(&self) -> Vec<Interval> {
        let deleted =
            self.deleted_letters.iter().map(|letters| letters.range).filter(|_| !self.replays.is_empty());
        let letters =
            deleted.chain(self.replayed).map(|range| Interval { to: range.to.min(self.stored), ..range });
        merged(self.passes.iter().map(|pass| pass.range).chain(letters))
    }

    /// Returns the number of offsets between the start and the stored offset that the sink jumped over.
    pub(crate) fn skipped(&self) -> u64 {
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
pub(crate) fn length(range: Interval) -> u64 {
    u64::try_from(range.to - range.from).unwrap_or(0)
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// Returns the history after some resets. The n-th one happens at the time `10 * n`.
    pub(crate) fn history(moves: &[(Option<i64>, i64)], stored: i64) -> PartitionHistory {
        follow((1..).zip(moves).map(|(nth, &(from, to))| reset(from, to, 10 * nth)).collect(), stored)
    }

    fn reset(from: Option<i64>, to: i64, at: i64) -> OffsetJump {
        OffsetJump { kind: EventKind::Reset, from, to, at, deleted: None, replaces_from: None }
    }

    fn follow(jumps: Vec<OffsetJump>, stored: i64) -> PartitionHistory {
        let mut history = PartitionHistory { stored, jumps, ..PartitionHistory::default() };
        history.follow_jumps();
        history
    }

    pub(crate) fn ranges(history: &PartitionHistory) -> String {
        history.ranges().iter().map(ToString::to_string).collect::<Vec<_>>().join(" ")
    }

    fn jumped(history: &PartitionHistory) -> Vec<String> {
        history.jumped_over().iter().map(|jump| format!("{} {}", jump.kind.name(), jump.range)).collect()
    }

    #[test]
    fn a_start_and_forward_moves_leave_offsets_out() {
        let history = history(&[(None, 5), (Some(7), 8), (Some(10), 20)], 30);
        assert_eq!(ranges(&history), "5..7 8..10 20..30");
        assert_eq!((history.start(), history.skipped()), (5, 11));
    }

    #[test]
    fn offsets_count_as_jumped_over_until_they_are_read() {
        let moves = [(None, 5), (Some(10), 20), (Some(30), 12)];
        assert_eq!(jumped(&history(&moves[..2], 30)), ["reset 10..20"]);
        assert_eq!(jumped(&history(&moves, 15)), ["reset 10..12", "reset 15..20"]);
    }

    #[test]
    fn a_move_with_sql_is_a_jump_but_excuses_no_rows() {
        let history = follow(vec![OffsetJump { kind: EventKind::Moved, ..reset(Some(3), 6, 10) }], 9);
        assert_eq!(ranges(&history), "0..9");
        assert_eq!(jumped(&history), ["moved 3..6"]);
        assert_eq!([2, 3, 6].map(|offset| history.read_since(offset)), [Some(i64::MIN), None, Some(10)]);
    }

    #[test]
    fn jumps_and_readings_in_a_replaced_log_do_not_count() {
        let recreated = OffsetJump { replaces_from: Some(0), ..reset(Some(30), 4, 20) };
        let history = follow(vec![reset(Some(10), 20, 10), recreated], 6);
        assert_eq!(jumped(&history), ["reset 0..4"]);
        assert_eq!([3, 4].map(|offset| history.read_since(offset)), [None, Some(20)]);
    }

    #[test]
    fn an_undo_does_not_trust_a_reading_that_a_reset_went_back_over() {
        let history = history(&[(Some(10), 2), (Some(4), 10), (Some(11), 11)], 12);
        assert_eq!(ranges(&history), "0..12");
        assert_eq!([3, 4, 11].map(|offset| history.read_since(offset)), [Some(10), None, Some(20)]);
    }
}
