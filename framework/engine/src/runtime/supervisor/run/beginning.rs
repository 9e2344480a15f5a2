//! Starts a supervisor session: the Kafka client, its writers and the background tasks.

use super::*;
use crate::runtime::supervisor::handover;
use crate::runtime::supervisor::strangers::Strangers;

impl<S: Store> Supervisor<S> {
    /// Starts the Kafka client, the writers and the background tasks.
    ///
    /// # Errors
    /// Fails if the client or a writer cannot be created, for example because a secret cannot be read.
    pub(super) fn start<K: Sink<S>>(
        settings: &SinkConfig,
        store: &Arc<S>,
        config: &ConfigSource<K::Config>,
        live: &Arc<LiveSink>,
        checked: &Arc<Checked>,
        shutdown: Receiver<bool>,
    ) -> Result<Self, Failure> {
        let (events, kafka) = unbounded_channel();
        let (brought_tx, brought) = unbounded_channel();
        let (said_tx, said) = unbounded_channel();
        let (seen_tx, seen) = unbounded_channel();
        let partitions = checked.partitions.values().map(|count| usize::try_from(*count).unwrap_or(0)).sum();
        let subscription = checked.subscription.clone();
        let topics = subscription.topics();
        let no_topic_yet = topics.is_empty();
        let properties = settings.properties().map_err(Failure::fatal)?;
        let credentials = Credentials::new(properties.clone());
        let consumer = settings.consumer(&topics, partitions, &properties);
        let mirror = settings.mirror_offsets.then(kafka::MirroredOffsets::default);
        let (consumer, queues) =
            kafka::start_mirrored(&consumer, settings.writers, events, store.seat(), mirror.clone())
                .map_err(|error| Failure::fatal(error.to_string()))?;
        let writer_settings = WriterSettings {
            batch: settings.batch,
            ahead: settings.payload_share(),
            call_max: settings.call_max(),
            group: Arc::clone(&settings.group),
            policy: settings.on_bad_record,
            bad_records_max: settings.bad_records_max,
            schemas: settings.schemas.clone(),
            inbox: settings.dedupe.as_ref().map(|dedupe| writer::Inbox::new(dedupe, &settings.group)),
            told: Arc::default(),
            tells_ends: settings.until_end,
        };
        let mut writers = Vec::new();
        for (index, queue) in queues.into_iter().enumerate() {
            let (store, config) = (Arc::clone(store), Arc::clone(config));
            writers.push(writer::start::<S, K>(
                index,
                queue,
                store,
                config,
                writer_settings.clone(),
                said_tx.clone(),
            )?);
        }
        live.set_topics(topics.len());
        live.set_buffered(writers.iter().map(|writer| Arc::clone(&writer.buffered)).collect());
        let claimer = Arc::new(Claimer {
            store: Arc::clone(store),
            monitor: checked.monitor.clone(),
            identity: checked.identity.clone(),
            start: settings.start,
            on_expired: settings.on_expired,
            topics: settings.selection()?,
            subscription: subscription.clone(),
            mirror: checked.handover.own.clone(),
            begun: checked.begun.clone(),
            unidentified: checked.unidentified.clone(),
            waiting: Waiting::default(),
            reading: tokio::sync::Mutex::default(),
            ranges: Ranges::new(settings.dead_letter_ranges.clone()),
            current: Current::default(),
            live: Arc::clone(live),
            brought: brought_tx,
            call_max: settings.call_max(),
        });
        let looked = Looked::default();
        let watcher = watch(
            Arc::clone(store),
            checked.monitor.clone(),
            looked.clone(),
            seen_tx.clone(),
            Arc::clone(live),
        );
        let strangers = Strangers {
            store: Arc::clone(store),
            monitor: checked.monitor.clone(),
            group: Arc::clone(&settings.group),
            client: properties.get("client.id").cloned().unwrap_or_else(|| kafka::CLIENT_ID.to_owned()),
            subscription: subscription.clone(),
            looked: looked.clone(),
            seen: seen_tx.clone(),
        };
        let mut watchers =
            vec![tokio::spawn(watcher).abort_handle(), tokio::spawn(strangers.watch()).abort_handle()];
        let completeness = Arc::clone(&checked.completeness).watch(Arc::clone(store), looked.clone());
        watchers.push(tokio::spawn(completeness).abort_handle());
        watchers.push(tokio::spawn(SwapWatcher::new(settings, store).watch()).abort_handle());
        if let Some(dedupe) = &settings.dedupe {
            let expiry = Expiry::new(dedupe, store, checked).watch(looked.clone());
            watchers.push(tokio::spawn(expiry).abort_handle());
        }
        if checked.handover.old.is_some() || checked.handover.own.is_some() {
            let rivals = handover::watch(Arc::clone(checked), Arc::clone(store), seen_tx.clone());
            watchers.push(tokio::spawn(rivals).abort_handle());
        }
        if !claimer.topics.patterns().is_empty() {
            let arrivals = NewTopics::<S, K> {
                settings: settings.clone(),
                topics: claimer.topics.clone(),
                store: Arc::clone(store),
                config: Arc::clone(config),
                checked: Arc::clone(checked),
                live: Arc::clone(live),
                seen: seen_tx.clone(),
            };
            watchers.push(tokio::spawn(arrivals.watch()).abort_handle());
        }
        let mut log_lines = LogLines::new(settings, checked, live);
        if no_topic_yet {
            tracing::info!(
                "{}: no topic matches {} yet; a matching topic that is created later will be read from its \
                 beginning",
                settings.name,
                settings.topics.join(", ")
            );
            log_lines.joined();
        }
        Ok(Self {
            store: Arc::clone(store),
            live: Arc::clone(live),
            shutdown,
            inboxes: Some(Inboxes { kafka, writers: said, claims: brought, observations: seen }),
            observations: seen_tx,
            consumer,
            mirror,
            partitions: Partitions::new(writers.len()),
            writers,
            claimer,
            looked,
            watchers,
            completing: None,
            subscription,
            no_topic_yet,
            active: HashSet::new(),
            topic_ids: HashMap::new(),
            foreign_key_waits: ForeignKeyWaits::new(settings.foreign_key_wait),
            outside_changes: OutsideChanges::default(),
            awaited: HashMap::new(),
            revoke: None,
            search: None,
            rebalance_stalls: RebalanceStalls::default(),
            fetch_stalls: FetchStalls::of(&settings.kafka),
            joined: no_topic_yet,
            given_up: false,
            stopping: None,
            over: None,
            held: HashMap::new(),
            log_lines,
            began: Instant::now(),
            ends: checked.ends.clone(),
            left_out: checked.left_out.keys().cloned().collect(),
            confirmed: HashMap::new(),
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
