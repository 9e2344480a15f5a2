//! The consumer thread. It turns rebalances into events and carries out commands, but never handles a record.
//!
//! Invariants: only this thread answers rebalance callbacks. It sleeps on one file descriptor, which both
//! librdkafka and the senders of commands write to, so it neither spins nor delays a command. None of its
//! calls may block for more than a few milliseconds.
//!
//! rdkafka's `StreamConsumer` is not used, because it can lose wake-ups. Neither are pause and resume,
//! because a paused partition can stay paused. Writers track each partition's next offset instead of asking
//! for `position()`. The only seek is to the start offset itself, because only a seek makes librdkafka
//! validate the leader epoch.

use std::collections::HashSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc;
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use rdkafka::consumer::Consumer;
use rdkafka::error::KafkaResult;
use tokio::sync::mpsc::UnboundedSender;

use super::context::{CallbackContext, CallbackEvent};
use super::events::{ConsumerCommand, ConsumerEvent, FatalErrorKind};
use super::fetch_size::{FetchSize, QueueMeter};
use super::ffi::{self, ConsumerQueue, SharedClient, WakePipe, WriterQueueReader};
use super::login::{self, TokenStatus};
use super::membership::{MembershipAction, MembershipInput, RebalanceState};
use super::mirror::{self, MirrorCommitter, MirroredOffsets};
use super::monitor::locked;
use super::settings::ConsumerSettings;
use super::skips::SkipDetector;
use super::writer_queue::WriterQueue;
use super::{ErrorCode, OversizedResponse, assignment};
use crate::model::record::TopicPartition;
use crate::model::store::membership::{GroupMembership, SharedGroupMembership};
use crate::util::partition_log::log_partition;

/// The longest time that the thread sleeps. It is only a safeguard against a lost wake-up.
const SLEEP_MAX: Duration = Duration::from_millis(100);
/// The shutdown deadline when nobody has given one, because the handle was dropped or the client has failed.
const DEFAULT_CLOSE_DEADLINE: Duration = Duration::from_secs(30);
/// How long a shutdown waits for the last mirrored offsets to be committed.
const MIRROR_MAX: Duration = Duration::from_secs(3);

/// The error returned when a Kafka client cannot be created.
#[doc(hidden)]
#[derive(Debug, thiserror::Error)]
#[error("the Kafka client cannot be created: {0}")]
pub struct ClientError(pub(super) String);

impl ClientError {
    pub(super) fn new(cause: &dyn std::fmt::Display) -> Self {
        Self(cause.to_string())
    }
}

/// A handle to the consumer thread. Dropping it stops the thread, but does not wait for it.
#[doc(hidden)]
#[derive(Debug)]
pub struct ConsumerHandle {
    commands: mpsc::Sender<ConsumerCommand>,
    wake: Arc<WakePipe>,
    clock: Arc<LoopHeartbeat>,
    was_member: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
    tokens: TokenStatus,
    skips: Arc<SkipDetector>,
    fetch_size: Arc<Mutex<FetchSize>>,
}

impl ConsumerHandle {
    /// Returns whether the group has ever accepted this client. Under the consumer protocol, no event shows
    /// that for a member without partitions.
    pub(crate) fn was_member(&self) -> bool {
        self.was_member.load(Ordering::Relaxed)
    }

    /// Sends a command to the thread and wakes it. The command is ignored if the thread has ended, which
    /// [`ConsumerEvent::Stopped`] has already reported.
    pub fn send(&self, command: ConsumerCommand) {
        let _ = self.commands.send(command);
        self.wake.notify();
    }

    /// Returns the time since the last iteration of the thread's loop. More than a second means that it
    /// hangs.
    pub fn last_tick(&self) -> Duration {
        self.clock.since_last()
    }

    /// Returns why the client has no token to log in with, if that is the case.
    pub(crate) fn lack_of_token(&self) -> Option<String> {
        self.tokens.error().map(|lack| lack.to_string())
    }

    /// Returns the partitions that have passed over aborted or compacted records since the last call.
    pub(crate) fn take_skipping(&self) -> HashSet<TopicPartition> {
        self.skips.take_skipping()
    }

    /// Returns whether a broker has recently delayed the client because of a quota.
    pub(crate) fn is_throttled(&self) -> bool {
        locked(&self.fetch_size).is_throttled(Instant::now())
    }

    /// Blocks until the thread ends. That never happens unless it was told to stop.
    pub fn join(mut self) {
        if let Some(thread) = self.thread.take() {
            // A panic has already been reported as a fatal event.
            let _ = thread.join();
        }
    }
}

impl Drop for ConsumerHandle {
    fn drop(&mut self) {
        self.send(ConsumerCommand::Stop { deadline: DEFAULT_CLOSE_DEADLINE });
    }
}

/// The time of the last iteration of the consumer thread's loop.
#[derive(Debug)]
struct LoopHeartbeat {
    begin: Instant,
    last: AtomicU64,
}

impl LoopHeartbeat {
    fn tick(&self) {
        self.last.store(self.begin.elapsed().as_millis() as u64, Ordering::Relaxed);
    }

    fn since_last(&self) -> Duration {
        self.begin.elapsed().saturating_sub(Duration::from_millis(self.last.load(Ordering::Relaxed)))
    }
}

/// Creates the client, subscribes if there are any topics, and starts the consumer thread. Returns its handle
/// and one queue per writer. It does not contact the brokers, so connection problems arrive later as events.
///
/// # Errors
///
/// Fails if librdkafka rejects the settings, or if a thread or file descriptor cannot be created.
#[doc(hidden)]
pub fn start(
    settings: &ConsumerSettings,
    writers: usize,
    events: UnboundedSender<ConsumerEvent>,
) -> Result<(ConsumerHandle, Vec<WriterQueueReader>), ClientError> {
    start_seated(settings, writers, events, None)
}

/// Like [`start`], but also keeps `seat` up to date. A store that commits offsets on behalf of the consumer
/// needs this.
///
/// # Errors
///
/// Fails like [`start`].
#[doc(hidden)]
pub fn start_seated(
    settings: &ConsumerSettings,
    writers: usize,
    events: UnboundedSender<ConsumerEvent>,
    seat: Option<SharedGroupMembership>,
) -> Result<(ConsumerHandle, Vec<WriterQueueReader>), ClientError> {
    start_mirrored(settings, writers, events, seat, None)
}

/// Like [`start_seated`], but also commits the offsets in `mirror` to the consumer group.
pub(crate) fn start_mirrored(
    settings: &ConsumerSettings,
    writers: usize,
    events: UnboundedSender<ConsumerEvent>,
    seat: Option<SharedGroupMembership>,
    mirror: Option<MirroredOffsets>,
) -> Result<(ConsumerHandle, Vec<WriterQueueReader>), ClientError> {
    let client = login::create(&settings.client_config(), CallbackContext::default())
        .map_err(|error| ClientError::new(&error))?;
    let tokens = client.tokens.clone();
    let client: SharedClient = Arc::new(std::mem::ManuallyDrop::new(client));
    let skips = Arc::clone(&client.context().skips);
    let wake = Arc::new(WakePipe::new().map_err(|error| ClientError::new(&error))?);
    let queue = ConsumerQueue::of(&client, Arc::clone(&wake))
        .ok_or_else(|| ClientError("the consumer has no queue".into()))?;
    let queues: Result<Vec<_>, _> =
        (0..writers).map(|_| WriterQueue::new(&client, Arc::clone(&wake)).map(Arc::new)).collect();
    let queues = queues.map_err(|error| ClientError::new(&error))?;
    let fetch_size = fetch_size(settings, writers, &client);
    let drains = queues
        .iter()
        .map(|shared| {
            WriterQueueReader::new(Arc::clone(shared), QueueMeter::new(&fetch_size), Arc::clone(&wake))
        })
        .collect();
    if !settings.topics.is_empty() {
        subscribe(&client, &settings.topics).map_err(|error| ClientError::new(&error))?;
    }

    let (commands, received) = mpsc::channel();
    let clock = Arc::new(LoopHeartbeat { begin: Instant::now(), last: AtomicU64::new(0) });
    let membership = RebalanceState::new(settings.revoke_deadline);
    let was_member = Arc::new(AtomicBool::new(false));
    let wakeup = Arc::clone(&wake);
    let consumer_thread = ConsumerThread {
        client,
        queue,
        queues,
        fetch_size: Arc::clone(&fetch_size),
        wake: wakeup,
        clock: Arc::clone(&clock),
        membership,
        was_member: Arc::clone(&was_member),
        seat,
        committer: mirror.map(|mirror| MirrorCommitter::new(mirror, settings.group_id.clone())),
        commands: received,
        events,
    };
    let thread = std::thread::Builder::new()
        .name("oncesink-consumer".into())
        .spawn(move || run(consumer_thread))
        .map_err(|error| ClientError::new(&error))?;
    let handle =
        ConsumerHandle { commands, wake, clock, was_member, thread: Some(thread), tokens, skips, fetch_size };
    Ok((handle, drains))
}

/// Connects the choice of the fetch size to a client, unless its size is fixed.
fn fetch_size(settings: &ConsumerSettings, writers: usize, client: &SharedClient) -> Arc<Mutex<FetchSize>> {
    let limits = settings.queue_limits(writers);
    let is_fixed = settings.properties.contains_key("fetch.max.bytes") || !ffi::can_set_fetch_max_bytes();
    if is_fixed {
        return FetchSize::fixed(limits, &settings.group_id);
    }

    let client = Arc::downgrade(client);
    FetchSize::shared(limits, move |bytes| {
        if let Some(client) = client.upgrade() {
            tracing::debug!("fetching up to {bytes} bytes at a time");
            ffi::set_fetch_max_bytes(&client, bytes);
        }
    })
}

fn run(consumer_thread: ConsumerThread) {
    let events = consumer_thread.events.clone();
    // Unwinding never drops the client, so a panic leaks it intact.
    if catch_unwind(AssertUnwindSafe(|| consumer_thread.run())).is_err() {
        let kind = FatalErrorKind::Other("panic".into());
        let _ = events.send(ConsumerEvent::Fatal { kind, reason: "the consumer thread panicked".into() });
        let _ = events.send(ConsumerEvent::Stopped { clean: false });
    }
}

/// Why the consumer thread's loop ends.
pub(super) enum LoopExit {
    Stop(Duration),
    Fatal,
}

/// The state that the consumer thread owns.
pub(super) struct ConsumerThread {
    pub(super) client: SharedClient,
    pub(super) queue: ConsumerQueue,
    pub(super) queues: Vec<Arc<WriterQueue>>,
    pub(super) wake: Arc<WakePipe>,
    fetch_size: Arc<Mutex<FetchSize>>,
    clock: Arc<LoopHeartbeat>,
    membership: RebalanceState,
    was_member: Arc<AtomicBool>,
    seat: Option<SharedGroupMembership>,
    committer: Option<MirrorCommitter>,
    pub(super) commands: mpsc::Receiver<ConsumerCommand>,
    pub(super) events: UnboundedSender<ConsumerEvent>,
}

impl ConsumerThread {
    fn run(mut self) {
        let end = loop {
            if let Err(end) = self.turn() {
                break end;
            }
            self.sleep();
        };
        if let Some(seat) = &self.seat {
            seat.set(None);
        }
        match end {
            LoopExit::Stop(deadline) => {
                let deadline = Instant::now() + deadline;
                self.finish_mirror();
                self.close(deadline);
            }
            // The writers see the fatal event and end. A stop command may shorten the wait for them.
            LoopExit::Fatal => self.close(Instant::now() + DEFAULT_CLOSE_DEADLINE),
        }
    }

    fn turn(&mut self) -> Result<(), LoopExit> {
        self.clock.tick();
        self.queues.iter().for_each(|queue| queue.end_finished_turn(Instant::now()));
        self.serve()?;
        while let Some(command) = self.next_command()? {
            let input = MembershipInput::from_command(command).map_err(LoopExit::Stop)?;
            self.step(input);
            // Handle any rebalance that arrived meanwhile, so that the next command does not act on stale
            // state.
            self.serve()?;
        }
        self.step(MembershipInput::Tick);
        self.publish_membership();
        self.commit_mirrored_offsets();
        Ok(())
    }

    fn commit_mirrored_offsets(&mut self) {
        // An event that is still in the queue may be the loss of these partitions.
        let is_member = || ffi::member(&self.client).is_some() && self.queue.is_empty();
        let Some(committer) = self.committer.as_mut().filter(|_| is_member()) else { return };
        let Some(offsets) = committer.due(&self.membership.places().collect(), Instant::now()) else {
            return;
        };
        if let Err(error) = mirror::list(offsets).and_then(|list| self.queue.commit(&list)) {
            committer.answered(Err(error));
        }
    }

    /// Commits the last mirrored offsets. This must precede leaving the group, because only a member may
    /// commit to a group that has members.
    fn finish_mirror(&mut self) {
        let Some(committer) = &mut self.committer else { return };
        committer.hurry();
        let until = Instant::now() + MIRROR_MAX;
        while Instant::now() < until
            && self.serve().is_ok()
            && self.committer.as_ref().is_some_and(MirrorCommitter::is_behind)
        {
            self.commit_mirrored_offsets();
            self.sleep();
        }
        if let Some(committer) = self.committer.take() {
            committer.end();
        }
    }

    /// Publishes the current membership and partitions. This runs on every iteration, because the generation
    /// can change without an event. The group reassigns one of our partitions only in a generation that we
    /// enter after its revocation or loss was queued. Once that event is handled, the partition is not listed
    /// as ours.
    fn publish_membership(&self) {
        if !self.was_member.load(Ordering::Relaxed) && ffi::member(&self.client).is_some() {
            self.was_member.store(true, Ordering::Relaxed);
        }

        let Some(seat) = &self.seat else { return };
        let member = ffi::member(&self.client);
        // A queued event may be such a rebalance. In that case the next iteration follows at once.
        if self.queue.is_empty() {
            seat.set(member.map(|member| GroupMembership {
                member,
                places: self.membership.places().cloned().collect(),
            }));
        }
    }

    fn next_command(&self) -> Result<Option<ConsumerCommand>, LoopExit> {
        match self.commands.try_recv() {
            Ok(command) => Ok(Some(command)),
            Err(mpsc::TryRecvError::Empty) => Ok(None),
            Err(mpsc::TryRecvError::Disconnected) => Err(LoopExit::Stop(DEFAULT_CLOSE_DEADLINE)),
        }
    }

    pub(super) fn sleep(&self) {
        let until =
            self.membership.deadline().map(|deadline| deadline.saturating_duration_since(Instant::now()));
        self.wake.wait(until.unwrap_or(SLEEP_MAX).min(SLEEP_MAX));
        self.wake.clear();
        self.clock.tick();
    }

    /// Handles the events in the consumer's queue until it is empty.
    fn serve(&mut self) -> Result<(), LoopExit> {
        loop {
            let polled = self.poll();
            while let Some(note) = self.client.context().take() {
                self.handle(note);
            }
            if let Some((code, reason)) = self.client.client().fatal_error() {
                // Under KIP-848, a rejection by the group is fatal for the client.
                self.send(ConsumerEvent::Error { code, reason: reason.clone() });
                self.send(ConsumerEvent::Fatal { kind: fatal_kind(code), reason });
                return Err(LoopExit::Fatal);
            }
            // A poll that ran a callback also returns nothing, so check the queue too.
            if !polled && self.queue.is_empty() {
                return Ok(());
            }
        }
    }

    /// Polls the consumer's queue once, and returns whether that yielded anything.
    pub(super) fn poll(&self) -> bool {
        match self.client.poll(Duration::ZERO) {
            None => false,
            // The context has already recorded the error with its reason.
            Some(Err(_)) => true,
            Some(Ok(message)) => {
                // This must not happen, because every partition is forwarded to a writer. The writer would
                // mistake the missing record for an ordinary gap in the offsets.
                use rdkafka::Message as _;
                let place = TopicPartition::new(message.topic(), message.partition());
                let offset = message.offset();
                log_partition!(
                    error,
                    place,
                    offset,
                    "{place}@{offset}: a record arrived outside the writers' queues"
                );
                self.send(ConsumerEvent::Stray { place, offset });
                true
            }
        }
    }

    fn handle(&mut self, note: CallbackEvent) {
        match note {
            CallbackEvent::Assigned(places) => self.step(MembershipInput::Assigned(places)),
            CallbackEvent::Revoked(places) => self.step(MembershipInput::Revoked(places)),
            CallbackEvent::Lost(places) => self.step(MembershipInput::Lost(places)),
            CallbackEvent::Error { code, reason } => self.send(match OversizedResponse::in_words(&reason) {
                Some(refused) => ConsumerEvent::Oversized(refused),
                None => ConsumerEvent::Error { code, reason },
            }),
            CallbackEvent::Mirrored(answer) => {
                if let Some(committer) = &mut self.committer {
                    committer.answered(answer);
                }
            }
            CallbackEvent::Skipping(bytes_per_offset) => {
                locked(&self.fetch_size).grow_for_skipping(bytes_per_offset, Instant::now());
            }
            CallbackEvent::Throttled => locked(&self.fetch_size).note_throttling(Instant::now()),
            CallbackEvent::Panicked => {
                // The affected partitions are unknown, so all count as lost. The next assignment starts
                // afresh.
                let places = assignment::assigned(&self.client);
                self.step(MembershipInput::Lost(places));
            }
        }
    }

    fn step(&mut self, input: MembershipInput) {
        for action in self.membership.step(input, Instant::now()) {
            self.act(action);
        }
    }

    fn act(&self, action: MembershipAction) {
        match action {
            MembershipAction::AnswerAssign => assignment::answer_assign(&self.client),
            MembershipAction::AnswerRevoke(places) => {
                assignment::answer_revoke(&self.client, &self.queues, &places)
            }
            MembershipAction::Unassign(places) => assignment::unassign(&self.client, &self.queues, &places),
            MembershipAction::Assign(list) => {
                for answer in assignment::assign(&self.client, &self.queues, list) {
                    self.send(answer);
                }
            }
            MembershipAction::Subscribe(topics) => {
                if let Err(error) = subscribe(&self.client, &topics) {
                    tracing::warn!(%error, "the subscription could not be changed");
                }
            }
            MembershipAction::Send(event) => self.send(event),
        }
    }

    /// Sends an event to the supervisor. If the supervisor is gone, nobody needs the event.
    pub(super) fn send(&self, event: ConsumerEvent) {
        let _ = self.events.send(event);
    }
}

/// Subscribes to topics by name. It never uses a pattern, so the group consumes only topics that we know.
/// Without topics, the client leaves the group.
fn subscribe(client: &SharedClient, topics: &[String]) -> KafkaResult<()> {
    if topics.is_empty() {
        client.unsubscribe();
        return Ok(());
    }

    let topics: Vec<&str> = topics.iter().map(String::as_str).collect();
    client.subscribe(&topics)
}

fn fatal_kind(code: ErrorCode) -> FatalErrorKind {
    match code {
        ErrorCode::FencedInstanceId => FatalErrorKind::FencedInstanceId,
        ErrorCode::UnreleasedInstanceId => FatalErrorKind::UnreleasedInstanceId,
        other => FatalErrorKind::Other(format!("{other:?}")),
    }
}
