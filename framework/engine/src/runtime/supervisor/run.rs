//! The supervisor's event loop. It waits for an event, lets the state machine decide, and carries out the
//! effects.
//!
//! The loop must not make decisions about partitions itself, or wait for a broker or a database.

mod effects;
mod epochs;
mod failures;
mod foreign_partitions;
mod login;
mod messages;
mod mirroring;
mod observations;
mod oversized;
mod shutdown;
mod stall_notes;
mod stalled_client;
mod startup;
mod ticks;
mod unknown_schemas;
mod unread_partitions;
mod until_end;

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::watch::Receiver;

use crate::clients::kafka::{self, ClaimNumber, ConsumerCommand, ConsumerHandle, FatalErrorKind, TopicState};
use crate::config::SinkConfig;
use crate::model::custom_sink::AfterCommitQueue;
use crate::model::error::{BadRecord, Failure, FailureCause};
use crate::model::record::TopicPartition;
use crate::model::sink::Sink;
use crate::model::store::{Claimed, EventRow, Fence, Row, Store};
use crate::runtime::memory::MemoryShare;
use crate::runtime::metrics::emit;
use crate::runtime::supervisor::claimer::{
    AGAIN_AFTER, ClaimResult, Claimer, CurrentClaims, DeadLetterRangeCache, LockWaitPermits,
};
use crate::runtime::supervisor::expiry::EventIdExpiry;
use crate::runtime::supervisor::live::{ASSIGNED_ELSEWHERE, LiveSink, PartitionView, RunningPartition};
use crate::runtime::supervisor::new_topics::{NewTopic, NewTopicWatcher};
use crate::runtime::supervisor::preflight::{StartupCheckReport, check_for};
use crate::runtime::supervisor::samples::BackgroundSamples;
use crate::runtime::supervisor::sinks::SinkOutcome;
use crate::runtime::supervisor::stalls::{StallCause, StallScope};
use crate::runtime::supervisor::state::{
    AssignedPartition, PartitionEffect, PartitionEvent, PartitionHalt, PartitionMachine, PartitionState,
    StartPosition,
};
use crate::runtime::supervisor::static_member;
use crate::runtime::supervisor::status_logger::StatusLogger;
use crate::runtime::supervisor::subscription::Subscription;
use crate::runtime::supervisor::table_owners::TableConflictWatcher;
use crate::runtime::supervisor::watch::{BackgroundTaskResult, KnownRow, SharedWatchList, WatchList, watch};
use crate::runtime::supervisor::watchers::credentials::{ClientCredentials, LoginFailureAction};
use crate::runtime::supervisor::watchers::foreign_key_wait::ForeignKeyWaitTracker;
use crate::runtime::supervisor::watchers::outside_changes::ExternalChangeDetector;
use crate::runtime::supervisor::watchers::rebalance_stalls::RebalanceStallTimer;
use crate::runtime::supervisor::watchers::streaks::Streaks;
use crate::runtime::writer::{
    self, ConfigSource, GiveUpReason, WriterHandle, WriterInstruction, WriterMessage, WriterReport,
    WriterSettings,
};
use crate::util::back_off::back_off;
use crate::util::plural::counted;

/// How long a revoke waits for a COMMIT that was sent.
const REVOKE_MAX: Duration = Duration::from_secs(1);
/// How long closing the client may take.
const CLOSE_MAX: Duration = Duration::from_secs(6);
/// The time that writers get after the drain deadline to cancel the transactions that can still be cancelled.
const WITHDRAW_MAX: Duration = Duration::from_secs(1);
/// The timeout for storing a state or an event, and for reading the stored offsets.
const NOTE_MAX: Duration = Duration::from_secs(10);
const TICK: Duration = Duration::from_millis(250);

/// Runs a sink until it ends. A Kafka client that dies is replaced after a back-off.
pub(crate) async fn supervise<S: Store, K: Sink<S>>(
    settings: SinkConfig,
    share: Option<Arc<MemoryShare>>,
    store: Arc<S>,
    config: ConfigSource<K::Config>,
    live: Arc<LiveSink>,
    mut shutdown: Receiver<bool>,
) -> SinkOutcome {
    emit::begin(&settings.group, &settings.owner);
    let (mut samples, mut checked) =
        match run_startup_checks::<S, K>(&settings, &store, &config, &live, &mut shutdown).await {
            Ok(checked) => checked,
            Err(ended) => return ended,
        };
    live.set_started();

    let mut attempts = 0;
    loop {
        let began = Instant::now();
        let session = Supervisor::<S>::start::<K>(
            &settings,
            share.as_ref(),
            &store,
            &config,
            &live,
            &checked,
            shutdown.clone(),
        );
        let session_end = match session {
            Ok(session) => {
                let after_commit = Arc::clone(&session.after_commit);
                let session_end = session.run().await;
                after_commit.finish().await;
                session_end
            }
            // These settings have created a client before, so the failure is temporary, such as a secret that
            // cannot be read right now.
            Err(failure) if attempts > 0 => {
                live.raise_stall(
                    StallScope::Sink,
                    StallCause::Login,
                    "client",
                    &failure.to_string(),
                    "; trying again",
                );
                SessionEnd::ClientLost
            }
            Err(failure) => return SinkOutcome::Fatal(failure),
        };
        match session_end {
            SessionEnd::Ended(ended @ (SinkOutcome::Reached | SinkOutcome::Short(_))) => {
                shutdown::note_complete(&*store, &checked).await;
                TableConflictWatcher::new(&settings, &store).finish().await;
                if let Some(dedupe) = &settings.dedupe {
                    tokio::select! {
                        () = EventIdExpiry::new(dedupe, &store, &checked).finish() => {}
                        () = shutdown_requested(&mut shutdown) => {}
                    }
                }
                tokio::select! {
                    () = samples.finish() => {}
                    () = shutdown_requested(&mut shutdown) => {}
                }
                return ended;
            }
            SessionEnd::Ended(ended) => return ended,
            SessionEnd::TargetEmptied => {
                match run_startup_checks::<S, K>(&settings, &store, &config, &live, &mut shutdown).await {
                    Ok(again) => (samples, checked) = again,
                    Err(ended) => return ended,
                }
            }
            SessionEnd::TopicRefused => tokio::select! {
                () = prepare_subscription(&settings, &*store, &checked) => {}
                () = shutdown_requested(&mut shutdown) => return SinkOutcome::Stopped,
            },
            SessionEnd::ClientLost => {
                attempts = if began.elapsed() > Duration::from_secs(60) { 1 } else { attempts + 1 };
                tokio::select! {
                    () = tokio::time::sleep(back_off(AGAIN_AFTER, attempts)) => {}
                    () = shutdown_requested(&mut shutdown) => return SinkOutcome::Stopped,
                }
            }
        }
    }
}

/// Returns how the sink ends if it is refused or stopped during the checks.
async fn run_startup_checks<S: Store, K: Sink<S>>(
    settings: &SinkConfig,
    store: &Arc<S>,
    config: &ConfigSource<K::Config>,
    live: &LiveSink,
    shutdown: &mut Receiver<bool>,
) -> Result<(BackgroundSamples, Arc<StartupCheckReport>), SinkOutcome> {
    let checks = async {
        let mut checked =
            check_for::<S, K>(settings, store, config, Some(live)).await.map_err(SinkOutcome::Refused)?;
        prepare_subscription(settings, &**store, &checked).await;
        Ok((std::mem::take(&mut checked.samples), Arc::new(checked)))
    };

    tokio::select! {
        checked = checks => checked,
        () = shutdown_requested(shutdown) => Err(stopped_during_startup(live)),
    }
}

/// Leaves out the refused topics, and ends a static membership that has other topics.
async fn prepare_subscription<S: Store>(settings: &SinkConfig, store: &S, checked: &StartupCheckReport) {
    // A batch job ends at once, and its exit code reports a refused partition.
    if !settings.until_end {
        super::refused_topics::withhold(store, checked).await;
    }
    static_member::drop_outdated_assignment(settings, checked).await;
}

pub(crate) async fn shutdown_requested(shutdown: &mut Receiver<bool>) {
    // A dropped sender is not a request to stop, so the sink runs until it ends by itself.
    if shutdown.wait_for(|stop| *stop).await.is_err() {
        std::future::pending::<()>().await;
    }
}

/// Returns the result of a sink that is stopped while its startup checks are waiting. An unreachable server
/// makes a clean stop. An unresolved table or topic problem makes an error.
pub(crate) fn stopped_during_startup(live: &LiveSink) -> SinkOutcome {
    let stall_table = live.stall_table();
    let refused = [StallCause::Table, StallCause::Topic]
        .iter()
        .any(|cause| stall_table.holds(&StallScope::Sink, *cause));
    if refused {
        return SinkOutcome::Refused(Failure::fatal(
            "stopped while waiting for a table or topic problem to be fixed",
        ));
    }
    SinkOutcome::Stopped
}

/// How the supervisor's session with one Kafka client ended.
enum SessionEnd {
    Ended(SinkOutcome),
    ClientLost,
    /// The sink starts over, which includes the startup checks and what they store.
    TargetEmptied,
    /// The next client must not subscribe to a topic whose offsets are refused.
    TopicRefused,
}

/// The phase of a stop that is in progress.
enum StopPhase {
    /// The transactions in progress may finish until the deadline.
    Draining { until: Instant },
    /// The transactions that have not sent COMMIT are being cancelled.
    Withdrawing { until: Instant },
}

struct SupervisorChannels {
    kafka: UnboundedReceiver<kafka::ConsumerEvent>,
    writers: UnboundedReceiver<(usize, WriterMessage)>,
    claims: UnboundedReceiver<ClaimResult>,
    observations: UnboundedReceiver<BackgroundTaskResult>,
}

/// Supervises a sink for the lifetime of one Kafka client.
struct Supervisor<S: Store> {
    settings: SinkConfig,
    store: Arc<S>,
    live: Arc<LiveSink>,
    shutdown: Receiver<bool>,
    channels: Option<SupervisorChannels>,
    observations: UnboundedSender<BackgroundTaskResult>,
    consumer: ConsumerHandle,
    mirror: Option<kafka::MirroredOffsets>,
    writers: Vec<WriterHandle>,
    claimer: Arc<Claimer<S>>,
    watch_list: SharedWatchList,
    watchers: Vec<tokio::task::AbortHandle>,
    /// The task that fills in missing leader epochs. See [`epochs`].
    completing: Option<tokio::task::AbortHandle>,
    /// The subscribed topics. The list grows when a new topic matches a pattern.
    subscription: Subscription,
    /// Whether the sink has no topic yet, and so has no reason to join the group.
    no_topic_yet: bool,
    /// Whether the session began without some topics, because their offsets were refused.
    has_withheld_topics: bool,
    partitions: PartitionMachine,
    /// The partitions that have committed a transaction since the last tick.
    active: HashSet<TopicPartition>,
    /// The ids of the claimed topics, or `None` if the brokers reported none.
    topic_ids: HashMap<Arc<str>, Option<String>>,
    /// The records that are waiting for the rows that their foreign keys refer to.
    after_commit: Arc<AfterCommitQueue>,
    foreign_key_waits: ForeignKeyWaitTracker,
    outside_changes: ExternalChangeDetector,
    /// The schemas that stopped partitions wait for.
    awaited: HashMap<TopicPartition, crate::clients::schemas::AwaitedSchemas>,
    /// The deadline for answering the pending revoke.
    revoke: Option<Instant>,
    /// The search for a record batch that exceeds the client's size limit.
    search: Option<oversized::OversizedBatchSearch>,
    rebalance_stalls: RebalanceStallTimer,
    progress: stalled_client::ConsumerProgress,
    silent_leaders: Streaks,
    missed_assignments: Streaks,
    joined: bool,
    /// Whether the group has evicted this member and it has not rejoined yet.
    was_evicted: bool,
    stopping: Option<StopPhase>,
    session_end: Option<SessionEnd>,
    /// The fences of the rows that were ours when the sink began to end. The map is empty before that.
    held: HashMap<TopicPartition, Fence>,
    status_logger: StatusLogger,
    began: Instant,
    /// The end offsets that a run with `until_end` has to reach.
    ends: BTreeMap<TopicPartition, i64>,
    /// The matched topics that could not be written at the start. Their ends are not in `ends`.
    left_out: Vec<Arc<str>>,
    /// With `until_end`, the claim under which each partition has stored records or seen the end of its log.
    /// Until then, the log may differ from the one that its stored offset belongs to.
    confirmed: HashMap<TopicPartition, ClaimNumber>,
    obstacles: until_end::Obstacles,
    reading_ends: bool,
    /// The task that is writing stall reasons to the database.
    noting: Option<tokio::task::AbortHandle>,
    dirty: bool,
    credentials: ClientCredentials,
    /// The claims to start, by their number of attempts. The claims from one burst of events share a
    /// transaction.
    claims: BTreeMap<u32, Vec<(TopicPartition, ClaimNumber)>>,
    /// The assignments to send to the consumer once the current burst of events has been handled.
    starts: Vec<kafka::FetchStart>,
    /// The tasks that are storing the state of halted partitions.
    halts: tokio::task::JoinSet<()>,
    unassigns: Vec<TopicPartition>,
}

impl<S: Store> Supervisor<S> {
    async fn run(mut self) -> SessionEnd {
        let Some(mut channels) = self.channels.take() else { return SessionEnd::ClientLost };
        let mut tick = tokio::time::interval(TICK);
        tick.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let mut shutdown = self.shutdown.clone();

        while self.session_end.is_none() {
            let revoke_at = self.revoke;
            let stopping = self.stopping.is_some();
            tokio::select! {
                Some(event) = channels.kafka.recv() => self.on_kafka_event(event),
                Some((writer, message)) = channels.writers.recv() => {
                    self.on_writer_message(writer, message);
                    // Handle the whole burst, so that its consequences are sent and published only once.
                    while let Ok((writer, message)) = channels.writers.try_recv() {
                        self.on_writer_message(writer, message);
                    }
                }
                Some(result) = channels.claims.recv() => self.claim_ended(result),
                Some(seen) = channels.observations.recv() => {
                    // Handle the writers' earlier messages first, because they may explain the observation.
                    while let Ok((writer, message)) = channels.writers.try_recv() {
                        self.on_writer_message(writer, message);
                    }
                    self.on_observation(seen);
                }
                () = sleep_until(revoke_at) => {
                    self.revoke = None;
                    self.step(PartitionEvent::RevokeOverdue);
                }
                () = shutdown_requested(&mut shutdown), if !stopping => self.stop(),
                _ = tick.tick() => self.tick(),
            }

            self.begin_claims();
            self.flush_consumer_commands();
            // Publishing visits every partition, so it waits until a burst of claims and assignments is over.
            if self.session_end.is_some() || (channels.claims.is_empty() && channels.kafka.is_empty()) {
                self.publish_state();
            }
        }

        self.close(channels.kafka).await
    }
}

async fn sleep_until(at: Option<Instant>) {
    match at {
        Some(at) => tokio::time::sleep_until(at.into()).await,
        None => std::future::pending().await,
    }
}

fn shown(offset: Option<i64>) -> String {
    offset.map_or_else(|| "unknown".to_owned(), |offset| offset.to_string())
}
