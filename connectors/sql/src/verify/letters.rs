//! Reads the dead letters that belong to the records of a replay.

use std::collections::BTreeMap;

use oncesink_engine::letters::REPLAYED;
use oncesink_engine::position::Interval;
use oncesink_engine::{Failure, TopicPartition};

use crate::offsets::{ResultRow, SqlStore};

/// A dead letter, without its content.
pub(super) struct DeadLetterSummary {
    pub(super) is_replayed: bool,
    pub(super) is_unique_violation: bool,
    pub(super) attempts: i64,
    pub(super) last_seen: i64,
}

/// Reads the dead letters in a range, by offset.
pub(super) async fn letters<S: SqlStore>(
    tx: &mut S::Tx,
    group: &str,
    place: &TopicPartition,
    range: Interval,
) -> Result<BTreeMap<i64, DeadLetterSummary>, Failure> {
    let query = format!(
        "SELECT record_offset, status, reason, attempts, {} FROM @dead_letters@
         WHERE consumer_group = $1 AND topic = $2 AND partition_id = $3
           AND record_offset >= $4 AND record_offset < $5",
        (S::DIALECT.milliseconds)("last_seen")
    );
    let values =
        [group.into(), (&*place.topic).into(), place.partition.into(), range.from.into(), range.to.into()];

    let letter = |row: &ResultRow| {
        let letter = DeadLetterSummary {
            is_replayed: row.text(1)? == REPLAYED,
            is_unique_violation: row.text(2)? == oncesink_engine::Reason::Unique.code(),
            attempts: row.int(3)?,
            last_seen: row.int(4)?,
        };
        Ok((row.int(0)?, letter))
    };
    S::fetch(tx, &query, &values).await?.iter().map(letter).collect()
}

/// The key and the value from which a dead letter was replayed. An operator may have corrected them.
pub(super) struct ReplayedContent {
    pub(super) key: Option<Vec<u8>>,
    pub(super) value: Option<Vec<u8>>,
}

/// Reads the content of the replayed dead letters in a range, by offset.
pub(super) async fn replayed_contents<S: SqlStore>(
    tx: &mut S::Tx,
    group: &str,
    place: &TopicPartition,
    range: Interval,
) -> Result<BTreeMap<i64, ReplayedContent>, Failure> {
    let query = format!(
        "SELECT record_offset, record_key, record_value FROM @dead_letters@
         WHERE consumer_group = $1 AND topic = $2 AND partition_id = $3
           AND record_offset >= $4 AND record_offset < $5 AND status = '{REPLAYED}'"
    );
    let values =
        [group.into(), (&*place.topic).into(), place.partition.into(), range.from.into(), range.to.into()];
    let content = |row: &ResultRow| {
        Ok((row.int(0)?, ReplayedContent { key: row.maybe_bytes(1)?, value: row.maybe_bytes(2)? }))
    };
    S::fetch(tx, &query, &values).await?.iter().map(content).collect()
}
