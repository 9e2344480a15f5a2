//! Claims partitions. A claim locks the offset row, checks its identity, and writes a new epoch and token.
//!
//! Invariants: a fence is raised only after the identity was checked under the row lock. Every position from
//! which a sink reads comes from a claim.
//!
//! Rows are locked either with SKIP LOCKED or one at a time, and never by a plain list of partitions. On a
//! small table, the server would scan rows outside the list and wait for their locks.

use std::collections::HashMap;
use std::fmt::Write;

use oncesink_engine::store::claim_rules::{self, RowLockedForClaim};
use oncesink_engine::store::{Claim, Fence, Identity, Wanted};
use oncesink_engine::{Failure, TopicPartition};
use sqlx::mysql::MySqlRow;
use sqlx::{AssertSqlSafe, Executor, Row};
use uuid::Uuid;

use super::control_transaction::ControlTransaction;
use super::names::literal;
use super::partition_lists::{CHUNK, by_partition, by_topic, list, maybe_text, place, table, text};
use super::{Mysql, classify, frozen_sessions};
use crate::error_numbers::{ER_LOCK_DEADLOCK, ER_LOCK_WAIT_TIMEOUT};

/// The columns that are read from a locked offset row.
const COLUMNS: &str = "o.topic, o.partition_id, o.last_offset, o.owner_epoch, o.owner_token, o.cluster_id, o.topic_id, o.sink, o.leader_epoch, o.owner, o.state";

/// Claims the wanted partitions whose rows are not locked.
pub(super) async fn claim(
    store: &Mysql,
    identity: &Identity,
    wanted: &[Wanted],
) -> Result<Vec<Claim>, Failure> {
    store.check_same_group(&identity.group)?;
    let mut control = store.begin_control().await?;
    let absent = absent(store, &mut control, identity, wanted).await?;
    let locked = lock_free(store, &mut control, identity, wanted).await?;
    finish(store, control, identity, wanted, absent, locked).await
}

/// Claims one partition, and waits for the lock on its row.
pub(super) async fn claim_waiting(
    store: &Mysql,
    identity: &Identity,
    wanted: &Wanted,
    end_frozen: bool,
) -> Result<Claim, Failure> {
    store.check_same_group(&identity.group)?;
    if end_frozen {
        frozen_sessions::terminate_frozen(
            store,
            std::slice::from_ref(&wanted.place),
            frozen_sessions::FROZEN_AFTER,
        )
        .await;
    }

    let wanted = std::slice::from_ref(wanted);
    let mut control = store.begin_control().await?;
    let absent = absent(store, &mut control, identity, wanted).await?;
    let locked = match lock_one(store, &mut control, identity, &wanted[0].place).await {
        Ok(locked) => locked,
        Err(error) if matches!(classify::number(&error), Some(ER_LOCK_WAIT_TIMEOUT | ER_LOCK_DEADLOCK)) => {
            control.rollback().await?.close().await;
            return Ok(Claim::Busy);
        }
        Err(error) => return Err(error.into()),
    };

    let claims = finish(store, control, identity, wanted, absent, locked).await?;
    claims.into_iter().next().ok_or_else(|| Failure::fatal("claiming a partition returned no result"))
}

/// Checks the locked rows, raises the fences of those that can be claimed, and commits.
async fn finish(
    store: &Mysql,
    mut control: ControlTransaction,
    identity: &Identity,
    wanted: &[Wanted],
    absent: HashMap<TopicPartition, Claim>,
    locked: HashMap<TopicPartition, RowLockedForClaim>,
) -> Result<Vec<Claim>, Failure> {
    let (claims, new_fences) = claim_rules::claims(identity, wanted, absent, locked);
    if new_fences.is_empty() {
        control.rollback().await?.close().await;
        return Ok(claims);
    }
    write_fences(store, &mut control, identity, &new_fences).await?;
    control.commit().await?.close().await;
    store.forget_unanswered(new_fences.iter().map(|(want, _)| &want.place));
    Ok(claims)
}

/// Returns the claim results for the wanted partitions that have no row. The rows and the recorded partition
/// count are read in one snapshot before locking. A row that is inserted later is found by the locking query.
async fn absent(
    store: &Mysql,
    control: &mut ControlTransaction,
    identity: &Identity,
    wanted: &[Wanted],
) -> Result<HashMap<TopicPartition, Claim>, Failure> {
    let group = literal(&identity.group);
    let mut absent = HashMap::new();
    for wanted in wanted.chunks(CHUNK) {
        let statement = format!(
            "SELECT w.topic, w.partition_id, t.partition_count, t.topic_id
             FROM ({}) AS w
             LEFT JOIN {} AS t ON t.consumer_group = {group} AND t.topic = w.topic
             LEFT JOIN {} AS o ON o.consumer_group = {group} AND o.topic = w.topic AND o.partition_id = w.partition_id
             WHERE o.topic IS NULL",
            table(wanted.iter().map(|want| &want.place)),
            store.names.topics,
            store.names.offsets
        );

        let rows = control.sql().fetch_all(AssertSqlSafe(statement)).await?;
        let recorded = by_partition(&rows, |row| {
            let recorded: (Option<i32>, Option<String>) = (row.try_get_unchecked(2)?, maybe_text(row, 3)?);
            Ok(recorded)
        })?;

        for want in wanted {
            let Some((count, topic_id)) = recorded.get(&want.place) else { continue };
            absent.insert(want.place.clone(), claim_rules::absent(want, *count, topic_id.as_deref())?);
        }
    }
    Ok(absent)
}

fn read(row: &MySqlRow) -> Result<RowLockedForClaim, sqlx::Error> {
    Ok(RowLockedForClaim {
        offset: row.try_get_unchecked(2)?,
        fence: Fence { epoch: row.try_get_unchecked(3)?, token: token(row, 4)? },
        cluster_id: maybe_text(row, 5)?,
        topic_id: maybe_text(row, 6)?,
        sink: maybe_text(row, 7)?,
        leader_epoch: row.try_get_unchecked(8)?,
        owner: maybe_text(row, 9)?,
        state: maybe_text(row, 10)?,
    })
}

/// Reads a fence token from a text column.
pub(super) fn token(row: &MySqlRow, index: usize) -> Result<Uuid, sqlx::Error> {
    Uuid::parse_str(&text(row, index)?).map_err(|error| sqlx::Error::Decode(error.into()))
}

/// Locks the wanted rows that nobody else has locked. It uses topic and partition order, as all other
/// statements do.
async fn lock_free(
    store: &Mysql,
    control: &mut ControlTransaction,
    identity: &Identity,
    wanted: &[Wanted],
) -> Result<HashMap<TopicPartition, RowLockedForClaim>, Failure> {
    let mut places: Vec<&TopicPartition> = wanted.iter().map(|want| &want.place).collect();
    places.sort_unstable();
    places.dedup();

    let mut locked = HashMap::new();
    for places in places.chunks(CHUNK) {
        let statement = format!(
            "SELECT {COLUMNS}
             FROM ({}) AS w
             STRAIGHT_JOIN {} AS o ON o.consumer_group = {} AND o.topic = w.topic AND o.partition_id = w.partition_id
             FOR UPDATE SKIP LOCKED",
            table(places.iter().copied()),
            store.names.offsets,
            literal(&identity.group)
        );
        let rows = control.sql().fetch_all(AssertSqlSafe(statement)).await?;
        locked.extend(by_partition(&rows, read)?);
    }
    Ok(locked)
}

/// Locks one row by its full primary key, and waits for the lock.
async fn lock_one(
    store: &Mysql,
    control: &mut ControlTransaction,
    identity: &Identity,
    wanted: &TopicPartition,
) -> Result<HashMap<TopicPartition, RowLockedForClaim>, sqlx::Error> {
    let statement = format!(
        "SELECT {COLUMNS} FROM {} AS o WHERE o.consumer_group = {} AND o.topic = {} AND o.partition_id = {} FOR UPDATE",
        store.names.offsets,
        literal(&identity.group),
        literal(&wanted.topic),
        wanted.partition
    );
    let row = control.sql().fetch_optional(AssertSqlSafe(statement)).await?;
    row.iter().map(|row| Ok((place(row)?, read(row)?))).collect()
}

/// Writes the new fences and fills in missing identity columns. The state `paused` is kept. So is `blocked`
/// if this process set it, because a blocked partition is claimed again on every retry.
///
/// MySQL evaluates assignments from left to right, so `owner` and `state` come after those that read them. A
/// list of partitions is safe here: we have locked these rows, and under READ COMMITTED an UPDATE does not
/// wait for other rows that it scans.
async fn write_fences(
    store: &Mysql,
    control: &mut ControlTransaction,
    identity: &Identity,
    new_fences: &[(&Wanted, Fence)],
) -> Result<(), Failure> {
    let mut raised = 0;
    let blocked = format!("state = 'blocked' AND owner = {}", literal(&identity.owner));

    for (topic, new_fences) in by_topic(new_fences, |(want, _)| &want.place) {
        let (mut epochs, mut tokens) = (String::new(), String::new());
        for (want, fence) in &new_fences {
            let _ = write!(epochs, " WHEN {} THEN {}", want.place.partition, fence.epoch);
            let _ = write!(tokens, " WHEN {} THEN '{}'", want.place.partition, fence.token);
        }
        let Some((first, _)) = new_fences.first() else { continue };

        let statement = format!(
            "UPDATE {}
             SET owner_epoch = CASE partition_id{epochs} END,
                 owner_token = CASE partition_id{tokens} END,
                 cluster_id = COALESCE(NULLIF(?, ''), cluster_id),
                 topic_id = COALESCE(NULLIF(?, ''), topic_id),
                 sink = ?,
                 updated_at = CASE WHEN {blocked} THEN updated_at ELSE CURRENT_TIMESTAMP(6) END,
                 state_reason = CASE WHEN state = 'paused' OR {blocked} THEN state_reason END,
                 state_since = CASE WHEN state IN ('paused', 'running') OR {blocked} THEN state_since ELSE CURRENT_TIMESTAMP(6) END,
                 state = CASE WHEN state = 'paused' OR {blocked} THEN state ELSE 'running' END,
                 owner = ?
             WHERE consumer_group = {} AND topic = {topic} AND partition_id IN ({})",
            store.names.offsets,
            literal(&identity.group),
            list(new_fences.iter().map(|(want, _)| want.place.partition))
        );

        raised += sqlx::query(AssertSqlSafe(statement))
            .persistent(false)
            .bind(&*identity.cluster_id)
            .bind(&*first.topic.id)
            .bind(&*first.topic.target)
            .bind(&*identity.owner)
            .execute(control.sql())
            .await?
            .rows_affected();
    }

    claim_rules::all_raised(new_fences.len(), raised)
}
