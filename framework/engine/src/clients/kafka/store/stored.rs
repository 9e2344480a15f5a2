//! Reads and writes the consumer group's offsets. The metadata of each offset is JSON that holds the same
//! information as a row of `kafka_offsets`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::repair::StoredReceipt;
use crate::clients::kafka::last_timeout::LastTimeout;
use crate::clients::kafka::monitor::GroupClient;
use crate::clients::kafka::producer::{GroupOffset, ProducerError};
use crate::clients::kafka::{ErrorCode, PropertySource, refusal};
use crate::model::store::claim_rules::RowLockedForClaim;
use crate::model::store::{Fence, Row, StoredState, TopicIdentity};
use crate::{Class, Failure, TopicPartition};

/// How long to wait for an offset that an open transaction holds.
pub(super) const HELD_MAX: Duration = Duration::from_secs(2);
const ANSWER_MAX: Duration = Duration::from_secs(8);
/// The maximum number of characters in a state's reason. Brokers accept 4,095 for the whole metadata.
const REASON_MAX: usize = 1_000;

pub(super) type StoredOffsets = BTreeMap<TopicPartition, StoredOffset>;

/// A committed offset and its metadata. The field names are stored in Kafka, so they must not change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StoredOffset {
    #[serde(skip)]
    pub(super) offset: i64,
    epoch: i64,
    token: String,
    /// The number of partitions of the topic that had an offset when this one got its first.
    pub(super) partitions: i32,
    pub(super) cluster_id: Option<String>,
    pub(super) topic_id: Option<String>,
    pub(super) sink: Option<String>,
    pub(super) leader_epoch: Option<i32>,
    pub(super) record_timestamp: Option<i64>,
    pub(super) owner: Option<String>,
    /// The process that wrote the offset, as named in its transactional ids, and the number of those ids.
    pub(super) producers: Option<(String, usize)>,
    pub(super) state: Option<String>,
    pub(super) reason: Option<String>,
    pub(super) since: Option<i64>,
    pub(super) updated_at: Option<i64>,
    /// Where the transaction that moved the offset wrote its records, until a claim has checked them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) receipt: Option<StoredReceipt>,
}

impl StoredOffset {
    pub(super) fn new(offset: i64, partitions: i32) -> Self {
        Self { offset, partitions, ..Self::default() }
    }

    /// Parses a committed offset. One that another program committed gets default metadata, so that the first
    /// claim adopts it.
    fn read(GroupOffset { place, offset, metadata }: GroupOffset) -> (TopicPartition, Self) {
        let foreign = Self::new(offset, place.partition.saturating_add(1));
        (place, serde_json::from_str(&metadata).map_or(foreign, |ours| Self { offset, ..ours }))
    }

    pub(super) fn written(mut self, place: TopicPartition) -> GroupOffset {
        self.updated_at = Some(now());
        GroupOffset { place, offset: self.offset, metadata: serde_json::json!(self).to_string() }
    }

    pub(super) fn fence(&self) -> Fence {
        Fence { epoch: self.epoch, token: Uuid::parse_str(&self.token).unwrap_or_default() }
    }

    pub(super) fn set_fence(&mut self, fence: Fence) {
        (self.epoch, self.token) = (fence.epoch, fence.token.simple().to_string());
    }

    pub(super) fn set_identity(&mut self, cluster_id: &str, topic: &TopicIdentity) {
        self.cluster_id = (!cluster_id.is_empty()).then(|| cluster_id.to_owned());
        self.topic_id = (!topic.id.is_empty()).then(|| topic.id.to_string());
        self.sink = Some(topic.target.to_string());
    }

    pub(super) fn set_state(&mut self, state: StoredState<'_>, reason: Option<&str>) {
        let short = |reason: &str| reason.chars().filter(|c| !c.is_control()).take(REASON_MAX).collect();
        (self.state, self.reason, self.since) =
            (Some(state.as_str().to_owned()), reason.map(short), Some(now()));
    }

    pub(super) fn row(&self, place: TopicPartition) -> Row {
        Row { place, fence: self.fence(), offset: self.offset, leader_epoch: self.leader_epoch }
    }

    pub(super) fn locked(&self) -> RowLockedForClaim {
        let Self { offset, cluster_id, topic_id, sink, leader_epoch, owner, state, .. } = self.clone();
        RowLockedForClaim {
            offset,
            fence: self.fence(),
            cluster_id,
            topic_id,
            sink,
            leader_epoch,
            owner,
            state,
        }
    }
}

fn now() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}

/// Returns the recorded partition count of a topic.
pub(super) fn count(found: &StoredOffsets, topic: &str) -> Option<i32> {
    found.iter().filter(|(place, _)| &*place.topic == topic).map(|(_, stored)| stored.partitions).max()
}

/// Accesses a consumer group's offsets without joining it. Results omit partitions that have no offset.
pub(super) struct GroupOffsets {
    latest: Arc<GroupClient>,
    decided: Arc<GroupClient>,
    properties: PropertySource,
    group: Arc<str>,
}

impl GroupOffsets {
    pub(super) fn new(properties: &PropertySource, group: &Arc<str>, last_timeout: &LastTimeout) -> Self {
        Self {
            latest: GroupClient::new(properties, group, "read_uncommitted", last_timeout),
            decided: GroupClient::new(properties, group, "read_committed", last_timeout),
            properties: Arc::clone(properties),
            group: Arc::clone(group),
        }
    }

    pub(super) fn prepare(&self) {
        self.latest.prepare();
        self.decided.prepare();
    }

    /// Returns the committed offsets without waiting for open transactions.
    pub(super) async fn latest(&self, places: &[TopicPartition]) -> Result<StoredOffsets, Failure> {
        let found =
            self.latest.offsets(places, ANSWER_MAX).await.map_err(|trouble| self.failure(&trouble))?;
        Ok(found.into_iter().map(StoredOffset::read).collect())
    }

    /// Returns the committed offsets once no transaction holds any of them, or `None` if that takes too long.
    pub(super) async fn decided(&self, places: &[TopicPartition]) -> Result<Option<StoredOffsets>, Failure> {
        match self.decided.offsets(places, HELD_MAX).await {
            Ok(found) => Ok(Some(found.into_iter().map(StoredOffset::read).collect())),
            // Unreachable brokers cause the same error. A request that need not wait tells the two cases
            // apart.
            Err(ProducerError {
                code: ErrorCode::OperationTimedOut | ErrorCode::UnstableOffsetCommit,
                ..
            }) => self.latest(places).await.map(|_| None),
            Err(trouble) => Err(self.failure(&trouble)),
        }
    }

    /// Commits offsets without a transaction. Returns `false` if the brokers refuse because the group has
    /// members.
    pub(super) async fn overwrite(&self, new: StoredOffsets) -> Result<bool, Failure> {
        match self.latest.commit(new.into_iter().map(|(place, stored)| stored.written(place)).collect()).await
        {
            Ok(()) => Ok(true),
            Err(ProducerError { code: ErrorCode::UnknownMemberId, .. }) => Ok(false),
            Err(trouble) => Err(self.failure(&trouble)),
        }
    }

    fn failure(&self, trouble: &ProducerError) -> Failure {
        match refusal::of_group(trouble.code, &self.group, &(self.properties)().unwrap_or_default()) {
            Some(why) => Failure::new(Class::SickObject, why),
            None => Failure::new(
                Class::Transient,
                format!("the offsets of group {}: {}", self.group, trouble.code),
            ),
        }
    }
}
