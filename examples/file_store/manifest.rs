//! A manifest is one version of the store's state. It holds the offset and owner of every partition, and
//! lists what was added since the previous version.

use std::collections::BTreeMap;
use std::time::{SystemTime, UNIX_EPOCH};

use oncesink::store::judge::Locked;
use oncesink::store::operate::LockedRow;
use oncesink::store::{EventRow, Fence};
use oncesink::{DeadLetter, TopicPartition, Uuid};
use serde::{Deserialize, Serialize};

/// The contents of a manifest file.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Manifest {
    pub(super) number: u64,
    /// A random id by which a writer recognizes the manifest that it tried to create.
    #[serde(with = "text")]
    pub(super) attempt: Uuid,
    /// The total number of lines in all committed data files.
    pub(super) lines: u64,
    pub(super) groups: BTreeMap<String, BTreeMap<String, TopicState>>,
    pub(super) added: ManifestAdditions,
}

/// The stored state of one topic for one consumer group. It is recorded at the first claim, or before the
/// topic exists.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct TopicState {
    pub(super) id: Option<String>,
    pub(super) partitions: i32,
    pub(super) policy: String,
    pub(super) rows: BTreeMap<i32, PartitionRow>,
}

/// The stored state of one partition, like a row of `kafka_offsets` in a SQL database. Times are in
/// milliseconds since the Unix epoch.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct PartitionRow {
    pub(super) offset: i64,
    pub(super) epoch: i64,
    #[serde(with = "text")]
    pub(super) token: Uuid,
    pub(super) cluster_id: Option<String>,
    pub(super) topic_id: Option<String>,
    pub(super) sink: Option<String>,
    pub(super) leader_epoch: Option<i32>,
    pub(super) timestamp: Option<i64>,
    pub(super) owner: Option<String>,
    pub(super) state: Option<String>,
    pub(super) state_reason: Option<String>,
    pub(super) state_since: Option<i64>,
    pub(super) updated_at: i64,
}

/// The data file, dead letters and events that one manifest adds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct ManifestAdditions {
    pub(super) file: Option<DataFile>,
    pub(super) dead_letters: Vec<StoredDeadLetter>,
    pub(super) events: Vec<AuditEvent>,
}

/// A file with the lines of one transaction.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct DataFile {
    pub(super) name: String,
    pub(super) lines: u64,
}

/// A stored bad record. A record that is consumed again after a reset is stored again. Such entries count as
/// one, identified by topic, partition and offset, and the last has the current reason.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct StoredDeadLetter {
    pub(super) group: String,
    pub(super) topic: String,
    pub(super) partition: i32,
    pub(super) offset: i64,
    pub(super) timestamp: Option<i64>,
    /// The key, value and headers are stored in hexadecimal. The headers are in Kafka's wire format.
    pub(super) key: Option<String>,
    pub(super) value: Option<String>,
    pub(super) headers: Option<String>,
    pub(super) class: String,
    pub(super) reason: String,
    pub(super) seen: i64,
}

/// An entry in the audit log, such as a skip or a reset.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct AuditEvent {
    pub(super) at: i64,
    pub(super) who: String,
    pub(super) group: String,
    pub(super) topic: String,
    pub(super) partition: i32,
    pub(super) kind: String,
    pub(super) old_offset: Option<i64>,
    pub(super) new_offset: Option<i64>,
    pub(super) reason: String,
}

impl Manifest {
    pub(super) fn topic(&self, group: &str, topic: &str) -> Option<&TopicState> {
        self.groups.get(group)?.get(topic)
    }

    pub(super) fn topic_mut(&mut self, group: &str, topic: &str) -> &mut TopicState {
        self.groups.entry(group.to_owned()).or_default().entry(topic.to_owned()).or_default()
    }

    pub(super) fn row(&self, group: &str, place: &TopicPartition) -> Option<&PartitionRow> {
        self.topic(group, &place.topic)?.rows.get(&place.partition)
    }

    pub(super) fn row_mut(&mut self, group: &str, place: &TopicPartition) -> Option<&mut PartitionRow> {
        self.groups.get_mut(group)?.get_mut(&*place.topic)?.rows.get_mut(&place.partition)
    }

    /// Returns whether the current owner of any partition has this token.
    pub(super) fn has_owner_token(&self, token: &str) -> bool {
        let topics = self.groups.values().flat_map(BTreeMap::values);
        topics.flat_map(|topic| topic.rows.values()).any(|row| row.token.to_string() == token)
    }
}

impl PartitionRow {
    pub(super) fn fence(&self) -> Fence {
        Fence { epoch: self.epoch, token: self.token }
    }

    /// Stores a new fence, which shuts out the previous owner.
    pub(super) fn raise(&mut self, fence: Fence) {
        (self.epoch, self.token, self.updated_at) = (fence.epoch, fence.token, now());
    }

    /// Sets the state, unless an operator has paused the partition.
    pub(super) fn set_state_unless_paused(&mut self, state: &str) {
        if self.state.as_deref() != Some("paused") {
            self.set_state(state, None);
        }
    }

    pub(super) fn set_state(&mut self, state: &str, reason: Option<&str>) {
        if self.state.as_deref() != Some(state) {
            self.state_since = Some(now());
        }
        self.state = Some(state.to_owned());
        self.state_reason = reason.map(ToOwned::to_owned);
        self.updated_at = now();
    }

    /// Returns the fields that a claim checks.
    pub(super) fn locked(&self) -> Locked {
        Locked {
            offset: self.offset,
            fence: self.fence(),
            cluster_id: self.cluster_id.clone(),
            topic_id: self.topic_id.clone(),
            sink: self.sink.clone(),
            leader_epoch: self.leader_epoch,
            owner: self.owner.clone(),
            state: self.state.clone(),
        }
    }

    /// Returns the fields that `skip`, `resume` and `reset` check.
    pub(super) fn standing(&self) -> LockedRow {
        LockedRow { offset: self.offset, state: self.state.clone() }
    }
}

impl StoredDeadLetter {
    pub(super) fn new(group: &str, letter: &DeadLetter<'_>) -> Self {
        Self {
            group: group.to_owned(),
            topic: letter.topic_partition().topic.to_string(),
            partition: letter.topic_partition().partition,
            offset: letter.offset(),
            timestamp: letter.timestamp(),
            key: letter.key().map(to_hex),
            value: letter.value().map(to_hex),
            headers: letter.headers().as_deref().map(to_hex),
            class: letter.reason().class().to_owned(),
            reason: letter.reason().code().to_owned(),
            seen: now(),
        }
    }
}

impl AuditEvent {
    pub(super) fn new(group: &str, who: &str, event: &EventRow) -> Self {
        Self {
            at: now(),
            who: who.to_owned(),
            group: group.to_owned(),
            topic: event.place.topic.to_string(),
            partition: event.place.partition,
            kind: event.kind.to_owned(),
            old_offset: event.old_offset,
            new_offset: event.new_offset,
            reason: event.reason.clone(),
        }
    }
}

fn to_hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Returns the current time in milliseconds since the Unix epoch.
pub(super) fn now() -> i64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(now.as_millis()).unwrap_or(i64::MAX)
}

/// Serializes a UUID as a string.
mod text {
    use oncesink::Uuid;
    use serde::{Deserialize, Deserializer, Serializer, de::Error};

    pub(super) fn serialize<S: Serializer>(value: &Uuid, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(value)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Uuid, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
    }
}
