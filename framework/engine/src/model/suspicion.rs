//! Marks database errors that a record may have caused although their code does not say so.
//!
//! A store cannot tell from such an error whether the server, the size of the batch or one record is at
//! fault, so it only marks the failure. The mark takes effect when the failure comes from writing records.
//! Everywhere else the failure keeps its [`Class`](crate::Class) and the server's text, which cannot quote a
//! record there.

use std::fmt;
use std::time::Duration;

use crate::model::error::{Failure, FailureCause, Reason};
use crate::model::record::TopicPartition;

/// What a record may have to do with an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum SuspectedCause {
    /// The error is not known to be about locks, privileges, missing objects, storage or the connection.
    Unexplained,
    /// The row needs an object that does not exist, such as a partition of its table or a policy that allows
    /// it. The record is never bad, because the object may still be created.
    MissingObject,
    /// A custom sink cannot write the record yet. The record is never bad, and is retried.
    NotReady,
    /// The code of a custom sink has failed or panicked. The record may be valid, so its partition stops.
    SinkFailed,
    /// The code of a custom sink has hung or returned an unknown error. The cause may pass, so the record is
    /// retried.
    SinkUnavailable,
}

/// How long a record may be retried at the request of a handler.
#[derive(Clone, Copy)]
pub(crate) struct RetryLimit {
    pub(crate) duration: Duration,
    /// The reason with which the record is rejected after that time.
    pub(crate) reason: Reason,
}

#[derive(Clone)]
pub(crate) struct Suspicion {
    cause: SuspectedCause,
    /// The error code, which distinguishes one error from another.
    code: String,
    /// The part of the message that may quote a value, and the text that replaces it.
    redaction: Option<(String, String)>,
    /// Whether the failure came from writing records.
    is_active: bool,
    /// The partition and the offset of the record, if a custom sink knows them.
    pub(super) record: Option<(TopicPartition, i64)>,
    pub(super) retry_limit: Option<RetryLimit>,
}

/// Leaves out the text that may quote a value.
impl fmt::Debug for Suspicion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}({})", self.cause, self.code)
    }
}

impl Failure {
    /// Marks a database error that a record may have caused. `code` tells one error from another. If the
    /// message may quote a value, `redacted` replaces it when the error comes from writing records.
    #[doc(hidden)]
    #[must_use]
    pub fn suspecting(mut self, cause: SuspectedCause, code: &str, redacted: Option<String>) -> Self {
        self.marks.suspicion = Some(Suspicion {
            cause,
            code: code.to_owned(),
            redaction: redacted.map(|redacted| (self.message.clone(), redacted)),
            is_active: false,
            record: None,
            retry_limit: None,
        });
        self
    }

    /// Removes the mark, for a statement whose failure must never be blamed on a record.
    #[doc(hidden)]
    #[must_use]
    pub fn without_suspicion(mut self) -> Self {
        self.marks.suspicion = None;
        self
    }

    /// Declares that a connector has continued after this error. The connector is then at fault instead of a
    /// record, but the server's text may still quote one.
    #[doc(hidden)]
    #[must_use]
    pub fn of_ignored_error(self) -> Self {
        self.caused_by_writing().without_suspicion().with_cause(FailureCause::IgnoredError)
    }

    /// Declares that the failure came from writing records. This activates the mark and takes the server's
    /// text out of the message.
    pub(crate) fn caused_by_writing(mut self) -> Self {
        let Some(mark) = &mut self.marks.suspicion else { return self };
        mark.is_active = true;
        if let Some((original, redacted)) = mark.redaction.take() {
            match self.message.rfind(&original) {
                Some(at) => self.message.replace_range(at..at + original.len(), &redacted),
                // A connector has rewritten the message, so no part of it is known to be safe.
                None => self.message = redacted,
            }
        }
        self
    }

    /// Returns whether the failure has a mark, even one that is not active yet.
    pub(crate) fn has_suspicion(&self) -> bool {
        self.marks.suspicion.is_some()
    }

    /// Returns the partition and the offset of the record that a custom sink has named as the cause.
    pub(crate) fn named_record(&self) -> Option<(TopicPartition, i64)> {
        self.marks.suspicion.as_ref()?.record.clone()
    }

    /// Returns how long the record may be retried, and the reason code with which it is then rejected.
    pub(crate) fn retry_limit(&self) -> Option<RetryLimit> {
        self.marks.suspicion.as_ref()?.retry_limit
    }

    /// Returns whether the server has rejected a row for its data, so that no examination is needed.
    #[doc(hidden)]
    pub fn is_rejection(&self) -> bool {
        self.class == crate::Class::BadRecord && self.session_alive && self.suspected_cause().is_none()
    }

    /// Returns what a record may have to do with this failure, if it came from writing records.
    #[doc(hidden)]
    pub fn suspected_cause(&self) -> Option<SuspectedCause> {
        Some(self.marks.suspicion.as_ref()?.cause)
    }

    /// Returns the suspicion and the error's code if a record may have caused this failure.
    pub(crate) fn suspicion(&self) -> Option<(SuspectedCause, &str)> {
        let mark = self.marks.suspicion.as_ref()?;
        mark.is_active.then_some((mark.cause, mark.code.as_str()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Class;

    fn marked() -> Failure {
        let failure = Failure::new(Class::Transient, "cannot parse secret");
        failure
            .suspecting(SuspectedCause::Unexplained, "XX000", Some("an internal error".into()))
            .context("COPY")
    }

    #[test]
    fn the_mark_takes_effect_only_for_a_failure_from_writing_records() {
        assert_eq!((marked().suspicion(), &*marked().message), (None, "COPY: cannot parse secret"));
        let failure = marked().caused_by_writing();
        assert_eq!(failure.suspicion(), Some((SuspectedCause::Unexplained, "XX000")));
        assert_eq!(failure.message, "COPY: an internal error");
        assert!(!format!("{failure:?}").contains("secret"));
        assert_eq!(marked().without_suspicion().caused_by_writing().suspicion(), None);
    }

    #[test]
    fn a_value_stays_redacted_after_a_source_is_set() {
        let failure = marked().with_source(fmt::Error).caused_by_writing();

        assert_eq!(failure.message, "COPY: an internal error");
        assert_eq!(failure.suspicion(), Some((SuspectedCause::Unexplained, "XX000")));
    }

    #[test]
    fn a_rewritten_message_is_replaced_as_a_whole() {
        let rewritten = Failure { message: "CANNOT PARSE SECRET".into(), ..marked() };
        assert_eq!(rewritten.caused_by_writing().message, "an internal error");
    }
}
