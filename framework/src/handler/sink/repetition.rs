//! Repeats the calls of a batch after one has rejected a record, to confirm that the record is bad.
//!
//! On Postgres, a handler has the driver's own connection, so we see only the errors that it returns. A
//! *rejection*, which makes a record bad, may really be caused by a concurrent transaction.
//!
//! Before a repetition, `restart_without_conflicts` rolls back the rows and the advanced offsets. It then
//! begins a transaction that cannot commit, at READ COMMITTED and without a lock timeout. The other databases
//! need no repetition, and do not restart.
//!
//! Invariant: a repetition decides only which error is reported. Nothing that it writes is stored, unless the
//! handler sends ROLLBACK and then writes.

use std::time::Duration;

use oncesink_engine::internal::custom_sink;
use oncesink_engine::{Batch, Class, Failure, Record, SinkError};

use super::HandlerSink;
use crate::handler::database::HandlerDatabase;

/// The time that a repetition may wait for locks. Postgres reports a deadlock after one second, and the
/// handler could hide that error again, so this is shorter.
const REPETITION_LOCK_WAIT: Duration = Duration::from_millis(750);
const SERIALIZATION_FAILURE: &str = "40001";

impl<D: HandlerDatabase> HandlerSink<D> {
    /// Returns the error to report for a batch whose calls have ended with `error` after the time `took`.
    pub(super) async fn examine_failed_call(
        &self,
        tx: &mut D::Tx,
        batch: &Batch,
        error: SinkError,
        took: Duration,
    ) -> SinkError {
        // A retry with a time limit, from `retry_for`, becomes a rejection when its time is up.
        let is_limited_retry = custom_sink::record_with_retry_limit(&error).is_some();
        if custom_sink::is_rejection(&error) || is_limited_retry {
            return self.confirm_rejection(tx, batch, error, took).await;
        }

        error
    }

    /// Returns the error to report for a rejection or a limited retry.
    ///
    /// A handler may turn every error into a rejection, as with `.map_err(|_| reject("invalid"))`. A deadlock
    /// would then make a good record a dead letter. The call is therefore repeated where no conflict can
    /// occur, and the result of the repetition counts.
    async fn confirm_rejection(
        &self,
        tx: &mut D::Tx,
        batch: &Batch,
        rejection: SinkError,
        took: Duration,
    ) -> SinkError {
        let Some(first) = batch.records().next() else { return rejection };
        let to_repeat = match RejectedRecords::of(&rejection, &first) {
            RejectedRecords::Several => batch,
            RejectedRecords::First => &custom_sink::first_record_alone(batch),
            RejectedRecords::Later => return rejection,
        };

        let time_limit = repetition_time_limit(took);
        match D::restart_without_conflicts(tx, time_limit).await {
            Ok(true) => {}
            // A handler cannot hide a conflict on this database, so the rejection stands.
            Ok(false) => return rejection,
            Err(failure) => return failure.into(),
        }

        let repetition = async { self.call_handlers(tx, to_repeat, self.decode(to_repeat)?).await };
        match tokio::time::timeout(time_limit, repetition).await {
            Ok(Err(repeated_error)) => repeated_error,
            Ok(Ok(_)) => hidden_conflict().into(),
            Err(_elapsed) => unconfirmed_rejection(to_repeat, &first).into(),
        }
    }
}

/// Which records of a batch a rejection concerns. That decides which calls are repeated to confirm it.
enum RejectedRecords {
    /// Only a batch handler rejects several records at once, and it needs the whole batch to do so again.
    Several,
    /// The first record depends on no other record of the batch, so it is repeated alone.
    First,
    /// Nothing is repeated yet. The writer first commits the earlier records. The rejected one is then the
    /// first of the next transaction, and is confirmed there. This also covers an error that names no record.
    Later,
}

impl RejectedRecords {
    fn of(rejection: &SinkError, first: &Record<'_>) -> Self {
        match rejection {
            SinkError::Bad(records) if records.len() > 1 => Self::Several,
            _ if names_record(rejection, first) => Self::First,
            _ => Self::Later,
        }
    }
}

/// Returns how long it may take to repeat calls that took `took` the first time.
fn repetition_time_limit(took: Duration) -> Duration {
    2 * took + REPETITION_LOCK_WAIT
}

/// Returns whether a rejection or a limited retry names this record.
fn names_record(error: &SinkError, record: &Record<'_>) -> bool {
    let place = record.topic_partition();
    let offset = record.offset();

    match error {
        SinkError::Bad(records) => records.iter().any(|bad| bad.place == *place && bad.offset == offset),
        _ => custom_sink::record_with_retry_limit(error) == Some((place.clone(), offset)),
    }
}

/// Returns the failure for a rejection that did not recur. The writer retries it like any other conflict.
fn hidden_conflict() -> Failure {
    let mut conflict =
        Failure::new(Class::Transient, "the handler rejected a record because of a concurrent transaction");
    conflict.sql_state = Some(SERIALIZATION_FAILURE.to_owned());
    conflict.with_live_session()
}

/// Returns the failure for a repetition that has run out of time. The connection is closed, because a
/// statement may still be running, and the record is tried again later.
fn unconfirmed_rejection(repeated: &Batch, first: &Record<'_>) -> Failure {
    let failure = custom_sink::cancelled(
        "the handler's rejection could not be confirmed, probably because another transaction holds a lock",
    );

    // If the failure names its record, the writer need not search for it.
    if repeated.len() == 1 { custom_sink::at_record(failure, first) } else { failure }
}
