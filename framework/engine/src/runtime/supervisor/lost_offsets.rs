//! Keeps lost offsets from passing for a first start.
//!
//! A store that has lost all its tables looks like a new one. Two facts survive that loss: `start = "none"`
//! in the configuration, and the offsets that the sink has mirrored to Kafka. The startup checks consult
//! them, and so does the first claim of a topic, because the tables can be lost while a process is running.
//!
//! Invariant: a topic that this module holds back gets no offset rows. Nothing is mirrored for it then, so
//! the offsets in Kafka stay as they are until an operator has set a position.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::clients::kafka::Monitor;
use crate::config::{NONE_NEEDS_NAMES, SinkConfig};
use crate::model::error::Failure;
use crate::model::position::StartPolicy;
use crate::model::record::TopicPartition;
use crate::model::store::halts::HARMLESS_START;
use crate::model::store::{Identity, Store};
use crate::model::topics::{Pattern, Topics};
use crate::runtime::supervisor::handover::{HandoverGuard, MirroredGroup};
use crate::runtime::supervisor::starts::{self, places};
use crate::util::command_hints::{RECOVERING_OFFSETS, command, position_advice};

/// The topics that must not be given a first position, each with the mirrored offsets of its partitions.
pub(super) type HeldTopics = BTreeMap<Arc<str>, BTreeMap<TopicPartition, i64>>;

/// Finds the topics whose offsets may have been lost.
pub(crate) struct LostOffsetsGuard {
    group: Arc<str>,
    topics: Topics,
    /// Whether the sink has `start = "none"`.
    requires_offsets: bool,
    /// The consumer group at whose offsets the sink is configured to start.
    start_group: Option<String>,
    mirror: Option<Arc<MirroredGroup>>,
}

impl LostOffsetsGuard {
    pub(super) fn new(
        settings: &SinkConfig,
        store: &impl Store,
        handover: &HandoverGuard,
    ) -> Result<Self, Failure> {
        let topics = settings.selection()?;
        let requires_offsets = settings.options.requires_offsets;
        if requires_offsets && store.seat().is_some() && !topics.patterns().is_empty() {
            return Err(Failure::configuration(format!("sinks.{}.start: {NONE_NEEDS_NAMES}", settings.name)));
        }

        Ok(Self {
            group: Arc::clone(&settings.group),
            topics,
            requires_offsets,
            start_group: settings.start_group.clone(),
            // A volatile target loses its data together with its offsets, and is then filled again.
            mirror: handover.mirrored_group.clone().filter(|_| !store.is_volatile()),
        })
    }

    /// Returns those of the topics that are held back. `partitions` has their partition counts.
    pub(super) async fn held_topics(
        &self,
        store: &impl Store,
        partitions: &BTreeMap<Arc<str>, i32>,
    ) -> Result<HeldTopics, Failure> {
        let mut held = HeldTopics::new();
        if partitions.is_empty() || (!self.requires_offsets && self.mirror.is_none()) {
            return Ok(held);
        }

        let mut new = without_offsets(store, partitions).await?;
        if new.is_empty() {
            return Ok(held);
        }

        // A loss would have taken the record of a pattern too. A match without offsets was therefore created
        // later, or after the moment to which the store was restored, and is read from its beginning.
        let patterns = self.new_patterns(store).await?;
        new.retain(|topic, _| {
            self.topics.is_named(topic) || patterns.iter().any(|pattern| pattern.matches(topic))
        });

        if let Some(mirror) = self.mirror.as_ref().filter(|_| !new.is_empty()) {
            let mirrored = mirror.own_offsets(&places(&new)).await?;

            // Another process may have stored and mirrored the first offsets in the meantime.
            new = without_offsets(store, &new).await?;
            for (place, offset) in mirrored.into_iter().filter(|(place, _)| new.contains_key(&place.topic)) {
                held.entry(Arc::clone(&place.topic)).or_default().insert(place, offset);
            }
        }

        if self.requires_offsets {
            for topic in new.into_keys() {
                held.entry(topic).or_default();
            }
        }
        Ok(held)
    }

    /// With `start = "none"`, records each pattern once all its matches have stored offsets.
    pub(super) async fn record_patterns(
        &self,
        store: &impl Store,
        monitor: &Monitor,
        identity: &Identity,
    ) -> Result<(), Failure> {
        let patterns = if self.requires_offsets { self.new_patterns(store).await? } else { Vec::new() };
        if patterns.is_empty() {
            return Ok(());
        }

        let matching = monitor.matching(&self.topics).await.map_err(starts::from_kafka)?;
        let waiting = without_offsets(store, &BTreeMap::from_iter(matching)).await?;
        for pattern in patterns {
            if !waiting.keys().any(|topic| pattern.matches(topic)) {
                store.register(identity, &starts::of_name(pattern.text(), StartPolicy::Earliest)).await?;
            }
        }
        Ok(())
    }

    /// Says why these topics are held back.
    pub(super) fn explain(&self, held: &HeldTopics) -> String {
        let topics = Vec::from_iter(held.keys().map(|topic| &**topic)).join(", ");
        let mut reason = format!("group {:?} has no stored offsets for {topics}", self.group);
        if self.requires_offsets {
            reason += ", and start is \"none\"";
        }

        let mirrored = Vec::from_iter(held.values().flatten().map(|(place, at)| format!("{place} at {at}")));
        if !mirrored.is_empty() {
            let beginning = match &self.start_group {
                Some(group) => format!("at the offsets of group {group:?}"),
                None => "where the sink first began".to_owned(),
            };
            reason += &format!(
                ". The sink has run before, because Kafka has its mirrored offsets: {}. After a loss, they can \
                 be too low. After a restore, they are too high. If the restored tables do not reflect the topic \
                 yet, the position is {beginning}. Otherwise, the stored offsets are lost or hidden",
                mirrored.join(", ")
            );
        }
        reason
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
}

/// Says how to give a position to topics that have none. The command is named only if writing all their
/// records `is_harmless`.
pub(super) fn advice(sink: &str, held: &HeldTopics, is_harmless: bool) -> String {
    if !is_harmless {
        return position_advice();
    }

    let topics = Vec::from_iter(held.keys().map(|topic| &**topic)).join(" ");
    format!(
        "If the offsets were lost, see {RECOVERING_OFFSETS}. {HARMLESS_START}, run: {}",
        command(format_args!("reset {sink} {topics} --to earliest --reason \"...\""))
    )
}

/// Returns the topics of which the store has neither a record nor an offset row. Adopted rows have no record.
async fn without_offsets(
    store: &impl Store,
    partitions: &BTreeMap<Arc<str>, i32>,
) -> Result<BTreeMap<Arc<str>, i32>, Failure> {
    let names = Vec::from_iter(partitions.keys().cloned());
    let recorded = partitions.clone().into_iter().zip(store.recorded(&names).await?);
    let mut new = BTreeMap::from_iter(recorded.filter(|(_, count)| count.is_none()).map(|(topic, _)| topic));

    if !new.is_empty() {
        for row in store.rows(&places(&new)).await? {
            new.remove(&row.place.topic);
        }
    }
    Ok(new)
}
