//! [`reject`], [`retry`] and `emit` for applications that use `anyhow` or their own error types.
//!
//! These functions return a standard [`Error`], which keeps its meaning as the source of any other error.
//!
//! ```
//! use anyhow::{Context, ensure};
//! use oncesink::handler::standard::{emit, reject, retry};
//! use oncesink::sqlx::{self, PgConnection};
//!
//! async fn ship(db: &mut PgConnection, order: i64) -> anyhow::Result<()> {
//!     let select = sqlx::query_scalar("SELECT is_paid FROM orders WHERE id = $1").bind(order);
//!     let is_paid: bool = select.fetch_optional(&mut *db).await?.context(retry("the order has not arrived"))?;
//!     ensure!(is_paid, reject("unpaid"));
//!     emit(db, "order", order, "shipped", &()).await.context("announcing the shipment")
//! }
//! ```

use std::fmt;

use oncesink_engine::SinkError;

use super::error::HandlerError;

/// A [`HandlerError`] that implements [`std::error::Error`]. Wrap it in your error type, or implement
/// `From<YourError>` for it and return it from your handlers.
#[derive(Debug)]
pub struct Error(pub(super) Box<SinkError>);

/// Does the same as [`handler::reject`](super::reject).
#[must_use = "return the error, as in `bail!(reject(..))`"]
pub fn reject(code: &'static str) -> Error {
    super::reject(code).into()
}

/// Does the same as [`handler::retry`](super::retry).
#[must_use = "return the error, as in `bail!(retry(..))`"]
pub fn retry(reason: impl fmt::Display) -> Error {
    super::retry(reason).into()
}

/// Does the same as [`handler::emit`](super::emit).
///
/// # Errors
/// Fails if the payload cannot be serialized, or if the database rejects the row.
#[cfg(any(feature = "mysql", feature = "postgres"))]
pub async fn emit(
    connection: &mut impl super::OutboxConnection,
    aggregate_type: &str,
    aggregate_id: impl ToString,
    event_type: &str,
    payload: &(impl serde::Serialize + ?Sized),
) -> Result<(), Error> {
    Ok(super::emit(connection, aggregate_type, aggregate_id, event_type, payload).await?)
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
        self.0.fmt(f)
    }
}

impl std::error::Error for Error {
    /// A transparent wrapper hides this error and shows only its source, so the source carries the meaning.
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        Some(&*self.0)
    }
}
