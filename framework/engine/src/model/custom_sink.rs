//! Turns the failures of a custom sink's own code into errors whose record the writer can find.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::task::Poll;

use crate::model::error::{Class, DataError, Failure, FailureCause, Reason, SinkError};
use crate::model::suspicion::SuspectedCause;

/// Returns a failure that stops the partition at the record that causes it.
pub fn failed(message: impl Into<String>) -> Failure {
    caused_by_a_record(SuspectedCause::SinkFailed, "sink_failed", message.into())
}

/// Returns a failure that makes the partition wait at the record that causes it.
pub fn not_ready(message: impl Into<String>) -> Failure {
    caused_by_a_record(SuspectedCause::NotReady, "not_ready", message.into())
}

/// Returns whether a failure comes from [`not_ready`].
pub fn is_not_ready(failure: &Failure) -> bool {
    matches!(failure.suspicion(), Some((SuspectedCause::NotReady, _)))
}

/// Returns whether only the writer can find out if a record has caused the failure.
pub fn needs_search(failure: &Failure) -> bool {
    failure.has_suspicion()
}

fn caused_by_a_record(cause: SuspectedCause, code: &str, message: String) -> Failure {
    // The rollback tests the session before it is used again.
    let failure = Failure { session_alive: true, ..Failure::new(Class::SickObject, message) };
    failure.suspecting(cause, code, None).caused_by_writing()
}

/// Treats a query that found no row like a violated foreign key, because the row may still arrive.
pub fn classify_missing_row(failure: Failure) -> Failure {
    if !failure.has_cause(FailureCause::RowNotFound) {
        return failure;
    }
    let data = DataError { reason: Reason::ForeignKey, table: None, column: None };
    Failure { class: Class::BadRecord, data: Some(Box::new(data)), source: None, ..failure }
}

/// Calls a sink and catches its panic. The text of the panic is left out, because it may quote a record.
pub(crate) fn catch_panic<T>(kind: &str, call: impl FnOnce() -> T) -> Result<T, Failure> {
    catch_unwind(AssertUnwindSafe(call)).map_err(|_| failed(format!("the connector {kind:?} panicked")))
}

/// Does the same as [`catch_panic`] for a future.
pub(crate) async fn catch_async_panic<T>(
    kind: &str,
    call: impl Future<Output = Result<T, SinkError>>,
) -> Result<T, SinkError> {
    let mut call = pin!(call);
    std::future::poll_fn(|context| {
        catch_panic(kind, || call.as_mut().poll(context))
            .unwrap_or_else(|failure| Poll::Ready(Err(failure.into())))
    })
    .await
}
