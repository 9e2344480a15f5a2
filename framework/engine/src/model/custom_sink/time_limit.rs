//! The time limit for each call of a handler or a custom sink.
//!
//! All partitions of a writer wait for a call that hangs. After a call has used up the timeout, its records
//! therefore get only a little more time than a call usually needs, which makes the search for the record
//! short. The limit of a record that hangs starts short and doubles with each retry. These longer retries may
//! use only a small part of the writer's time.
//!
//! Invariant: a record counts as hanging only after it has had the full timeout in a call of its own.

use std::collections::HashMap;
use std::ops::RangeInclusive;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::model::record::{Record, TopicPartition};

const RETRY_LIMIT_MIN: Duration = Duration::from_millis(500);
/// A retry may take this many times as long as an average call.
const RETRY_LIMIT_FACTOR: u32 = 4;
/// The long retries of a record may take half the timeout, and then one of this many parts of the time.
const LONG_RETRY_SHARE: u32 = 20;
/// The average follows about this many recent calls.
const AVERAGED_CALLS: u32 = 8;

/// It is shared by all writers of a sink, and outlives their connections.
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
    /// This is set if the call had only one record.
    long_retries: Option<LongRetries>,
}

/// The retries of one record that get more time than usual.
#[derive(Clone, Copy)]
struct LongRetries {
    since: Instant,
    /// The time that these retries have taken so far.
    used: Duration,
    next_limit: Duration,
}

impl LongRetries {
    fn new(now: Instant) -> Self {
        Self { since: now, used: Duration::ZERO, next_limit: RETRY_LIMIT_MIN * 2 }
    }

    /// Returns the limit of the next long retry, or zero if it is too early for one.
    fn limit(&self, timeout: Duration, now: Instant) -> Duration {
        let allowed = timeout / 2 + (now - self.since) / LONG_RETRY_SHARE;
        if self.used + self.next_limit <= allowed { self.next_limit } else { Duration::ZERO }
    }

    /// Records that a retry has run out of time after `took`.
    fn exceeded(&mut self, took: Duration, timeout: Duration) {
        if took >= self.next_limit {
            self.used += self.next_limit;
            self.next_limit = (self.next_limit * 2).min(timeout);
        }
    }
}

impl CallHistory {
    /// Returns the partition in which one of the records was part of an overdue call.
    fn overdue_partition<'r>(&self, records: &'r [Record<'_>]) -> Option<&'r TopicPartition> {
        if self.overdue.is_empty() {
            return None;
        }

        let is_overdue = |record: &&Record<'_>| {
            let call = self.overdue.get(record.topic_partition());
            call.is_some_and(|call| call.offsets.contains(&record.offset()))
        };
        records.iter().find(is_overdue).map(Record::topic_partition)
    }
}

impl CallTimeLimit {
    pub(super) fn new(timeout: Duration) -> Self {
        Self { timeout, history: Mutex::default() }
    }

    /// Returns the limit for a call with these records.
    pub(super) fn of(&self, records: &[Record<'_>]) -> Duration {
        let history = self.history();
        let overdue = history.overdue_partition(records).and_then(|partition| history.overdue.get(partition));
        let Some(call) = overdue else { return self.timeout };
        if records.len() == 1 && call.long_retries.is_none() {
            return self.timeout;
        }

        let usual =
            history.average.map_or(call.limit_without_average, |average| average * RETRY_LIMIT_FACTOR);
        let long = call.long_retries.map(|retries| retries.limit(self.timeout, Instant::now()));
        usual.max(RETRY_LIMIT_MIN).max(long.unwrap_or_default()).min(self.timeout)
    }

    pub(super) fn succeeded(&self, took: Duration) {
        let mut history = self.history();
        let earlier = history.average.unwrap_or(took);
        history.average = Some((earlier * (AVERAGED_CALLS - 1) + took) / AVERAGED_CALLS);
    }

    /// Records that a call with these records has run out of time after `took`.
    pub(super) fn exceeded(&self, records: &[Record<'_>], took: Duration) {
        let mut history = self.history();
        let is_single = records.len() == 1;

        let earlier = history.overdue_partition(records);
        if let Some(call) = earlier.and_then(|partition| history.overdue.get_mut(partition)) {
            match &mut call.long_retries {
                Some(retries) => return retries.exceeded(took, self.timeout),
                // The search goes on, and the rest of the first call keeps its short limit.
                None if !is_single => return,
                None => {}
            }
        }

        let limit_without_average = match records.len() {
            ..=1 => Duration::ZERO,
            count => self.timeout.div_f64(count as f64) * 2,
        };
        for part in records.chunk_by(|one, next| one.topic_partition() == next.topic_partition()) {
            let call = OverdueCall {
                offsets: part[0].offset()..=part[part.len() - 1].offset(),
                limit_without_average,
                long_retries: is_single.then(|| LongRetries::new(Instant::now())),
            };
            history.overdue.insert(part[0].topic_partition().clone(), call);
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
    fn limit_doubles_at_once_and_long_retries_then_stay_rare() {
        let timeout = Duration::from_secs(30);
        let start = Instant::now();
        let mut now = start;
        let mut retries = LongRetries::new(now);

        let mut limits = Vec::new();
        while now - start < Duration::from_secs(7_200) {
            let limit = retries.limit(timeout, now).max(RETRY_LIMIT_MIN);
            limits.push(limit.as_secs());
            retries.exceeded(limit, timeout);
            now += limit + Duration::from_secs(3);
        }

        assert_eq!(limits[..5], [1, 2, 4, 8, 0]);
        limits.retain(|seconds| *seconds > 0);
        assert_eq!(limits[4..7], [16, 30, 30]);
        assert!(limits.iter().sum::<u64>() <= 15 + 7_200 / 20);
    }
}
