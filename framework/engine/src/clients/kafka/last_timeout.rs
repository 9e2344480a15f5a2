//! Shares timeouts between the Kafka clients of one store, so that each need not wait for its own.
//!
//! Connections that die silently, for example at a firewall, usually die together. A store has about a dozen,
//! and librdkafka closes each only after its own timeout. One after the other, that would take a minute.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use super::monitor::locked;

/// A call that fails after this time is taken to have had no response. It is shorter than the shortest
/// request timeout, and longer than the wait for an offset that a transaction holds.
const SILENT_AFTER: Duration = Duration::from_secs(4);

/// The time at which a call last timed out. Clones share the value.
#[derive(Clone, Debug, Default)]
pub(super) struct LastTimeout(Arc<Mutex<Option<Instant>>>);

impl LastTimeout {
    /// Records a failed call if it was a timeout. Calls that waited concurrently count once.
    pub(super) fn failed(&self, began: Instant) {
        if began.elapsed() >= SILENT_AFTER && !self.came_after(began) {
            *locked(&self.0) = Some(Instant::now());
        }
    }

    /// Returns whether a timeout has occurred since `sound`. A client that last worked then should be
    /// replaced.
    pub(super) fn came_after(&self, sound: Instant) -> bool {
        locked(&self.0).is_some_and(|last_timeout| last_timeout > sound)
    }
}
