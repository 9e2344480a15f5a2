//! The number of records that a transaction may hold after larger transactions have failed. It covers
//! the limits of a server that no measurement can predict, such as those on memory and locks.

/// The limit grows after this many transactions have committed at the limit.
const COMMITS_PER_STEP: u32 = 4;
/// The limit grows by this fraction of itself, so it doubles after about 24 commits.
const STEP_DIVISOR: usize = 8;

/// A writer's limit on the size of its transactions. There is none at first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct FailureCeiling {
    current: Option<ActiveLimit>,
    /// The limit when the current batch began.
    at_start: Option<ActiveLimit>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct ActiveLimit {
    records: usize,
    /// The largest size that failed. The limit is lifted when a transaction of this size commits.
    failed: usize,
    commits: u32,
}

impl FailureCeiling {
    pub(crate) fn records(&self) -> Option<usize> {
        self.current.map(|limit| limit.records)
    }

    pub(crate) fn begin_batch(&mut self) {
        self.at_start = self.current;
    }

    /// Lowers the limit to `records` after a transaction of `failed` records was split.
    pub(crate) fn lower(&mut self, failed: usize, records: usize) {
        let failed = self.current.map_or(failed, |limit| limit.failed.max(failed));
        self.current = Some(ActiveLimit { records: records.max(1), failed, commits: 0 });
    }

    /// Undoes the changes made during this batch. A single record has failed, so the size was not the cause.
    pub(crate) fn restore(&mut self) {
        self.current = self.at_start;
    }

    /// Counts a commit. Only a transaction that reached the limit shows that the limit can grow.
    pub(crate) fn committed(&mut self, records: usize) {
        self.current.take_if(|limit| records >= limit.failed);
        if let Some(limit) = self.current.as_mut().filter(|limit| records >= limit.records) {
            limit.commits = (limit.commits + 1) % COMMITS_PER_STEP;
            if limit.commits == 0 {
                limit.records += limit.records.div_ceil(STEP_DIVISOR);
            }
        }
    }
}
