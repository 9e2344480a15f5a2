//! Claims partitions. A claim locks the offset row, checks its identity, and writes a new epoch and token.
//!
//! Invariants: a fence is raised only after the identity was checked under the row lock. Every position from
//! which a sink reads comes from a claim.

use std::collections::HashMap;
use std::time::Duration;

use oncesink_engine::store::claim_rules::{self, RowLockedForClaim};
use oncesink_engine::store::{Claim, Fence, Identity, Wanted};
use oncesink_engine::{Failure, TopicPartition};
use sqlx::Row;
use sqlx::postgres::PgRow;

use super::control_transaction::ControlTransaction;
use super::frozen_sessions;
use super::partition_lists::{PartitionArrays, by_partition};
use super::{Postgres, unnamed};

/// A session that blocks a claim is considered frozen once its transaction is this old. This applies only
/// after the framework has decided that the claim has waited long enough.
const FROZEN_AFTER: Duration = Duration::from_secs(1);

/// Claims the wanted partitions whose rows are not locked.
pub(super) async fn claim(
    store: &Postgres,
    identity: &Identity,
    wanted: &[Wanted],
) -> Result<Vec<Claim>, Failure> {
    store.check_same_group(&identity.group)?;
    let mut control = store.begin_control().await?;
    let absent = absent(&mut control, identity, wanted).await?;
    let locked = lock(&mut control, identity, wanted, "SKIP LOCKED").await?;
    finish(control, identity, wanted, absent, locked).await
}

/// Claims one partition, and waits for the lock on its row.
pub(super) async fn claim_waiting(
    store: &Postgres,
    identity: &Identity,
    wanted: &Wanted,
    end_frozen: bool,
) -> Result<Claim, Failure> {
    store.check_same_group(&identity.group)?;
    let wanted = std::slice::from_ref(wanted);
    let mut control = store.begin_control().await?;
    let absent = absent(&mut control, identity, wanted).await?;
    let id = control.id();
    let waiting = lock(&mut control, identity, wanted, "");
    let locked = if end_frozen {
        frozen_sessions::with_blocker_watch(store, id, FROZEN_AFTER, waiting).await
    } else {
        waiting.await
    };
    let locked = match locked {
        Err(failure) if failure.sql_state.as_deref() == Some("55P03") => return Ok(Claim::Busy),
        other => other?,
    };
    let claims = finish(control, identity, wanted, absent, locked).await?;
    claims.into_iter().next().ok_or_else(|| Failure::fatal("claiming a partition returned no result"))
}

/// Checks the locked rows, raises the fences of those that can be claimed, and commits.
async fn finish(
    mut control: ControlTransaction,
    identity: &Identity,
    wanted: &[Wanted],
    absent: HashMap<TopicPartition, Claim>,
    locked: HashMap<TopicPartition, RowLockedForClaim>,
) -> Result<Vec<Claim>, Failure> {
    let (claims, new_fences) = claim_rules::claims(identity, wanted, absent, locked);
    if new_fences.is_empty() {
        control.rollback().await?;
        return Ok(claims);
    }
    write_fences(&mut control, identity, &new_fences).await?;
    control.commit().await?;
    Ok(claims)
}

/// Returns the claim results for the wanted partitions that have no row. The rows and the recorded partition
/// count are read in one snapshot before locking. A row that is inserted later is found by the locking query.
async fn absent(
    control: &mut ControlTransaction,
    identity: &Identity,
    wanted: &[Wanted],
) -> Result<HashMap<TopicPartition, Claim>, Failure> {
    let names = control.names();
    let statement = format!(
        "SELECT w.topic, w.partition_id, t.partition_count, t.topic_id
         FROM UNNEST($2::text[], $3::integer[]) AS w (topic, partition_id)
         LEFT JOIN {} AS t ON t.consumer_group = $1 AND t.topic = w.topic
         WHERE NOT EXISTS (
             SELECT FROM {} AS o
             WHERE o.consumer_group = $1 AND o.topic = w.topic AND o.partition_id = w.partition_id)",
        names.topics, names.offsets
    );

    let places = PartitionArrays::new(wanted.iter().map(|want| &want.place));
    let rows = unnamed::query(&statement)
        .bind(&*identity.group)
        .bind(&places.topics)
        .bind(&places.partitions)
        .fetch_all(control.sql())
        .await?;
    let recorded = by_partition(&rows, |row| {
        let recorded: (Option<i32>, Option<String>) = (row.try_get(2)?, row.try_get(3)?);
        Ok((row.try_get(0)?, row.try_get(1)?, recorded))
    })?;

    let mut absent = HashMap::new();
    for want in wanted {
        let Some((count, topic_id)) = recorded.get(&want.place) else { continue };
        absent.insert(want.place.clone(), claim_rules::absent(want, *count, topic_id.as_deref())?);
    }
    Ok(absent)
}

fn read(row: &PgRow) -> Result<RowLockedForClaim, sqlx::Error> {
    Ok(RowLockedForClaim {
        offset: row.try_get("last_offset")?,
        fence: Fence { epoch: row.try_get("owner_epoch")?, token: row.try_get("owner_token")? },
        cluster_id: row.try_get("cluster_id")?,
        topic_id: row.try_get("topic_id")?,
        sink: row.try_get("sink")?,
        leader_epoch: row.try_get("leader_epoch")?,
        owner: row.try_get("owner")?,
        state: row.try_get("state")?,
    })
}

/// Locks the wanted rows in topic and partition order, as all other statements do.
async fn lock(
    control: &mut ControlTransaction,
    identity: &Identity,
    wanted: &[Wanted],
    waiting: &str,
) -> Result<HashMap<TopicPartition, RowLockedForClaim>, Failure> {
    let names = control.names();
    let statement = format!(
        "SELECT o.topic, o.partition_id, o.last_offset, o.owner_epoch, o.owner_token, o.cluster_id, o.topic_id, o.sink, o.leader_epoch, o.owner, o.state
         FROM {} AS o
         JOIN UNNEST($2::text[], $3::integer[]) AS w (topic, partition_id)
           ON o.topic = w.topic AND o.partition_id = w.partition_id
         WHERE o.consumer_group = $1
         ORDER BY o.topic, o.partition_id
         FOR UPDATE OF o {waiting}",
        names.offsets
    );

    let places = PartitionArrays::new(wanted.iter().map(|want| &want.place));
    let rows = unnamed::query(&statement)
        .bind(&*identity.group)
        .bind(&places.topics)
        .bind(&places.partitions)
        .fetch_all(control.sql())
        .await?;
    by_partition(&rows, |row| Ok((row.try_get(0)?, row.try_get(1)?, read(row)?)))
}

/// Writes the new fences and fills in missing identity columns. The state `paused` is kept. So is `blocked`
/// if this process set it, because a blocked partition is claimed again on every retry.
async fn write_fences(
    control: &mut ControlTransaction,
    identity: &Identity,
    new_fences: &[(&Wanted, Fence)],
) -> Result<(), Failure> {
    let names = control.names();
    let blocked = "o.state = 'blocked' AND o.owner = $8";
    let statement = format!(
        "UPDATE {} AS o
         SET owner_epoch = w.epoch,
             owner_token = w.token,
             owner = $8,
             cluster_id = COALESCE(NULLIF($9, ''), o.cluster_id),
             topic_id = COALESCE(NULLIF(w.topic_id, ''), o.topic_id),
             sink = w.sink,
             state = CASE WHEN o.state = 'paused' OR {blocked} THEN o.state ELSE 'running' END,
             state_reason = CASE WHEN o.state = 'paused' OR {blocked} THEN o.state_reason END,
             state_since = CASE WHEN o.state IN ('paused', 'running') OR {blocked} THEN o.state_since ELSE CURRENT_TIMESTAMP END,
             updated_at = CASE WHEN {blocked} THEN o.updated_at ELSE CURRENT_TIMESTAMP END
         FROM UNNEST($2::text[], $3::integer[], $4::bigint[], $5::uuid[], $6::text[], $7::text[])
              AS w (topic, partition_id, epoch, token, topic_id, sink)
         WHERE o.consumer_group = $1 AND o.topic = w.topic AND o.partition_id = w.partition_id",
        names.offsets
    );

    let places = PartitionArrays::new(new_fences.iter().map(|(want, _)| &want.place));
    let done = unnamed::query(&statement)
        .bind(&*identity.group)
        .bind(&places.topics)
        .bind(&places.partitions)
        .bind(new_fences.iter().map(|(_, fence)| fence.epoch).collect::<Vec<_>>())
        .bind(new_fences.iter().map(|(_, fence)| fence.token).collect::<Vec<_>>())
        .bind(new_fences.iter().map(|(want, _)| &*want.topic.id).collect::<Vec<&str>>())
        .bind(new_fences.iter().map(|(want, _)| &*want.topic.target).collect::<Vec<&str>>())
        .bind(&*identity.owner)
        .bind(&*identity.cluster_id)
        .execute(control.sql())
        .await?;
    claim_rules::all_raised(new_fences.len(), done.rows_affected())
}
