//! Compares the rows that are to be deleted with the records in Kafka.
//!
//! Invariant: every row in a checked range is either matched with a record that produces it, or is counted
//! as an obstacle. The values are not compared, because correcting them is the purpose of the deletion.

use std::collections::BTreeMap;

use oncesink_engine::internal::tables::TableOwners;
use oncesink_engine::internal::verify::RangeChunk;
use oncesink_engine::letters::{DISCARDED, REPLAYED};
use oncesink_engine::position::Interval;
use oncesink_engine::store::operator_rules::{CommandError, ResetRequest};
use oncesink_engine::{Failure, Part, Record, TopicPartition};

use super::effects::TableEffects;
use super::obstacles::{Obstacle, Obstacles};
use super::replaced_logs::replaced_from;
use super::tables::{refuse_other_topic, refuse_updates};
use super::{OffsetRanges, RowDeletion, condition};
use crate::bookkeeping::DEAD_LETTERS;
use crate::offsets::history::{self, GroupHistory, PartitionHistory};
use crate::offsets::statement::verbatim;
use crate::offsets::writers::{TableWriter, Writers};
use crate::offsets::{OwnTables, ResultRow, Session, table_owners};

/// The number of offsets whose rows one query counts. This bounds the memory. It is large because a table
/// without an index is scanned by each query.
const WINDOW: i64 = 250_000;

/// The number of rows, by partition, offset and the index of the table.
type StoredRows = BTreeMap<(i32, i64, usize), u64>;

struct DeadLetter {
    status: String,
    last_seen: i64,
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
    headers: Option<Vec<u8>>,
}

impl DeadLetter {
    fn differs_from(&self, record: &Record<'_>) -> bool {
        (self.key.as_deref(), self.value.as_deref()) != (record.key(), record.value())
            || self.headers != record.headers().to_wire()
    }
}

/// A check that can be continued when a running sink has extended the ranges.
pub(super) struct RecordCheck<'c> {
    group: &'c str,
    reset: &'c ResetRequest<'c>,
    deletion: RowDeletion<'c>,
    owners: TableOwners,
    /// What our group has read of each partition.
    ours: GroupHistory,
    writers: Writers,
    /// The other writers of each table.
    others: Vec<Vec<TableWriter>>,
    effects: Vec<TableEffects<'c>>,
    /// The offset up to which each partition has been checked.
    checked: BTreeMap<i32, i64>,
    obstacles: Obstacles,
    /// The number of rows that each table has in the checked ranges.
    pub(super) counts: Vec<u64>,
}

impl<'c> RecordCheck<'c> {
    pub(super) async fn new(
        store: &'c dyn OwnTables,
        reset: &'c ResetRequest<'c>,
        deletion: RowDeletion<'c>,
    ) -> Result<Self, Failure> {
        let group = store.group();
        let ours = history::read_group(&mut Session::Unlocked(store), group).await?;
        Ok(Self {
            group,
            reset,
            deletion,
            owners: table_owners::owners(store, &[]).await?,
            ours,
            writers: Writers::default(),
            others: Vec::new(),
            effects: deletion.tables.iter().map(TableEffects::new).collect(),
            checked: BTreeMap::new(),
            obstacles: Obstacles::default(),
            counts: vec![0; deletion.tables.len()],
        })
    }

    /// Checks the parts of the ranges that have not been checked yet, and refuses if a row must be kept.
    pub(super) async fn extend_to(
        &mut self,
        session: &mut Session<'_>,
        ranges: &OffsetRanges,
    ) -> Result<(), CommandError> {
        while let Some(window) = next_window(&mut self.checked, ranges) {
            let rows = self.stored_rows(session, &window).await?;
            // The offsets of other groups are read after the rows, so that they account for all of them.
            self.refuse_other_writers(session).await?;
            self.check_window(session, window, rows).await?;
        }
        self.obstacles.refusal(self.counts.iter().sum()).map_or(Ok(()), |why| Err(CommandError::Refused(why)))
    }

    /// Reads who else writes the tables. Refuses if their rows cannot be told from ours, or if they may have
    /// changed the rows that were counted so far.
    pub(super) async fn refuse_other_writers(
        &mut self,
        session: &mut Session<'_>,
    ) -> Result<(), CommandError> {
        let topic = &*self.reset.topic.name;
        self.writers = Writers::read(session).await?;
        self.others.clear();
        for (table, count) in self.deletion.tables.iter().zip(&self.counts) {
            let others = self.writers.others(&table.name, self.group, |name| name == topic, &self.owners);
            for writer in &others {
                refuse_other_topic(table, topic, writer)?;
                refuse_updates(&table.name, *count, writer)?;
            }
            self.others.push(others);
        }
        Ok(())
    }

    /// Returns the ways in which the tables will differ after the checked records have been written again.
    pub(super) fn warnings(&self) -> Vec<String> {
        self.effects.iter().flat_map(TableEffects::warnings).collect()
    }

    async fn stored_rows(
        &mut self,
        session: &mut Session<'_>,
        window: &OffsetRanges,
    ) -> Result<StoredRows, Failure> {
        let mut rows = StoredRows::new();
        for (index, table) in self.deletion.tables.iter().enumerate() {
            let origin = &table.origin;
            let [name, partition, offset] =
                [&origin.table, &origin.partition, &origin.offset].map(|name| verbatim(name));
            let (condition, values) = condition(table, &self.reset.topic.name, window);
            // The columns can have any numeric type, and the databases share no cast to an integer.
            let query = format!(
                "SELECT CAST({partition} AS CHAR(64)), CAST({offset} AS CHAR(64)), count(*) FROM {name}
                 WHERE {condition} GROUP BY {partition}, {offset}"
            );

            let context = |failure: Failure| failure.context(&format!("reading {}", table.name));
            for row in session.fetch(&query, &values).await.map_err(context)? {
                let key = (integer(&row, 0).map_err(context)?, integer(&row, 1).map_err(context)?, index);
                let count = row.int(2)?.unsigned_abs();
                *rows.entry(key).or_default() += count;
                self.counts[index] += count;
            }
            self.effects[index].add_stored(session, &self.reset.topic.name, window).await.map_err(context)?;
        }
        Ok(rows)
    }

    async fn check_window(
        &mut self,
        session: &mut Session<'_>,
        mut window: Vec<(TopicPartition, Interval)>,
        mut rows: StoredRows,
    ) -> Result<(), Failure> {
        window.retain_mut(|(place, range)| {
            range.to = range.to.min(self.replaced_from(place.partition));
            range.from < range.to
        });

        let mut chunks = self.deletion.kafka.read(window)?;
        while let Some(chunk) = chunks.next().await? {
            if let RangeChunk::Records(part) = chunk {
                let letters = self.dead_letters(session, &part).await?;
                self.check_part(&part, &letters, &mut rows).await?;
            }
        }

        for ((partition, offset, table), count) in rows {
            let is_replaced = offset >= self.replaced_from(partition);
            let obstacle = if is_replaced { Obstacle::LogReplaced } else { Obstacle::RecordGone };
            let place = TopicPartition::new(self.reset.topic.name.clone(), partition);
            self.obstacles.add(&self.deletion.tables[table].name, obstacle, count, &place, offset);
        }
        Ok(())
    }

    fn replaced_from(&self, partition: i32) -> i64 {
        let place = TopicPartition::new(self.reset.topic.name.clone(), partition);
        self.ours.get(&place).and_then(|history| replaced_from(history, self.reset)).unwrap_or(i64::MAX)
    }

    /// Checks the rows of a part's records, and removes them from `rows`.
    async fn check_part(
        &mut self,
        part: &Part,
        letters: &BTreeMap<i64, DeadLetter>,
        rows: &mut StoredRows,
    ) -> Result<(), Failure> {
        let RowDeletion { sink, tables, schemas, .. } = self.deletion;
        let (place, records) = (part.topic_partition(), Vec::from_iter(part.records()));
        let produced =
            schemas.answer(&records, || sink.produced_rows(&place.topic, tables, &records)).await??;

        for (record, produced) in records.iter().zip(produced) {
            let produced = record.header_error().map_or(produced, |bad| Err(bad.code()));
            let (offset, letter) = (record.offset(), letters.get(&record.offset()));
            let corrected = letter.filter(|letter| letter.status != DISCARDED && letter.differs_from(record));
            if corrected.is_some_and(|letter| letter.status != REPLAYED) {
                self.obstacles.add(DEAD_LETTERS, Obstacle::PendingCorrection, 1, place, offset);
            }

            for (index, table) in tables.iter().enumerate() {
                let stored = rows.remove(&(place.partition, offset, index)).unwrap_or(0);
                if let Ok(produced) = &produced {
                    self.effects[index].add_record(&produced[index], stored);
                }
                if stored == 0 {
                    continue;
                }
                let (obstacle, count) = match (self.other_writer(place, offset, letter, index), &produced) {
                    (Some(obstacle), _) => (obstacle, stored),
                    _ if corrected.is_some_and(|letter| letter.status == REPLAYED) => {
                        (Obstacle::CorrectedLetter, stored)
                    }
                    (None, Err(code)) => (Obstacle::Rejected(code), stored),
                    (None, Ok(counts)) if stored > counts[index].rows => {
                        (Obstacle::Surplus, stored - counts[index].rows)
                    }
                    (None, Ok(_)) => continue,
                };
                self.obstacles.add(&table.name, obstacle, count, place, offset);
            }
        }
        Ok(())
    }

    /// Returns the reason to doubt that our group wrote the rows that a table has for a record.
    fn other_writer(
        &self,
        place: &TopicPartition,
        offset: i64,
        letter: Option<&DeadLetter>,
        table: usize,
    ) -> Option<Obstacle> {
        for writer in self.others[table].iter().filter(|writer| writer.topic == place.topic) {
            let history =
                self.writers.histories.get(&writer.group).and_then(|histories| histories.get(place));
            if history.map(PartitionHistory::span).is_some_and(|span| (span.from..span.to).contains(&offset))
            {
                return Some(Obstacle::OtherGroup(writer.group.clone()));
            }
        }

        let Some(ours) = self.ours.get(place) else { return Some(Obstacle::NotWritten) };
        if letter.is_none() && ours.deleted_letters.iter().any(|letters| letters.contains(offset)) {
            return Some(Obstacle::DeletedLetter);
        }

        let read_since = ours.read_since(offset);
        let is_written = match letter {
            // A dead letter stays in its table if the record is read again and written.
            Some(letter) => letter.status == REPLAYED || read_since >= Some(letter.last_seen),
            None => read_since.is_some(),
        };
        (!is_written).then_some(Obstacle::NotWritten)
    }

    async fn dead_letters(
        &self,
        session: &mut Session<'_>,
        part: &Part,
    ) -> Result<BTreeMap<i64, DeadLetter>, Failure> {
        let query = format!(
            "SELECT record_offset, status, {}, record_key, record_value, record_headers FROM @dead_letters@
             WHERE consumer_group = $1 AND topic = $2 AND partition_id = $3
               AND record_offset >= $4 AND record_offset < $5",
            (session.dialect().milliseconds)("last_seen")
        );
        let (place, Interval { from, to }) = (part.topic_partition(), part.interval());
        let values =
            [self.group.into(), (&*place.topic).into(), place.partition.into(), from.into(), to.into()];
        let letter = |row: &ResultRow| {
            let (key, value, headers) = (row.maybe_bytes(3)?, row.maybe_bytes(4)?, row.maybe_bytes(5)?);
            Ok((
                row.int(0)?,
                DeadLetter { status: row.text(1)?, last_seen: row.int(2)?, key, value, headers },
            ))
        };
        session.fetch(&query, &values).await?.iter().map(letter).collect()
    }
}

/// Returns the next [`WINDOW`] offsets to check, and advances `checked` past them.
fn next_window(
    checked: &mut BTreeMap<i32, i64>,
    ranges: &OffsetRanges,
) -> Option<Vec<(TopicPartition, Interval)>> {
    let (mut window, mut room) = (Vec::new(), WINDOW);
    for (place, range) in ranges {
        let from = checked.entry(place.partition).or_insert(range.from);
        let to = range.to.min(from.saturating_add(room));
        if *from < to {
            window.push((place.clone(), Interval { from: *from, to }));
            room -= to - *from;
            *from = to;
        }
    }
    Some(window).filter(|window| !window.is_empty())
}

/// Reads an integer from its text, which may be padded or end in a fraction of zeros.
fn integer<N: std::str::FromStr>(row: &ResultRow, column: usize) -> Result<N, Failure> {
    let text = row.text(column)?;
    let (whole, fraction) = text.trim().split_once('.').unwrap_or((text.trim(), ""));
    let number = whole.parse().ok().filter(|_| fraction.bytes().all(|digit| digit == b'0'));
    number.ok_or_else(|| Failure::fatal("a row's partition or offset is not an integer; use integer columns"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn windows_cover_each_offset_once_and_continue_when_a_range_grows() {
        let range = |partition, from, to| (TopicPartition::new("t", partition), Interval { from, to });
        let (mut checked, mut ranges) = (BTreeMap::new(), [range(0, 5, 15), range(1, 0, WINDOW)]);
        assert_eq!(next_window(&mut checked, &ranges).unwrap(), [range(0, 5, 15), range(1, 0, WINDOW - 10)]);
        assert_eq!(next_window(&mut checked, &ranges).unwrap(), [range(1, WINDOW - 10, WINDOW)]);
        assert_eq!(next_window(&mut checked, &ranges), None);
        ranges[0].1.to = 20;
        assert_eq!(next_window(&mut checked, &ranges).unwrap(), [range(0, 15, 20)]);
    }
}
