//! The checks before a sink consumes anything: the brokers and the database answer, the topics exist, and the
//! sink opens.
//!
//! A problem that only a change of the configuration can fix stops the start. An unreachable server or a
//! problem in the database is waited for, with one log line when the wait begins and one when it ends. A run
//! with `until_end` does not wait for a table to be fixed.

mod brokers;
mod connector;
mod copied_topics;
mod emptied;
mod expired_history;
mod filled_targets;
mod matches;
mod other_groups;
mod registration;
mod table_facts;
mod takeover;

use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::sync::Arc;

pub(crate) use self::brokers::cluster_id;
use self::brokers::{ExistingTopics, ends, existing_topics, refuse_unsupported};
use self::connector::check_connector;
pub(crate) use self::connector::refuse_other_connector;
use self::copied_topics::CopyCheck;
pub(crate) use self::emptied::{EmptyTargetCheck, empty_target_check};
use self::expired_history::expired_history;
use self::filled_targets::{claimed_from_the_past, refuse_filled_targets};
use self::matches::{PatternMatches, WritableTopics};
use self::other_groups::refuse_other_groups;
use self::registration::{PatternRegistrar, register_missing_topics, report_missing_topics};
use self::table_facts::record_table_facts;
use self::takeover::InheritedTables;
use crate::clients::kafka::{Monitor, TransactionContents};
use crate::config::{KafkaSection, SinkConfig, SinkSection};
use crate::model::error::{Class, Failure};
use crate::model::inbox;
use crate::model::record::TopicPartition;
use crate::model::settings::SinkSettings;
use crate::model::sink::Sink;
use crate::model::store::{Identity, Store};
use crate::model::tables::TableWarning;
use crate::model::topics::Topics;
use crate::runtime::erased::{ErasedConnector, ErasedSink};
use crate::runtime::supervisor::claimer::TopicSet;
use crate::runtime::supervisor::completeness::CompletenessTracker;
use crate::runtime::supervisor::handover::{HandoverGuard, TakeoverOffsets, note_mirrored, was_mirrored};
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::startup_line::{DeliveryGuarantee, TopicIdSupport};
use crate::runtime::supervisor::startup_retry::{AwaitedService, StartupRetry};
use crate::runtime::supervisor::subscription::Subscription;
use crate::runtime::supervisor::table_owners::refuse_conflicts;
use crate::runtime::supervisor::{samples, starts};
use crate::runtime::writer::{ConfigSource, open_on};

/// The results of a sink's startup checks.
pub struct StartupCheckReport {
    /// The Kafka client for metadata requests, which does not join the consumer group.
    #[doc(hidden)]
    pub monitor: Monitor,
    /// The identity that the sink's offset rows will have.
    pub identity: Identity,
    /// The target of each topic, including the topics that currently match a pattern.
    pub targets: BTreeMap<Arc<str>, Arc<str>>,
    /// The partition count of each topic that exists.
    pub partitions: BTreeMap<Arc<str>, i32>,
    /// The last stable offsets at the start. They are read only with `until_end`.
    pub ends: BTreeMap<TopicPartition, i64>,
    /// A message about the offsets that are taken over from the group in `start`.
    #[doc(hidden)]
    pub start: Option<String>,
    /// A message that says whether the mirrored offsets match the stored ones.
    #[doc(hidden)]
    pub mirror: Option<Result<String, String>>,
    /// The topics that only a pattern matches and that cannot be written now, each with the reason. They are
    /// not in `targets` or `partitions`, and a running sink reads them once they can be written.
    #[doc(hidden)]
    pub left_out: BTreeMap<Arc<str>, String>,
    /// A warning for each new topic that has lost records which another consumer group has written.
    #[doc(hidden)]
    pub expired_history: BTreeMap<Arc<str>, String>,
    pub(crate) handover: HandoverGuard,
    pub(crate) claimed_topics: TopicSet,
    pub(crate) topics_without_id: TopicSet,
    pub(crate) subscription: Subscription,
    pub(crate) completeness: Arc<CompletenessTracker>,
    pub(crate) samples: samples::BackgroundSamples,
}

/// Runs a sink's startup checks, in the order in which an operator can fix the problems. If `wait` is set,
/// unreachable servers are waited for.
///
/// # Errors
/// Returns the first problem that an operator must fix. Without `wait`, an unreachable server is an error
/// too.
pub async fn check<S: Store, K: Sink<S>>(
    settings: &SinkSettings,
    store: &Arc<S>,
    config: &ConfigSource<K::Config>,
    wait: bool,
) -> Result<StartupCheckReport, Failure> {
    let live = wait.then(|| LiveSink::new(Arc::clone(&settings.name), Arc::clone(&settings.group)));
    let connector = ErasedConnector::new::<S, K>(Arc::clone(store), Arc::clone(config), settings.timeout);
    check_erased(SinkConfig::from(settings.clone()), connector, live).await
}

/// Runs the startup checks for a sink of a configuration file, including those for `start` and
/// `mirror_offsets`. It does not wait.
///
/// # Errors
/// Fails like [`check`].
pub async fn rehearse<S: Store, K: Sink<S>>(
    kafka: &KafkaSection,
    sink: &SinkSection,
    store: &Arc<S>,
    config: &ConfigSource<K::Config>,
) -> Result<StartupCheckReport, Failure> {
    let connector = ErasedConnector::new::<S, K>(Arc::clone(store), Arc::clone(config), sink.timeout);
    check_erased(SinkConfig::from_section(kafka, sink), connector, None).await
}

/// Returns a boxed future, so that the checks are compiled in this crate and not again in each caller's.
fn check_erased(
    settings: SinkConfig,
    ErasedConnector { store, config }: ErasedConnector,
    live: Option<LiveSink>,
) -> Pin<Box<dyn Future<Output = Result<StartupCheckReport, Failure>> + Send>> {
    Box::pin(async move { check_for::<_, ErasedSink>(&settings, &store, &config, live.as_ref()).await })
}

/// Runs the startup checks. If `live` is given, temporary problems are waited for and reported there.
/// Otherwise they are errors.
pub(crate) async fn check_for<S: Store, K: Sink<S>>(
    settings: &SinkConfig,
    store: &Arc<S>,
    config: &ConfigSource<K::Config>,
    live: Option<&LiveSink>,
) -> Result<StartupCheckReport, Failure> {
    settings.validate()?;
    store.apply_settings(settings)?;
    let seen_ids = settings.dedupe.as_ref().map(|_| inbox::of(&**store)).transpose()?;
    let wait = live.is_some();
    let retry = StartupRetry { live, until_end: settings.until_end };
    let topics = settings.selection()?;
    let monitor = Monitor::shared(settings).map_err(|error| Failure::fatal(error.to_string()))?;
    let checks = StartupChecks { settings, store, monitor: &monitor, live, retry };

    // Ask the brokers what they support and which topics they have.
    let cluster_id = checks.check_brokers().await?;
    let ExistingTopics { mut partitions, unknown, ids } =
        retry.wait(AwaitedService::Kafka, || existing_topics(&monitor, topics.names())).await?;
    let matching = retry
        .wait(AwaitedService::Kafka, || async { monitor.matching(&topics).await.map_err(starts::from_kafka) })
        .await?;

    // Open the sink, and leave out the matched topics that cannot be written.
    let matches = PatternMatches::<S, K> { settings, store, config, topics: &topics };
    let mut writable = checks.open_writable(&matches, &matching).await?;
    let offsets = retry
        .wait(AwaitedService::Database, || async { store.verify().await.map_err(retry_own_table_error) })
        .await?;
    if let Some(ids) = &seen_ids {
        let sick = |problem| Err(Failure::new(Class::SickObject, problem));
        retry.wait(AwaitedService::Database, || async { ids.problem().await?.map_or(Ok(()), sick) }).await?;
    }
    checks.leave_out_copies(&mut writable, &topics, &partitions, &cluster_id).await?;
    let filled =
        retry.wait(AwaitedService::Database, || matches.with_filled_tables(&writable, &partitions)).await?;
    writable.leave_out(filled);
    if let Some(live) = live {
        retry.wait(AwaitedService::Database, || matches.report(&writable.left_out, live)).await?;
    }

    let WritableTopics { opened, mut matching, left_out } = writable;
    // Another consumer group can move on in a topic that is left out, so the handover watches those topics
    // too.
    let watched: BTreeMap<Arc<str>, i32> =
        partitions.clone().into_iter().chain(matching.iter().cloned()).collect();
    matching.retain(|(topic, _)| !left_out.contains_key(topic));
    partitions.extend(matching.iter().cloned());
    retry
        .wait(AwaitedService::Database, || {
            report_missing_topics(settings, store, &monitor, &cluster_id, &unknown, live)
        })
        .await?;

    // Take possession of the store, and announce what the sink guarantees.
    if wait {
        retry.wait(AwaitedService::Database, || store.take_possession()).await?;
    }
    if let Some(dedupe) = &settings.dedupe {
        retry
            .wait(AwaitedService::Database, || {
                inbox::require_same_paths(&**store, &settings.name, dedupe, wait)
            })
            .await?;
    }
    let identity = Identity {
        group: Arc::clone(&settings.group),
        sink: Arc::clone(&settings.name),
        cluster_id: cluster_id.into(),
        owner: Arc::clone(&settings.owner),
    };
    checks.log_guarantee(&opened.tables, &offsets, ids);

    // Refuse a start that would lose or duplicate rows.
    let handover = checks.guard_handover(&watched, &identity).await?;
    let (takeover, mirror) = retry.wait(AwaitedService::Kafka, || handover.look(settings, &**store)).await?;
    let inherited = retry
        .wait(AwaitedService::Database, || {
            InheritedTables::find(&**store, opened.sink.as_ref(), &partitions, &takeover.resumed)
        })
        .await?;
    inherited.require(&settings.name)?;
    checks.refuse_duplicates(&topics, &opened, &partitions, &takeover).await?;
    retry.wait(AwaitedService::Database, || check_connector::<S, K>(store, settings, wait)).await?;

    // Look for problems in the tables, in sampled records and in the history of the topics.
    if wait {
        warn_about_tables(opened.sink.as_ref(), &opened.tables);
    }
    let sink = opened.sink.map(Arc::new);
    let samples = match &sink {
        Some(sink) if wait => samples::look::<S, K>(settings, store, &monitor, sink, &partitions).await?,
        _ => samples::BackgroundSamples::default(),
    };
    let expired_history = retry
        .wait(AwaitedService::Database, || expired_history(settings, &**store, &monitor, &partitions))
        .await?;
    if wait {
        expired_history.iter().for_each(|(topic, warning)| tracing::warn!("topic {topic}: {warning}"));
    }

    // Store what the running sink and later starts rely on.
    if wait {
        let record = || record_table_facts(settings, &**store, sink.as_deref(), &opened.tables);
        retry.wait(AwaitedService::Database, record).await?;
    }
    let targets: BTreeMap<Arc<str>, Arc<str>> =
        opened.tables.into_iter().map(|(topic, table)| (topic, settings.with_name(&table))).collect();
    let claimed_topics = TopicSet::default();
    if wait {
        checks.take_over(&inherited, &handover, &identity, &targets, &claimed_topics).await?;
        checks.register_topics(&identity, &targets, &unknown, &topics, &matching).await?;
    }

    let completeness = Arc::new(CompletenessTracker::new(monitor.clone(), Arc::clone(&identity.cluster_id)));
    let ends = checks.read_ends(&completeness, &partitions).await?;
    let subscription = Subscription::new(targets.clone());
    note_origins(&subscription, sink.as_deref(), targets.keys());
    Ok(StartupCheckReport {
        monitor,
        identity,
        targets,
        partitions,
        ends,
        start: handover.old.as_ref().map(|old| old.describe(&takeover)),
        mirror: if settings.mirror_offsets { mirror } else { None },
        left_out,
        expired_history,
        handover,
        claimed_topics,
        topics_without_id: TopicSet::default(),
        subscription,
        completeness,
        samples,
    })
}

/// The inputs that the steps of [`check_for`] share.
struct StartupChecks<'c, S> {
    settings: &'c SinkConfig,
    store: &'c Arc<S>,
    monitor: &'c Monitor,
    live: Option<&'c LiveSink>,
    retry: StartupRetry<'c>,
}

impl<S: Store> StartupChecks<'_, S> {
    /// Checks that the brokers answer and support what the sink needs, and returns the cluster id.
    async fn check_brokers(&self) -> Result<String, Failure> {
        let Self { settings, store, monitor, live, retry } = *self;
        let cluster_id = retry.wait(AwaitedService::Kafka, || cluster_id(monitor, settings)).await?;

        let transactions = match (store.seat(), live) {
            (Some(_), _) => Some(TransactionContents::RecordsAndOffsets),
            (None, Some(live)) if live.is_of_relay() => Some(TransactionContents::Records),
            (None, _) => None,
        };
        retry.wait(AwaitedService::Kafka, || refuse_unsupported(monitor, settings, transactions)).await?;
        Ok(cluster_id)
    }

    /// Opens the sink for the named topics, and for the matched topics that can be written.
    async fn open_writable<K: Sink<S>>(
        &self,
        matches: &PatternMatches<'_, S, K>,
        listed: &[(Arc<str>, i32)],
    ) -> Result<WritableTopics<K>, Failure> {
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
        retry.wait(AwaitedService::Database, open).await
    }

    /// Logs the delivery guarantee of a starting sink that has targets and does not belong to a relay.
    fn log_guarantee(&self, tables: &[(Arc<str>, String)], offsets: &str, ids: TopicIdSupport) {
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

    /// Creates the guard against other consumers of the topics, and notes it if offsets are mirrored.
    async fn guard_handover(
        &self,
        watched: &BTreeMap<Arc<str>, i32>,
        identity: &Identity,
    ) -> Result<HandoverGuard, Failure> {
        let Self { settings, store, monitor, live, retry } = *self;
        let mirrored = retry.wait(AwaitedService::Database, || was_mirrored(&**store)).await?;
        let handover = HandoverGuard::new(settings, mirrored, &**store, monitor, watched)?;

        // The note comes before the guard can refuse, so that removing the option cannot lift a refusal.
        if live.is_some() && settings.mirror_offsets && !mirrored {
            retry.wait(AwaitedService::Database, || note_mirrored(&**store, identity)).await?;
        }
        Ok(handover)
    }

    /// Leaves out the matched topics that may be copies from another cluster. Refuses the start if the
    /// configuration names such a topic, or if no topic would be left.
    async fn leave_out_copies<K: Sink<S>>(
        &self,
        writable: &mut WritableTopics<K>,
        topics: &Topics,
        named: &BTreeMap<Arc<str>, i32>,
        cluster_id: &str,
    ) -> Result<(), Failure> {
        let Self { settings, store, monitor, retry, .. } = *self;
        let check = CopyCheck { sink: &settings.name, store: &**store, monitor, cluster_id };
        let tables = &writable.opened.tables;
        let mut partitions = named.clone();
        partitions.extend(writable.matching.iter().cloned());
        let copies =
            retry.wait(AwaitedService::Database, || check.possible_copies(tables, &partitions)).await?;

        for (topic, reason) in &copies {
            if topics.is_named(topic) || copies.len() == tables.len() {
                return Err(Failure::fatal(format!("sinks.{}: {reason}", settings.name)));
            }
        }
        writable.leave_out(copies);
        Ok(())
    }

    /// Refuses targets that already hold the records, or that another group or sink fills.
    async fn refuse_duplicates<K: Sink<S>>(
        &self,
        topics: &Topics,
        opened: &OpenedTargets<K>,
        partitions: &BTreeMap<Arc<str>, i32>,
        takeover: &TakeoverOffsets,
    ) -> Result<(), Failure> {
        let Self { settings, store, monitor, live, retry } = *self;
        let wait = live.is_some();

        retry
            .wait(AwaitedService::Database, || async {
                let mut past = claimed_from_the_past(settings, store, topics, &opened.tables).await?;
                past.retain(|topic| !takeover.fills_table_of(topic, &opened.tables));
                refuse_filled_targets(
                    settings,
                    store,
                    opened.sink.as_ref(),
                    partitions,
                    &opened.tables,
                    &past,
                )
                .await?;
                refuse_other_groups(settings, &**store, monitor, opened, &past, wait).await
            })
            .await?;

        if let Some(sink) = &opened.sink {
            let refuse = || refuse_conflicts(settings, &**store, monitor, sink, &opened.tables, wait);
            retry.wait(AwaitedService::Database, refuse).await?;
        }
        Ok(())
    }

    /// Stores the tables and the offsets that the sink inherits from the group in `start`.
    async fn take_over(
        &self,
        inherited: &InheritedTables,
        handover: &HandoverGuard,
        identity: &Identity,
        targets: &BTreeMap<Arc<str>, Arc<str>>,
        claimed_topics: &TopicSet,
    ) -> Result<(), Failure> {
        let Self { settings, store, retry, .. } = *self;
        retry
            .wait(AwaitedService::Database, || async {
                inherited.note(&**store).await.map_err(retry_own_table_error)
            })
            .await?;

        let Some(old) = &handover.old else { return Ok(()) };
        let taken =
            retry.wait(AwaitedService::Kafka, || old.take(settings, &**store, identity, targets)).await?;
        // Remember these topics, so that they do not restart from the beginning if their rows are lost before
        // the first claim.
        for topic in taken {
            claimed_topics.insert(&topic);
        }
        Ok(())
    }

    /// Registers the named topics that do not exist yet, and the topics that match a new pattern.
    async fn register_topics(
        &self,
        identity: &Identity,
        targets: &BTreeMap<Arc<str>, Arc<str>>,
        unknown: &[Arc<str>],
        topics: &Topics,
        matching: &[(Arc<str>, i32)],
    ) -> Result<(), Failure> {
        let Self { settings, store, monitor, retry, .. } = *self;
        retry
            .wait(AwaitedService::Database, || {
                register_missing_topics(settings, store, identity, unknown, targets)
            })
            .await?;

        let registrar = PatternRegistrar { settings, store, monitor, identity, targets };
        retry.wait(AwaitedService::Database, || registrar.matches(topics, matching)).await
    }

    /// Returns the offsets that a run with `until_end` has to reach, and no offsets for any other run.
    async fn read_ends(
        &self,
        completeness: &CompletenessTracker,
        partitions: &BTreeMap<Arc<str>, i32>,
    ) -> Result<BTreeMap<TopicPartition, i64>, Failure> {
        let Self { settings, monitor, retry, .. } = *self;
        if !settings.until_end {
            return Ok(BTreeMap::new());
        }

        let existing: Vec<Arc<str>> = partitions.keys().cloned().collect();
        retry.wait(AwaitedService::Kafka, || completeness.begin(&existing)).await?;
        retry.wait(AwaitedService::Kafka, || ends(monitor, partitions)).await
    }
}

/// Opens the sink for new topics and checks that their targets may be filled. Returns the target of each. New
/// topics are read from their beginning, whatever the start policy is.
pub(crate) async fn check_new_targets<S: Store, K: Sink<S>>(
    settings: &SinkConfig,
    store: &Arc<S>,
    config: &ConfigSource<K::Config>,
    partitions: &BTreeMap<Arc<str>, i32>,
    checked: &StartupCheckReport,
) -> Result<Vec<(Arc<str>, String)>, Failure> {
    let StartupCheckReport { subscription, monitor, identity, .. } = checked;
    let names: BTreeSet<String> = partitions.keys().map(|name| name.to_string()).collect();
    let opened = open_targets::<S, K>(settings, store, config, &names).await?;

    let check =
        CopyCheck { sink: &settings.name, store: &**store, monitor, cluster_id: &identity.cluster_id };
    if let Some((_, reason)) = check.possible_copies(&opened.tables, partitions).await?.pop_first() {
        return Err(Failure::fatal(reason));
    }

    // A table that another topic of this sink already fills is allowed to have rows.
    let known = subscription.topics().into_iter().filter_map(|topic| {
        let target = subscription.target(&topic)?;
        Some((topic, settings.without_name(&target).to_owned()))
    });
    let tables: Vec<(Arc<str>, String)> = known.chain(opened.tables.iter().cloned()).collect();
    let past = partitions.keys().cloned().collect();
    refuse_filled_targets(settings, store, opened.sink.as_ref(), partitions, &tables, &past).await?;
    record_table_facts(settings, &**store, opened.sink.as_ref(), &tables).await?;
    note_origins(subscription, opened.sink.as_ref(), partitions.keys());
    warn_about_tables(opened.sink.as_ref(), &tables);
    Ok(opened.tables)
}

fn warn_about_tables<S: Store, K: Sink<S>>(sink: Option<&K>, targets: &[(Arc<str>, String)]) {
    for warning in sink.into_iter().flat_map(|sink| TableWarning::all(sink, targets)) {
        if warning.is_note {
            tracing::info!("table {}: {}", warning.table, warning.message);
        } else {
            tracing::warn!("table {}: {}", warning.table, warning.message);
        }
    }
}

fn note_origins<'t, S: Store, K: Sink<S>>(
    subscription: &Subscription,
    sink: Option<&K>,
    topics: impl Iterator<Item = &'t Arc<str>>,
) {
    let Some(sink) = sink else { return };
    topics.for_each(|topic| subscription.note_origin(topic, sink.origin(topic)));
}

/// An opened sink and the target of each topic. The sink is `None` if there is no topic yet.
struct OpenedTargets<K> {
    sink: Option<K>,
    tables: Vec<(Arc<str>, String)>,
}

async fn open_targets<S: Store, K: Sink<S>>(
    settings: &SinkConfig,
    store: &Arc<S>,
    config: &ConfigSource<K::Config>,
    names: &BTreeSet<String>,
) -> Result<OpenedTargets<K>, Failure> {
    if names.is_empty() {
        return Ok(OpenedTargets { sink: None, tables: Vec::new() });
    }
    let session = store.connect().await?;
    let sink = open_on::<S, K>(store, session, config()?, names).await;
    let (session, sink) =
        sink.map_err(|failure| retry_unless_config_error(failure).of_sink(&settings.name))?;
    drop(session);
    let tables = names.iter().map(|topic| (topic.as_str().into(), sink.target(topic))).collect();
    Ok(OpenedTargets { sink: Some(sink), tables })
}

/// A configuration error ends the start. Anything else that keeps a sink from opening, such as a missing
/// table, is fixed in the database, so the start waits for it just as a running sink does.
fn retry_unless_config_error(failure: Failure) -> Failure {
    match failure.class {
        Class::Fatal if !failure.is_configuration_error() => Failure { class: Class::SickObject, ..failure },
        _ => failure,
    }
}

/// Makes a fatal problem with oncesink's own tables retryable, because it is fixed in the database.
pub(crate) fn retry_own_table_error(failure: Failure) -> Failure {
    match failure.class {
        Class::Fatal => Failure { class: Class::SickObject, ..failure },
        _ => failure,
    }
}
