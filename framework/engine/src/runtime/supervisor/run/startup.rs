//! Starts a supervisor session: the Kafka client, its writers and the background tasks.

use super::*;
use crate::runtime::supervisor::foreign_members::ForeignMemberWatcher;
use crate::runtime::supervisor::preflight::empty_target_check;
use crate::runtime::supervisor::refused_topics::RefusedTopicWatcher;
use crate::runtime::supervisor::{handover, lag_ages};

impl<S: Store> Supervisor<S> {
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
        shutdown: Receiver<bool>,
    ) -> Result<Self, Failure> {
        let with_whole_budget = settings;
        let settings = &share.map_or_else(|| settings.clone(), |share| share.smallest(settings));

        let (events, kafka) = unbounded_channel();
        let (claim_results_tx, claim_results) = unbounded_channel();
        let (writer_messages_tx, writer_messages) = unbounded_channel();
        let (seen_tx, seen) = unbounded_channel();

        let partitions = checked.partitions.values().map(|count| usize::try_from(*count).unwrap_or(0)).sum();
        let subscription = checked.subscription.clone();
        let topics = subscription.topics();
        let no_topic_yet = topics.is_empty();
        let properties = settings.properties().map_err(Failure::fatal)?;
        let credentials = ClientCredentials::new(properties.clone());
        let mut consumer = settings.consumer(&topics, partitions, &properties);
        consumer.use_fetch_share_of(&with_whole_budget.consumer(&topics, partitions, &properties));
        let progress = stalled_client::ConsumerProgress::new(&consumer);
        let mirror = settings.mirror_offsets.then(kafka::MirroredOffsets::default);
        let (consumer, queues) =
            kafka::start_mirrored(&consumer, settings.writers, events, store.seat(), mirror.clone())
                .map_err(|error| Failure::fatal(error.to_string()))?;

        let session =
            SessionInputs::<S, K> { settings, store, config, live, checked, subscription: &subscription };
        let writer_settings = session.writer_settings(share);
        let writers = session.start_writers(queues, &writer_settings, &writer_messages_tx)?;
        live.set_topics(topics.len());
        live.set_buffered(writers.iter().map(|writer| Arc::clone(&writer.buffered)).collect());

        let claimer = Arc::new(session.claimer(claim_results_tx)?);
        let watch_list = SharedWatchList::default();
        let watchers = session.spawn_watchers(&claimer, &properties, &watch_list, &seen_tx);

        let mut status_logger = StatusLogger::new(settings, checked, live);
        if no_topic_yet {
            status_logger.joined();
        }
        if no_topic_yet && checked.targets.is_empty() {
            tracing::info!(
                "{}: no topic matches {} yet; a matching topic that is created later will be read from its \
                 beginning",
                settings.name,
                settings.topics.join(", ")
            );
        }

        Ok(Self {
            store: Arc::clone(store),
            live: Arc::clone(live),
            shutdown,
            channels: Some(SupervisorChannels {
                kafka,
                writers: writer_messages,
                claims: claim_results,
                observations: seen,
            }),
            observations: seen_tx,
            consumer,
            mirror,
            partitions: PartitionMachine::new(writers.len()),
            writers,
            claimer,
            watch_list,
            watchers,
            completing: None,
            subscription,
            no_topic_yet,
            has_withheld_topics: topics.len() < checked.targets.len(),
            active: HashSet::new(),
            topic_ids: HashMap::new(),
            foreign_key_waits: ForeignKeyWaitTracker::new(settings.foreign_key_wait),
            after_commit: writer_settings.after_commit,
            outside_changes: ExternalChangeDetector::default(),
            awaited: HashMap::new(),
            revoke: None,
            search: None,
            rebalance_stalls: RebalanceStallTimer::default(),
            progress,
            silent_leaders: Streaks::default(),
            missed_assignments: Streaks::default(),
            joined: no_topic_yet,
            was_evicted: false,
            stopping: None,
            session_end: None,
            held: HashMap::new(),
            status_logger,
            began: Instant::now(),
            ends: checked.ends.clone(),
            left_out: checked.left_out.keys().cloned().collect(),
            confirmed: HashMap::new(),
            obstacles: until_end::Obstacles::default(),
            reading_ends: false,
            noting: None,
            dirty: false,
            credentials,
            claims: BTreeMap::new(),
            starts: Vec::new(),
            halts: tokio::task::JoinSet::new(),
            unassigns: Vec::new(),
            settings: settings.clone(),
        })
    }
}

/// The inputs from which the parts of a session are created.
struct SessionInputs<'s, S: Store, K: Sink<S>> {
    settings: &'s SinkConfig,
    store: &'s Arc<S>,
    config: &'s ConfigSource<K::Config>,
    live: &'s Arc<LiveSink>,
    checked: &'s Arc<StartupCheckReport>,
    subscription: &'s Subscription,
}

impl<S: Store, K: Sink<S>> SessionInputs<'_, S, K> {
    /// Returns the settings of the writers, with batches that are no larger than the store allows.
    fn writer_settings(&self, share: Option<&Arc<MemoryShare>>) -> WriterSettings {
        let Self { settings, store, .. } = *self;
        let mut batch = settings.batch;
        batch.rows = store.batch_records_max().map_or(batch.rows, |most| batch.rows.min(most.max(1)));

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
        let Self { settings, store, config, live, checked, subscription } = *self;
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
            waiting: LockWaitPermits::default(),
            reading: tokio::sync::Mutex::default(),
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
        let Self { settings, store, config, live, checked, subscription } = *self;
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
            let rivals = handover::watch(Arc::clone(checked), Arc::clone(store), to_supervisor.clone());
            watchers.push(tokio::spawn(rivals).abort_handle());
        }
        if !claimer.topics.patterns().is_empty() {
            let arrivals = NewTopicWatcher::<S, K> {
                settings: settings.clone(),
                topics: claimer.topics.clone(),
                store: Arc::clone(store),
                config: Arc::clone(config),
                checked: Arc::clone(checked),
                live: Arc::clone(live),
                to_supervisor: to_supervisor.clone(),
            };
            watchers.push(tokio::spawn(arrivals.watch()).abort_handle());
        }
        watchers
    }
}
