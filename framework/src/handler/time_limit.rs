//! The time limit for each call of one handler.
//!
//! All partitions of a writer wait for a call that hangs. A record therefore gets the full timeout only once.
//! Its retries get a little more than the handler usually needs, which suffices once the cause has passed.

use std::collections::HashMap;
use std::ops::RangeInclusive;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use oncesink_engine::{Record, TopicPartition};

const RETRY_LIMIT_MIN: Duration = Duration::from_millis(500);
/// A retry may take this many times as long as an average call.
const RETRY_LIMIT_FACTOR: u32 = 4;
/// The average follows about this many recent calls.
const AVERAGED_CALLS: u32 = 8;

/// It is shared by all writers of a consumer, and outlives their connections.
pub(super) struct CallTimeLimit {
    timeout: Duration,
    history: Mutex<CallHistory>,
}

#[derive(Default)]
struct CallHistory {
    average: Option<Duration>,
    /// The last call for each partition that has run out of time.
    overdue: HashMap<TopicPartition, OverdueCall>,
}

struct OverdueCall {
    offsets: RangeInclusive<i64>,
    /// The limit of a retry while no call has succeeded. A first batch may merely have been too large.
    limit_without_average: Duration,
}

impl CallHistory {
    fn overdue_call(&self, records: &[Record<'_>]) -> Option<&OverdueCall> {
        records.iter().find_map(|record| {
            self.overdue.get(record.topic_partition()).filter(|call| call.offsets.contains(&record.offset()))
        })
    }
}

impl CallTimeLimit {
    pub(super) fn new(timeout: Duration) -> Self {
        Self { timeout, history: Mutex::default() }
    }

    /// Returns the limit for a call with these records.
    pub(super) fn of(&self, records: &[Record<'_>]) -> Duration {
        let history = self.history();
        let Some(call) = history.overdue_call(records) else { return self.timeout };
        let limit =
            history.average.map_or(call.limit_without_average, |average| average * RETRY_LIMIT_FACTOR);
        limit.max(RETRY_LIMIT_MIN).min(self.timeout)
    }

    pub(super) fn succeeded(&self, took: Duration) {
        let mut history = self.history();
        let earlier = history.average.unwrap_or(took);
        history.average = Some((earlier * (AVERAGED_CALLS - 1) + took) / AVERAGED_CALLS);
    }

    pub(super) fn exceeded(&self, records: &[Record<'_>]) {
        let mut history = self.history();
        let limit_without_average = match records.len() {
            ..=1 => Duration::ZERO,
            _ if history.overdue_call(records).is_some() => return,
            count => self.timeout.div_f64(count as f64) * 2,
        };
        for part in records.chunk_by(|one, next| one.topic_partition() == next.topic_partition()) {
            let offsets = part[0].offset()..=part[part.len() - 1].offset();
            history
                .overdue
                .insert(part[0].topic_partition().clone(), OverdueCall { offsets, limit_without_average });
        }
    }

    fn history(&self) -> MutexGuard<'_, CallHistory> {
        self.history.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
