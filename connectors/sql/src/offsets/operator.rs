//! The operator commands `skip`, `resume` and `reset`. Each runs in its own transaction, which locks the
//! affected rows, records an event and raises the fence.
//!
//! Invariant: a row gets a new offset only together with a new epoch, a new token and an event.
//! [`oncesink_engine::store::operator_rules`] decides which changes are allowed.
//!
//! MySQL evaluates the assignments of an UPDATE from left to right. They are ordered so that none reads a
//! column that an earlier one has changed.

use std::fmt::Write;
use std::time::Duration;

use oncesink_engine::internal::store::events::EventKind;
use oncesink_engine::internal::store::halts::{HaltKind, STRAY_COMMIT, TOO_MANY_BAD_RECORDS};
use oncesink_engine::internal::store::{
    EpochChange, LeaderEpochs, ResetGuards, is_other_cluster, skipped_record,
};
use oncesink_engine::position::after;
use oncesink_engine::store::TopicIdentity;
use oncesink_engine::store::operator_rules::{
    CommandError, LockedRow, OffsetMove, ResetRequest, ResetTarget, other_log, reset_all, reset_one, resumed,
    standing,
};
use oncesink_engine::{Failure, TopicPartition};
use uuid::Uuid;

use super::completeness::clear_completeness;
use super::events::write_moves;
use super::rows::list;
use super::topics::insert_rows;
use super::undo::record_replaced_logs;
use super::{CHUNK, OwnTables, QueryParameter, SqlTransaction};

/// How long an operator command waits for the locks of a running transaction.
pub(super) const LOCK_TIMEOUT: Duration = Duration::from_secs(10);

/// A reset does not end a pause. In every other state, the row waits for its next claim.
const WAITING_UNLESS_PAUSED: &str = "
    state_reason = CASE WHEN state = 'paused' THEN state_reason END,
    state_since = CASE WHEN state IN ('paused', 'waiting') THEN state_since ELSE @now@ END,
    state = CASE WHEN state = 'paused' THEN state ELSE 'waiting' END,
    updated_at = @now@";

/// Selects the row of one partition.
const ROW: &str = "consumer_group = $1 AND topic = $2 AND partition_id = $3";

/// Skips the record at offset `expect`, which must be the stored offset of the partition.
pub(super) async fn skip(
    store: &dyn OwnTables,
    place: &TopicPartition,
    expect: i64,
    reason: &str,
) -> Result<OffsetMove, CommandError> {
    let mut transaction = store.begin_with_lock_timeout(LOCK_TIMEOUT).await?;
    let found = lock(store, &mut *transaction, place).await?;
    let row = standing(found, store.group(), place)?;
    let state_reason = state_reason(store, &mut *transaction, place).await?;
    let moved = skipped_record(place, expect, &row, state_reason.as_deref())?;

    write_moves(
        store,
        &mut *transaction,
        &EventKind::Skipped.with_reason(reason),
        std::slice::from_ref(&moved),
    )
    .await?;
    set_waiting(store, &mut *transaction, place, after(row.offset)).await?;
    store.finish(transaction).await?;
    Ok(moved)
}

/// Resumes a stopped or paused partition at its stored offset.
pub(super) async fn resume(
    store: &dyn OwnTables,
    place: &TopicPartition,
    reason: Option<&str>,
) -> Result<OffsetMove, CommandError> {
    resume_with(store, place, None, reason).await
}

/// Like [`resume`]. Bad records before the offset `dead_letter_until` are then saved as dead letters.
pub(super) async fn resume_with(
    store: &dyn OwnTables,
    place: &TopicPartition,
    dead_letter_until: Option<i64>,
    reason: Option<&str>,
) -> Result<OffsetMove, CommandError> {
    let mut transaction = store.begin_with_lock_timeout(LOCK_TIMEOUT).await?;
    let found = lock(store, &mut *transaction, place).await?;
    let row = standing(found, store.group(), place)?;
    let moved = resumed(place, &row)?;
    if let Some(why) = state_reason(store, &mut *transaction, place).await?
        && HaltKind::of(row.state.as_deref(), Some(&why)) == Some(HaltKind::StrayCommit)
    {
        return Err(CommandError::Refused(format!("{place} needs a reset, because {why}")));
    }

    let reason = reason.unwrap_or("resumed");
    write_moves(
        store,
        &mut *transaction,
        &EventKind::Resumed.with_reason(reason),
        std::slice::from_ref(&moved),
    )
    .await?;
    if let Some(until) = dead_letter_until {
        let range = OffsetMove { new: Some(until), ..moved.clone() };
        write_moves(store, &mut *transaction, &EventKind::DeadLetterRange.with_reason(reason), &[range])
            .await?;
    }
    set_waiting(store, &mut *transaction, place, row.offset).await?;
    store.finish(transaction).await?;
    Ok(moved)
}

/// Sets the stored offsets, and records the current cluster, topic id and target with them. It locks the
/// topic's row and then the partitions in order, and writes an event for each partition.
pub(super) async fn reset(
    store: &dyn OwnTables,
    reset: &ResetRequest<'_>,
    guards: &ResetGuards,
) -> Result<Vec<OffsetMove>, CommandError> {
    let mut transaction = store.begin_with_lock_timeout(LOCK_TIMEOUT).await?;
    let moves = reset_within(store, &mut *transaction, reset, guards, RecordTimes::Clear).await?;
    store.finish(transaction).await?;
    Ok(moves)
}

/// What a reset does with the stored timestamp of each partition's last record.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RecordTimes {
    Clear,
    /// The new offset is in a copy of the topic, so the last record is still the same.
    Keep,
}

/// Performs a [`reset`] in a transaction that the caller commits.
pub(super) async fn reset_within(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    reset: &ResetRequest<'_>,
    guards: &ResetGuards,
    times: RecordTimes,
) -> Result<Vec<OffsetMove>, CommandError> {
    let topic = &*reset.topic.name;
    let mut moves = match reset.to {
        ResetTarget::One { partition, expect, to } => {
            let mut count = update_topic_id(store, transaction, reset.topic).await?;
            if let Some(first_count) = guards.count_to_record(count) {
                replace_topic(store, transaction, reset.topic, first_count, "unknown").await?;
                count = Some(first_count);
            }

            let place = TopicPartition::new(reset.topic.name.clone(), partition);
            let row = lock(store, transaction, &place).await?;
            vec![reset_one(store.group(), &place, expect, to, count, row.as_ref())?]
        }
        ResetTarget::All { to, policy } => {
            let count = i32::try_from(to.len()).unwrap_or(i32::MAX);
            replace_topic(store, transaction, reset.topic, count, &policy.to_string()).await?;
            let rows = lock_topic(store, transaction, topic).await?;
            reset_all(reset.topic, to, &rows)
        }
    };
    guards.apply(&mut moves)?;

    backdate_dead_letters(store, transaction, topic).await?;
    record_replaced_logs(store, transaction, reset, &moves).await?;
    write_moves(store, transaction, &EventKind::Reset.with_reason(reset.reason), &moves).await?;

    let (stay, gone): (Vec<&OffsetMove>, Vec<&OffsetMove>) =
        moves.iter().partition(|moved| moved.new.is_some());
    move_rows(store, transaction, reset, &stay, &guards.epochs, times).await?;

    let gone: Vec<i32> = gone.iter().map(|moved| moved.place.partition).collect();
    for gone in gone.chunks(CHUNK) {
        let statement = format!(
            "DELETE FROM @offsets@ WHERE consumer_group = $1 AND topic = $2 AND partition_id IN ({})",
            list(gone)
        );
        transaction.execute(&statement, &[store.group().into(), topic.into()]).await?;
    }

    clear_completeness(store, transaction, topic).await?;
    Ok(moves)
}

/// Keeps the stored offsets of a topic, but records the current sink and target with them. This lets a sink
/// continue after it or its table was renamed.
pub(super) async fn take_over(
    store: &dyn OwnTables,
    topic: &TopicIdentity,
    cluster_id: &str,
    reason: &str,
) -> Result<Vec<OffsetMove>, CommandError> {
    let mut transaction = store.begin_with_lock_timeout(LOCK_TIMEOUT).await?;
    let rows = lock_topic(store, &mut *transaction, &topic.name).await?;
    if rows.is_empty() {
        let why = format!("{} has no stored offset in group {}", topic.name, store.group());
        return Err(CommandError::Refused(why));
    }

    let clusters = "SELECT cluster_id FROM @offsets@ WHERE consumer_group = $1 AND topic = $2";
    for row in transaction.fetch(clusters, &[store.group().into(), (&*topic.name).into()]).await? {
        if is_other_cluster(row.maybe_text(0)?.as_deref(), cluster_id) {
            return Err(CommandError::Refused(other_log(&topic.name)));
        }
    }

    update_topic_id(store, &mut *transaction, topic).await?;
    if update_row_identity(store, &mut *transaction, topic, cluster_id).await? != rows.len() as u64 {
        return Err(CommandError::Refused(other_log(&topic.name)));
    }

    let stays = |(partition, offset)| OffsetMove {
        place: TopicPartition::new(topic.name.clone(), partition),
        old: Some(offset),
        new: Some(offset),
    };
    let moves: Vec<OffsetMove> = rows.into_iter().map(stays).collect();
    write_moves(store, &mut *transaction, &EventKind::Reset.with_reason(reason), &moves).await?;
    store.finish(transaction).await?;
    Ok(moves)
}

/// Limits `last_seen` of the topic's dead letters to the time of the reset. A replay assumes that a dead
/// letter newer than a reset was rejected again after it. If `@now@` is the start time of the transaction, a
/// dead letter that was stored while the reset waited for its locks would wrongly look newer.
async fn backdate_dead_letters(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    topic: &str,
) -> Result<(), Failure> {
    let statement = "UPDATE @dead_letters@ SET last_seen = @now@
                     WHERE consumer_group = $1 AND topic = $2 AND last_seen > @now@";
    transaction.execute(statement, &[store.group().into(), topic.into()]).await.map(drop)
}

/// Locks a partition's row, and returns its offset and state if it exists.
async fn lock(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    place: &TopicPartition,
) -> Result<Option<LockedRow>, Failure> {
    let found = transaction
        .fetch(
            "SELECT last_offset, state
             FROM @offsets@
             WHERE consumer_group = $1 AND topic = $2 AND partition_id = $3
             @lock@",
            &[store.group().into(), (&*place.topic).into(), place.partition.into()],
        )
        .await?;
    found.first().map(|row| Ok(LockedRow { offset: row.int(0)?, state: row.maybe_text(1)? })).transpose()
}

/// Returns why a partition is in its state.
async fn state_reason(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    place: &TopicPartition,
) -> Result<Option<String>, Failure> {
    let key = [store.group().into(), (&*place.topic).into(), place.partition.into()];
    let found =
        transaction.fetch(&format!("SELECT state_reason FROM @offsets@ WHERE {ROW} @lock@"), &key).await?;
    Ok(found.first().map(|row| row.maybe_text(0)).transpose()?.flatten())
}

/// Locks all rows of a topic in partition order, and returns each partition with its offset.
pub(super) async fn lock_topic(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    topic: &str,
) -> Result<Vec<(i32, i64)>, Failure> {
    let found = transaction
        .fetch(
            "SELECT partition_id, last_offset
             FROM @offsets@
             WHERE consumer_group = $1 AND topic = $2
             ORDER BY partition_id
             @lock@",
            &[store.group().into(), topic.into()],
        )
        .await?;
    found.iter().map(|row| Ok((row.small(0)?, row.int(1)?))).collect()
}

/// Sets a partition to `waiting` at offset `to`, and raises its fence. The leader epoch is kept.
async fn set_waiting(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    place: &TopicPartition,
    to: i64,
) -> Result<(), Failure> {
    transaction
        .execute(
            "UPDATE @offsets@
             SET last_offset = $4,
                 owner_epoch = owner_epoch + 1,
                 owner_token = $5,
                 state = 'waiting',
                 state_reason = NULL,
                 state_since = @now@,
                 updated_at = @now@
             WHERE consumer_group = $1 AND topic = $2 AND partition_id = $3",
            &[
                store.group().into(),
                (&*place.topic).into(),
                place.partition.into(),
                to.into(),
                Uuid::new_v4().into(),
            ],
        )
        .await?;
    Ok(())
}

/// Stores the current topic id, or NULL, in the topic's row. Returns the recorded partition count.
pub(super) async fn update_topic_id(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    topic: &TopicIdentity,
) -> Result<Option<i32>, Failure> {
    let key = [store.group().into(), (&*topic.name).into()];
    let statement = "UPDATE @topics@ SET topic_id = $3 WHERE consumer_group = $1 AND topic = $2";
    transaction.execute(statement, &[&key[..], &[QueryParameter::filled(&topic.id)]].concat()).await?;
    let query = "SELECT partition_count FROM @topics@ WHERE consumer_group = $1 AND topic = $2";
    transaction.fetch(query, &key).await?.first().map(|row| row.small(0)).transpose()
}

/// Inserts or updates the topic's row with this topic id, partition count and start policy.
async fn replace_topic(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    topic: &TopicIdentity,
    count: i32,
    policy: &str,
) -> Result<(), Failure> {
    let values = [
        store.group().into(),
        (&*topic.name).into(),
        QueryParameter::filled(&topic.id),
        count.into(),
        policy.into(),
    ];

    let insert = format!(
        "INSERT INTO @topics@ (consumer_group, topic, topic_id, partition_count, start_policy)
         VALUES ($1, $2, $3, $4, $5) {}",
        (store.dialect().on_conflict_keep)("topic")
    );
    transaction.execute(&insert, &values).await?;

    transaction
        .execute(
            "UPDATE @topics@
             SET topic_id = $3, partition_count = $4, start_policy = $5, resolved_at = @now@
             WHERE consumer_group = $1 AND topic = $2",
            &values,
        )
        .await?;
    Ok(())
}

/// Stores the current cluster, topic id and target in a topic's rows, and keeps their offsets and leader
/// epochs. Rows of another topic id are left out. Returns the number of updated rows.
async fn update_row_identity(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    topic: &TopicIdentity,
    cluster_id: &str,
) -> Result<u64, Failure> {
    let statement = format!(
        "UPDATE @offsets@
         SET owner_epoch = owner_epoch + 1,
             owner_token = $6,
             cluster_id = $3,
             topic_id = $4,
             sink = $5,
             {WAITING_UNLESS_PAUSED}
         WHERE consumer_group = $1 AND topic = $2
           AND ($4 IS NULL OR topic_id IS NULL OR topic_id = $4)"
    );

    let values = [
        store.group().into(),
        (&*topic.name).into(),
        QueryParameter::filled(cluster_id),
        QueryParameter::filled(&topic.id),
        QueryParameter::filled(&topic.target),
        Uuid::new_v4().into(),
    ];
    transaction.execute(&statement, &values).await
}

/// Inserts or updates the rows of these partitions with their new offsets and leader epochs, and with the
/// current cluster, topic id and target.
async fn move_rows(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    reset: &ResetRequest<'_>,
    moves: &[&OffsetMove],
    epochs: &LeaderEpochs,
    times: RecordTimes,
) -> Result<(), Failure> {
    let targets = Vec::from_iter(moves.iter().filter_map(|moved| Some((moved.place.partition, moved.new?))));
    insert_rows(store, transaction, reset.cluster_id, reset.topic, &targets).await?;

    let timestamp = if times == RecordTimes::Keep { "record_timestamp" } else { "NULL" };
    for (targets, moves) in targets.chunks(CHUNK).zip(moves.chunks(CHUNK)) {
        let (mut offsets, mut leader_epochs) = (String::new(), String::new());
        for ((partition, to), moved) in targets.iter().zip(moves) {
            let _ = write!(offsets, " WHEN {partition} THEN {to}");
            let _ = match epochs.change_for(moved) {
                EpochChange::Keep => write!(leader_epochs, " WHEN {partition} THEN leader_epoch"),
                EpochChange::Set(Some(epoch)) => write!(leader_epochs, " WHEN {partition} THEN {epoch}"),
                EpochChange::Set(None) => write!(leader_epochs, " WHEN {partition} THEN NULL"),
            };
        }
        let partitions: Vec<i32> = targets.iter().map(|(partition, _)| *partition).collect();
        end_own_pauses(store, transaction, &reset.topic.name, &partitions).await?;

        let statement = format!(
            "UPDATE @offsets@
             SET last_offset = CASE partition_id{offsets} END,
                 owner_epoch = owner_epoch + 1,
                 owner_token = $6,
                 cluster_id = $3,
                 topic_id = $4,
                 sink = $5,
                 leader_epoch = CASE partition_id{leader_epochs} ELSE leader_epoch END,
                 record_timestamp = {timestamp},
                 {WAITING_UNLESS_PAUSED}
             WHERE consumer_group = $1 AND topic = $2 AND partition_id IN ({})",
            list(&partitions)
        );

        let values = [
            store.group().into(),
            (&*reset.topic.name).into(),
            QueryParameter::filled(reset.cluster_id),
            QueryParameter::filled(&reset.topic.id),
            QueryParameter::filled(&reset.topic.target),
            Uuid::new_v4().into(),
        ];
        transaction.execute(&statement, &values).await?;
    }
    Ok(())
}

/// Ends the pauses that the sink itself has stored. Their reason refers to the offset that is being replaced.
async fn end_own_pauses(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    topic: &str,
    partitions: &[i32],
) -> Result<(), Failure> {
    let statement = format!(
        "UPDATE @offsets@
         SET state = 'waiting', state_reason = NULL, state_since = @now@
         WHERE consumer_group = $1 AND topic = $2 AND partition_id IN ({})
           AND state = 'paused'
           AND (substr(state_reason, 1, {}) = '{TOO_MANY_BAD_RECORDS}' OR substr(state_reason, 1, {}) = '{STRAY_COMMIT}')",
        list(partitions),
        TOO_MANY_BAD_RECORDS.len(),
STRAY_COMMIT.len()
    );
    transaction.execute(&statement, &[store.group().into(), topic.into()]).await.map(drop)
}
