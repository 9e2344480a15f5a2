//! The readiness and liveness of a consumer, for the probes of the program that embeds it.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use oncesink_engine::LiveSink;
use oncesink_engine::metrics::LiveMetricsSource;

/// A handle to the status of a [`Consumer`](super::Consumer) and its relay. Its methods never wait for Kafka
/// or the database.
#[derive(Clone, Default)]
pub struct Health(Arc<Mutex<Vec<Arc<LiveSink>>>>);

impl Health {
    /// Checks that the consumer is running, has claimed its partitions, and can write at least one of them.
    ///
    /// # Errors
    /// Returns a message that says what the consumer is waiting for.
    pub fn ready(&self) -> Result<(), String> {
        let sinks = self.sinks();
        if sinks.is_empty() {
            return Err("the consumer is not running".to_owned());
        }
        sinks.iter().try_for_each(|sink| sink.ready())
    }

    /// Checks that nothing is wrong that only a restart can fix. Use it for a liveness probe.
    ///
    /// # Errors
    /// Returns a message that says what is hanging.
    pub fn healthy(&self) -> Result<(), String> {
        self.sinks().iter().try_for_each(|sink| sink.healthy())
    }

    /// Returns one line for each lasting problem, such as a stopped partition, with its fix.
    pub fn problems(&self) -> Vec<String> {
        self.sinks().iter().flat_map(|sink| sink.standing()).collect()
    }

    pub(super) fn sinks(&self) -> MutexGuard<'_, Vec<Arc<LiveSink>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
