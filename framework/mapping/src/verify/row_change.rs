//! Turns records into changes of single rows, with the same code that maps them for writing.
//!
//! Invariant: no statement is built here, so neither custom SQL nor the expression of a column can run.

use std::collections::BTreeMap;
use std::collections::HashMap;

use oncesink_engine::{BadRecord, Failure, Reason, Record};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::destination::DestinationTable;
use crate::batch::encode::SinkMappings;
use crate::batch::fold::MissingRowAction;
use crate::batch::stages::missing_row_action;
use crate::decode::arena::RecordArena;
use crate::dialect::mode::Mode;
use crate::map::merge::RowVersion;
use crate::route::router::RecordRouter;
use crate::route::step::{RowAction, RowStep};
use crate::row::RowBuilder;
use crate::value::{self, Value};

/// The lengths that stand for a cell without a value.
const NULL: i32 = -1;
const OMITTED: i32 = -2;

/// What a row has in one column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EncodedCell<'c> {
    /// The column keeps its value, or gets its default.
    Omitted,
    /// The column is set to NULL.
    Null,
    /// A value in the connector's encoding.
    Value(&'c [u8]),
}

impl<'c> EncodedCell<'c> {
    /// Returns the encoded value, if there is one.
    pub fn value(self) -> Option<&'c [u8]> {
        if let Self::Value(bytes) = self { Some(bytes) } else { None }
    }
}

/// One cell for each column of a table, in a single buffer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EncodedRow(#[serde(with = "serde_bytes")] Vec<u8>);

impl EncodedRow {
    /// Returns the cells in the order of the columns.
    pub fn cells(&self) -> impl Iterator<Item = EncodedCell<'_>> + Clone {
        let mut rest = self.0.as_slice();
        std::iter::from_fn(move || {
            let (length, after) = rest.split_first_chunk()?;
            rest = after;
            Some(match i32::from_ne_bytes(*length) {
                NULL => EncodedCell::Null,
                OMITTED => EncodedCell::Omitted,
                length => EncodedCell::Value(rest.split_off(..length as usize)?),
            })
        })
    }

    /// Appends the cell of the next column.
    pub fn push(&mut self, cell: EncodedCell<'_>) {
        let length = match cell {
            EncodedCell::Omitted => OMITTED,
            EncodedCell::Null => NULL,
            EncodedCell::Value(bytes) => bytes.len() as i32,
        };
        self.0.extend_from_slice(&length.to_ne_bytes());
        self.0.extend_from_slice(cell.value().unwrap_or_default());
    }

    /// Returns the size of the buffer.
    pub fn bytes(&self) -> usize {
        self.0.len()
    }

    /// Returns an empty row with room for this many bytes.
    pub fn with_capacity(bytes: usize) -> Self {
        Self(Vec::with_capacity(bytes))
    }
}

/// What a record does to a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeAction {
    /// Creates the row. The record is bad if that violates a unique index.
    Insert,
    /// Creates the row unless it exists.
    InsertIgnore,
    /// Creates or updates the row.
    Upsert,
    /// Updates the row. The record is bad if the row does not exist.
    Update,
    /// Updates the row if it exists.
    UpdateIfExists,
    /// Deletes all rows with the key.
    Delete,
    /// Deletes all rows of the table.
    Truncate,
    /// The mapping rejects the row. The cells that could be read may still identify it.
    Unknown,
}

/// The version of a change, for the option `newer`.
#[derive(Clone, Debug, PartialEq, PartialOrd, Serialize, Deserialize)]
pub struct ChangeVersion(RowVersion);

/// The value that a change has for a column in which some mapping keeps a running total or merges fields.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Amount {
    /// The index of the column.
    pub column: usize,
    /// Whether the value is added to the stored one. If not, it replaces it.
    pub is_added: bool,
    /// Whether the value is a JSON object, which is added by merging.
    pub is_object: bool,
    /// The JSON text, or `None` if the value is neither an object nor a finite number.
    pub text: Option<String>,
}

/// How a change treats the rows of its record key, if the key of the table does not identify its source row.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct RecordKeyRule {
    /// The columns that identify the source row.
    pub columns: Vec<usize>,
    /// Whether a write first deletes the other rows of its record key. A delete then has only `columns`, and
    /// applies to all their rows. Otherwise, it applies to the row with its key if that has its record key.
    pub removes_moved_rows: bool,
    /// Whether the change is a delete, which may be a soft one.
    pub is_delete: bool,
}

/// One change of one table.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct RowChange {
    /// The index of the table among the destinations.
    pub table: usize,
    /// What happens to the row.
    pub action: ChangeAction,
    /// The values. A delete has only its key and its version.
    pub row: EncodedRow,
    /// The change is ignored if the stored row has a higher version.
    pub version: Option<ChangeVersion>,
    /// Whether the change removes the stored version.
    pub clears_version: bool,
    /// Whether the Kafka key follows from the key of the row, so that all its records share a partition.
    pub stays_in_partition: bool,
    /// The values for the columns with running totals or merged fields.
    pub amounts: Vec<Amount>,
    /// This is `None` if the change concerns only the row with its key.
    pub record_key: Option<RecordKeyRule>,
}

/// All that one record does.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct RecordChanges {
    /// The changes in their order.
    pub changes: Vec<RowChange>,
    /// The reason code, if the mappings reject the record for more than its unknown fields.
    pub rejection: Option<&'static str>,
    /// Whether the record may have further changes, because it could not be read to its end.
    pub is_incomplete: bool,
    /// Whether the record is an array or a sequence of values.
    pub has_several_values: bool,
    /// Whether the mappings reject fields that have no column. The changes then have the other fields,
    /// because the columns may have been dropped or renamed after the record was written.
    pub has_unknown_fields: bool,
    /// The reason, if the record is bad only until the configuration decides about it. Such a record is
    /// never skipped, but it may have been written before the rule or the mapping existed.
    pub doubt: Option<Reason>,
}

impl SinkMappings {
    /// Returns the changes of each record. `destinations` are the tables of the topic.
    ///
    /// # Errors
    /// Fails if the sink was not opened for the topic.
    #[doc(hidden)]
    pub fn row_changes(
        &self,
        topic: &str,
        destinations: &[&DestinationTable],
        records: &[Record<'_>],
    ) -> Result<Vec<RecordChanges>, Failure> {
        let topic = self.topic(topic)?;
        let by_name: HashMap<_, _> =
            destinations.iter().enumerate().map(|one| (one.1.table.sql(), one)).collect();
        let by_section = Vec::from_iter(topic.sections.iter().map(|section| {
            let name = section.mapping().filter(|mapping| !mapping.is_statement())?.table.sql();
            by_name.get(&name).copied()
        }));

        let (arena, mut buffers) = (RecordArena::default(), Buffers::default());
        let mut router = RecordRouter::for_written_records(topic, &arena);
        let mut builders = Vec::from_iter(topic.sections.iter().map(|_| None));
        let mut all = Vec::with_capacity(records.len());

        for record in records {
            let mut found = RecordChanges { changes: Vec::with_capacity(1), ..RecordChanges::default() };
            let routed = router.route(record, &mut |step| {
                if step.action == RowAction::ExpectNoRow {
                    return Ok(());
                }
                // The sink writes nothing for a record that names no member, unless that only deletes.
                if step.mapping.is_stand_in()
                    && let Some(bad) = step.mapping.without_named_table(step.input.tested)
                    && step.action != RowAction::Nothing
                    && (step.action == RowAction::Write || bad.reason != Reason::MissingTable)
                {
                    found.rejection = found.rejection.or(Some(bad.code()));
                }
                if step.action == RowAction::Nothing || !step.mapping.is_open() {
                    found.has_unknown_fields |= step.check_unread_fields(&[]).is_err();
                    return Ok(());
                }

                let row = builders[step.section].get_or_insert_with(|| RowBuilder::new(step.mapping, &arena));
                row.is_for_written_records = true;
                let is_first = step.is_first_row();
                if is_first {
                    row.cells.fill(None);
                }
                let mut built = row.build(step);
                if built.as_ref().is_err_and(|bad| bad.reason == Reason::UnknownField) {
                    found.has_unknown_fields = true;
                    row.accepts_unknown_fields = true;
                    built = row.build(step);
                    row.accepts_unknown_fields = false;
                }

                found.has_unknown_fields |=
                    built.is_ok() && step.check_unread_fields(row.partly_read()).is_err();

                let encoded = buffers.encode(step, row);
                let bad = built.and(encoded).err();
                found.has_several_values |= step.input.nth.is_some();
                found.rejection = found.rejection.or(bad.as_ref().map(|bad| bad.code()));
                // A later element that fails may still have the cells of the previous one.
                found.is_incomplete |= bad.is_some() && !is_first;
                if let Some((table, destination)) = by_section[step.section] {
                    found.changes.push(RowChange {
                        table,
                        action: if bad.is_some() { ChangeAction::Unknown } else { action_of(step, row) },
                        row: buffers.row.clone(),
                        version: row.version.clone().map(ChangeVersion),
                        clears_version: row.clears_version,
                        stays_in_partition: destination.follows_kafka_key || repeats_row_key(step, row),
                        amounts: amounts(step, row, destination),
                        record_key: record_key_rule(step, row).filter(|_| bad.is_none()),
                    });
                }
                Ok(())
            });

            if let Err(bad) = routed {
                (found.rejection, found.is_incomplete) = (Some(bad.code()), true);
            }
            if found.rejection.is_none() && !found.has_unknown_fields {
                found.doubt = router.take_doubt().map(|bad| bad.reason);
            }
            // No policy skips such a record, whatever else seems to be wrong with it.
            if let Some(bad) = record.header_error() {
                (found.rejection, found.has_unknown_fields, found.doubt) = (None, false, Some(bad.reason));
            }
            all.push(found);
        }
        Ok(all)
    }
}

#[derive(Default)]
struct Buffers {
    row: EncodedRow,
    value: Vec<u8>,
}

impl Buffers {
    /// Encodes the cells of the real columns. A value that does not fit is omitted, and is an error.
    fn encode(&mut self, step: &RowStep<'_, '_>, row: &RowBuilder<'_>) -> Result<(), Box<BadRecord>> {
        let (mapping, mut result) = (step.mapping, Ok(()));
        self.row.0.clear();
        for (column, cell) in row.cells.iter().enumerate() {
            self.value.clear();
            let cell = match cell {
                None => EncodedCell::Omitted,
                Some(Value::Null) => EncodedCell::Null,
                Some(value) => {
                    match row.encode_value(mapping, step.input.record, column, value, &mut self.value) {
                        Ok(()) => EncodedCell::Value(&self.value),
                        Err(bad) => {
                            result = Err(bad);
                            EncodedCell::Omitted
                        }
                    }
                }
            };
            if !mapping.merge.is_parameter(column) {
                self.row.push(cell);
            }
        }
        result
    }
}

fn action_of(step: &RowStep<'_, '_>, row: &RowBuilder<'_>) -> ChangeAction {
    match (step.action, step.mapping.mode) {
        (RowAction::Truncate, _) => ChangeAction::Truncate,
        (RowAction::Delete | RowAction::Clear, _) if step.mapping.section.soft.is_none() => {
            ChangeAction::Delete
        }
        (RowAction::Write, Mode::Insert) => ChangeAction::Insert,
        (RowAction::Write, Mode::InsertIgnore) => ChangeAction::InsertIgnore,
        _ => match missing_row_action(step, row) {
            MissingRowAction::Insert => ChangeAction::Upsert,
            MissingRowAction::Reject => ChangeAction::Update,
            MissingRowAction::Skip => ChangeAction::UpdateIfExists,
        },
    }
}

fn record_key_rule(step: &RowStep<'_, '_>, row: &RowBuilder<'_>) -> Option<RecordKeyRule> {
    let removes_moved_rows = step.mapping.removes_moved_rows();
    let matters = (removes_moved_rows && !row.record_key.is_empty()) || row.has_record_key_outside_key(step);
    let is_delete = step.action == RowAction::Delete;
    matters.then(|| RecordKeyRule { columns: row.record_key.clone(), removes_moved_rows, is_delete })
}

/// Returns whether a record's Kafka key is the value of a key column, or a JSON object of such values.
fn repeats_row_key(step: &RowStep<'_, '_>, row: &RowBuilder<'_>) -> bool {
    let key = step.input.record.key().filter(|_| !step.mapping.key.is_empty());
    let Some(Ok(key)) = key.map(std::str::from_utf8) else { return false };
    let is_key_value = |text: &str| {
        step.mapping.key.iter().any(|column| match row.untyped_cell(step.mapping, *column) {
            Some(Value::Json(json) | Value::Formatted { json, .. }) => {
                json.trim_matches('"') == text.trim_matches('"')
            }
            _ => false,
        })
    };
    is_key_value(key)
        || serde_json::from_str::<BTreeMap<&str, &RawValue>>(key)
            .is_ok_and(|fields| fields.values().all(|value| is_key_value(value.get())))
}

fn amounts(step: &RowStep<'_, '_>, row: &RowBuilder<'_>, destination: &DestinationTable) -> Vec<Amount> {
    let merged =
        destination.collecting.values().filter(|column| column.is_merged && row.carries(column.index));
    let objects = merged.map(|column| Amount {
        column: column.index,
        is_added: step.mapping.merge.fields == Some(column.index),
        is_object: true,
        text: row.json_cell(step.mapping, column.index).map(str::to_owned),
    });
    destination.sums.iter().filter_map(|sum| amount(step, row, *sum)).chain(objects).collect()
}

fn amount(step: &RowStep<'_, '_>, row: &RowBuilder<'_>, column: usize) -> Option<Amount> {
    let number = match row.untyped_cell(step.mapping, column)? {
        // A stored NULL counts as 0 when a later record adds to it.
        Value::Null => Some("0".to_owned()),
        Value::Json(json) | Value::Formatted { json, .. } => value::number(json).ok().map(String::from),
        _ => None,
    };
    Some(Amount {
        column,
        is_added: step.mapping.merge.sums.contains(&column),
        is_object: false,
        text: number,
    })
}
