//! Divides the memory budget of the process among the sinks that do not set `memory`.
//!
//! The sinks that are busy get equal shares, so an idle sink takes nothing from them. Only librdkafka's queues
//! have a fixed size. It is the share with which every sink can have a backlog, as after an outage.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};

use crate::config::SinkConfig;
use crate::model::settings::defaults::{BATCH_BYTES, MEMORY, WRITERS};
use crate::model::settings::payload_limit;

/// A smaller share would save nothing, because a single record batch can be this large.
const WRITER_MEMORY_MIN: u64 = 1 << 20;
/// A batch gets the same fraction of a writer's memory as with the default settings.
const BATCHES_PER_WRITER: u64 = MEMORY / WRITERS as u64 / BATCH_BYTES;
/// A sink is busy once a writer holds as much as the batch of the smallest share.
const BUSY_BYTES: usize = (WRITER_MEMORY_MIN / BATCHES_PER_WRITER) as usize;
const BUSY_FOR: Duration = Duration::from_secs(5);

/// The budget of this process.
pub(crate) static PROCESS_BUDGET: MemoryBudget = MemoryBudget(Mutex::new(Vec::new()));

/// The sinks that share a budget.
#[derive(Debug)]
pub(crate) struct MemoryBudget(Mutex<Vec<SharingSink>>);

#[derive(Debug)]
struct SharingSink {
    share: Weak<MemoryShare>,
    busy_until: Instant,
}

impl MemoryBudget {
    /// Counts a sink among those that share the budget, until the share is dropped. Returns `None` for a sink
    /// that has its own memory.
    pub(crate) fn register(&'static self, settings: &SinkConfig) -> Option<Arc<MemoryShare>> {
        if !settings.shares_memory {
            return None;
        }

        let share = Arc::new(MemoryShare {
            budget: self,
            writers: settings.writers.max(1) as u64,
            memory_max: settings.memory,
            batch_bytes: settings.batch.bytes,
            sets_batch_bytes: settings.sets_batch_bytes,
        });
        self.sinks().push(SharingSink { share: Arc::downgrade(&share), busy_until: Instant::now() });
        Some(share)
    }

    fn sinks(&self) -> MutexGuard<'_, Vec<SharingSink>> {
        let mut sinks = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        sinks.retain(|sink| sink.share.strong_count() > 0);
        sinks
    }
}

/// The limits that follow from a sink's share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MemoryLimits {
    memory: u64,
    pub(crate) batch_bytes: usize,
    /// The payload that a writer may hold in its queue, and again in its closed batches.
    pub(crate) payload_share: usize,
}

/// One sink's membership of a budget.
#[derive(Debug)]
pub(crate) struct MemoryShare {
    budget: &'static MemoryBudget,
    writers: u64,
    memory_max: u64,
    batch_bytes: usize,
    sets_batch_bytes: bool,
}

impl MemoryShare {
    /// Returns the settings with the memory that the sink has when all sinks are busy.
    pub(crate) fn smallest(&self, settings: &SinkConfig) -> SinkConfig {
        let limits = self.limits_among(self.budget.sinks().len());
        let mut settings = settings.clone();
        settings.base.memory = limits.memory;
        settings.base.batch.bytes = limits.batch_bytes;
        settings
    }

    /// Notes how much one of the sink's writers has recently held, and returns the sink's current limits.
    pub(crate) fn update(&self, held_bytes: usize, now: Instant) -> MemoryLimits {
        let mut other_busy_sinks = 0;
        for sink in self.budget.sinks().iter_mut() {
            if !std::ptr::eq(sink.share.as_ptr(), self) {
                other_busy_sinks += usize::from(now < sink.busy_until);
            } else if held_bytes >= BUSY_BYTES {
                sink.busy_until = now + BUSY_FOR;
            }
        }
        self.limits_among(other_busy_sinks + 1)
    }

    fn limits_among(&self, sinks: usize) -> MemoryLimits {
        let memory =
            (MEMORY / sinks.max(1) as u64).max(self.writers * WRITER_MEMORY_MIN).min(self.memory_max);

        let mut batch_bytes = self.batch_bytes;
        if memory < self.memory_max && !self.sets_batch_bytes {
            batch_bytes = batch_bytes.min((memory / self.writers / BATCHES_PER_WRITER) as usize);
        }
        let payload_share = (payload_limit(memory, self.writers as i64) / 3) as usize;
        MemoryLimits { memory, batch_bytes, payload_share }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::settings::SinkSettings;

    fn settings() -> SinkSettings {
        SinkSettings::of("s", "127.0.0.1:1", &["t"])
    }

    #[test]
    fn sinks_share_the_budget_but_keep_the_limits_that_they_set() {
        static BUDGET: MemoryBudget = MemoryBudget(Mutex::new(Vec::new()));
        let limits = |settings: &SinkSettings, sinks| {
            let limits = BUDGET.register(&settings.clone().into())?.limits_among(sinks);
            Some((limits.memory, limits.batch_bytes))
        };

        let mut settings = settings();
        assert_eq!(limits(&settings, 1), Some((64 << 20, 4 << 20)));
        assert_eq!(limits(&settings, 2), Some((32 << 20, 2 << 20)));
        assert_eq!(limits(&settings, 4), Some((16 << 20, 1 << 20)));
        assert_eq!(limits(&settings, 1000), Some((2 << 20, 128 << 10)));

        settings.batch.bytes = 2 << 20;
        assert_eq!(limits(&settings, 4), Some((16 << 20, 2 << 20)));
        settings.memory = 32 << 20;
        assert_eq!(limits(&settings, 4), None);
    }

    #[test]
    fn only_busy_sinks_reduce_a_share() {
        static BUDGET: MemoryBudget = MemoryBudget(Mutex::new(Vec::new()));
        let shares = Vec::from_iter((0..40).filter_map(|_| BUDGET.register(&settings().into())));
        let now = Instant::now();

        shares[1].update(BUSY_BYTES - 1, now);
        assert_eq!(shares[0].update(BUSY_BYTES, now).memory, 64 << 20);

        shares[1].update(BUSY_BYTES, now);
        assert_eq!(shares[0].update(BUSY_BYTES, now).memory, 32 << 20);
        assert_eq!(shares[0].update(BUSY_BYTES, now + BUSY_FOR).memory, 64 << 20);
    }
}
