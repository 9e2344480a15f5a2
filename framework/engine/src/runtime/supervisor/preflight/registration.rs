//! Records patterns and missing topics in the store, so that a topic that appears later is read from its
//! beginning.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::clients::kafka::{Monitor, TopicFacts, TopicState};
use crate::config::SinkConfig;
use crate::model::error::Failure;
use crate::model::position::StartPolicy;
use crate::model::store::built_in;
use crate::model::store::{Identity, Starts, Store, StoredIdentity, TopicIdentity, copies};
use crate::model::topics::Topics;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::stalls::{ABSENT, StallCause, StallScope};
use crate::runtime::supervisor::starts;

/// Registers existing topics before their first claim, and the patterns that a sink uses for the first time.
pub(super) struct TopicRegistrar<'c, S> {
    pub(super) settings: &'c SinkConfig,
    pub(super) store: &'c Arc<S>,
    pub(super) monitor: &'c Monitor,
    pub(super) identity: &'c Identity,
    pub(super) targets: &'c BTreeMap<Arc<str>, Arc<str>>,
}

impl<S: Store> TopicRegistrar<'_, S> {
    /// Registers the topics that match a new pattern at the positions of the start policy, and then the
    /// pattern itself as a topic without partitions. Any unrecorded match that is found later is read from
    /// its beginning, even if it was created while no process ran. The pattern comes last, so that an
    /// interrupted start is repeated.
    pub(super) async fn matches(&self, topics: &Topics, matching: &[(Arc<str>, i32)]) -> Result<(), Failure> {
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
            self.topics(&new, self.settings.start).await?;
            self.store.register(self.identity, &starts::of_name(pattern.text(), self.settings.start)).await?;
        }
        Ok(())
    }

    /// Registers these topics at the positions of a start policy.
    pub(super) async fn topics(&self, names: &[Arc<str>], policy: StartPolicy) -> Result<(), Failure> {
        for facts in self.monitor.topics(names).await.map_err(starts::from_kafka)? {
            self.record(facts, policy).await?;
        }
        Ok(())
    }

    async fn record(&self, facts: TopicFacts, policy: StartPolicy) -> Result<(), Failure> {
        // The topic was deleted since it was listed. If it is created again, it counts as a new topic.
        let TopicState::Exists { id, partitions } = facts.state else { return Ok(()) };
        let target = self.targets.get(&facts.name).cloned();
        let target = target.unwrap_or_else(|| Arc::clone(&self.settings.name));
        let topic = TopicIdentity { name: facts.name, id: id.unwrap_or_default().into(), target };
        let starts = starts::of_topic(self.monitor, &topic, partitions, policy, true).await?;
        self.store.register(self.identity, &starts).await
    }
}

/// Raises a stall for each topic that does not exist. The message depends on whether the topic has stored
/// offsets.
pub(super) async fn report_missing_topics<S: Store>(
    settings: &SinkConfig,
    store: &Arc<S>,
    monitor: &Monitor,
    cluster_id: &str,
    unknown: &[Arc<str>],
    live: Option<&LiveSink>,
) -> Result<(), Failure> {
    let Some(live) = live else { return Ok(()) };

    for (topic, recorded) in unknown.iter().zip(store.recorded(unknown).await?) {
        let is_foreign =
            |row: &StoredIdentity| row.place.topic == *topic && row.is_of_other_cluster(cluster_id);
        let why = if recorded.is_none_or(|partitions| partitions == 0) {
            let meant = match monitor.meant(topic).await {
                Ok(Some(near)) => format!(". Did you mean {near}?"),
                _ => String::new(),
            };
            let is_held = settings.requires_offsets && recorded.is_none();
            let outlook = if is_held { "once reset has given it a position" } else { "from its beginning" };
            format!("does not exist; waiting for it, and it will be read {outlook}{meant}")
        } else if built_in::group_identities(&**store).await?.iter().any(is_foreign) {
            format!(
                "does not exist here, and its stored offsets belong to another Kafka cluster. If a mirror has \
                 added a prefix, put the name of the copy in topics. {}",
                copies::advice(&settings.name, topic)
            )
        } else {
            let reset = format!("reset {} {topic} --to earliest --reason \"...\"", settings.name);
            format!(
                "does not exist any more, but it has stored offsets. If it is created again, it will not be \
                 read without a reset. To write all its records, which repeats any that were written before, \
                 run: {}",
                crate::util::command_hints::command(reset)
            )
        };

        live.raise_stall(StallScope::Topic(Arc::clone(topic)), StallCause::Topic, ABSENT, &why, "");
    }
    Ok(())
}

/// Registers the topics that do not exist yet with no partitions, so that they are later read from their
/// beginning whatever the start policy is.
pub(super) async fn register_missing_topics<S: Store>(
    settings: &SinkConfig,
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
