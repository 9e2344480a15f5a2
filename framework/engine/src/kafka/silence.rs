//! What one client has learnt by waiting, the others of its store need not wait for.
//!
//! Connections that die without a word, as behind a firewall that forgets them, mostly die together. A store has a dozen, and librdkafka gives up each only
//! after a timeout of its own: one after the other that takes a minute.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use super::monitor::locked;

/// A call that fails later than this got no answer. Below the shortest timeout of a question, and above the wait for an offset that is held.
const SILENT_AFTER: Duration = Duration::from_secs(4);

/// When a call was last given up. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(super) struct Silence(Arc<Mutex<Option<Instant>>>);

impl Silence {
    /// Takes in a failed call. Calls that waited side by side count once.
    pub(super) fn failed(&self, began: Instant) {
        if began.elapsed() >= SILENT_AFTER && !self.came_after(began) {
            *locked(&self.0) = Some(Instant::now());
        }
    }

    /// Whether a client that was sound at this time is to be replaced.
    pub(super) fn came_after(&self, sound: Instant) -> bool {
        locked(&self.0).is_some_and(|silence| silence > sound)
    }
}
