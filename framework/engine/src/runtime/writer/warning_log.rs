//! Logs each warning about the good records of a sink once, and decides when records are sampled for such
//! warnings.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::model::diagnostic::Diagnostic;

/// How often good records are sampled for missing and unmapped fields.
const SAMPLE_EVERY: Duration = Duration::from_secs(10);

/// The maximum number of unmapped fields that are logged. Records can have any number of field names.
const FIELDS_MAX: usize = 100;

/// Remembers the warnings that have been logged. The writers of a sink share it.
#[derive(Debug, Default)]
pub(crate) struct WarningLog {
    history: Mutex<History>,
}

#[derive(Debug, Default)]
struct History {
    last_small_sample: Option<Instant>,
    last_large_sample: Option<Instant>,
    warnings: BTreeSet<String>,
    unmapped_fields: BTreeSet<String>,
}

impl WarningLog {
    /// Returns whether it is time to sample records again, and restarts the timer if so. Large samples have a
    /// timer of their own, so that a single record does not delay a batch that reveals more.
    pub(crate) fn is_sample_due(&self, is_large: bool, now: Instant) -> bool {
        let history = &mut *self.history();
        let last = if is_large { &mut history.last_large_sample } else { &mut history.last_small_sample };

        let is_due = last.is_none_or(|last| now.saturating_duration_since(last) >= SAMPLE_EVERY);
        if is_due {
            *last = Some(now);
        }
        is_due
    }

    /// Returns whether this unmapped field of a topic still has to be logged, and remembers it.
    pub(crate) fn is_new_field(&self, topic: &str, field: &str) -> bool {
        let fields = &mut self.history().unmapped_fields;
        fields.len() < FIELDS_MAX && fields.insert(format!("{topic} {field}"))
    }

    /// Logs a warning about a topic's records, unless one with its code and subject was logged before.
    pub(crate) fn log_once(&self, topic: &str, diagnostic: &Diagnostic) {
        let is_new = self.history().warnings.insert(format!("{topic} {}", diagnostic.name()));
        if is_new {
            diagnostic.log(topic);
        }
    }

    fn history(&self) -> MutexGuard<'_, History> {
        self.history.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_sampled_at_intervals() {
        let (log, began) = (WarningLog::default(), Instant::now());
        for is_large in [false, true] {
            let is_due = |after| log.is_sample_due(is_large, began + after);
            assert!(is_due(Duration::ZERO) && !is_due(Duration::ZERO) && !is_due(SAMPLE_EVERY / 2));
            assert!(is_due(SAMPLE_EVERY));
        }
    }

    #[test]
    fn a_limited_number_of_fields_is_logged_once() {
        let log = WarningLog::default();
        assert!(log.is_new_field("t", "a") && !log.is_new_field("t", "a"));
        assert_eq!((0..999).filter(|n| log.is_new_field("u", &n.to_string())).count(), FIELDS_MAX - 1);
    }

    #[test]
    fn a_warning_is_identified_by_its_code_and_its_subject() {
        let log = WarningLog::default();
        for (code, subject, message) in
            [("a", "x", "one"), ("a", "x", "another"), ("a", "y", "one"), ("b", "x", "one")]
        {
            log.log_once("t", &Diagnostic::warning(code, message).about(subject));
        }
        assert_eq!(log.history().warnings.len(), 3);
    }
}
