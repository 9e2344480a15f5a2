//! The errors of a handler, and their translation into those of a sink.

use std::error::Error;
use std::fmt;

use anyhow::Chain;
use oncesink_engine::internal::custom_sink::{self, classify_missing_row};
use oncesink_engine::{Class, DataError, Failure, Record, SinkError};
use sqlx::error::DatabaseError;

use super::standard;

/// The result of a handler.
pub type HandlerResult<T = ()> = Result<T, HandlerError>;

/// Why a handler has not applied its record. Whatever it has written for that record is rolled back.
///
/// | Error | Effect |
/// |---|---|
/// | [`reject`](standard::reject), a violated constraint, or `fetch_one` without a row | `on_bad_record` applies. |
/// | A lost connection or a conflict | The transaction is retried. |
/// | A panic, an invalid statement or an ignored SQL error | The partition stops at the record. |
/// | [`retry_for`](standard::retry_for) | The partition waits for a limited time, and `on_bad_record` then applies. |
/// | [`retry`](standard::retry), a timeout or any other error | The partition waits, and tries it again. |
///
/// `?` converts standard errors and `anyhow::Error`. A driver's error and a [`standard::Error`] keep their
/// meaning when they are wrapped, provided that the wrapper returns them as its source.
#[derive(Debug)]
pub struct HandlerError(Box<SinkError>);

impl HandlerError {
    pub(super) fn new(error: impl Into<SinkError>) -> Self {
        Self(Box::new(error.into()))
    }

    /// Gives an error the meaning of the first of its causes that has one.
    pub(super) fn classify(error: &(dyn Error + 'static)) -> Self {
        let unknown = || custom_sink::unavailable(format!("the handler failed: {}", describe(error))).into();
        Self::new(Chain::new(error).find_map(known_cause).unwrap_or_else(unknown))
    }

    pub(super) fn of_record(self, record: &Record<'_>) -> Self {
        Self::new(attribute_to(*self.0, record))
    }

    pub(super) fn into_sink_error(self) -> SinkError {
        *self.0
    }
}

/// Attributes the error to a record, which saves the writer the search for it.
pub(super) fn attribute_to(error: SinkError, record: &Record<'_>) -> SinkError {
    let SinkError::Failed(failure) = error else { return error };
    match &failure.data {
        Some(data) if failure.class == Class::BadRecord && !custom_sink::needs_search(&failure) => {
            let DataError { reason, table, column } = (**data).clone();
            let mut bad = record.bad_record(reason, failure.message.as_str());
            (bad.table, bad.column, bad.decision) = (table, column, failure.decision());
            bad.sql_state = failure.sql_state;
            bad.into()
        }
        _ => {
            let position = format!("{}@{}", record.topic_partition(), record.offset());
            custom_sink::at_record(failure.context(&position), record).into()
        }
    }
}

impl<E: Into<anyhow::Error>> From<E> for HandlerError {
    fn from(error: E) -> Self {
        let error: anyhow::Error = error.into();
        Self::classify(error.as_ref())
    }
}

impl From<HandlerError> for Box<dyn Error + Send + Sync> {
    fn from(error: HandlerError) -> Self {
        Box::new(standard::Error::from(error))
    }
}

impl From<HandlerError> for Box<dyn Error> {
    fn from(error: HandlerError) -> Self {
        Box::new(standard::Error::from(error))
    }
}

/// Returns the text of an error, followed by those of its sources.
pub(super) fn describe(error: &(dyn Error + 'static)) -> String {
    Vec::from_iter(Chain::new(error).map(ToString::to_string)).join(": ")
}

/// Classifies one of our errors or a database error. The messages around it are dropped, because they may
/// repeat the server's text, which can quote the record.
fn known_cause(cause: &(dyn Error + 'static)) -> Option<SinkError> {
    if let Some(error) = cause.downcast_ref::<SinkError>() {
        return Some(custom_sink::copy_error(error));
    }
    database_failure(cause).map(SinkError::from).or_else(|| standard::displayed_by(cause))
}

fn database_failure(cause: &(dyn Error + 'static)) -> Option<Failure> {
    if let Some(error) = cause.downcast_ref::<sqlx::Error>() {
        return Some(of_driver(error));
    }
    #[cfg(any(feature = "mysql", feature = "postgres"))]
    if let Some(failure) = super::driver::classify_for_handler(cause) {
        return Some(failure);
    }
    // A transparent wrapper hides the sqlx error, and shows only its source and its text.
    if let Some(error) = cause.downcast_ref::<Box<dyn DatabaseError>>() {
        return Some(Failure::of_server(&**error));
    }
    let no_row = sqlx::Error::RowNotFound;
    (cause.to_string() == no_row.to_string()).then(|| of_driver(&no_row))
}

fn of_driver(error: &sqlx::Error) -> Failure {
    classify_missing_row(Failure::of_driver(error))
}

impl fmt::Display for HandlerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        standard::display(standard::ErrorType::Handler, &self.0, f)
    }
}
