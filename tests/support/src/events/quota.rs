//! How many events may be written, and how fast: a trickle all the time, so that every fault finds work, and a rush on demand.

use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

const TRICKLE: i64 = 5;
const PAUSE: Duration = Duration::from_millis(60);

/// Shared by all who write.
#[derive(Debug)]
pub struct Quota(Mutex<State>);

#[derive(Debug)]
struct State {
    taken: i64,
    rush_to: i64,
    total: i64,
}

impl Quota {
    /// So many events in all.
    pub fn new(total: i64) -> Self {
        Self(Mutex::new(State { taken: 0, rush_to: 0, total }))
    }

    /// The size of the next transaction, up to `most` in a rush, and the pause that goes with it; none at the end.
    pub fn take(&self, most: i64) -> Option<(i64, Duration)> {
        let mut state = self.lock();
        let (wanted, pause) = match state.rush_to - state.taken {
            left @ 1.. => (left.min(most), Duration::ZERO),
            _ => (most % TRICKLE + 1, PAUSE),
        };
        let count = wanted.min(state.total - state.taken);
        state.taken += count;
        (count > 0).then_some((count, pause))
    }

    /// Events that are written, or about to be.
    pub fn taken(&self) -> i64 {
        self.lock().taken
    }

    /// No pauses until so many are taken.
    pub fn rush_to(&self, taken: i64) {
        self.lock().rush_to = taken;
    }

    /// No more.
    pub fn close(&self) {
        let mut state = self.lock();
        state.total = state.taken;
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("the quota's lock")
    }
}
