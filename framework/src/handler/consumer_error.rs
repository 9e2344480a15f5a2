//! The error with which a consumer ends.

use std::error::Error;
use std::fmt;
use std::panic::AssertUnwindSafe;

use oncesink_engine::internal::FailureCause;
use oncesink_engine::{Failure, SinkOutcome};

/// Why a [`Consumer`](super::Consumer) could not start or has ended. Its `Debug` form is the plain message,
/// so that `main` can return it.
///
/// Its [`source`](Error::source) is the [`Failure`] of the database or of the sink, if there is one. That has
/// the same text, but also a class and a SQLSTATE.
pub struct ConsumerError {
    kind: ConsumerErrorKind,
    message: String,
    /// The wrapper keeps this type unwind safe. The failure is never changed.
    failure: Option<AssertUnwindSafe<Box<Failure>>>,
}

/// The kind of a [`ConsumerError`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ConsumerErrorKind {
    /// An option is missing or invalid, or the consumer was renamed and its old name has stored offsets.
    InvalidOption,
    /// The consumer or its relay could not start, as after a rejected login or a failed migration.
    StartRefused,
    /// The consumer has ended with an error after its start, or a replay or a test has failed.
    Fatal,
}

impl ConsumerError {
    /// Returns the kind of the error.
    pub fn kind(&self) -> ConsumerErrorKind {
        self.kind
    }

    pub(crate) fn new(kind: ConsumerErrorKind, message: impl Into<String>) -> Self {
        Self { kind, message: message.into(), failure: None }
    }

    fn caused_by(kind: ConsumerErrorKind, failure: Failure) -> Self {
        Self { kind, message: failure.to_string(), failure: Some(AssertUnwindSafe(Box::new(failure))) }
    }

    /// Converts a failure to create a store or a relay. That does not connect, so an option is the cause.
    pub(crate) fn of_options(failure: Failure) -> Self {
        Self::caused_by(ConsumerErrorKind::InvalidOption, failure)
    }

    /// Converts a failure that has prevented the start.
    pub(super) fn of_start(failure: Failure) -> Self {
        if failure.has_cause(FailureCause::Configuration) {
            return Self::of_options(failure);
        }
        Self::caused_by(ConsumerErrorKind::StartRefused, failure)
    }

    /// Returns the error of a sink that has not ended as it should.
    pub(super) fn check_outcome(outcome: SinkOutcome) -> Result<(), Self> {
        match outcome {
            SinkOutcome::Refused(failure) => Err(Self::of_start(failure)),
            outcome => Ok(outcome.into_result()?),
        }
    }
}

/// The error has the kind [`Fatal`](ConsumerErrorKind::Fatal).
impl From<Failure> for ConsumerError {
    fn from(failure: Failure) -> Self {
        Self::caused_by(ConsumerErrorKind::Fatal, failure)
    }
}

impl fmt::Display for ConsumerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl fmt::Debug for ConsumerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl Error for ConsumerError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        Some(&*self.failure.as_ref()?.0)
    }
}
