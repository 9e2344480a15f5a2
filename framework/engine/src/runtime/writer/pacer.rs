//! Spaces out the transactions that are not full.
//!
//! Each transaction leaves a dead version of its offset rows. While a backup holds a snapshot, the database
//! cannot remove those versions, and every update has to pass all of them. The pacer therefore waits longer
//! when advancing the offsets becomes slow.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use crate::model::settings::defaults::BATCH_INTERVAL_MAX;

/// The interval is at least this multiple of the slowdown, which then takes at most 2 % of a writer's time.
const SLOWDOWN_FACTOR: u32 = 50;
/// A slowdown counts once it has affected this many consecutive transactions.
const SAMPLES: usize = 8;

pub(crate) struct CommitPacer {
    /// The option `batch.interval`. Zero turns the pacer off.
    configured: Duration,
    /// When the previous batch was closed, unless it was full.
    previous: Option<Instant>,
    /// The fastest advance on this connection. It stands for the network, which is no load on the database.
    fastest: Duration,
    recent: VecDeque<Duration>,
}

impl CommitPacer {
    pub(crate) fn new(configured: Duration) -> Self {
        Self { configured, previous: None, fastest: Duration::MAX, recent: VecDeque::new() }
    }

    /// Records that a batch was closed. The rest of a backlog may follow a full batch at once.
    pub(crate) fn closed(&mut self, now: Instant, is_full: bool) {
        self.previous = (!is_full).then_some(now);
    }

    /// Records how long a committed transaction took to advance its offsets.
    pub(crate) fn advanced(&mut self, took: Duration) {
        self.fastest = self.fastest.min(took);
        if self.recent.len() == SAMPLES {
            self.recent.pop_front();
        }
        self.recent.push_back(took);
    }

    /// Forgets the measurements, because the next connection may lead to a more distant server.
    pub(crate) fn disconnected(&mut self) {
        *self = Self::new(self.configured);
    }

    /// Returns when a batch that is not full may be written, if it would otherwise be written at `due`.
    pub(crate) fn delay(&self, due: Instant) -> Instant {
        self.previous.map_or(due, |previous| due.max(previous + self.interval()))
    }

    fn interval(&self) -> Duration {
        if self.configured.is_zero() {
            return Duration::ZERO;
        }
        let slowdown = self.recent.iter().min().map_or(Duration::ZERO, |took| *took - self.fastest);
        (slowdown * SLOWDOWN_FACTOR).min(BATCH_INTERVAL_MAX).max(self.configured)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    fn interval_after(pacer: &mut CommitPacer, transactions: usize, milliseconds: u32) -> u128 {
        (0..transactions).for_each(|_| pacer.advanced(milliseconds * MS));
        pacer.interval().as_millis()
    }

    #[test]
    fn only_a_lasting_slowdown_lengthens_the_interval() {
        let pacer = &mut CommitPacer::new(100 * MS);
        assert_eq!(interval_after(pacer, 20, 30), 100, "a distant database is not a slow one");
        assert_eq!(interval_after(pacer, SAMPLES - 1, 36), 100);
        assert_eq!(interval_after(pacer, 1, 36), 300);
        assert_eq!(interval_after(pacer, SAMPLES, 500), 1000);
        assert_eq!(interval_after(pacer, 1, 31), 100, "the backup has ended");
        pacer.disconnected();
        assert_eq!(interval_after(pacer, 20, 80), 100);
    }

    #[test]
    fn an_interval_of_zero_never_grows() {
        let pacer = &mut CommitPacer::new(Duration::ZERO);
        pacer.advanced(MS);
        assert_eq!(interval_after(pacer, 20, 500), 0);
    }
}
