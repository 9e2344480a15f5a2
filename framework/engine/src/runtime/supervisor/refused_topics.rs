//! Keeps a process away from the topics whose stored offsets belong to another sink, table or cluster.
//!
//! Invariant: a process does not subscribe to a topic of which it could claim no partition, so that other
//! processes keep those partitions. It subscribes as soon as an operator's `reset` has confirmed the change.
//! Until then, it reports the partitions that nobody else reads as refused. The same `reset` refuses the processes
//! that still have the old configuration, which then give the topic up.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::mpsc::UnboundedSender;

use crate::model::record::TopicPartition;
use crate::model::store::built_in;
use crate::model::store::halts::REFUSED;
use crate::model::store::{Store, StoredState};
use crate::runtime::supervisor::live::{LiveSink, PartitionView};
use crate::runtime::supervisor::new_topics::NewTopic;
use crate::runtime::supervisor::preflight::StartupCheckReport;
use crate::runtime::supervisor::stalls::{StallCause, StallScope};
use crate::runtime::supervisor::state::PartitionHalt;
use crate::runtime::supervisor::watch::BackgroundTaskResult;
use crate::util::ordered::ordered_map;

const RETRY_AFTER: Duration = Duration::from_secs(2);
const READ_MAX: Duration = Duration::from_secs(30);

/// The stored offsets that this process could not claim.
#[derive(Default)]
struct Refusals {
    /// The cause and the fix for each refused partition.
    reasons: BTreeMap<TopicPartition, String>,
    /// The topics in which at least one stored offset could be claimed.
    claimable: HashSet<Arc<str>>,
}

impl Refusals {
    async fn read<S: Store>(store: &S, checked: &StartupCheckReport) -> Result<Self, String> {
        let mut refusals = Self::default();
        let places = Vec::from_iter(checked.partitions.iter().flat_map(|(topic, count)| {
            (0..*count).map(|partition| TopicPartition::new(Arc::clone(topic), partition))
        }));
        if places.is_empty() {
            return Ok(refusals);
        }

        let identities = tokio::time::timeout(READ_MAX, built_in::stored_identities(store, &places))
            .await
            .map_err(|_| "reading the stored offsets has timed out".to_owned())?
            .map_err(|failure| format!("cannot read the stored offsets: {failure}"))?;

        for stored in identities {
            let topic = Arc::clone(&stored.place.topic);
            let target = checked.targets.get(&topic);
            let refusal = target.and_then(|target| stored.refusal(&checked.identity.cluster_id, target));

            // A claim waits for a cluster id that the brokers do not report, and has its own advice.
            if refusal.as_ref().is_none_or(|refusal| refusal.is_unknown()) {
                refusals.claimable.insert(Arc::clone(&topic));
            }
            if let Some(refusal) = refusal {
                let advice =
                    PartitionHalt::for_refusal(&refusal).after_refusal(&checked.identity.sink, &topic);
                let reason =
                    if refusal.is_unknown() { refusal.to_string() } else { format!("{refusal}. {advice}") };
                refusals.reasons.insert(stored.place, reason);
            }
        }
        Ok(refusals)
    }

    /// Returns the refused partitions of the topics in which nothing can be claimed.
    fn of_whole_topics(&self) -> impl Iterator<Item = (&TopicPartition, &String)> {
        self.reasons.iter().filter(|(place, _)| !self.claimable.contains(&place.topic))
    }
}

/// Removes the refused topics from the subscription, before a Kafka client is created.
pub(super) async fn withhold<S: Store>(store: &S, checked: &StartupCheckReport) {
    let sink = &checked.identity.sink;
    let refusals = match Refusals::read(store, checked).await {
        Ok(refusals) => refusals,
        Err(reason) => return tracing::warn!("{sink}: {reason}; each claim will check its own partition"),
    };

    for (place, reason) in refusals.of_whole_topics() {
        if checked.subscription.withhold(&place.topic) {
            tracing::error!(
                topic = &*place.topic,
                partition = place.partition,
                "{place} refused: {reason}. Nothing was changed, and this process takes no partition of {} \
                 until then",
                place.topic
            );
        }
    }
}

/// The background task that reads the stored offsets while some are refused, and after a refused claim.
pub(super) struct RefusedTopicWatcher<S> {
    pub(super) store: Arc<S>,
    pub(super) checked: Arc<StartupCheckReport>,
    pub(super) live: Arc<LiveSink>,
    pub(super) to_supervisor: UnboundedSender<BackgroundTaskResult>,
}

impl<S: Store> RefusedTopicWatcher<S> {
    pub(super) async fn watch(self) {
        loop {
            let refusals = Refusals::read(&*self.store, &self.checked).await;
            if let Ok(refusals) = &refusals {
                let is_subscribed = |place: &TopicPartition| self.checked.subscription.contains(&place.topic);
                if refusals.of_whole_topics().any(|(place, _)| is_subscribed(place)) {
                    let _ = self.to_supervisor.send(BackgroundTaskResult::RefusedTopic);
                }
                self.admit_or_report(refusals).await;
            }

            let offsets = refusals.and_then(|refusals| match refusals.reasons.first_key_value() {
                Some((place, reason)) => Err(format!("{place}: {reason}")),
                None => Ok(()),
            });
            let is_settled = offsets.is_ok() && self.withheld_topics().is_empty();
            if self.live.rollout().offsets != Some(Ok(())) {
                self.live.rollout().offsets = Some(offsets);
            }

            if is_settled {
                self.live.refused_claim.notified().await;
            }
            tokio::time::sleep(RETRY_AFTER).await;
        }
    }

    fn withheld_topics(&self) -> Vec<NewTopic> {
        let targets = self.checked.targets.iter();
        targets
            .filter(|(topic, _)| !self.checked.subscription.contains(topic))
            .map(|(topic, target)| NewTopic { topic: Arc::clone(topic), target: Arc::clone(target) })
            .collect()
    }

    /// Subscribes to the withheld topics that have been confirmed, and reports the others.
    async fn admit_or_report(&self, refusals: &Refusals) {
        let withheld = self.withheld_topics();
        if withheld.is_empty() {
            return;
        }
        let held = self.held_partitions().await;

        let mut confirmed = Vec::new();
        for topic in withheld {
            let refused =
                Vec::from_iter(refusals.of_whole_topics().filter(|(place, _)| place.topic == topic.topic));
            self.report(&topic.topic, &refused, held.as_ref());

            if refused.is_empty() {
                let sink = &self.checked.identity.sink;
                tracing::info!("{sink}: the offsets of topic {} belong to this sink now", topic.topic);
                confirmed.push(topic);
            }
        }

        if !confirmed.is_empty() {
            let _ = self.to_supervisor.send(BackgroundTaskResult::NewTopics(confirmed));
        }
    }

    /// Returns the partitions that the members of the consumer group hold, or `None` if that is not known.
    async fn held_partitions(&self) -> Option<HashSet<TopicPartition>> {
        let StartupCheckReport { monitor, identity, .. } = &*self.checked;
        let read = async {
            // This request comes first, because the next must not be sent during an outage.
            let holders = monitor.holders(&identity.group).await.ok()?;
            if !holders.is_empty() {
                return Some(holders.into_iter().flat_map(|member| member.places).collect());
            }

            // If the brokers answer but do not describe the group, the refusal is the best reason to show.
            let Ok(group) = monitor.group_members(&identity.group).await else { return Some(HashSet::new()) };

            // A rebalance is about to assign the partitions. Until then, older brokers list none at all.
            let held = group.members.into_iter().flat_map(|member| member.partitions);
            (!group.is_rebalancing).then(|| held.collect())
        };
        tokio::time::timeout(READ_MAX, read).await.ok()?
    }

    /// Publishes a withheld topic's state. A partition that another process holds is not called refused,
    /// because that reason would be stored, and `status` would show it instead of the partition's progress.
    fn report(
        &self,
        topic: &Arc<str>,
        refused: &[(&TopicPartition, &String)],
        held: Option<&HashSet<TopicPartition>>,
    ) {
        let now = Instant::now();
        let is_unread = |place: &TopicPartition| held.is_some_and(|held| !held.contains(place));
        let unread = ordered_map(refused.iter().copied().filter(|(place, _)| is_unread(place)));

        let view = PartitionView { state: StoredState::Refused.as_str(), stored: None, ends: None };
        let mut shown = self.live.partitions();
        shown.retain(|place, _| place.topic != *topic);
        shown.extend(unread.keys().map(|place| ((*place).clone(), view)));
        drop(shown);

        let mut stalls = self.live.stall_table();
        for place in stalls.partitions_with(StallCause::Claim) {
            if place.topic == *topic && !unread.contains_key(&place) {
                stalls.clear_stall(&(&place).into(), StallCause::Claim, now);
            }
        }
        for (place, reason) in &unread {
            stalls.raise_stall((*place).into(), StallCause::Claim, "", &format!("{REFUSED}{reason}"), now);
        }

        let scope = StallScope::Topic(Arc::clone(topic));
        match refused.first().filter(|_| unread.is_empty()) {
            Some((_, reason)) => {
                stalls.raise_stall(scope, StallCause::Claim, "", &format!("{REFUSED}{reason}"), now);
            }
            None => {
                stalls.clear_stall(&scope, StallCause::Claim, now);
            }
        }
    }
}
