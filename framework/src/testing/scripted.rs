//! A wrapper for the store under test. It forwards every call, and pauses or injects a fault where the script
//! asks for it.
//!
//! Invariant: the wrapper adds only pauses and a connection that is lost around COMMIT. All other behaviour
//! comes from the real store. The sink is not wrapped, so no pause counts towards its time limit.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

use async_trait::async_trait;
use oncesink_engine::inbox::SeenIds;
use oncesink_engine::internal::custom_sink::TransactionProbe;
use oncesink_engine::internal::store::BuiltInStore;
use oncesink_engine::kafka::SharedGroupMembership;
use oncesink_engine::store::{
    Claim, DeadLetterLimit, EventRow, Fence, Identity, Mark, Row, Settled, Starts, Step, Store, Wanted,
};
use oncesink_engine::tables::Tables;
use oncesink_engine::{Class, CommitFailure, DeadLetter, Failure, Statements, TopicPartition};
use tokio::sync::Notify;
use uuid::Uuid;

/// A call of the store, in the order in which a transaction makes them. The sink writes after `Advance`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ProtocolCall {
    Begin,
    Advance,
    DeadLetters,
    Guard,
    Commit,
}

/// Whether a breakpoint is before or after its call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum BeforeOrAfterCall {
    Before,
    After,
}

/// A point before or after a call at which a transaction can be paused.
pub(crate) type Breakpoint = (BeforeOrAfterCall, ProtocolCall);

/// All breakpoints of a transaction, in order.
pub(crate) const BREAKPOINTS: [Breakpoint; 10] = [
    (BeforeOrAfterCall::Before, ProtocolCall::Begin),
    (BeforeOrAfterCall::After, ProtocolCall::Begin),
    (BeforeOrAfterCall::Before, ProtocolCall::Advance),
    (BeforeOrAfterCall::After, ProtocolCall::Advance),
    (BeforeOrAfterCall::Before, ProtocolCall::DeadLetters),
    (BeforeOrAfterCall::After, ProtocolCall::DeadLetters),
    (BeforeOrAfterCall::Before, ProtocolCall::Guard),
    (BeforeOrAfterCall::After, ProtocolCall::Guard),
    (BeforeOrAfterCall::Before, ProtocolCall::Commit),
    (BeforeOrAfterCall::After, ProtocolCall::Commit),
];

/// Describes a breakpoint for the report.
pub(crate) fn describe_breakpoint((when, point): Breakpoint) -> String {
    let when = if when == BeforeOrAfterCall::Before { "before" } else { "after" };
    let point = match point {
        ProtocolCall::Begin => "begin",
        ProtocolCall::Advance => "advance",
        ProtocolCall::DeadLetters => "dead_letters",
        ProtocolCall::Guard => "guard",
        ProtocolCall::Commit => "commit",
    };
    format!("{when} {point}")
}

/// The side of COMMIT on which the simulated loss of the connection happens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CommitFault {
    /// The transaction committed, but the reply was lost.
    Committed,
    /// The COMMIT never reached the server.
    NotCommitted,
}

/// The pauses and faults to inject into the next transactions.
#[derive(Default)]
pub(crate) struct FaultScript {
    stops: Mutex<BTreeSet<Breakpoint>>,
    doubt: Mutex<Option<CommitFault>>,
    at: Mutex<Option<Breakpoint>>,
    reached: Notify,
    on: Notify,
}

fn locked<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl FaultScript {
    /// Makes transactions pause whenever they reach one of these breakpoints.
    pub(crate) fn stop_at(&self, breakpoints: impl IntoIterator<Item = Breakpoint>) {
        *locked(&self.stops) = breakpoints.into_iter().collect();
    }

    /// Makes the next COMMIT end in doubt.
    pub(crate) fn fail_next_commit(&self, doubt: CommitFault) {
        *locked(&self.doubt) = Some(doubt);
    }

    /// Waits until a transaction pauses, and returns the breakpoint.
    pub(crate) async fn reached(&self) -> Breakpoint {
        loop {
            self.reached.notified().await;
            if let Some(breakpoint) = locked(&self.at).take() {
                return breakpoint;
            }
        }
    }

    /// Resumes the paused transaction.
    pub(crate) fn resume(&self) {
        self.on.notify_one();
    }

    async fn pass(&self, when: BeforeOrAfterCall, point: ProtocolCall) {
        let breakpoint = (when, point);
        if !locked(&self.stops).contains(&breakpoint) {
            return;
        }
        *locked(&self.at) = Some(breakpoint);
        self.reached.notify_one();
        self.on.notified().await;
    }
}

/// Wraps the store under test, and injects the pauses and faults of the script.
pub(crate) struct ScriptedStore<S> {
    pub(crate) inner: S,
    pub(crate) script: Arc<FaultScript>,
}

#[async_trait]
#[deny(clippy::missing_trait_methods)]
impl<S: Store> Store for ScriptedStore<S> {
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
        self.script.pass(BeforeOrAfterCall::Before, ProtocolCall::Begin).await;
        let tx = self.inner.begin(session, statements).await?;
        self.script.pass(BeforeOrAfterCall::After, ProtocolCall::Begin).await;
        Ok(tx)
    }

    async fn begin_plain(&self, session: S::Session, statements: Statements) -> Result<S::Tx, Failure> {
        self.script.pass(BeforeOrAfterCall::Before, ProtocolCall::Begin).await;
        let tx = self.inner.begin_plain(session, statements).await?;
        self.script.pass(BeforeOrAfterCall::After, ProtocolCall::Begin).await;
        Ok(tx)
    }

    async fn begin_serializable(&self, session: S::Session) -> Result<S::Tx, Failure> {
        self.script.pass(BeforeOrAfterCall::Before, ProtocolCall::Begin).await;
        let tx = self.inner.begin_serializable(session).await?;
        self.script.pass(BeforeOrAfterCall::After, ProtocolCall::Begin).await;
        Ok(tx)
    }

    async fn note_first_rows(&self, tx: &mut S::Tx, places: &[TopicPartition]) -> Result<(), Failure> {
        self.inner.note_first_rows(tx, places).await
    }

    async fn advance(&self, tx: &mut S::Tx, steps: &[Step]) -> Result<Vec<bool>, Failure> {
        self.script.pass(BeforeOrAfterCall::Before, ProtocolCall::Advance).await;
        let matched = self.inner.advance(tx, steps).await?;
        self.script.pass(BeforeOrAfterCall::After, ProtocolCall::Advance).await;
        Ok(matched)
    }

    async fn dead_letters(&self, tx: &mut S::Tx, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
        self.script.pass(BeforeOrAfterCall::Before, ProtocolCall::DeadLetters).await;
        self.inner.dead_letters(tx, letters).await?;
        self.script.pass(BeforeOrAfterCall::After, ProtocolCall::DeadLetters).await;
        Ok(())
    }

    fn letter_room(&self, tx: &S::Tx) -> Option<DeadLetterLimit> {
        self.inner.letter_room(tx)
    }

    async fn guard(&self, tx: &mut S::Tx) -> Result<(), Failure> {
        self.script.pass(BeforeOrAfterCall::Before, ProtocolCall::Guard).await;
        self.inner.guard(tx).await?;
        self.script.pass(BeforeOrAfterCall::After, ProtocolCall::Guard).await;
        Ok(())
    }

    async fn commit(&self, tx: S::Tx) -> Result<S::Session, CommitFailure> {
        self.script.pass(BeforeOrAfterCall::Before, ProtocolCall::Commit).await;
        let doubt = locked(&self.script.doubt).take();
        let lost =
            || CommitFailure::InDoubt(Failure::new(Class::Transient, "the kit simulated a lost reply"));
        if doubt == Some(CommitFault::NotCommitted) {
            drop(tx);
            return Err(lost());
        }
        let session = self.inner.commit(tx).await?;
        self.script.pass(BeforeOrAfterCall::After, ProtocolCall::Commit).await;
        if doubt == Some(CommitFault::Committed) { Err(lost()) } else { Ok(session) }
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

    fn built_in(&self) -> Option<&dyn BuiltInStore> {
        self.inner.built_in()
    }

    fn seat(&self) -> Option<SharedGroupMembership> {
        self.inner.seat()
    }

    async fn may_begin(&self, target: &str) -> Result<(), Failure> {
        self.inner.may_begin(target).await
    }

    fn batch_records_max(&self) -> Option<usize> {
        self.inner.batch_records_max()
    }

    fn probe(tx: &mut S::Tx) -> Option<&mut dyn TransactionProbe> {
        S::probe(tx)
    }

    fn set_idle(&self, session: &mut S::Session) {
        self.inner.set_idle(session);
    }

    async fn rested(&self, session: S::Session) -> Option<S::Session> {
        self.inner.rested(session).await
    }

    fn is_conflict(&self, failure: &Failure) -> bool {
        self.inner.is_conflict(failure)
    }

    fn seen_ids(&self) -> Option<Box<dyn SeenIds<S::Tx> + '_>> {
        self.inner.seen_ids()
    }

    fn tables(&self) -> Option<Box<dyn Tables + '_>> {
        self.inner.tables()
    }

    async fn state_reason(&self, place: &TopicPartition) -> Result<Option<String>, Failure> {
        self.inner.state_reason(place).await
    }

    async fn note_epoch(&self, seen: &Row, leader_epoch: i32) -> Result<(), Failure> {
        self.inner.note_epoch(seen, leader_epoch).await
    }

    async fn note_complete(&self, marks: &[Mark]) -> Result<(), Failure> {
        self.inner.note_complete(marks).await
    }

    async fn let_go(
        &self,
        released: &[(TopicPartition, Fence)],
        reason: Option<&str>,
    ) -> Result<(), Failure> {
        self.inner.let_go(released, reason).await
    }
}
