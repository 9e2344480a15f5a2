//! Registers topics. The first offset rows of all partitions are inserted together, under the lock of the
//! topic's row in `oncesink_topics`.
//!
//! Invariant: a partition's row is inserted only together with a partition count that includes it. A missing
//! row below that count is therefore an error, and never a fresh start.

use std::collections::HashMap;
use std::sync::Arc;

use oncesink_engine::internal::store::events::EventKind;
use oncesink_engine::position::StartPolicy;
use oncesink_engine::store::operator_rules::OffsetMove;
use oncesink_engine::store::{Starts, TopicIdentity};
use oncesink_engine::{Failure, TopicPartition};

use super::completeness::clear_completeness;
use super::events::write_moves;
use super::{CHUNK, OwnTables, QueryParameter, SqlTransaction, pause};
use crate::bookkeeping::partition_count;

/// The maximum number of attempts to register a topic while other consumers do the same.
const ATTEMPTS: usize = 5;

/// See [`oncesink_engine::store::Store::recorded`].
pub async fn recorded(store: &dyn OwnTables, topics: &[Arc<str>]) -> Result<Vec<Option<i32>>, Failure> {
    let mut transaction = store.begin_read().await?;
    let mut counts = HashMap::new();
    for topics in topics.chunks(CHUNK) {
        let numbers: Vec<String> = (2..).zip(topics).map(|(nth, _)| format!("${nth}")).collect();
        let statement = format!(
            "SELECT topic, partition_count FROM @topics@ WHERE consumer_group = $1 AND topic IN ({})",
            numbers.join(", ")
        );
        let values: Vec<QueryParameter<'_>> = [store.group()]
            .into_iter()
            .chain(topics.iter().map(|topic| &**topic))
            .map(QueryParameter::from)
            .collect();
        for row in transaction.fetch(&statement, &values).await? {
            counts.insert(row.text(0)?, row.small(1)?);
        }
    }
    store.finish(transaction).await?;
    Ok(topics.iter().map(|topic| counts.get(&**topic).copied()).collect())
}

/// See [`oncesink_engine::store::Store::register`]. If two consumers register a topic at once, one of them
/// fails, retries and finds the rows of the other.
pub(super) async fn register(
    store: &dyn OwnTables,
    cluster_id: &str,
    starts: &Starts,
) -> Result<(), Failure> {
    for _ in 1..ATTEMPTS {
        match attempt(store, cluster_id, starts).await {
            Err(failure) if (store.dialect().lost_race)(&failure) => {}
            done => return done,
        }
    }
    attempt(store, cluster_id, starts).await
}

async fn attempt(store: &dyn OwnTables, cluster_id: &str, starts: &Starts) -> Result<(), Failure> {
    let mut transaction = store.begin_write().await?;
    let (name, id) = (&*starts.topic.name, &*starts.topic.id);
    let known = transaction
        .fetch(
            "SELECT topic_id, partition_count FROM @topics@ WHERE consumer_group = $1 AND topic = $2 @lock@",
            &[store.group().into(), name.into()],
        )
        .await?;

    let Some(known) = known.first() else {
        let (count, policy) = (partition_count(&starts.first)?, starts.policy.to_string());
        transaction
            .execute(
                "INSERT INTO @topics@ (consumer_group, topic, topic_id, partition_count, start_policy)
                 VALUES ($1, $2, $3, $4, $5)",
                &[
                    store.group().into(),
                    name.into(),
                    QueryParameter::filled(id),
                    count.into(),
                    policy.as_str().into(),
                ],
            )
            .await?;

        let rows: Vec<(i32, i64)> = (0..).zip(starts.first.iter().copied()).collect();
        insert_rows(store, &mut *transaction, cluster_id, &starts.topic, &rows).await?;
        record_start(store, &mut *transaction, starts).await?;
        if count > 0 {
            clear_completeness(store, &mut *transaction, name).await?;
        }
        return store.finish(transaction).await;
    };

    let (topic_id, recorded) = (known.maybe_text(0)?, known.small(1)?);
    grow(store, &mut *transaction, cluster_id, starts, topic_id.as_deref(), recorded).await?;
    store.finish(transaction).await
}

/// Records where the partitions of a topic started, so that `verify` does not expect rows for earlier
/// records. Nothing is recorded for the usual start at offset 0.
async fn record_start(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    starts: &Starts,
) -> Result<(), Failure> {
    if starts.policy == StartPolicy::Earliest && starts.first.iter().all(|offset| *offset == 0) {
        return Ok(());
    }
    let started = |(partition, offset): (i32, &i64)| OffsetMove {
        place: TopicPartition::new(starts.topic.name.clone(), partition),
        old: None,
        new: Some(*offset),
    };
    let moves: Vec<OffsetMove> = (0..).zip(&starts.first).map(started).collect();
    let event = EventKind::Started.with_reason("the first start of the sink on this topic");
    write_moves(store, transaction, &event, &moves).await
}

/// Adds rows for the partitions beyond the recorded count. A topic whose id no longer matches the recorded
/// one is left unchanged, and its claim is refused.
async fn grow(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    cluster_id: &str,
    starts: &Starts,
    known: Option<&str>,
    recorded: i32,
) -> Result<(), Failure> {
    let here = &*starts.topic.id;
    if known.is_some_and(|known| known != here) {
        return Ok(());
    }
    let new = starts.beginning.get(recorded as usize..).unwrap_or_default();
    if new.is_empty() && (known.is_some() || here.is_empty()) {
        return Ok(());
    }

    let rows: Vec<(i32, i64)> = (recorded..).zip(new.iter().copied()).collect();
    insert_rows(store, transaction, cluster_id, &starts.topic, &rows).await?;
    if recorded > 0 {
        let added = |(partition, offset): &(i32, i64)| OffsetMove {
            place: TopicPartition::new(starts.topic.name.clone(), *partition),
            old: None,
            new: Some(*offset),
        };
        let moves = Vec::from_iter(rows.iter().map(added));
        let event = EventKind::PartitionAdded.with_reason("the topic has more partitions than before");
        write_moves(store, transaction, &event, &moves).await?;
    }

    let count = recorded.saturating_add(partition_count(new)?);
    transaction
        .execute(
            "UPDATE @topics@
             SET topic_id = COALESCE(topic_id, $3), partition_count = $4, resolved_at = @now@
             WHERE consumer_group = $1 AND topic = $2",
            &[store.group().into(), (&*starts.topic.name).into(), QueryParameter::filled(here), count.into()],
        )
        .await?;
    Ok(())
}

/// Inserts offset rows in order, each given as a partition and an offset. Existing rows, such as adopted
/// ones, are never changed. A row that a pause covers is inserted as paused. The caller must have locked the
/// topic's row in `oncesink_topics`.
pub(super) async fn insert_rows(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    cluster_id: &str,
    topic: &TopicIdentity,
    rows: &[(i32, i64)],
) -> Result<(), Failure> {
    if rows.is_empty() {
        return Ok(());
    }

    let pauses = pause::pauses(store, transaction).await?;
    for (reason, rows) in pause::by_pause(&pauses, &topic.name, rows) {
        let values = [
            store.group().into(),
            (&*topic.name).into(),
            QueryParameter::filled(cluster_id),
            QueryParameter::filled(&topic.id),
            QueryParameter::filled(&topic.target),
            QueryParameter::Text(reason),
        ];
        let state = if reason.is_some() { "'paused', @now@" } else { "NULL, NULL" };

        for rows in rows.chunks(CHUNK) {
            let rows: Vec<String> = rows
                .iter()
                .map(|(partition, offset)| {
                    format!("($1, $2, {partition}, {offset}, $3, $4, $5, $6, {state})")
                })
                .collect();
            let statement = format!(
                "INSERT INTO @offsets@ (consumer_group, topic, partition_id, last_offset, cluster_id, topic_id,
                                        sink, state_reason, state, state_since)
                 VALUES {} {}",
                rows.join(", "),
                (store.dialect().on_conflict_keep)("partition_id")
            );
            transaction.execute(&statement, &values).await?;
        }
    }
    Ok(())
}
