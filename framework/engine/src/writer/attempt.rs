//! What runs beside the writer's thread: connect, open the sink, encode when that was not done before, one transaction.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::batch::Batch;
use crate::config::OnBadRecord;
use crate::error::{Class, Failure, SinkError};
use crate::inbox::Sifted;
use crate::schemas::are_unfetched;
use crate::sink::Sink;
use crate::store::{Step, Store};
use crate::writer::gate::Gate;
use crate::writer::inbox::Inbox;
use crate::writer::transaction::{Outcome, Took, transaction};

/// No server closes a session that was silent for less.
pub(super) const LONG_ENCODE: Duration = Duration::from_secs(1);

/// Makes a sink's configuration anew for every connection: secrets are read again.
pub type ConfigSource<C> = Arc<dyn Fn() -> Result<C, Failure> + Send + Sync>;

/// A session with the sink that was opened on it.
#[doc(hidden)]
pub struct Connection<S: Store, K> {
    pub session: S::Session,
    pub sink: Opened<K>,
}

/// A sink, the topics that it was opened for, and a number that tells it from its predecessors.
#[doc(hidden)]
pub struct Opened<K> {
    pub sink: Arc<K>,
    pub topics: Arc<BTreeSet<String>>,
    pub number: u64,
}

impl<K> Clone for Opened<K> {
    fn clone(&self) -> Self {
        Self { sink: Arc::clone(&self.sink), topics: Arc::clone(&self.topics), number: self.number }
    }
}

impl<K> Opened<K> {
    /// Encodes a batch, unless this sink did so already: then its verdict holds.
    pub fn encode<S: Store>(&self, batch: &mut Batch) -> Result<(), SinkError>
    where
        K: Sink<S>,
    {
        if let Some((_, verdict)) = batch.encoded_by.as_ref().filter(|(by, _)| *by == self.number) {
            return verdict.clone().map_err(SinkError::Bad);
        }
        // On the writer's own thread a panic would end more than this connector's sink, and name nobody.
        let encoding = AssertUnwindSafe(|| self.sink.encode(batch));
        let encoded = catch_unwind(encoding).unwrap_or_else(|_| {
            Err(Failure::fatal(format!("the connector {:?} panicked while it encoded a batch", K::KIND))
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
}

/// One transaction with everything that it needs but a connection.
#[doc(hidden)]
pub struct Attempt<S: Store, K: Sink<S>> {
    pub store: Arc<S>,
    pub config: ConfigSource<K::Config>,
    pub batch: Batch,
    pub steps: Vec<Step>,
    pub gate: Arc<Gate>,
    pub policy: OnBadRecord,
    /// With `dedupe`.
    pub inbox: Option<Arc<Inbox>>,
    /// The sink of the connection at hand is not to be used again.
    pub reread: bool,
    /// Our own timer for every call, above the server's statement timeout.
    pub call_max: Duration,
    /// For a sink opened on the way.
    pub next_number: u64,
    /// The sink that was used, to encode the next batch with.
    pub sink: Option<Opened<K>>,
    /// How long its phases took.
    pub took: Took,
}

/// An attempt that has ended, the connection if that can be used again, and how it ended.
#[doc(hidden)]
pub type Ended<S, K> = (Attempt<S, K>, Option<Connection<S, K>>, Outcome);

impl<S: Store, K: Sink<S>> Attempt<S, K> {
    pub async fn run(mut self, connection: Option<Connection<S, K>>) -> Ended<S, K> {
        let gate = Arc::clone(&self.gate);
        let connected = tokio::select! {
            biased;
            connected = self.connected(connection) => connected.map_err(Outcome::RolledBack),
            () = gate.withdrawn() => Err(Outcome::Withdrawn),
        };
        let ready = async { self.with_tables(connected?).await };
        let Connection { session, sink } = match ready.await {
            Ok(connection) => connection,
            Err(outcome) => return (self, None, outcome),
        };
        self.sink = Some(sink.clone());
        let (outcome, session) = match self.inbox.clone() {
            None => self.encode_and_write(&sink, session, &Sifted::default()).await,
            Some(inbox) => self.without_duplicates(&inbox, &sink, session).await,
        };
        (self, session.map(|session| Connection { session, sink }), outcome)
    }

    pub(super) async fn encode_and_write(
        &mut self,
        sink: &Opened<K>,
        session: S::Session,
        sifted: &Sifted,
    ) -> (Outcome, Option<S::Session>) {
        let began = Instant::now();
        match sink.encode::<S>(&mut self.batch) {
            Ok(()) => {}
            Err(_) if are_unfetched(self.batch.parts()) => return (Outcome::Unfetched, Some(session)),
            Err(SinkError::Bad(records)) => return (Outcome::Bad(records), Some(session)),
            Err(SinkError::Failed(failure)) => return (Outcome::RolledBack(failure.context("encode")), None),
        }
        let session = match self.outlasted(session, began.elapsed()).await {
            Ok(session) => session,
            Err(failure) => return (Outcome::RolledBack(failure), None),
        };
        let mut took = Took::default();
        let ended = transaction(self, &*sink.sink, session, &sifted.new, &mut took).await;
        self.took = took;
        match ended {
            (Outcome::Bad(refused), session) => (Outcome::Bad(sifted.certain(refused)), session),
            ended => ended,
        }
    }

    /// The session, if it has outlasted the encoding. If not, the batch is out of time, and is halved: a new session has a new sink, which would encode
    /// as long again.
    async fn outlasted(&self, session: S::Session, encoding: Duration) -> Result<S::Session, Failure> {
        if encoding < LONG_ENCODE {
            return Ok(session);
        }
        self.rested(session).await.ok_or_else(|| {
            let why = format!(
                "encoding the batch took {} s, and the server closed the idle session meanwhile; lower batch.rows",
                encoding.as_secs()
            );
            Failure::new(Class::Timeout, why)
        })
    }

    pub(super) fn topics(&self) -> BTreeSet<String> {
        self.batch.parts().iter().map(|part| part.topic_partition().topic.to_string()).collect()
    }

    /// The connection at hand, or a new one, with the sink opened for all topics of the batch.
    pub(super) async fn connected(
        &self,
        connection: Option<Connection<S, K>>,
    ) -> Result<Connection<S, K>, Failure> {
        let mut wanted = self.topics();
        if let Some(Connection { session, sink }) = connection
            && let Some(session) = self.rested(session).await
        {
            if !self.reread && wanted.is_subset(&sink.topics) {
                return Ok(Connection { session, sink });
            }
            wanted.extend(sink.topics.iter().cloned());
            let before = (!self.reread).then_some(&*sink.sink);
            if let Ok(connection) = self.open(Some(session), before, &wanted).await {
                return Ok(connection);
            }
        }
        match self.open(None, None, &wanted).await {
            // One table that is missing must not hold back the topics of another.
            Err(failure) if failure.class == Class::SickObject && wanted.len() > self.topics().len() => {
                self.open(None, None, &self.topics()).await
            }
            answer => answer,
        }
    }

    /// The session, if its server has not closed it since it was last used.
    async fn rested(&self, session: S::Session) -> Option<S::Session> {
        tokio::time::timeout(self.call_max, self.store.rested(session)).await.ok().flatten()
    }

    /// Opens the sink on this session, or on a new one; as the successor of the one `before`, or afresh.
    async fn open(
        &self,
        session: Option<S::Session>,
        before: Option<&K>,
        topics: &BTreeSet<String>,
    ) -> Result<Connection<S, K>, Failure> {
        let opening = async {
            let session = match session {
                Some(session) => session,
                None => self.store.connect().await.map_err(refused_while_running)?,
            };
            let config = (self.config)().map_err(refused_while_running)?;
            open_behind::<S, K>(&self.store, session, before, config, topics)
                .await
                .map_err(sick_while_running)
        };
        let (session, sink) = match tokio::time::timeout(self.call_max, opening).await {
            Ok(answer) => answer?,
            Err(_) => {
                return Err(Failure::new(Class::Timeout, "connect: the database did not answer in time"));
            }
        };
        let sink =
            Opened { sink: Arc::new(sink), topics: Arc::new(topics.clone()), number: self.next_number };
        Ok(Connection { session, sink })
    }
}

/// Opens a sink within a transaction that is rolled back.
pub async fn open_on<S: Store, K: Sink<S>>(
    store: &Arc<S>,
    session: S::Session,
    config: K::Config,
    topics: &BTreeSet<String>,
) -> Result<(S::Session, K), Failure> {
    open_behind(store, session, None, config, topics).await
}

async fn open_behind<S: Store, K: Sink<S>>(
    store: &Arc<S>,
    session: S::Session,
    before: Option<&K>,
    config: K::Config,
    topics: &BTreeSet<String>,
) -> Result<(S::Session, K), Failure> {
    let mut tx = store.begin(session, K::STATEMENTS).await?;
    let topics: Vec<String> = topics.iter().cloned().collect();
    let opened = match before {
        Some(before) => before.open_more(config, &topics, &mut tx).await,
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

/// At run time a server that refuses us, or a secret that cannot be read, is waited for: the start has proved that both are there.
fn refused_while_running(failure: Failure) -> Failure {
    match failure.class {
        Class::Fatal => Failure { class: Class::Transient, refused: true, ..failure },
        _ => failure,
    }
}

/// What stops a start is a sick object once the sink runs: it is waited for, and other tables flow on.
fn sick_while_running(failure: Failure) -> Failure {
    match failure.class {
        Class::Fatal | Class::StaleCatalog | Class::BadRecord => {
            Failure { class: Class::SickObject, ..failure }
        }
        _ => failure,
    }
}
