//! Moves offsets back and deletes the rows of the records that will be read again, in one transaction.
//!
//! The offsets are locked and fenced before anything is deleted. A batch that was being written has therefore
//! committed and is deleted with the rest, or it can no longer commit.
//!
//! Invariant: a row is deleted only if `records` has found its record. Most records are checked before the
//! offsets are locked, so that a running sink waits only for the check of what it has written meanwhile.

mod effects;
mod obstacles;
mod records;
mod replaced_logs;
mod tables;

use oncesink_engine::internal::store::events::Event;
use oncesink_engine::internal::store::{LeaderEpochs, ResetGuard, ResetGuards};
pub use oncesink_engine::internal::verify::TopicRangeReader;
use oncesink_engine::position::Interval;
use oncesink_engine::schemas::Schemas;
use oncesink_engine::store::operator_rules::{CommandError, OffsetMove, ResetRequest};
use oncesink_engine::{Failure, Origin, TopicPartition};
pub use oncesink_mapping::internal::{FindRowsByOffset, OffsetKey, ProducedRows, TableWithSourceOffsets};

use self::obstacles::rows;
use self::records::RecordCheck;
pub(super) use self::replaced_logs::record_replaced_logs;
use super::events::write_moves;
use super::operator::{LOCK_TIMEOUT, RecordTimes, reset_within};
use super::statement::verbatim;
use super::{OwnTables, QueryParameter, Session, SqlTransaction, status};

/// The rows to delete along with a reset, and the means to check that they can be written again.
#[derive(Clone, Copy)]
pub struct RowDeletion<'a> {
    /// The tables of the topic, in the order in which they are written.
    pub tables: &'a [TableWithSourceOffsets],
    /// The sink with its current configuration.
    pub sink: &'a dyn FindRowsByOffset,
    /// The schemas of the sink's records.
    pub schemas: &'a Schemas,
    /// The reader of the sink's topics.
    pub kafka: &'a TopicRangeReader,
    /// The leader epochs to store with the new offsets.
    pub epochs: &'a LeaderEpochs,
    /// Continues even if rows without a stored offset may be written a second time.
    pub write_again: bool,
    /// Only checks and counts the rows, without taking any locks.
    pub is_dry_run: bool,
    /// Receives the warnings before anything is locked or deleted. A dry run only returns them.
    pub warn: &'a (dyn Fn(&[String]) + Sync),
}

/// What a reset has done, or would do.
#[derive(Debug, Default)]
pub struct ResetOutcome {
    /// The changes of the stored offsets.
    pub moves: Vec<OffsetMove>,
    /// The number of deleted rows, by the name of their table.
    pub deleted: Vec<(String, u64)>,
    /// What the operator should know about the deletion.
    pub warnings: Vec<String>,
}

/// Some partitions of a topic, each with a range of offsets.
type OffsetRanges = [(TopicPartition, Interval)];

/// Performs the reset, and deletes the rows between the new offsets and the stored ones. `planned` has the
/// moves that the reset would have made when the offsets were last read. A partition that stays in that
/// plan keeps its rows, and whatever offset it has reached.
///
/// # Errors
/// Refuses if a row might not be written again. Nothing is changed after any error but a failed commit.
pub async fn reset_and_delete(
    store: &dyn OwnTables,
    reset: &ResetRequest<'_>,
    planned: Vec<OffsetMove>,
    deletion: RowDeletion<'_>,
) -> Result<ResetOutcome, CommandError> {
    let (topic, mut ranges) = (&*reset.topic.name, undone_ranges(&planned)?);
    let unlocked = &mut Session::Unlocked(store);
    let mut check = RecordCheck::new(store, reset, deletion).await?;
    check.refuse_other_writers(unlocked).await?;
    tables::check(unlocked, topic, &ranges, deletion, store.is_replica()).await?;
    check.extend_to(unlocked, &ranges).await?;
    let mut warnings = later_rows(store, topic, &ranges, deletion.tables).await?;
    let keeps_later_rows = !warnings.is_empty();
    let named =
        |counts: Vec<u64>| Vec::from_iter(deletion.tables.iter().map(|table| table.name.clone()).zip(counts));
    if deletion.is_dry_run {
        warnings.extend(check.warnings());
        return Ok(ResetOutcome { moves: planned, deleted: named(check.counts), warnings });
    }

    // The first check may have taken long, so catch up with a running sink before making it wait.
    let stored = status(store, Some(store.group())).await?;
    for (place, range) in ranges.iter_mut().filter(|(_, range)| !range.is_empty()) {
        range.to = stored.iter().find(|row| row.place == *place).map_or(range.to, |row| row.offset);
    }
    check.extend_to(unlocked, &ranges).await?;
    (deletion.warn)(&[warnings.clone(), check.warnings()].concat());

    let staying = planned.iter().filter(|moved| moved.new == moved.old);
    let guards = ResetGuards::from_iter(staying.map(|moved| (moved.place.partition, ResetGuard::NeverLower)))
        .with_epochs(deletion.epochs.clone());

    let mut transaction = store.begin_with_lock_timeout(LOCK_TIMEOUT).await?;
    transaction.forbid_hidden_rows().await?;
    let moves = reset_within(store, &mut *transaction, reset, &guards, RecordTimes::Clear).await?;
    let ranges = undone_ranges(&moves)?;
    check.extend_to(&mut Session::Locked(&mut *transaction), &ranges).await?;
    tables::check(&mut Session::Locked(&mut *transaction), topic, &ranges, deletion, store.is_replica())
        .await?;
    transaction.apply_replica_mode().await?;
    // Rows that refer to others are written after them, so they are deleted first.
    for (table, checked) in deletion.tables.iter().zip(&check.counts).rev() {
        delete(&mut *transaction, table, topic, &ranges, *checked).await?;
    }
    // A sink that started meanwhile may have updated a row just before it was deleted.
    check.refuse_other_writers(&mut Session::Locked(&mut *transaction)).await?;
    refuse_expired(deletion.kafka, &ranges).await?;
    warnings.extend(check.warnings());
    let deleted = named(check.counts);
    let summary = Vec::from_iter(deleted.iter().map(|(table, count)| format!("{count} from {table}")));
    let event = Event::RowsDeleted { summary: summary.join(", "), keeps_later_rows };
    let first = &moves[..moves.len().min(1)];
    write_moves(store, &mut *transaction, &event, first).await?;
    store.finish(transaction).await?;
    Ok(ResetOutcome { moves, deleted, warnings })
}

/// Returns the offsets that the moves go back over.
fn undone_ranges(moves: &[OffsetMove]) -> Result<Vec<(TopicPartition, Interval)>, CommandError> {
    let range = |OffsetMove { place, old, new }: &OffsetMove| match (*old, *new) {
        (Some(to), Some(from)) if from <= to => Ok((place.clone(), Interval { from, to })),
        (Some(old), _) => {
            Err(refused(format!("{place} is at offset {old}, and --delete-rows only moves back")))
        }
        (None, _) => Err(refused(format!("{place} has no stored offset"))),
    };
    moves.iter().map(range).collect()
}

/// Deletes the rows of the ranges, and refuses if there are more than were checked or if some remain.
async fn delete(
    transaction: &mut dyn SqlTransaction,
    table: &TableWithSourceOffsets,
    topic: &str,
    ranges: &OffsetRanges,
    checked: u64,
) -> Result<(), CommandError> {
    let (condition, values) = condition(table, topic, ranges);
    let selection = format!("FROM {} WHERE {condition}", verbatim(&table.origin.table));
    let deleted = transaction.execute_on_target(&format!("DELETE {selection}"), &values).await;
    let deleted = deleted.map_err(|failure| failure.context(&format!("deleting from {}", table.name)))?;
    // A lower count is not an error in itself, because rows that a foreign key deletes are not counted.
    let remaining = format!("SELECT 1 {selection} LIMIT 1");
    if deleted > checked || (deleted < checked && !transaction.fetch(&remaining, &values).await?.is_empty()) {
        return Err(refused(format!(
            "the check found {} in {}, but the deletion affected {deleted}. Make sure that no trigger or other \
             program changes these rows, and run the command again",
            rows(checked),
            table.name
        )));
    }
    Ok(())
}

/// Refuses if retention has removed records since they were checked.
async fn refuse_expired(kafka: &TopicRangeReader, ranges: &OffsetRanges) -> Result<(), CommandError> {
    let (places, ranges): (Vec<_>, Vec<_>) =
        ranges.iter().filter(|(_, range)| !range.is_empty()).cloned().unzip();
    if places.is_empty() {
        return Ok(());
    }
    let ends = kafka.monitor().ends(&places).await.map_err(|error| kafka.failure(&error))?;
    for ((place, range), ends) in places.iter().zip(ranges).zip(ends) {
        let start = ends
            .map_err(|error| Failure::fatal(format!("cannot read {place} from Kafka: {error}")))?
            .log_start;
        if start > range.from {
            return Err(refused(format!(
                "the records of {place} before offset {start} have just expired. Choose a later position with --to"
            )));
        }
    }
    Ok(())
}

/// Returns a warning for each table that has rows at offsets that the group has not reached.
async fn later_rows(
    store: &dyn OwnTables,
    topic: &str,
    ranges: &OffsetRanges,
    tables: &[TableWithSourceOffsets],
) -> Result<Vec<String>, Failure> {
    let later =
        ranges.iter().map(|(place, range)| (place.clone(), Interval { from: range.to, to: i64::MAX }));
    let (later, mut warnings) = (Vec::from_iter(later), Vec::new());

    for table in tables {
        let Origin { table: name, partition, offset, .. } = &table.origin;
        // The stored offsets are read by the same statement, because a running sink advances them.
        let is_later = format!(
            "{} AND r.{} >= (SELECT o.last_offset FROM @offsets@ AS o
                            WHERE o.topic = $1 AND o.consumer_group = $2 AND o.partition_id = r.{})",
            condition(table, topic, &later).0,
            verbatim(offset),
            verbatim(partition)
        );

        let values = [topic.into(), store.group().into()];
        let count =
            Session::Unlocked(store).count(&format!("{} AS r", verbatim(name)), &is_later, &values).await?;
        if count > 0 {
            warnings.push(format!(
                "{} keeps {} at offsets that this consumer group has not reached. If they came from topic \
                 {topic}, the sink may write them a second time",
                table.name,
                rows(count)
            ));
        }
    }
    Ok(warnings)
}

/// Returns the condition that selects the rows of the ranges, and its values.
fn condition<'v>(
    table: &TableWithSourceOffsets,
    topic: &'v str,
    ranges: &OffsetRanges,
) -> (String, Vec<QueryParameter<'v>>) {
    let (partition, offset) = (verbatim(&table.origin.partition), verbatim(&table.origin.offset));
    let (of_topic, values) = topic_condition(table, topic);
    let bounds = ranges.iter().flat_map(|(_, range)| [range.from, range.to]);
    let Some((lowest, highest)) = bounds.clone().min().zip(bounds.max()) else {
        return ("1 = 0".to_owned(), Vec::new());
    };
    // SQLite limits the depth of a chain of OR. The comparisons before the CASE can use an index.
    let cases = String::from_iter(ranges.iter().map(|(place, Interval { from, to })| {
        format!("WHEN {} THEN {offset} >= {from} AND {offset} < {to} ", place.partition)
    }));
    (
        format!("{of_topic}{offset} >= {lowest} AND {offset} < {highest} AND CASE {partition} {cases}END"),
        values,
    )
}

fn topic_condition<'v>(table: &TableWithSourceOffsets, topic: &'v str) -> (String, Vec<QueryParameter<'v>>) {
    match &table.origin.topic {
        Some(column) => (format!("{} = $1 AND ", verbatim(column)), vec![topic.into()]),
        None => (String::new(), Vec::new()),
    }
}

fn refused(reason: String) -> CommandError {
    CommandError::Refused(format!("{reason}; nothing was changed"))
}
