//! Measures how long a store waits for an answer from its server.
//!
//! A batch is encoded before its transaction begins, so the measurement is shared by the store, its sessions
//! and the tables that they have read. It affects only how rows are sent, and never which rows result.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

/// A slow answer raises the estimate by at most this fraction, because it usually comes from a busy moment.
const RISE_DIVISOR: u64 = 16;

/// What is known about the way from a store to its server.
#[derive(Debug, Default)]
pub(crate) struct Link {
    /// The round trip in microseconds, or 0 before the first measurement.
    round_trip: AtomicU64,
    /// The round trip that takes the place of all measurements.
    assumed: Option<Duration>,
    is_pooled: AtomicBool,
}

impl Link {
    pub(super) fn assuming(round_trip: Duration) -> Self {
        Self { assumed: Some(round_trip), ..Self::default() }
    }

    /// Notes how long the server took to answer a statement that needs almost no work.
    pub(super) fn note_answer(&self, took: Duration, is_pooled: bool) {
        let (measured, earlier) = (micros(took), self.round_trip.load(Ordering::Relaxed));
        let estimate =
            if earlier == 0 { measured } else { measured.min(earlier + earlier / RISE_DIVISOR + 1) };

        self.round_trip.store(estimate, Ordering::Relaxed);
        self.is_pooled.store(is_pooled, Ordering::Relaxed);
    }

    /// Returns the round trip in microseconds.
    pub(crate) fn round_trip(&self) -> u64 {
        self.assumed.map_or_else(|| self.round_trip.load(Ordering::Relaxed), micros)
    }

    /// Returns whether sessions go through a pooler, and so keep no prepared statements.
    pub(crate) fn is_pooled(&self) -> bool {
        self.is_pooled.load(Ordering::Relaxed)
    }
}

fn micros(duration: Duration) -> u64 {
    duration.as_micros() as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_estimate_ignores_a_slow_answer_but_follows_a_lasting_change() {
        let link = Link::default();
        let answer = |micros| link.note_answer(Duration::from_micros(micros), false);

        [900, 200, 50_000].into_iter().for_each(answer);
        assert_eq!(link.round_trip(), 213);

        [20_000; 80].into_iter().for_each(answer);
        assert_eq!(link.round_trip(), 20_000);
    }
}
