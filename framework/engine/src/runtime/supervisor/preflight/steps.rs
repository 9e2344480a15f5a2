//! The steps of the startup checks, in the order in which [`run_checks`](super::run_checks) takes them.

use super::brokers::{ExistingTopics, ends, existing_topics, refuse_unsupported};
use super::expired_history::expired_history;
use super::filled_targets::claimed_from_the_past;
use super::hazards::find_refused_topics;
use super::matches::WritableTopics;
use super::other_groups::refuse_other_groups;
use super::registration::{TopicRegistrar, register_missing_topics, report_missing_topics};
use super::*;
use crate::clients::kafka::TransactionContents;
use crate::model::sink::ConnectorFacts;
use crate::model::topics::Topics;
use crate::runtime::supervisor::handover::TakeoverOffsets;
use crate::runtime::supervisor::start_decision::Decision;
use crate::runtime::supervisor::starts;
use crate::runtime::supervisor::startup_line::{DeliveryGuarantee, TopicIdSupport};
use crate::runtime::supervisor::table_owners::{refuse_conflicts, refuse_shared_patterns};

/// What the brokers report about themselves and the sink's topics.
pub(super) struct ClusterFacts {
    pub(super) id: String,
    /// The topics that the configuration names.
    pub(super) named: ExistingTopics,
    /// The topics that only a pattern matches, whether or not they can be written.
    pub(super) candidates: Vec<MatchedTopic>,
}

/// The inputs that the steps share.
pub(super) struct StartupChecks<'c> {
    pub(super) settings: &'c SinkConfig,
    pub(super) store: &'c Arc<ErasedStore>,
    pub(super) connector: ConnectorFacts,
    pub(super) monitor: &'c Monitor,
    /// The topic names and patterns in the configuration.
    pub(super) selection: &'c Topics,
    /// The status of the sink, or `None` in a dry run.
    pub(super) live: Option<&'c LiveSink>,
    pub(super) retry: StartupRetry<'c>,
}

impl StartupChecks<'_> {
    pub(super) fn is_real_start(&self) -> bool {
        self.live.is_some()
    }

    /// Asks the brokers what they support and which topics they have.
    pub(super) async fn examine_cluster(&self) -> Result<ClusterFacts, Failure> {
        let Self { settings, monitor, selection, retry, .. } = *self;

        let id = self.check_brokers().await?;
        let named = retry.kafka(|| existing_topics(monitor, settings, selection.names())).await?;
        let candidates =
            retry.kafka(|| async { monitor.matching(selection).await.map_err(starts::from_kafka) }).await?;

        // Without a named topic, no request has used an advertised address yet.
        if let ([], [(topic, _), ..]) = (selection.names(), candidates.as_slice()) {
            retry.kafka(|| describe_topics(monitor, settings, std::slice::from_ref(topic))).await?;
        }
        Ok(ClusterFacts { id, named, candidates })
    }

    /// Checks that the brokers answer and support what the sink needs, and returns the cluster id.
    async fn check_brokers(&self) -> Result<String, Failure> {
        let Self { settings, store, monitor, live, retry, .. } = *self;
        let cluster_id = retry.kafka(|| cluster_id(monitor, settings)).await?;

        let transactions = match (store.seat(), live) {
            (Some(_), _) => Some(TransactionContents::RecordsAndOffsets),
            (None, Some(live)) if live.is_of_relay() => Some(TransactionContents::Records),
            (None, _) => None,
        };
        retry.kafka(|| refuse_unsupported(monitor, settings, transactions)).await?;
        Ok(cluster_id)
    }

    /// Opens the sink for the named topics, and for the matched topics that can be written.
    pub(super) async fn open_writable(
        &self,
        matches: &PatternMatches<'_>,
        listed: &[MatchedTopic],
    ) -> Result<WritableTopics, Failure> {
        let Self { monitor, retry, .. } = *self;
        let mut is_retry = false;
        let open = || {
            let is_retry = std::mem::replace(&mut is_retry, true);
            async move {
                // The topic that could not be written may have been deleted since, and others may have been
                // created.
                let relisted = if is_retry { monitor.matching(matches.topics).await.ok() } else { None };
                matches.open(relisted.as_deref().unwrap_or(listed)).await
            }
        };
        retry.database(open).await
    }

    /// Checks the internal tables, including that of the event ids, and returns the name of the offsets
    /// table.
    pub(super) async fn check_internal_tables(
        &self,
        seen_ids: Option<&dyn SeenIds<ErasedHandle>>,
    ) -> Result<String, Failure> {
        let Self { store, retry, .. } = *self;
        let offsets_table =
            retry.database(|| async { store.verify().await.map_err(retry_own_table_error) }).await?;

        if let Some(seen_ids) = seen_ids {
            let check = || async {
                match seen_ids.problem().await? {
                    Some(problem) => Err(Failure::new(Class::SickObject, problem)),
                    None => Ok(()),
                }
            };
            retry.database(check).await?;
        }
        Ok(offsets_table)
    }

    /// Leaves out the matched topics whose records may be in their tables already or would spoil them, and
    /// reports the topics that are left out or missing.
    pub(super) async fn select_topics(
        &self,
        matches: &PatternMatches<'_>,
        mut writable: WritableTopics,
        cluster: &ClusterFacts,
    ) -> Result<(OpenedTargets, SelectedTopics), Failure> {
        let Self { settings, store, monitor, live, retry, .. } = *self;
        let ExistingTopics { partitions: named, missing, .. } = &cluster.named;

        self.leave_out_copies(&mut writable, named, &cluster.id).await?;
        let moves = MoveCheck { settings, store, monitor, cluster_id: &cluster.id };
        let filled = retry.database(|| matches.with_filled_tables(&writable, named, &moves)).await?;
        writable.leave_out(filled);
        let refused =
            retry.database(|| find_refused_topics(settings, store, self.selection, &writable.opened)).await?;
        writable.leave_out(refused);

        if let Some(live) = live {
            retry.database(|| matches.report(&writable.left_out, live)).await?;
        }
        retry
            .database(|| report_missing_topics(settings, store, monitor, &cluster.id, missing, live))
            .await?;

        let WritableTopics { opened, matching: mut matched, left_out } = writable;
        let partitions_with_left_out = named.clone().into_iter().chain(matched.iter().cloned()).collect();
        matched.retain(|(topic, _)| !left_out.contains_key(topic));
        let partitions = named.clone().into_iter().chain(matched.iter().cloned()).collect();
        Ok((opened, SelectedTopics { partitions, matched, left_out, partitions_with_left_out }))
    }

    /// Leaves out the matched topics that may be copies from another cluster. Refuses the start if the
    /// configuration names such a topic, or if no topic would be left.
    async fn leave_out_copies(
        &self,
        writable: &mut WritableTopics,
        named: &BTreeMap<Arc<str>, i32>,
        cluster_id: &str,
    ) -> Result<(), Failure> {
        let Self { settings, store, monitor, selection, retry, .. } = *self;
        let check = CopyCheck { sink: &settings.name, store: &**store, monitor, cluster_id };
        let tables = &writable.opened.topic_targets;
        let mut partitions = named.clone();
        partitions.extend(writable.matching.iter().cloned());
        let copies = retry.database(|| check.possible_copies(tables, &partitions)).await?;

        for (topic, reason) in &copies {
            if selection.is_named(topic) || copies.len() == tables.len() {
                return Err(Failure::fatal(format!("sinks.{}: {reason}", settings.name)));
            }
        }
        writable.leave_out(copies.into_iter().map(|(topic, reason)| (topic, reason.into())).collect());
        Ok(())
    }

    /// Takes possession of the store in a real start, checks that the event ids are still read from the same
    /// fields, and returns the identity that the offset rows will have.
    pub(super) async fn take_possession_and_identify(&self, cluster_id: &str) -> Result<Identity, Failure> {
        let Self { settings, store, retry, .. } = *self;
        let is_real_start = self.is_real_start();

        if is_real_start {
            retry.database(|| store.take_possession()).await?;
        }
        if let Some(dedupe) = &settings.dedupe {
            retry
                .database(|| inbox::require_same_paths(&**store, &settings.name, dedupe, is_real_start))
                .await?;
        }

        Ok(Identity {
            group: Arc::clone(&settings.group),
            sink: Arc::clone(&settings.name),
            cluster_id: cluster_id.into(),
            owner: Arc::clone(&settings.owner),
        })
    }

    /// Logs the delivery guarantee of a starting sink that has targets and does not belong to a relay.
    pub(super) fn log_guarantee(&self, tables: &[(Arc<str>, String)], offsets: &str, ids: TopicIdSupport) {
        let Self { settings, live, .. } = *self;
        if live.is_some_and(|live| !live.is_of_relay()) && !tables.is_empty() {
            let names: Vec<&str> = tables.iter().map(|(_, table)| table.as_str()).collect();
            let guarantee = DeliveryGuarantee {
                sink: &settings.name,
                group: &settings.group,
                offsets,
                targets: &names,
                policy: settings.on_bad_record,
                ids,
            };
            tracing::info!("{}", guarantee.summary());
            if let Some(dedupe) = &settings.dedupe {
                tracing::info!("{}: {dedupe}", settings.name);
            }
        }
    }

    /// Finds the tables that the group in `start` has filled, and refuses those that cannot be taken over.
    pub(super) async fn find_inherited_tables(
        &self,
        opened: &OpenedTargets,
        partitions: &BTreeMap<Arc<str>, i32>,
        takeover: &TakeoverOffsets,
    ) -> Result<InheritedTables, Failure> {
        let find =
            || InheritedTables::find(self.store, opened.sink.as_deref(), partitions, &takeover.resumed);
        let inherited = self.retry.database(find).await?;

        inherited.require(&self.settings.name)?;
        Ok(inherited)
    }

    /// Refuses targets that already hold the records, or that another group or sink fills. The first start of
    /// the topics in `without_offsets` has already been decided.
    pub(super) async fn refuse_duplicates(
        &self,
        opened: &OpenedTargets,
        partitions: &BTreeMap<Arc<str>, i32>,
        takeover: &TakeoverOffsets,
        without_offsets: &BTreeSet<Arc<str>>,
    ) -> Result<(), Failure> {
        let Self { settings, store, monitor, selection, retry, .. } = *self;
        let OpenedTargets { sink, topic_targets: tables } = opened;
        let is_real_start = self.is_real_start();

        let refuse_filled = || async {
            let mut read_from_past = claimed_from_the_past(settings, store, selection, tables).await?;
            read_from_past
                .retain(|topic| !takeover.fills_table_of(topic, tables) && !without_offsets.contains(topic));

            refuse_filled_targets(settings, store, sink.as_deref(), partitions, tables, &read_from_past)
                .await?;
            refuse_other_groups(settings, store, monitor, opened, &read_from_past, is_real_start).await
        };
        retry.database(refuse_filled).await?;

        if let Some(sink) = sink.as_deref() {
            retry
                .database(|| refuse_shared_patterns(settings, store, monitor, sink.facts(), partitions))
                .await?;

            let refuse = || refuse_conflicts(settings, store, monitor, sink, tables, is_real_start);
            retry.database(refuse).await?;
        }
        Ok(())
    }

    /// Refuses a new topic that another group has written to the same table, and returns a warning for each
    /// one where that is uncertain.
    pub(super) async fn refuse_moved_topics(
        &self,
        opened: &OpenedTargets,
        partitions: &BTreeMap<Arc<str>, i32>,
        takeover: &TakeoverOffsets,
        without_offsets: &BTreeSet<Arc<str>>,
        identity: &Identity,
    ) -> Result<BTreeMap<Arc<str>, String>, Failure> {
        let Self { settings, store, monitor, retry, .. } = *self;
        let moves = MoveCheck { settings, store, monitor, cluster_id: &identity.cluster_id };

        let mut topics = BTreeSet::from_iter(partitions.keys().cloned());
        topics.retain(|topic| !takeover.resumed.contains(topic) && !without_offsets.contains(topic));
        retry.database(|| moves.find(opened.sink.as_deref(), &topics)).await?.refuse()
    }

    /// In a real start, logs the warnings about the tables, and examines a sample of the records.
    pub(super) async fn examine_tables(
        &self,
        sink: Option<&Arc<dyn OpenSink>>,
        tables: &[(Arc<str>, String)],
        partitions: &BTreeMap<Arc<str>, i32>,
    ) -> Result<samples::BackgroundSamples, Failure> {
        match sink {
            Some(sink) if self.is_real_start() => {
                warn_about_tables(Some(&**sink), tables);
                samples::look(self.settings, self.store, self.monitor, sink, partitions).await
            }
            _ => Ok(samples::BackgroundSamples::default()),
        }
    }

    /// Returns a warning for each new topic that has lost records which another consumer group has written.
    pub(super) async fn find_expired_history(
        &self,
        partitions: &BTreeMap<Arc<str>, i32>,
    ) -> Result<BTreeMap<Arc<str>, String>, Failure> {
        let Self { settings, store, monitor, retry, .. } = *self;
        let warnings = retry.database(|| expired_history(settings, &**store, monitor, partitions)).await?;

        if self.is_real_start() {
            warnings.iter().for_each(|(topic, warning)| tracing::warn!("topic {topic}: {warning}"));
        }
        Ok(warnings)
    }

    /// Stores the tables and the offsets that the sink inherits from the group in `start`.
    pub(super) async fn store_takeover(
        &self,
        inherited: &InheritedTables,
        handover: &HandoverGuard,
        identity: &Identity,
        targets: &BTreeMap<Arc<str>, Arc<str>>,
        claimed_topics: &TopicSet,
    ) -> Result<(), Failure> {
        let Self { settings, store, retry, .. } = *self;
        retry.database(|| async { inherited.note(store).await.map_err(retry_own_table_error) }).await?;

        let Some(old) = &handover.previous_group else { return Ok(()) };
        let taken = retry.kafka(|| old.take(settings, &**store, identity, targets)).await?;
        // Remember these topics, so that they do not restart from the beginning if their rows are lost before
        // the first claim.
        for topic in taken {
            claimed_topics.insert(&topic);
        }
        Ok(())
    }

    /// Registers the named topics that do not exist yet, the topics that start over, and those that match a new
    /// pattern. With `start = "none"`, only an operator gives a topic its first position.
    pub(super) async fn register_topics(
        &self,
        identity: &Identity,
        targets: &BTreeMap<Arc<str>, Arc<str>>,
        unknown: &[Arc<str>],
        matched: &[MatchedTopic],
        topic_starts: &TopicStarts,
    ) -> Result<(), Failure> {
        let Self { settings, store, monitor, retry, .. } = *self;
        if settings.requires_offsets {
            return Ok(());
        }

        retry.database(|| register_missing_topics(settings, store, identity, unknown, targets)).await?;

        // A claim does not register a topic that starts over.
        let registrar = TopicRegistrar { settings, store, monitor, identity, targets };
        for (topic, start) in topic_starts {
            let Decision::StartOver(policy) = start.decision else { continue };
            tracing::warn!(
                "topic {topic}: the sink has read it before, but no offsets are stored. Starting over from \
                 {policy}, because its targets are empty. Records that Kafka has deleted cannot be written \
                 again"
            );
            retry.database(|| registrar.topics(std::slice::from_ref(topic), policy)).await?;
        }
        retry.database(|| registrar.matches(self.selection, matched)).await
    }

    /// Returns the offsets that a run with `until_end` has to reach, and no offsets for any other run.
    pub(super) async fn read_ends(
        &self,
        completeness: &CompletenessTracker,
        partitions: &BTreeMap<Arc<str>, i32>,
    ) -> Result<BTreeMap<TopicPartition, i64>, Failure> {
        let Self { settings, monitor, retry, .. } = *self;
        if !settings.until_end {
            return Ok(BTreeMap::new());
        }

        let existing: Vec<Arc<str>> = partitions.keys().cloned().collect();
        retry.kafka(|| completeness.begin(&existing)).await?;
        retry.kafka(|| ends(monitor, partitions)).await
    }
}
