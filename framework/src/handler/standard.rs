//! The functions with which a handler rejects a record, asks for a retry, publishes an event or registers
//! work for after the commit.
//!
//! They return a standard [`Error`], which keeps its meaning inside `anyhow::Error` and your own error types.
//!
//! ```
//! use anyhow::{Context, ensure};
//! use oncesink::handler::standard::{emit, reject, retry};
//! use oncesink::sqlx::{self, PgConnection};
//!
//! async fn ship(db: &mut PgConnection, order: i64) -> anyhow::Result<()> {
//!     let select = sqlx::query_scalar("SELECT is_paid FROM orders WHERE id = $1").bind(order);
//!     let is_paid: Option<bool> = select.fetch_optional(&mut *db).await?;
//!     ensure!(is_paid.ok_or_else(|| retry("the order has not arrived"))?, reject("unpaid"));
//!     emit(db, "order", order, "shipped", &()).await.context("announcing the shipment")
//! }
//! ```

use std::cell::RefCell;
use std::fmt;
use std::time::Duration;

use oncesink_engine::internal::custom_sink::{self, copy_error};
use oncesink_engine::{Class, DataError, Failure, Reason, SinkError};

pub use super::context::after_commit;
use super::error::HandlerError;
#[cfg(any(feature = "mysql", feature = "postgres"))]
pub use super::outbox::{emit, emit_with_headers};

/// A [`HandlerError`] that implements [`std::error::Error`]. Wrap it in your error type, or implement
/// `From<YourError>` for it and return it from your handlers.
#[derive(Debug)]
pub struct Error(pub(super) Box<SinkError>);

/// Returns an error that rejects the record. Its dead letter gets the reason code `rejected:CODE`. The code
/// consists of up to 48 lowercase letters, digits and underscores.
#[must_use = "return the error, as in `bail!(reject(..))`"]
pub fn reject(code: &'static str) -> Error {
    let rejection = |reason: Reason| {
        let mut failure = Failure::new(Class::BadRecord, reason.code()).with_live_session();
        failure.data = Some(Box::new(DataError { reason, table: None, column: None }));
        failure
    };
    Error(Box::new(Reason::custom(code).map_or_else(custom_sink::failed, rejection).into()))
}

/// Returns an error that has the record tried again after a back-off, without a limit. The later records of
/// its partition wait, and other partitions continue. The reason is logged, so it must not quote the record.
#[must_use = "return the error, as in `bail!(retry(..))`"]
pub fn retry(reason: impl fmt::Display) -> Error {
    Error(Box::new(custom_sink::not_ready(format!("the handler asks for a retry: {reason}")).into()))
}

/// Does the same as [`retry`] until the record has waited for `limit`, and then the same as [`reject`].
///
/// An outage of the database, a restart and a move to another process start the wait anew. The records that
/// were read together with one that has waited in vain do not wait again for the same code.
#[must_use = "return the error, as in `bail!(retry_for(..))`"]
pub fn retry_for(limit: Duration, code: &'static str) -> Error {
    let message = format!("the handler asks for retries for up to {limit:?}: {code}");
    let waiting = |reason| custom_sink::not_ready_for(message, limit, reason);
    Error(Box::new(Reason::custom(code).map_or_else(custom_sink::failed, waiting).into()))
}

thread_local! {
    /// The errors that have been formatted during a call of [`displayed_by`].
    static DISPLAYED: RefCell<Option<Vec<(ErrorType, SinkError)>>> = const { RefCell::new(None) };
}

/// Which of our two error types was formatted.
#[derive(PartialEq, Eq)]
pub(super) enum ErrorType {
    Standard,
    Handler,
}

/// Returns the first of our errors that is formatted as a part of `cause`. This finds a value that was given
/// to `anyhow!` or to anyhow's `context`, which is not a source, and which a wrapper hides from a downcast.
pub(super) fn displayed_by(cause: &dyn std::error::Error) -> Option<SinkError> {
    DISPLAYED.set(Some(Vec::new()));
    drop(cause.to_string());

    // If a `HandlerError` is the context of another error, the meaning of that error prevails.
    let counts = |kind: &ErrorType| *kind == ErrorType::Standard || cause.source().is_none();
    DISPLAYED.take()?.into_iter().find(|(kind, _)| counts(kind)).map(|(_, error)| error)
}

/// Formats one of our errors, and lets [`displayed_by`] see it.
pub(super) fn display(kind: ErrorType, error: &SinkError, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    DISPLAYED.with_borrow_mut(|displayed| {
        if let Some(displayed) = displayed {
            displayed.push((kind, copy_error(error)));
        }
    });
    fmt::Display::fmt(error, f)
}

impl From<HandlerError> for Error {
    fn from(error: HandlerError) -> Self {
        Self(Box::new(error.into_sink_error()))
    }
}

impl From<sqlx::Error> for Error {
    fn from(error: sqlx::Error) -> Self {
        HandlerError::from(error).into()
    }
}

impl From<anyhow::Error> for Error {
    fn from(error: anyhow::Error) -> Self {
        HandlerError::from(error).into()
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        display(ErrorType::Standard, &self.0, f)
    }
}

impl std::error::Error for Error {
    /// A transparent wrapper hides this error and shows only its source, so the source carries the meaning.
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        Some(&*self.0)
    }
}
