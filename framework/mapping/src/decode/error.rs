//! [`RecordError`], which says why a record cannot be read or mapped.

use std::fmt;

use oncesink_engine::internal::{Decision, Explanation};
use oncesink_engine::schemas::SchemaUnavailable;
use oncesink_engine::{BadRecord, Reason, Record};

use crate::value::ConversionError;

/// Why a record is bad. The message never contains a value of the record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RecordError {
    pub(crate) reason: Reason,
    pub(crate) message: String,
    pub(crate) decision: Option<Decision>,
}

impl RecordError {
    pub(crate) fn new(reason: Reason, message: impl Into<String>) -> Self {
        Self { reason, message: message.into(), decision: None }
    }

    /// Returns an error whose message may ask for a decision, although its reason is another one.
    pub(crate) fn explained(reason: Reason, Explanation { text, decision }: Explanation) -> Self {
        Self { reason, message: text, decision }
    }

    /// Returns the error for a record that needs a decision. The message gives the cause and the answers.
    pub(crate) fn undecided(decision: Decision, message: impl fmt::Display) -> Self {
        Self::explained(decision.reason(), decision.explain(message))
    }

    /// Returns the error for bytes that do not fit their format or schema.
    pub(crate) fn invalid_record(message: impl fmt::Display) -> Self {
        Self::new(Reason::InvalidRecord, message.to_string())
    }

    /// Returns the error for a record that no table mapping takes.
    pub(crate) fn unknown_record(message: String) -> Self {
        Self::new(Reason::UnknownRecord, message)
    }

    /// Puts text in front of the message.
    pub(crate) fn with_prefix(self, prefix: impl fmt::Display) -> Self {
        Self { message: format!("{prefix}{}", self.message), ..self }
    }

    /// Appends text to the message.
    pub(crate) fn with_suffix(self, suffix: impl fmt::Display) -> Self {
        Self { message: format!("{}{suffix}", self.message), ..self }
    }

    pub(crate) fn into_bad_record(self, record: &Record<'_>) -> BadRecord {
        let mut bad = record.bad_record(self.reason, self.message);
        bad.decision = self.decision;
        bad
    }
}

impl From<SchemaUnavailable> for RecordError {
    fn from(missing_schema: SchemaUnavailable) -> Self {
        let (reason, message) = missing_schema.refusal();
        Self::new(reason, message)
    }
}

impl fmt::Display for RecordError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl From<ConversionError> for RecordError {
    fn from(ConversionError { reason, what, decision }: ConversionError) -> Self {
        Self { reason, message: what.into(), decision }
    }
}
