//! Adapts the size of transactions to their duration and conflicts, and that of batches to the free memory.

use std::time::{Duration, Instant};

use super::WriterLoop;
use crate::clients::kafka::WriterQueueReader;
use crate::model::batch::Batch;
use crate::model::custom_sink::{IDLE_MAX, is_cancelled, not_ready};
use crate::model::error::{Class, Failure};
use crate::model::sink::Isolation;
use crate::model::store::Store;
use crate::runtime::writer::attempt::OpenedSink;
use crate::runtime::writer::state::{TransactionSize, WriteTiming};
use crate::runtime::writer::transaction::{PhaseDurations, TransactionOutcome};

/// The time that the records of a transaction should take to write.
const TARGET: Duration = Duration::from_secs(1);
/// The same for record handlers, which usually lock rows that their application needs too.
const RECORD_HANDLER_TARGET: Duration = Duration::from_millis(100);
/// The size of the first transaction of a built-in sink, which writes in bulk.
const INITIAL_RECORDS: usize = 200;
/// The same for a custom sink, which may need several round trips for each record.
const INITIAL_CUSTOM_RECORDS: usize = 16;

/// How often a writer reads its sink's share of the memory.
const SHARE_EVERY: Duration = Duration::from_millis(20);

pub(super) fn initial_size(is_built_in: bool) -> TransactionSize {
    TransactionSize::starting_at(if is_built_in { INITIAL_RECORDS } else { INITIAL_CUSTOM_RECORDS })
}

impl WriterLoop {
    /// Reports what the writer holds, and limits its batches and fetches to the sink's current share.
    pub(super) fn apply_memory_share(&mut self, queue: &mut WriterQueueReader) {
        let Some(share) = &self.settings.share else { return };
        self.peak_buffered_bytes =
            self.peak_buffered_bytes.max(self.batch_builder.memory() + self.backlog.memory());

        let now = Instant::now();
        if now < self.next_share_update {
            return;
        }
        self.next_share_update = now + SHARE_EVERY;

        let limits = share.update(std::mem::take(&mut self.peak_buffered_bytes), now);
        self.batch_builder.set_bytes_max(limits.batch_bytes);
        self.backlog.set_limit(limits.payload_share);
        queue.allow(limits.payload_share);
    }

    /// Adapts the size of the next transaction to the outcome of this one.
    pub(super) fn adapt_size(&mut self, outcome: &TransactionOutcome, batch: &Batch, took: &PhaseDurations) {
        let is_serializable =
            |opened: &OpenedSink| opened.sink.transaction_kind().isolation == Isolation::Serializable;
        self.expects_conflicts = self.sink.as_ref().is_some_and(is_serializable)
            || (batch.has_record_handler() && batch.len() > 1);

        let target = if batch.has_record_handler() { RECORD_HANDLER_TARGET } else { TARGET };
        let timing = WriteTiming {
            parts: batch.parts(),
            // Deferred constraints and triggers run in the guard. The other phases are fixed costs.
            took: took.write + took.guard,
            target: target.min(self.settings.timeout / 3),
            ended: Instant::now(),
        };

        match outcome {
            TransactionOutcome::Committed(_) => self.state.size.committed(&timing),
            TransactionOutcome::RolledBack(failure) if self.is_expected_conflict(failure) => {
                self.state.size.conflicted(batch.len());
            }
            // One call of a record handler says nothing about the right number of calls.
            TransactionOutcome::RolledBack(failure)
                if failure.class == Class::Timeout
                    || (is_cancelled(failure) && !batch.has_record_handler()) =>
            {
                self.state.size.timed_out(&timing);
            }
            _ => {}
        }
    }

    /// Replaces the error of a session that has ended because a custom sink was too slow.
    pub(super) fn replace_error_of_slow_sink(
        &self,
        outcome: &mut TransactionOutcome,
        batch: &Batch,
        writing: Duration,
    ) {
        if let TransactionOutcome::RolledBack(failure) = outcome
            && !self.config.connector.is_built_in()
            && matches!(failure.class, Class::Timeout | Class::Transient)
            && !failure.session_alive
            && writing >= IDLE_MAX.min(self.settings.call_max)
        {
            let message = format!(
                "{failure}. The sink had been writing for {} s; it must finish within the option timeout, \
                 and must not wait {} s between two statements",
                writing.as_secs(),
                IDLE_MAX.as_secs()
            );
            *failure =
                if batch.len() == 1 { not_ready(message) } else { Failure::new(Class::Timeout, message) };
        }
    }

    /// Returns whether the last transaction has failed with a conflict that is normal for its kind.
    pub(super) fn is_expected_conflict(&self, failure: &Failure) -> bool {
        self.expects_conflicts && self.store.is_conflict(failure)
    }
}
