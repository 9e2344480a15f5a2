//! Divides the memory budget of the process among the sinks that do not set `memory`.
//!
//! The shares are equal, because every sink has a backlog after an outage. A sink takes its share whenever it
//! creates its Kafka client, whose queues have a fixed size.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::config::SinkConfig;
use crate::model::settings::defaults::{BATCH_BYTES, MEMORY, WRITERS};

/// A smaller share would save nothing, because a single record batch can be this large.
const WRITER_MEMORY_MIN: u64 = 1 << 20;
/// A batch gets the same fraction of a writer's memory as with the default settings.
const BATCHES_PER_WRITER: u64 = MEMORY / WRITERS as u64 / BATCH_BYTES;

static SHARING_SINKS: AtomicU64 = AtomicU64::new(0);

/// Counts a sink among those that share the budget, until it is dropped.
pub(super) struct MemoryShare(());

impl MemoryShare {
    pub(super) fn register(settings: &SinkConfig) -> Option<Self> {
        settings.shares_memory.then(|| {
            SHARING_SINKS.fetch_add(1, Ordering::Relaxed);
            Self(())
        })
    }
}

impl Drop for MemoryShare {
    fn drop(&mut self) {
        SHARING_SINKS.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Returns the settings with the sink's current share as its memory.
pub(super) fn within_budget(settings: &SinkConfig) -> SinkConfig {
    with_share(settings.clone(), SHARING_SINKS.load(Ordering::Relaxed))
}

fn with_share(mut settings: SinkConfig, sinks: u64) -> SinkConfig {
    let writers = settings.writers.max(1) as u64;
    let share = (MEMORY / sinks.max(1)).max(writers * WRITER_MEMORY_MIN);
    if settings.shares_memory && share < settings.memory {
        settings.base.memory = share;
        if !settings.sets_batch_bytes {
            let bytes = usize::try_from(share / writers / BATCHES_PER_WRITER).unwrap_or(usize::MAX);
            settings.base.batch.bytes = settings.batch.bytes.min(bytes);
        }
    }
    settings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::settings::SinkSettings;

    #[test]
    fn sinks_share_the_budget_but_keep_the_limits_that_they_set() {
        let limits = |settings: &SinkSettings, sinks| {
            let settings = with_share(settings.clone().into(), sinks);
            (settings.memory, settings.batch.bytes)
        };
        let mut settings = SinkSettings::of("s", "127.0.0.1:1", &["t"]);
        assert_eq!(limits(&settings, 1), (64 << 20, 4 << 20));
        assert_eq!(limits(&settings, 2), (32 << 20, 2 << 20));
        assert_eq!(limits(&settings, 4), (16 << 20, 1 << 20));
        assert_eq!(limits(&settings, 1000), (2 << 20, 128 << 10));
        settings.batch.bytes = 2 << 20;
        assert_eq!(limits(&settings, 4), (16 << 20, 2 << 20));
        settings.memory = 32 << 20;
        assert_eq!(limits(&settings, 4), (32 << 20, 2 << 20));
    }
}
