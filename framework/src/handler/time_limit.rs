//! The time limit for each call of one handler.
//!
//! All partitions of a writer wait for a call that hangs. A record therefore gets the full timeout only once.
//! Its retries get a little more than the handler usually needs, which suffices once the cause has passed.
//! Now and then one gets longer, so that a record that is merely slow does not wait for a restart.

use std::collections::HashMap;
use std::ops::RangeInclusive;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use oncesink_engine::{Record, TopicPartition};

const RETRY_LIMIT_MIN: Duration = Duration::from_millis(500);
/// A retry may take this many times as long as an average call.
const RETRY_LIMIT_FACTOR: u32 = 4;
/// A long retry follows a pause of this many times its limit, so it takes a small part of the writer's time.
const PAUSE_FACTOR: u32 = 20;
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
    long_retry: LongRetry,
}

/// The next retry that gets more time than usual.
#[derive(Clone, Copy)]
struct LongRetry {
    limit: Duration,
    due: Instant,
}

impl LongRetry {
    fn after(previous_limit: Duration, timeout: Duration, now: Instant) -> Self {
        let limit = (previous_limit * 2).min(timeout / 3);
        Self { limit, due: now + limit * PAUSE_FACTOR }
    }

    fn limit_at(self, now: Instant) -> Duration {
        if now >= self.due { self.limit } else { Duration::ZERO }
    }

    /// Returns the next long retry after any retry has run out of time.
    fn exceeded(self, timeout: Duration, now: Instant) -> Self {
        if now >= self.due + self.limit { Self::after(self.limit, timeout, now) } else { self }
    }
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
        limit.max(RETRY_LIMIT_MIN).max(call.long_retry.limit_at(Instant::now())).min(self.timeout)
    }

    pub(super) fn succeeded(&self, took: Duration) {
        let mut history = self.history();
        let earlier = history.average.unwrap_or(took);
        history.average = Some((earlier * (AVERAGED_CALLS - 1) + took) / AVERAGED_CALLS);
    }

    pub(super) fn exceeded(&self, records: &[Record<'_>]) {
        let mut history = self.history();
        let now = Instant::now();
        for part in records.chunk_by(|one, next| one.topic_partition() == next.topic_partition()) {
            if let Some(call) = history.overdue.get_mut(part[0].topic_partition()) {
                call.long_retry = call.long_retry.exceeded(self.timeout, now);
            }
        }
        let first = LongRetry::after(RETRY_LIMIT_MIN, self.timeout, now);
        let long_retry = history.overdue_call(records).map_or(first, |call| call.long_retry);
        let limit_without_average = match records.len() {
            ..=1 => Duration::ZERO,
            _ if history.overdue_call(records).is_some() => return,
            count => self.timeout.div_f64(count as f64) * 2,
        };
        for part in records.chunk_by(|one, next| one.topic_partition() == next.topic_partition()) {
            let offsets = part[0].offset()..=part[part.len() - 1].offset();
            history.overdue.insert(
                part[0].topic_partition().clone(),
                OverdueCall { offsets, limit_without_average, long_retry },
            );
        }
    }

    fn history(&self) -> MutexGuard<'_, CallHistory> {
        self.history.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_retries_grow_to_a_third_of_the_timeout_and_stay_rare() {
        let timeout = Duration::from_secs(30);
        let start = Instant::now();
        let mut now = start;
        let mut retry = LongRetry::after(RETRY_LIMIT_MIN, timeout, now);
        let mut long_limits = Vec::new();
        while long_limits.len() < 6 {
            now += Duration::from_secs(3);
            let limit = retry.limit_at(now);
            long_limits.extend((!limit.is_zero()).then_some(limit.as_secs()));
            now += limit.max(RETRY_LIMIT_MIN);
            retry = retry.exceeded(timeout, now);
        }
        assert_eq!(long_limits, [1, 2, 4, 8, 10, 10]);
        assert!((now - start).as_secs() > 20 * long_limits.iter().sum::<u64>());
    }
}
