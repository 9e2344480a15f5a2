//! Moves offsets back and deletes the rows of the records that will be read again, in one transaction.
//!
//! The offsets are locked and fenced before anything is deleted. A batch that was being written has therefore
//! committed and is deleted with the rest, or it can no longer commit.

use oncesink_engine::store::operator_rules::{CommandError, OffsetMove, ResetRequest};
use oncesink_engine::tables::target_tables;
use oncesink_engine::{Failure, Origin};

use super::events::write_moves;
use super::managed::DdlTransaction;
use super::operator::{LOCK_TIMEOUT, reset_within};
use super::statement::verbatim;
use super::{QueryParameter, SqlStore, SqlTransaction};

/// The kind of the event that records a deletion.
pub(crate) const ROWS_DELETED: &str = "rows_deleted";

/// A table whose rows store the partition and offset of the record that they came from.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TableWithSourceOffsets {
    /// The name that messages and stored offsets use.
    pub name: String,
    /// The table and its columns, quoted for SQL.
    pub origin: Origin,
}

/// A sink that can find the rows of a range of records.
pub trait FindRowsByOffset {
    /// Returns all tables of a topic, in the order in which they are written.
    ///
    /// # Errors
    /// Returns the reason if deleting rows would not undo what the topic's records did.
    fn traced_tables(&self, topic: &str) -> Result<Vec<TableWithSourceOffsets>, String>;
}

/// The rows to delete along with a reset.
#[derive(Clone, Copy, Debug)]
pub struct RowDeletion<'a> {
    /// The tables of the topic, in the order in which they are written.
    pub tables: &'a [TableWithSourceOffsets],
    /// Continues even if rows without a stored offset may be written a second time.
    pub write_again: bool,
}

/// The number of rows, by the name of their table.
pub type RowCounts = Vec<(String, u64)>;

/// Performs the reset and deletes the rows from the new offsets on.
///
/// # Errors
/// Refuses if the rows cannot be identified. Nothing is changed after any error but a failed commit.
pub async fn reset_and_delete<S: SqlStore<Transaction: DdlTransaction>>(
    store: &S,
    reset: &ResetRequest<'_>,
    deletion: RowDeletion<'_>,
) -> Result<(Vec<OffsetMove>, RowCounts), CommandError> {
    let mut transaction = store.begin_with_lock_timeout(LOCK_TIMEOUT).await?;
    let moves = reset_within(store, &mut transaction, reset).await?;
    let ranges = checked_ranges(&mut transaction, &moves, deletion).await?;
    let mut counts = Vec::new();
    // Rows that refer to others are written after them, so they are deleted first.
    for table in deletion.tables.iter().rev() {
        let (condition, values) = condition(table, &reset.topic.name, &ranges);
        let delete = format!("DELETE FROM {} WHERE {condition}", verbatim(&table.origin.table));
        let deleted = transaction.execute(&delete, &values).await;
        let deleted = deleted.map_err(|failure| failure.context(&format!("deleting from {}", table.name)))?;
        counts.insert(0, (table.name.clone(), deleted));
    }
    let summary: Vec<String> = counts.iter().map(|(table, count)| format!("{count} from {table}")).collect();
    let first = &moves[..moves.len().min(1)];
    write_moves(store, &mut transaction, ROWS_DELETED, &summary.join(", "), first).await?;
    store.finish(transaction).await?;
    Ok((moves, counts))
}

/// Counts the rows that [`reset_and_delete`] would delete with these moves. It takes no locks.
///
/// # Errors
/// Refuses if the rows cannot be identified.
pub async fn count_rows<S: SqlStore<Transaction: DdlTransaction>>(
    store: &S,
    topic: &str,
    moves: &[OffsetMove],
    deletion: RowDeletion<'_>,
) -> Result<RowCounts, CommandError> {
    let mut transaction = store.begin_read().await?;
    let ranges = checked_ranges(&mut transaction, moves, deletion).await?;
    let mut counts = Vec::new();
    for table in deletion.tables {
        let (condition, values) = condition(table, topic, &ranges);
        let query = format!("SELECT count(*) FROM {} WHERE {condition}", verbatim(&table.origin.table));
        let rows = transaction.fetch(&query, &values).await?;
        let count = rows.first().map(|row| row.int(0)).transpose()?.unwrap_or(0);
        counts.push((table.name.clone(), count.unsigned_abs()));
    }
    store.finish(transaction).await?;
    Ok(counts)
}

/// Returns each partition with the first offset to delete, after checking that the deletion is exact.
async fn checked_ranges(
    transaction: &mut impl DdlTransaction,
    moves: &[OffsetMove],
    deletion: RowDeletion<'_>,
) -> Result<Vec<(i32, i64)>, CommandError> {
    transaction.forbid_hidden_rows().await?;
    let mut ranges = Vec::new();
    for OffsetMove { place, old, new } in moves {
        match (*old, *new) {
            (Some(old), Some(new)) if new <= old => ranges.push((place.partition, new)),
            (Some(old), _) => {
                return Err(refused(format!(
                    "{place} is at offset {old}, and --delete-rows only moves back"
                )));
            }
            (None, _) => return Err(refused(format!("{place} has no stored offset"))),
        }
    }
    let Some(topic) = moves.first().map(|moved| &*moved.place.topic) else { return Ok(ranges) };
    refuse_other_topics(transaction, topic, deletion.tables).await?;
    for table in deletion.tables.iter().filter(|_| !deletion.write_again) {
        refuse_untraced_rows(transaction, topic, table, moves).await?;
    }
    Ok(ranges)
}

/// Refuses if another topic writes to one of the tables and no column tells the topics apart. A partition and
/// an offset identify a record only within one topic.
async fn refuse_other_topics(
    transaction: &mut impl SqlTransaction,
    topic: &str,
    tables: &[TableWithSourceOffsets],
) -> Result<(), CommandError> {
    let query = "SELECT DISTINCT topic, sink FROM @offsets@ WHERE topic <> $1 AND sink IS NOT NULL";
    for row in transaction.fetch(query, &[topic.into()]).await? {
        let (other, sink) = (row.text(0)?, row.text(1)?);
        let target = sink.split_once(": ").map_or("", |(_, target)| target);
        for table in tables.iter().filter(|table| target_tables(target).any(|name| name == table.name)) {
            // The collation of the column may ignore case.
            if table.origin.topic.is_none() || other.eq_ignore_ascii_case(topic) {
                return Err(refused(format!(
                    "topic {other} is also written into {}, and no column tells its rows from those of \
                     {topic}",
                    table.name
                )));
            }
        }
    }
    Ok(())
}

/// Refuses if rows without a partition or offset may belong to the range. They cannot be deleted, and would
/// be written again.
async fn refuse_untraced_rows(
    transaction: &mut impl SqlTransaction,
    topic: &str,
    table: &TableWithSourceOffsets,
    moves: &[OffsetMove],
) -> Result<(), CommandError> {
    let Origin { table: name, topic: topic_column, partition, offset } = &table.origin;
    let [name, partition, offset] = [name, partition, offset].map(|text| verbatim(text));
    let no_topic = topic_column.as_ref().map(|column| format!(" OR {} IS NULL", verbatim(column)));
    let untraced = format!("{partition} IS NULL OR {offset} IS NULL{}", no_topic.unwrap_or_default());
    if !exists(transaction, &name, &untraced, &[]).await? {
        return Ok(());
    }
    for OffsetMove { place, new, .. } in moves.iter().filter(|moved| moved.new != moved.old) {
        let (of_topic, values) = topic_condition(table, topic);
        let to = new.unwrap_or(0);
        let earlier = format!("{of_topic}{partition} = {} AND {offset} <= {to}", place.partition);
        if !exists(transaction, &name, &earlier, &values).await? {
            return Err(refused(format!(
                "{} has rows without a partition or an offset. They cannot be deleted, and would be \
                 duplicated if they came from {place} at offset {to} or later. If they did not, add \
                 --write-again",
                table.name
            )));
        }
    }
    Ok(())
}

async fn exists(
    transaction: &mut impl SqlTransaction,
    table: &str,
    condition: &str,
    values: &[QueryParameter<'_>],
) -> Result<bool, Failure> {
    let query = format!("SELECT 1 FROM {table} WHERE {condition} LIMIT 1");
    Ok(!transaction.fetch(&query, values).await?.is_empty())
}

/// Returns the condition that selects the rows of the ranges, and its values.
fn condition<'v>(
    table: &TableWithSourceOffsets,
    topic: &'v str,
    ranges: &[(i32, i64)],
) -> (String, Vec<QueryParameter<'v>>) {
    let (partition, offset) = (verbatim(&table.origin.partition), verbatim(&table.origin.offset));
    let (of_topic, values) = topic_condition(table, topic);
    let Some(lowest) = ranges.iter().map(|(_, from)| from).min() else {
        return ("1 = 0".to_owned(), Vec::new());
    };
    // SQLite limits the depth of a chain of OR. The comparison with the lowest offset can use an index.
    let cases: Vec<String> =
        ranges.iter().map(|(number, from)| format!("WHEN {number} THEN {from}")).collect();
    let cases = cases.join(" ");
    (format!("{of_topic}{offset} >= {lowest} AND {offset} >= CASE {partition} {cases} END"), values)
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
