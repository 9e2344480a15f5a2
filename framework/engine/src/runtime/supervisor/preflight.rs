//! The checks before a sink consumes anything: the brokers and the database answer, the topics exist, and the
//! sink opens.
//!
//! A problem that only a change of the configuration can fix stops the start. An unreachable server or a
//! problem in the database is waited for, with one log line when the wait begins and one when it ends. A run
//! with `until_end` does not wait for a table to be fixed.
//!
//! Terms:
//! - A topic is *named* if the configuration lists it, and *matched* if a pattern selects it.
//! - A topic's *target* receives its rows, and is usually a table. `target_config` builds the connector's own
//!   options, and `settings` has all other options of the sink.
//! - In a *takeover*, the sink continues at the offsets of another program's consumer group, which
//!   `start = "group:NAME"` names. The *inherited* tables are those that the other program has begun to fill.
//! - With `mirror_offsets`, the stored offsets are *mirrored*, or copied, to the sink's own consumer group,
//!   so that another program can continue there.
//! - The [`HandoverGuard`] reads both groups, because two programs must not write the same records. The
//!   [`StartGuard`] decides from the offsets in them and in the store how each topic starts.

mod brokers;
mod connector;
mod copied_topics;
mod expired_history;
mod filled_targets;
mod hazards;
mod matches;
mod members;
mod moved_topics;
mod new_targets;
mod other_groups;
mod registration;
mod shared_group;
mod steps;
mod table_facts;
mod takeover;
mod topic_starts;

use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::sync::Arc;

pub(crate) use self::brokers::{cluster_id, describe_topics};
use self::connector::check_connector;
pub(crate) use self::connector::refuse_other_connector;
use self::copied_topics::CopyCheck;
use self::filled_targets::refuse_filled_targets;
use self::hazards::HazardGuard;
use self::matches::{MatchedTopic, PatternMatches};
pub(super) use self::members::OpenMembers;
use self::members::with_members;
use self::moved_topics::MoveCheck;
pub(crate) use self::new_targets::check_new_targets;
use self::shared_group::SharedGroup;
use self::steps::{ClusterFacts, StartupChecks};
use self::table_facts::record_table_facts;
use self::takeover::InheritedTables;
use crate::clients::kafka::Monitor;
use crate::config::{KafkaSection, SinkConfig, SinkSection};
use crate::model::decision::Explanation;
use crate::model::diagnostic::Severity;
use crate::model::error::{Class, Failure};
use crate::model::inbox::{self, SeenIds};
use crate::model::record::TopicPartition;
use crate::model::recorded_keys::check_keys;
use crate::model::settings::SinkSettings;
use crate::model::sink::Sink;
use crate::model::store::built_in;
use crate::model::store::{Identity, Store};
use crate::model::tables::table_diagnostics;
use crate::runtime::erased::{
    EarlierSink, ErasedConfig, ErasedConnector, ErasedHandle, ErasedStore, OpenSink,
};
use crate::runtime::supervisor::claimer::TopicSet;
use crate::runtime::supervisor::completeness::CompletenessTracker;
use crate::runtime::supervisor::handover::{HandoverFindings, HandoverGuard, MirrorComparison, OwnGroup};
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::samples;
use crate::runtime::supervisor::start_decision::{StartGuard, TopicStarts};
use crate::runtime::supervisor::startup_retry::StartupRetry;
use crate::runtime::supervisor::subscription::Subscription;
use crate::runtime::supervisor::table_owners::SwapGuard;
use crate::runtime::writer::{ConfigSource, open_erased};

/// The name of a topic, and the name of its target as messages display it.
pub(crate) type TopicAndTarget = (Arc<str>, String);

/// The results of a sink's startup checks.
pub struct StartupCheckReport {
    /// The Kafka client for metadata requests, which does not join the consumer group.
    #[doc(hidden)]
    pub monitor: Monitor,
    /// The identity that the sink's offset rows will have.
    pub identity: Identity,
    /// The target of each topic, including the topics that currently match a pattern. Its name has the form
    /// that offset rows store, which begins with the sink's name.
    pub targets: BTreeMap<Arc<str>, Arc<str>>,
    /// The partition count of each topic that exists.
    pub partitions: BTreeMap<Arc<str>, i32>,
    /// The offsets at which a run with `until_end` ends, which are the last stable offsets at its start. It
    /// is empty for any other run.
    pub ends: BTreeMap<TopicPartition, i64>,
    /// The message that describes the takeover, if the option `start` names a consumer group.
    #[doc(hidden)]
    pub start: Option<String>,
    /// A message that says whether the mirrored offsets match the stored ones.
    #[doc(hidden)]
    pub mirror: Option<MirrorComparison>,
    /// A message for each topic in which partitions will stop although the sink starts, with the ways out.
    #[doc(hidden)]
    pub stops: Vec<String>,
    /// A message that lists the partitions in which another program is ahead, even if the sink continues
    /// there.
    #[doc(hidden)]
    pub overtaken: Option<String>,
    /// The topics that only a pattern matches and that cannot be written now, each with the reason. They are
    /// not in `targets` or `partitions`, and a running sink reads them once they can be written.
    #[doc(hidden)]
    pub left_out: BTreeMap<Arc<str>, Explanation>,
    /// A warning for each new topic that has lost records which another consumer group has written.
    #[doc(hidden)]
    pub expired_history: BTreeMap<Arc<str>, String>,
    /// A warning for each new topic that the custom SQL of another group may have written to the same tables.
    #[doc(hidden)]
    pub possibly_moved: BTreeMap<Arc<str>, String>,

    // The running sink continues to use this state of the checks.
    pub(crate) handover: HandoverGuard,
    /// The topics that must have offset rows, because this process has claimed them or taken them over.
    pub(crate) claimed_topics: TopicSet,
    /// The topics for which the warning about a missing topic id has been logged.
    pub(crate) topics_without_id: TopicSet,
    pub(crate) subscription: Subscription,
    pub(crate) swaps: Arc<SwapGuard>,
    hazards: HazardGuard,
    /// Tracks the time until which each topic is completely written.
    pub(crate) completeness: Arc<CompletenessTracker>,
    /// The tasks that go on comparing sample records with the configuration.
    pub(crate) samples: samples::BackgroundSamples,
}

/// Runs a sink's startup checks, in the order in which an operator can fix the problems.
///
/// If `wait` is false, this is a dry run that stores nothing. If it is true, this is the beginning of a real
/// start. Unreachable servers are then waited for, and **the database is changed**: the sink takes possession
/// of the store, records facts about its tables, and can create the offset rows of its topics.
///
/// # Errors
/// Returns the first problem that an operator must fix. Without `wait`, an unreachable server is an error
/// too.
pub async fn check<S: Store, K: Sink<S>>(
    settings: &SinkSettings,
    store: &Arc<S>,
    target_config: &ConfigSource<K::Config>,
    wait: bool,
) -> Result<StartupCheckReport, Failure> {
    let live = wait.then(|| LiveSink::new(Arc::clone(&settings.name), Arc::clone(&settings.group)));
    let connector =
        ErasedConnector::new::<S, K>(Arc::clone(store), Arc::clone(target_config), settings.timeout);
    check_erased(SinkConfig::from(settings.clone()), connector, live).await
}

/// Does a dry run of the startup checks for a sink of a configuration file, including those for `start` and
/// `mirror_offsets`. It stores nothing and does not wait.
///
/// # Errors
/// Fails like [`check`].
pub async fn rehearse<S: Store, K: Sink<S>>(
    kafka: &KafkaSection,
    sink: &SinkSection,
    store: &Arc<S>,
    target_config: &ConfigSource<K::Config>,
) -> Result<StartupCheckReport, Failure> {
    let connector = ErasedConnector::new::<S, K>(Arc::clone(store), Arc::clone(target_config), sink.timeout);
    check_erased(SinkConfig::from_section(kafka, sink), connector, None).await
}

/// Runs the startup checks for a connector whose types are hidden. The future is boxed, so that the checks
/// are compiled once in this crate and not again in each crate that calls them.
fn check_erased(
    settings: SinkConfig,
    ErasedConnector { store, config }: ErasedConnector,
    live: Option<LiveSink>,
) -> Pin<Box<dyn Future<Output = Result<StartupCheckReport, Failure>> + Send>> {
    Box::pin(async move { run_checks(&settings, &store, &config, live.as_ref(), &TopicSet::default()).await })
}

/// Runs the startup checks.
///
/// `live` is the status of a sink that really starts. Such a start waits while a problem is temporary, shows
/// the problem in that status, and stores what the running sink relies on. Without `live`, this is a dry run,
/// which stores nothing and fails instead of waiting.
///
/// `claimed_before` has the topics that this process claimed before its target was emptied.
///
/// The methods of `checks` are in `preflight/steps.rs`.
pub(crate) async fn run_checks(
    settings: &SinkConfig,
    store: &Arc<ErasedStore>,
    target_config: &ErasedConfig,
    live: Option<&LiveSink>,
    claimed_before: &TopicSet,
) -> Result<StartupCheckReport, Failure> {
    settings.validate()?;
    built_in::apply_settings(&**store, settings)?;
    let event_id_store = if settings.dedupe.is_some() { Some(inbox::of(&**store)?) } else { None };
    let selection = settings.selection()?;
    let monitor = Monitor::shared(settings).map_err(|error| Failure::fatal(error.to_string()))?;

    // The clients of the groups look for their coordinators while the other checks run.
    let is_relay = live.is_some_and(LiveSink::is_of_relay);
    let mut handover = HandoverGuard::new(settings, is_relay, &**store, &monitor)?;
    let guard = StartGuard::new(settings, store, target_config, &monitor, &handover)?;

    let retry = StartupRetry { live, until_end: settings.until_end };
    let connector = target_config.connector;
    let checks =
        StartupChecks { settings, store, connector, monitor: &monitor, selection: &selection, live, retry };
    let FoundTopics { cluster, topics, opened, offsets_table } = loop {
        let found = find_topics(&checks, target_config, event_id_store.as_deref()).await?;

        // A relay and a sink to Kafka have other guards. After its target was emptied, a sink would take its
        // own replicas for another sink.
        let Some(own_group) = handover.own_group.as_deref().filter(|_| claimed_before.is_empty()) else {
            break found;
        };
        if !wait_outside_group(&checks, target_config, own_group, &found.topics).await? {
            break found;
        }
    };

    // Take possession of a database that supports only one process, and announce what the sink guarantees.
    // Possession precedes `refuse_unsafe_start`, which can already write to the database in a real start.
    let identity = checks.take_possession_and_identify(&cluster.id).await?;
    checks.log_guarantee(&opened.topic_targets, &offsets_table, cluster.named.topic_id_support);

    // Another consumer group can also advance in a topic that this sink leaves out.
    handover.set_topics(&topics.partitions_with_left_out);
    let starts = checks.decide_starts(&guard, &topics.partitions, claimed_before).await?;
    let CheckedHandover { findings, inherited_tables, possibly_moved } =
        refuse_unsafe_start(&checks, &opened, &topics, &identity, &handover, &starts).await?;

    // Look for problems in the tables, in sampled records and in the history of the topics.
    let hazards = HazardGuard::new(&opened);
    let OpenedTargets { sink, topic_targets } = opened;
    let sink = sink.map(Arc::<dyn OpenSink>::from);
    let samples = checks.examine_tables(sink.as_ref(), &topic_targets, &topics.partitions).await?;
    let expired_history = checks.find_expired_history(&topics.partitions).await?;

    // Store what the running sink and later starts rely on. This must follow `refuse_unsafe_start`, so that a
    // start that it refuses does not take over any offsets.
    let stored_targets = with_stored_names(settings, &topic_targets);
    let claimed_topics = TopicSet::default();
    if checks.is_real_start() {
        retry.database(|| record_table_facts(settings, store, sink.as_deref(), &topic_targets)).await?;
        checks
            .store_takeover(&inherited_tables, &handover, &identity, &stored_targets, &claimed_topics)
            .await?;
        let missing = &cluster.named.missing;
        checks.register_topics(&identity, &stored_targets, missing, &topics.matched, &starts).await?;
    }

    // Prepare the state that the running sink takes over.
    let completeness = Arc::new(CompletenessTracker::new(monitor.clone(), Arc::clone(&identity.cluster_id)));
    let ends = checks.read_ends(&completeness, &topics.partitions).await?;
    let subscription = Subscription::new(stored_targets.clone());
    record_origin_columns(&subscription, sink.as_deref(), stored_targets.keys());
    let takeover_message = handover.previous_group.as_ref().map(|group| group.describe(&findings.takeover));

    Ok(StartupCheckReport {
        monitor,
        identity,
        targets: stored_targets,
        partitions: topics.partitions,
        ends,
        start: takeover_message,
        mirror: findings.mirror,
        stops: guard.stops(&starts),
        overtaken: guard.describe_ahead(starts.values()),
        left_out: topics.left_out,
        expired_history,
        possibly_moved,
        handover,
        claimed_topics,
        topics_without_id: TopicSet::default(),
        subscription,
        swaps: SwapGuard::new(&settings.group),
        hazards,
        completeness,
        samples,
    })
}

/// The result of [`find_topics`].
struct FoundTopics {
    /// What the brokers report, before any topic is left out: the cluster's `id`, which of the `named` topics
    /// exist or are `missing`, and the `candidates`, which are the topics that only a pattern matches.
    cluster: ClusterFacts,
    topics: SelectedTopics,
    opened: OpenedTargets,
    /// The name of the table that holds the offsets, for messages.
    offsets_table: String,
}

/// The existing topics of a sink, divided into those that it reads and those that it leaves out.
struct SelectedTopics {
    /// The named and the matched topics to read, with their partition counts.
    partitions: BTreeMap<Arc<str>, i32>,
    /// The topics in `partitions` that are matched and not named.
    matched: Vec<MatchedTopic>,
    /// The matched topics that cannot be written now, each with the reason.
    left_out: BTreeMap<Arc<str>, Explanation>,
    /// The partition counts of the topics in `partitions` and in `left_out`.
    partitions_with_left_out: BTreeMap<Arc<str>, i32>,
}

/// Finds the topics, opens the sink for those that can be written, and checks oncesink's own tables.
async fn find_topics(
    checks: &StartupChecks<'_>,
    target_config: &ErasedConfig,
    event_id_store: Option<&dyn SeenIds<ErasedHandle>>,
) -> Result<FoundTopics, Failure> {
    let StartupChecks { settings, store, selection, .. } = *checks;
    let cluster = checks.examine_cluster().await?;

    // A dry run is expected to report the problems of all tables.
    let members = if checks.is_real_start() { OpenMembers::IfGuardsNeedThem } else { OpenMembers::Always };
    let patterns = PatternMatches { settings, store, config: target_config, topics: selection, members };
    let writable_topics = checks.open_writable(&patterns, &cluster.candidates).await?;
    let offsets_table = checks.check_internal_tables(event_id_store).await?;

    let (opened, topics) = checks.select_topics(&patterns, writable_topics, &cluster).await?;
    Ok(FoundTopics { cluster, topics, opened, offsets_table })
}

/// Lets a real start wait while the members of its group write to another database. Returns whether it has
/// waited, after which the topics and tables may have changed.
async fn wait_outside_group(
    checks: &StartupChecks<'_>,
    target_config: &ErasedConfig,
    own_group: &OwnGroup,
    topics: &SelectedTopics,
) -> Result<bool, Failure> {
    let StartupChecks { settings, store, live: Some(live), .. } = *checks else { return Ok(false) };
    let group = SharedGroup { checks, own_group, partitions: &topics.partitions_with_left_out };
    let Some(conflict) = group.find_conflict().await? else { return Ok(false) };

    // A waiting process lets a rollout stop the old ones, so it must not be refused only afterwards.
    let connector = ErasedConnector { store: Arc::clone(store), config: target_config.clone() };
    if let Err(failure) = check_erased(settings.clone(), connector, None).await
        && failure.class == Class::Fatal
    {
        return Err(failure);
    }

    if settings.until_end {
        return Err(Failure::fatal(conflict));
    }
    group.wait(&conflict, live).await;
    Ok(true)
}

/// The result of [`refuse_unsafe_start`].
struct CheckedHandover {
    /// The offsets of a takeover, and whether the mirrored offsets match the stored ones.
    findings: HandoverFindings,
    inherited_tables: InheritedTables,
    /// See [`StartupCheckReport::possibly_moved`].
    possibly_moved: BTreeMap<Arc<str>, String>,
}

/// Refuses a start that would lose or duplicate rows, for example because another program writes them too.
async fn refuse_unsafe_start(
    checks: &StartupChecks<'_>,
    opened: &OpenedTargets,
    topics: &SelectedTopics,
    identity: &Identity,
    handover: &HandoverGuard,
    starts: &TopicStarts,
) -> Result<CheckedHandover, Failure> {
    let StartupChecks { settings, store, connector, retry, .. } = *checks;
    let is_real_start = checks.is_real_start();

    let without_offsets = checks.without_first_start(starts);
    let findings = retry.kafka(|| handover.inspect(settings, &**store, starts)).await?;
    let inherited_tables =
        checks.find_inherited_tables(opened, &topics.partitions, &findings.takeover).await?;

    let duplicates =
        checks.refuse_duplicates(opened, &topics.partitions, &findings.takeover, &without_offsets).await;
    let moved = checks
        .refuse_moved_topics(opened, &topics.partitions, &findings.takeover, &without_offsets, identity)
        .await;
    let possibly_moved = match (duplicates, moved) {
        // A group that has offsets was not renamed, so a move is the better explanation.
        (Err(_), Err(moved))
            if !retry.database(|| built_in::group_identities(&**store)).await?.is_empty() =>
        {
            return Err(moved);
        }
        (duplicates, moved) => duplicates.and(moved)?,
    };

    retry.database(|| check_connector(&**store, connector, settings, is_real_start)).await?;
    Ok(CheckedHandover { findings, inherited_tables, possibly_moved })
}

/// Returns the target of each topic under the name that offset rows store.
fn with_stored_names(settings: &SinkConfig, targets: &[TopicAndTarget]) -> BTreeMap<Arc<str>, Arc<str>> {
    targets.iter().map(|(topic, target)| (Arc::clone(topic), settings.stored_target_name(target))).collect()
}

/// Logs the sink's warnings and notes about its tables.
fn warn_about_tables(sink: Option<&dyn OpenSink>, targets: &[TopicAndTarget]) {
    for warning in sink.into_iter().flat_map(|sink| table_diagnostics(sink.facts(), targets)) {
        if warning.severity == Severity::Note {
            tracing::info!("table {}: {warning}", warning.subject);
        } else {
            tracing::warn!("table {}: {warning}", warning.subject);
        }
    }
}

/// Remembers which columns identify the source record of a row, so that messages can show how to find rows.
fn record_origin_columns<'t>(
    subscription: &Subscription,
    sink: Option<&dyn OpenSink>,
    topics: impl Iterator<Item = &'t Arc<str>>,
) {
    let Some(sink) = sink else { return };
    topics.for_each(|topic| subscription.note_origin(topic, sink.origin(topic)));
}

/// An opened sink and the target of each topic. The sink is `None` if there is no topic yet.
pub(super) struct OpenedTargets {
    pub(super) sink: Option<Box<dyn OpenSink>>,
    topic_targets: Vec<TopicAndTarget>,
}

/// Opens the sink for the topics in `names`, on a connection that is dropped afterwards.
pub(super) async fn open_targets(
    settings: &SinkConfig,
    store: &Arc<ErasedStore>,
    target_config: &ErasedConfig,
    names: &BTreeSet<String>,
    members: OpenMembers,
) -> Result<OpenedTargets, Failure> {
    if names.is_empty() {
        return Ok(OpenedTargets { sink: None, topic_targets: Vec::new() });
    }

    let session = store.connect().await?;
    let opened = open_erased(store, session, EarlierSink::None, target_config.read()?, names).await;
    let (session, sink) =
        opened.map_err(|failure| retry_unless_config_error(failure).of_sink(&settings.name))?;
    drop(session);

    let sink = with_members(settings, store, sink, names, members).await?;

    for (copy, topic) in settings.copies.iter().flat_map(|copy| names.iter().map(move |topic| (copy, topic)))
    {
        if let Some(refusal) = copy.refusal(&settings.name, topic, sink.facts().can_duplicate(topic)) {
            return Err(Failure::configuration(refusal));
        }
    }

    if let Err(failure) = check_keys(&**store, sink.facts(), names).await {
        // The check of oncesink's own tables names the fix for a missing table or privilege.
        store.verify().await.map_err(retry_own_table_error)?;
        return Err(failure);
    }

    let topic_targets = names.iter().map(|topic| (topic.as_str().into(), sink.target(topic))).collect();
    Ok(OpenedTargets { sink: Some(sink), topic_targets })
}

/// Makes a fatal failure to open the sink retryable, unless the configuration is wrong. Any other cause, such
/// as a missing table, is fixed in the database. The class `SickObject` makes the start wait for that fix.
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
