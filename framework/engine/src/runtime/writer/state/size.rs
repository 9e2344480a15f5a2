//! Chooses the number of records in each transaction, so that writing them takes about a target time.
//!
//! A writer starts small and extrapolates from the transactions that it has measured. It keeps one limit for
//! the whole transaction and one for each topic, because a fast table says nothing about a slow one.
//!
//! The target excludes the *fixed cost*, which is the time of a transaction with one record. Smaller
//! transactions cannot save that time, so a distant database or a slow statement trigger keeps large ones.

mod ceiling;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use self::ceiling::FailureCeiling;
use crate::model::batch::Part;

/// A measurement justifies large transactions for this long. The table may have become slower since then.
const VALID_FOR: Duration = Duration::from_secs(10);
/// The fixed cost is measured with a single record after this many transactions in a row have used more than
/// half of their target. Their size may be limited by a fixed cost that is not known yet.
const MEASURE_FIXED_COST_AFTER: u32 = 3;
/// While such transactions continue, the measurement is repeated at this interval.
const MEASURE_FIXED_COST_EVERY: u32 = 16;

/// How long the records of a transaction took to write.
pub(crate) struct WriteTiming<'a> {
    pub(crate) parts: &'a [Part],
    pub(crate) took: Duration,
    pub(crate) target: Duration,
    pub(crate) ended: Instant,
}

/// A writer's controller of the size of its transactions. The default one starts without a limit.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct TransactionSize {
    /// The limit that applies without a measurement.
    initial: usize,
    limits: BTreeMap<LimitScope, MeasuredLimit>,
    fixed_cost: Duration,
    /// The number of long transactions that remain until the fixed cost is measured.
    until_measurement: u32,
    /// The limit that keeps conflicts with other transactions rare.
    after_conflicts: usize,
    pub(super) ceiling: FailureCeiling,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum LimitScope {
    Transaction,
    Topic(Arc<str>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct MeasuredLimit {
    records: usize,
    measured_at: Instant,
}

impl Default for TransactionSize {
    fn default() -> Self {
        Self::starting_at(usize::MAX)
    }
}

impl TransactionSize {
    pub(crate) fn starting_at(initial: usize) -> Self {
        Self {
            initial,
            limits: BTreeMap::new(),
            fixed_cost: Duration::ZERO,
            until_measurement: MEASURE_FIXED_COST_AFTER,
            after_conflicts: usize::MAX,
            ceiling: FailureCeiling::default(),
        }
    }

    /// Returns how many of the first records of these sorted parts the next transaction may hold.
    pub(super) fn records<'a>(&self, parts: impl IntoIterator<Item = &'a Part>) -> usize {
        if self.until_measurement == 0 {
            return 1;
        }
        let after_failures = self.ceiling.records().unwrap_or(usize::MAX).min(self.after_conflicts);
        let total = self.limit(&LimitScope::Transaction).min(after_failures);
        let mut before = 0;
        for (topic, records) in count_by_topic(parts, Part::read) {
            let limit = self.limit(&topic);
            if records > limit {
                return total.min(before + limit);
            }
            before += records;
        }
        total
    }

    /// Drops the raised limits that no recent transaction has confirmed.
    pub(crate) fn expire(&mut self, now: Instant) {
        self.limits.retain(|_, limit| limit.records < self.initial || now - limit.measured_at < VALID_FOR);
    }

    pub(crate) fn committed(&mut self, timing: &WriteTiming<'_>) {
        let topics = count_by_topic(timing.parts, Part::len);
        let total: usize = topics.values().sum();
        let is_long = timing.took > timing.target / 2 + self.fixed_cost;
        self.until_measurement = match self.until_measurement {
            0 => MEASURE_FIXED_COST_EVERY,
            remaining if is_long => remaining - 1,
            remaining => remaining.max(MEASURE_FIXED_COST_AFTER),
        };

        if total == 0 {
            return;
        }

        self.after_conflicts = self.after_conflicts.saturating_add(total.div_ceil(4));
        if total == 1 || timing.took < self.fixed_cost {
            self.fixed_cost = timing.took;
        }
        if self.lower_if_slow(timing) {
            return;
        }

        for (scope, records) in topics.into_iter().chain([(LimitScope::Transaction, total)]) {
            let fitting = self.fitting(records, timing);
            let current = self.limit(&scope);
            // A small transaction underestimates the speed, so it replaces only a limit that is getting old.
            let is_recent = |limit: &MeasuredLimit| timing.ended - limit.measured_at < VALID_FOR / 2;
            if fitting >= current || !self.limits.get(&scope).is_some_and(is_recent) {
                let records = fitting.max(current.min(self.initial));
                self.limits.insert(scope, MeasuredLimit { records, measured_at: timing.ended });
            }
        }
    }

    /// Learns from a transaction that would have taken at least this long.
    pub(crate) fn timed_out(&mut self, timing: &WriteTiming<'_>) {
        self.lower_if_slow(timing);
    }

    pub(crate) fn conflicted(&mut self, records: usize) {
        self.after_conflicts = (records / 2).max(1);
    }

    /// Returns whether the transaction has missed its target. If so, any of its topics may be the cause.
    fn lower_if_slow(&mut self, timing: &WriteTiming<'_>) -> bool {
        if timing.took <= timing.target + self.fixed_cost {
            return false;
        }
        let topics = count_by_topic(timing.parts, Part::len);
        let fitting = self.fitting(topics.values().sum(), timing);
        for scope in topics.into_keys().chain([LimitScope::Transaction]) {
            let records = fitting.min(self.limit(&scope));
            self.limits.insert(scope, MeasuredLimit { records, measured_at: timing.ended });
        }
        true
    }

    /// Returns how many records fit into the target, if `records` of them took the whole measured time.
    fn fitting(&self, records: usize, timing: &WriteTiming<'_>) -> usize {
        let estimated_factor = timing.target.div_duration_f64(timing.took.saturating_sub(self.fixed_cost));
        // The estimate is far too high if the fixed cost is mostly that of its one record. The safe factor
        // holds even then. Doubling is always allowed, or a high fixed cost would prevent any growth.
        let safe_factor = (timing.target + self.fixed_cost).div_duration_f64(timing.took);
        let factor = estimated_factor.min(safe_factor.max(2.0));
        ((records as f64 * factor) as usize).max(1)
    }

    fn limit(&self, scope: &LimitScope) -> usize {
        self.limits.get(scope).map_or(self.initial, |limit| limit.records)
    }
}

fn count_by_topic<'a>(
    parts: impl IntoIterator<Item = &'a Part>,
    count: fn(&Part) -> usize,
) -> BTreeMap<LimitScope, usize> {
    let mut topics = BTreeMap::new();
    for part in parts.into_iter().filter(|part| count(part) > 0) {
        let topic = LimitScope::Topic(Arc::clone(&part.topic_partition().topic));
        *topics.entry(topic).or_default() += count(part);
    }
    topics
}

#[cfg(test)]
mod tests;
