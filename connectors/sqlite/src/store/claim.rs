//! Claims partitions. Under the file's write lock, a claim reads the offset rows, checks their identity, and
//! writes a new epoch and token.
//!
//! Invariants: a fence is raised only after the identity was checked under the lock. Every position from
//! which a sink reads comes from a claim. The lock waits for a running transaction, so the claim sees its
//! result.

use std::collections::HashMap;

use oncesink_engine::store::claim_rules::{self, RowLockedForClaim};
use oncesink_engine::store::{Claim, Fence, Identity, Wanted};
use oncesink_engine::{Failure, TopicPartition};
use serde_json::json;
use sqlx::{AssertSqlSafe, Row};

use super::control_transaction::ControlTransaction;
use super::partition_lists::{PLACES, by_partition, list, no_answer, places, token};
use super::{NOW, Sqlite, is_busy};

/// Claims all wanted partitions, or none if another connection holds the write lock.
pub(super) async fn claim(
    store: &Sqlite,
    identity: &Identity,
    wanted: &[Wanted],
) -> Result<Vec<Claim>, Failure> {
    store.take_process_lock(&identity.group)?;
    let mut control = match store.begin_control().await {
        Ok(control) => control,
        Err(failure) if is_busy(&failure) => return Ok(vec![Claim::Busy; wanted.len()]),
        Err(failure) => return Err(failure),
    };
    let absent = absent(&mut control, identity, wanted).await?;
    let locked = locked(&mut control, identity, wanted).await?;
    let (claims, new_fences) = claim_rules::claims(identity, wanted, absent, locked);
    if new_fences.is_empty() {
        control.rollback().await?.close().await;
        return Ok(claims);
    }
    write_fences(&mut control, identity, &new_fences).await?;
    control.commit().await?.close().await;
    Ok(claims)
}

/// Claims one partition. If `name_holder` is set and the file is locked, it logs who holds the lock, because
/// it cannot terminate them.
pub(super) async fn claim_waiting(
    store: &Sqlite,
    identity: &Identity,
    wanted: &Wanted,
    name_holder: bool,
) -> Result<Claim, Failure> {
    let claims = claim(store, identity, std::slice::from_ref(wanted)).await?;
    let claim = claims.into_iter().next().ok_or_else(no_answer)?;
    if name_holder && claim == Claim::Busy {
        store.warn_about_holder();
    }
    Ok(claim)
}

/// Returns the claim results for the wanted partitions that have no row.
async fn absent(
    control: &mut ControlTransaction,
    identity: &Identity,
    wanted: &[Wanted],
) -> Result<HashMap<TopicPartition, Claim>, Failure> {
    let names = control.names();
    let statement = format!(
        "SELECT w.topic, w.partition_id, t.partition_count, t.topic_id
         FROM {PLACES}
         LEFT JOIN {} AS t ON t.consumer_group = ?1 AND t.topic = w.topic
         WHERE NOT EXISTS (
             SELECT 1 FROM {} AS o
             WHERE o.consumer_group = ?1 AND o.topic = w.topic AND o.partition_id = w.partition_id)",
        names.topics, names.offsets
    );

    let rows = sqlx::query(AssertSqlSafe(statement))
        .bind(&*identity.group)
        .bind(places(wanted.iter().map(|want| &want.place)))
        .fetch_all(control.sql())
        .await?;
    let recorded = by_partition(&rows, |row| {
        let recorded: (Option<i32>, Option<String>) = (row.try_get(2)?, row.try_get(3)?);
        Ok(recorded)
    })?;

    let mut absent = HashMap::new();
    for want in wanted {
        let Some((count, topic_id)) = recorded.get(&want.place) else { continue };
        absent.insert(want.place.clone(), claim_rules::absent(want, *count, topic_id.as_deref())?);
    }
    Ok(absent)
}

async fn locked(
    control: &mut ControlTransaction,
    identity: &Identity,
    wanted: &[Wanted],
) -> Result<HashMap<TopicPartition, RowLockedForClaim>, Failure> {
    let statement = format!(
        "SELECT o.topic, o.partition_id, o.last_offset, o.owner_epoch, o.owner_token, o.cluster_id, o.topic_id, o.sink, o.leader_epoch, o.owner, o.state
         FROM {PLACES}
         JOIN {} AS o ON o.topic = w.topic AND o.partition_id = w.partition_id
         WHERE o.consumer_group = ?1",
        control.names().offsets
    );

    let rows = sqlx::query(AssertSqlSafe(statement))
        .bind(&*identity.group)
        .bind(places(wanted.iter().map(|want| &want.place)))
        .fetch_all(control.sql())
        .await?;

    by_partition(&rows, |row| {
        Ok(RowLockedForClaim {
            offset: row.try_get(2)?,
            fence: Fence { epoch: row.try_get(3)?, token: token(row, 4)? },
            cluster_id: row.try_get(5)?,
            topic_id: row.try_get(6)?,
            sink: row.try_get(7)?,
            leader_epoch: row.try_get(8)?,
            owner: row.try_get(9)?,
            state: row.try_get(10)?,
        })
    })
}

/// Writes the new fences and fills in missing identity columns. The state `paused` is kept. So is `blocked`
/// if this process set it, because a blocked partition is claimed again on every retry.
async fn write_fences(
    control: &mut ControlTransaction,
    identity: &Identity,
    new_fences: &[(&Wanted, Fence)],
) -> Result<(), Failure> {
    let blocked = "o.state = 'blocked' AND o.owner = ?3";
    let statement = format!(
        "UPDATE {} AS o
         SET owner_epoch = w.epoch,
             owner_token = w.token,
             owner = ?3,
             cluster_id = COALESCE(NULLIF(?4, ''), o.cluster_id),
             topic_id = COALESCE(NULLIF(w.topic_id, ''), o.topic_id),
             sink = w.sink,
             state = CASE WHEN o.state = 'paused' OR {blocked} THEN o.state ELSE 'running' END,
             state_reason = CASE WHEN o.state = 'paused' OR {blocked} THEN o.state_reason END,
             state_since = CASE WHEN o.state IN ('paused', 'running') OR {blocked} THEN o.state_since ELSE {NOW} END,
             updated_at = CASE WHEN {blocked} THEN o.updated_at ELSE {NOW} END
         FROM (SELECT value ->> 0 AS topic, value ->> 1 AS partition_id, value ->> 2 AS epoch, value ->> 3 AS token,
                      value ->> 4 AS topic_id, value ->> 5 AS sink
               FROM json_each(?2)) AS w
         WHERE o.consumer_group = ?1 AND o.topic = w.topic AND o.partition_id = w.partition_id",
        control.names().offsets
    );

    let rows = list(new_fences.iter().map(|(want, fence)| {
        json!([
            &*want.place.topic,
            want.place.partition,
            fence.epoch,
            fence.token.to_string(),
            &*want.topic.id,
            &*want.topic.target,
        ])
    }));

    let done = sqlx::query(AssertSqlSafe(statement))
        .bind(&*identity.group)
        .bind(rows)
        .bind(&*identity.owner)
        .bind(&*identity.cluster_id)
        .execute(control.sql())
        .await?;
    claim_rules::all_raised(new_fences.len(), done.rows_affected())
}
