//! Collects the evidence for a start from the store, the sink's consumer group, the logs and the targets.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::target::TargetProbe;
use super::{Decision, Evidence, History, StartOption, TargetFacts, decide};
use crate::clients::kafka::{GroupProgress, Monitor};
use crate::config::{NONE_NEEDS_NAMES, SinkConfig};
use crate::model::error::Failure;
use crate::model::position::StartPolicy;
use crate::model::record::TopicPartition;
use crate::model::settings::OnExpired;
use crate::model::sink::ReloadNeed;
use crate::model::store::built_in;
use crate::model::store::{Identity, Store, overrides};
use crate::model::topics::{Pattern, Topics};
use crate::runtime::erased::{ErasedConfig, ErasedStore};
use crate::runtime::supervisor::claimer::TopicSet;
use crate::runtime::supervisor::handover::{HandoverGuard, OwnGroup};
use crate::runtime::supervisor::starts::{self, places};
use crate::runtime::supervisor::startup_retry::{AwaitedService, StartupRetry};
use crate::util::ordered::ordered_map;

type OffsetMap = BTreeMap<TopicPartition, i64>;
type Histories = BTreeMap<Arc<str>, History>;
pub(crate) type TopicStarts = BTreeMap<Arc<str>, TopicStart>;

/// The decision for one topic, with the offsets that its messages show.
#[derive(Clone, Debug)]
pub(crate) struct TopicStart {
    pub(crate) decision: Decision,
    pub(crate) history: History,
    pub(crate) stored: OffsetMap,
    /// The offsets of another program that are ahead of the sink.
    pub(crate) foreign: OffsetMap,
    /// The offsets that the sink has mirrored. It is empty if the sink does not mirror.
    pub(crate) mirrored: OffsetMap,
    pub(super) reload_need: ReloadNeed,
}

/// Finds out how the topics of one sink start.
pub(crate) struct StartGuard {
    pub(super) sink: Arc<str>,
    pub(super) group: Arc<str>,
    pub(super) start: StartOption,
    /// The consumer group at whose offsets the sink is configured to start.
    pub(super) start_group: Option<String>,
    topics: Topics,
    on_expired: OnExpired,
    mirror_offsets: bool,
    monitor: Monitor,
    own_group: Option<Arc<OwnGroup>>,
    target: TargetProbe,
}

impl StartGuard {
    pub(in crate::runtime::supervisor) fn new(
        settings: &SinkConfig,
        store: &Arc<ErasedStore>,
        target_config: &ErasedConfig,
        monitor: &Monitor,
        handover: &HandoverGuard,
    ) -> Result<Self, Failure> {
        let topics = settings.selection()?;
        let start = match &settings.start_group {
            _ if settings.requires_offsets => StartOption::None,
            Some(_) => StartOption::Group,
            None => StartOption::Policy(settings.start),
        };
        if start == StartOption::None && store.seat().is_some() && !topics.patterns().is_empty() {
            return Err(Failure::configuration(format!("sinks.{}.start: {NONE_NEEDS_NAMES}", settings.name)));
        }

        Ok(Self {
            sink: Arc::clone(&settings.name),
            group: Arc::clone(&settings.group),
            start,
            start_group: settings.start_group.clone(),
            topics,
            on_expired: settings.on_expired,
            mirror_offsets: settings.mirror_offsets,
            monitor: monitor.clone(),
            own_group: handover.own_group.clone(),
            target: TargetProbe::new(settings, store, target_config),
        })
    }

    /// Decides the start of these topics. `partitions` has their partition counts, and `claimed` has the
    /// topics that this process has claimed before.
    pub(crate) async fn examine(
        &self,
        store: &impl Store,
        partitions: &BTreeMap<Arc<str>, i32>,
        claimed: &TopicSet,
        retry: StartupRetry<'_>,
    ) -> Result<TopicStarts, Failure> {
        if partitions.is_empty() {
            return Ok(TopicStarts::new());
        }

        let read_store = || retry.database(|| self.read_store(store, partitions, claimed));
        let (mut histories, mut stored) = read_store().await?;
        loop {
            let starts = self.decide_all(store, &histories, &stored, &places(partitions), retry).await?;
            if !starts.values().any(|start| start.decision.holds_back()) {
                return Ok(starts);
            }

            // Another process of this sink may have started in the meantime, and have left that evidence.
            let earlier = histories;
            (histories, stored) = read_store().await?;
            if histories == earlier {
                return Ok(starts);
            }
        }
    }

    /// Returns the offset of the other program for each claimed partition that must stop because of it.
    pub(crate) async fn overtaken(
        &self,
        store: &impl Store,
        claimed: &OffsetMap,
    ) -> Result<OffsetMap, Failure> {
        let places = Vec::from_iter(claimed.keys().cloned());
        let histories = places.iter().map(|place| (Arc::clone(&place.topic), History::Stored)).collect();

        let starts = self.decide_all(store, &histories, claimed, &places, StartupRetry::NEVER).await?;
        let stopped = starts.into_values().filter(|start| start.decision == Decision::StopOvertaken);
        Ok(stopped.flat_map(|start| start.foreign).collect())
    }

    /// With `start = "none"`, records each pattern once all its matches have stored offsets.
    pub(crate) async fn record_patterns(
        &self,
        store: &impl Store,
        identity: &Identity,
    ) -> Result<(), Failure> {
        let patterns =
            if self.start == StartOption::None { self.new_patterns(store).await? } else { Vec::new() };
        if patterns.is_empty() {
            return Ok(());
        }

        let matching = self.monitor.matching(&self.topics).await.map_err(starts::from_kafka)?;
        let (histories, _) = self.read_store(store, &ordered_map(matching), &TopicSet::default()).await?;
        for pattern in patterns {
            if !histories
                .iter()
                .any(|(topic, history)| *history == History::Unknown && pattern.matches(topic))
            {
                store.register(identity, &starts::of_name(pattern.text(), StartPolicy::Earliest)).await?;
            }
        }
        Ok(())
    }

    /// Returns the history of each topic, and the stored offsets.
    async fn read_store(
        &self,
        store: &impl Store,
        partitions: &BTreeMap<Arc<str>, i32>,
        claimed: &TopicSet,
    ) -> Result<(Histories, OffsetMap), Failure> {
        // A pattern is recorded after its first matches, so it must be read before them.
        let new_patterns = self.new_patterns(store).await?;
        let names = Vec::from_iter(partitions.keys().cloned());
        let counts = store.recorded(&names).await?;

        // Adopted offsets have no record of their topic. Other offsets matter only beside those of a group.
        let wanted = partitions.clone().into_iter().zip(&counts);
        let wanted = wanted.filter(|(_, count)| count.is_none() || self.own_group.is_some());
        let wanted = places(&wanted.map(|(topic, _)| topic).collect());
        let rows = if wanted.is_empty() { Vec::new() } else { store.rows(&wanted).await? };
        let with_rows = BTreeSet::from_iter(rows.iter().map(|row| Arc::clone(&row.place.topic)));

        let history = |topic: &Arc<str>, count: Option<i32>| match count {
            None if claimed.contains(topic) => History::Lost,
            _ if count.is_some_and(|count| count > 0) || with_rows.contains(topic) => History::Stored,
            None if self.topics.is_named(topic) || new_patterns.iter().any(|one| one.matches(topic)) => {
                History::Unknown
            }
            _ => History::Awaited,
        };
        let histories =
            names.iter().zip(counts).map(|(topic, count)| (Arc::clone(topic), history(topic, count)));
        Ok((histories.collect(), rows.into_iter().map(|row| (row.place, row.offset)).collect()))
    }

    async fn new_patterns(&self, store: &impl Store) -> Result<Vec<&Pattern>, Failure> {
        let patterns = self.topics.patterns();
        if patterns.is_empty() {
            return Ok(Vec::new());
        }

        let names = Vec::from_iter(patterns.iter().map(|pattern| Arc::clone(pattern.text())));
        let recorded = patterns.iter().zip(store.recorded(&names).await?);
        Ok(recorded.filter(|(_, count)| count.is_none()).map(|(pattern, _)| pattern).collect())
    }

    /// Adds the evidence from Kafka and from the targets to that from the store, and decides.
    async fn decide_all(
        &self,
        store: &impl Store,
        histories: &Histories,
        stored: &OffsetMap,
        places: &[TopicPartition],
        retry: StartupRetry<'_>,
    ) -> Result<TopicStarts, Failure> {
        let GroupProgress { mirrored, foreign } = match &self.own_group {
            Some(group) => retry.wait(AwaitedService::Group, || group.progress(places)).await?,
            None => GroupProgress::default(),
        };

        // Only a topic without stored offsets is compared with the beginning of its log.
        let is_stored = |place: &TopicPartition| histories.get(&place.topic) == Some(&History::Stored);
        let (with_offsets, without_offsets): (OffsetMap, OffsetMap) =
            foreign.into_iter().partition(|(place, _)| is_stored(place));
        let mut compared = places.to_vec();
        compared.retain(|place| {
            !is_stored(place) && (built_in::is_volatile(store) || without_offsets.contains_key(place))
        });
        let beginnings = retry.kafka(|| self.beginnings(&compared)).await?;

        let ahead = ahead_of(stored, with_offsets);
        let mut foreign = retry.database(|| overrides::remaining(store, &ahead)).await?;
        foreign.extend(ahead_of(&beginnings, without_offsets));

        let evidence = histories.iter().map(|(topic, history)| {
            let evidence = Evidence {
                history: *history,
                start: self.start,
                on_expired: self.on_expired,
                mirror_offsets: self.mirror_offsets,
                is_volatile: built_in::is_volatile(store),
                has_foreign_progress: !of_topic(&foreign, topic).is_empty(),
                has_mirrored_offsets: !of_topic(&mirrored, topic).is_empty(),
                has_expired_records: of_topic(&beginnings, topic).values().any(|offset| *offset > 0),
                target: TargetFacts::UNKNOWN,
            };
            (topic, evidence)
        });
        let evidence = Vec::from_iter(evidence);

        // A target can count as empty only if no offset of its topic is left.
        let examined = evidence.iter().filter(|(_, evidence)| evidence.needs_target());
        let examined = examined.map(|(topic, _)| (Arc::clone(topic), of_topic(stored, topic).is_empty()));
        let examined = ordered_map(examined);
        let targets = retry.database(|| self.target.examine(&examined)).await?;

        let start = |(topic, evidence): (&Arc<str>, Evidence)| {
            let target = targets.get(topic).copied().unwrap_or(TargetFacts::UNKNOWN);
            let start = TopicStart {
                decision: decide(&Evidence { target, ..evidence }),
                history: evidence.history,
                stored: of_topic(stored, topic),
                foreign: of_topic(&foreign, topic),
                mirrored: if self.mirror_offsets { of_topic(&mirrored, topic) } else { OffsetMap::new() },
                reload_need: target.reload_need,
            };
            (Arc::clone(topic), start)
        };
        Ok(evidence.into_iter().map(start).collect())
    }

    async fn beginnings(&self, places: &[TopicPartition]) -> Result<OffsetMap, Failure> {
        if places.is_empty() {
            return Ok(OffsetMap::new());
        }

        let offsets = starts::resolve(&self.monitor, places, StartPolicy::Earliest).await?;
        Ok(places.iter().cloned().zip(offsets).collect())
    }

    /// Returns whether an operator can be told to write these topics from their beginning.
    pub(crate) async fn is_start_harmless(&self, held: &TopicStarts) -> bool {
        // After another run, `reset` accepts only empty targets.
        let has_run = |start: &TopicStart| !start.mirrored.is_empty() || !start.foreign.is_empty();
        let topics = held.iter().map(|(topic, start)| (Arc::clone(topic), has_run(start))).collect();
        self.target.can_start_over(topics).await
    }
}

/// Keeps those of `offsets` that are beyond the position of their partition.
fn ahead_of(positions: &OffsetMap, mut offsets: OffsetMap) -> OffsetMap {
    offsets.retain(|place, offset| positions.get(place).is_some_and(|position| *offset > *position));
    offsets
}

fn of_topic(offsets: &OffsetMap, topic: &Arc<str>) -> OffsetMap {
    let place = |partition| TopicPartition::new(Arc::clone(topic), partition);
    offsets.range(place(0)..=place(i32::MAX)).map(|(place, offset)| (place.clone(), *offset)).collect()
}
