//! The errors of a handler, and their translation into those of a sink.

use std::error::Error;
use std::fmt;

use oncesink_engine::custom_sink::{self, classify_missing_row};
use oncesink_engine::{BadRecord, Class, DataError, Failure, Reason, Record, SinkError};
use sqlx::error::DatabaseError;

/// The result of a handler.
pub type HandlerResult<T = ()> = Result<T, HandlerError>;

/// Why a handler has not applied its record. Whatever it has written for that record is rolled back.
///
/// | Error | Effect |
/// |---|---|
/// | [`reject`], a violated constraint, or `fetch_one` without a row | `on_bad_record` applies. |
/// | [`retry`] | The partition waits at the record, and tries it again. |
/// | A lost connection, a conflict or a missing table | The transaction is retried. |
/// | Any other error, or a panic | The partition stops at the record. |
///
/// `?` converts standard errors and `anyhow::Error`. A sqlx error keeps its meaning when it is wrapped.
#[derive(Debug)]
pub struct HandlerError(Box<SinkError>);

/// Returns an error that rejects the record. Its dead letter gets the reason code `rejected:CODE`. The code
/// consists of up to 48 lowercase letters, digits and underscores.
#[must_use = "return the error, as in `return Err(reject(..))`"]
pub fn reject(code: &'static str) -> HandlerError {
    let rejection = |code| Failure {
        data: Some(Box::new(DataError { reason: Reason::Rejected, table: None, column: None })),
        session_alive: true,
        ..Failure::new(Class::BadRecord, code)
    };
    HandlerError::new(BadRecord::custom_code(code).map_or_else(custom_sink::failed, rejection))
}

/// Returns an error that has the record tried again after a back-off, without a limit. The later records of
/// its partition wait, and other partitions continue. The reason is logged, so it must not quote the record.
#[must_use = "return the error, as in `return Err(retry(..))`"]
pub fn retry(reason: impl fmt::Display) -> HandlerError {
    HandlerError::new(custom_sink::not_ready(format!("the handler asks for a retry: {reason}")))
}

impl HandlerError {
    fn new(error: impl Into<SinkError>) -> Self {
        Self(Box::new(error.into()))
    }

    /// Attributes the error to a record, which saves the writer the search for it.
    pub(super) fn of_record(self, record: &Record<'_>) -> Self {
        match *self.0 {
            // The writer names the record after it has confirmed the cause.
            SinkError::Failed(failure) if custom_sink::needs_search(&failure) => Self::new(failure),
            SinkError::Failed(Failure {
                class: Class::BadRecord,
                data: Some(data),
                message,
                sql_state,
                ..
            }) => {
                let DataError { reason, table, column } = *data;
                Self::new(BadRecord { sql_state, table, column, ..record.bad_record(reason, message) })
            }
            SinkError::Failed(failure) => {
                Self::new(failure.context(&format!("{}@{}", record.topic_partition(), record.offset())))
            }
            bad @ SinkError::Bad(_) => Self::new(bad),
        }
    }

    pub(super) fn into_sink_error(self) -> SinkError {
        *self.0
    }
}

impl<E: Into<anyhow::Error>> From<E> for HandlerError {
    fn from(error: E) -> Self {
        let error = match error.into().downcast::<SinkError>() {
            Ok(error) => return Self::new(error),
            Err(error) => error,
        };
        let failure = error.chain().find_map(known_cause);
        Self::new(failure.unwrap_or_else(|| custom_sink::failed(format!("the handler failed: {error:#}"))))
    }
}

/// Classifies a database error. The messages around it are dropped, because they may repeat the server's
/// text, which can quote the record.
fn known_cause(cause: &(dyn Error + 'static)) -> Option<Failure> {
    // A transparent wrapper hides the sqlx error, and shows only its source.
    if let Some(error) = cause.downcast_ref::<Box<dyn DatabaseError>>() {
        return Some(Failure::of_server(&**error));
    }
    Some(match cause.downcast_ref::<sqlx::Error>()? {
        // This can depend on the record, as when one row has an unexpected null.
        error @ sqlx::Error::ColumnDecode { .. } => {
            custom_sink::failed(format!("the handler failed: {error}"))
        }
        error => classify_missing_row(Failure::of_driver(error)),
    })
}

impl fmt::Display for HandlerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Why a [`Consumer`](super::Consumer) could not start or has ended. Its `Debug` form is the plain message,
/// so that `main` can return it.
pub struct ConsumerError(pub(crate) String);

impl From<Failure> for ConsumerError {
    fn from(failure: Failure) -> Self {
        Self(failure.to_string())
    }
}

impl fmt::Display for ConsumerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Debug for ConsumerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Error for ConsumerError {}
