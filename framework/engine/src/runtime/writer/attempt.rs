//! One attempt to write a batch. It runs as a task beside the writer's thread, and connects, opens the sink,
//! encodes the batch if necessary and runs one transaction.
//!
//! The *store* is the target database, and a *session* is one connection to it. *Opening* a sink creates an
//! instance of it for some topics, which reads their table definitions. A batch that one instance has encoded
//! must be encoded again by the next one, so each instance has a number. A *built-in* sink is one of our own,
//! and any other is a *custom* sink.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::model::batch::{Batch, EncodingResult};
use crate::model::custom_sink::stray_commit;
use crate::model::error::{BadRecord, Class, Failure, SinkError};
use crate::model::inbox::DedupePlan;
use crate::model::members::AcceptedRows;
use crate::model::schemas::are_unfetched;
use crate::model::settings::OnBadRecord;
use crate::model::store::Step;
use crate::runtime::erased::{ErasedConfig, ErasedHandle, ErasedStore, OpenSink};
use crate::runtime::supervisor::SwapGuard;
use crate::runtime::writer::gaps::GapGuard;
use crate::runtime::writer::gate::CommitGate;
use crate::runtime::writer::inbox::DedupeState;
use crate::runtime::writer::reopening::Reopening;
use crate::runtime::writer::transaction::{
    PhaseDurations, TransactionEnd, TransactionOutcome, run_transaction,
};

/// After encoding for at least this long, the session is checked. No server closes an idle session sooner.
pub(super) const LONG_ENCODE: Duration = Duration::from_secs(1);

/// A function that builds a sink's configuration. It is called for every connection, so that secrets are read
/// again.
pub type ConfigSource<C> = Arc<dyn Fn() -> Result<C, Failure> + Send + Sync>;

/// A database session, and the sink that was opened on it.
#[allow(missing_docs)]
pub struct SinkConnection {
    pub session: ErasedHandle,
    pub sink: OpenedSink,
}

/// An open sink, with the topics that it was opened for and a number that distinguishes it from earlier
/// instances.
#[derive(Clone)]
pub struct OpenedSink {
    pub sink: Arc<dyn OpenSink>,
    pub topics: Arc<BTreeSet<String>>,
    /// The tables that are known to have been read since the last failure, or `None` if all of them have.
    pub reread: Option<Arc<BTreeSet<String>>>,
    pub number: u64,
}

impl OpenedSink {
    /// Encodes a batch. If this instance has already encoded it, returns the earlier result.
    pub fn encode(&self, batch: &mut Batch) -> Result<(), SinkError> {
        if let Some(earlier) = &batch.last_encoding
            && earlier.sink_number == self.number
        {
            return earlier.verdict.clone().map_err(SinkError::Bad);
        }
        if let Some(records) = self.confirm_bad_records(batch) {
            return self.remember_verdict(batch, Err(records));
        }

        // A custom sink may read or rewrite the messages that it gets from its table mappings.
        batch.allows_deferred_advice = self.sink.connector().is_built_in();

        // An uncaught panic on the writer's thread would end more than this sink, and would not name the
        // connector.
        let encoding = AssertUnwindSafe(|| self.sink.encode(batch));
        let encoded = catch_unwind(encoding).unwrap_or_else(|_| {
            let kind = self.sink.connector().kind;
            Err(Failure::fatal(format!("the connector {kind:?} panicked while it encoded a batch")).into())
        });

        // If the sink has looked up a schema that is not fetched yet, its result cannot be trusted.
        if are_unfetched(batch.parts()) {
            return Err(Failure::new(Class::Transient, "a schema has not been fetched yet").into());
        }

        // Neither can it if the sink has taken unreadable headers for absent ones.
        let header_errors = batch.header_errors();
        if !header_errors.is_empty() {
            return self.remember_verdict(batch, Err(header_errors));
        }

        match encoded {
            Ok(encoded) => {
                batch.set_encoded(encoded);
                self.remember_verdict(batch, Ok(()))
            }
            Err(SinkError::Bad(records)) => self.remember_verdict(batch, Err(records)),
            // A failure is not about the records and may pass, so it is not remembered.
            Err(failure) => Err(failure),
        }
    }

    /// Stores the result of encoding in the batch, and returns it. The error holds the bad records.
    fn remember_verdict(
        &self,
        batch: &mut Batch,
        verdict: Result<(), Vec<BadRecord>>,
    ) -> Result<(), SinkError> {
        batch.last_encoding = Some(EncodingResult { sink_number: self.number, verdict: verdict.clone() });
        verdict.map_err(SinkError::Bad)
    }

    /// Encodes only the records that an earlier instance has found bad, and returns them if they all still
    /// are. This saves encoding the other records, which happens anyway once the bad ones are taken out.
    fn confirm_bad_records(&self, batch: &Batch) -> Option<Vec<BadRecord>> {
        // Only a built-in sink judges each record independently of the rest of its batch.
        if !self.sink.connector().is_built_in() {
            return None;
        }

        let earlier = batch.last_encoding.as_ref()?;
        let Err(earlier_bad) = &earlier.verdict else { return None };

        // The reduced batch has no `last_encoding`, so this recursion ends after one level.
        match self.encode(&mut batch.with_only(earlier_bad)) {
            Err(SinkError::Bad(records)) if records.len() == earlier_bad.len() => Some(records),
            _ => None,
        }
    }
}

/// Everything that one transaction needs, except for the connection.
#[allow(missing_docs)]
pub struct WriteAttempt {
    pub store: Arc<ErasedStore>,
    pub config: ErasedConfig,
    pub batch: Batch,
    /// How the stored offset of each partition in the batch must change.
    pub steps: Vec<Step>,
    /// Lets the writer withdraw the attempt, which cancels it, until COMMIT is sent.
    pub gate: Arc<CommitGate>,
    pub policy: OnBadRecord,
    /// Which rows a table may have when it joins a pattern.
    pub accepted_rows: AcceptedRows,
    /// The deduplication state, if the sink has `dedupe`.
    pub inbox: Option<Arc<DedupeState>>,
    /// The check for swapped tables, if the attempt belongs to a running sink.
    pub swaps: Option<Arc<SwapGuard>>,
    /// The check for gaps that may hide a delete, if the attempt belongs to a running sink.
    pub gaps: Option<Arc<GapGuard>>,
    /// Whether the sink must be opened again, even if the connection is reused.
    pub reopening: Reopening,
    /// The client-side timeout for each call. It is longer than the server's statement timeout.
    pub call_max: Duration,
    /// The number to give to a sink that this attempt opens.
    pub next_sink_number: u64,
    /// The sink that the attempt used. The writer encodes the next batch with it.
    pub sink: Option<OpenedSink>,
    /// The duration of each phase of the transaction.
    pub took: PhaseDurations,
}

/// The result of [`WriteAttempt::run`].
#[allow(missing_docs)]
pub struct EndedAttempt {
    pub attempt: WriteAttempt,
    /// The connection, if the next attempt can use it.
    pub connection: Option<SinkConnection>,
    pub outcome: TransactionOutcome,
    /// How the next attempt must open the sink, if the outcome may come from outdated table definitions.
    pub reopening: Reopening,
}

impl WriteAttempt {
    /// Tries to write the batch, on the previous attempt's `connection` if that is still usable.
    pub async fn run(mut self, mut connection: Option<SinkConnection>) -> EndedAttempt {
        let mut is_repeated = false;
        loop {
            let (outcome, reopening);
            (outcome, reopening, connection) = match self.prepare_connection(connection).await {
                Ok(SinkConnection { session, sink }) => {
                    let TransactionEnd { outcome, reusable_session } = self.write(&sink, session).await;
                    let reopening = Reopening::after(&outcome, &sink, &self.batch);
                    (outcome, reopening, reusable_session.map(|session| SinkConnection { session, sink }))
                }
                Err(outcome) => (outcome, Reopening::All, None),
            };

            // The writer believes a second failure, so that must not come from a definition that was kept.
            if !(self.batch.has_failed_before() && reopening.has_new_doubt()) {
                return EndedAttempt {
                    attempt: self,
                    connection,
                    outcome,
                    reopening: reopening.for_new_failure(),
                };
            }

            // One change, such as a renamed type, can outdate many tables, and each failure names only one.
            self.reopening = if is_repeated { reopening.with_tables_of(&self.batch) } else { reopening };
            is_repeated = true;
            self.batch.forget_encoding();
        }
    }

    /// Writes the batch with a sink whose tables are ready.
    async fn write(&mut self, sink: &OpenedSink, session: ErasedHandle) -> TransactionEnd<ErasedHandle> {
        self.sink = Some(sink.clone());
        let end = match self.inbox.clone() {
            None => self.encode_and_write(sink, session, &DedupePlan::default()).await,
            Some(inbox) => self.write_without_duplicates(&inbox, sink, session).await,
        };

        if let (Some(guard), TransactionOutcome::Committed(..)) = (&self.gaps, &end.outcome) {
            guard.note_committed(&self.steps);
        }
        end
    }

    /// Returns a connection whose sink and tables are ready for the batch, unless the attempt is withdrawn.
    async fn prepare_connection(
        &mut self,
        connection: Option<SinkConnection>,
    ) -> Result<SinkConnection, TransactionOutcome> {
        let connection = tokio::select! {
            biased;
            result = self.ensure_connected(connection) => result.map_err(TransactionOutcome::RolledBack),
            () = self.gate.withdrawn() => Err(TransactionOutcome::Withdrawn),
        }?;
        self.examine_gaps(&connection.sink).await?;
        self.create_or_alter_tables(connection).await
    }

    /// Encodes the batch if necessary, and writes it together with the new event ids of `dedupe_plan`.
    pub(super) async fn encode_and_write(
        &mut self,
        sink: &OpenedSink,
        session: ErasedHandle,
        dedupe_plan: &DedupePlan,
    ) -> TransactionEnd<ErasedHandle> {
        let began = Instant::now();
        if let Err(error) = sink.encode(&mut self.batch) {
            return self.end_for_encoding_error(error, session);
        }

        let session = match self.session_after_encoding(session, began.elapsed()).await {
            Ok(session) => session,
            Err(failure) => return TransactionEnd::without_session(TransactionOutcome::RolledBack(failure)),
        };

        let mut took = PhaseDurations::default();
        let TransactionEnd { outcome, reusable_session } =
            run_transaction(self, &*sink.sink, session, &dedupe_plan.new_ids, &mut took).await;
        self.took = took;

        if outcome.is_stray_commit() {
            return TransactionEnd::without_session(self.stop_partitions(outcome).await);
        }
        let outcome = match outcome {
            // A record may have been rejected only because it needs the row of a duplicate that was left out.
            TransactionOutcome::Bad(rejected) => {
                TransactionOutcome::Bad(dedupe_plan.keep_certainly_bad(rejected))
            }
            other => other,
        };
        TransactionEnd { outcome, reusable_session }
    }

    /// Ends the attempt before its transaction has begun, because the batch could not be encoded.
    fn end_for_encoding_error(
        &self,
        error: SinkError,
        session: ErasedHandle,
    ) -> TransactionEnd<ErasedHandle> {
        if are_unfetched(self.batch.parts()) {
            return TransactionEnd::with_session(TransactionOutcome::SchemasMissing, session);
        }

        match error {
            SinkError::Bad(records) => {
                TransactionEnd::with_session(TransactionOutcome::Bad(records), session)
            }
            SinkError::Failed(failure) => {
                TransactionEnd::without_session(TransactionOutcome::RolledBack(failure.context("encode")))
            }
        }
    }

    /// Stops all partitions of the transaction after a *stray commit*, in which custom code has ended the
    /// transaction itself. Returns `outcome`, or the failure if a stop could not be stored.
    pub(super) async fn stop_partitions(&self, outcome: TransactionOutcome) -> TransactionOutcome {
        for step in &self.steps {
            let reason = stray_commit::reason(step.interval);
            if let Err(failure) = stray_commit::stop(&*self.store, &step.place, step.fence, &reason).await {
                return TransactionOutcome::RolledBack(failure);
            }
        }
        outcome
    }

    /// Returns the session if it is still open after encoding. Otherwise returns a timeout, so that the batch
    /// is halved. A plain retry would open a new sink, which would take just as long to encode the batch.
    async fn session_after_encoding(
        &self,
        session: ErasedHandle,
        encoding: Duration,
    ) -> Result<ErasedHandle, Failure> {
        if encoding < LONG_ENCODE {
            return Ok(session);
        }

        self.session_if_alive(session).await.ok_or_else(|| {
            let message = format!(
                "encoding the batch took {} s, and the server closed the idle session meanwhile; \
                 lower batch.rows",
                encoding.as_secs()
            );
            Failure::new(Class::Timeout, message)
        })
    }

    pub(super) fn batch_topics(&self) -> BTreeSet<String> {
        self.batch.parts().iter().map(|part| part.topic_partition().topic.to_string()).collect()
    }
}
