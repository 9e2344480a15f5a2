//! The values of the entries, as JSON. They are a stored format. Times are in milliseconds since the Unix
//! epoch, by the clock of the process that wrote them.

use std::collections::BTreeMap;
use std::time::{SystemTime, UNIX_EPOCH};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::model::error::Failure;
use crate::model::store::claim_rules::RowLockedForClaim;
use crate::model::store::operator_rules::LockedRow;
use crate::model::store::{Fence, Step, StoredState, TopicIdentity};

/// The version of the keys and values. A process refuses a target that has another version.
pub(super) const FORMAT_VERSION: u32 = 1;

/// What is recorded about a topic at its first claim.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct TopicEntry {
    pub(super) id: Option<String>,
    /// Every partition below this count has been given an entry.
    pub(super) partitions: i32,
    /// The time up to which all records are written.
    pub(super) complete_until: Option<i64>,
    /// The time of the last reset or accepted gap. The times of earlier first rows do not count.
    pub(super) cleared_at: Option<i64>,
    /// The number of resets. It makes every reset change this entry, so that a completeness time cannot be
    /// stored for offsets that were read before the reset.
    pub(super) resets: u64,
}

impl TopicEntry {
    /// Forgets until when the topic is complete, and when its partitions wrote their first rows.
    pub(super) fn clear_times(&mut self) {
        (self.complete_until, self.cleared_at) = (None, Some(now()));
    }
}

/// The offset, owner and state of a partition, like a row of `kafka_offsets`.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct PartitionEntry {
    pub(super) offset: i64,
    epoch: i64,
    #[serde(with = "uuid_text")]
    token: Uuid,
    pub(super) cluster_id: Option<String>,
    pub(super) topic_id: Option<String>,
    pub(super) sink: Option<String>,
    pub(super) leader_epoch: Option<i32>,
    pub(super) record_timestamp: Option<i64>,
    /// When the first record since the start or the last reset was written.
    pub(super) first_row_at: Option<i64>,
    pub(super) owner: Option<String>,
    pub(super) state: Option<String>,
    pub(super) state_reason: Option<String>,
    pub(super) state_since: Option<i64>,
    pub(super) updated_at: i64,
    /// Why the partition could not be claimed since `updated_at`.
    pub(super) unclaimed: Option<String>,
    /// The offset before which `resume --dead-letter` has bad records saved as dead letters.
    pub(super) dead_letter_until: Option<i64>,
    /// The time and the new offset of each reset.
    pub(super) resets: Vec<(i64, i64)>,
    /// The number of transactions that have replayed dead letters.
    pub(super) replays: usize,
    /// The latest time that [`PartitionEntry::next_time`] returned.
    clock: i64,
}

impl PartitionEntry {
    pub(super) fn fence(&self) -> Fence {
        Fence { epoch: self.epoch, token: self.token }
    }

    /// Stores a new fence, after which no transaction of the previous owner can commit.
    pub(super) fn set_fence(&mut self, fence: Fence) {
        (self.epoch, self.token) = (fence.epoch, fence.token);
        self.touch();
    }

    /// Fences the owner, which must then claim the partition again.
    pub(super) fn raise_fence(&mut self) {
        self.set_fence(Fence { epoch: self.epoch + 1, token: Uuid::new_v4() });
    }

    pub(super) fn touch(&mut self) {
        (self.updated_at, self.unclaimed) = (now(), None);
    }

    pub(super) fn has_state(&self, state: StoredState<'_>) -> bool {
        self.state.as_deref() == Some(state.as_str())
    }

    pub(super) fn set_state(&mut self, state: StoredState<'_>, reason: Option<&str>) {
        if !self.has_state(state) {
            (self.state, self.state_since) = (Some(state.as_str().to_owned()), Some(now()));
            self.touch();
        }
        self.state_reason = reason.map(str::to_owned);
    }

    /// Stores the cluster, topic and target that the offset belongs to. An unknown cluster id is ignored.
    pub(super) fn set_identity(&mut self, cluster_id: &str, topic: &TopicIdentity) {
        self.cluster_id = unless_empty(cluster_id);
        (self.topic_id, self.sink) = (unless_empty(&topic.id), unless_empty(&topic.target));
    }

    /// Returns whether a transaction may take this step.
    pub(super) fn allows(&self, step: &Step) -> bool {
        self.fence() == step.fence
            && self.offset == step.interval.from
            && !self.has_state(StoredState::Paused)
    }

    /// Returns the time for a dead letter or a reset. A replay needs to know which of the two came first, and
    /// they are written by different hosts, so each time is later than the previous one.
    pub(super) fn next_time(&mut self) -> i64 {
        self.clock = now().max(self.clock + 1);
        self.clock
    }

    /// Returns the fields that decide a claim.
    pub(super) fn for_claim(&self) -> RowLockedForClaim {
        RowLockedForClaim {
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

    /// Returns the fields that decide an operator command.
    pub(super) fn for_command(&self) -> LockedRow {
        LockedRow { offset: self.offset, state: self.state.clone() }
    }
}

/// A request that writers leave a partition alone for a moment. See [`super::change`].
#[derive(Serialize, Deserialize)]
pub(super) struct LockEntry {
    pub(super) taken_at: i64,
    /// A random value, so that no two locks are equal.
    #[serde(with = "uuid_text")]
    pub(super) token: Uuid,
}

/// An event of the audit log. An empty topic stands for the whole sink, and the partition -1 for a topic.
#[derive(Serialize, Deserialize)]
pub(super) struct EventEntry {
    pub(super) id: i64,
    pub(super) at: i64,
    pub(super) who: String,
    pub(super) topic: String,
    pub(super) partition: i32,
    pub(super) kind: String,
    pub(super) old_offset: Option<i64>,
    pub(super) new_offset: Option<i64>,
    pub(super) reason: String,
}

/// A pause of a scope, or without a reason its exemption from a wider pause. The scope is stored as in
/// [`EventEntry`].
#[derive(Serialize, Deserialize)]
pub(super) struct StoredPause {
    pub(super) topic: String,
    pub(super) partition: i32,
    pub(super) reason: Option<String>,
}

/// A dead letter without its record.
#[derive(Serialize, Deserialize)]
pub(super) struct LetterEntry {
    pub(super) status: String,
    pub(super) reason: String,
    pub(super) sql_state: Option<String>,
    pub(super) table: Option<String>,
    pub(super) column: Option<String>,
    pub(super) attempts: i64,
    pub(super) last_seen: i64,
    pub(super) bytes: i64,
}

/// The record of a dead letter, with its bytes in base64.
#[derive(Serialize, Deserialize)]
pub(super) struct LetterRecordEntry {
    pub(super) timestamp: Option<i64>,
    pub(super) key: Option<String>,
    pub(super) value: Option<String>,
    pub(super) headers: Option<String>,
}

/// The number of a partition's new dead letters for each reason code. Every partition with a dead letter has
/// this entry, so that `status` need not read the dead letters themselves.
pub(super) type LetterCountsEntry = BTreeMap<String, i64>;

/// The record for which an event id was stored: its topic id or else its topic, its partition and its offset.
pub(super) type EventIdOrigin = (String, i32, i64);

pub(super) fn parse<V: DeserializeOwned>(key: &str, value: &str) -> Result<V, Failure> {
    // The parser's message is left out, because it could quote the record of a dead letter.
    serde_json::from_str(value).map_err(|error| {
        Failure::fatal(format!(
            "the entry {key} in the target cannot be read at character {}. It was damaged or edited; restore \
             it from a backup",
            error.column()
        ))
    })
}

pub(super) fn to_text(value: &impl Serialize) -> Result<String, Failure> {
    serde_json::to_string(value).map_err(|error| Failure::fatal(format!("cannot encode an entry: {error}")))
}

pub(super) fn unless_empty(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}

pub(super) fn now() -> i64 {
    let elapsed = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(elapsed.as_millis()).unwrap_or(i64::MAX)
}

mod uuid_text {
    use serde::{Deserialize, Deserializer, Serializer, de::Error};
    use uuid::Uuid;

    pub(super) fn serialize<S: Serializer>(value: &Uuid, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(value)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Uuid, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
    }
}
