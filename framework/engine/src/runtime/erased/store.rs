//! A [`Store`] whose concrete type is hidden.

use std::any::Any;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use uuid::Uuid;

use super::{unbox, wrong_connector};
use crate::model::custom_sink::TransactionProbe;
use crate::model::dead_letter::DeadLetter;
use crate::model::error::{CommitFailure, Failure};
use crate::model::inbox::{EventIdEntry, EventIdPathStore, SeenIds, StoredEventIds};
use crate::model::record::TopicPartition;
use crate::model::sink::Statements;
use crate::model::store::built_in::BuiltInStore;
use crate::model::store::membership::SharedGroupMembership;
use crate::model::store::{
    Claim, DeadLetterLimit, EventRow, Fence, Identity, Mark, Row, Settled, Starts, Step, Store, Wanted,
};
use crate::model::tables::Tables;

pub(crate) type ErasedSessionId = Arc<dyn Any + Send + Sync>;

/// A session or a transaction of any store.
pub struct ErasedHandle {
    value: Box<dyn Any + Send + Sync>,
    session_id: fn(&Self) -> ErasedSessionId,
}

impl ErasedHandle {
    pub(crate) fn session<S: Store>(session: S::Session) -> Self {
        Self { value: Box::new(session), session_id: |this| Arc::new(S::session_id(this.get())) }
    }

    fn transaction<S: Store>(tx: S::Tx) -> Self {
        Self { value: Box::new(tx), session_id: |this| Arc::new(S::tx_session_id(this.get())) }
    }

    fn get<T: Any>(&self) -> &T {
        self.value.downcast_ref().unwrap_or_else(|| wrong_connector())
    }

    /// Returns the session or the transaction itself. `T` must be its type.
    pub fn get_mut<T: Any>(&mut self) -> &mut T {
        self.value.downcast_mut().unwrap_or_else(|| wrong_connector())
    }
}

/// Any store.
pub struct ErasedStore {
    store: Box<dyn Store<Session = ErasedHandle, SessionId = ErasedSessionId, Tx = ErasedHandle>>,
}

impl ErasedStore {
    pub(super) fn new<S: Store>(store: Arc<S>) -> Self {
        Self { store: Box::new(BoxingStore { store }) }
    }
}

/// Puts the sessions and transactions of `S` into boxes, so that all stores have the same associated types.
struct BoxingStore<S> {
    store: Arc<S>,
}

/// Implements [`Store`] for a type with a field `store`. The caller writes the methods that involve a session
/// or a transaction. All other methods are forwarded unchanged.
macro_rules! forward_store {
    (impl $(<$store:ident>)? for $adapter:ty { $($methods:tt)* }) => {
        #[async_trait]
        #[deny(clippy::missing_trait_methods)]
        impl $(<$store: Store>)? Store for $adapter {
            type Session = ErasedHandle;
            type SessionId = ErasedSessionId;
            type Tx = ErasedHandle;

            $($methods)*

            fn session_id(session: &ErasedHandle) -> ErasedSessionId {
                (session.session_id)(session)
            }

            fn tx_session_id(tx: &ErasedHandle) -> ErasedSessionId {
                (tx.session_id)(tx)
            }

            /// The sink's adapter asks the concrete store instead.
            fn probe(_: &mut ErasedHandle) -> Option<&mut dyn TransactionProbe> {
                None
            }

            fn built_in(&self) -> Option<&dyn BuiltInStore> {
                self.store.built_in()
            }

            async fn verify(&self) -> Result<String, Failure> {
                self.store.verify().await
            }

            async fn take_possession(&self) -> Result<(), Failure> {
                self.store.take_possession().await
            }

            fn seat(&self) -> Option<SharedGroupMembership> {
                self.store.seat()
            }

            async fn may_begin(&self, target: &str) -> Result<(), Failure> {
                self.store.may_begin(target).await
            }

            fn is_conflict(&self, failure: &Failure) -> bool {
                self.store.is_conflict(failure)
            }

            fn batch_records_max(&self) -> Option<usize> {
                self.store.batch_records_max()
            }

            async fn recorded(&self, topics: &[Arc<str>]) -> Result<Vec<Option<i32>>, Failure> {
                self.store.recorded(topics).await
            }

            async fn register(&self, identity: &Identity, starts: &Starts) -> Result<(), Failure> {
                self.store.register(identity, starts).await
            }

            async fn claim(&self, identity: &Identity, wanted: &[Wanted]) -> Result<Vec<Claim>, Failure> {
                self.store.claim(identity, wanted).await
            }

            async fn claim_waiting(
                &self,
                identity: &Identity,
                wanted: &Wanted,
                end_frozen: bool,
            ) -> Result<Claim, Failure> {
                self.store.claim_waiting(identity, wanted, end_frozen).await
            }

            fn tables(&self) -> Option<Box<dyn Tables + '_>> {
                self.store.tables()
            }

            async fn locked(&self, steps: &[Step]) -> Result<Vec<TopicPartition>, Failure> {
                self.store.locked(steps).await
            }

            async fn settle(&self, steps: &[Step], token: Uuid) -> Result<Vec<Settled>, Failure> {
                self.store.settle(steps, token).await
            }

            async fn rows(&self, places: &[TopicPartition]) -> Result<Vec<Row>, Failure> {
                self.store.rows(places).await
            }

            async fn forward(
                &self,
                place: &TopicPartition,
                fence: Fence,
                from: i64,
                to: i64,
                reason: &str,
            ) -> Result<bool, Failure> {
                self.store.forward(place, fence, from, to, reason).await
            }

            async fn record(&self, event: &EventRow) -> Result<(), Failure> {
                self.store.record(event).await
            }

            async fn note_state(
                &self,
                place: &TopicPartition,
                fence: Fence,
                state: &'static str,
                reason: Option<&str>,
                leader_epoch: Option<i32>,
            ) -> Result<(), Failure> {
                self.store.note_state(place, fence, state, reason, leader_epoch).await
            }

            async fn state_reason(&self, place: &TopicPartition) -> Result<Option<String>, Failure> {
                self.store.state_reason(place).await
            }

            async fn note_epoch(&self, seen: &Row, leader_epoch: i32) -> Result<(), Failure> {
                self.store.note_epoch(seen, leader_epoch).await
            }

            async fn note_complete(&self, marks: &[Mark]) -> Result<(), Failure> {
                self.store.note_complete(marks).await
            }

            async fn let_go(&self, held: &[(TopicPartition, Fence)], why: Option<&str>) -> Result<(), Failure> {
                self.store.let_go(held, why).await
            }
        }
    };
}

forward_store!(impl<S> for BoxingStore<S> {
    async fn connect(&self) -> Result<ErasedHandle, Failure> {
        self.store.connect().await.map(ErasedHandle::session::<S>)
    }

    async fn end_session(&self, id: ErasedSessionId) -> Result<bool, Failure> {
        let id = id.downcast().unwrap_or_else(|_| wrong_connector());
        self.store.end_session(Arc::unwrap_or_clone(id)).await
    }

    fn set_idle(&self, session: &mut ErasedHandle) {
        self.store.set_idle(session.get_mut());
    }

    async fn rested(&self, session: ErasedHandle) -> Option<ErasedHandle> {
        self.store.rested(unbox(session.value)).await.map(ErasedHandle::session::<S>)
    }

    async fn begin(&self, session: ErasedHandle, statements: Statements) -> Result<ErasedHandle, Failure> {
        self.store.begin(unbox(session.value), statements).await.map(ErasedHandle::transaction::<S>)
    }

    async fn begin_plain(&self, session: ErasedHandle, statements: Statements) -> Result<ErasedHandle, Failure> {
        self.store.begin_plain(unbox(session.value), statements).await.map(ErasedHandle::transaction::<S>)
    }

    async fn begin_serializable(&self, session: ErasedHandle) -> Result<ErasedHandle, Failure> {
        self.store.begin_serializable(unbox(session.value)).await.map(ErasedHandle::transaction::<S>)
    }

    async fn advance(&self, tx: &mut ErasedHandle, steps: &[Step]) -> Result<Vec<bool>, Failure> {
        self.store.advance(tx.get_mut(), steps).await
    }

    async fn note_first_rows(&self, tx: &mut ErasedHandle, places: &[TopicPartition]) -> Result<(), Failure> {
        self.store.note_first_rows(tx.get_mut(), places).await
    }

    async fn dead_letters(&self, tx: &mut ErasedHandle, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
        self.store.dead_letters(tx.get_mut(), letters).await
    }

    fn letter_room(&self, tx: &ErasedHandle) -> Option<DeadLetterLimit> {
        self.store.letter_room(tx.get())
    }

    fn seen_ids(&self) -> Option<Box<dyn SeenIds<ErasedHandle> + '_>> {
        Some(Box::new(BoxingSeenIds(self.store.seen_ids()?)))
    }

    async fn guard(&self, tx: &mut ErasedHandle) -> Result<(), Failure> {
        self.store.guard(tx.get_mut()).await
    }

    async fn commit(&self, tx: ErasedHandle) -> Result<ErasedHandle, CommitFailure> {
        self.store.commit(unbox(tx.value)).await.map(ErasedHandle::session::<S>)
    }

    async fn rollback(&self, tx: ErasedHandle) -> Option<ErasedHandle> {
        self.store.rollback(unbox(tx.value)).await.map(ErasedHandle::session::<S>)
    }
});

forward_store!(impl for ErasedStore {
    async fn connect(&self) -> Result<ErasedHandle, Failure> {
        self.store.connect().await
    }

    async fn end_session(&self, id: ErasedSessionId) -> Result<bool, Failure> {
        self.store.end_session(id).await
    }

    fn set_idle(&self, session: &mut ErasedHandle) {
        self.store.set_idle(session);
    }

    async fn rested(&self, session: ErasedHandle) -> Option<ErasedHandle> {
        self.store.rested(session).await
    }

    async fn begin(&self, session: ErasedHandle, statements: Statements) -> Result<ErasedHandle, Failure> {
        self.store.begin(session, statements).await
    }

    async fn begin_plain(&self, session: ErasedHandle, statements: Statements) -> Result<ErasedHandle, Failure> {
        self.store.begin_plain(session, statements).await
    }

    async fn begin_serializable(&self, session: ErasedHandle) -> Result<ErasedHandle, Failure> {
        self.store.begin_serializable(session).await
    }

    async fn advance(&self, tx: &mut ErasedHandle, steps: &[Step]) -> Result<Vec<bool>, Failure> {
        self.store.advance(tx, steps).await
    }

    async fn note_first_rows(&self, tx: &mut ErasedHandle, places: &[TopicPartition]) -> Result<(), Failure> {
        self.store.note_first_rows(tx, places).await
    }

    async fn dead_letters(&self, tx: &mut ErasedHandle, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
        self.store.dead_letters(tx, letters).await
    }

    fn letter_room(&self, tx: &ErasedHandle) -> Option<DeadLetterLimit> {
        self.store.letter_room(tx)
    }

    fn seen_ids(&self) -> Option<Box<dyn SeenIds<ErasedHandle> + '_>> {
        self.store.seen_ids()
    }

    async fn guard(&self, tx: &mut ErasedHandle) -> Result<(), Failure> {
        self.store.guard(tx).await
    }

    async fn commit(&self, tx: ErasedHandle) -> Result<ErasedHandle, CommitFailure> {
        self.store.commit(tx).await
    }

    async fn rollback(&self, tx: ErasedHandle) -> Option<ErasedHandle> {
        self.store.rollback(tx).await
    }
});

/// The event ids of a store, for transactions that are in boxes.
struct BoxingSeenIds<'s, Tx>(Box<dyn SeenIds<Tx> + 's>);

#[async_trait]
#[deny(clippy::missing_trait_methods)]
impl<Tx: Any + Send> SeenIds<ErasedHandle> for BoxingSeenIds<'_, Tx> {
    async fn migrate(&self) -> Result<Option<String>, Failure> {
        self.0.migrate().await
    }

    async fn migration_text(&self) -> Result<String, Failure> {
        self.0.migration_text().await
    }

    async fn problem(&self) -> Result<Option<String>, Failure> {
        self.0.problem().await
    }

    async fn note(&self, tx: &mut ErasedHandle, new: &[EventIdEntry]) -> Result<bool, Failure> {
        self.0.note(tx.get_mut(), new).await
    }

    async fn look(&self, tx: &mut ErasedHandle, asked: &[EventIdEntry]) -> Result<StoredEventIds, Failure> {
        self.0.look(tx.get_mut(), asked).await
    }

    async fn forget(&self, topics: &[&str], window: Duration, most: u64) -> Result<u64, Failure> {
        self.0.forget(topics, window, most).await
    }

    fn paths(&self) -> Option<&dyn EventIdPathStore> {
        self.0.paths()
    }
}
