//! Wrappers for the store and the sink under test. They forward every call, and pause or inject a fault where
//! the script asks for it.
//!
//! Invariant: the wrappers add only pauses and a connection that is lost around COMMIT. All other behaviour
//! comes from the real store and connector.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

use async_trait::async_trait;
use oncesink_engine::store::{
    Claim, DeadLetterLimit, EventRow, Fence, Identity, Row, Settled, Starts, Step, Store, Wanted,
};
use oncesink_engine::{
    Batch, Class, CommitFailure, DeadLetter, Encoded, Failure, Sink, SinkError, Statements, TopicPartition,
    Written,
};
use serde::{Deserialize, Deserializer};
use tokio::sync::Notify;
use uuid::Uuid;

/// A call of the store or the sink, in the order in which a transaction makes them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Point {
    Begin,
    Advance,
    Write,
    DeadLetters,
    Guard,
    Commit,
}

/// Whether a breakpoint is before or after its call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum When {
    Before,
    After,
}

/// A point before or after a call at which a transaction can be paused.
pub(crate) type Moment = (When, Point);

/// All breakpoints of a transaction, in order.
pub(crate) const MOMENTS: [Moment; 12] = [
    (When::Before, Point::Begin),
    (When::After, Point::Begin),
    (When::Before, Point::Advance),
    (When::After, Point::Advance),
    (When::Before, Point::Write),
    (When::After, Point::Write),
    (When::Before, Point::DeadLetters),
    (When::After, Point::DeadLetters),
    (When::Before, Point::Guard),
    (When::After, Point::Guard),
    (When::Before, Point::Commit),
    (When::After, Point::Commit),
];

/// Describes a breakpoint for the report.
pub(crate) fn named((when, point): Moment) -> String {
    let when = if when == When::Before { "before" } else { "after" };
    let point = match point {
        Point::Begin => "begin",
        Point::Advance => "advance",
        Point::Write => "write",
        Point::DeadLetters => "dead_letters",
        Point::Guard => "guard",
        Point::Commit => "commit",
    };
    format!("{when} {point}")
}

/// The side of COMMIT on which the simulated loss of the connection happens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Doubt {
    /// The transaction committed, but the reply was lost.
    Done,
    /// The COMMIT never reached the server.
    NotDone,
}

/// The pauses and faults to inject into the next transactions.
#[derive(Default)]
pub(crate) struct Script {
    stops: Mutex<BTreeSet<Moment>>,
    doubt: Mutex<Option<Doubt>>,
    at: Mutex<Option<Moment>>,
    reached: Notify,
    on: Notify,
}

fn locked<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Script {
    /// Makes transactions pause whenever they reach one of these breakpoints.
    pub(crate) fn stop_at(&self, moments: impl IntoIterator<Item = Moment>) {
        *locked(&self.stops) = moments.into_iter().collect();
    }

    /// Makes the next COMMIT end in doubt.
    pub(crate) fn doubt_next(&self, doubt: Doubt) {
        *locked(&self.doubt) = Some(doubt);
    }

    /// Waits until a transaction pauses, and returns the breakpoint.
    pub(crate) async fn reached(&self) -> Moment {
        loop {
            self.reached.notified().await;
            if let Some(moment) = locked(&self.at).take() {
                return moment;
            }
        }
    }

    /// Resumes the paused transaction.
    pub(crate) fn go_on(&self) {
        self.on.notify_one();
    }

    async fn pass(&self, when: When, point: Point) {
        let moment = (when, point);
        if !locked(&self.stops).contains(&moment) {
            return;
        }
        *locked(&self.at) = Some(moment);
        self.reached.notify_one();
        self.on.notified().await;
    }
}

/// Wraps the store under test, and injects the pauses and faults of the script.
pub(crate) struct Probe<S> {
    pub(crate) inner: S,
    pub(crate) script: Arc<Script>,
}

#[async_trait]
impl<S: Store> Store for Probe<S> {
    type Session = S::Session;
    type SessionId = S::SessionId;
    type Tx = S::Tx;

    async fn connect(&self) -> Result<S::Session, Failure> {
        self.inner.connect().await
    }

    async fn verify(&self) -> Result<String, Failure> {
        self.inner.verify().await
    }

    async fn take_possession(&self) -> Result<(), Failure> {
        self.inner.take_possession().await
    }

    fn session_id(session: &S::Session) -> S::SessionId {
        S::session_id(session)
    }

    fn tx_session_id(tx: &S::Tx) -> S::SessionId {
        S::tx_session_id(tx)
    }

    async fn end_session(&self, id: S::SessionId) -> Result<bool, Failure> {
        self.inner.end_session(id).await
    }

    async fn recorded(&self, topics: &[Arc<str>]) -> Result<Vec<Option<i32>>, Failure> {
        self.inner.recorded(topics).await
    }

    async fn register(&self, identity: &Identity, starts: &Starts) -> Result<(), Failure> {
        self.inner.register(identity, starts).await
    }

    async fn claim(&self, identity: &Identity, wanted: &[Wanted]) -> Result<Vec<Claim>, Failure> {
        self.inner.claim(identity, wanted).await
    }

    async fn claim_waiting(
        &self,
        identity: &Identity,
        wanted: &Wanted,
        end_frozen: bool,
    ) -> Result<Claim, Failure> {
        self.inner.claim_waiting(identity, wanted, end_frozen).await
    }

    async fn begin(&self, session: S::Session, statements: Statements) -> Result<S::Tx, Failure> {
        self.script.pass(When::Before, Point::Begin).await;
        let tx = self.inner.begin(session, statements).await?;
        self.script.pass(When::After, Point::Begin).await;
        Ok(tx)
    }

    async fn advance(&self, tx: &mut S::Tx, steps: &[Step]) -> Result<Vec<bool>, Failure> {
        self.script.pass(When::Before, Point::Advance).await;
        let matched = self.inner.advance(tx, steps).await?;
        self.script.pass(When::After, Point::Advance).await;
        Ok(matched)
    }

    async fn dead_letters(&self, tx: &mut S::Tx, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
        self.script.pass(When::Before, Point::DeadLetters).await;
        self.inner.dead_letters(tx, letters).await?;
        self.script.pass(When::After, Point::DeadLetters).await;
        Ok(())
    }

    fn letter_room(&self, tx: &S::Tx) -> Option<DeadLetterLimit> {
        self.inner.letter_room(tx)
    }

    async fn guard(&self, tx: &mut S::Tx) -> Result<(), Failure> {
        self.script.pass(When::Before, Point::Guard).await;
        self.inner.guard(tx).await?;
        self.script.pass(When::After, Point::Guard).await;
        Ok(())
    }

    async fn commit(&self, tx: S::Tx) -> Result<S::Session, CommitFailure> {
        self.script.pass(When::Before, Point::Commit).await;
        let doubt = locked(&self.script.doubt).take();
        let lost = || CommitFailure::InDoubt(Failure::new(Class::Transient, "the kit lost the answer"));
        if doubt == Some(Doubt::NotDone) {
            drop(tx);
            return Err(lost());
        }
        let session = self.inner.commit(tx).await?;
        self.script.pass(When::After, Point::Commit).await;
        if doubt == Some(Doubt::Done) { Err(lost()) } else { Ok(session) }
    }

    async fn rollback(&self, tx: S::Tx) -> Option<S::Session> {
        self.inner.rollback(tx).await
    }

    async fn locked(&self, steps: &[Step]) -> Result<Vec<TopicPartition>, Failure> {
        self.inner.locked(steps).await
    }

    async fn settle(&self, steps: &[Step], token: Uuid) -> Result<Vec<Settled>, Failure> {
        self.inner.settle(steps, token).await
    }

    async fn rows(&self, places: &[TopicPartition]) -> Result<Vec<Row>, Failure> {
        self.inner.rows(places).await
    }

    async fn forward(
        &self,
        place: &TopicPartition,
        fence: Fence,
        from: i64,
        to: i64,
        reason: &str,
    ) -> Result<bool, Failure> {
        self.inner.forward(place, fence, from, to, reason).await
    }

    async fn record(&self, event: &EventRow) -> Result<(), Failure> {
        self.inner.record(event).await
    }

    async fn note_state(
        &self,
        place: &TopicPartition,
        fence: Fence,
        state: &'static str,
        reason: Option<&str>,
        leader_epoch: Option<i32>,
    ) -> Result<(), Failure> {
        self.inner.note_state(place, fence, state, reason, leader_epoch).await
    }
}

/// The connector's own options, together with the script for its sink.
pub(crate) struct Scripted<C> {
    pub(crate) config: C,
    pub(crate) script: Arc<Script>,
}

impl<'de, C: Deserialize<'de>> Deserialize<'de> for Scripted<C> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        C::deserialize(deserializer).map(|config| Self { config, script: Arc::default() })
    }
}

/// Wraps the connector under test, and injects the pauses of the script around `write`.
pub(crate) struct Through<K> {
    sink: K,
    script: Arc<Script>,
}

#[async_trait]
impl<S: Store, K: Sink<S>> Sink<Probe<S>> for Through<K> {
    const KIND: &'static str = K::KIND;
    const STATEMENTS: Statements = K::STATEMENTS;
    type Config = Scripted<K::Config>;

    async fn open(config: Scripted<K::Config>, topics: &[String], tx: &mut S::Tx) -> Result<Self, SinkError> {
        let Scripted { config, script } = config;
        Ok(Self { sink: K::open(config, topics, tx).await?, script })
    }

    fn statements(&self) -> Statements {
        self.sink.statements()
    }

    fn target(&self, topic: &str) -> String {
        self.sink.target(topic)
    }

    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        self.sink.encode(batch)
    }

    async fn write(&self, tx: &mut S::Tx, batch: &Batch) -> Result<Written, SinkError> {
        self.script.pass(When::Before, Point::Write).await;
        let written = self.sink.write(tx, batch).await?;
        self.script.pass(When::After, Point::Write).await;
        Ok(written)
    }
}
