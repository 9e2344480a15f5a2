//! The thread that keeps a sink in its Kafka consumer group.
//!
//! [`start`] creates the client and the thread. The thread reports rebalances and errors to the supervisor as
//! [`ConsumerEvent`]s, and carries out the supervisor's [`ConsumerCommand`]s. It never handles a record,
//! because librdkafka delivers the records of each partition directly to the queue of its writer.
//!
//! A `place` is a topic and a partition number. Two kinds of sink need more from this thread:
//!
//! - A store that keeps its offsets in Kafka commits them in the name of this group member. The thread
//!   publishes the member's id and partitions for it in a *shared membership*.
//! - With `mirror_offsets`, the thread commits copies of the database's offsets to the consumer group. These
//!   are the *mirrored* offsets.
//!
//! Invariants: only this thread answers rebalance callbacks. It sleeps on one pipe, which both librdkafka and
//! the senders of commands write to, so it neither spins nor delays a command. None of its calls may block
//! for more than a few milliseconds.
//!
//! Some features of rdkafka are avoided on purpose:
//!
//! - `StreamConsumer` can lose wake-ups.
//! - A paused partition can stay paused after it is resumed.
//! - `position()` never supplies an offset, because the writers track the next offset of each partition.
//! - `seek()` is not used to move a partition. `assignment.rs` seeks only to the start offset itself.

use std::collections::HashSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc;
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use rdkafka::Message as _;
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
use super::topic_ids::{self, ConsumerTopicIds};
use super::validation::Validations;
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
#[derive(Debug, thiserror::Error)]
#[error("the Kafka client cannot be created: {0}")]
pub struct ClientError(pub(super) String);

impl ClientError {
    pub(super) fn new(cause: &dyn std::fmt::Display) -> Self {
        Self(cause.to_string())
    }
}

/// A handle to the consumer thread. Dropping it stops the thread, but does not wait for it.
#[derive(Debug)]
pub struct ConsumerHandle {
    commands: mpsc::Sender<ConsumerCommand>,
    /// The pipe on which the thread sleeps.
    wake: Arc<WakePipe>,
    heartbeat: Arc<LoopHeartbeat>,
    was_member: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
    /// The state of the tokens with which the client logs in.
    tokens: TokenStatus,
    /// Detects the partitions that advance without delivering records.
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
        self.heartbeat.since_last()
    }

    /// Returns why the client has no token to log in with, if that is the case.
    pub(crate) fn token_error(&self) -> Option<String> {
        self.tokens.error().map(|error| error.to_string())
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
    started: Instant,
    /// The milliseconds from `started` to the last iteration.
    last_millis: AtomicU64,
}

impl LoopHeartbeat {
    fn new() -> Self {
        Self { started: Instant::now(), last_millis: AtomicU64::new(0) }
    }

    fn tick(&self) {
        self.last_millis.store(self.started.elapsed().as_millis() as u64, Ordering::Relaxed);
    }

    fn since_last(&self) -> Duration {
        let last = Duration::from_millis(self.last_millis.load(Ordering::Relaxed));
        self.started.elapsed().saturating_sub(last)
    }
}

/// Creates the client, subscribes if there are any topics, and starts the consumer thread. Returns its handle
/// and one queue per writer. It does not contact the brokers, so connection problems arrive later as events.
///
/// # Errors
///
/// Fails if librdkafka rejects the settings, or if a thread or file descriptor cannot be created.
pub fn start(
    settings: &ConsumerSettings,
    writers: usize,
    events: UnboundedSender<ConsumerEvent>,
) -> Result<(ConsumerHandle, Vec<WriterQueueReader>), ClientError> {
    start_seated(settings, writers, events, None)
}

/// Like [`start`], but also keeps `shared_membership` up to date. That is the client's "seat" in its group,
/// which a store that keeps its offsets in Kafka returns from
/// [`Store::seat`](crate::model::store::Store::seat).
///
/// # Errors
///
/// Fails like [`start`].
pub fn start_seated(
    settings: &ConsumerSettings,
    writers: usize,
    events: UnboundedSender<ConsumerEvent>,
    shared_membership: Option<SharedGroupMembership>,
) -> Result<(ConsumerHandle, Vec<WriterQueueReader>), ClientError> {
    start_with_membership_and_mirror(settings, writers, events, shared_membership, None)
}

/// Does the work of [`start`]. If they are given, the thread also keeps `shared_membership` up to date, and
/// commits the offsets in `mirror` to the consumer group.
pub(crate) fn start_with_membership_and_mirror(
    settings: &ConsumerSettings,
    writers: usize,
    events: UnboundedSender<ConsumerEvent>,
    shared_membership: Option<SharedGroupMembership>,
    mirror: Option<MirroredOffsets>,
) -> Result<(ConsumerHandle, Vec<WriterQueueReader>), ClientError> {
    let mut config = settings.client_config();
    let context = CallbackContext::new(config.log_level);
    let users_debug_contexts = topic_ids::enable_logging(&mut config);
    let client = login::create(&config, context).map_err(|error| ClientError::new(&error))?;
    let tokens = client.tokens.clone();
    // Dropping a client can block for ever, so only `ConsumerThread::close` does it, within a deadline.
    let client: SharedClient = Arc::new(std::mem::ManuallyDrop::new(client));
    let skips = Arc::clone(&client.context().skips);

    let wake = Arc::new(WakePipe::new().map_err(|error| ClientError::new(&error))?);
    let consumer_queue = ConsumerQueue::of(&client, Arc::clone(&wake))
        .ok_or_else(|| ClientError("the consumer has no queue".into()))?;
    let topic_ids = ConsumerTopicIds::of(&client, Arc::clone(&wake), users_debug_contexts)
        .map(Arc::new)
        .ok_or_else(|| ClientError("the consumer has no queue for its log".into()))?;
    let writer_queues = create_writer_queues(&client, &wake, writers)?;
    let fetch_size = create_fetch_size(settings, writers, &client);
    let readers = writer_queues
        .iter()
        .map(|queue| {
            let meter = QueueMeter::new(&fetch_size);
            WriterQueueReader::new(Arc::clone(queue), meter, Arc::clone(&topic_ids), Arc::clone(&wake))
        })
        .collect();

    if !settings.topics.is_empty() {
        subscribe(&client, &settings.topics).map_err(|error| ClientError::new(&error))?;
    }

    let (commands, command_receiver) = mpsc::channel();
    let heartbeat = Arc::new(LoopHeartbeat::new());
    let was_member = Arc::new(AtomicBool::new(false));
    let consumer_thread = ConsumerThread {
        client,
        consumer_queue,
        topic_ids,
        writer_queues,
        fetch_size: Arc::clone(&fetch_size),
        wake: Arc::clone(&wake),
        heartbeat: Arc::clone(&heartbeat),
        membership: RebalanceState::new(settings.revoke_deadline),
        was_member: Arc::clone(&was_member),
        shared_membership,
        committer: mirror
            .map(|mirror| MirrorCommitter::new(mirror, settings.group_id.clone(), Instant::now())),
        validations: Validations::default(),
        commands: command_receiver,
        events,
    };
    let thread = Some(consumer_thread.spawn()?);

    let handle = ConsumerHandle { commands, wake, heartbeat, was_member, thread, tokens, skips, fetch_size };
    Ok((handle, readers))
}

/// Creates one queue of records for each writer.
fn create_writer_queues(
    client: &SharedClient,
    wake: &Arc<WakePipe>,
    writers: usize,
) -> Result<Vec<Arc<WriterQueue>>, ClientError> {
    let queues: Result<Vec<_>, _> =
        (0..writers).map(|_| WriterQueue::new(client, Arc::clone(wake)).map(Arc::new)).collect();
    queues.map_err(|error| ClientError::new(&error))
}

/// Returns a [`FetchSize`] that adjusts `fetch.max.bytes` in the running client, unless that size is fixed.
fn create_fetch_size(
    settings: &ConsumerSettings,
    writers: usize,
    client: &SharedClient,
) -> Arc<Mutex<FetchSize>> {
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

/// Why the consumer thread's loop ends.
pub(super) enum LoopExit {
    /// The thread was told to stop, and has this much time to close the client.
    Stop(Duration),
    /// The client has failed for good.
    Fatal,
}

/// The state that the consumer thread owns.
pub(super) struct ConsumerThread {
    pub(super) client: SharedClient,
    /// Receives rebalances, errors and the replies to commits.
    pub(super) consumer_queue: ConsumerQueue,
    /// Receives the client's log.
    pub(super) topic_ids: Arc<ConsumerTopicIds>,
    /// Each of these receives the records for one writer.
    pub(super) writer_queues: Vec<Arc<WriterQueue>>,
    pub(super) wake: Arc<WakePipe>,
    fetch_size: Arc<Mutex<FetchSize>>,
    heartbeat: Arc<LoopHeartbeat>,
    /// The state machine for rebalances.
    membership: RebalanceState,
    was_member: Arc<AtomicBool>,
    /// The membership as the store sees it, if the store keeps its offsets in Kafka.
    shared_membership: Option<SharedGroupMembership>,
    /// Commits copies of the stored offsets to the consumer group, if `mirror_offsets` is set.
    committer: Option<MirrorCommitter>,
    validations: Validations,
    pub(super) commands: mpsc::Receiver<ConsumerCommand>,
    pub(super) events: UnboundedSender<ConsumerEvent>,
}

impl ConsumerThread {
    /// Starts the thread. A panic in it is reported as a fatal event.
    fn spawn(self) -> Result<JoinHandle<()>, ClientError> {
        let run = move || {
            let events = self.events.clone();
            // Unwinding never drops the client, so a panic leaks it intact.
            if catch_unwind(AssertUnwindSafe(|| self.run())).is_err() {
                let kind = FatalErrorKind::Other("panic".into());
                let reason = "the consumer thread panicked".into();
                let _ = events.send(ConsumerEvent::Fatal { kind, reason });
                let _ = events.send(ConsumerEvent::Stopped { clean: false });
            }
        };

        let builder = std::thread::Builder::new().name("oncesink-consumer".into());
        builder.spawn(run).map_err(|error| ClientError::new(&error))
    }

    /// Runs the loop until it ends, and then closes the client with `close`, which is in `close.rs`.
    fn run(mut self) {
        let exit = loop {
            if let Err(exit) = self.run_iteration() {
                break exit;
            }
            self.sleep();
        };

        self.validations = Validations::default();
        self.membership.discard_deferred();
        if let Some(shared) = &self.shared_membership {
            shared.set(None);
        }

        match exit {
            LoopExit::Stop(time_limit) => {
                let deadline = Instant::now() + time_limit;
                self.finish_mirror();
                self.close(deadline);
            }
            // The writers see the fatal event and end. A stop command may shorten the wait for them.
            LoopExit::Fatal => self.close(Instant::now() + DEFAULT_CLOSE_DEADLINE),
        }
    }

    /// Handles the events and commands that have arrived, and then does the periodic tasks. Returns `Err` if
    /// the loop must end.
    fn run_iteration(&mut self) -> Result<(), LoopExit> {
        self.heartbeat.tick();
        // The partitions of a slow writer take turns at being fetched.
        for queue in &self.writer_queues {
            queue.end_finished_turn(Instant::now());
        }
        self.handle_queued_events()?;

        while let Some(command) = self.next_command()? {
            match MembershipInput::from_command(command) {
                Ok(input) => self.update_membership(input),
                // The stop command is the only one that is not an input for the state machine.
                Err(stop_time_limit) => return Err(LoopExit::Stop(stop_time_limit)),
            }
            // Handle any rebalance that arrived meanwhile, so that the next command does not act on stale
            // state.
            self.handle_queued_events()?;
        }

        self.update_membership(MembershipInput::Tick);
        assignment::wake_brokers(&self.client, &self.validations.due(Instant::now()));
        self.publish_membership();
        self.commit_mirrored_offsets();
        Ok(())
    }

    /// Sends a commit of the mirrored offsets, if one is due and their partitions are certainly ours.
    fn commit_mirrored_offsets(&mut self) {
        let Some(committer) = &mut self.committer else { return };
        // An event that is still in the queue may be the loss of these partitions.
        if ffi::member(&self.client).is_none() || !self.consumer_queue.is_empty() {
            return;
        }

        let Some(offsets) = committer.due(|place| self.membership.tenure(place), Instant::now()) else {
            return;
        };
        match mirror::list(&offsets).and_then(|list| self.consumer_queue.commit(&list)) {
            Ok(()) => self.update_membership(MembershipInput::CommitSent),
            Err(error) => committer.answered(Err(error), Instant::now()),
        }
    }

    /// Commits the last mirrored offsets. This must precede leaving the group, because only a member may
    /// commit to a group that has members.
    fn finish_mirror(&mut self) {
        let Some(committer) = &mut self.committer else { return };
        // Do not wait for the usual interval between commits.
        committer.hurry();

        let until = Instant::now() + MIRROR_MAX;
        while Instant::now() < until
            && self.handle_queued_events().is_ok()
            && self.committer.as_ref().is_some_and(MirrorCommitter::is_behind)
        {
            self.commit_mirrored_offsets();
            self.sleep();
        }

        if let Some(committer) = self.committer.take() {
            committer.end();
        }
    }

    /// Tells the handle and the store whether this client is a member, and which partitions it has. This runs
    /// on every iteration, because the group's generation can change without an event.
    ///
    /// The store must never see a new generation together with a partition that we have lost in it. The
    /// client queues the revocation or loss of a partition before it enters the new generation. It is
    /// therefore enough to read the generation first, and to publish it only if the queue is then empty.
    fn publish_membership(&self) {
        if !self.was_member.load(Ordering::Relaxed) && ffi::member(&self.client).is_some() {
            self.was_member.store(true, Ordering::Relaxed);
        }

        let Some(shared) = &self.shared_membership else { return };
        let member = ffi::member(&self.client);
        // If an event is queued, the next iteration follows at once.
        if self.consumer_queue.is_empty() {
            shared.set(member.map(|member| GroupMembership {
                member,
                places: self.membership.places().cloned().collect(),
            }));
        }
    }

    /// Returns the next command without waiting. The loop ends if the handle has been dropped.
    fn next_command(&self) -> Result<Option<ConsumerCommand>, LoopExit> {
        match self.commands.try_recv() {
            Ok(command) => Ok(Some(command)),
            Err(mpsc::TryRecvError::Empty) => Ok(None),
            Err(mpsc::TryRecvError::Disconnected) => Err(LoopExit::Stop(DEFAULT_CLOSE_DEADLINE)),
        }
    }

    /// Sleeps until an event or a command arrives, or until a revocation is overdue or a leader must be
    /// woken.
    pub(super) fn sleep(&self) {
        let deadline = self.membership.deadline().into_iter().chain(self.validations.next_wake()).min();
        let time_left = deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
        self.wake.wait(time_left.unwrap_or(SLEEP_MAX).min(SLEEP_MAX));
        self.wake.clear();
        self.heartbeat.tick();

        // The writers read the log only when they close a batch.
        drop(self.topic_ids.read());
    }

    /// Handles the events in the consumer's queue until it is empty.
    fn handle_queued_events(&mut self) -> Result<(), LoopExit> {
        loop {
            let has_polled_something = self.poll();
            while let Some(event) = self.client.context().take() {
                self.handle_callback(event);
            }

            if let Some((code, reason)) = self.client.client().fatal_error() {
                // Under the consumer protocol (KIP-848), a rejection by the group is fatal for the client.
                self.send(ConsumerEvent::Error { code, reason: reason.clone() });
                self.send(ConsumerEvent::Fatal { kind: fatal_kind(code), reason });
                return Err(LoopExit::Fatal);
            }

            // A poll that ran a callback also returns nothing, so check the queue too.
            if !has_polled_something && self.consumer_queue.is_empty() {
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

    /// Handles an event that one of librdkafka's callbacks has recorded during a poll.
    fn handle_callback(&mut self, event: CallbackEvent) {
        match event {
            CallbackEvent::Assigned(places) => self.update_membership(MembershipInput::Assigned(places)),
            CallbackEvent::Revoked(places) => self.update_membership(MembershipInput::Revoked(places)),
            CallbackEvent::Lost(places) => self.update_membership(MembershipInput::Lost(places)),
            CallbackEvent::Error { code, reason } => match OversizedResponse::parse(&reason) {
                Some(response) => self.send(ConsumerEvent::Oversized(response)),
                None => self.send(ConsumerEvent::Error { code, reason }),
            },
            CallbackEvent::Mirrored(answer) => {
                if let Some(committer) = &mut self.committer {
                    committer.answered(answer, Instant::now());
                }
                self.update_membership(MembershipInput::CommitAnswered);
            }
            CallbackEvent::Skipping(bytes_per_offset) => {
                locked(&self.fetch_size).grow_for_skipping(bytes_per_offset, Instant::now());
            }
            CallbackEvent::Throttled => locked(&self.fetch_size).note_throttling(Instant::now()),
            CallbackEvent::Panicked => {
                // The affected partitions are unknown, so all count as lost. The next assignment starts
                // afresh.
                let places = assignment::assigned(&self.client);
                self.update_membership(MembershipInput::Lost(places));
            }
        }
    }

    /// Passes an input to the state machine for rebalances, and carries out the actions that it returns.
    fn update_membership(&mut self, input: MembershipInput) {
        for action in self.membership.step(input, Instant::now()) {
            self.carry_out(action);
        }
    }

    fn carry_out(&mut self, action: MembershipAction) {
        match action {
            MembershipAction::AnswerAssign => assignment::answer_assign(&self.client),
            MembershipAction::AnswerRevoke(places) => {
                assignment::answer_revoke(&self.client, &self.writer_queues, &places)
            }
            MembershipAction::Unassign(places) => {
                assignment::unassign(&self.client, &self.writer_queues, &places)
            }
            MembershipAction::Assign(list) => {
                self.validations.begin(&list, Instant::now());
                for answer in assignment::assign(&self.client, &self.writer_queues, list) {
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
