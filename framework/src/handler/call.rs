//! Makes one call of a handler, and finds out what its result really means.
//!
//! Invariant: a fault of the call affects only the partition of its record. A conflict or an outage is never
//! attributed to a record.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use oncesink_engine::internal::custom_sink::{self, IDLE_MAX};
use oncesink_engine::{Class, Failure, Record, SinkError, Topics};

use super::database::HandlerDatabase;
use super::error::{attribute_to, is_rejection};
use super::route::{Inputs, Route};
use super::time_limit::CallTimeLimit;

/// The SQLSTATE with which Postgres refuses every statement after one has failed.
const IN_FAILED_TRANSACTION: &str = "25P02";

/// A handler with its topic or pattern.
pub(super) struct TopicHandler<D: HandlerDatabase> {
    pub(super) topics: Topics,
    pub(super) route: Arc<dyn Route<D::Connection>>,
    pub(super) time_limit: CallTimeLimit,
}

impl<D: HandlerDatabase> TopicHandler<D> {
    /// Calls the handler with its next input, which was decoded from `records`.
    pub(super) async fn call(
        &self,
        tx: &mut D::Tx,
        inputs: &mut Inputs,
        records: &[Record<'_>],
    ) -> Result<(), SinkError> {
        let result = self.call_within_limit(tx, inputs, records).await;
        result.map_err(|error| match (error, records) {
            // The failed statement may belong to an earlier call, so the writer must find the record.
            (SinkError::Failed(failure), _)
                if failure.sql_state.as_deref() == Some(IN_FAILED_TRANSACTION) =>
            {
                ignored_error(&failure).into()
            }
            (error, [record]) => attribute_to(error, record),
            (error, _) => error,
        })
    }

    async fn call_within_limit(
        &self,
        tx: &mut D::Tx,
        inputs: &mut Inputs,
        records: &[Record<'_>],
    ) -> Result<(), SinkError> {
        let began = Instant::now();
        let call = AssertUnwindSafe(self.route.call_next(D::connection(tx), inputs)).catch_unwind();
        let result = match tokio::time::timeout(self.time_limit.of(records), call).await {
            Ok(Ok(result)) => result.map_err(|error| error.into_sink_error()),
            // The text of the panic is left out, because it may quote the record.
            Ok(Err(_)) => Err(custom_sink::failed("the handler panicked").into()),
            Err(_) => return Err(self.overdue(records)),
        };
        let took = began.elapsed();
        if took >= IDLE_MAX && is_disconnected::<D>(tx).await {
            return Err(self.overdue(records));
        }
        match with_statement_error(result, D::statement_error(tx).await) {
            Ok(()) => {
                self.time_limit.succeeded(took);
                Ok(())
            }
            Err(SinkError::Failed(failure)) => Err(self.classify(tx, failure, records, took).await),
            Err(bad) => Err(bad),
        }
    }

    /// Makes a single record wait for a failure that would otherwise hold up its whole transaction.
    async fn classify(
        &self,
        tx: &mut D::Tx,
        failure: Failure,
        records: &[Record<'_>],
        took: Duration,
    ) -> SinkError {
        let is_of_call = match failure.class {
            _ if custom_sink::needs_search(&failure) => false,
            // The database's own statement timeout can be shorter than the limit of the call.
            Class::Timeout if records.len() == 1 && took >= Duration::from_secs(1) => {
                return self.overdue(records);
            }
            Class::StaleCatalog => true,
            // The error may come from another connection, such as one of the application's pool.
            Class::Transient if failure.sql_state.is_none() => !is_disconnected::<D>(tx).await,
            _ => false,
        };
        if is_of_call { custom_sink::unavailable(failure.to_string()).into() } else { failure.into() }
    }

    fn overdue(&self, records: &[Record<'_>]) -> SinkError {
        self.time_limit.exceeded(records);
        let message = format!(
            "the handler did not finish in time. A call must end within the option timeout and the database's \
             statement timeout, and must not wait {} s between two statements. This record \
             is retried with shorter time limits, and with the full one after a restart",
            IDLE_MAX.as_secs()
        );
        custom_sink::cancelled(message).into()
    }
}

/// Corrects the result of a call with the error that the connection has recorded.
fn with_statement_error(result: Result<(), SinkError>, recorded: Option<Failure>) -> Result<(), SinkError> {
    let Some(recorded) = recorded else { return result };
    let is_of_server = !matches!(recorded.class, Class::BadRecord | Class::StaleCatalog | Class::Fatal)
        && !custom_sink::needs_search(&recorded);
    match result {
        // A conflict or an outage is retried, whatever the handler has made of it.
        _ if is_of_server => Err(recorded.into()),
        Ok(()) => Err(ignored_error(&recorded).into()),
        Err(error) if is_rejection(&error) && recorded.class != Class::BadRecord => {
            let message = format!(
                "the handler rejected the record after an error that is not about its data: {recorded}"
            );
            Err(custom_sink::unavailable(message).into())
        }
        Err(error) => Err(error),
    }
}

/// Finds an error that the last calls have ignored, before the store's guard would end the whole consumer.
pub(super) async fn check_for_ignored_error<D: HandlerDatabase>(tx: &mut D::Tx) -> Result<(), Failure> {
    let checked = D::check_transaction(tx).await;
    checked.map_err(|failure| if failure.class == Class::Fatal { ignored_error(&failure) } else { failure })
}

async fn is_disconnected<D: HandlerDatabase>(tx: &mut D::Tx) -> bool {
    D::check_transaction(tx)
        .await
        .is_err_and(|failure| failure.class != Class::Fatal && !failure.session_alive)
}

fn ignored_error(evidence: &Failure) -> Failure {
    custom_sink::failed(format!(
        "the handler continued after a statement had failed: {evidence}. Return the error, or run the \
         statement in a nested transaction from db.begin() and roll that back"
    ))
}
