//! Finds the records of a batch whose keys differ only after the sixth digit of a time, which no column
//! keeps.
//!
//! All records of such a key are bad. If the first one were written, the next attempt would see the others
//! without it, and would overwrite its row.

use std::collections::HashMap;

use oncesink_engine::internal::Decision;
use oncesink_engine::{BadRecord, Record, TopicPartition};

use crate::convert::narrowing::Narrowing;
use crate::decode::arena::RecordArena;
use crate::map::mapping::Mapping;
use crate::route::step::{RowAction, RowStep};
use crate::route::topic::TopicRoutes;
use crate::row::RowBuilder;
use crate::row::records::RecordReader;

/// The records that have one stored key.
struct KeyUse<'m> {
    mapping: &'m Mapping,
    /// The fraction of a second that the first record has in each time column.
    fractions: Vec<(usize, i64)>,
    /// A column in which a later record has another fraction.
    differing_column: Option<usize>,
    records: Vec<(TopicPartition, i64)>,
}

/// The keys of some rows, by their target, their position in `keys_with_times`, and their stored form.
pub(crate) struct MergedKeys<'m>(HashMap<(usize, usize, Vec<u8>), KeyUse<'m>>);

impl<'m> MergedKeys<'m> {
    pub(crate) fn new() -> Self {
        Self(HashMap::new())
    }

    /// Returns those of a topic's records that would be bad if they were one batch.
    pub(crate) fn among(topic: &'m TopicRoutes, records: &[Record<'_>]) -> Vec<BadRecord> {
        if topic.mappings().all(|mapping| mapping.keys_with_times.is_empty()) {
            return Vec::new();
        }

        let arena = RecordArena::default();
        let (mut reader, mut keys) = (RecordReader::new(topic, &arena), Self::new());
        for record in records {
            // Other errors are reported where the record is mapped.
            let _ = reader.read(record, |step, row| {
                keys.add(topic, step, row);
                Ok(())
            });
        }
        keys.into_bad_records()
    }

    pub(crate) fn add<'b>(&mut self, topic: &'m TopicRoutes, step: &RowStep<'_, 'b>, row: &RowBuilder<'b>) {
        let Some(mapping) = topic.sections[step.section].mapping() else { return };
        if step.action == RowAction::ExpectNoRow {
            return;
        }

        for (nth, columns) in mapping.keys_with_times.iter().enumerate() {
            let Some((key, fractions)) = row.key_and_fractions(step, columns) else { continue };
            let known = self.0.entry((topic.targets[step.section], nth, key)).or_insert_with(|| KeyUse {
                mapping,
                fractions: fractions.clone(),
                differing_column: None,
                records: Vec::new(),
            });

            // A difference in the first six digits makes its record bad by itself.
            let differs = |((_, one), (_, other)): &(&(usize, i64), &(usize, i64))| {
                one != other && one / 1000 == other / 1000
            };
            let differing =
                known.fractions.iter().zip(&fractions).find(differs).map(|((column, _), _)| *column);
            known.differing_column = known.differing_column.or(differing);
            known.records.push((step.input.record.topic_partition().clone(), step.input.record.offset()));
        }
    }

    /// Returns each affected record once, in the order of a batch.
    pub(crate) fn into_bad_records(self) -> Vec<BadRecord> {
        let mut bad = Vec::new();
        for KeyUse { mapping, differing_column, records, .. } in self.0.into_values() {
            let Some(column) = differing_column else { continue };
            let (table, name) = (mapping.table.display(), &mapping.table.columns()[column].name);
            let why = mapping.describe_narrowing(column, Narrowing::Nanoseconds);

            bad.extend(records.into_iter().map(|(place, offset)| {
                let message = format!("column {table}.{name}: {why}");
                let mut merged = BadRecord::new(place, offset, Decision::NarrowedKey.reason(), message);
                (merged.table, merged.column) = (Some(table.clone()), Some(name.clone()));
                Decision::NarrowedKey.blame(&mut merged);
                merged
            }));
        }

        bad.sort_by(|one, other| (&one.place, one.offset).cmp(&(&other.place, other.offset)));
        bad.dedup_by(|one, other| (&one.place, one.offset) == (&other.place, other.offset));
        bad
    }
}
