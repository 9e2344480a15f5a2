//! Kafka as a target. The output records and the consumer group's offsets commit in one Kafka transaction.
//!
//! Kafka stores any offset that a member sends, without comparing it with the current one. Claims and batches
//! turn that into a conditional write in three steps:
//! 1. The partition is locked within the process, and the group membership that owns it is noted.
//! 2. Its offset is read once no transaction holds it, and is compared with the expected one.
//! 3. The new offset is sent with the membership from step 1. The brokers reject it if another member may
//!    have owned the partition since. Once it is accepted, everybody else waits in step 2.

mod claims;
mod failures;
mod operator;
mod producers;
mod recovery;
mod repair;
mod sink;
mod stored;
mod topics;
#[cfg(feature = "testing")]
pub(crate) mod trial;
mod tx;

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use tokio::sync::{Mutex as AsyncMutex, OwnedMutexGuard};
use uuid::Uuid;

use self::producers::ProducerPool;
pub use self::producers::transactional_prefix;
use self::repair::PendingRepairs;
pub use self::sink::{TopicConfig, TopicSink};
use self::stored::{GroupOffsets, HELD_MAX, StoredOffset};
pub use self::topics::{dead_letter_topic, target_topics};
pub use self::tx::Tx;
use super::last_timeout::LastTimeout;
use super::monitor::locked;
use super::{Monitor, PropertySource, SharedGroupMembership};
use crate::model::position::StartPolicy;
use crate::model::settings::OnBadRecord;
use crate::model::store::built_in::BuiltInStore;
use crate::model::store::{
    Claim, DeadLetterLimit, EventRow, Fence, Identity, Row, Settled, Starts, Step, Store, StoredIdentity,
    StoredState, Wanted,
};
use crate::{CommitFailure, DeadLetter, Failure, SinkSettings, Statements, TopicPartition, Topics};

/// The name that messages use for the location of this store's offsets.
pub(crate) const GROUP_OFFSETS: &str = "__consumer_offsets";
/// The message that explains why `start` must be `earliest`.
pub(crate) const ONLY_EARLIEST: &str = "a sink that writes to Kafka must start at \"earliest\": its offsets can expire, and any other start \
     position would then skip records. To begin elsewhere, remove start and run this once before the first \
     run: oncesink reset SINK TOPIC --to latest --reason \"...\"";

/// The store for sinks that write to the Kafka cluster that they read from. It is cheap to clone.
#[derive(Clone)]
pub struct Kafka(Arc<StoreState>);

struct StoreState {
    sink: Arc<str>,
    group: Arc<str>,
    inputs: Topics,
    /// The dead-letter topic, if the sink keeps dead letters.
    letters: Option<String>,
    properties: PropertySource,
    monitor: Monitor,
    seat: SharedGroupMembership,
    offsets: Arc<GroupOffsets>,
    producers: Arc<ProducerPool>,
    locks: Mutex<HashMap<TopicPartition, Arc<AsyncMutex<()>>>>,
    /// Serializes the transactions that write only offsets, so that one producer serves them all.
    offsets_only: AsyncMutex<()>,
    /// The partition counts that were seen in stored offsets. With them, offsets that expire while the
    /// process runs are recognized as missing instead of new.
    recorded: Mutex<HashMap<Arc<str>, i32>>,
    repairs: Mutex<PendingRepairs>,
    /// Why the outcome of a transaction cannot be looked up at present.
    recovery_failure: Mutex<Option<Failure>>,
}

/// A writer's state between Kafka transactions. It has no producer, so that read-only commands fence nobody.
#[derive(Clone, Copy, Debug)]
pub struct Session {
    letter_room: Option<DeadLetterLimit>,
}

impl Kafka {
    /// Creates the store for the sink with these settings.
    ///
    /// # Errors
    ///
    /// Fails if the settings are invalid for a sink that writes to Kafka.
    pub fn new(settings: &SinkSettings) -> Result<Self, Failure> {
        StoreState::new(settings).map(|shared| Self(Arc::new(shared)))
    }

    /// Locks partitions within this process. They are locked in sorted order to avoid deadlocks.
    async fn lock(&self, places: &[TopicPartition]) -> Vec<OwnedMutexGuard<()>> {
        let mut held = Vec::new();
        for place in BTreeSet::from_iter(places) {
            let lock = Arc::clone(locked(&self.0.locks).entry(place.clone()).or_default());
            held.push(lock.lock_owned().await);
        }
        held
    }

    /// Takes the same locks, but fails with the reason if a recovery holds them and cannot make progress.
    async fn lock_recovered(&self, places: &[TopicPartition]) -> Result<Vec<OwnedMutexGuard<()>>, Failure> {
        let mut locking = std::pin::pin!(self.lock(places));
        loop {
            if let Ok(locks) = tokio::time::timeout(HELD_MAX / 2, &mut locking).await {
                return Ok(locks);
            }
            if let Some(failure) = &*locked(&self.0.recovery_failure) {
                return Err(failures::copy(failure));
            }
        }
    }
}

impl StoreState {
    fn new(settings: &SinkSettings) -> Result<Self, Failure> {
        if settings.start != StartPolicy::Earliest {
            return Err(Failure::fatal(format!("sinks.{}.start: {ONLY_EARLIEST}", settings.name)));
        }

        let source = settings.clone();
        let properties: PropertySource = Arc::new(move || source.properties());
        let last_timeout = LastTimeout::default();
        let monitor = Monitor::heeding(Arc::clone(&properties), &last_timeout);
        let keeps_letters = settings.on_bad_record == OnBadRecord::DeadLetter;

        Ok(Self {
            sink: Arc::clone(&settings.name),
            group: Arc::clone(&settings.group),
            inputs: settings.selection()?,
            letters: keeps_letters.then(|| dead_letter_topic(&settings.name)),
            monitor: monitor.map_err(|error| Failure::fatal(error.to_string()))?,
            seat: SharedGroupMembership::default(),
            offsets: Arc::new(GroupOffsets::new(&properties, &settings.group, &last_timeout)),
            producers: Arc::new(ProducerPool::new(&properties, &settings.group, last_timeout)),
            properties,
            locks: Mutex::default(),
            offsets_only: AsyncMutex::default(),
            recorded: Mutex::default(),
            repairs: Mutex::default(),
            recovery_failure: Mutex::default(),
        })
    }
}

fn places_of(steps: &[Step]) -> Vec<TopicPartition> {
    steps.iter().map(|step| step.place.clone()).collect()
}

#[async_trait]
impl Store for Kafka {
    type Session = Session;
    type SessionId = ();
    type Tx = Tx;

    fn built_in(&self) -> Option<&dyn BuiltInStore> {
        Some(self)
    }

    fn seat(&self) -> Option<SharedGroupMembership> {
        Some(self.0.seat.clone())
    }

    async fn connect(&self) -> Result<Session, Failure> {
        Ok(Session { letter_room: self.room_for_letters().await? })
    }

    async fn verify(&self) -> Result<String, Failure> {
        if let Some(letters) = &self.0.letters {
            self.output(letters).await?;
        }
        Ok(GROUP_OFFSETS.to_owned())
    }

    async fn take_possession(&self) -> Result<(), Failure> {
        self.0.offsets.prepare();
        Ok(())
    }

    async fn may_begin(&self, target: &str) -> Result<(), Failure> {
        self.refuse_written(target).await
    }

    fn session_id(_: &Session) {}

    fn tx_session_id(_: &Tx) {}

    /// There is nothing to end, because dropping a transaction starts its recovery.
    async fn end_session(&self, (): ()) -> Result<bool, Failure> {
        Ok(false)
    }

    async fn recorded(&self, topics: &[Arc<str>]) -> Result<Vec<Option<i32>>, Failure> {
        self.counts(topics).await
    }

    async fn register(&self, identity: &Identity, starts: &Starts) -> Result<(), Failure> {
        self.first_offsets(identity, starts).await
    }

    async fn claim(&self, identity: &Identity, wanted: &[Wanted]) -> Result<Vec<Claim>, Failure> {
        self.claim_all(identity, wanted).await
    }

    async fn claim_waiting(
        &self,
        identity: &Identity,
        wanted: &Wanted,
        end_frozen: bool,
    ) -> Result<Claim, Failure> {
        let claim =
            self.claim_all(identity, std::slice::from_ref(wanted)).await?.pop().unwrap_or(Claim::Busy);
        if claim == Claim::Busy && end_frozen {
            self.end_holder(&wanted.place).await?;
        }
        Ok(claim)
    }

    async fn begin(&self, session: Session, _: Statements) -> Result<Tx, Failure> {
        Ok(Tx::new(self.clone(), session))
    }

    async fn advance(&self, tx: &mut Tx, steps: &[Step]) -> Result<Vec<bool>, Failure> {
        tx.advance(steps).await
    }

    async fn dead_letters(&self, tx: &mut Tx, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
        tx.keep(letters).await
    }

    fn letter_room(&self, tx: &Tx) -> Option<DeadLetterLimit> {
        tx.session.letter_room
    }

    async fn guard(&self, tx: &mut Tx) -> Result<(), Failure> {
        tx.guard().await
    }

    async fn commit(&self, tx: Tx) -> Result<Session, CommitFailure> {
        let session = tx.session;
        tx.commit().await.map(|()| session)
    }

    async fn rollback(&self, tx: Tx) -> Option<Session> {
        let session = tx.session;
        tx.abort().await;
        Some(session)
    }

    /// This is never called. A transaction holds an offset for seconds at most, and `advance` waits for it.
    async fn locked(&self, _: &[Step]) -> Result<Vec<TopicPartition>, Failure> {
        Ok(Vec::new())
    }

    /// The recovery of the transaction has fenced its producer before the locks are free, so the fence of the
    /// offset can stay. A partly committed transaction is reported as fenced, because the next claim repairs
    /// it.
    async fn settle(&self, steps: &[Step], _: Uuid) -> Result<Vec<Settled>, Failure> {
        let places = places_of(steps);
        let _locks = self.lock_recovered(&places).await?;
        let found = self.0.offsets.decided(&places).await?.ok_or_else(failures::held)?;
        let repairs = locked(&self.0.repairs);
        let settled = |step: &Step| match found.get(&step.place) {
            Some(stored) if stored.fence() == step.fence && !repairs.is_due(&step.place) => {
                Settled::Mine { offset: stored.offset, fence: step.fence }
            }
            _ => Settled::Fenced,
        };
        Ok(steps.iter().map(settled).collect())
    }

    async fn rows(&self, places: &[TopicPartition]) -> Result<Vec<Row>, Failure> {
        let found = self.0.offsets.latest(places).await?;
        Ok(found.into_iter().map(|(place, stored)| stored.row(place)).collect())
    }

    async fn forward(
        &self,
        place: &TopicPartition,
        fence: Fence,
        from: i64,
        to: i64,
        _: &str,
    ) -> Result<bool, Failure> {
        let forward = |_: &TopicPartition, stored: &mut StoredOffset| {
            (stored.offset, stored.leader_epoch) = (to, None);
        };
        self.amend(&[(place, fence, Some(from))], forward).await
    }

    /// Does nothing. This store has no events table, and each event has already been logged.
    async fn record(&self, _: &EventRow) -> Result<(), Failure> {
        Ok(())
    }

    async fn note_state(
        &self,
        place: &TopicPartition,
        fence: Fence,
        state: &'static str,
        reason: Option<&str>,
        leader_epoch: Option<i32>,
    ) -> Result<(), Failure> {
        let note = |_: &TopicPartition, stored: &mut StoredOffset| {
            stored.set_state(StoredState::parse(state), reason);
            stored.leader_epoch = leader_epoch.max(stored.leader_epoch);
        };
        self.amend(&[(place, fence, None)], note).await.map(drop)
    }

    async fn state_reason(&self, place: &TopicPartition) -> Result<Option<String>, Failure> {
        let mut found = self.0.offsets.latest(std::slice::from_ref(place)).await?;
        Ok(found.remove(place).and_then(|stored| stored.reason))
    }

    async fn note_epoch(&self, seen: &Row, leader_epoch: i32) -> Result<(), Failure> {
        self.note_epochs(&[(seen.clone(), leader_epoch)]).await
    }
}

#[async_trait]
impl BuiltInStore for Kafka {
    fn apply_settings(&self, settings: &SinkSettings) -> Result<(), Failure> {
        settings.require_group(&self.0.group)
    }

    async fn stored_identities(&self, places: &[TopicPartition]) -> Result<Vec<StoredIdentity>, Failure> {
        let found = self.0.offsets.latest(places).await?.into_iter();
        Ok(found.map(|(place, stored)| StoredIdentity::new(place, stored.cluster_id, stored.sink)).collect())
    }

    async fn note_epochs(&self, epochs: &[(Row, i32)]) -> Result<(), Failure> {
        let expected =
            Vec::from_iter(epochs.iter().map(|(seen, _)| (&seen.place, seen.fence, Some(seen.offset))));
        let by_place: HashMap<_, _> = epochs.iter().map(|(seen, epoch)| (&seen.place, *epoch)).collect();

        let note = |place: &TopicPartition, stored: &mut StoredOffset| {
            stored.leader_epoch = stored.leader_epoch.or(by_place.get(place).copied());
        };
        self.amend(&expected, note).await.map(drop)
    }
}
