//! [`RecordError`], which says why a record cannot be read or mapped.

use std::fmt;

use oncesink_engine::schemas::SchemaUnavailable;
use oncesink_engine::{BadRecord, Reason, Record};

/// Why a record is bad. The message never contains a value of the record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RecordError {
    pub(crate) code: ErrorCode,
    /// The message for the user, without the code.
    pub(crate) message: String,
}

/// The code of a [`RecordError`], as it appears in metrics, logs and dead letters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ErrorCode {
    Reason(Reason),
    /// One of the constants of [`BadRecord`] for which [`Reason`] has no variant.
    Finer(&'static str),
}

impl RecordError {
    pub(crate) fn new(reason: Reason, message: impl Into<String>) -> Self {
        Self { code: ErrorCode::Reason(reason), message: message.into() }
    }

    /// Returns the error for bytes that do not fit their format or schema.
    pub(crate) fn invalid_record(message: impl fmt::Display) -> Self {
        Self { code: ErrorCode::Finer(BadRecord::INVALID_RECORD), message: message.to_string() }
    }

    /// Returns the error for a record that no table mapping takes.
    pub(crate) fn unknown_record(message: String) -> Self {
        Self { code: ErrorCode::Finer(BadRecord::UNKNOWN_RECORD), message }
    }

    /// Puts text in front of the message.
    pub(crate) fn with_prefix(self, prefix: impl fmt::Display) -> Self {
        Self { message: format!("{prefix}{}", self.message), ..self }
    }

    /// Appends text to the message.
    pub(crate) fn with_suffix(self, suffix: impl fmt::Display) -> Self {
        Self { message: format!("{}{suffix}", self.message), ..self }
    }

    /// Returns the reason and the complete message of the bad record.
    pub(crate) fn into_parts(self) -> (Reason, String) {
        match self.code {
            ErrorCode::Reason(reason) => (reason, self.message),
            ErrorCode::Finer(code) => BadRecord::with_finer_code(code, self.message),
        }
    }

    pub(crate) fn into_bad_record(self, record: &Record<'_>) -> BadRecord {
        let (reason, message) = self.into_parts();
        record.bad_record(reason, message)
    }
}

impl From<SchemaUnavailable> for RecordError {
    fn from(missing_schema: SchemaUnavailable) -> Self {
        let (code, message) = missing_schema.code_and_message();
        Self { code: ErrorCode::Finer(code), message }
    }
}

impl fmt::Display for RecordError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.clone().into_parts().1)
    }
}
