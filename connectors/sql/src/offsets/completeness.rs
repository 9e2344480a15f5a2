//! Maintains the times that the view `oncesink_complete_until` shows.
//!
//! Invariant: a topic's time is written under its row lock, and only after the offsets that justify it were
//! seen committed. Anything that restarts a topic clears the time under the same lock. A snapshot that
//! contains the time therefore contains the rows.
//!
//! This module must not lock rows of the offsets table, because writers would wait for them.

use std::collections::{BTreeMap, HashMap};

use oncesink_engine::internal::store::events::EventKind;
use oncesink_engine::store::Mark;
use oncesink_engine::{Failure, TopicPartition};

use super::events::write_event;
use super::{CHUNK, OwnTables, QueryParameter, SqlTransaction};
use crate::bookkeeping::COMPLETENESS_SINCE;

/// See [`oncesink_engine::store::Store::note_complete`].
pub(super) async fn note_complete(store: &dyn OwnTables, marks: &[Mark]) -> Result<(), Failure> {
    let mut transaction = store.begin_write().await?;
    if has_completeness_table(&mut *transaction).await? {
        let mut marks: Vec<&Mark> = marks.iter().collect();
        marks.sort_by_key(|mark| &mark.topic);
        for marks in marks.chunks(CHUNK) {
            let topics = TopicParameters::new(store.group(), marks.iter().map(|mark| &*mark.topic));
            topics.lock(&mut *transaction).await?;
            for (time, reached) in reached(&mut *transaction, &topics, marks).await? {
                TopicParameters::new(store.group(), reached).set(&mut *transaction, Some(time)).await?;
            }
        }
    }
    store.finish(transaction).await
}

/// See [`oncesink_engine::internal::store::BuiltInStore::accept_gap`].
pub(super) async fn accept_gap(
    store: &dyn OwnTables,
    place: &TopicPartition,
    reason: &str,
) -> Result<(), Failure> {
    let mut transaction = store.begin_write().await?;
    clear_completeness(store, &mut *transaction, &place.topic).await?;
    write_event(store, &mut *transaction, place, &EventKind::DamageAccepted.with_reason(reason)).await?;
    store.finish(transaction).await
}

/// Clears the completeness time of a topic that is being started, or whose offsets an operator has reset.
pub(super) async fn clear_completeness(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    topic: &str,
) -> Result<(), Failure> {
    if has_completeness_table(transaction).await? {
        let topics = TopicParameters::new(store.group(), [topic]);
        topics.lock(transaction).await?;
        topics.set(transaction, None).await?;
    }
    Ok(())
}

/// Returns whether the schema version has the completeness table. The result is not cached, because `migrate`
/// may run while a sink is running.
pub(super) async fn has_completeness_table(transaction: &mut dyn SqlTransaction) -> Result<bool, Failure> {
    let names = transaction.names();
    let query = format!(
        "SELECT version FROM @migrations@ WHERE {} AND version = $2",
        transaction.dialect().same_table
    );
    let found = transaction.fetch(&query, &[names.table.as_str().into(), COMPLETENESS_SINCE.into()]).await?;
    Ok(!found.is_empty())
}

/// Returns the topics whose marks have been reached, grouped by time. Stuck and refused partitions do not
/// count, because their offsets may belong to another log.
async fn reached<'m>(
    transaction: &mut dyn SqlTransaction,
    topics: &TopicParameters<'_>,
    marks: &[&'m Mark],
) -> Result<BTreeMap<i64, Vec<&'m str>>, Failure> {
    let query = format!(
        "SELECT topic, partition_id, last_offset, topic_id, cluster_id
         FROM @offsets@
         WHERE {} AND (state IS NULL OR state NOT IN ('stuck', 'refused'))",
        topics.condition()
    );
    let mut stored = HashMap::new();
    for row in transaction.fetch(&query, &topics.0).await? {
        stored.insert(row.partition(0)?, (row.int(2)?, row.maybe_text(3)?, row.maybe_text(4)?));
    }

    let mut reached: BTreeMap<i64, Vec<&str>> = BTreeMap::new();
    for mark in marks {
        let offset = |partition| {
            let (offset, topic_id, cluster_id) = stored.get(&mark.place(partition))?;
            mark.is_of(topic_id.as_deref(), cluster_id.as_deref()).then_some(*offset)
        };
        if mark.is_reached(offset) {
            reached.entry(mark.time).or_default().push(&mark.topic);
        }
    }
    Ok(reached)
}

/// A consumer group and some of its topics, as statement parameters.
struct TopicParameters<'v>(Vec<QueryParameter<'v>>);

impl<'v> TopicParameters<'v> {
    fn new(group: &'v str, topics: impl IntoIterator<Item = &'v str>) -> Self {
        Self([group].into_iter().chain(topics).map(QueryParameter::from).collect())
    }

    fn each(&self, text: fn(usize) -> String) -> String {
        (2..=self.0.len()).map(text).collect::<Vec<_>>().join(", ")
    }

    fn condition(&self) -> String {
        format!("consumer_group = $1 AND topic IN ({})", self.each(|nth| format!("${nth}")))
    }

    /// Locks the completeness rows of the topics, after inserting any that are missing.
    async fn lock(&self, transaction: &mut dyn SqlTransaction) -> Result<(), Failure> {
        let insert = format!(
            "INSERT INTO @completeness@ (consumer_group, topic) VALUES {} {}",
            self.each(|nth| format!("($1, ${nth})")),
            (transaction.dialect().on_conflict_keep)("topic")
        );
        transaction.execute(&insert, &self.0).await?;
        let lock =
            format!("SELECT topic FROM @completeness@ WHERE {} ORDER BY topic @lock@", self.condition());
        transaction.fetch(&lock, &self.0).await.map(drop)
    }

    async fn set(&self, transaction: &mut dyn SqlTransaction, time: Option<i64>) -> Result<(), Failure> {
        let values = [&self.0[..], &[QueryParameter::Int(time)]].concat();
        let update =
            format!("UPDATE @completeness@ SET until_ms = ${} WHERE {}", values.len(), self.condition());
        transaction.execute(&update, &values).await.map(drop)
    }
}
