//! Stops the partitions of a transaction that custom code has ended by itself.
//!
//! After such a *stray commit*, any part of the rows may be stored, and the offsets are not. Neither a retry
//! nor a skip is safe. The partitions are stored as paused, because only that state survives a claim.

use std::time::Duration;

use crate::model::error::{Failure, FailureCause};
use crate::model::position::Interval;
use crate::model::record::TopicPartition;
use crate::model::store::halts::STRAY_COMMIT;
use crate::model::store::{Fence, Store, StoredState};
use crate::util::back_off::back_off;

/// What an operator must do before the `reset` that ends the stop.
const ADVICE: &str = "Fix the code, and find out which of these records were applied. To continue at the \
                          first one that was not";
/// The same after a replay, which does not move the offset.
const ADVICE_AFTER_REPLAY: &str = "Fix the code. Run dead-letters discard for each dead letter that was applied, or the next replay repeats \
     it. To continue afterwards";

/// This part of a reason is a stored format.
const OF_REPLAY: &str = " while it replayed the dead letters";

const ATTEMPTS: u32 = 5;
const ATTEMPT_MAX: Duration = Duration::from_secs(10);

/// Returns the failure with which a store reports a stray commit. `how` lists the possible causes.
pub fn failure(how: &str) -> Failure {
    let message = format!(
        "custom code ended the transaction by itself, with {how}, and may have committed rows without their \
         offsets. Remove that statement, or use a savepoint"
    );
    Failure::fatal(message).with_cause(FailureCause::StrayCommit)
}

/// Returns the stored reason for a partition whose transaction had these offsets.
pub fn reason(records: Interval) -> String {
    format!("{STRAY_COMMIT} for {} without storing the offset", describe(records))
}

/// Does the same as [`reason`] for a replay.
pub(crate) fn reason_of_replay(letters: Interval) -> String {
    format!("{STRAY_COMMIT}{OF_REPLAY} at {}", describe(letters))
}

fn describe(Interval { from, to }: Interval) -> String {
    if to - from > 1 { format!("offsets {from} to {}", to - 1) } else { format!("offset {from}") }
}

/// Returns the advice for a partition with this reason and stored offset, and the options of its `reset`.
pub fn advice(reason: &str, stored: i64) -> (&'static str, String) {
    if reason.trim_start_matches(STRAY_COMMIT).starts_with(OF_REPLAY) {
        (ADVICE_AFTER_REPLAY, format!("--to {stored} --expect {stored}"))
    } else {
        (ADVICE, format!("--to OFFSET --expect {stored}"))
    }
}

/// Stores the stop of a partition.
///
/// # Errors
/// Returns a failure that ends the sink, because nothing else would then prevent a retry.
pub(crate) async fn stop<S: Store>(
    store: &S,
    place: &TopicPartition,
    fence: Fence,
    reason: &str,
) -> Result<(), Failure> {
    for attempt in 0..ATTEMPTS {
        let storing = store.note_state(place, fence, StoredState::Paused.as_str(), Some(reason), None);
        if let Ok(Ok(())) = tokio::time::timeout(ATTEMPT_MAX, storing).await {
            return Ok(());
        }
        tokio::time::sleep(back_off(Duration::from_millis(200), attempt)).await;
    }

    let message = format!(
        "{place}: {reason}. The database did not store this stop, so check the rows of all partitions before \
         you start the sink again"
    );
    Err(Failure::fatal(message).with_cause(FailureCause::UnsafeToRestart))
}
