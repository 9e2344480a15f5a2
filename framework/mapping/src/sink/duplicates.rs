//! Refers the error for a duplicate key to the manual. It names no remedy, because the remedy for one of its
//! causes drops or overwrites rows if it has another.
//!
//! The exception is a *taken ID*: a number that the database has generated for a new row, although another
//! row has it. That says nothing about the record, so `insert-ignore` must not drop it as a duplicate.

use oncesink_engine::internal::Decision;
use oncesink_engine::internal::manual::DUPLICATE_KEYS;
use oncesink_engine::internal::sink::RecordJudgement;
use oncesink_engine::{Batch, Failure, Preview, Reason, Record, SinkError};

use super::changes::TableChanges;
use crate::batch::encode::SinkMappings;
use crate::dialect::mode::Mode;
use crate::table::column::Table;
use crate::table::trigger::Trigger;
use crate::typed_mappings::TopicMappings;

fn causes() -> String {
    format!(". For the possible causes, see {DUPLICATE_KEYS}")
}

fn taken_id_advice() -> String {
    format!(
        ". The ID that the database generates belongs to another row, so the record may be new, and \
         insert-ignore does not drop it. Move the sequence past the highest ID, or widen the column if its \
         numbers have run out. See {DUPLICATE_KEYS}"
    )
}

pub(crate) fn refer_to_manual(error: &mut SinkError) {
    match error {
        SinkError::Bad(records) => {
            for bad in records.iter_mut().filter(|bad| bad.reason == Reason::Unique) {
                bad.message += &causes();
            }
        }
        SinkError::Failed(failure) => {
            if failure.data.as_ref().is_some_and(|data| data.reason == Reason::Unique) {
                failure.message += &causes();
            }
        }
    }
}

/// Marks the failure for a duplicate key as that for a taken ID.
pub fn blame_taken_id(failure: &mut Failure) {
    if failure.data.is_some() {
        Decision::TakenId.blame_failure(failure);
        failure.message += &taken_id_advice();
    }
}

/// Marks each duplicate key as a taken ID if only `insert-ignore` without a key writes its table, because
/// that mode ignores every other conflict. `is_named` says whether a name in an error stands for a table.
pub fn blame_taken_ids<T: Table>(
    error: &mut SinkError,
    batch: &Batch,
    mappings: &TopicMappings<T>,
    is_named: impl Fn(&T, &str) -> bool,
) {
    let is_taken_id = |topic: &str, reason: Reason, table: Option<&str>| {
        let mut writers = mappings.all_of(topic).unwrap_or_default();
        writers.retain(|mapping| table.is_some_and(|name| is_named(mapping.table.downcast(), name)));
        reason == Reason::Unique
            && !writers.is_empty()
            && writers.iter().all(|mapping| mapping.mode == Mode::InsertIgnore && mapping.key.is_empty())
    };

    match error {
        SinkError::Bad(records) => {
            for bad in records {
                if is_taken_id(&bad.place.topic, bad.reason, bad.table.as_deref()) {
                    Decision::TakenId.blame(bad);
                    bad.message += &taken_id_advice();
                }
            }
        }
        SinkError::Failed(failure) => {
            let mut topics = batch.parts().iter().map(|part| &part.topic_partition().topic);
            let data = failure.data.as_ref();
            if data.is_some_and(|data| {
                topics.all(|topic| is_taken_id(topic, data.reason, data.table.as_deref()))
            }) {
                blame_taken_id(failure);
            }
        }
    }
}

/// Marks each written record as bad if one of its rows is about to get a taken ID.
pub(super) fn foresee_taken_ids(
    mappings: &SinkMappings,
    topic: &str,
    records: &[Record<'_>],
    judgements: &mut [RecordJudgement],
) {
    let of_topic = mappings.all_of(topic).unwrap_or_default();
    if of_topic.iter().all(|mapping| mapping.table.behaviour().columns_with_taken_id.is_empty()) {
        return;
    }

    for (record, judgement) in records.iter().zip(judgements) {
        if let Ok(previews) = mappings.previews(record)
            && let Err(SinkError::Bad(mut bad)) = foresee_taken_id(mappings, record, &previews)
            && let Some(bad) = bad.pop()
        {
            *judgement = bad.into();
        }
    }
}

/// Fails if one of the rows that a record would become is about to get a taken ID.
pub(super) fn foresee_taken_id(
    mappings: &SinkMappings,
    record: &Record<'_>,
    previews: &[(String, Preview)],
) -> Result<(), SinkError> {
    for mapping in mappings.all_of(record.topic()).unwrap_or_default() {
        let table = &*mapping.table;
        for column in &table.behaviour().columns_with_taken_id {
            let name = &table.columns()[*column].name;
            let omits_it = |(target, preview): &(String, Preview)| {
                *target == table.display()
                    && matches!(preview, Preview::Row(cells) if cells.iter().all(|(set, _)| set != name))
            };

            if rejects_taken_id(table, mapping.mode, &mapping.key, *column)
                && mapping.merge.expression(*column).is_none()
                && previews.iter().any(omits_it)
            {
                let message = format!(
                    "the sequence of column {}.{name} is behind{}",
                    table.display(),
                    taken_id_advice()
                );
                return Err(mapping.undecided(record, Decision::TakenId, message, Some(*column)).into());
            }
        }
    }
    Ok(())
}

/// A trigger that sets the column may derive it from the record, so its conflicts are duplicates.
fn rejects_taken_id(table: &dyn Table, mode: Mode, key: &[usize], column: usize) -> bool {
    let (behaviour, name) = (table.behaviour(), &table.columns()[column].name);
    let sets_column = |trigger: &Trigger| trigger.is_before && trigger.on_insert && trigger.sets(name);

    mode == Mode::InsertIgnore
        && key.is_empty()
        && behaviour.sequence_columns.contains(&column)
        && !behaviour.triggers.iter().any(sets_column)
}

impl<T: Table> TableChanges<T> {
    /// Returns whether a row that omits a column can get a taken ID there, which must not be ignored.
    pub fn rejects_taken_id(&self, column: usize) -> bool {
        rejects_taken_id(&*self.table, self.mode, &self.key, column)
    }

    /// Returns whether a conflict on an index of these columns is a taken ID, for a row that sets the
    /// `stored` columns.
    pub fn is_index_of_ids<'n>(&self, mut index: impl Iterator<Item = &'n str>, stored: &[usize]) -> bool {
        index.all(|name| {
            let column = self.table.columns().iter().position(|column| column.name == name);
            column.is_some_and(|column| !stored.contains(&column) && self.rejects_taken_id(column))
        })
    }
}
