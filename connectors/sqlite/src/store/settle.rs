//! Settles a commit in doubt, and finds out whether the file is locked.
//!
//! Invariant: a settlement decides only while it holds the write lock. The old transaction held that lock
//! from its BEGIN, so it has ended, whatever its thread is still doing. The row then no longer has its fence.
//! Repeating the call with the same token gives the same result.
//!
//! A settlement always writes. That overwrites any frames that a COMMIT with a failed sync has left in the
//! log.

use oncesink_engine::store::{Fence, Settled, Step, claim_rules};
use oncesink_engine::{Failure, TopicPartition};
use serde_json::json;
use sqlx::{AssertSqlSafe, Row};
use uuid::Uuid;

use super::partition_lists::{PLACES, by_partition, list, places, token as token_of};
use super::{NOW, Sqlite, is_busy};

/// See [`oncesink_engine::store::Store::settle`]. It waits for the old connection up to the lock timeout,
/// after which the framework calls it again.
pub(super) async fn settle(store: &Sqlite, steps: &[Step], token: Uuid) -> Result<Vec<Settled>, Failure> {
    let mut control = store.begin_control().await?;
    let names = control.names();

    let find = format!(
        "SELECT o.topic, o.partition_id, o.owner_epoch, o.owner_token, o.last_offset
         FROM {PLACES}
         JOIN {} AS o ON o.topic = w.topic AND o.partition_id = w.partition_id
         WHERE o.consumer_group = ?1",
        names.offsets
    );
    let rows = sqlx::query(AssertSqlSafe(find))
        .bind(store.group())
        .bind(places(steps.iter().map(|step| &step.place)))
        .fetch_all(control.sql())
        .await?;
    let found = by_partition(&rows, |row| {
        let fence = Fence { epoch: row.try_get(2)?, token: token_of(row, 3)? };
        let offset: i64 = row.try_get(4)?;
        Ok((fence, offset))
    })?;

    let raise = format!(
        "UPDATE {} AS o
         SET owner_epoch = w.epoch + 1, owner_token = ?3, updated_at = {NOW}
         FROM (SELECT value ->> 0 AS topic, value ->> 1 AS partition_id, value ->> 2 AS epoch, value ->> 3 AS token
               FROM json_each(?2)) AS w
         WHERE o.consumer_group = ?1
           AND o.topic = w.topic
           AND o.partition_id = w.partition_id
           AND o.owner_epoch = w.epoch
           AND o.owner_token = w.token",
        names.offsets
    );
    let fences = list(steps.iter().map(|step| {
        json!([&*step.place.topic, step.place.partition, step.fence.epoch, step.fence.token.to_string()])
    }));
    sqlx::query(AssertSqlSafe(raise))
        .bind(store.group())
        .bind(fences)
        .bind(token.to_string())
        .execute(control.sql())
        .await?;

    control.commit().await?.close().await;
    Ok(steps.iter().map(|step| claim_rules::settled(step, token, found.get(&step.place))).collect())
}

/// Returns the partitions that another transaction has locked. That is all or none, because SQLite has a
/// single write lock.
pub(super) async fn locked(store: &Sqlite, steps: &[Step]) -> Result<Vec<TopicPartition>, Failure> {
    match store.begin_control().await {
        Ok(control) => {
            control.rollback().await?.close().await;
            Ok(Vec::new())
        }
        Err(failure) if is_busy(&failure) => Ok(steps.iter().map(|step| step.place.clone()).collect()),
        Err(failure) => Err(failure),
    }
}
