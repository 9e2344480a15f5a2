//! Settles a commit in doubt, and finds out which offset rows are locked.
//!
//! Invariant: after a settlement, the old session can change nothing, because the row no longer has its
//! fence. Repeating the call with the same token gives the same result.

use std::time::Duration;

use oncesink_engine::store::{Fence, Settled, Step, claim_rules};
use oncesink_engine::{Failure, TopicPartition};
use sqlx::Row;
use uuid::Uuid;

use super::control_transaction::ControlTransaction;
use super::frozen_sessions;
use super::partition_lists::{PartitionArrays, by_partition};
use super::{Postgres, unnamed};

/// How old the transaction of our previous backend may get before that backend is terminated.
const FROZEN_AFTER: Duration = Duration::from_secs(5);

/// See [`oncesink_engine::store::Store::settle`]. It waits for the old backend up to the lock timeout, after
/// which the framework calls it again.
pub(super) async fn settle(store: &Postgres, steps: &[Step], token: Uuid) -> Result<Vec<Settled>, Failure> {
    let mut control = store.begin_control().await?;
    let id = control.id();
    let fencing = fence_and_read(&mut control, store.group(), steps, token);
    let results = frozen_sessions::with_blocker_watch(store, id, FROZEN_AFTER, fencing).await?;
    control.commit().await?.close().await;
    Ok(results)
}

/// Locks the rows in order, raises the fences that are still ours, and decides the result from the stored
/// offsets.
async fn fence_and_read(
    control: &mut ControlTransaction,
    group: &str,
    steps: &[Step],
    token: Uuid,
) -> Result<Vec<Settled>, Failure> {
    let names = control.names();
    let places = PartitionArrays::new(steps.iter().map(|step| &step.place));

    let lock = format!(
        "SELECT o.topic, o.partition_id, o.owner_epoch, o.owner_token, o.last_offset
         FROM {} AS o
         JOIN UNNEST($2::text[], $3::integer[]) AS w (topic, partition_id)
           ON o.topic = w.topic AND o.partition_id = w.partition_id
         WHERE o.consumer_group = $1
         ORDER BY o.topic, o.partition_id
         FOR UPDATE OF o",
        names.offsets
    );
    let rows = unnamed::query(&lock)
        .bind(group)
        .bind(&places.topics)
        .bind(&places.partitions)
        .fetch_all(control.sql())
        .await?;
    let found = by_partition(&rows, |row| {
        let fence = Fence { epoch: row.try_get(2)?, token: row.try_get(3)? };
        let offset: i64 = row.try_get(4)?;
        Ok((row.try_get(0)?, row.try_get(1)?, (fence, offset)))
    })?;

    let raise = format!(
        "UPDATE {} AS o
         SET owner_epoch = w.epoch + 1, owner_token = $6, updated_at = CURRENT_TIMESTAMP
         FROM UNNEST($2::text[], $3::integer[], $4::bigint[], $5::uuid[]) AS w (topic, partition_id, epoch, token)
         WHERE o.consumer_group = $1
           AND o.topic = w.topic
           AND o.partition_id = w.partition_id
           AND o.owner_epoch = w.epoch
           AND o.owner_token = w.token",
        names.offsets
    );
    unnamed::query(&raise)
        .bind(group)
        .bind(&places.topics)
        .bind(&places.partitions)
        .bind(steps.iter().map(|step| step.fence.epoch).collect::<Vec<_>>())
        .bind(steps.iter().map(|step| step.fence.token).collect::<Vec<_>>())
        .bind(token)
        .execute(control.sql())
        .await?;

    Ok(steps.iter().map(|step| claim_rules::settled(step, token, found.get(&step.place))).collect())
}

/// Returns the partitions whose rows another transaction has locked. The check takes share locks, which do
/// not block other checks and are released before it returns.
pub(super) async fn locked(store: &Postgres, steps: &[Step]) -> Result<Vec<TopicPartition>, Failure> {
    let mut control = store.begin_query().await?;
    let names = control.names();
    let statement = format!(
        "WITH wanted AS (
             SELECT * FROM UNNEST($2::text[], $3::integer[]) AS w (topic, partition_id)),
         free AS (
             SELECT o.topic, o.partition_id
             FROM {0} AS o
             JOIN wanted AS w ON o.topic = w.topic AND o.partition_id = w.partition_id
             WHERE o.consumer_group = $1
             FOR SHARE OF o SKIP LOCKED)
         SELECT o.topic, o.partition_id
         FROM {0} AS o
         JOIN wanted AS w ON o.topic = w.topic AND o.partition_id = w.partition_id
         WHERE o.consumer_group = $1
           AND NOT EXISTS (SELECT FROM free AS f WHERE f.topic = o.topic AND f.partition_id = o.partition_id)",
        names.offsets
    );

    let places = PartitionArrays::new(steps.iter().map(|step| &step.place));
    let rows = unnamed::query(&statement)
        .bind(store.group())
        .bind(&places.topics)
        .bind(&places.partitions)
        .fetch_all(control.sql())
        .await?;
    control.rollback().await?.connection.release();

    let held = by_partition(&rows, |row| Ok((row.try_get(0)?, row.try_get(1)?, ())))?;
    Ok(steps.iter().map(|step| &step.place).filter(|place| held.contains_key(place)).cloned().collect())
}
