//! Read-only access to a store, for the status page and `oncesink monitor`.

use std::collections::BTreeMap;

use async_trait::async_trait;

use crate::model::error::Failure;
use crate::model::outbox::OutboxTableConfig;
use crate::model::record::TopicPartition;
use crate::model::store::controls::StoredEvent;
use crate::model::store::operator_rules::{CommandError, StatusRow};
use crate::model::store::pauses::Pauses;
use crate::model::unknown_fields::RecentField;
use crate::services::relay::Backlog;

/// How many of the latest events are read. One command may write an event for each partition.
pub const EVENTS: usize = 200;

/// Reads a store without changing it.
#[async_trait]
pub trait StoreObserver: Send + Sync {
    /// Reads the offsets of one consumer group, or of all groups that the store can see.
    async fn survey(&self, group: Option<&str>) -> Result<OffsetsSnapshot, CommandError>;

    /// Counts the events in the outbox of a relay.
    async fn backlog(&self, _: &OutboxTableConfig) -> Result<Backlog, Failure> {
        Err(Failure::fatal("this database cannot have an outbox"))
    }
}

/// The contents of an offsets table and of the tables next to it.
#[derive(Clone, Debug, Default)]
pub struct OffsetsSnapshot {
    /// The name of the offsets table, with its schema.
    pub table: String,
    /// The rows of oncesink's own offsets table.
    pub rows: Vec<StatusRow>,
    /// The rows of a table that another consumer maintains.
    pub plain_rows: Vec<PlainOffsetRow>,
    /// The pending dead letters.
    pub dead_letters: Vec<DeadLetterCount>,
    /// The latest events that concern an operator, the newest first.
    pub events: Vec<StoredEvent>,
    /// The new fields of each consumer group, the oldest first.
    pub new_fields: BTreeMap<String, Vec<RecentField>>,
    /// The pauses of each consumer group that apply to partitions without a row.
    pub pauses: BTreeMap<String, Pauses>,
    /// For each consumer group, its recorded topics and patterns with their numbers of partitions.
    pub recorded: BTreeMap<String, BTreeMap<String, i32>>,
    /// The id of the Kafka cluster that each stored offset belongs to, by consumer group.
    pub clusters: BTreeMap<String, BTreeMap<TopicPartition, String>>,
}

/// The fix for a plain table that has other columns.
pub const USE_A_VIEW: &str = "Create a view with one row for each group and partition, and name it with \
    --offsets. For example: CREATE VIEW monitored_offsets AS SELECT <group column> AS consumer_group, \
    <topic column> AS topic, <partition column> AS partition_id, <offset column> AS last_offset FROM <table>";

/// A row of a plain table `(topic, partition_id, last_offset)`.
#[derive(Clone, Debug)]
pub struct PlainOffsetRow {
    /// The value of the column `consumer_group`, if the table has one.
    pub group: Option<String>,
    /// The partition.
    pub place: TopicPartition,
    /// The value of `last_offset`. The table does not say whether that record has been processed.
    pub offset: i64,
}

/// The number of pending dead letters with the same group, topic and reason code.
#[derive(Clone, Debug)]
pub struct DeadLetterCount {
    /// The consumer group.
    pub group: String,
    /// The topic.
    pub topic: String,
    /// The reason code.
    pub reason: String,
    /// The number of dead letters.
    pub count: i64,
}
