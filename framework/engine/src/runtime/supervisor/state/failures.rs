//! Decides whether a partition that has failed is claimed again or halted.
//!
//! A partition that is retried is released, unassigned, and claimed again after a back-off. It then gets
//! transactions of its own until one commits.

use super::*;
use crate::clients::kafka::decompression;

/// A partition whose queue delivers errors instead of records is retried for this long without progress
/// before it stops.
const NO_PROGRESS_MAX: Duration = Duration::from_secs(600);
/// Read errors are forgotten after this long without one. A lasting cause repeats its error every few seconds.
const READ_ERRORS_FORGOTTEN_AFTER: Duration = Duration::from_secs(60);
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
                let halt = unreadable(partition.stored, &reason);
                partition.after_read_error(now, halt)
            }
            // Under one topic id, a current leader knows every stored epoch unless the log has lost it.
            GiveUpReason::Broken(ReadInterruption::UnknownEpoch) => {
                partition.after_read_error(now, PartitionHalt::truncated(None))
            }
            GiveUpReason::OtherTopicId => AfterRelease::Claim,
            // `skip` is not offered, because it passes only one offset of the batch.
            GiveUpReason::Broken(ReadInterruption::Decompression { offset, reason }) => {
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

            GiveUpReason::PurgedGap(reason) => AfterRelease::Halt(PartitionHalt::in_place(reason)),

            // Bad records stop the partition.
            GiveUpReason::TooManyBadRecords { bad, records } => {
                AfterRelease::Halt(PartitionHalt::too_many_bad_records(&bad, records))
            }
            GiveUpReason::Stopped { bad, leader_epoch } => {
                AfterRelease::Halt(PartitionHalt::at_bad_record(bad.shown_message(), leader_epoch))
            }
        };

        self.release_then(place, then, effects);
    }
}

impl AssignedPartition {
    /// Records an error that may pass. The partition is claimed again, unless such errors have kept arriving
    /// for [`NO_PROGRESS_MAX`].
    fn after_read_error(&mut self, now: Duration, halt: PartitionHalt) -> AfterRelease {
        let is_recent = |(_, last): &(_, Duration)| now.saturating_sub(*last) < READ_ERRORS_FORGOTTEN_AFTER;
        let first = self.read_errors.take().filter(is_recent).map_or(now, |(first, _)| first);
        if now.saturating_sub(first) >= NO_PROGRESS_MAX {
            return AfterRelease::Halt(halt);
        }

        self.read_errors = Some((first, now));
        AfterRelease::Claim
    }
}

/// Returns the halt for a partition that has had only read errors at its `stored` offset.
fn unreadable(stored: Option<i64>, error: &str) -> PartitionHalt {
    let at = stored.map_or_else(|| "its stored offset".to_owned(), |offset| format!("offset {offset}"));
    PartitionHalt::in_place(format!(
        "nothing could be read at {at} for {} minutes ({error}): the broker returns something other than \
         records there, such as a corrupt batch. Try another replica as the leader. A reset to a later \
         offset loses the records in between",
        NO_PROGRESS_MAX.as_secs() / 60
    ))
}
