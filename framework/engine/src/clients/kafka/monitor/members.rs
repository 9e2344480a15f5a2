//! The live members of a consumer group with their partitions, and the offsets that it has committed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use super::{GroupClient, Monitor, MonitorError, PropertySource, TIMEOUT, locked};
use crate::clients::kafka::ffi::{self, AdminError, GroupDescription};
use crate::clients::kafka::producer::GroupOffset;
use crate::clients::kafka::{ErrorCode, GroupProgress, TAKEN};
use crate::model::record::TopicPartition;

/// A member of a consumer group. A process that was killed remains a member until its session times out.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct GroupMember {
    /// Its `client.id`.
    pub client_id: String,
    /// The address that it connected from.
    pub host: String,
    /// Whether it has a `group.instance.id`. It then remains a member for a while after it has stopped.
    pub is_static: bool,
    /// Its `group.instance.id`.
    pub(crate) instance_id: Option<String>,
    /// The partitions that are assigned to it.
    pub partitions: BTreeSet<TopicPartition>,
}

/// The members of a consumer group, under either group protocol.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct GroupMembers {
    /// Empty if the group has no member or does not exist.
    pub members: Vec<GroupMember>,
    /// The brokers do not report assignments during a rebalance.
    pub is_rebalancing: bool,
}

impl GroupMembers {
    /// Returns the member that the partition is assigned to.
    pub fn owner(&self, partition: &TopicPartition) -> Option<&GroupMember> {
        self.members.iter().find(|member| member.partitions.contains(partition))
    }
}

impl From<GroupDescription> for GroupMembers {
    fn from(found: GroupDescription) -> Self {
        Self { members: found.members, is_rebalancing: found.is_rebalancing }
    }
}

impl Monitor {
    /// Returns the offsets that a consumer group has committed to Kafka for these partitions.
    ///
    /// # Errors
    /// The group's coordinator does not answer, or we may not describe the group.
    pub async fn group_offsets(
        &self,
        group: &str,
        places: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, i64>, MonitorError> {
        let found = self.offsets_with_metadata(group, places).await?;
        Ok(found.into_iter().map(|committed| (committed.place, committed.offset)).collect())
    }

    /// Returns the offsets that a sink's own consumer group has for these partitions.
    ///
    /// # Errors
    /// The group's coordinator does not answer, or we may not describe the group.
    pub async fn group_progress(
        &self,
        group: &str,
        places: &[TopicPartition],
    ) -> Result<GroupProgress, MonitorError> {
        Ok(GroupProgress::from_iter(self.offsets_with_metadata(group, places).await?))
    }

    /// Returns the consumer group of the sink that has taken over a group's offsets for these partitions.
    ///
    /// # Errors
    /// The group's coordinator does not answer, or we may not describe the group.
    pub async fn successor(
        &self,
        group: &str,
        places: &[TopicPartition],
    ) -> Result<Option<String>, MonitorError> {
        let found = self.offsets_with_metadata(group, places).await?;
        Ok(found.iter().find_map(|committed| committed.metadata.strip_prefix(TAKEN)).map(str::to_owned))
    }

    async fn offsets_with_metadata(
        &self,
        group: &str,
        places: &[TopicPartition],
    ) -> Result<Vec<GroupOffset>, MonitorError> {
        let properties = locked(&self.0.properties).clone();
        let source: PropertySource = Arc::new(move || Ok(properties.clone()));
        let found = GroupClient::alone(&source, &group.into()).offsets(places, TIMEOUT).await;
        found.map_err(|trouble| MonitorError::Transient(format!("group {group}: {trouble}")))
    }

    /// Returns the live members of a consumer group. It needs only the permission to describe the group, and
    /// may be called periodically and for several groups at once.
    ///
    /// # Errors
    /// The group's coordinator does not answer, or we may not describe the group.
    pub async fn group_members(&self, group: &str) -> Result<GroupMembers, MonitorError> {
        let (group, timed_out) = (group.to_owned(), Arc::new(AtomicBool::new(false)));
        let flag = Arc::clone(&timed_out);
        let described = self.ask(move |client| match ffi::describe_members(client, &group, TIMEOUT) {
            Ok(found) => Ok(found.into()),
            Err(error) => {
                flag.store(error.code == ErrorCode::OperationTimedOut, Ordering::Relaxed);
                Err(AdminError { reason: format!("group {group}: {}", error.reason), ..error })
            }
        });
        let described = described.await;
        if timed_out.load(Ordering::Relaxed) {
            // The request is still pending in the client, and must not be left to expire there.
            let inner = Arc::clone(&self.0);
            let _ = tokio::task::spawn_blocking(move || inner.reconnect()).await;
        }
        described
    }
}
