//! Chooses the number of records in a transaction of a custom sink, whose speed is not known in advance.

use std::time::Duration;

/// The size of the first transaction. Slowness alone never leads to a smaller one, because a sink may have a
/// high fixed cost. Only timeouts do.
const FIRST_RECORDS: usize = 16;

/// Two limits on a transaction: it should end well within the timeout, and rarely conflict with another one.
#[derive(Debug)]
pub(super) struct CustomSinkSize {
    /// The time that writing the records of one transaction should take at most.
    target: Duration,
    by_time: usize,
    by_conflicts: usize,
}

impl CustomSinkSize {
    pub(super) fn new(call_max: Duration) -> Self {
        Self { target: call_max / 3, by_time: FIRST_RECORDS, by_conflicts: usize::MAX }
    }

    pub(super) fn records(&self) -> usize {
        self.by_time.min(self.by_conflicts)
    }

    /// Adapts the limits after a commit whose records took this long to write.
    pub(super) fn committed(&mut self, records: usize, took: Duration) {
        let fitting = (records as f64 * self.target.div_duration_f64(took)) as usize;
        // A small transaction underestimates the speed, so only a slow one lowers the limit.
        self.by_time = fitting.max(if took > self.target { FIRST_RECORDS } else { self.by_time });
        self.by_conflicts = self.by_conflicts.saturating_add(records.div_ceil(4));
    }

    pub(super) fn timed_out(&mut self) {
        self.by_time = FIRST_RECORDS;
    }

    pub(super) fn conflicted(&mut self, records: usize) {
        self.by_conflicts = (records / 2).max(1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sizes(took: impl Fn(usize) -> Duration) -> [usize; 4] {
        let mut size = CustomSinkSize::new(Duration::from_secs(30));
        std::array::from_fn(|_| {
            let records = size.records().min(10_000);
            size.committed(records, took(records));
            records
        })
    }

    #[test]
    fn transactions_grow_to_a_third_of_the_timeout() {
        assert_eq!(sizes(|records| Duration::from_millis(5) * records as u32), [16, 2_000, 2_000, 2_000]);
        assert_eq!(sizes(|_| Duration::from_millis(2)), [16, 10_000, 10_000, 10_000]);
        assert_eq!(sizes(|_| Duration::from_secs(2)), [16, 80, 400, 2_000]);
        assert_eq!(sizes(|_| Duration::from_secs(20)), [16; 4]);
    }

    #[test]
    fn a_conflict_halves_the_size_and_commits_raise_it_again() {
        let mut size = CustomSinkSize::new(Duration::from_secs(30));
        size.conflicted(16);
        assert_eq!(size.records(), 8);
        size.committed(8, Duration::from_millis(1));
        assert_eq!(size.records(), 10);
    }
}
