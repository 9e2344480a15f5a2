//! Checks that the position in a claimed row can be read from. It is compared with the start and end of the
//! log, and with the consumer group's offsets.
//!
//! Invariant: if the brokers report leader epochs, a position above 0 is handed out only with an epoch, and
//! only after that has been stored.

use std::fmt::Display;

use super::*;
use crate::clients::kafka::PartitionBounds;
use crate::model::store::Row;
use crate::model::store::built_in;
use crate::util::ordered::ordered_map;
use crate::util::partition_log::log_partition;

/// A warning is logged once a partition has waited this long for its start and end offsets.
const SILENT_AFTER: Duration = Duration::from_secs(10);
/// The delay before an invalid position is checked a second time. The partition stops only if that confirms
/// it.
const CONFIRM_AFTER: Duration = Duration::from_secs(5);

/// How long some partitions have waited for their start and end offsets, and whether the log says so.
struct WaitForEnds {
    began: Instant,
    is_logged: bool,
}

impl WaitForEnds {
    fn is_long(&self) -> bool {
        self.began.elapsed() >= SILENT_AFTER
    }
}

impl<S: Store> Claimer<S> {
    /// Checks the positions of claimed partitions before they are assigned. An invalid position is checked a
    /// second time before its partition stops.
    pub(super) async fn check_positions(self: Arc<Self>, claimed: Vec<ClaimedRow>) {
        self.read_ranges(&claimed).await;
        let others = self.read_by_others(&claimed).await;

        self.with_ends(claimed, |ClaimedRow { want, claim, row }, ends| {
            let theirs = others.get(&want.place).copied();
            if row.paused {
                tokio::spawn(Arc::clone(&self).paused(want.place, claim, row, theirs));
            } else if let Some(theirs) = theirs {
                let halt = PartitionHalt::overtaken(row.offset, theirs);
                let found = ClaimFinding::Ours { fence: row.fence, offset: row.offset };
                self.send_result(ClaimResult::Halted { place: want.place, claim, halt, found });
            } else if PositionValidity::new(row.offset, &ends) == PositionValidity::Readable
                || is_left_to_epoch_check(&want, &row, &ends)
            {
                if row.offset == ends.log_start {
                    self.read_from_beginning.insert(&want.place);
                }
                self.send_result(ClaimResult::claimed(want, claim, row));
            } else {
                tokio::spawn(Arc::clone(&self).confirm(want, claim, row));
            }
        })
        .await;
    }

    /// Returns the offset of each partition that must stop because another program is ahead. It retries until
    /// the brokers answer.
    async fn read_by_others(&self, claimed: &[ClaimedRow]) -> BTreeMap<TopicPartition, i64> {
        let mut attempts = 0;
        loop {
            let wanted =
                claimed.iter().filter(|ClaimedRow { want, claim, .. }| self.current.is(&want.place, *claim));
            let stored = ordered_map(wanted.map(|claimed| (claimed.want.place.clone(), claimed.row.offset)));
            if stored.is_empty() {
                return BTreeMap::new();
            }

            let reason = match self.starts.overtaken(&*self.store, &stored).await {
                Ok(others) => return others,
                Err(failure) => format!("claim: {failure}"),
            };
            if self.report_stall(stored.keys(), "group", &reason) {
                tracing::warn!("{reason}; trying again");
            }
            attempts += 1;
            tokio::time::sleep(back_off(RETRY_DELAY, attempts)).await;
        }
    }

    /// Halts a paused partition. The reason in its row shows who paused it. `read_to` is the offset of
    /// another program that is ahead, which stops the partition after the pause.
    async fn paused(
        self: Arc<Self>,
        place: TopicPartition,
        claim: ClaimNumber,
        row: Claimed,
        read_to: Option<i64>,
    ) {
        match self.serialized_query("reading the pause reason", self.store.state_reason(&place)).await {
            Ok(reason) => {
                let found = ClaimFinding::Ours { fence: row.fence, offset: row.offset };
                self.send_result(ClaimResult::Halted {
                    place,
                    claim,
                    halt: PartitionHalt { read_to, ..PartitionHalt::paused(reason) },
                    found,
                });
            }
            Err(failure) => {
                tracing::debug!("{place}: the pause reason could not be read: {failure}; trying again");
                self.restart_claim(place, claim);
            }
        }
    }

    /// Calls `hand_out` with the start and end offsets of each partition as they become known, and retries
    /// until all are. A row that lacks a leader epoch gets one first. A partition without a leader does not
    /// hold back the others. Claims that are no longer current are dropped.
    async fn with_ends(
        &self,
        mut claimed: Vec<ClaimedRow>,
        mut hand_out: impl FnMut(ClaimedRow, PartitionBounds),
    ) {
        let mut wait = WaitForEnds { began: Instant::now(), is_logged: false };

        for attempts in 1.. {
            claimed.retain(|ClaimedRow { want, claim, .. }| self.current.is(&want.place, *claim));
            if claimed.is_empty() {
                return;
            }

            let answered = self.take_answered(&mut claimed, &mut wait).await;
            claimed.extend(self.hand_out_with_epochs(answered, &mut hand_out).await);
            if claimed.is_empty() {
                return;
            }

            tokio::time::sleep(back_off(RETRY_DELAY, attempts)).await;
        }
    }

    /// Asks Kafka once for the start and end offsets. The rows that get an answer are removed from `claimed`,
    /// and returned with it.
    async fn take_answered(
        &self,
        claimed: &mut Vec<ClaimedRow>,
        wait: &mut WaitForEnds,
    ) -> Vec<(ClaimedRow, PartitionBounds)> {
        let places = Vec::from_iter(claimed.iter().map(|ClaimedRow { want, .. }| want.place.clone()));
        let answers = match self.monitor.ends(&places).await {
            Ok(answers) => answers,
            // Unreachable brokers are logged once for the whole sink, so nothing is logged here.
            Err(error) if wait.is_long() => {
                self.report_stall(&places, "kafka", &error.to_string());
                return Vec::new();
            }
            Err(error) => {
                tracing::debug!("reading start and end offsets: {error}; trying again");
                return Vec::new();
            }
        };

        let mut answered = Vec::new();
        for (row, answer) in std::mem::take(claimed).into_iter().zip(answers) {
            match answer {
                Ok(ends) => answered.push((row, ends)),
                Err(reason) => {
                    self.report_silence(&row.want.place, &reason, wait);
                    claimed.push(row);
                }
            }
        }
        answered
    }

    /// Reports a partition that has waited long for its offsets. Only the first one of a wait is logged.
    fn report_silence(&self, place: &TopicPartition, reason: &impl Display, wait: &mut WaitForEnds) {
        if !wait.is_long() {
            return;
        }

        let reason =
            format!("it is claimed, and is waiting for Kafka to return its start and end offsets: {reason}");
        if self.report_stall([place], "ends", &reason) && !wait.is_logged {
            wait.is_logged = true;
            log_partition!(warn, place, "{place}: {reason}");
        }
    }

    /// Hands each row out once it has its leader epoch. Returns the rows whose epochs could not be stored.
    async fn hand_out_with_epochs(
        &self,
        answered: Vec<(ClaimedRow, PartitionBounds)>,
        hand_out: &mut impl FnMut(ClaimedRow, PartitionBounds),
    ) -> Vec<ClaimedRow> {
        let (mut lacking, ready): (Vec<_>, Vec<_>) =
            answered.into_iter().partition(|(claimed, ends)| missing_epoch(&claimed.row, ends).is_some());

        // The rows that need no epoch do not wait for the database.
        ready.into_iter().for_each(|(row, ends)| hand_out(row, ends));

        if !self.store_epochs(&mut lacking).await {
            return lacking.into_iter().map(|(row, _)| row).collect();
        }
        lacking.into_iter().for_each(|(row, ends)| hand_out(row, ends));
        Vec::new()
    }

    /// Gives these rows the epochs of their current leaders, in the store and in memory. Returns whether that
    /// has succeeded.
    async fn store_epochs(&self, lacking: &mut [(ClaimedRow, PartitionBounds)]) -> bool {
        let epochs = Vec::from_iter(lacking.iter().filter_map(|(ClaimedRow { want, row, .. }, ends)| {
            let seen =
                Row { place: want.place.clone(), fence: row.fence, offset: row.offset, leader_epoch: None };
            Some((seen, missing_epoch(row, ends)?))
        }));
        if epochs.is_empty() {
            return true;
        }

        if let Err(failure) = self
            .serialized_query("storing the leader epochs", built_in::note_epochs(&*self.store, &epochs))
            .await
        {
            let reason = format!("claim: {failure}");
            if self.report_stall(epochs.iter().map(|(seen, _)| &seen.place), &stall_kind(&failure), &reason) {
                tracing::warn!("{reason}; trying again");
            }
            return false;
        }

        lacking.iter_mut().for_each(|(claimed, ends)| claimed.row.leader_epoch = ends.leader_epoch);
        true
    }

    /// Checks an invalid position a second time, and then continues or stops the partition.
    async fn confirm(self: Arc<Self>, want: Wanted, claim: ClaimNumber, row: Claimed) {
        tokio::time::sleep(CONFIRM_AFTER).await;

        let mut found = None;
        self.with_ends(vec![ClaimedRow { want, claim, row }], |row, ends| found = Some((row, ends))).await;
        let Some((ClaimedRow { want, claim, row }, ends)) = found else { return };

        let place = want.place.clone();
        let validity = PositionValidity::new(row.offset, &ends);
        let reason = match validity {
            PositionValidity::Readable => return self.send_result(ClaimResult::claimed(want, claim, row)),
            PositionValidity::Expired => match self.on_expired {
                OnExpired::Continue(policy) => {
                    return self.skip_expired(want, claim, row, &ends, policy).await;
                }
                OnExpired::Stop => describe_expired(row.offset, &ends),
            },
            PositionValidity::Beyond => format!(
                "the stored offset {} is above the high watermark {}: the topic was truncated or created again",
                row.offset, ends.high_watermark
            ),
        };

        let fault =
            if validity == PositionValidity::Expired { OffsetFault::Expired } else { OffsetFault::Invalid };
        let halt = PartitionHalt::with_fault(fault, reason);
        let found = ClaimFinding::Ours { fence: row.fence, offset: row.offset };
        self.send_result(ClaimResult::Halted { place, claim, halt, found });
    }

    /// Moves an expired position to where `on_expired` says, and records the lost range as an event.
    async fn skip_expired(
        self: &Arc<Self>,
        want: Wanted,
        claim: ClaimNumber,
        row: Claimed,
        ends: &PartitionBounds,
        policy: StartPolicy,
    ) {
        let place = want.place.clone();
        let offset = match starts::resolve(&self.monitor, std::slice::from_ref(&place), policy).await {
            Ok(offsets) => offsets.first().copied().unwrap_or(ends.log_start).max(ends.log_start),
            Err(failure) => {
                log_partition!(warn, place, "{place}: resolving {policy}: {failure}; trying again");
                return self.restart_claim(place, claim);
            }
        };

        let reason = format!(
            "expired: offsets {}..{} are gone; continuing at {offset} because of on_expired = {policy}",
            row.offset, ends.log_start
        );
        let forward = self.store.forward(&place, row.fence, row.offset, offset, &reason);
        match self.with_timeout("advancing the stored offset", forward).await {
            Ok(true) => {
                log_partition!(warn, place, "{place}: {reason}");

                // The new offset needs its own leader epoch.
                let moved = ClaimedRow { want, claim, row: Claimed { offset, leader_epoch: None, ..row } };
                self.with_ends(vec![moved], |ClaimedRow { want, claim, row }, _| {
                    self.send_result(ClaimResult::claimed(want, claim, row))
                })
                .await;
            }
            // Somebody else changed the row, or an earlier attempt succeeded and its reply was lost. A new
            // claim finds out which.
            Ok(false) => self.restart_claim(place, claim),
            Err(failure) => {
                log_partition!(
                    warn,
                    place,
                    "{place}: advancing past an expired offset: {failure}; trying again"
                );
                self.restart_claim(place, claim);
            }
        }
    }
}

/// Where a stored offset lies relative to the start and end of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PositionValidity {
    /// The offset is within the log, or exactly at its end.
    Readable,
    /// The offset is below the log start offset.
    Expired,
    /// The offset is above the high watermark. The last stable offset is not used here, because an open
    /// transaction would look like a truncation.
    Beyond,
}

impl PositionValidity {
    fn new(offset: i64, ends: &PartitionBounds) -> Self {
        if offset < ends.log_start {
            Self::Expired
        } else if offset > ends.high_watermark {
            Self::Beyond
        } else {
            Self::Readable
        }
    }
}

/// Returns the reason for which a partition stops at an offset below the start of its log.
fn describe_expired(offset: i64, ends: &PartitionBounds) -> String {
    let PartitionBounds { log_start, high_watermark, .. } = *ends;
    let remaining = if high_watermark > log_start {
        format!("{log_start} to {} exist", high_watermark - 1)
    } else {
        format!("and the partition is empty; the next record gets offset {high_watermark}")
    };

    format!(
        "the stored offset {offset} has expired: {} offsets ({offset} to {}) are gone from the log, {remaining}",
        log_start - offset,
        log_start - 1
    )
}

/// Returns the leader epoch to store in a row that has none, such as a new or an adopted one. The epoch of the
/// current leader is valid if its log reaches the offset. Offset 0 needs none, because nothing precedes it.
fn missing_epoch(row: &Claimed, ends: &PartitionBounds) -> Option<i32> {
    ends.leader_epoch
        .filter(|_| row.leader_epoch.is_none() && (1..=ends.high_watermark).contains(&row.offset))
}

/// Returns whether a position beyond the end of the log can be left to the leader epoch check. That needs a
/// known topic id and leader epoch. The leader then reports where the logs diverge as soon as the consumer
/// fetches from there.
fn is_left_to_epoch_check(want: &Wanted, row: &Claimed, ends: &PartitionBounds) -> bool {
    PositionValidity::new(row.offset, ends) == PositionValidity::Beyond
        && row.leader_epoch.is_some()
        && !want.topic.id.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_position_is_readable_from_the_log_start_to_the_end_itself() {
        let ends =
            PartitionBounds { log_start: 500, high_watermark: 901, last_stable: 800, leader_epoch: None };
        for (offset, expected) in [
            (100, PositionValidity::Expired),
            (499, PositionValidity::Expired),
            (500, PositionValidity::Readable),
            (850, PositionValidity::Readable),
            (901, PositionValidity::Readable),
            (902, PositionValidity::Beyond),
        ] {
            assert_eq!(PositionValidity::new(offset, &ends), expected, "{offset}");
        }
        let empty = PartitionBounds { log_start: 0, high_watermark: 0, last_stable: 0, leader_epoch: None };
        assert_eq!(PositionValidity::new(0, &empty), PositionValidity::Readable);
    }
}
