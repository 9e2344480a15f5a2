//! Turns the failures of a custom sink's own code into errors whose record the writer can find.

mod after_commit;
mod call;
pub mod stray_commit;
mod time_limit;

use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

pub use self::after_commit::{AfterCommit, AfterCommitQueue};
pub use self::call::{CallSupervisor, EndedCall, TransactionProbe};
use crate::model::batch::{Batch, Encoded};
use crate::model::error::{Class, DataError, Failure, FailureCause, Reason, SinkError};
use crate::model::record::{Record, TopicPartition};
use crate::model::suspicion::{RetryLimit, SuspectedCause};

/// The default time after which the SQL stores end a transaction that sends no statement.
pub const IDLE_MAX: Duration = Duration::from_secs(10);
/// The default of the option `timeout`.
pub const DEFAULT_TIMEOUT: Duration = crate::model::settings::defaults::TIMEOUT;

/// The code of the failures that [`ignored_error`] returns.
const IGNORED_ERROR: &str = "ignored_error";

/// Declares that a handler is called for each record of the batch, which calls for short transactions.
pub fn for_record_handler(mut encoded: Encoded) -> Encoded {
    encoded.has_record_handler = true;
    encoded
}

/// Returns a failure that stops the partition at the record that causes it.
pub fn failed(message: impl Into<String>) -> Failure {
    caused_by_a_record(SuspectedCause::SinkFailed, "sink_failed", message.into())
}

/// Does the same as [`failed`] for code that has continued after one of its statements had failed.
fn ignored_error(evidence: impl fmt::Display) -> Failure {
    let message = format!(
        "{evidence}. Return the error, or run the statement in a nested transaction from begin() and roll that \
         back"
    );
    caused_by_a_record(SuspectedCause::SinkFailed, IGNORED_ERROR, message)
}

/// Converts a failure of the store's guard. An ignored error has committed nothing, so it stops only the
/// partition of its record.
pub fn classify_guard_failure(failure: Failure, kind: &str) -> Failure {
    if !failure.has_cause(FailureCause::IgnoredError) {
        return failure;
    }
    ignored_error(format_args!("the connector {kind:?}: {failure}"))
}

/// Returns a failure that makes the partition wait at the record that causes it.
pub fn not_ready(message: impl Into<String>) -> Failure {
    caused_by_a_record(SuspectedCause::NotReady, "not_ready", message.into())
}

/// Does the same as [`not_ready`], until the record has waited for `limit`. It is then rejected for `reason`.
pub fn not_ready_for(message: impl Into<String>, limit: Duration, reason: Reason) -> Failure {
    let mut failure = not_ready(message);
    if let Some(mark) = &mut failure.marks.suspicion {
        mark.retry_limit = Some(RetryLimit { duration: limit, reason });
    }
    failure
}

/// Does the same as [`not_ready`] for an error that the sink did not expect.
pub fn unavailable(message: impl Into<String>) -> Failure {
    caused_by_a_record(SuspectedCause::SinkUnavailable, "sink_unavailable", message.into())
}

/// Does the same as [`unavailable`] for a handler that has rejected its record after an error such as a
/// missing table.
pub fn rejected_after(error: &Failure) -> Failure {
    unavailable(format!("the handler rejected the record after an error that is not about its data: {error}"))
}

/// Does the same as [`unavailable`] for a call that was cancelled, and whose statement may still be running.
pub fn cancelled(message: impl Into<String>) -> Failure {
    Failure { session_alive: false, ..unavailable(message) }
}

pub(crate) fn is_cancelled(failure: &Failure) -> bool {
    !failure.session_alive && matches!(failure.suspicion(), Some((SuspectedCause::SinkUnavailable, _)))
}

/// Names the record of a failure from this module, which saves the writer the search for it.
pub fn at_record(mut failure: Failure, record: &Record<'_>) -> Failure {
    // The mark of a database error is not active yet. The writer must confirm the cause of such an error.
    // An ignored error may belong to an earlier call.
    if failure.suspicion().is_some_and(|(_, code)| code != IGNORED_ERROR)
        && let Some(mark) = &mut failure.marks.suspicion
    {
        mark.record = Some((record.topic_partition().clone(), record.offset()));
    }
    failure
}

/// Returns a batch that has only the first record of this one.
pub fn first_record_alone(batch: &Batch) -> Batch {
    let first = batch.parts().iter().find_map(|part| part.only(part.records().next()?.offset()));
    Batch::new(Vec::from_iter(first))
}

/// Does the same as [`copy_failure`] for any error of a sink.
pub fn copy_error(error: &SinkError) -> SinkError {
    match error {
        SinkError::Bad(records) => SinkError::Bad(records.clone()),
        SinkError::Failed(failure) => copy_failure(failure).into(),
    }
}

/// Copies a failure with everything that decides how it is handled.
pub fn copy_failure(failure: &Failure) -> Failure {
    Failure {
        message: failure.message.clone(),
        sql_state: failure.sql_state.clone(),
        data: failure.data.clone(),
        source: None,
        later: failure.later.clone(),
        marks: failure.marks.clone(),
        ..*failure
    }
}

/// Returns whether a failure comes from [`not_ready`].
pub fn is_not_ready(failure: &Failure) -> bool {
    matches!(failure.suspicion(), Some((SuspectedCause::NotReady, _)))
}

/// Returns whether the error is the verdict of the author's code, and not that of the database.
pub fn is_rejection(error: &SinkError) -> bool {
    match error {
        SinkError::Bad(records) => records.iter().any(|bad| bad.reason.general() == Reason::Rejected),
        SinkError::Failed(failure) => {
            failure.data.as_ref().is_some_and(|data| data.reason.general() == Reason::Rejected)
        }
    }
}

/// Returns the partition and the offset of the record that becomes bad if it keeps failing with this error.
pub fn record_with_retry_limit(error: &SinkError) -> Option<(TopicPartition, i64)> {
    match error {
        SinkError::Failed(failure) if failure.retry_limit().is_some() => failure.named_record(),
        _ => None,
    }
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
pub fn classify_missing_row(mut failure: Failure) -> Failure {
    if !failure.has_cause(FailureCause::RowNotFound) {
        return failure;
    }

    failure.marks.cause = None;
    let data = DataError { reason: Reason::ForeignKey, table: None, column: None };
    Failure { class: Class::BadRecord, data: Some(Box::new(data)), ..failure }
}

/// Calls a sink and catches its panic. The text of the panic is left out, because it may quote a record.
pub(crate) fn catch_panic<T>(subject: &str, call: impl FnOnce() -> T) -> Result<T, Failure> {
    catch_unwind(AssertUnwindSafe(call)).map_err(|_| failed(format!("{subject} panicked")))
}

/// Does the same as [`catch_panic`] for a future.
async fn catch_async_panic<T>(
    subject: &str,
    call: impl Future<Output = Result<T, SinkError>>,
) -> Result<T, SinkError> {
    let mut call = pin!(call);
    std::future::poll_fn(|context| {
        catch_panic(subject, || call.as_mut().poll(context))
            .unwrap_or_else(|failure| Poll::Ready(Err(failure.into())))
    })
    .await
}
