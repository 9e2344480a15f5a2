//! Decides whether a partition that has failed is claimed again or halted.
//!
//! A partition that is retried is released, unassigned, and claimed again after a back-off. It then gets
//! transactions of its own until one commits.

use super::*;
use crate::clients::kafka::decompression;

/// A partition whose queue delivers errors instead of records is retried for this long without progress
/// before it stops.
const NO_PROGRESS_MAX: Duration = Duration::from_secs(600);
/// A partition that is fenced more often than this within a minute has two owners, and stops.
const FENCED_MAX: usize = 10;
const FENCED_WITHIN: Duration = Duration::from_secs(60);

impl PartitionMachine {
    pub(super) fn on_gone(
        &mut self,
        place: &TopicPartition,
        claim: ClaimNumber,
        reason: GiveUpReason,
        effects: &mut Vec<PartitionEffect>,
    ) {
        let now = self.now;
        let Some(partition) = self.current(place, claim) else { return };
        partition.attempts = partition.attempts.saturating_add(1);
        if matches!(reason, GiveUpReason::Broken(_)) {
            partition.broken_since.get_or_insert(now);
            partition.read_error = None;
        }

        let then = match reason {
            // Someone else has locked or changed the offset row.
            GiveUpReason::NotMine => {
                partition.fenced_at.retain(|at| now.saturating_sub(*at) < FENCED_WITHIN);
                partition.fenced_at.push(now);
                if partition.fenced_at.len() > FENCED_MAX {
                    partition.fenced_at.clear();
                    let other = partition.other_owner.as_deref().unwrap_or("another process");
                    AfterRelease::Halt(PartitionHalt::in_place(format!(
                        "fenced more than {FENCED_MAX} times within a minute, by {other}: two processes are \
                         competing for this partition"
                    )))
                } else {
                    AfterRelease::Claim
                }
            }
            GiveUpReason::Contended | GiveUpReason::StrayCommit => AfterRelease::Claim,
            GiveUpReason::Rewound { .. } | GiveUpReason::UnexpectedOffset { .. } => {
                // The change has already been reported, so the next claim must not report it again.
                partition.stored = None;
                AfterRelease::Claim
            }

            // The records cannot be written yet.
            GiveUpReason::TableFailed
            | GiveUpReason::MissingParentRow { .. }
            | GiveUpReason::Waiting { .. } => {
                partition.is_isolated = true;
                AfterRelease::Claim
            }

            // Reading was interrupted.
            GiveUpReason::Broken(ReadInterruption::OutOfRange(reason) | ReadInterruption::Error(reason)) => {
                partition.read_error = Some(reason);
                AfterRelease::Claim
            }
            GiveUpReason::OtherTopicId => AfterRelease::Claim,
            // `skip` is not offered, because it passes only one offset of the batch.
            GiveUpReason::Broken(ReadInterruption::Decompression { offset, reason }) => {
                partition.broken_since = None;
                AfterRelease::Halt(PartitionHalt::in_place(decompression::explain(Some(offset), &reason)))
            }
            // The next claim finds out whether any truncated records were stored. If they were only read, the
            // partition continues.
            GiveUpReason::Broken(ReadInterruption::Truncated { intact: Some(intact) }) => {
                partition.intact_until = Some(intact);
                AfterRelease::Claim
            }
            GiveUpReason::Broken(ReadInterruption::Missing { from, to }) => {
                AfterRelease::Halt(PartitionHalt::in_place(format!(
                    "because of a bug in oncesink, records between offsets {from} and {to} were read but did \
                 not reach the database, so nothing from {from} on is written. A restart reads them again \
                 from the stored offset; please report this bug"
                )))
            }
            GiveUpReason::Broken(ReadInterruption::Truncated { intact: None }) => {
                AfterRelease::Halt(PartitionHalt::truncated(None))
            }

            // Bad records stop the partition.
            GiveUpReason::TooManyBadRecords { bad, records } => {
                AfterRelease::Halt(PartitionHalt::too_many_bad_records(&bad, records))
            }
            GiveUpReason::Stopped { bad, leader_epoch } => {
                AfterRelease::Halt(PartitionHalt::at_bad_record(bad.message, leader_epoch))
            }
        };

        self.release_then(place, then, effects);
    }

    /// Advances the time, and stops the partitions that have been retried for too long without progress.
    pub(super) fn on_tick(&mut self, now: Duration, effects: &mut Vec<PartitionEffect>) {
        self.now = now;
        let overdue = |since: Duration| now.saturating_sub(since) >= NO_PROGRESS_MAX;
        let stuck: Vec<TopicPartition> = self
            .partitions
            .iter_mut()
            .filter(|(_, partition)| partition.broken_since.is_some_and(overdue))
            .map(|(place, partition)| {
                partition.broken_since = None;
                place.clone()
            })
            .collect();
        for place in stuck {
            let partition = self.partitions.get(&place);
            let error = partition.and_then(|partition| partition.read_error.as_ref());
            let error = error.map(|reason| format!(" ({reason})")).unwrap_or_default();
            let at = partition.and_then(|partition| partition.stored);
            let at = at.map_or_else(|| "its stored offset".to_owned(), |offset| format!("offset {offset}"));
            let halt = PartitionHalt::in_place(format!(
                "nothing could be read at {at} for {} minutes{error}: the broker returns something other \
                 than records there, such as a corrupt batch. Try another replica as the leader. A reset to \
                 a later offset loses the records in between",
                NO_PROGRESS_MAX.as_secs() / 60
            ));
            self.release_then(&place, AfterRelease::Halt(halt), effects);
        }
    }
}
