//! What must hold before anything is consumed: brokers and database answer, topics exist, the sink opens.
//!
//! What only another configuration can mend stops the start. What does not answer, and what is not yet as it must be in the database, is waited for, with one line at the
//! begin of the wait and one at its end; a run until the end does not wait for somebody to mend a table.

mod matches;
mod takeover;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use self::matches::{Matches, Writable};
use self::takeover::Inherited;
use crate::config::{KafkaSection, Secret, SinkSection};
use crate::error::{Class, Failure, SinkError};
use crate::inbox;
use crate::kafka::{Monitor, TopicFacts, TopicState, Transactions};
use crate::position::StartPolicy;
use crate::record::TopicPartition;
use crate::sink::Sink;
use crate::store::{Identity, Starts, Store, TopicIdentity};
use crate::supervisor::claimer::TopicSet;
use crate::supervisor::completeness::Completeness;
use crate::supervisor::handover::{Handover, note_mirrored, was_mirrored};
use crate::supervisor::live::LiveSink;
use crate::supervisor::patience::{Patience, Peer};
use crate::supervisor::samples;
use crate::supervisor::settings::{Options, SinkSettings};
use crate::supervisor::standstill::{ABSENT, Cause, Scope};
use crate::supervisor::starts;
use crate::supervisor::startup_line::{Promise, TopicIds};
use crate::supervisor::subscription::Subscription;
use crate::supervisor::table_owners::refuse_conflicts;
use crate::topics::Topics;
use crate::writer::{ConfigSource, open_on};

/// How often an unknown topic is asked for before it counts as missing: right after it was made, brokers differ about it for tens of milliseconds.
const UNKNOWN_CONFIRMED: u32 = 3;

/// The states for a privilege that is missing: Postgres's, and that of MySQL and MariaDB.
const DENIED: [&str; 2] = ["42501", "42000"];

/// What the checks found out.
pub struct Checked {
    /// The group-less client.
    pub monitor: Monitor,
    /// Whose rows these will be.
    pub identity: Identity,
    /// Target of each topic, those that match a pattern now among them.
    pub targets: BTreeMap<Arc<str>, Arc<str>>,
    /// Partition count of each topic that exists.
    pub partitions: BTreeMap<Arc<str>, i32>,
    /// With `until_end`: the last stable offsets at the start.
    pub ends: BTreeMap<TopicPartition, i64>,
    /// For people: what is taken from the group that `start` names.
    #[doc(hidden)]
    pub start: Option<String>,
    /// For people: whether the mirrored offsets are the stored ones.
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

/// Checks a sink's surroundings, in the order in which people can mend them. With `wait`, what does not answer is waited for.
///
/// # Errors
/// The first thing that a person must mend; without `wait` also what does not answer.
pub async fn check<S: Store, K: Sink<S>>(
    settings: &SinkSettings,
    store: &Arc<S>,
    config: &ConfigSource<K::Config>,
    wait: bool,
) -> Result<Checked, Failure> {
    let live = wait.then(|| LiveSink::new(Arc::clone(&settings.name), Arc::clone(&settings.group)));
    check_for::<S, K>(settings, &Options::default(), store, config, live.as_ref()).await
}

/// The same without waiting, for a sink of the file with its `start` and `mirror_offsets`.
///
/// # Errors
/// As [`check`].
pub async fn rehearse<S: Store, K: Sink<S>>(
    kafka: &KafkaSection,
    sink: &SinkSection,
    store: &Arc<S>,
    config: &ConfigSource<K::Config>,
) -> Result<Checked, Failure> {
    check_for::<S, K>(
        &SinkSettings::for_store(kafka, sink),
        &Options::from_section(sink),
        store,
        config,
        None,
    )
    .await
}

/// The same; what is waited for is told there, and without it nothing is.
pub(crate) async fn check_for<S: Store, K: Sink<S>>(
    settings: &SinkSettings,
    options: &Options,
    store: &Arc<S>,
    config: &ConfigSource<K::Config>,
    live: Option<&LiveSink>,
) -> Result<Checked, Failure> {
    let seen_ids = options.dedupe.as_ref().map(|_| inbox::of(&**store)).transpose()?;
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
    let matches = Matches::<S, K> { settings, options, store, config, topics: &topics };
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
    if let Some(dedupe) = &options.dedupe {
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
        if let Some(dedupe) = &options.dedupe {
            tracing::info!("{}: {dedupe}", settings.name);
        }
    }
    let mirrored = patience.wait(Peer::Database, || was_mirrored(&**store)).await?;
    let handover = Handover::new(settings, options, mirrored, &**store, &monitor, &watched)?;
    // The note comes before the guard can refuse, so that removing the option cannot lift a refusal.
    if wait && options.mirror_offsets && !mirrored {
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
        samples::look::<S, K>(settings, options, store, &monitor, sink, &partitions).await?;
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
        // Should their rows be lost before a claim, that must not begin them at their beginning.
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
        mirror: mirror.filter(|_| options.mirror_offsets),
        left_out,
        handover,
        begun,
        unidentified: TopicSet::default(),
        subscription,
        completeness,
    })
}

/// Opens the sink for topics that have come, which begin at their beginning whatever the policy says, and looks whether their targets may be filled; gives the target
/// of each.
pub(crate) async fn look_at_targets<S: Store, K: Sink<S>>(
    settings: &SinkSettings,
    store: &Arc<S>,
    config: &ConfigSource<K::Config>,
    partitions: &BTreeMap<Arc<str>, i32>,
    subscription: &Subscription,
) -> Result<Vec<(Arc<str>, String)>, Failure> {
    let names: BTreeSet<String> = partitions.keys().map(|name| name.to_string()).collect();
    let opened = opened::<S, K>(settings, store, config, &names).await?;
    // A table that a topic of this sink fills already may have rows.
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

/// The first start of a pattern.
struct First<'c, S> {
    settings: &'c SinkSettings,
    store: &'c Arc<S>,
    monitor: &'c Monitor,
    identity: &'c Identity,
    targets: &'c BTreeMap<Arc<str>, Arc<str>>,
}

impl<S: Store> First<'_, S> {
    /// Records the topics that match a pattern at its first start by the policy, and then the pattern itself, with no partitions: a match without a record that is
    /// found later, also after a time in which no process ran, begins at its beginning. In this order, so that a start that is cut short is begun again.
    async fn matches(&self, topics: &Topics, matching: &[(Arc<str>, i32)]) -> Result<(), Failure> {
        let patterns: Vec<Arc<str>> = topics.patterns().iter().map(|one| Arc::clone(one.text())).collect();
        if patterns.is_empty() {
            return Ok(());
        }
        let recorded = self.store.recorded(&patterns).await?;
        for (pattern, _) in topics.patterns().iter().zip(recorded).filter(|(_, known)| known.is_none()) {
            let names: Vec<Arc<str>> =
                matching.iter().map(|(name, _)| name).filter(|name| pattern.matches(name)).cloned().collect();
            let recorded = self.store.recorded(&names).await?;
            let new: Vec<Arc<str>> = names
                .into_iter()
                .zip(recorded)
                .filter(|(_, known)| known.is_none())
                .map(|(name, _)| name)
                .collect();
            for facts in self.monitor.topics(&new).await.map_err(starts::from_kafka)? {
                self.record(facts).await?;
            }
            let name = Arc::clone(pattern.text());
            let topic = TopicIdentity { target: Arc::clone(&name), name, id: "".into() };
            let starts =
                Starts { topic, policy: self.settings.start, first: Vec::new(), beginning: Vec::new() };
            self.store.register(self.identity, &starts).await?;
        }
        Ok(())
    }

    async fn record(&self, facts: TopicFacts) -> Result<(), Failure> {
        // Gone again since it was listed: it comes later, if it comes.
        let TopicState::Exists { id, partitions } = facts.state else { return Ok(()) };
        let target = self.targets.get(&facts.name).cloned();
        let target = target.unwrap_or_else(|| Arc::clone(&self.settings.name));
        let topic = TopicIdentity { name: facts.name, id: id.unwrap_or_default().into(), target };
        let starts = starts::of_topic(self.monitor, &topic, partitions, self.settings.start, true).await?;
        self.store.register(self.identity, &starts).await
    }
}

/// The first question to Kafka: here an address that is wrong shows.
pub(crate) async fn cluster_id(monitor: &Monitor, settings: &SinkSettings) -> Result<String, Failure> {
    monitor.cluster_id().await.map_err(|error| {
        let brokers = settings.kafka.get("bootstrap.servers").map(Secret::expose).unwrap_or_default();
        let message = monitor.explain(&error, brokers);
        Failure { message, ..starts::from_kafka(error) }
    })
}

/// Refuses brokers that lack the group protocol or the transactions that the sink needs.
async fn refuse_unsupported(
    monitor: &Monitor,
    settings: &SinkSettings,
    transactions: Option<Transactions>,
) -> Result<(), Failure> {
    let mut refusal = monitor.unsupported_protocol(settings.protocol).await.map_err(starts::from_kafka)?;
    if let (None, Some(kind)) = (&refusal, transactions) {
        refusal = monitor.unsupported_transactions(kind).await.map_err(starts::from_kafka)?;
    }
    refusal.map_or(Ok(()), |refusal| Err(Failure::fatal(refusal)))
}

/// The sink, none when there is no topic yet, and the target of each topic.
struct Opened<K> {
    sink: Option<K>,
    tables: Vec<(Arc<str>, String)>,
}

async fn opened<S: Store, K: Sink<S>>(
    settings: &SinkSettings,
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

/// Topics that do not exist are waited for, and what comes of that depends on whether there ever were any of these names.
async fn tell_of_absent<S: Store>(
    settings: &SinkSettings,
    store: &Arc<S>,
    monitor: &Monitor,
    unknown: &[Arc<str>],
    live: Option<&LiveSink>,
) -> Result<(), Failure> {
    let Some(live) = live else { return Ok(()) };
    for (topic, recorded) in unknown.iter().zip(store.recorded(unknown).await?) {
        let why = if recorded.is_none_or(|partitions| partitions == 0) {
            let meant = match monitor.meant(topic).await {
                Ok(Some(near)) => format!(". Did you mean {near}?"),
                _ => String::new(),
            };
            format!("does not exist; waiting for it, and it will be read from its beginning{meant}")
        } else {
            let reset = format!("reset {} {topic} --to earliest --reason \"...\"", settings.name);
            format!(
                "does not exist any more, but it has stored offsets. If it is created again, it will not be \
                 read until you run: {}",
                crate::command_hints::command(reset)
            )
        };
        live.stands(Scope::Topic(Arc::clone(topic)), Cause::Topic, ABSENT, &why, "");
    }
    Ok(())
}

/// Records topics that do not exist yet with no partitions: once they are made, they are read from their beginning, whatever the policy.
async fn absent<S: Store>(
    settings: &SinkSettings,
    store: &Arc<S>,
    identity: &Identity,
    unknown: &[Arc<str>],
    targets: &BTreeMap<Arc<str>, Arc<str>>,
) -> Result<(), Failure> {
    for name in unknown {
        let target = targets.get(name).cloned().unwrap_or_else(|| Arc::clone(&settings.name));
        let topic = TopicIdentity { name: Arc::clone(name), id: "".into(), target };
        let starts = Starts { topic, policy: settings.start, first: Vec::new(), beginning: Vec::new() };
        store.register(identity, &starts).await?;
    }
    Ok(())
}

/// The topics whose first claim would begin before the end: all of them, but for the policy `latest` only matches that came later than their pattern.
async fn claimed_from_the_past<S: Store>(
    settings: &SinkSettings,
    store: &Arc<S>,
    topics: &Topics,
    tables: &[(Arc<str>, String)],
) -> Result<BTreeSet<Arc<str>>, Failure> {
    let names = tables.iter().map(|(topic, _)| topic);
    if settings.start != StartPolicy::Latest {
        return Ok(names.cloned().collect());
    }
    let mut past = BTreeSet::new();
    for pattern in topics.patterns() {
        if store.recorded(&[Arc::clone(pattern.text())]).await?.iter().all(Option::is_none) {
            continue;
        }
        let matches = |topic: &&Arc<str>| !topics.is_named(topic) && pattern.matches(topic);
        past.extend(names.clone().filter(matches).cloned());
    }
    Ok(past)
}

/// A first claim that does not begin at the end must not fill a target that has rows already: after a group was renamed, or another database was named,
/// everything would be there twice. `tables` is where the topics go, `past` those whose first claim would not begin at the end.
async fn first_claims<S: Store, K: Sink<S>>(
    settings: &SinkSettings,
    store: &Arc<S>,
    sink: Option<&K>,
    partitions: &BTreeMap<Arc<str>, i32>,
    tables: &[(Arc<str>, String)],
    past: &BTreeSet<Arc<str>>,
) -> Result<(), Failure> {
    let Some(sink) = sink.filter(|_| !settings.into_rows) else { return Ok(()) };
    let mut topics: BTreeMap<&str, Vec<Arc<str>>> = BTreeMap::new();
    for (topic, table) in tables {
        topics.entry(table).or_default().push(Arc::clone(topic));
    }
    // Opened when a table has to be looked at, and dropped, which is a rollback.
    let mut looking = None;
    for (table, topics) in topics {
        if !topics.iter().any(|topic| past.contains(topic)) || begun(store, partitions, &topics).await? {
            continue;
        }
        let Some(topic) = topics.first() else { continue };
        store.may_begin(table).await?;
        let tx = match &mut looking {
            Some(tx) => tx,
            None => looking.insert(store.begin(store.connect().await?, K::STATEMENTS).await?),
        };
        let holds = sink.holds_rows(tx, topic).await;
        let name = &settings.name;
        let holds = holds.map_err(|error| {
            let failure = match error {
                SinkError::Failed(failure) => failure,
                SinkError::Bad(_) => Failure::fatal(
                    "the connector reported bad records while checking whether the table has rows",
                ),
            };
            let is_denied = failure.sql_state.as_deref().is_some_and(|state| DENIED.contains(&state));
            if failure.class == Class::SickObject && !is_denied {
                let failure = Failure { class: Class::Transient, ..failure };
                return failure.context(&format!(
                    "sinks.{name}: {table} is locked by another session or cannot be used"
                ));
            }
            failure.context(&format!(
                "sinks.{name}: cannot check whether {table} holds rows (GRANT SELECT on it, or set \
                 into_rows = \"accept\")"
            ))
        })?;
        if holds {
            return Err(Failure::fatal(format!(
                "sinks.{name}: {table} holds rows already, and group {:?} has no stored offset for it: \
                 reading from {} could duplicate rows that another group has written. If the group or the \
                 database was renamed, configure the old name. To continue where Kafka Connect or another \
                 consumer stopped, set sinks.{name}.start = \"group:connect-NAME\" to its group. If the \
                 rows come from elsewhere, set sinks.{name}.into_rows = \"accept\". To read only new \
                 records, set sinks.{name}.start = \"latest\"",
                settings.group, settings.start
            )));
        }
    }
    Ok(())
}

/// Whether any of these topics was claimed before in this group, or taken over from the old recipe.
async fn begun<S: Store>(
    store: &Arc<S>,
    partitions: &BTreeMap<Arc<str>, i32>,
    topics: &[Arc<str>],
) -> Result<bool, Failure> {
    if store.recorded(topics).await?.iter().any(|count| count.is_some_and(|count| count > 0)) {
        return Ok(true);
    }
    let places: Vec<TopicPartition> = topics
        .iter()
        .flat_map(|topic| {
            let count = partitions.get(topic).copied().unwrap_or(0);
            (0..count).map(|partition| TopicPartition::new(Arc::clone(topic), partition))
        })
        .collect();
    Ok(!store.rows(&places).await?.is_empty())
}

/// The topics as they are at the start.
struct Existing {
    /// Those that exist, with their partition counts.
    partitions: BTreeMap<Arc<str>, i32>,
    /// Those that do not exist yet: they are waited for while the sink runs, and their partitions then begin at their beginning.
    unknown: Vec<Arc<str>>,
    ids: TopicIds,
}

async fn existing(monitor: &Monitor, topics: &[Arc<str>]) -> Result<Existing, Failure> {
    let mut asked = 0;
    loop {
        asked += 1;
        let facts = monitor.topics(topics).await.map_err(starts::from_kafka)?;
        let mut partitions = BTreeMap::new();
        let mut unknown = Vec::new();
        let mut ids = TopicIds::Told;
        for fact in facts {
            match fact.state {
                TopicState::Exists { id, partitions: count } => {
                    partitions.insert(fact.name, count);
                    if id.is_none() {
                        ids = TopicIds::Untold;
                    }
                }
                TopicState::Unknown => unknown.push(fact.name),
                TopicState::Error(reason) => {
                    return Err(Failure::new(
                        Class::SickObject,
                        format!("topic {:?}: {reason}", &*fact.name),
                    ));
                }
            }
        }
        if unknown.is_empty() || asked >= UNKNOWN_CONFIRMED {
            return Ok(Existing { partitions, unknown, ids });
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

async fn ends(
    monitor: &Monitor,
    partitions: &BTreeMap<Arc<str>, i32>,
) -> Result<BTreeMap<TopicPartition, i64>, Failure> {
    let places: Vec<TopicPartition> = partitions
        .iter()
        .flat_map(|(topic, count)| {
            (0..*count).map(|partition| TopicPartition::new(Arc::clone(topic), partition))
        })
        .collect();
    let ends = starts::all_ends(monitor, &places).await?;
    Ok(places.into_iter().zip(ends).map(|(place, ends)| (place, ends.last_stable)).collect())
}

/// A configuration error ends the start. Anything else that keeps a sink from opening, such as a missing
/// table, is fixed in the database, so the start waits for it just as a running sink does.
fn retry_unless_config_error(failure: Failure) -> Failure {
    match failure.class {
        Class::Fatal if !failure.is_configuration_error() => Failure { class: Class::SickObject, ..failure },
        _ => failure,
    }
}

/// What is wrong with our tables is fixed in the database.
pub(crate) fn of_our_tables(failure: Failure) -> Failure {
    match failure.class {
        Class::Fatal => Failure { class: Class::SickObject, ..failure },
        _ => failure,
    }
}
