//! Combines the history of each partition with its dead letters, to tell what the sink did with a record.

use std::collections::BTreeMap;

use oncesink_engine::Failure;
use oncesink_engine::letters::REPLAYED;
use oncesink_engine::position::{Interval, after};

use super::doubts::Cause;
use super::letters::DeadLetterSummary;
use super::model::RecordFate;
use crate::offsets::history::{GroupHistory, read_group};
pub(super) use crate::offsets::history::{PartitionHistory, length};
use crate::offsets::{Session, SqlStore};

impl PartitionHistory {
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
        let beyond_stored = if self.is_of_predecessor { Cause::Uncommitted } else { Cause::Reset };

        let mut fate = RecordFate {
            uncertain: (offset >= self.stored).then_some(beyond_stored),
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
}

/// Reads the history of every partition of the group.
pub(super) async fn read<S: SqlStore>(tx: &mut S::Tx, group: &str) -> Result<GroupHistory, Failure> {
    let mut histories = read_group(&mut Session::<S>::Rows(tx), group).await?;
    let replayed = format!("CASE WHEN status = '{REPLAYED}' THEN record_offset END");
    let letters = format!(
        "SELECT topic, partition_id, min({replayed}), max({replayed}) FROM @dead_letters@
         WHERE consumer_group = $1 GROUP BY topic, partition_id"
    );
    for row in S::fetch(tx, &letters, &[group.into()]).await? {
        let Some(history) = histories.get_mut(&row.partition(0)?) else { continue };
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
