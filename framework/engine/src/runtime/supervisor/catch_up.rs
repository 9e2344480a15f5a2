//! Decides when the log says that a sink has caught up: after a backlog, but not during a steady flow.

use std::time::{Duration, Instant};

/// A sink that stays behind for this long has a backlog.
const BACKLOG_AFTER: Duration = Duration::from_secs(5);

/// The records that were stored since the sink was last at the end of its partitions.
#[derive(Debug)]
pub(super) struct CatchUpTracker {
    records: u64,
    busy_since: Option<Instant>,
    behind_since: Option<Instant>,
    /// The records that are waiting at the start always count as a backlog.
    has_backlog: bool,
}

impl CatchUpTracker {
    pub(super) fn new() -> Self {
        Self { records: 0, busy_since: None, behind_since: None, has_backlog: true }
    }

    pub(super) fn stored(&mut self, records: usize, now: Instant) {
        self.busy_since.get_or_insert(now);
        self.records += records as u64;
    }

    /// Notes whether a partition has failed to reach even the end that it had at the previous check.
    pub(super) fn set_behind(&mut self, is_behind: bool, now: Instant) {
        self.behind_since = is_behind.then(|| self.behind_since.unwrap_or(now));
        self.has_backlog |= self.behind_since.is_some_and(|since| now - since >= BACKLOG_AFTER);
    }

    /// Notes that all partitions are at their ends. Returns the size and duration of the backlog, if any.
    pub(super) fn reached_end(&mut self, now: Instant) -> Option<(u64, Duration)> {
        let before = std::mem::replace(self, Self { has_backlog: false, ..Self::new() });
        before.busy_since.filter(|_| before.has_backlog).map(|since| (before.records, now - since))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_backlog_is_reported() {
        let (start, mut catch_up) = (Instant::now(), CatchUpTracker::new());
        let at = |seconds| start + Duration::from_secs(seconds);
        catch_up.stored(100, at(0));
        assert_eq!(catch_up.reached_end(at(1)), Some((100, Duration::from_secs(1))));
        for second in 2..20 {
            catch_up.stored(20, at(second));
            catch_up.set_behind(second % 2 == 0, at(second));
            assert_eq!(catch_up.reached_end(at(second)), None, "a steady flow");
        }
        for second in 20..=25 {
            catch_up.stored(1000, at(second));
            catch_up.set_behind(true, at(second));
        }
        catch_up.set_behind(false, at(26));
        assert_eq!(catch_up.reached_end(at(26)), Some((6000, Duration::from_secs(6))));
    }
}
