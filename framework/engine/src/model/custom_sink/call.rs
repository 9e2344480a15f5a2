//! Makes one call of an author's code, and finds out what its result really means. The code is a handler, or
//! the method `write` of a custom sink.
//!
//! Invariant: a fault of the call affects only the partition of its record. A conflict or an outage is never
//! attributed to a record.

use std::time::{Duration, Instant};

use async_trait::async_trait;

use super::time_limit::CallTimeLimit;
use super::{IDLE_MAX, cancelled, catch_async_panic, failed, ignored_error, is_cancelled, is_rejection};
use crate::model::accounting::Written;
use crate::model::batch::Batch;
use crate::model::error::{Class, Failure, FailureCause, SinkError};
use crate::model::record::Record;
use crate::model::sink::{Provenance, Sink};
use crate::model::store::Store;

/// A single record is blamed for a statement timeout of the database only if its call took this long.
const SLOW_CALL: Duration = Duration::from_secs(1);

/// What an open transaction can tell about the statements that an author's code has run in it.
#[async_trait]
pub trait TransactionProbe: Send {
    /// Returns the error from which the code has not recovered, if the connection records its errors.
    async fn unrecovered_error(&mut self) -> Option<Failure> {
        None
    }

    /// Returns whether a recorded error is a property of its statement, and not a conflict or an outage.
    fn is_of_statement(&self, _recorded: &Failure) -> bool {
        false
    }

    /// Returns whether the server has ended the session.
    async fn is_disconnected(&mut self) -> bool {
        false
    }

    /// Fails if a call that has just ended has lost its transaction, or may have hidden a conflict.
    async fn check_after_call(&mut self, _error: Option<&SinkError>, _took: Duration) -> Result<(), Failure> {
        Ok(())
    }
}

/// Runs the calls of one handler or one custom sink.
pub struct CallSupervisor {
    /// How messages name the code, such as `the handler`.
    subject: String,
    time_limit: CallTimeLimit,
}

/// A call that has ended, and whose result has not been examined yet.
pub struct EndedCall<T> {
    /// It is `None` if the call was cancelled.
    result: Option<Result<T, SinkError>>,
    took: Duration,
}

impl CallSupervisor {
    /// Creates a supervisor. `subject` names the code in messages, and `timeout` is the option of that name.
    pub fn new(subject: impl Into<String>, timeout: Duration) -> Self {
        Self { subject: subject.into(), time_limit: CallTimeLimit::new(timeout) }
    }

    pub(crate) fn of_connector(kind: &str, timeout: Duration) -> Self {
        Self::new(format!("the connector {kind:?}"), timeout)
    }

    pub(crate) fn subject(&self) -> &str {
        &self.subject
    }

    /// Calls the method `write` of a custom sink.
    pub(crate) async fn write<S: Store, K: Sink<S>>(
        &self,
        sink: &K,
        tx: &mut S::Tx,
        batch: &Batch,
    ) -> Result<Written, SinkError> {
        if K::PROVENANCE == Provenance::Handler {
            return catch_async_panic(&self.subject, sink.write(tx, batch)).await;
        }

        let records = Vec::from_iter(batch.records());
        let ended = self.run(&records, sink.write(tx, batch)).await;
        self.examine(ended, &records, S::probe(tx)).await
    }

    /// Runs a call for these records until it ends, panics or runs out of time.
    pub async fn run<T>(
        &self,
        records: &[Record<'_>],
        call: impl Future<Output = Result<T, SinkError>>,
    ) -> EndedCall<T> {
        let began = Instant::now();
        let limit = self.time_limit.of(records);
        let result = tokio::time::timeout(limit, catch_async_panic(&self.subject, call)).await.ok();
        EndedCall { result, took: began.elapsed() }
    }

    /// Compares the result of a call with the state of its transaction, and returns what the writer must act
    /// on.
    pub async fn examine<T>(
        &self,
        call: EndedCall<T>,
        records: &[Record<'_>],
        probe: Option<&mut dyn TransactionProbe>,
    ) -> Result<T, SinkError> {
        self.compare_with_transaction(call, records, probe).await.map_err(|error| self.blame_code(error))
    }

    async fn compare_with_transaction<T>(
        &self,
        EndedCall { result, took }: EndedCall<T>,
        records: &[Record<'_>],
        probe: Option<&mut dyn TransactionProbe>,
    ) -> Result<T, SinkError> {
        let Some(returned) = result else { return Err(self.overdue(records, took)) };
        let Some(probe) = probe else { return self.judge_duration(returned, records, took) };

        // The server ends a session that has been idle for too long.
        if took >= IDLE_MAX && probe.is_disconnected().await {
            return Err(self.overdue(records, took));
        }

        let result = self.judge_statements(returned, probe).await;
        let result = self.judge_duration(result, records, took);
        judge_transaction(result, took, probe).await
    }

    /// Turns the result into an error if a statement has failed, and the code has not recovered from that.
    async fn judge_statements<T>(
        &self,
        returned: Result<T, SinkError>,
        probe: &mut dyn TransactionProbe,
    ) -> Result<T, SinkError> {
        let Some(recorded) = probe.unrecovered_error().await else { return returned };

        Err(match returned {
            Err(error) if is_rejection(&error) && probe.is_of_statement(&recorded) => error,
            other => self.with_recorded_error(other.err(), recorded),
        })
    }

    /// Tells the time limit about a success, and recognizes a failure that is due to a slow record.
    fn judge_duration<T>(
        &self,
        result: Result<T, SinkError>,
        records: &[Record<'_>],
        took: Duration,
    ) -> Result<T, SinkError> {
        match result {
            Ok(value) => {
                self.time_limit.succeeded(took);
                Ok(value)
            }
            Err(SinkError::Failed(failure)) => Err(self.blame_slow_record(failure, records, took)),
            Err(bad) => Err(bad),
        }
    }

    /// Returns the error of a call after which the transaction cannot commit.
    fn with_recorded_error(&self, returned: Option<SinkError>, recorded: Failure) -> SinkError {
        let is_of_server = !matches!(recorded.class, Class::BadRecord | Class::StaleCatalog | Class::Fatal)
            && !recorded.has_suspicion()
            && !recorded.is_invalid_statement();

        match returned {
            // The code has returned that very error, perhaps with a class of its own choice.
            Some(SinkError::Failed(failure))
                if failure.sql_state.is_some() && failure.sql_state == recorded.sql_state =>
            {
                failure.into()
            }
            // A conflict or an outage is retried, whatever the code has made of it.
            _ if is_of_server => recorded.into(),
            None => self.continued_after(&recorded).into(),
            Some(error) => error,
        }
    }

    /// Recognizes the database errors that show a fault of the code.
    fn blame_code(&self, error: SinkError) -> SinkError {
        let SinkError::Failed(failure) = error else { return error };

        if failure.is_invalid_statement() {
            let message = format!(
                "{} sent an invalid statement: {failure}. Check its SQL, and call bind once for each parameter",
                self.subject
            );
            return failed(message).into();
        }
        if failure.has_cause(FailureCause::IgnoredError) {
            return self.continued_after(&failure).into();
        }

        failure.into()
    }

    /// Recognizes the database's own statement timeout, which can be shorter than the limit of the call.
    fn blame_slow_record(&self, failure: Failure, records: &[Record<'_>], took: Duration) -> SinkError {
        let is_slow = failure.class == Class::Timeout && records.len() == 1 && took >= SLOW_CALL;
        if is_slow && !failure.has_suspicion() { self.overdue(records, took) } else { failure.into() }
    }

    fn continued_after(&self, evidence: &Failure) -> Failure {
        ignored_error(format_args!("{} continued after a statement had failed: {evidence}", self.subject))
    }

    fn overdue(&self, records: &[Record<'_>], took: Duration) -> SinkError {
        self.time_limit.exceeded(records, took);

        let message = format!(
            "{} did not finish in time. A call must end within the option timeout and the database's statement \
             timeout, and must not wait {} s between two statements. This record is retried with time limits \
             that start short and grow",
            self.subject,
            IDLE_MAX.as_secs()
        );
        cancelled(message).into()
    }
}

/// Replaces the result if the call has lost its transaction, or may have hidden a conflict. The transaction
/// of a cancelled call is not asked.
async fn judge_transaction<T>(
    result: Result<T, SinkError>,
    took: Duration,
    probe: &mut dyn TransactionProbe,
) -> Result<T, SinkError> {
    let is_session_lost = match &result {
        Err(SinkError::Failed(failure)) if is_cancelled(failure) => return result,
        Err(SinkError::Failed(failure)) => failure.class == Class::Transient && !failure.session_alive,
        _ => false,
    };
    let Err(found) = probe.check_after_call(result.as_ref().err(), took).await else { return result };

    // The first error says best why a session was lost.
    if is_session_lost && !found.has_cause(FailureCause::StrayCommit) { result } else { Err(found.into()) }
}
