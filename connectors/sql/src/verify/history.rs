//! Tells whether and how the sink has written a record, from the history of its partition and its dead
//! letter.
//!
//! A *pass* is a range of offsets that the sink has read without a jump. Most partitions have only one. If
//! the sink has read offsets 0 to 9 and a reset moves it back to 5, a second pass begins there. Record 7 is
//! then read twice, and each pass may either write it or reject it.
//!
//! In this file, *replayed* refers to the command `dead-letters replay`, and not to the replay of `verify`.

use std::collections::BTreeMap;

use oncesink_engine::Failure;
use oncesink_engine::letters::REPLAYED;
use oncesink_engine::position::{Interval, after};

use super::doubts::Cause;
use super::letters::DeadLetterSummary;
use crate::offsets::history::{GroupHistory, read_group};
pub(super) use crate::offsets::history::{PartitionHistory, length};
use crate::offsets::{Session, SqlStore};

/// How the sink has written a record, or may have written it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct HowWritten {
    /// The cause for which the record may not have been written.
    pub(super) doubt: Option<Cause>,
    pub(super) order: WriteOrder,
    /// Whether more than one pass has read the record.
    pub(super) was_read_again: bool,
    /// Whether one pass has written the record, and a later one has rejected it.
    pub(super) was_rejected_later: bool,
}

/// When a record was written, compared with the records at higher offsets of its partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum WriteOrder {
    /// Before them, as usual.
    #[default]
    InOrder,
    /// After some of them, because of a reset or because it was a dead letter.
    OutOfOrder,
    /// After some of them, as a dead letter whose replay was allowed to overwrite their values.
    Forced,
}

impl PartitionHistory {
    /// Returns how the sink has written a record, or `None` if it has certainly not written it.
    pub(super) fn how_written(&self, offset: i64, letter: Option<&DeadLetterSummary>) -> Option<HowWritten> {
        let if_accepted = HowWritten {
            doubt: self.doubt_beyond_stored_offset(offset),
            order: if self.was_jumped_over(offset) { WriteOrder::OutOfOrder } else { WriteOrder::InOrder },
            was_read_again: self.count_passes(offset) > 1,
            was_rejected_later: false,
        };

        match letter {
            Some(letter) if letter.is_replayed => {
                Some(HowWritten { order: self.order_of_replayed_letter(offset), ..if_accepted })
            }
            Some(letter) => self.despite_letter(offset, letter, if_accepted),
            None => self.without_letter(offset, if_accepted),
        }
    }

    /// Decides about a record whose dead letter has not been replayed. The letter says that one pass has
    /// rejected the record, but another pass may have written it.
    fn despite_letter(
        &self,
        offset: i64,
        letter: &DeadLetterSummary,
        if_accepted: HowWritten,
    ) -> Option<HowWritten> {
        // A pass that rejects the record again updates its letter.
        let was_accepted_later = self.passes_over(offset).any(|pass| pass.began_at >= letter.last_seen);
        if was_accepted_later {
            return Some(HowWritten { order: WriteOrder::OutOfOrder, ..if_accepted });
        }

        // The letter counts the passes that have rejected the record.
        let was_accepted_earlier = letter.attempts < self.count_passes(offset);
        if was_accepted_earlier && letter.is_unique_violation {
            // The record has collided with its own row.
            return Some(HowWritten { was_rejected_later: true, ..if_accepted });
        }

        let may_have_been_replayed_earlier = if_accepted.was_read_again && self.is_within_a_replay(offset);
        let may_have_a_row = was_accepted_earlier || may_have_been_replayed_earlier;
        may_have_a_row.then_some(HowWritten { doubt: Some(Cause::Reset), ..if_accepted })
    }

    /// Decides about a record that has no dead letter. It may have had one that was deleted since.
    fn without_letter(&self, offset: i64, if_accepted: HowWritten) -> Option<HowWritten> {
        let is_in_a_pass = self.count_passes(offset) > 0;
        let may_have_had_letter = self.deleted_letters.iter().any(|letters| letters.contains(offset));

        if may_have_had_letter && (is_in_a_pass || self.is_within_a_replay(offset)) {
            let doubt = if_accepted.doubt.or(Some(Cause::DeletedDeadLetters));
            return Some(HowWritten { doubt, ..if_accepted });
        }
        is_in_a_pass.then_some(if_accepted)
    }

    /// Only the records below the stored offset are known to have been written. Later ones are expected too
    /// if a reset has moved the offset back, or if a predecessor may have written them without committing.
    fn doubt_beyond_stored_offset(&self, offset: i64) -> Option<Cause> {
        let cause = if self.is_of_predecessor { Cause::Uncommitted } else { Cause::Reset };
        (offset >= self.stored).then_some(cause)
    }

    /// Returns whether the sink had read a higher offset before it first read this one.
    fn was_jumped_over(&self, offset: i64) -> bool {
        let ranges = self.passes.iter().map(|pass| pass.range);
        let first_to_reach = ranges.filter(|range| range.from < range.to).find(|range| range.to > offset);
        first_to_reach.is_some_and(|range| range.from > offset)
    }

    fn order_of_replayed_letter(&self, offset: i64) -> WriteOrder {
        let was_forced = self.replays.iter().any(|replay| replay.contains(offset) && replay.is_forced);
        if was_forced { WriteOrder::Forced } else { WriteOrder::OutOfOrder }
    }

    /// Returns whether an offset is between the first and the last dead letter that one command has replayed.
    fn is_within_a_replay(&self, offset: i64) -> bool {
        self.replays.iter().any(|replay| replay.contains(offset))
    }

    fn count_passes(&self, offset: i64) -> i64 {
        i64::try_from(self.passes_over(offset).count()).unwrap_or(i64::MAX)
    }

    /// Returns whether a dead letter is older than every pass over its offset. It then comes from a pass that
    /// no longer counts, for example because `reset --delete-rows` has undone it.
    pub(super) fn is_outdated(&self, offset: i64, letter: &DeadLetterSummary) -> bool {
        self.passes_over(offset).next().is_some_and(|pass| pass.began_at >= letter.last_seen)
    }
}

/// Reads the history of every partition of the group. It also notes whether a partition has dead letters, and
/// the range of those that `dead-letters replay` has written.
pub(super) async fn read<S: SqlStore>(tx: &mut S::Tx, group: &str) -> Result<GroupHistory, Failure> {
    let mut histories = read_group(&mut Session::with_rows::<S>(tx), group).await?;

    let replayed_offset = format!("CASE WHEN status = '{REPLAYED}' THEN record_offset END");
    let query = format!(
        "SELECT topic, partition_id, min({replayed_offset}), max({replayed_offset}) FROM @dead_letters@
         WHERE consumer_group = $1 GROUP BY topic, partition_id"
    );
    for row in S::fetch(tx, &query, &[group.into()]).await? {
        let Some(history) = histories.get_mut(&row.partition(0)?) else { continue };
        let first_and_last = row.maybe_int(2)?.zip(row.maybe_int(3)?);
        history.has_letters = true;
        history.replayed = first_and_last.map(|(first, last)| Interval { from: first, to: after(last) });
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::offsets::history::tests::{history, ranges};

    #[test]
    fn a_record_that_was_read_twice_is_expected_once() {
        let moves = [(Some(3), 4), (Some(10), 0)];
        assert_eq!(ranges(&history(&moves, 12)), "0..12");
        let rewound = history(&moves, 2);
        assert_eq!(ranges(&rewound), "0..3 4..10");
        assert_eq!(
            [1, 2].map(|offset| rewound.how_written(offset, None).unwrap().doubt),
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
        let doubt = |offset, letter| history.how_written(offset, Some(&letter)).map(|how| how.doubt);
        assert_eq!(doubt(7, letter(3, false)), Some(None));
        assert_eq!(doubt(2, letter(3, false)), None);
        assert_eq!(doubt(7, letter(15, false)), Some(Some(Cause::Reset)));
        assert_eq!(doubt(7, letter(15, true)), Some(None));
    }
}
