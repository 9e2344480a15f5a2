//! Makes one call of a handler, and decides what its error means for the writer.
//!
//! The engine's [`CallSupervisor`] applies the time limit and catches a panic or a stray COMMIT, as it does
//! for a custom sink. Unlike a custom sink, a handler does not classify its errors, so this module does.

use std::sync::Arc;

use oncesink_engine::internal::custom_sink::{self, CallSupervisor};
use oncesink_engine::{Class, Failure, Record, SinkError, Topics};

use super::database::HandlerDatabase;
use super::error::{HandlerError, attribute_to};
use super::route::{Inputs, Route};

/// A handler with its topic or pattern.
pub(super) struct TopicHandler<D: HandlerDatabase> {
    pub(super) topics: Topics,
    /// The handler function, with the decoder of its input.
    pub(super) function: Arc<dyn Route<D::Connection>>,
    pub(super) supervisor: CallSupervisor,
}

impl<D: HandlerDatabase> TopicHandler<D> {
    /// Calls the handler with its next input, which was decoded from `records`.
    pub(super) async fn call(
        &self,
        tx: &mut D::Tx,
        inputs: &mut Inputs,
        records: &[Record<'_>],
    ) -> Result<(), SinkError> {
        let call = async {
            self.function.call_next(D::connection(tx), inputs).await.map_err(HandlerError::into_sink_error)
        };
        let ended = self.supervisor.run(records, call).await;

        // Even a call that has succeeded may have ended the transaction, or have ignored a database error.
        let Err(error) = self.supervisor.examine(ended, records, D::probe(tx)).await else { return Ok(()) };

        let error = reclassify::<D>(tx, error).await;
        match records {
            [record] => Err(attribute_to(error, record)),
            _ => Err(error),
        }
    }
}

/// Returns an error that makes only this record wait, if the cause is neither its data nor the sink's
/// connection. If the handler has rejected a record after a database error that is not about its data, the
/// record waits too. Other errors are returned unchanged.
async fn reclassify<D: HandlerDatabase>(tx: &mut D::Tx, error: SinkError) -> SinkError {
    if let SinkError::Failed(failure) = &error
        && affects_only_this_call::<D>(tx, failure).await
    {
        return custom_sink::unavailable(failure.to_string()).into();
    }

    if custom_sink::is_rejection(&error)
        && let Some(failure) = retry_instead_of_rejection::<D>(tx).await
    {
        return failure.into();
    }

    error
}

/// Returns whether a failure concerns only what this call has used, so that other records can be written.
async fn affects_only_this_call<D: HandlerDatabase>(tx: &mut D::Tx, failure: &Failure) -> bool {
    // A record is suspected of having caused this failure, and the writer searches for it by itself.
    if custom_sink::needs_search(failure) {
        return false;
    }

    match failure.class {
        // The call has used a table or a column that does not exist.
        Class::StaleCatalog => true,
        // The error may come from another connection, such as one of the application's pool. Ours is not
        // the cause if it still answers.
        Class::Transient if failure.sql_state.is_none() => match D::probe(tx) {
            Some(probe) => !probe.is_disconnected().await,
            None => true,
        },
        _ => false,
    }
}

/// Returns a failure that makes the record wait, if the handler has rejected it after an error such as a
/// missing table.
async fn retry_instead_of_rejection<D: HandlerDatabase>(tx: &mut D::Tx) -> Option<Failure> {
    let recorded = D::probe(tx)?.unrecovered_error().await?;
    (recorded.class != Class::BadRecord).then(|| custom_sink::rejected_after(&recorded))
}
