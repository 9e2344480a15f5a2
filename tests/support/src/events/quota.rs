//! Limits the number and rate of events. A steady trickle gives every fault work to hit, and bursts can be
//! requested.

use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

const MAX_TRICKLE_EVENTS: i64 = 5;
const PAUSE: Duration = Duration::from_millis(60);

/// The event budget that all writers share.
#[derive(Debug)]
pub struct Quota(Mutex<State>);

#[derive(Debug)]
struct State {
    taken: i64,
    burst_end: i64,
    total: i64,
}

impl Quota {
    /// Allows `total` events.
    pub fn new(total: i64) -> Self {
        Self(Mutex::new(State { taken: 0, burst_end: 0, total }))
    }

    /// Returns the size of the next transaction, up to `most` in a burst, and its pause. Returns `None` when
    /// the quota is used up.
    pub fn take(&self, most: i64) -> Option<(i64, Duration)> {
        let mut state = self.lock();
        let (wanted, pause) = match state.burst_end - state.taken {
            left @ 1.. => (left.min(most), Duration::ZERO),
            _ => (most % MAX_TRICKLE_EVENTS + 1, PAUSE),
        };

        let count = wanted.min(state.total - state.taken);
        state.taken += count;
        (count > 0).then_some((count, pause))
    }

    /// Returns the number of events that have been written or are about to be.
    pub fn taken(&self) -> i64 {
        self.lock().taken
    }

    /// Lets the writers run without pauses until `taken` events have been taken.
    pub fn burst_until(&self, taken: i64) {
        self.lock().burst_end = taken;
    }

    /// Allows no further events.
    pub fn close(&self) {
        let mut state = self.lock();
        state.total = state.taken;
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("the quota's lock")
    }
}
