//! Starts a supervisor session: the Kafka client, its writers and the background tasks.

use std::collections::BTreeMap;

use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

use super::*;
use crate::runtime::supervisor::claimer::{Claimer, CurrentClaims, DeadLetterRangeCache, LockWaitPermits};
use crate::runtime::supervisor::foreign_members::ForeignMemberWatcher;
use crate::runtime::supervisor::new_topics::NewTopicWatcher;
use crate::runtime::supervisor::preflight::empty_target_check;
use crate::runtime::supervisor::refused_topics::RefusedTopicWatcher;
use crate::runtime::supervisor::watch::{SharedWatchList, watch};
use crate::runtime::supervisor::{handover, lag_ages};
use crate::runtime::writer::{self, WriterHandle, WriterSettings};

/// A supervisor whose threads have started, with what its event loop needs.
pub(super) struct Session<S: Store> {
    supervisor: Supervisor<S>,
    channels: SupervisorChannels,
    after_commit: Arc<AfterCommitQueue>,
}

impl<S: Store> Session<S> {
    /// Starts the Kafka client, the writers and the background tasks.
    ///
    /// # Errors
    /// Fails if the client or a writer cannot be created, for example because a secret cannot be read.
    pub(super) fn start<K: Sink<S>>(
        settings: &SinkConfig,
        share: Option<&Arc<MemoryShare>>,
        store: &Arc<S>,
        config: &ConfigSource<K::Config>,
        live: &Arc<LiveSink>,
        checked: &Arc<StartupCheckReport>,
    ) -> Result<Self, Failure> {
        // The client and the writers start with the smallest share of memory that the sink can get.
        let with_whole_budget = settings;
        let settings = &share.map_or_else(|| settings.clone(), |share| share.smallest(settings));
        let inputs = SessionInputs::<S, K> { settings, store, config, live, checked };

        let (from_consumer, kafka) = unbounded_channel();
        let (from_writers, writers) = unbounded_channel();
        let (from_claimer, claims) = unbounded_channel();
        let (from_tasks, observations) = unbounded_channel();
        let channels = SupervisorChannels { kafka, writers, claims, observations };

        let partitions = checked.partitions.values().map(|count| usize::try_from(*count).unwrap_or(0)).sum();
        let topics = checked.subscription.topics();
        let properties = settings.properties().map_err(Failure::fatal)?;
        let mut consumer_settings = settings.consumer(&topics, partitions, &properties);
        consumer_settings.use_fetch_share_of(&with_whole_budget.consumer(&topics, partitions, &properties));
        let client = ClientWatchers {
            login: Login::new(properties.clone()),
            progress: ConsumerProgress::new(&consumer_settings),
            unread: UnreadPartitions::default(),
            oversized: OversizedBatchSearch::new(
                checked.monitor.clone(),
                Arc::clone(&settings.group),
                from_tasks.clone(),
            ),
        };

        let mirror = settings.mirror_offsets.then(kafka::MirroredOffsets::default);
        let (consumer, queues) = kafka::start_mirrored(
            &consumer_settings,
            settings.writers,
            from_consumer,
            store.seat(),
            mirror.clone(),
        )
        .map_err(|error| Failure::fatal(error.to_string()))?;

        let writer_settings = inputs.writer_settings(share);
        let writers = inputs.start_writers(queues, &writer_settings, &from_writers)?;
        live.set_topics(topics.len());
        live.set_buffered(writers.iter().map(|writer| Arc::clone(&writer.buffered)).collect());

        let claimer = inputs.claimer(from_claimer)?;
        let watch_list = SharedWatchList::default();
        let tasks = inputs.spawn_watchers(&claimer, &properties, &watch_list, &from_tasks);

        let supervisor = Supervisor {
            settings: settings.clone(),
            live: Arc::clone(live),
            status_logger: inputs.status_logger(topics.len()),
            began: Instant::now(),
            partitions: PartitionMachine::new(writers.len()),
            has_unpublished_changes: false,
            threads: Threads::new(consumer, writers),
            background: BackgroundTasks::new(tasks, watch_list),
            membership: Membership::new(settings, live, topics.len(), checked.targets.len()),
            topics: SubscribedTopics::new(claimer.topics.clone(), checked.subscription.clone()),
            ending: Ending::default(),
            until_end: settings.until_end.then(|| UntilEnd::new(&claimer, checked, from_tasks.clone())),
            mirror: mirror.map(|offsets| OffsetMirror::new(store, offsets)),
            row_notes: RowNotes::new(&claimer, from_tasks),
            claims: ClaimQueue::new(claimer),
            client,
            foreign_key_waits: ForeignKeyWaitTracker::new(settings.foreign_key_wait),
            unknown_schemas: UnknownSchemas::default(),
            outside_changes: ExternalChangeDetector::default(),
        };
        Ok(Self { supervisor, channels, after_commit: writer_settings.after_commit })
    }

    /// Runs the event loop until the session ends, and then finishes the work that followed its commits.
    pub(super) async fn run(self, shutdown: Receiver<bool>) -> SessionEnd {
        let session_end = self.supervisor.run(self.channels, shutdown).await;
        self.after_commit.finish().await;
        session_end
    }
}

/// The inputs from which the parts of a session are created.
struct SessionInputs<'s, S: Store, K: Sink<S>> {
    settings: &'s SinkConfig,
    store: &'s Arc<S>,
    config: &'s ConfigSource<K::Config>,
    live: &'s Arc<LiveSink>,
    checked: &'s Arc<StartupCheckReport>,
}

impl<S: Store, K: Sink<S>> SessionInputs<'_, S, K> {
    /// Returns the settings of the writers, with batches that are no larger than the store allows.
    fn writer_settings(&self, share: Option<&Arc<MemoryShare>>) -> WriterSettings {
        let Self { settings, store, .. } = *self;
        let mut batch = settings.batch;
        batch.rows = store.batch_records_max().map_or(batch.rows, |limit| batch.rows.min(limit.max(1)));

        WriterSettings {
            batch,
            batch_interval: settings.options.batch_interval,
            ahead: settings.payload_share(),
            share: share.cloned(),
            call_max: settings.call_max(),
            timeout: settings.timeout,
            group: Arc::clone(&settings.group),
            policy: settings.on_bad_record,
            bad_records_max: settings.bad_records_max,
            schemas: settings.schemas.clone(),
            inbox: settings.dedupe.as_ref().map(|dedupe| writer::DedupeState::new(dedupe, &settings.group)),
            bad_record_log: Arc::default(),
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
            status_logger.joined();
        }

        if topics == 0 && checked.targets.is_empty() {
            tracing::info!(
                "{}: no topic matches {} yet; a matching topic that is created later will be read from its \
                 beginning",
                settings.name,
                settings.topics.join(", ")
            );
        }
        status_logger
    }

    /// Starts one writer for each queue.
    fn start_writers(
        &self,
        queues: Vec<kafka::WriterQueueReader>,
        settings: &WriterSettings,
        to_supervisor: &UnboundedSender<(usize, WriterMessage)>,
    ) -> Result<Vec<WriterHandle>, Failure> {
        let mut writers = Vec::new();
        for (index, queue) in queues.into_iter().enumerate() {
            writers.push(writer::start::<S, K>(
                index,
                queue,
                Arc::clone(self.store),
                Arc::clone(self.config),
                settings.clone(),
                to_supervisor.clone(),
            )?);
        }
        Ok(writers)
    }

    /// Creates the claimer, which sends its results to `claim_results`.
    fn claimer(&self, claim_results: UnboundedSender<ClaimResult>) -> Result<Claimer<S>, Failure> {
        let Self { settings, store, config, live, checked } = *self;
        let subscription = &checked.subscription;

        Ok(Claimer {
            store: Arc::clone(store),
            monitor: checked.monitor.clone(),
            identity: checked.identity.clone(),
            start: settings.start,
            on_expired: settings.on_expired,
            topics: settings.selection()?,
            subscription: subscription.clone(),
            mirror: checked.handover.own.clone(),
            claimed_topics: checked.claimed_topics.clone(),
            empty_target_check: empty_target_check::<S, K>(settings, store, config, subscription),
            topics_without_id: checked.topics_without_id.clone(),
            lock_waits: LockWaitPermits::default(),
            query_turn: tokio::sync::Mutex::default(),
            ranges: DeadLetterRangeCache::new(settings.dead_letter_ranges.clone()),
            current: CurrentClaims::default(),
            live: Arc::clone(live),
            claim_results,
            call_max: settings.call_max(),
        })
    }

    /// Spawns the background tasks that the settings call for.
    fn spawn_watchers(
        &self,
        claimer: &Claimer<S>,
        properties: &BTreeMap<String, String>,
        watch_list: &SharedWatchList,
        to_supervisor: &UnboundedSender<BackgroundTaskResult>,
    ) -> Vec<tokio::task::AbortHandle> {
        let Self { settings, store, config, live, checked } = *self;
        let subscription = &checked.subscription;

        let watcher = watch(
            Arc::clone(store),
            checked.monitor.clone(),
            watch_list.clone(),
            to_supervisor.clone(),
            Arc::clone(live),
        );
        let foreign_members = ForeignMemberWatcher {
            store: Arc::clone(store),
            monitor: checked.monitor.clone(),
            group: Arc::clone(&settings.group),
            live: Arc::clone(live),
            protocol: settings.protocol,
            call_max: settings.call_max(),
            client: properties.get("client.id").cloned().unwrap_or_else(|| kafka::CLIENT_ID.to_owned()),
            subscription: subscription.clone(),
            watch_list: watch_list.clone(),
            to_supervisor: to_supervisor.clone(),
        };
        let mut watchers =
            vec![tokio::spawn(watcher).abort_handle(), tokio::spawn(foreign_members.watch()).abort_handle()];

        let ages = lag_ages::watch(checked.monitor.clone(), Arc::clone(&settings.group), Arc::clone(live));
        watchers.push(tokio::spawn(ages).abort_handle());
        let completeness = Arc::clone(&checked.completeness).watch(Arc::clone(store), watch_list.clone());
        watchers.push(tokio::spawn(completeness).abort_handle());
        watchers.push(tokio::spawn(TableConflictWatcher::new(settings, store).watch()).abort_handle());

        if settings.until_end {
            // A batch job replaces no other process, and its exit code reports a refused partition.
            live.rollout().offsets = Some(Ok(()));
        } else {
            let refused = RefusedTopicWatcher {
                store: Arc::clone(store),
                checked: Arc::clone(checked),
                live: Arc::clone(live),
                to_supervisor: to_supervisor.clone(),
            };
            watchers.push(tokio::spawn(refused.watch()).abort_handle());
        }
        if let Some(dedupe) = &settings.dedupe {
            let expiry = EventIdExpiry::new(dedupe, store, checked).watch(watch_list.clone());
            watchers.push(tokio::spawn(expiry).abort_handle());
        }
        if checked.handover.old.is_some() || checked.handover.own.is_some() {
            let other_programs =
                handover::watch(Arc::clone(checked), Arc::clone(store), to_supervisor.clone());
            watchers.push(tokio::spawn(other_programs).abort_handle());
        }
        if !claimer.topics.patterns().is_empty() {
            let new_topics = NewTopicWatcher::<S, K> {
                settings: settings.clone(),
                topics: claimer.topics.clone(),
                store: Arc::clone(store),
                config: Arc::clone(config),
                checked: Arc::clone(checked),
                live: Arc::clone(live),
                to_supervisor: to_supervisor.clone(),
            };
            watchers.push(tokio::spawn(new_topics.watch()).abort_handle());
        }
        watchers
    }
}
