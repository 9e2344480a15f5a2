//! [`RowBuilder`], which makes the row of one step: it finds the value for each column, converts it, checks
//! the row and encodes it. Records of every format and every write mode take this one path.
//!
//! - A *step* is one action of a table mapping for a record, such as writing or deleting a row.
//! - The *row* of a step is the object whose fields fill the columns. It is the record's value, or a part of
//!   it. With `rows = "value.lines"`, the value `{"id": 1, "lines": [{..}, {..}]}` has two rows, and `id` is
//!   an *outer* field that both can use.
//! - A *slot* is the index of a field name that the mapping reads. It saves looking fields up by name.
//! - A *cell* is the converted value for one column.
//! - A field is *unmapped* if no column reads it. The option `unknown_fields` says what happens to it.
//! - Debezium sends two kinds of *placeholder*. One is a marker text in place of a large value that has not
//!   changed, which makes the row *partial*. The other is 0 or an empty value in the field `before` of a
//!   delete, in place of an old value that the source has not logged.
//!
//! Invariant: a column for which the record has no value has no cell, whereas null is a cell. A value is
//! never copied if it can be borrowed.

mod check;
mod complete;
mod csv;
mod encode;
mod find;
pub(crate) mod groups;
mod guesses;
mod labels;
mod narrowing;
mod null_characters;
pub(crate) mod nulls;
mod numbers;
mod old_key;
mod omitted;
mod problems;
mod read;
mod record_key;
pub(crate) mod records;
mod search_columns;
mod shifted_times;
mod soft_delete;
mod unavailable;
mod version;

use oncesink_engine::{BadRecord, Reason};

use self::nulls::NullCause;
use crate::convert::{ColumnConverter, ConversionContext, ValueProducerKind};
use crate::decode::arena::RecordArena;
use crate::decode::debezium::FULL_IDENTITY;
use crate::decode::error::RecordError;
use crate::decode::object::{FieldValue, ObjectReader};
use crate::decode::schema::Schema;
use crate::map::mapping::Mapping;
use crate::map::merge::RowVersion;
use crate::map::projection::UnmappedFields;
use crate::map::row_fields::{PartlyReadField, RowFields};
use crate::map::source::ColumnSource;
use crate::route::step::{RecordResult, RowAction, RowStep, StepKind};
use crate::route::unread::counter::UnknownRowFields;
use crate::table::column::{AcceptedValueKind, Table};
use crate::value::Value;

/// What one of a column's alternative field paths has found outside the rows. It is the same for all rows of
/// a value, so it is looked up only once.
struct CachedLookup<'b> {
    column: usize,
    /// The position of the path among the column's alternatives.
    path_index: usize,
    value: Option<Value<'b>>,
}

/// Builds the rows of one table mapping, one after the other. It holds the current row until the next one is
/// built.
///
/// There is no common reset between rows, because each phase of `build` overwrites its own results. After an
/// error, the results of the later phases therefore still describe an earlier row. A truncation only empties
/// `cells` and `record_key`, and leaves all other results stale.
pub(crate) struct RowBuilder<'b> {
    /// Owns the text of the cells that cannot be borrowed from the record.
    pub(crate) arena: &'b RecordArena,
    /// Whether unmapped fields are accepted, whatever the option `unknown_fields` says. The caller sets this.
    pub(crate) accepts_unknown_fields: bool,
    /// Whether the records were written earlier, when the table may have had fewer columns. The caller sets
    /// this.
    pub(crate) is_for_written_records: bool,
    /// Reads the rows that are nested in a value.
    nested_rows: ObjectReader<'b>,
    /// The column types in the last event from Canal, and the columns whose labels they contradict.
    moved_labels: (&'b str, Vec<usize>),

    // The rows of one value share these. They are renewed for its first row.
    cached_lookups: Vec<CachedLookup<'b>>,
    /// The unmapped outer fields.
    outer_unmapped: UnmappedFields<'b>,

    // The results of `read_fields`.
    /// The fields of the row by slot, and its unmapped fields.
    fields: RowFields<'b>,
    /// The schema of the last row whose fields were read.
    schema: Option<&'b Schema>,

    // The results of `fill_cells`. Later phases add and change cells.
    /// The action for which the cells were filled.
    action: RowAction,
    /// Whether the cells from outside the row were filled anew, and not kept from the previous row.
    has_new_outer_cells: bool,
    /// The converted value for each column, or `None` if the record has no value for it.
    pub(crate) cells: Vec<Option<Value<'b>>>,
    /// Whether Debezium has sent a placeholder instead of a large, unchanged value. Its column has no cell,
    /// so that it keeps the stored value.
    pub(crate) is_partial: bool,
    /// The columns for which Debezium has sent that placeholder.
    unchanged_columns: Vec<usize>,

    // The result of `fill_record_key`.
    /// The columns that identify the source row, if the key does not. Each of them has a value.
    pub(crate) record_key: Vec<usize>,

    // The result of `complete_written_row`.
    /// The cells that are null although the record has no field for them.
    pub(crate) implied_nulls: Vec<(usize, NullCause)>,

    // The result of `check`.
    /// The first column that an upsert omits although a new row needs it. The row must then exist.
    pub(crate) omitted_required: Option<usize>,

    // The results of `check_and_set_version`. They stay `None` and false without the option `newer`.
    /// The version to compare with that of the stored row, or `None` if the change applies in any case.
    pub(crate) version: Option<RowVersion>,
    /// Whether the row is a snapshot event that replaces the stored version, even if that is higher.
    pub(crate) clears_version: bool,

    // The result of `note_narrowed_cells`.
    /// Whether a time in a key has digits after the sixth.
    pub(crate) has_nanoseconds: bool,
}

/// Appends one column to a key, in a form in which two keys are equal exactly when the database considers
/// them equal.
pub(crate) fn append_key(table: &dyn Table, column: usize, encoded: &[u8], key: &mut Vec<u8>) {
    let start = key.len();
    key.extend_from_slice(&[0; 4]);
    table.key_form(column, encoded, key);
    let length = (key.len() - start - 4) as u32;
    if let Some(slot) = key.get_mut(start..start + 4) {
        slot.copy_from_slice(&length.to_be_bytes());
    }
}

impl<'b> RowBuilder<'b> {
    pub(crate) fn new(mapping: &Mapping, arena: &'b RecordArena) -> Self {
        Self {
            arena,
            accepts_unknown_fields: false,
            is_for_written_records: false,
            nested_rows: ObjectReader::new(),
            moved_labels: ("", Vec::new()),
            cached_lookups: Vec::new(),
            outer_unmapped: Vec::new(),
            fields: RowFields::new(mapping),
            schema: None,
            action: RowAction::Nothing,
            has_new_outer_cells: true,
            cells: vec![None; mapping.table.columns().len()],
            is_partial: false,
            unchanged_columns: Vec::new(),
            record_key: Vec::new(),
            implied_nulls: Vec::new(),
            omitted_required: None,
            version: None,
            clears_version: false,
            has_nanoseconds: false,
        }
    }

    /// Fills the cells for a step, and checks everything that can be checked before they are encoded.
    #[inline]
    pub(crate) fn build(&mut self, step: &RowStep<'_, 'b>) -> RecordResult {
        if step.action == RowAction::Truncate {
            self.cells.fill(None);
            self.record_key.clear();
            return Ok(());
        }

        let mapping = step.mapping;
        self.fill(step)?;

        // All rows of a value have the same record key, so that is checked only once.
        if step.is_first_row() && mapping.reads_key {
            step.check_key_fields()?;
        }
        // All arms run `check`.
        match mapping.merge.version {
            Some(column) if step.action == RowAction::ExpectNoRow => {
                (self.cells[column], self.version) = (None, None);
                self.check(step)?;
            }
            Some(column) => self.check_and_set_version(step, column)?,
            None => self.check(step)?,
        }

        // This comes last, because a version that is not written must not count.
        self.note_narrowed_cells(step);
        Ok(())
    }

    /// Reads the fields of a step's row, turns them into cells, and notes the doubts about those.
    ///
    /// For most mappings, most phases only test an empty list. They are always inlined, because the calls
    /// would cost more than that.
    #[inline(always)]
    fn fill(&mut self, step: &RowStep<'_, 'b>) -> RecordResult {
        let mapping = step.mapping;
        let is_write = step.action == RowAction::Write;
        let reject = |error| Box::new(mapping.reject(step.input.record, error, None));

        // Turn the fields into cells, and make sure that the key can be trusted.
        self.read_fields(step).map_err(reject)?;
        if mapping.reads_key {
            step.check_key_is_readable().map_err(reject)?;
        }
        self.fill_cells(step)?;
        if mapping.takes_delete_key_from_before {
            self.fill_record_key(step)?;
        }
        if !is_write && self.record_key.is_empty() && step.key_may_be_placeholder() {
            return Err(reject(placeholder_key_error()));
        }

        if is_write {
            self.cut_excluded_fields(step);
            self.clear_placeholders(step);
            self.take_own_delete_mark(step);
            self.note_filled_search_columns(step);
            self.complete_written_row(step).map_err(reject)?;
        }
        if step.kind == StepKind::NewKey && !self.is_for_written_records {
            self.note_incomplete_row(step);
        }
        if mapping.section.removes_null_characters {
            self.remove_null_characters(mapping);
        }
        self.note_contradicted_guesses(step);
        self.note_doubtful_numbers(step);
        self.note_shifted_times(step);
        step.note_lost_cascade();
        self.note_moved_labels(step);
        Ok(())
    }

    /// Returns the converted key of a step without checking its row, or `None` if it cannot be converted. Text
    /// stays as it is spelled, whatever its collation is.
    pub(crate) fn build_key(&mut self, step: &RowStep<'_, 'b>) -> Option<Vec<u8>> {
        self.read_fields(step).ok()?;
        self.fill_cells(step).ok()?;
        if step.mapping.section.removes_null_characters {
            self.remove_null_characters(step.mapping);
        }

        let table = &*step.mapping.table;
        let mut key = Vec::new();
        for column in &step.mapping.key {
            let encoded = self.encoded(step, *column).ok()??;
            append_key(table, *column, &encoded, &mut key);
            if table.columns()[*column].takes == AcceptedValueKind::Text {
                key.extend(encoded);
            }
        }
        Some(key)
    }

    /// Finds and converts the value of each column that has a source.
    #[inline]
    fn fill_cells(&mut self, step: &RowStep<'_, 'b>) -> RecordResult {
        let mapping = step.mapping;
        let is_write = step.action == RowAction::Write;
        let context = self.conversion_context(step);

        // A delete between the writes of one value needs other cells than they do.
        self.has_new_outer_cells = step.is_first_row() || step.action != self.action;
        self.action = step.action;
        if self.has_new_outer_cells {
            self.cached_lookups.clear();
        }
        self.is_partial = false;
        self.unchanged_columns.clear();
        // The next row of a value keeps only the outer cells that fields have filled.
        while let Some((column, _)) = self.implied_nulls.pop() {
            self.cells[column] = None;
        }

        // The fields of text and CSV records always need a conversion.
        let has_typed_fields = mapping.section.text.is_none();
        for (column, (source, converter)) in mapping.sources.iter().zip(&mapping.converters).enumerate() {
            let Some(source) = source else {
                self.cells[column] = None;
                continue;
            };

            // Most columns take a top-level field. Copying it is a fast path for `field_cell`.
            if is_write && let ColumnSource::Field(slot) = source {
                self.cells[column] = match &self.fields.values[*slot] {
                    Some(field)
                        if has_typed_fields && can_copy(field, *slot, mapping, converter, context) =>
                    {
                        Some(field.value)
                    }
                    _ => self.field_cell(mapping, column, *slot, context),
                };
                continue;
            }

            // An outer field, the key or a header is the same for all rows of a value. Each row can have its
            // own mark.
            let keeps_cell_of_first_row =
                !self.has_new_outer_cells && !source.is_in_row() && *source != ColumnSource::DeleteMark;
            if keeps_cell_of_first_row {
                continue;
            }

            self.cells[column] = if is_write || is_needed_for_delete(mapping, column, source) {
                self.find_cell(step, column, source).map_err(|error| reject_column(step, column, error))?
            } else {
                None
            };
        }

        if step.has_rebuilt_row {
            self.take_old_key_from_row(step);
        }
        Ok(())
    }

    /// Returns the context for converting the row's fields, which says whether Debezium's encodings apply.
    #[inline]
    fn conversion_context<'s>(&self, step: &RowStep<'s, 'b>) -> ConversionContext<'s, 'b> {
        let producer = if step.mapping.section.is_debezium {
            ValueProducerKind::Debezium(step.input.value)
        } else {
            ValueProducerKind::Generic
        };
        ConversionContext { source: producer, arena: self.arena }
    }

    /// Returns the fields of the current row that the mapping does not read whole.
    #[inline]
    pub(crate) fn partly_read(&self) -> &[PartlyReadField<'b>] {
        &self.fields.partly_read
    }

    /// Returns the fields of a written row that have no column.
    #[inline]
    pub(crate) fn unknown_fields(&self, step: &RowStep<'_, 'b>) -> UnknownRowFields<'_, 'b> {
        let ignorable = self.fields.ignorable().filter(|_| !read::is_stored_whole(step));
        UnknownRowFields { collected: &self.fields.unmapped, ignorable }
    }

    /// Returns whether the current row has a cell for a column.
    #[inline]
    pub(crate) fn carries(&self, column: usize) -> bool {
        self.cells.get(column).is_some_and(Option::is_some)
    }

    /// Returns a cell in its JSON form, for code that does not handle typed values. A cell without such a
    /// form, such as null or raw bytes, stays as it is.
    pub(crate) fn untyped_cell(&self, mapping: &Mapping, column: usize) -> Option<Value<'b>> {
        Some(mapping.converters[column].untyped(self.cells[column]?, self.arena))
    }

    /// Returns the JSON text of a cell, unless it is null or absent.
    pub(crate) fn json_cell(&self, mapping: &Mapping, column: usize) -> Option<&'b str> {
        let (json, _read_options) =
            mapping.converters[column].json_and_form(self.cells[column]?, self.arena)?;
        Some(json)
    }
}

/// Returns whether the field in `slot` can become a cell as it is.
#[inline(always)]
fn can_copy<'b>(
    field: &FieldValue<'b>,
    slot: usize,
    mapping: &Mapping,
    converter: &ColumnConverter,
    context: ConversionContext<'_, 'b>,
) -> bool {
    converter.leaves_unchanged(field, context.source)
        // Debezium's field `__deleted`, which marks a deleted row, is a string that stands for a boolean.
        && mapping.delete_marker_slot != Some(slot)
        && !mapping.is_omission_placeholder(&field.value, context.arena)
}

/// Returns whether a written row changes the stored row with its key, as in the modes `upsert` and `update`.
#[inline]
fn updates_by_key(mapping: &Mapping) -> bool {
    mapping.mode.folds()
}

/// Returns whether a delete uses a column: its key, its version, or the mark of a soft delete. The other
/// columns are not converted, so an error in their fields does not matter.
#[inline]
fn is_needed_for_delete(mapping: &Mapping, column: usize, source: &ColumnSource) -> bool {
    mapping.key.contains(&column)
        || mapping.merge.version == Some(column)
        || *source == ColumnSource::DeleteMark
}

/// Turns the error in a column's value into a bad record that names the column.
#[cold]
fn reject_column(step: &RowStep<'_, '_>, column: usize, error: RecordError) -> Box<BadRecord> {
    let mapping = step.mapping;
    let name = &mapping.table.columns()[column].name;
    let error = error.with_prefix(format_args!("column {}.{name}: ", mapping.table.display()));
    Box::new(mapping.reject(step.input.record, error, Some(column)))
}

/// Returns the error for a delete whose key may be a placeholder, so that it could remove the wrong row.
#[cold]
fn placeholder_key_error() -> RecordError {
    let message = format!(
        "a key column in the event's before field is 0 or empty, which the source also sends for an unknown value; \
         set {FULL_IDENTITY}, and add the key columns to message.key.columns in the source connector"
    );
    RecordError::new(Reason::NoKey, message)
}
