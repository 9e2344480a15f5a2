//! Measures how long the records have waited whose handlers ask for a limited retry.
//!
//! As with `foreign_key_wait`, the records that were read together with one that has waited in vain do not
//! wait again for the same reason. A partition with thousands of them would otherwise hardly advance.
//!
//! Invariant: an outage does not use up a wait. A failure of the database restarts the wait, and a long pause
//! between two attempts counts only as one back-off.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::model::error::Reason;
use crate::model::record::TopicPartition;
use crate::model::suspicion::RetryLimit;
use crate::util::back_off;

/// The waits of a sink, at most one per partition.
#[derive(Debug, Default)]
pub(crate) struct RetryWaits(Mutex<HashMap<TopicPartition, RetryWait>>);

#[derive(Debug)]
struct RetryWait {
    /// The waiting record, and those that had been read when its wait began.
    records: Range<i64>,
    reason: Reason,
    waited: Duration,
    last_attempt: Instant,
}

impl RetryWaits {
    /// Notes an attempt at the first of `records`, and returns whether that record has reached its limit.
    pub(super) fn note_attempt(
        &self,
        place: &TopicPartition,
        records: Range<i64>,
        RetryLimit { duration: limit, reason }: RetryLimit,
        now: Instant,
    ) -> bool {
        let offset = records.start;
        let applies = |wait: &RetryWait| {
            let is_shared = wait.waited >= limit && wait.reason == reason && wait.records.contains(&offset);
            wait.records.start == offset || is_shared
        };

        let mut waits = self.lock();
        let earlier = waits.remove(place).filter(applies);
        let mut wait =
            earlier.unwrap_or(RetryWait { records, reason, waited: Duration::ZERO, last_attempt: now });
        wait.waited += now.saturating_duration_since(wait.last_attempt).min(back_off::MAX);
        wait.last_attempt = now;

        waits.entry(place.clone()).or_insert(wait).waited >= limit
    }

    /// Ends a wait once the stored offset has passed its records.
    pub(super) fn stored(&self, place: &TopicPartition, offset: i64) {
        let mut waits = self.lock();
        if waits.get(place).is_some_and(|wait| offset >= wait.records.end) {
            waits.remove(place);
        }
    }

    /// Restarts the wait of a partition.
    pub(crate) fn forget(&self, place: &TopicPartition) {
        self.lock().remove(place);
    }

    /// Restarts all waits.
    pub(super) fn forget_all(&self) {
        self.lock().clear();
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<TopicPartition, RetryWait>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_wait_that_has_ended_in_vain_is_shared() {
        let waits = RetryWaits::default();
        let place = TopicPartition::new("t", 0);
        let begin = Instant::now();

        for (second, records, code, expected, why) in [
            (0, 0..50, "a", false, "the first attempt"),
            (5, 0..50, "a", false, "too early"),
            (9, 1..50, "a", false, "the first record has succeeded, so the second has its own wait"),
            (900, 1..60, "a", false, "a long pause counts as one back-off"),
            (903, 1..60, "a", true, "the limit is reached"),
            (903, 49..60, "a", true, "it was read together with the second record"),
            (903, 49..60, "b", false, "it has another reason"),
            (908, 49..70, "b", false, "too early"),
            (911, 49..70, "b", true, "the limit is reached"),
            (911, 60..70, "b", false, "it was read later"),
        ] {
            let now = begin + Duration::from_secs(second);
            assert_eq!(
                waits.note_attempt(
                    &place,
                    records,
                    RetryLimit { duration: Duration::from_secs(8), reason: Reason::custom(code).unwrap() },
                    now
                ),
                expected,
                "{why}"
            );
        }
    }
}
