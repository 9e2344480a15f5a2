//! Makes one call of a handler.
//!
//! The engine's [`CallSupervisor`] finds the faults of the call, as it does for a custom sink. A handler also
//! cannot choose the class of a failure, and its record is often known.

use std::sync::Arc;

use oncesink_engine::internal::custom_sink::{self, CallSupervisor};
use oncesink_engine::{Class, Failure, Record, SinkError, Topics};

use super::database::HandlerDatabase;
use super::error::{HandlerError, attribute_to};
use super::route::{Inputs, Route};

/// A handler with its topic or pattern.
pub(super) struct TopicHandler<D: HandlerDatabase> {
    pub(super) topics: Topics,
    pub(super) route: Arc<dyn Route<D::Connection>>,
    pub(super) calls: CallSupervisor,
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
            self.route.call_next(D::connection(tx), inputs).await.map_err(HandlerError::into_sink_error)
        };
        let ended = self.calls.run(records, call).await;
        let result = self.calls.examine(ended, records, D::probe(tx)).await;

        let error = match result {
            Ok(()) => return Ok(()),
            Err(SinkError::Failed(failure)) if is_of_call::<D>(tx, &failure).await => {
                custom_sink::unavailable(failure.to_string()).into()
            }
            Err(error) if custom_sink::is_rejection(&error) => {
                failure_behind_rejection::<D>(tx).await.map_or(error, SinkError::from)
            }
            Err(error) => error,
        };
        Err(if let [record] = records { attribute_to(error, record) } else { error })
    }
}

/// Returns whether a failure should make one record wait, instead of holding up its whole transaction.
async fn is_of_call<D: HandlerDatabase>(tx: &mut D::Tx, failure: &Failure) -> bool {
    match failure.class {
        _ if custom_sink::needs_search(failure) => false,
        Class::StaleCatalog => true,
        // The error may come from another connection, such as one of the application's pool.
        Class::Transient if failure.sql_state.is_none() => match D::probe(tx) {
            Some(probe) => !probe.is_disconnected().await,
            None => true,
        },
        _ => false,
    }
}

/// Returns a failure that makes the record wait, if the handler has rejected it after an error such as a
/// missing table.
async fn failure_behind_rejection<D: HandlerDatabase>(tx: &mut D::Tx) -> Option<Failure> {
    let recorded = D::probe(tx)?.unrecovered_error().await?;
    (recorded.class != Class::BadRecord).then(|| custom_sink::rejected_after(&recorded))
}
