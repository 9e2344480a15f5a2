//! One attempt to write a batch. It runs as a task beside the writer's thread, and connects, opens the sink,
//! encodes the batch if necessary and runs one transaction.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::Statements;
use crate::model::batch::Batch;
use crate::model::custom_sink::stray_commit;
use crate::model::error::{BadRecord, Class, Failure, SinkError};
use crate::model::inbox::DedupePlan;
use crate::model::schemas::are_unfetched;
use crate::model::settings::OnBadRecord;
use crate::model::sink::Sink;
use crate::model::store::{Step, Store};
use crate::runtime::writer::gate::CommitGate;
use crate::runtime::writer::inbox::DedupeState;
use crate::runtime::writer::transaction::{PhaseDurations, TransactionOutcome, transaction};

/// After encoding for at least this long, the session is checked. No server closes an idle session sooner.
pub(super) const LONG_ENCODE: Duration = Duration::from_secs(1);

/// A function that builds a sink's configuration. It is called for every connection, so that secrets are read
/// again.
pub type ConfigSource<C> = Arc<dyn Fn() -> Result<C, Failure> + Send + Sync>;

/// A database session, and the sink that was opened on it.
#[doc(hidden)]
pub struct SinkConnection<S: Store, K> {
    pub session: S::Session,
    pub sink: OpenedSink<K>,
}

/// An open sink, with the topics that it was opened for and a number that distinguishes it from earlier
/// instances.
#[doc(hidden)]
pub struct OpenedSink<K> {
    pub sink: Arc<K>,
    pub topics: Arc<BTreeSet<String>>,
    pub number: u64,
    /// The name of the connector, for messages.
    pub kind: &'static str,
    /// Whether this is a bundled sink. A record that it rejects by itself is also bad in a larger batch.
    pub is_built_in: bool,
}

impl<K> Clone for OpenedSink<K> {
    fn clone(&self) -> Self {
        Self { sink: Arc::clone(&self.sink), topics: Arc::clone(&self.topics), ..*self }
    }
}

impl<K> OpenedSink<K> {
    /// Encodes a batch. If this instance has already encoded it, returns the earlier result.
    pub fn encode<S: Store>(&self, batch: &mut Batch) -> Result<(), SinkError>
    where
        K: Sink<S>,
    {
        if let Some((_, verdict)) = batch.encoded_by.as_ref().filter(|(by, _)| *by == self.number) {
            return verdict.clone().map_err(SinkError::Bad);
        }
        if let Some(records) = self.confirm_bad_records::<S>(batch) {
            batch.encoded_by = Some((self.number, Err(records.clone())));
            return Err(SinkError::Bad(records));
        }

        // An uncaught panic on the writer's thread would end more than this sink, and would not name the
        // connector.
        let encoding = AssertUnwindSafe(|| self.sink.encode(batch));
        let encoded = catch_unwind(encoding).unwrap_or_else(|_| {
            Err(Failure::fatal(format!("the connector {:?} panicked while it encoded a batch", self.kind))
                .into())
        });
        if are_unfetched(batch.parts()) {
            return Err(Failure::new(Class::Transient, "a schema has not been fetched yet").into());
        }
        let verdict = match encoded {
            Ok(encoded) => {
                batch.set_encoded(encoded);
                Ok(())
            }
            Err(SinkError::Bad(records)) => Err(records),
            Err(failed) => return Err(failed),
        };
        batch.encoded_by = Some((self.number, verdict.clone()));
        verdict.map_err(SinkError::Bad)
    }

    /// Encodes only the records that an earlier instance has found bad, and returns them if they all still are.
    /// The other records are judged when the batch is encoded without these.
    fn confirm_bad_records<S: Store>(&self, batch: &Batch) -> Option<Vec<BadRecord>>
    where
        K: Sink<S>,
    {
        if !self.is_built_in {
            return None;
        }

        let (_, verdict) = batch.encoded_by.as_ref()?;
        let earlier = verdict.as_ref().err()?;

        match self.encode::<S>(&mut batch.with_only(earlier)) {
            Err(SinkError::Bad(records)) if records.len() == earlier.len() => Some(records),
            _ => None,
        }
    }
}

/// Everything that one transaction needs, except for the connection.
#[doc(hidden)]
pub struct WriteAttempt<S: Store, K: Sink<S>> {
    pub store: Arc<S>,
    pub config: ConfigSource<K::Config>,
    pub batch: Batch,
    pub steps: Vec<Step>,
    pub gate: Arc<CommitGate>,
    pub policy: OnBadRecord,
    /// The deduplication state, if the sink has `dedupe`.
    pub inbox: Option<Arc<DedupeState>>,
    /// Whether the sink must be opened again, even if the connection is reused.
    pub reread: bool,
    /// The client-side timeout for each call. It is longer than the server's statement timeout.
    pub call_max: Duration,
    /// The number to give to a sink that this attempt opens.
    pub next_number: u64,
    /// The sink that the attempt used. The writer encodes the next batch with it.
    pub sink: Option<OpenedSink<K>>,
    /// The duration of each phase of the transaction.
    pub took: PhaseDurations,
}

/// A finished attempt, its connection if that can be reused, and its outcome.
#[doc(hidden)]
pub type EndedAttempt<S, K> = (WriteAttempt<S, K>, Option<SinkConnection<S, K>>, TransactionOutcome);

impl<S: Store, K: Sink<S>> WriteAttempt<S, K> {
    pub async fn run(mut self, connection: Option<SinkConnection<S, K>>) -> EndedAttempt<S, K> {
        let gate = Arc::clone(&self.gate);
        let connected = tokio::select! {
            biased;
            connected = self.connected(connection) => connected.map_err(TransactionOutcome::RolledBack),
            () = gate.withdrawn() => Err(TransactionOutcome::Withdrawn),
        };
        let ready = async { self.with_tables(connected?).await };
        let SinkConnection { session, sink } = match ready.await {
            Ok(connection) => connection,
            Err(outcome) => return (self, None, outcome),
        };
        self.sink = Some(sink.clone());
        let (outcome, session) = match self.inbox.clone() {
            None => self.encode_and_write(&sink, session, &DedupePlan::default()).await,
            Some(inbox) => self.without_duplicates(&inbox, &sink, session).await,
        };
        (self, session.map(|session| SinkConnection { session, sink }), outcome)
    }

    pub(super) async fn encode_and_write(
        &mut self,
        sink: &OpenedSink<K>,
        session: S::Session,
        dedupe_plan: &DedupePlan,
    ) -> (TransactionOutcome, Option<S::Session>) {
        let began = Instant::now();
        match sink.encode::<S>(&mut self.batch) {
            Ok(()) => {}
            Err(_) if are_unfetched(self.batch.parts()) => {
                return (TransactionOutcome::SchemasMissing, Some(session));
            }
            Err(SinkError::Bad(records)) => return (TransactionOutcome::Bad(records), Some(session)),
            Err(SinkError::Failed(failure)) => {
                return (TransactionOutcome::RolledBack(failure.context("encode")), None);
            }
        }

        let session = match self.session_after_encoding(session, began.elapsed()).await {
            Ok(session) => session,
            Err(failure) => return (TransactionOutcome::RolledBack(failure), None),
        };

        let mut took = PhaseDurations::default();
        let ended = transaction(self, &*sink.sink, session, &dedupe_plan.new, &mut took).await;
        self.took = took;
        match ended {
            (outcome, _) if outcome.is_stray_commit() => (self.stop_partitions(outcome).await, None),
            (TransactionOutcome::Bad(refused), session) => {
                (TransactionOutcome::Bad(dedupe_plan.certain(refused)), session)
            }
            ended => ended,
        }
    }

    /// Stops all partitions of the transaction after a stray commit, and returns the outcome to report.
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
        session: S::Session,
        encoding: Duration,
    ) -> Result<S::Session, Failure> {
        if encoding < LONG_ENCODE {
            return Ok(session);
        }
        self.rested(session).await.ok_or_else(|| {
            let message = format!(
                "encoding the batch took {} s, and the server closed the idle session meanwhile; lower batch.rows",
                encoding.as_secs()
            );
            Failure::new(Class::Timeout, message)
        })
    }

    pub(super) fn topics(&self) -> BTreeSet<String> {
        self.batch.parts().iter().map(|part| part.topic_partition().topic.to_string()).collect()
    }

    /// Returns the given connection or a new one, with the sink opened for all topics of the batch.
    pub(super) async fn connected(
        &self,
        connection: Option<SinkConnection<S, K>>,
    ) -> Result<SinkConnection<S, K>, Failure> {
        let mut topics = self.topics();
        if let Some(SinkConnection { session, sink }) = connection
            && let Some(session) = self.session_for_open_sink(session).await?
        {
            if !self.reread && topics.is_subset(&sink.topics) {
                return Ok(SinkConnection { session, sink });
            }

            topics.extend(sink.topics.iter().cloned());
            let previous_sink = (!self.reread).then_some(&*sink.sink);
            if let Ok(connection) = self.open(Some(session), previous_sink, &topics).await {
                return Ok(connection);
            }
        }

        match self.open(None, None, &topics).await {
            // A missing table must not block the topics of other tables.
            Err(failure) if failure.class == Class::SickObject && topics.len() > self.topics().len() => {
                self.open(None, None, &self.topics()).await
            }
            answer => answer,
        }
    }

    /// Returns a session on which the open sink can continue. A built-in sink can use any session. A custom
    /// sink may rely on what it has left in its own one, such as a temporary table.
    async fn session_for_open_sink(&self, session: S::Session) -> Result<Option<S::Session>, Failure> {
        match self.rested(session).await {
            None if K::is_built_in_on(&self.store) => self.connect().await.map(Some),
            session => Ok(session),
        }
    }

    async fn connect(&self) -> Result<S::Session, Failure> {
        let connected = tokio::time::timeout(self.call_max, self.store.connect()).await;
        connected.map_err(|_| connect_timeout())?.map_err(refused_while_running)
    }

    /// Returns the session unless it has lost its connection since it was last used.
    async fn rested(&self, session: S::Session) -> Option<S::Session> {
        tokio::time::timeout(self.call_max, self.store.rested(session)).await.ok().flatten()
    }

    /// Opens the sink on this session, or on a new one. If `previous_sink` is given, the new sink may reuse what
    /// that one knows.
    async fn open(
        &self,
        session: Option<S::Session>,
        previous_sink: Option<&K>,
        topics: &BTreeSet<String>,
    ) -> Result<SinkConnection<S, K>, Failure> {
        let session = match session {
            Some(session) => session,
            None => self.connect().await?,
        };

        let opening = async {
            let config = (self.config)().map_err(refused_while_running)?;
            open_reusing::<S, K>(&self.store, session, previous_sink, config, topics)
                .await
                .map_err(object_error_while_running)
        };
        let (session, sink) =
            tokio::time::timeout(self.call_max, opening).await.map_err(|_| connect_timeout())??;

        let sink = OpenedSink {
            sink: Arc::new(sink),
            topics: Arc::new(topics.clone()),
            number: self.next_number,
            kind: K::kind_on(&self.store),
            is_built_in: K::is_built_in_on(&self.store),
        };
        Ok(SinkConnection { session, sink })
    }
}

/// Opens a sink within a transaction that is rolled back.
pub async fn open_on<S: Store, K: Sink<S>>(
    store: &Arc<S>,
    session: S::Session,
    config: K::Config,
    topics: &BTreeSet<String>,
) -> Result<(S::Session, K), Failure> {
    open_reusing(store, session, None, config, topics).await
}

async fn open_reusing<S: Store, K: Sink<S>>(
    store: &Arc<S>,
    session: S::Session,
    previous_sink: Option<&K>,
    config: K::Config,
    topics: &BTreeSet<String>,
) -> Result<(S::Session, K), Failure> {
    // This tells the store that a custom sink may leave anything in its session.
    let statements = if K::is_built_in_on(store) { K::statements_on(store) } else { Statements::Foreign };
    let mut tx = store.begin_plain(session, statements).await?;

    let topics: Vec<String> = topics.iter().cloned().collect();
    let opened = match previous_sink {
        Some(previous_sink) => previous_sink.open_more(config, &topics, &mut tx).await,
        None => K::open(config, &topics, &mut tx).await,
    };
    let session = store.rollback(tx).await;
    let sink = opened.map_err(|error| match error {
        SinkError::Failed(failure) => failure,
        SinkError::Bad(_) => Failure::fatal("the connector reported bad records while it was being opened"),
    })?;
    let session = session.ok_or_else(|| {
        Failure::new(Class::Transient, "the connection was lost while the sink was being opened")
    })?;
    Ok((session, sink))
}

fn connect_timeout() -> Failure {
    Failure::new(Class::Timeout, "connect: the database did not answer in time")
}

/// Turns a fatal connection failure into a transient one. A running sink waits when the server rejects it or
/// a secret cannot be read, because both worked at startup.
fn refused_while_running(failure: Failure) -> Failure {
    match failure.class {
        Class::Fatal => Failure { class: Class::Transient, refused: true, ..failure },
        _ => failure,
    }
}

/// Turns a failure that would prevent a start into `SickObject`. A running sink waits for the affected table,
/// and other tables continue.
fn object_error_while_running(failure: Failure) -> Failure {
    match failure.class {
        Class::Fatal | Class::StaleCatalog | Class::BadRecord => {
            Failure { class: Class::SickObject, ..failure }
        }
        _ => failure,
    }
}
