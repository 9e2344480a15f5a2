//! Logs skipped and dead-lettered records. A sink logs a few of them per second, followed by the number of
//! those left out.
//!
//! A line must not contain a record's content. A bad record is logged when its offset is committed, not when
//! it is found.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::model::decision::Decision;
use crate::model::error::BadRecord;
use crate::model::settings::OnBadRecord;

/// The maximum number of bad records that are logged per window.
const LINES_MAX: usize = 5;
const WINDOW: Duration = Duration::from_secs(1);

/// The rate limit for logging bad records. The writers of a sink share it.
#[derive(Debug, Default)]
pub(crate) struct BadRecordLog {
    window: Mutex<RateLimitWindow>,
}

impl BadRecordLog {
    /// Logs skipped or dead-lettered records, within the rate limit.
    pub(crate) fn log_bad_records<'b>(
        &self,
        policy: OnBadRecord,
        records: impl Iterator<Item = &'b BadRecord>,
        now: Instant,
    ) {
        let mut window = self.window();
        for bad in records {
            window.flush_if_ended(now);
            if window.try_count(now) {
                line(policy, bad);
            }
        }
    }

    /// Logs how many bad records were left out of the log, if the current window has ended. Call this often.
    pub(crate) fn flush_if_ended(&self, now: Instant) {
        self.window().flush_if_ended(now);
    }

    fn window(&self) -> MutexGuard<'_, RateLimitWindow> {
        self.window.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for BadRecordLog {
    fn drop(&mut self) {
        self.window().close();
    }
}

fn line(policy: OnBadRecord, bad: &BadRecord) {
    let what = match policy {
        OnBadRecord::Skip => "skipped",
        OnBadRecord::Stop | OnBadRecord::DeadLetter => "dead-lettered",
    };
    tracing::warn!(
        topic = &*bad.place.topic,
        partition = bad.place.partition,
        offset = bad.offset,
        reason = bad.code(),
        decision = bad.decision.map(Decision::name),
        table = bad.table.as_deref(),
        column = bad.column.as_deref(),
        "{}@{} {what}: {}",
        bad.place,
        bad.offset,
        bad.shown_message()
    );
}

#[derive(Debug, Default)]
struct RateLimitWindow {
    began: Option<Instant>,
    lines: usize,
    left_out: usize,
}

impl RateLimitWindow {
    /// Counts a bad record, and returns whether it may still be logged in this window.
    fn try_count(&mut self, now: Instant) -> bool {
        self.began.get_or_insert(now);
        let room = self.lines < LINES_MAX;
        if room {
            self.lines += 1;
        } else {
            self.left_out += 1;
        }
        room
    }

    /// Closes the window if it has ended, and returns how many records it left out of the log.
    fn flush_if_ended(&mut self, now: Instant) -> usize {
        if self.began.is_some_and(|began| now.saturating_duration_since(began) >= WINDOW) {
            self.close()
        } else {
            0
        }
    }

    fn close(&mut self) -> usize {
        let left_out = self.left_out;
        if left_out > 0 {
            tracing::warn!("{left_out} more bad records were skipped or dead-lettered in the same second");
        }
        *self = Self::default();
        left_out
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_rate_limited_and_the_suppressed_ones_are_counted() {
        let (mut window, began) = (RateLimitWindow::default(), Instant::now());
        let lines = (0..100).filter(|_| window.try_count(began)).count();
        assert_eq!(lines, LINES_MAX);
        assert_eq!(window.flush_if_ended(began + WINDOW / 2), 0, "not yet");
        assert_eq!(window.flush_if_ended(began + WINDOW), 100 - LINES_MAX);
        assert_eq!(window.flush_if_ended(began + WINDOW), 0, "the count is reported only once");
        assert!(window.try_count(began + WINDOW));
        assert_eq!(window.flush_if_ended(began + 3 * WINDOW), 0, "nothing was left out");
    }
}
