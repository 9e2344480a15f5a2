//! What the writer's loop learns from the transactions of a custom sink.

use super::*;
use crate::model::custom_sink::not_ready;

/// The default time after which the SQL stores end a transaction that sends no statement.
const IDLE_MAX: Duration = Duration::from_secs(10);

impl<S: Store, K: Sink<S>> WriterLoop<S, K> {
    /// Adapts the size of the next transaction, and explains a failure that a slow sink has caused.
    pub(super) fn observe_custom_sink(
        &mut self,
        outcome: &mut TransactionOutcome,
        batch: &Batch,
        writing: Duration,
    ) {
        let is_conflict =
            matches!(outcome, TransactionOutcome::RolledBack(failure) if self.is_conflict(failure));
        let Some(size) = &mut self.custom_size else { return };
        match outcome {
            TransactionOutcome::Committed(_) => size.committed(batch.len(), writing),
            _ if is_conflict => size.conflicted(batch.len()),
            TransactionOutcome::RolledBack(failure)
                if matches!(failure.class, Class::Timeout | Class::Transient)
                    && !failure.session_alive
                    && writing >= IDLE_MAX.min(self.settings.call_max) =>
            {
                size.timed_out();
                let message = format!(
                    "{failure}. The sink had been writing for {} s; it must finish within the option timeout, \
                     and must not wait {} s between two statements",
                    writing.as_secs(),
                    IDLE_MAX.as_secs()
                );
                *failure =
                    if batch.len() == 1 { not_ready(message) } else { Failure::new(Class::Timeout, message) };
            }
            _ => {}
        }
        self.state.set_records_max(Some(size.records()));
    }

    /// Returns whether a serializable transaction has failed because of a concurrent one.
    pub(super) fn is_conflict(&self, failure: &Failure) -> bool {
        let is_serializable =
            |opened: &OpenedSink<K>| opened.sink.isolation() == crate::model::sink::Isolation::Serializable;
        self.sink.as_ref().is_some_and(is_serializable) && self.store.is_conflict(failure)
    }
}
