//! Advances the offsets in a serializable transaction.
//!
//! An UPDATE would take a predicate lock on the whole offsets table, because the table is small. Any two
//! concurrent transactions would then conflict, even those of unrelated consumer groups. An upsert finds its
//! rows without predicate locks.
//!
//! Invariant: a row that the upsert inserts counts as a mismatch, so its transaction is rolled back.

use oncesink_engine::Failure;
use oncesink_engine::store::Step;
use sqlx::{AssertSqlSafe, Row};

use super::partition_lists::{PartitionArrays, by_partition};
use super::tx::{RECORD_TIMESTAMP, Tx, storable};

/// The lock timeout for the sink's statements. A transaction that waits for a row fails anyway if the other
/// one commits, and the server would take a second to detect a deadlock.
pub(super) const LOCK_TIMEOUT: &str = "50ms";

/// Returns whether the failure is a serialization failure, a deadlock or a lock timeout.
pub(super) fn is_conflict(failure: &Failure) -> bool {
    matches!(failure.sql_state.as_deref(), Some("40001" | "40P01" | "55P03"))
}

/// Has the same effect as [`tx::advance_statement`](super::tx::advance_statement), and then lowers the lock
/// timeout.
pub(super) fn advance_statement(table: &str, returned: &str) -> String {
    // The sort makes `set_config` run after all rows are locked.
    format!(
        "WITH w (topic, partition_id, epoch, token, from_offset, to_offset, leader_epoch, milliseconds) AS (
             SELECT * FROM UNNEST($2::text[], $3::integer[], $4::bigint[], $5::uuid[], $6::bigint[],
                                  $7::bigint[], $8::integer[], $9::bigint[])),
         moved AS (
             INSERT INTO {table} AS o
                 (consumer_group, topic, partition_id, owner_epoch, last_offset, leader_epoch, record_timestamp)
             SELECT $1, topic, partition_id, -1, to_offset, leader_epoch, {RECORD_TIMESTAMP} FROM w
             ON CONFLICT (consumer_group, topic, partition_id) DO UPDATE
             SET last_offset = EXCLUDED.last_offset,
                 leader_epoch = EXCLUDED.leader_epoch,
                 record_timestamp = COALESCE(EXCLUDED.record_timestamp, o.record_timestamp),
                 updated_at = CURRENT_TIMESTAMP
             WHERE o.state IS DISTINCT FROM 'paused'
               AND (o.topic, o.partition_id, o.owner_epoch, o.owner_token, o.last_offset)
                   IN (SELECT topic, partition_id, epoch, token, from_offset FROM w)
             RETURNING o.topic, o.partition_id, o.owner_epoch)
         SELECT {returned}, set_config('lock_timeout', '{LOCK_TIMEOUT}', true)
         FROM moved AS o WHERE owner_epoch >= 0 ORDER BY partition_id"
    )
}

/// Advances all offsets in one statement.
pub(super) async fn advance(tx: &mut Tx, group: &str, steps: &[Step]) -> Result<Vec<bool>, Failure> {
    let statement = advance_statement(&tx.names().offsets, "topic, partition_id");
    let places = PartitionArrays::new(steps.iter().map(|step| &step.place));
    let moved = sqlx::query(AssertSqlSafe(statement))
        .persistent(!tx.is_pooled())
        .bind(group)
        .bind(&places.topics)
        .bind(&places.partitions)
        .bind(steps.iter().map(|step| step.fence.epoch).collect::<Vec<_>>())
        .bind(steps.iter().map(|step| step.fence.token).collect::<Vec<_>>())
        .bind(steps.iter().map(|step| step.interval.from).collect::<Vec<_>>())
        .bind(steps.iter().map(|step| step.interval.to).collect::<Vec<_>>())
        .bind(steps.iter().map(|step| step.end.leader_epoch).collect::<Vec<_>>())
        .bind(steps.iter().map(|step| step.end.timestamp.and_then(storable)).collect::<Vec<_>>())
        .fetch_all(tx.sql())
        .await?;

    let mut matched = by_partition(&moved, |row| Ok((row.try_get(0)?, row.try_get(1)?, ())))?;
    Ok(steps.iter().map(|step| matched.remove(&step.place).is_some()).collect())
}
