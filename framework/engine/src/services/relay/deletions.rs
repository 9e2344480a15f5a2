//! Detects rows that another program deletes from the outbox. Their events are never published.
//!
//! The database counts all deleted rows, and the relay counts its own. The database's count lags, so the
//! comparison always favours the relay: it may overlook a few foreign deletes, but does not invent any.

use std::time::{Duration, Instant};

use crate::model::store::Fence;

/// Postgres adds the deletes of a session to its statistics within this time.
const STATISTICS_LAG: Duration = Duration::from_secs(60);
const WARN_EVERY: Duration = Duration::from_secs(60);

/// The two counts at one moment, taken while this process holds the ledger.
#[derive(Clone, Copy)]
pub(super) struct DeleteCounts {
    pub(super) claim: Fence,
    pub(super) all: i64,
    pub(super) own: i64,
}

/// Compares the two counts over time.
pub(super) struct ForeignDeleteDetector {
    previous: Option<DeleteCounts>,
    /// The difference between the counts that is explained or already reported.
    accepted: Option<i64>,
    /// Two earlier values of the relay's own count. The database has certainly counted the first.
    own_before: [i64; 2],
    rotated: Instant,
    warned: Option<Instant>,
}

impl ForeignDeleteDetector {
    pub(super) fn new(now: Instant) -> Self {
        Self { previous: None, accepted: None, own_before: [0, 0], rotated: now, warned: None }
    }

    /// Takes the next sample, if there is one. Returns the number of foreign deletes when a warning is due.
    pub(super) fn observe(&mut self, sample: Option<DeleteCounts>, now: Instant) -> Option<i64> {
        let previous = std::mem::replace(&mut self.previous, sample);
        let continues = |sample: &DeleteCounts| {
            previous.is_some_and(|previous| previous.claim == sample.claim && previous.all <= sample.all)
        };
        // Another process may have held the ledger, or the statistics were reset. Starting one sample later
        // gives the last deletes of that process time to be counted.
        let Some(DeleteCounts { all, own, .. }) = sample.filter(continues) else {
            self.accepted = None;
            return None;
        };
        if now >= self.rotated + STATISTICS_LAG {
            (self.own_before, self.rotated) = ([self.own_before[1], own], now);
        }
        let foreign = all - own - *self.accepted.get_or_insert(all - self.own_before[0]);
        if foreign <= 0 || self.warned.is_some_and(|warned| now < warned + WARN_EVERY) {
            return None;
        }
        (self.accepted, self.warned) = (Some(all - own), Some(now));
        Some(foreign)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each sample is the second, the epoch of the claim, the database's count and the relay's count.
    fn warnings(samples: &[(u64, i64, i64, i64)]) -> Vec<i64> {
        let start = Instant::now();
        let mut deletes = ForeignDeleteDetector::new(start);
        let observe = |&(second, epoch, all, own): &(u64, i64, i64, i64)| {
            let claim = Fence { epoch, token: uuid::Uuid::nil() };
            deletes.observe(Some(DeleteCounts { claim, all, own }), start + Duration::from_secs(second))
        };
        samples.iter().filter_map(observe).collect()
    }

    #[test]
    fn foreign_deletes_are_reported_once_a_minute() {
        let samples = [
            (0, 1, 9, 0),
            (1, 1, 9, 0),
            (2, 1, 319, 10),
            (3, 1, 324, 10),
            (70, 1, 324, 10),
            (140, 1, 324, 10),
        ];
        assert_eq!(warnings(&samples), [300, 5]);
    }

    #[test]
    fn late_statistics_and_the_deletes_of_another_process_are_not_reported() {
        assert_eq!(warnings(&[(0, 1, 0, 50), (1, 1, 0, 80), (9, 1, 80, 80)]), [0; 0]);
        assert_eq!(
            warnings(&[(0, 1, 0, 0), (1, 1, 0, 0), (9, 3, 400, 0), (10, 3, 500, 0), (11, 3, 500, 0)]),
            [0; 0]
        );
    }
}
