//! Makes the consumer group rebalance if a static member returns with other topics or partitions.
//!
//! With the classic protocol, the brokers give a returning static member its previous assignment without
//! looking at its subscription (KAFKA-12759). A topic or partition that was added in between would never be
//! read. A temporary client therefore takes over the membership and leaves, and the sink joins as a new
//! member. The sink's own client cannot do this, because librdkafka may not leave if it subscribes again.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::unbounded_channel;

use crate::clients::kafka::monitor::GroupMembers;
use crate::clients::kafka::{self, ConsumerCommand, ConsumerEvent, ConsumerSettings, GroupProtocol, Monitor};
use crate::config::SinkConfig;
use crate::model::record::TopicPartition;
use crate::runtime::supervisor::preflight::StartupCheckReport;

/// The time for looking at the group, joining it and leaving it.
const TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Ends the previous membership of the sink's `group.instance.id` if its assignment is out of date. A failure
/// is only logged, because the sink can still read the partitions that it had.
pub(super) async fn drop_outdated_assignment(settings: &SinkConfig, checked: &StartupCheckReport) {
    let topics = checked.subscription.topics();
    // The start of the sink's own client reports a secret that cannot be read.
    let Ok(properties) = settings.properties() else { return };
    // Joining takes a topic, even if all of them are withheld.
    let joined_topics =
        if topics.is_empty() { checked.targets.keys().cloned().collect() } else { topics.clone() };
    let consumer = settings.consumer(&joined_topics, 1, &properties);
    let Some(instance_id) = consumer.instance_id.as_deref() else { return };
    if consumer.protocol != GroupProtocol::Cooperative || joined_topics.is_empty() {
        return;
    }

    let renew = async {
        let group =
            checked.monitor.group_members(&settings.group).await.map_err(|error| error.to_string())?;
        if !is_outdated(&group, instance_id, &topics, &partitions_of(&topics, checked)) {
            return Ok(());
        }

        tracing::info!(
            "{}: the topics or partitions have changed since this group.instance.id got its assignment; \
             joining the consumer group as a new member",
            settings.name
        );
        leave(&consumer, instance_id, &checked.monitor).await
    };
    let result = tokio::time::timeout(TIMEOUT, renew).await;

    if let Err(reason) = result.unwrap_or_else(|_| Err("Kafka did not answer in time".to_owned())) {
        tracing::warn!(
            "{}: this group.instance.id may keep an outdated assignment: {reason}. If `oncesink status` \
             shows partitions without a process, stop this process for longer than session.timeout.ms",
            settings.name
        );
    }
}

/// Returns the partitions that these topics had during the startup checks.
fn partitions_of(topics: &[Arc<str>], checked: &StartupCheckReport) -> Vec<TopicPartition> {
    let counts = topics.iter().filter_map(|topic| checked.partitions.get_key_value(topic));
    counts
        .flat_map(|(topic, count)| (0..*count).map(|number| TopicPartition::new(Arc::clone(topic), number)))
        .collect()
}

fn find_member<'g>(group: &'g GroupMembers, instance_id: &str) -> Option<&'g kafka::GroupMember> {
    group.members.iter().find(|member| member.instance_id.as_deref() == Some(instance_id))
}

/// Returns whether a join would leave a partition without a member, or give us a topic that we do not read.
fn is_outdated(
    group: &GroupMembers,
    instance_id: &str,
    topics: &[Arc<str>],
    partitions: &[TopicPartition],
) -> bool {
    // A new member causes a rebalance, and every rebalance uses the current subscriptions.
    let Some(previous) = find_member(group, instance_id).filter(|_| !group.is_rebalancing) else {
        return false;
    };

    let assigned = BTreeSet::from_iter(group.members.iter().flat_map(|member| &member.partitions));
    partitions.iter().any(|partition| !assigned.contains(partition))
        || previous.partitions.iter().any(|partition| !topics.contains(&partition.topic))
}

/// Joins the group in place of the previous holder of the ID, and leaves it without fetching anything.
async fn leave(settings: &ConsumerSettings, instance_id: &str, monitor: &Monitor) -> Result<(), String> {
    let (sender, mut events) = unbounded_channel();
    let (consumer, _) = kafka::start(settings, 0, sender).map_err(|error| error.to_string())?;

    let follow_group = async {
        loop {
            match events.recv().await {
                Some(ConsumerEvent::Assigned { .. } | ConsumerEvent::Joined) => {
                    consumer.send(ConsumerCommand::Subscribe(Vec::new()));
                }
                Some(ConsumerEvent::Revoked(places)) => {
                    consumer.send(ConsumerCommand::Unassign { places, revoke: true });
                }
                Some(ConsumerEvent::Fatal { reason, .. }) => return reason,
                Some(_) => {}
                None => return "the Kafka client has ended".to_owned(),
            }
        }
    };
    let wait_until_gone = async {
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            let group = monitor.group_members(&settings.group_id).await.map_err(|error| error.to_string())?;
            if find_member(&group, instance_id).is_none() {
                return Ok(());
            }
        }
    };

    tokio::select! {
        reason = follow_group => Err(reason),
        result = wait_until_gone => result,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn partitions(topic: &str, numbers: std::ops::Range<i32>) -> Vec<TopicPartition> {
        numbers.map(|number| TopicPartition::new(topic, number)).collect()
    }

    #[test]
    fn only_an_assignment_that_the_brokers_would_reuse_can_be_outdated() {
        let member = |id: &str, partitions: Vec<TopicPartition>| kafka::GroupMember {
            instance_id: Some(id.to_owned()),
            partitions: partitions.into_iter().collect(),
            ..kafka::GroupMember::default()
        };
        let members = vec![
            member("one", partitions("a", 0..1)),
            member("two", [partitions("a", 1..2), partitions("b", 0..1)].concat()),
        ];
        let mut group = GroupMembers { members, is_rebalancing: false };
        let (topics, same, grown) = ([Arc::from("a")], partitions("a", 0..2), partitions("a", 0..3));

        assert!(!is_outdated(&group, "one", &topics, &same), "another member may read other topics");
        assert!(is_outdated(&group, "two", &topics, &same), "it has a topic that it does not read");
        assert!(is_outdated(&group, "one", &topics, &grown));
        assert!(!is_outdated(&group, "three", &topics, &grown));

        group.is_rebalancing = true;
        assert!(!is_outdated(&group, "one", &topics, &grown));
    }
}
