//! A writer's queue, and the partitions that are forwarded to it.
//!
//! librdkafka fetches a partition only while the queue to which it is forwarded has room. To give
//! [overdue](super::turns) partitions their turn, they are forwarded to an empty side queue. The consumer
//! thread ends the turn as soon as anything arrives there, which limits the additional memory.
//!
//! Invariants: the writer polls only the main queue. The side queue is appended to the main queue before any
//! partition returns, so the records of a partition stay in order. A partition is removed here before it is
//! unassigned, because a later forward would take its records from another writer, or block the shutdown.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::ffi::{NativeQueue, SharedClient, WakePipe};
use super::turns::PartitionTurns;
use crate::model::record::TopicPartition;

/// The time after which a turn without records is given up. The backlog can belong to an open transaction,
/// or to a broker that is down.
const TURN_MAX: Duration = Duration::from_secs(1);

/// A writer's queue, held by the consumer thread for forwarding and by the writer for draining.
#[derive(Debug)]
pub(super) struct WriterQueue {
    side: NativeQueue,
    pub(super) main: NativeQueue,
    state: Mutex<State>,
    /// The writer holds this from a poll until it has taken the record, and the consumer thread holds it
    /// while it [starts partitions](super::assignment).
    polling: Mutex<()>,
    #[cfg(feature = "testing")]
    pub(super) race_hook: std::sync::OnceLock<RaceHook>,
}

/// A point at which a test can pause a thread, to force a race between a writer and the start of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(not(feature = "testing"), allow(unreachable_pub))]
pub enum RacePoint {
    /// The writer has polled an event, and has not taken its record yet.
    BeforeTake,
    /// The consumer thread has assigned partitions, and has not sought their offsets yet.
    BeforeSeek,
}

/// The function that a test has called at each [`RacePoint`].
#[cfg(feature = "testing")]
pub(super) struct RaceHook(pub(super) Box<dyn Fn(RacePoint) + Send + Sync>);

#[cfg(feature = "testing")]
impl std::fmt::Debug for RaceHook {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("RaceHook")
    }
}

#[derive(Debug, Default)]
struct State {
    partitions: PartitionTurns,
    turn: Option<Turn>,
}

/// The partitions that are forwarded to the side queue.
#[derive(Debug)]
struct Turn {
    places: Vec<TopicPartition>,
    deadline: Instant,
}

impl WriterQueue {
    /// Creates a queue that writes to `consumer_wake` when [`Self::end_finished_turn`] has work to do.
    pub(super) fn new(client: &SharedClient, consumer_wake: Arc<WakePipe>) -> std::io::Result<Self> {
        Ok(Self {
            side: NativeQueue::new(client, consumer_wake)?,
            main: NativeQueue::new(client, Arc::new(WakePipe::new()?))?,
            state: Mutex::default(),
            polling: Mutex::default(),
            #[cfg(feature = "testing")]
            race_hook: std::sync::OnceLock::new(),
        })
    }

    /// Waits until nobody else polls this queue or starts partitions, and keeps them out.
    pub(super) fn lock_polling(&self) -> MutexGuard<'_, ()> {
        self.polling.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Lets a test pause the calling thread. It does nothing in other builds.
    pub(super) fn reach(&self, _point: RacePoint) {
        #[cfg(feature = "testing")]
        if let Some(RaceHook(hook)) = self.race_hook.get() {
            hook(_point);
        }
    }

    /// Includes a partition in the turns. It must be assigned, and forwarded to the main queue.
    pub(super) fn add(&self, place: &TopicPartition, offset: i64) {
        self.state().partitions.add(place, offset, Instant::now());
    }

    /// Ends the current turn, and excludes the partitions that `keep` rejects from later ones.
    pub(super) fn retain(&self, keep: impl Fn(&TopicPartition) -> bool) {
        let mut state = self.state();
        self.end_turn(&mut state);
        state.partitions.retain(keep);
    }

    /// Begins a turn if partitions are overdue, and returns the number of offsets that have not been fetched.
    /// A turn ignores the queue's limit, so allow one at most once for each full queue that was drained.
    pub(super) fn review_backlog(&self, may_begin_turn: bool, now: Instant) -> usize {
        let mut state = self.state();
        let unpolled = state.partitions.update(|place| self.main.progress(place), now);
        let places: Vec<TopicPartition> = state.partitions.overdue().cloned().collect();
        if may_begin_turn && state.turn.is_none() && !places.is_empty() {
            self.side.forward_to(None);
            for place in &places {
                self.side.receive(place);
            }
            state.turn = Some(Turn { places, deadline: now + TURN_MAX });
        }
        unpolled.saturating_sub(self.main.len())
    }

    /// Ends the current turn if it has received something or has lasted too long.
    pub(super) fn end_finished_turn(&self, now: Instant) {
        let mut state = self.state();
        let State { partitions, turn: Some(turn) } = &mut *state else { return };
        if self.side.len() == 0 {
            if now < turn.deadline {
                return;
            }
            turn.places.iter().for_each(|place| partitions.skip(place, now));
        }
        self.end_turn(&mut state);
    }

    fn end_turn(&self, state: &mut State) {
        let Some(turn) = state.turn.take() else { return };
        self.side.forward_to(Some(&self.main));
        for place in &turn.places {
            self.main.receive(place);
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
