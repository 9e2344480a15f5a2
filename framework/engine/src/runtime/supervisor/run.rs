//! The supervisor's event loop. It waits for an event, lets the state machine decide, and carries out the
//! effects.
//!
//! The loop must not make decisions about partitions itself, or wait for a broker or a database.
//!
//! A *session* is the lifetime of one Kafka client. [`supervise`] runs the startup checks and then one
//! session after another, each with a new [`Supervisor`]. Each job of the `Supervisor` keeps its state
//! private to its module. The `Supervisor` itself only passes each event to the jobs that need it.

// These modules implement `Supervisor`, and pass events on.
mod client_errors;
mod effects;
mod messages;
mod observations;
mod shutdown;
mod startup;
mod ticks;

// Each of these modules has one job, and sees only what it is given.
mod background;
mod claims;
mod ending;
mod failures;
mod foreign_partitions;
mod login;
mod membership;
mod mirroring;
mod oversized;
mod publishing;
mod rewinds;
mod row_notes;
mod stalled_client;
mod threads;
mod topics;
mod unknown_schemas;
mod unread_partitions;
mod until_end;

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::mpsc::UnboundedReceiver;
use tokio::sync::watch::Receiver;

use self::background::BackgroundTasks;
use self::claims::ClaimQueue;
use self::ending::{Ending, SessionEnd, StopPhase};
use self::login::Login;
use self::membership::Membership;
use self::mirroring::OffsetMirror;
use self::oversized::OversizedBatchSearch;
use self::row_notes::RowNotes;
use self::stalled_client::ConsumerProgress;
use self::startup::Session;
use self::threads::Threads;
use self::topics::SubscribedTopics;
use self::unknown_schemas::UnknownSchemas;
use self::unread_partitions::UnreadPartitions;
use self::until_end::UntilEnd;
use crate::clients::kafka::{self, ClaimNumber};
use crate::config::SinkConfig;
use crate::model::error::{BadRecord, Failure, FailureCause};
use crate::model::record::TopicPartition;
use crate::model::store::{Claimed, Row, Store};
use crate::runtime::erased::{ErasedConfig, ErasedStore};
use crate::runtime::memory::MemoryShare;
use crate::runtime::metrics::emit;
use crate::runtime::supervisor::claimer::{ClaimResult, RETRY_DELAY, TopicSet};
use crate::runtime::supervisor::expiry::EventIdExpiry;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::preflight::{StartupCheckReport, run_checks};
use crate::runtime::supervisor::samples::BackgroundSamples;
use crate::runtime::supervisor::sinks::SinkOutcome;
use crate::runtime::supervisor::stalls::{StallCause, StallScope};
use crate::runtime::supervisor::state::{
    PartitionEffect, PartitionEvent, PartitionHalt, PartitionMachine, StartPosition,
};
use crate::runtime::supervisor::static_member;
use crate::runtime::supervisor::status_logger::StatusLogger;
use crate::runtime::supervisor::table_owners::TableConflictWatcher;
use crate::runtime::supervisor::watch::BackgroundTaskResult;
use crate::runtime::supervisor::watchers::foreign_key_wait::ForeignKeyWaitTracker;
use crate::runtime::supervisor::watchers::outside_changes::ExternalChangeDetector;
use crate::runtime::writer::{GiveUpReason, WriterInstruction, WriterMessage, WriterReport};
use crate::util::back_off::back_off;

/// The interval of the supervisor's periodic work.
const TICK: Duration = Duration::from_millis(250);
/// The back-off starts anew after a Kafka client that has lasted this long.
const STABLE_AFTER: Duration = Duration::from_secs(60);

/// Runs a sink until it ends. A Kafka client that dies is replaced after a back-off.
///
/// `target_config` builds the connector's own options, and `settings` has all other options of the sink.
/// `memory_share` is set if the sink shares a memory budget with others. `live` receives the sink's status.
pub(crate) async fn supervise(
    settings: SinkConfig,
    memory_share: Option<Arc<MemoryShare>>,
    store: Arc<ErasedStore>,
    target_config: ErasedConfig,
    live: Arc<LiveSink>,
    mut shutdown: Receiver<bool>,
) -> SinkOutcome {
    emit::begin(&settings.group, &settings.owner);
    let claimed = TopicSet::default();
    let (mut samples, mut checked) =
        match run_startup_checks(&settings, &store, &target_config, &live, &claimed, &mut shutdown).await {
            Ok(passed) => passed,
            Err(outcome) => return outcome,
        };
    live.set_started();

    let mut has_had_client = false;
    let mut lost_clients = 0;
    loop {
        let began = Instant::now();
        let started =
            Session::start(&settings, memory_share.as_ref(), &store, &target_config, &live, &checked);
        let session_end = match started {
            Ok(session) => session.run(shutdown.clone()).await,
            // These settings have created a client before, so the failure is temporary, such as a secret
            // that cannot be read right now.
            Err(failure) if has_had_client => {
                report_client_failure(&live, &failure);
                SessionEnd::ClientLost
            }
            Err(failure) => return SinkOutcome::Fatal(failure),
        };
        has_had_client = true;

        match session_end {
            // A run with `until_end` is over, whether it has reached all end offsets or fallen short of some.
            SessionEnd::Ended(outcome @ (SinkOutcome::Reached | SinkOutcome::Short(_))) => {
                finish_until_end_run(&settings, &store, &checked, samples, &mut shutdown).await;
                return outcome;
            }
            SessionEnd::Ended(outcome) => return outcome,
            SessionEnd::TargetEmptied => {
                // The target has lost its data and its offsets, so the sink starts over.
                let claimed = checked.claimed_topics.clone();
                let checks =
                    run_startup_checks(&settings, &store, &target_config, &live, &claimed, &mut shutdown);
                match checks.await {
                    Ok(passed) => (samples, checked) = passed,
                    Err(outcome) => return outcome,
                }
            }
            // A topic's stored offsets belong to another sink or topic, so the next client must leave it out.
            SessionEnd::TopicRefused => tokio::select! {
                () = prepare_subscription(&settings, &*store, &checked) => {}
                () = shutdown_requested(&mut shutdown) => return SinkOutcome::Stopped,
            },
            SessionEnd::ClientLost => {
                lost_clients = if began.elapsed() > STABLE_AFTER { 1 } else { lost_clients + 1 };
                tokio::select! {
                    () = tokio::time::sleep(back_off(RETRY_DELAY, lost_clients)) => {}
                    () = shutdown_requested(&mut shutdown) => return SinkOutcome::Stopped,
                }
            }
        }
    }
}

/// Shows in the status and the log that a new Kafka client could not be created.
fn report_client_failure(live: &LiveSink, failure: &Failure) {
    let stall_kind = "client";
    let log_suffix = "; trying again";
    live.raise_stall(StallScope::Sink, StallCause::Login, stall_kind, &failure.to_string(), log_suffix);
}

/// Completes the periodic tasks after a run with `until_end`, which may have ended before their first round.
async fn finish_until_end_run<S: Store>(
    settings: &SinkConfig,
    store: &Arc<S>,
    checked: &Arc<StartupCheckReport>,
    mut samples: BackgroundSamples,
    shutdown: &mut Receiver<bool>,
) {
    self::shutdown::note_complete(&**store, checked).await;
    TableConflictWatcher::new(settings, store, &checked.swaps).finish().await;

    if let Some(dedupe) = &settings.dedupe {
        tokio::select! {
            () = EventIdExpiry::new(dedupe, store, checked).finish() => {}
            () = shutdown_requested(shutdown) => {}
        }
    }

    tokio::select! {
        () = samples.finish() => {}
        () = shutdown_requested(shutdown) => {}
    }
}

/// Runs the startup checks. Returns the tasks that go on sampling records, and the report of the checks.
///
/// # Errors
/// Returns the sink's outcome if it is refused or stopped during the checks.
async fn run_startup_checks(
    settings: &SinkConfig,
    store: &Arc<ErasedStore>,
    target_config: &ErasedConfig,
    live: &LiveSink,
    claimed_before: &TopicSet,
    shutdown: &mut Receiver<bool>,
) -> Result<(BackgroundSamples, Arc<StartupCheckReport>), SinkOutcome> {
    let checks = async {
        let mut checked = run_checks(settings, store, target_config, Some(live), claimed_before)
            .await
            .map_err(SinkOutcome::Refused)?;
        prepare_subscription(settings, &**store, &checked).await;
        Ok((std::mem::take(&mut checked.samples), Arc::new(checked)))
    };

    tokio::select! {
        checked = checks => checked,
        () = shutdown_requested(shutdown) => Err(stopped_during_startup(live)),
    }
}

/// Leaves out the topics whose stored offsets are refused, and removes a static member whose subscription is
/// outdated.
async fn prepare_subscription<S: Store>(settings: &SinkConfig, store: &S, checked: &StartupCheckReport) {
    // A run with `until_end` keeps such topics, so that its exit code reports their refused partitions.
    if !settings.until_end {
        super::refused_topics::withhold(store, checked).await;
    }
    static_member::drop_outdated_assignment(settings, checked).await;
}

/// Waits until the sink is asked to stop.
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
    let is_refused = [StallCause::Table, StallCause::Topic]
        .iter()
        .any(|cause| stall_table.holds(&StallScope::Sink, *cause));
    if is_refused {
        return SinkOutcome::Refused(Failure::fatal(
            "stopped while waiting for a table or topic problem to be fixed",
        ));
    }
    SinkOutcome::Stopped
}

/// The channels on which the event loop receives its events.
struct SupervisorChannels {
    kafka: UnboundedReceiver<kafka::ConsumerEvent>,
    /// Each message comes with the index of its writer.
    writers: UnboundedReceiver<(usize, WriterMessage)>,
    claims: UnboundedReceiver<ClaimResult>,
    /// What the background tasks have found.
    observations: UnboundedReceiver<BackgroundTaskResult>,
}

/// Supervises a sink for one session, which is the lifetime of one Kafka client.
struct Supervisor<S: Store> {
    settings: SinkConfig,
    began: Instant,
    /// The state machine, which makes all decisions about partitions.
    partitions: PartitionMachine,

    // These jobs carry out its decisions.
    threads: Threads,
    claims: ClaimQueue<S>,
    membership: Membership,
    ending: Ending,

    // These jobs watch for changes and problems.
    background: BackgroundTasks,
    topics: SubscribedTopics,
    client: ClientWatchers,
    outside_changes: ExternalChangeDetector,
    foreign_key_waits: ForeignKeyWaitTracker,
    unknown_schemas: UnknownSchemas,
    until_end: Option<UntilEnd<S>>,

    // These report the state: to the metrics and health checks, the log, the database and the consumer group.
    live: Arc<LiveSink>,
    has_unpublished_changes: bool,
    status_logger: StatusLogger,
    row_notes: RowNotes<S>,
    mirror: Option<OffsetMirror<S>>,
}

/// The detectors for the problems that a Kafka client does not recover from by itself.
struct ClientWatchers {
    login: Login,
    progress: ConsumerProgress,
    unread: UnreadPartitions,
    oversized: OversizedBatchSearch,
}

impl<S: Store> Supervisor<S> {
    /// Handles events until the session ends, and then closes the client and the writers.
    async fn run(mut self, mut channels: SupervisorChannels, mut shutdown: Receiver<bool>) -> SessionEnd {
        let mut tick = tokio::time::interval(TICK);
        tick.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);

        while self.ending.session_end().is_none() {
            let revoke_deadline = self.membership.revoke_deadline();
            let is_stopping = self.ending.is_stopping();

            tokio::select! {
                Some(event) = channels.kafka.recv() => self.on_kafka_event(event),
                Some((writer, message)) = channels.writers.recv() => {
                    self.on_writer_message(writer, message);
                    // Handle the whole burst, so that its consequences are sent and published only once.
                    self.drain_writer_messages(&mut channels);
                }
                Some(result) = channels.claims.recv() => self.on_claim_result(result),
                Some(observation) = channels.observations.recv() => {
                    // Handle the writers' earlier messages first, because they may explain the observation.
                    self.drain_writer_messages(&mut channels);
                    self.on_observation(observation);
                }
                () = sleep_until(revoke_deadline) => {
                    self.membership.clear_revoke_deadline();
                    self.step(PartitionEvent::RevokeOverdue);
                }
                () = shutdown_requested(&mut shutdown), if !is_stopping => self.stop(),
                _ = tick.tick() => self.tick(),
            }

            // Send the claims and the commands that the event has caused.
            self.claims.start_pending();
            self.threads.flush();

            // Publishing visits every partition, so it waits until a burst of claims and assignments is over.
            let is_burst_over = channels.claims.is_empty() && channels.kafka.is_empty();
            if is_burst_over || self.ending.session_end().is_some() {
                self.publish_state();
            }
        }

        self.close(&mut channels.kafka).await
    }

    /// Handles the messages that the writers have sent so far, without waiting for more.
    fn drain_writer_messages(&mut self, channels: &mut SupervisorChannels) {
        while let Ok((writer, message)) = channels.writers.try_recv() {
            self.on_writer_message(writer, message);
        }
    }
}

/// Sleeps until this time, or forever if there is none.
async fn sleep_until(at: Option<Instant>) {
    match at {
        Some(at) => tokio::time::sleep_until(at.into()).await,
        None => std::future::pending().await,
    }
}
