//! Starts a session: one Kafka client, with its writer threads, background tasks and [`Supervisor`]. A sink
//! starts a new session whenever it has to replace its client.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::watch::Receiver;
use tokio::task::AbortHandle;

use super::background::BackgroundTasks;
use super::claims::ClaimQueue;
use super::ending::{Ending, SessionEnd};
use super::login::Login;
use super::membership::Membership;
use super::mirroring::OffsetMirror;
use super::oversized::OversizedBatchSearch;
use super::row_notes::RowNotes;
use super::stalled_client::ConsumerProgress;
use super::threads::Threads;
use super::topics::SubscribedTopics;
use super::unknown_schemas::UnknownSchemas;
use super::unread_partitions::UnreadPartitions;
use super::until_end::UntilEnd;
use super::{ClientWatchers, Supervisor, SupervisorChannels};
use crate::clients::kafka::{self, ConsumerSettings};
use crate::config::SinkConfig;
use crate::model::custom_sink::AfterCommitQueue;
use crate::model::error::Failure;
use crate::model::store::Store;
use crate::runtime::erased::{ErasedConfig, ErasedStore};
use crate::runtime::memory::MemoryShare;
use crate::runtime::supervisor::claimer::{
    ClaimResult, Claimer, CurrentClaims, DeadLetterRangeCache, LockWaitPermits, PartitionSet,
};
use crate::runtime::supervisor::expiry::EventIdExpiry;
use crate::runtime::supervisor::foreign_members::ForeignMemberWatcher;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::new_topics::NewTopicWatcher;
use crate::runtime::supervisor::preflight::StartupCheckReport;
use crate::runtime::supervisor::refused_topics::RefusedTopicWatcher;
use crate::runtime::supervisor::start_decision::StartGuard;
use crate::runtime::supervisor::state::PartitionMachine;
use crate::runtime::supervisor::status_logger::StatusLogger;
use crate::runtime::supervisor::table_owners::TableConflictWatcher;
use crate::runtime::supervisor::watch::{BackgroundTaskResult, SharedWatchList, poll_topics_and_offsets};
use crate::runtime::supervisor::watchers::foreign_key_wait::ForeignKeyWaitTracker;
use crate::runtime::supervisor::watchers::outside_changes::ExternalChangeDetector;
use crate::runtime::supervisor::{handover, lag_ages};
use crate::runtime::writer::gaps::GapGuard;
use crate::runtime::writer::{self, NewFieldRecorder, WriterHandle, WriterMessage, WriterSettings};
use crate::util::names;

/// A supervisor whose threads have started, with what its event loop needs.
pub(super) struct Session {
    supervisor: Supervisor<ErasedStore>,
    channels: SupervisorChannels,
    /// The work that custom sinks have deferred until after their commits.
    after_commit: Arc<AfterCommitQueue>,
    new_fields: NewFieldRecorder,
}

impl Session {
    /// Starts the Kafka client, the writers and the background tasks.
    ///
    /// # Errors
    /// Fails if the client or a writer cannot be created, for example because a secret cannot be read.
    pub(super) fn start(
        full_settings: &SinkConfig,
        share: Option<&Arc<MemoryShare>>,
        store: &Arc<ErasedStore>,
        target_config: &ErasedConfig,
        live: &Arc<LiveSink>,
        checked: &Arc<StartupCheckReport>,
    ) -> Result<Self, Failure> {
        // Sinks can share a memory budget. The client and the writers then start with the smallest share that
        // this sink can get, whereas `full_settings` has the whole budget.
        let initial_settings =
            &share.map_or_else(|| full_settings.clone(), |share| share.smallest(full_settings));
        let inputs = SessionInputs { settings: initial_settings, store, target_config, live, checked };

        let (kafka_sender, kafka) = unbounded_channel();
        let (writer_sender, writer_messages) = unbounded_channel();
        let (claim_sender, claims) = unbounded_channel();
        let (task_sender, observations) = unbounded_channel();
        let channels = SupervisorChannels { kafka, writers: writer_messages, claims, observations };

        // Start the Kafka client.
        let topics = checked.subscription.topics();
        let properties = initial_settings.properties().map_err(Failure::fatal)?;
        let consumer_settings = inputs.consumer_settings(full_settings, &topics, &properties);
        let client = inputs.client_watchers(&consumer_settings, &properties, &task_sender);
        let mirror = checked.handover.mirrored_group().map(|_| kafka::MirroredOffsets::default());
        let shared_membership = store.seat();
        let (consumer, queues) = kafka::start_with_membership_and_mirror(
            &consumer_settings,
            initial_settings.writers,
            kafka_sender,
            shared_membership,
            mirror.clone(),
        )
        .map_err(|error| Failure::fatal(error.to_string()))?;

        // Start the writers.
        let writer_settings = inputs.writer_settings(share);
        let writers = inputs.start_writers(queues, &writer_settings, &writer_sender)?;
        live.set_topics(topics.len());
        live.set_buffered(writers.iter().map(|writer| Arc::clone(&writer.buffered)).collect());

        // Start the background tasks. The supervisor tells them in `watch_list` which partitions it has.
        let claimer = inputs.claimer(claim_sender)?;
        let watch_list = SharedWatchList::default();
        let mut tasks = inputs.spawn_standard_watchers(&properties, &watch_list, &task_sender);
        tasks.extend(inputs.spawn_optional_watchers(&claimer, &watch_list, &task_sender));

        let supervisor = Supervisor {
            settings: initial_settings.clone(),
            live: Arc::clone(live),
            status_logger: inputs.status_logger(topics.len()),
            began: Instant::now(),
            partitions: PartitionMachine::new(writers.len()),
            has_unpublished_changes: false,
            threads: Threads::new(consumer, writers),
            background: BackgroundTasks::new(tasks, watch_list),
            membership: Membership::new(initial_settings, live, topics.len(), checked.targets.len()),
            topics: SubscribedTopics::new(claimer.topics.clone(), checked.subscription.clone()),
            ending: Ending::default(),
            until_end: initial_settings
                .until_end
                .then(|| UntilEnd::new(&claimer, checked, task_sender.clone())),
            mirror: mirror.map(|offsets| OffsetMirror::new(store, offsets)),
            row_notes: RowNotes::new(&claimer, task_sender),
            claims: ClaimQueue::new(claimer),
            client,
            foreign_key_waits: ForeignKeyWaitTracker::new(initial_settings.foreign_key_wait),
            unknown_schemas: UnknownSchemas::default(),
            outside_changes: ExternalChangeDetector::default(),
        };
        let new_fields = NewFieldRecorder::start(&writer_settings.new_fields, store);
        Ok(Self { supervisor, channels, after_commit: writer_settings.after_commit, new_fields })
    }

    /// Runs the event loop until the session ends, and then finishes the work that followed its commits.
    pub(super) async fn run(self, shutdown: Receiver<bool>) -> SessionEnd {
        let session_end = self.supervisor.run(self.channels, shutdown).await;
        self.after_commit.finish().await;

        // A sink that continues with another client does not wait for these events.
        if matches!(session_end, SessionEnd::Ended(_)) {
            self.new_fields.finish().await;
        }
        session_end
    }
}

/// The inputs from which the parts of a session are created.
struct SessionInputs<'s> {
    settings: &'s SinkConfig,
    store: &'s Arc<ErasedStore>,
    /// Builds the connector's own options.
    target_config: &'s ErasedConfig,
    /// The sink's status, which the metrics and the health checks read.
    live: &'s Arc<LiveSink>,
    checked: &'s Arc<StartupCheckReport>,
}

impl SessionInputs<'_> {
    /// Returns the settings of the Kafka client. The fetch size of a partition is computed from the whole
    /// memory budget in `full_settings`. A smaller size would slow the sink down at times when the sink can
    /// borrow the memory of idle sinks.
    fn consumer_settings(
        &self,
        full_settings: &SinkConfig,
        topics: &[Arc<str>],
        properties: &BTreeMap<String, String>,
    ) -> ConsumerSettings {
        let partitions =
            self.checked.partitions.values().map(|count| usize::try_from(*count).unwrap_or(0)).sum();

        let mut consumer_settings = self.settings.consumer(topics, partitions, properties);
        consumer_settings.use_fetch_share_of(&full_settings.consumer(topics, partitions, properties));
        consumer_settings
    }

    /// Creates the detectors for the problems that a Kafka client does not recover from by itself.
    fn client_watchers(
        &self,
        consumer_settings: &ConsumerSettings,
        properties: &BTreeMap<String, String>,
        to_supervisor: &UnboundedSender<BackgroundTaskResult>,
    ) -> ClientWatchers {
        ClientWatchers {
            login: Login::new(properties.clone()),
            progress: ConsumerProgress::new(consumer_settings),
            unread: UnreadPartitions::default(),
            oversized: OversizedBatchSearch::new(
                self.checked.monitor.clone(),
                Arc::clone(&self.settings.group),
                to_supervisor.clone(),
            ),
        }
    }

    /// Returns the settings of the writers, with batches that are no larger than the store allows.
    fn writer_settings(&self, share: Option<&Arc<MemoryShare>>) -> WriterSettings {
        let Self { settings, store, .. } = *self;
        let mut batch = settings.batch;
        if let Some(limit) = store.batch_records_max() {
            batch.rows = batch.rows.min(limit.max(1));
        }

        WriterSettings {
            gaps: Arc::new(GapGuard::new(self.checked.monitor.clone(), settings.on_expired)),
            batch,
            batch_interval: settings.batch_interval(),
            read_ahead_bytes: settings.payload_share(),
            share: share.cloned(),
            call_max: settings.call_max(),
            timeout: settings.timeout,
            group: Arc::clone(&settings.group),
            policy: settings.on_bad_record,
            accepted_rows: settings.accepted_rows(),
            bad_records_max: settings.bad_records_max,
            schemas: settings.schemas.clone(),
            monitor: self.checked.monitor.clone(),
            inbox: settings.dedupe.as_ref().map(|dedupe| writer::DedupeState::new(dedupe, &settings.group)),
            swaps: Arc::clone(&self.checked.swaps),
            bad_record_log: Arc::default(),
            warning_log: Arc::default(),
            new_fields: Arc::default(),
            retry_waits: Arc::clone(&self.live.retry_waits),
            after_commit: Arc::new(AfterCommitQueue::new(&settings.name, settings.timeout)),
            reports_ends: settings.until_end,
        }
    }

    /// Creates the logger of the sink's state, for a client that subscribes to this many topics.
    fn status_logger(&self, topics: usize) -> StatusLogger {
        let Self { settings, live, checked, .. } = *self;

        let mut status_logger = StatusLogger::new(settings, checked, live);
        if topics == 0 {
            // Without topics, there is no group to wait for.
            status_logger.joined();
        }

        if topics == 0 && checked.targets.is_empty() {
            tracing::info!(
                "{}: no topic matches {} yet; a matching topic that is created later will be read from its \
                 beginning",
                settings.name,
                names::list(&settings.topics)
            );
        }
        status_logger
    }

    /// Starts one writer for each queue. A writer sends its index with each message to the supervisor.
    fn start_writers(
        &self,
        queues: Vec<kafka::WriterQueueReader>,
        settings: &WriterSettings,
        to_supervisor: &UnboundedSender<(usize, WriterMessage)>,
    ) -> Result<Vec<WriterHandle>, Failure> {
        let mut writers = Vec::new();
        for (index, queue) in queues.into_iter().enumerate() {
            writers.push(writer::start(
                index,
                queue,
                Arc::clone(self.store),
                self.target_config.clone(),
                settings.clone(),
                to_supervisor.clone(),
            )?);
        }
        Ok(writers)
    }

    /// Creates the claimer, which sends its results to `claim_results`.
    fn claimer(&self, claim_results: UnboundedSender<ClaimResult>) -> Result<Claimer<ErasedStore>, Failure> {
        let Self { settings, store, target_config, live, checked } = *self;
        let subscription = &checked.subscription;

        Ok(Claimer {
            store: Arc::clone(store),
            monitor: checked.monitor.clone(),
            identity: checked.identity.clone(),
            start: settings.start,
            on_expired: settings.on_expired,
            topics: settings.selection()?,
            subscription: subscription.clone(),
            claimed_topics: checked.claimed_topics.clone(),
            starts: StartGuard::new(settings, store, target_config, &checked.monitor, &checked.handover)?,
            topics_without_id: checked.topics_without_id.clone(),
            lock_waits: LockWaitPermits::default(),
            query_turn: tokio::sync::Mutex::default(),
            ranges: DeadLetterRangeCache::new(settings.dead_letter_ranges.clone()),
            read_from_beginning: PartitionSet::default(),
            current: CurrentClaims::default(),
            live: Arc::clone(live),
            claim_results,
            call_max: settings.call_max(),
        })
    }

    /// Spawns the background tasks that every sink has.
    fn spawn_standard_watchers(
        &self,
        properties: &BTreeMap<String, String>,
        watch_list: &SharedWatchList,
        to_supervisor: &UnboundedSender<BackgroundTaskResult>,
    ) -> Vec<AbortHandle> {
        let Self { settings, store, live, checked, .. } = *self;

        let topics_and_offsets = poll_topics_and_offsets(
            Arc::clone(store),
            checked.monitor.clone(),
            watch_list.clone(),
            to_supervisor.clone(),
            Arc::clone(live),
        );
        // This one looks for members of the consumer group that are not processes of this sink.
        let foreign_members = ForeignMemberWatcher {
            store: Arc::clone(store),
            monitor: checked.monitor.clone(),
            group: Arc::clone(&settings.group),
            mirrored_group: checked.handover.mirrored_group().cloned(),
            live: Arc::clone(live),
            protocol: settings.protocol,
            call_max: settings.call_max(),
            client: properties.get("client.id").cloned().unwrap_or_else(|| kafka::CLIENT_ID.to_owned()),
            subscription: checked.subscription.clone(),
            watch_list: watch_list.clone(),
            to_supervisor: to_supervisor.clone(),
        };

        vec![
            spawn(topics_and_offsets),
            spawn(foreign_members.watch()),
            spawn(lag_ages::watch(checked.monitor.clone(), Arc::clone(&settings.group), Arc::clone(live))),
            spawn(Arc::clone(&checked.completeness).watch(Arc::clone(store), watch_list.clone())),
            spawn(TableConflictWatcher::new(settings, store, &checked.swaps).watch()),
        ]
    }

    /// Spawns the background tasks that only some settings need.
    fn spawn_optional_watchers(
        &self,
        claimer: &Claimer<ErasedStore>,
        watch_list: &SharedWatchList,
        to_supervisor: &UnboundedSender<BackgroundTaskResult>,
    ) -> Vec<AbortHandle> {
        let Self { settings, store, target_config, live, checked } = *self;
        let mut watchers = Vec::new();

        if settings.until_end {
            // During a rolling deployment, `/startedz` waits until the stored offsets are known to belong to
            // this sink. A run with `until_end` replaces no other process, so it skips that check. Its exit
            // code reports a refused partition instead.
            live.rollout().mark_offsets_accepted();
        } else {
            let refused_topics = RefusedTopicWatcher {
                store: Arc::clone(store),
                checked: Arc::clone(checked),
                live: Arc::clone(live),
                to_supervisor: to_supervisor.clone(),
            };
            watchers.push(spawn(refused_topics.watch()));
        }

        if let Some(dedupe) = &settings.dedupe {
            watchers.push(spawn(EventIdExpiry::new(dedupe, store, checked).watch(watch_list.clone())));
        }

        // The program whose offsets the sink has taken over could return.
        if checked.handover.previous_group.is_some() {
            watchers.push(spawn(handover::watch(
                Arc::clone(checked),
                Arc::clone(store),
                to_supervisor.clone(),
            )));
        }

        if !claimer.topics.patterns().is_empty() {
            let new_topics = NewTopicWatcher {
                settings: settings.clone(),
                topics: claimer.topics.clone(),
                store: Arc::clone(store),
                config: target_config.clone(),
                checked: Arc::clone(checked),
                live: Arc::clone(live),
                to_supervisor: to_supervisor.clone(),
            };
            watchers.push(spawn(new_topics.watch()));
        }
        watchers
    }
}

/// Spawns a task, and returns the handle with which the session stops it.
fn spawn(task: impl Future<Output = ()> + Send + 'static) -> AbortHandle {
    tokio::spawn(task).abort_handle()
}
