//! The checks before a sink consumes anything: the brokers and the database answer, the topics exist, and the
//! sink opens.
//!
//! A problem that only a change of the configuration can fix stops the start. An unreachable server or a
//! problem in the database is waited for, with one log line when the wait begins and one when it ends. A run
//! with `until_end` does not wait for a table to be fixed.

mod brokers;
mod filled_targets;
mod matches;
mod registration;
mod takeover;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub(crate) use self::brokers::cluster_id;
use self::brokers::{Existing, ends, existing, refuse_unsupported};
use self::filled_targets::{claimed_from_the_past, first_claims};
use self::matches::{Matches, Writable};
use self::registration::{First, absent, tell_of_absent};
use self::takeover::Inherited;
use crate::clients::kafka::{Monitor, Transactions};
use crate::config::{KafkaSection, SinkConfig, SinkSection};
use crate::model::error::{Class, Failure};
use crate::model::inbox;
use crate::model::record::TopicPartition;
use crate::model::settings::SinkSettings;
use crate::model::sink::Sink;
use crate::model::store::{Identity, Store};
use crate::runtime::supervisor::claimer::TopicSet;
use crate::runtime::supervisor::completeness::Completeness;
use crate::runtime::supervisor::handover::{Handover, note_mirrored, was_mirrored};
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::patience::{Patience, Peer};
use crate::runtime::supervisor::startup_line::Promise;
use crate::runtime::supervisor::subscription::Subscription;
use crate::runtime::supervisor::table_owners::refuse_conflicts;
use crate::runtime::supervisor::{samples, starts};
use crate::runtime::writer::{ConfigSource, open_on};

/// The results of a sink's startup checks.
pub struct Checked {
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
    pub(crate) handover: Handover,
    pub(crate) begun: TopicSet,
    pub(crate) unidentified: TopicSet,
    pub(crate) subscription: Subscription,
    pub(crate) completeness: Arc<Completeness>,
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
) -> Result<Checked, Failure> {
    let live = wait.then(|| LiveSink::new(Arc::clone(&settings.name), Arc::clone(&settings.group)));
    check_for::<S, K>(&SinkConfig::from(settings.clone()), store, config, live.as_ref()).await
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
) -> Result<Checked, Failure> {
    check_for::<S, K>(&SinkConfig::from_section(kafka, sink), store, config, None).await
}

/// Runs the startup checks. If `live` is given, temporary problems are waited for and reported there.
/// Otherwise they are errors.
pub(crate) async fn check_for<S: Store, K: Sink<S>>(
    settings: &SinkConfig,
    store: &Arc<S>,
    config: &ConfigSource<K::Config>,
    live: Option<&LiveSink>,
) -> Result<Checked, Failure> {
    let seen_ids = settings.dedupe.as_ref().map(|_| inbox::of(&**store)).transpose()?;
    let wait = live.is_some();
    let patience = Patience { live, until_end: settings.until_end };
    let topics = settings.selection()?;
    let source = settings.clone();
    let monitor = Monitor::renewing(Arc::new(move || source.properties()))
        .map_err(|error| Failure::fatal(error.to_string()))?;
    let cluster_id = patience.wait(Peer::Kafka, || cluster_id(&monitor, settings)).await?;
    let transactions = match (store.seat(), live) {
        (Some(_), _) => Some(Transactions::RecordsAndOffsets),
        (None, Some(live)) if live.is_of_relay() => Some(Transactions::Records),
        (None, _) => None,
    };
    patience.wait(Peer::Kafka, || refuse_unsupported(&monitor, settings, transactions)).await?;
    let Existing { mut partitions, unknown, ids } =
        patience.wait(Peer::Kafka, || existing(&monitor, topics.names())).await?;
    let matching = patience
        .wait(Peer::Kafka, || async { monitor.matching(&topics).await.map_err(starts::from_kafka) })
        .await?;
    let matches = Matches::<S, K> { settings, store, config, topics: &topics };
    let mut is_retry = false;
    let open = || {
        let (is_retry, monitor, matches, listed) =
            (std::mem::replace(&mut is_retry, true), &monitor, &matches, &matching);
        async move {
            // The topic that could not be written may have been deleted since, and others may have been
            // created.
            let relisted = if is_retry { monitor.matching(matches.topics).await.ok() } else { None };
            matches.open(relisted.as_ref().unwrap_or(listed)).await
        }
    };
    let mut writable = patience.wait(Peer::Database, open).await?;
    let offsets =
        patience.wait(Peer::Database, || async { store.verify().await.map_err(of_our_tables) }).await?;
    if let Some(ids) = &seen_ids {
        let sick = |problem| Err(Failure::new(Class::SickObject, problem));
        patience.wait(Peer::Database, || async { ids.problem().await?.map_or(Ok(()), sick) }).await?;
    }
    let filled = patience.wait(Peer::Database, || matches.with_filled_tables(&writable, &partitions)).await?;
    writable.leave_out(filled);
    if let Some(live) = live {
        patience.wait(Peer::Database, || matches.report(&writable.left_out, live)).await?;
    }
    let Writable { opened, mut matching, left_out } = writable;
    // Another consumer group can move on in a topic that is left out, so the handover watches those topics
    // too.
    let watched = partitions.clone().into_iter().chain(matching.iter().cloned()).collect();
    matching.retain(|(topic, _)| !left_out.contains_key(topic));
    partitions.extend(matching.iter().cloned());
    patience.wait(Peer::Database, || tell_of_absent(settings, store, &monitor, &unknown, live)).await?;
    if wait {
        patience.wait(Peer::Database, || store.take_possession()).await?;
    }
    if let Some(dedupe) = &settings.dedupe {
        patience
            .wait(Peer::Database, || inbox::require_same_paths(&**store, &settings.name, dedupe, wait))
            .await?;
    }
    let identity = Identity {
        group: Arc::clone(&settings.group),
        sink: Arc::clone(&settings.name),
        cluster_id: cluster_id.into(),
        owner: Arc::clone(&settings.owner),
    };
    if live.is_some_and(|live| !live.is_of_relay()) && !opened.tables.is_empty() {
        let names: Vec<&str> = opened.tables.iter().map(|(_, table)| table.as_str()).collect();
        let promise = Promise {
            sink: &settings.name,
            group: &settings.group,
            offsets: &offsets,
            targets: &names,
            policy: settings.on_bad_record,
            ids,
        };
        tracing::info!("{}", promise.summary());
        if let Some(dedupe) = &settings.dedupe {
            tracing::info!("{}: {dedupe}", settings.name);
        }
    }
    let mirrored = patience.wait(Peer::Database, || was_mirrored(&**store)).await?;
    let handover = Handover::new(settings, mirrored, &**store, &monitor, &watched)?;
    // The note comes before the guard can refuse, so that removing the option cannot lift a refusal.
    if wait && settings.mirror_offsets && !mirrored {
        patience.wait(Peer::Database, || note_mirrored(&**store, &identity)).await?;
    }
    let (heritage, mirror) = patience.wait(Peer::Kafka, || handover.look(settings, &**store)).await?;
    let inherited = patience
        .wait(Peer::Database, || {
            Inherited::find(&**store, opened.sink.as_ref(), &partitions, &heritage.resumed)
        })
        .await?;
    inherited.require(&settings.name)?;
    patience
        .wait(Peer::Database, || async {
            let mut past = claimed_from_the_past(settings, store, &topics, &opened.tables).await?;
            past.retain(|topic| !heritage.fills_table_of(topic, &opened.tables));
            first_claims(settings, store, opened.sink.as_ref(), &partitions, &opened.tables, &past).await
        })
        .await?;
    if let Some(sink) = &opened.sink {
        let refuse = || refuse_conflicts(settings, &**store, &monitor, sink, &opened.tables, wait);
        patience.wait(Peer::Database, refuse).await?;
    }
    if let (true, Some(sink)) = (wait, &opened.sink) {
        samples::look::<S, K>(settings, store, &monitor, sink, &partitions).await?;
    }
    let targets: BTreeMap<Arc<str>, Arc<str>> =
        opened.tables.into_iter().map(|(topic, table)| (topic, settings.with_name(&table))).collect();
    if wait {
        patience
            .wait(Peer::Database, || async { inherited.note(&**store).await.map_err(of_our_tables) })
            .await?;
    }
    let begun = TopicSet::default();
    if let Some(old) = handover.old.as_ref().filter(|_| wait) {
        // Remember these topics, so that they do not restart from the beginning if their rows are lost before
        // the first claim.
        for topic in patience.wait(Peer::Kafka, || old.take(settings, &**store, &identity, &targets)).await? {
            begun.insert(&topic);
        }
    }
    if wait {
        patience.wait(Peer::Database, || absent(settings, store, &identity, &unknown, &targets)).await?;
        let first = First { settings, store, monitor: &monitor, identity: &identity, targets: &targets };
        patience.wait(Peer::Database, || first.matches(&topics, &matching)).await?;
    }
    let completeness = Arc::new(Completeness::new(monitor.clone(), Arc::clone(&identity.cluster_id)));
    let ends = if settings.until_end {
        let there: Vec<Arc<str>> = partitions.keys().cloned().collect();
        patience.wait(Peer::Kafka, || completeness.begin(&there)).await?;
        patience.wait(Peer::Kafka, || ends(&monitor, &partitions)).await?
    } else {
        BTreeMap::new()
    };
    let subscription = Subscription::new(targets.clone());
    note_origins(&subscription, opened.sink.as_ref(), targets.keys());
    Ok(Checked {
        monitor,
        identity,
        targets,
        partitions,
        ends,
        start: handover.old.as_ref().map(|old| old.words(&heritage)),
        mirror: mirror.filter(|_| settings.mirror_offsets),
        left_out,
        handover,
        begun,
        unidentified: TopicSet::default(),
        subscription,
        completeness,
    })
}

/// Opens the sink for new topics and checks that their targets may be filled. Returns the target of each. New
/// topics are read from their beginning, whatever the start policy is.
pub(crate) async fn look_at_targets<S: Store, K: Sink<S>>(
    settings: &SinkConfig,
    store: &Arc<S>,
    config: &ConfigSource<K::Config>,
    partitions: &BTreeMap<Arc<str>, i32>,
    subscription: &Subscription,
) -> Result<Vec<(Arc<str>, String)>, Failure> {
    let names: BTreeSet<String> = partitions.keys().map(|name| name.to_string()).collect();
    let opened = opened::<S, K>(settings, store, config, &names).await?;
    // A table that another topic of this sink already fills is allowed to have rows.
    let known = subscription.topics().into_iter().filter_map(|topic| {
        let target = subscription.target(&topic)?;
        Some((topic, settings.without_name(&target).to_owned()))
    });
    let tables: Vec<(Arc<str>, String)> = known.chain(opened.tables.iter().cloned()).collect();
    let past = partitions.keys().cloned().collect();
    first_claims(settings, store, opened.sink.as_ref(), partitions, &tables, &past).await?;
    note_origins(subscription, opened.sink.as_ref(), partitions.keys());
    Ok(opened.tables)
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
struct Opened<K> {
    sink: Option<K>,
    tables: Vec<(Arc<str>, String)>,
}

async fn opened<S: Store, K: Sink<S>>(
    settings: &SinkConfig,
    store: &Arc<S>,
    config: &ConfigSource<K::Config>,
    names: &BTreeSet<String>,
) -> Result<Opened<K>, Failure> {
    if names.is_empty() {
        return Ok(Opened { sink: None, tables: Vec::new() });
    }
    let session = store.connect().await?;
    let sink = open_on::<S, K>(store, session, config()?, names).await;
    let (session, sink) =
        sink.map_err(|failure| retry_unless_config_error(failure).of_sink(&settings.name))?;
    drop(session);
    let tables = names.iter().map(|topic| (topic.as_str().into(), sink.target(topic))).collect();
    Ok(Opened { sink: Some(sink), tables })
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
pub(crate) fn of_our_tables(failure: Failure) -> Failure {
    match failure.class {
        Class::Fatal => Failure { class: Class::SickObject, ..failure },
        _ => failure,
    }
}
