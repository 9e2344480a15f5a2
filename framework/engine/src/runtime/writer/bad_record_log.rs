//! Logs skipped and dead-lettered records, and warnings about fields of good records. A sink logs a few bad
//! records per second, followed by the number of those left out. Each field warning is logged once.
//!
//! A line must not contain a record's content. A bad record is logged when its offset is committed, not when
//! it is found.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::model::decision::Decision;
use crate::model::diagnostic::Diagnostic;
use crate::model::error::BadRecord;
use crate::model::settings::OnBadRecord;

/// The maximum number of bad records that are logged per window.
const LINES_MAX: usize = 5;
const WINDOW: Duration = Duration::from_secs(1);

/// How often good records are sampled for missing and unmapped fields.
const REMARKS_EVERY: Duration = Duration::from_secs(10);

/// The maximum number of unmapped fields that are logged. Records can have any number of field names.
const FIELDS_MAX: usize = 100;

/// The rate limit for logging bad records and the warnings already logged. The writers of a sink share it.
#[derive(Debug, Default)]
pub(crate) struct BadRecordLog(Mutex<RateLimitWindow>, Mutex<FieldWarnings>);

/// The field warnings that were logged, and when records were last sampled.
#[derive(Debug, Default)]
struct FieldWarnings {
    /// When a small and a large batch were last sampled. They are timed separately, so that sampling a single
    /// record does not delay sampling a large batch, which reveals more.
    looked: [Option<Instant>; 2],
    logged_remarks: BTreeSet<String>,
    fields: BTreeSet<String>,
}

impl BadRecordLog {
    /// Logs skipped or dead-lettered records, within the rate limit.
    pub(crate) fn log_bad_records<'b>(
        &self,
        policy: OnBadRecord,
        records: impl Iterator<Item = &'b BadRecord>,
        now: Instant,
    ) {
        let mut window = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        for bad in records {
            window.flush_if_ended(now);
            if window.try_count(now) {
                line(policy, bad);
            }
        }
    }

    /// Returns whether it is time to sample records again, and restarts the timer if so.
    pub(crate) fn is_sample_due(&self, at_many: bool, now: Instant) -> bool {
        let mut remarks = self.1.lock().unwrap_or_else(PoisonError::into_inner);
        let looked = &mut remarks.looked[usize::from(at_many)];
        let due = looked.is_none_or(|last| now.saturating_duration_since(last) >= REMARKS_EVERY);
        if due {
            *looked = Some(now);
        }
        due
    }

    /// Returns whether this unmapped field of a topic still has to be logged, and remembers it.
    pub(crate) fn is_new_field(&self, topic: &str, field: &str) -> bool {
        let fields = &mut self.1.lock().unwrap_or_else(PoisonError::into_inner).fields;
        fields.len() < FIELDS_MAX && fields.insert(format!("{topic} {field}"))
    }

    /// Logs a warning about a topic's records, unless one with its code and subject was logged before.
    pub(crate) fn remark(&self, topic: &str, diagnostic: &Diagnostic) {
        let is_news = self
            .1
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .logged_remarks
            .insert(format!("{topic} {}", diagnostic.name()));
        if is_news {
            diagnostic.log(topic);
        }
    }

    /// Logs how many bad records were left out of the log, if the current window has ended. Call this often.
    pub(crate) fn flush_if_ended(&self, now: Instant) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).flush_if_ended(now);
    }
}

impl Drop for BadRecordLog {
    fn drop(&mut self) {
        self.0.get_mut().unwrap_or_else(PoisonError::into_inner).close();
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
        bad.message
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
    fn records_are_sampled_at_intervals() {
        let (log, began) = (BadRecordLog::default(), Instant::now());
        for at_many in [false, true] {
            let is_due = |after| log.is_sample_due(at_many, began + after);
            assert!(is_due(Duration::ZERO) && !is_due(Duration::ZERO) && !is_due(REMARKS_EVERY / 2));
            assert!(is_due(REMARKS_EVERY));
        }
        assert!(log.is_new_field("t", "a") && !log.is_new_field("t", "a"));
        assert_eq!((0..999).filter(|n| log.is_new_field("u", &n.to_string())).count(), FIELDS_MAX - 1);
        for (code, subject, message) in
            [("a", "x", "one"), ("a", "x", "another"), ("a", "y", "one"), ("b", "x", "one")]
        {
            log.remark("t", &Diagnostic::warning(code, message).about(subject));
        }
        assert_eq!(log.1.lock().unwrap().logged_remarks.len(), 3);
    }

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
