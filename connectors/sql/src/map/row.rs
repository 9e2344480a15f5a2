//! The cells of one row: each column's value, from wherever the mapping says that it comes.
//!
//! Invariant: what a record does not carry has no cell, and null is a cell. Must not: copy a value that can be borrowed.

mod find;

use std::borrow::Cow;
use std::sync::Arc;

use oncesink_engine::{BadRecord, Reason, Record};

use super::cell::{RowCell, encode_cell};
use super::mapping::{Mapping, Unknown};
use super::reader::Reader;
use super::source::Source;
use super::used::{Left, LeftFields, gather};
use super::words;
use crate::batch::encode::append_key;
use crate::batch::merge::RowVersion;
use crate::compat::column::Table;
use crate::compat::table_config::Mode;
use crate::decode::debezium::is_unavailable;
use crate::decode::document::Node;
use crate::decode::json::{self, Refusal};
use crate::decode::schema::Schema;
use crate::decode::text::Text;
use crate::route::topic::{Action, Outcome, Step};

fn no_key<T: Table>(mapping: &Mapping<T>, record: &Record<'_>, column: usize, null: bool) -> BadRecord {
    let name = mapping.table.columns().get(column).map_or("", |column| column.name.as_str());
    let table = mapping.table.display();
    let (reason, message) = if null {
        (Reason::NullInKey, format!("key column {table}.{name}: a key cannot be null"))
    } else if record.key().is_none() && mapping.reads_key {
        (
            Reason::NoKey,
            format!(
                "key column {table}.{name}: the record has no key (key_from = \"value\" takes it from the value)"
            ),
        )
    } else {
        (Reason::NoKey, format!("key column {table}.{name}: the record has no value for it"))
    };
    mapping.bad(record, reason, message, Some(column))
}

/// The type of a row, and by slot those of its fields.
type Typed = (Arc<Schema>, Vec<Option<Arc<Schema>>>);

/// The cells of one row after the other, for one section.
pub(crate) struct RowReader<'b> {
    reader: Reader<'b>,
    /// Of the last row.
    schema: Option<Typed>,
    /// What lists of places found beside the rows of the value at hand, by column and place in the list.
    shared: Vec<((usize, usize), Option<RowCell<'b>>)>,
    /// What nobody asks for of the value around these rows.
    outer: LeftFields<'b>,
    /// By column; none where the record does not carry it.
    pub(crate) cells: Vec<Option<RowCell<'b>>>,
    /// The source left out a value that only the row in the table has.
    pub(crate) is_partial: bool,
    pub(crate) version: Option<RowVersion>,
}

impl<'b> RowReader<'b> {
    pub(crate) fn new<T: Table>(mapping: &Mapping<T>) -> Self {
        let cells = vec![None; mapping.table.columns().len()];
        Self {
            reader: Reader::new(mapping),
            schema: None,
            shared: Vec::new(),
            outer: Vec::new(),
            cells,
            is_partial: false,
            version: None,
        }
    }

    pub(crate) fn carries(&self, column: usize) -> bool {
        self.cells.get(column).is_some_and(Option::is_some)
    }

    /// Reads the cells of a step, and checks what can be checked before they are encoded.
    pub(crate) fn read<T: Table>(&mut self, step: &Step<'_, 'b, T>) -> Outcome {
        let (mapping, record) = (step.mapping, step.input.record);
        let refused = |(reason, message): Refusal| Box::new(mapping.bad(record, reason, message, None));
        if step.action == Action::Truncate {
            self.cells.fill(None);
            return Ok(());
        }
        let writes = step.action == Action::Write;
        // What stands beside the rows is looked for once, however many they are.
        let is_first = step.element.is_none_or(|nth| nth == 0);
        let needs_fields = writes || mapping.merge.version.is_some() || mapping.deletes_by_before;
        self.fields(step, step.row.filter(|_| needs_fields)).map_err(refused)?;
        if let Some(refusal) = step.key_refusal() {
            return Err(refused(refusal));
        }
        if !writes && step.may_delete_by_filler() {
            let message = "a key column in the event's before field is 0 or empty, which the source also sends \
                 for an unknown value; set REPLICA IDENTITY FULL on the source table, and add the key columns \
                 to message.key.columns in the source connector";
            return Err(refused((Reason::NoKey, message.to_owned())));
        }
        if is_first {
            self.shared.clear();
        }
        self.is_partial = false;
        let is_verbatim = writes && mapping.is_verbatim && self.schema.is_none();
        for (index, source) in mapping.sources.iter().enumerate() {
            self.cells[index] = match source {
                // Most columns are this one, at the price of a look.
                Some(Source::Field(slot))
                    if is_verbatim
                        && !self.reader.values[*slot].is_some_and(|raw| mapping.is_left_out(raw)) =>
                {
                    self.reader.values[*slot].map(RowCell::json)
                }
                Some(source) if !is_first && !source.is_of_row() => continue,
                // A record that deletes is read for its key only: what is wrong with anything else of it is nobody's concern.
                Some(source)
                    if writes
                        || mapping.key.contains(&index)
                        || mapping.merge.version == Some(index)
                        || *source == Source::Gone =>
                {
                    self.find(step, index, source).map_err(|(reason, message)| {
                        let message = format!(
                            "column {}.{}: {message}",
                            mapping.table.display(),
                            mapping.table.columns()[index].name
                        );
                        Box::new(mapping.bad(record, reason, message, Some(index)))
                    })?
                }
                _ => None,
            };
        }
        if writes {
            self.complete(step, is_first).map_err(refused)?;
        }
        if is_first && mapping.reads_key {
            step.check_key_fields()?;
        }
        let unversioned = mapping.merge.version.filter(|column| self.is_unversioned_read(step, *column));
        if let Some(column) = unversioned {
            (self.version, self.cells[column]) = (None, None);
        }
        self.check_carried(step)?;
        mapping
            .merge
            .version
            .filter(|_| unversioned.is_none())
            .map_or(Ok(()), |column| self.read_version(step, column))
    }

    /// Returns whether this is a snapshot read that has no log position, as in an incremental snapshot. It is the
    /// state of its row at this place in the partition, so it is written, and the row keeps its version.
    fn is_unversioned_read<T: Table>(&self, step: &Step<'_, 'b, T>, column: usize) -> bool {
        let mapping = step.mapping;
        let Some(event) = step.input.value.filter(|_| mapping.section.is_debezium) else { return false };
        let says = |paths: &[&str], word: &str| {
            paths.iter().any(|path| {
                let path: Vec<String> = path.split('.').map(str::to_owned).collect();
                matches!(event.at(&path), Ok(Some(node)) if node.raw.trim_matches('"') == word)
            })
        };
        let is_incremental = || says(&["source.snapshot", "__source_snapshot", "__snapshot"], "incremental");
        let is_read_without_position = match &self.cells[column] {
            None | Some(RowCell::Null) => says(&["op", "__op"], "r") || is_incremental(),
            Some(RowCell::Json(raw)) => matches!(&**raw, "0" | "\"\"") && is_incremental(),
            Some(_) => false,
        };
        let is_position = |source: &Source| match source {
            Source::Field(slot) => mapping.slots[*slot].starts_with("__"),
            source => !source.is_of_row(),
        };
        is_read_without_position
            && step.action == Action::Write
            && mapping.sources[column].as_ref().is_some_and(is_position)
    }

    /// Reads only these cells, of which none comes from the value; none unless the record carries them all, and its key is in order.
    pub(crate) fn read_beside<T: Table>(&mut self, step: &Step<'_, 'b, T>, columns: &[usize]) -> Option<()> {
        if step.mapping.reads_key {
            step.input.key.as_ref().ok()?;
            step.check_key_fields().ok()?;
        }
        for index in columns {
            self.cells[*index] = Some(self.find(step, *index, step.mapping.sources[*index].as_ref()?).ok()??);
        }
        Some(())
    }

    /// Takes a row apart into its fields.
    fn fields<T: Table>(&mut self, step: &Step<'_, 'b, T>, row: Option<&Node<'b>>) -> Result<(), Refusal> {
        let mapping = step.mapping;
        let is_whole_value = |row: &Node<'b>| {
            step.is_at_top() && mapping.has(&Source::Value(Vec::new())) && json::is_value(row.raw)
        };
        // The elements of `["red", "green"]` have no fields, and are taken whole. So are a text and a number.
        let Some(row) = row
            .filter(|row| row.raw.starts_with('{') || !is_whole_value(row))
            .filter(|row| step.element.is_none() || row.raw.starts_with('{') || !mapping.has(&Source::Row))
            .filter(|_| !matches!(mapping.section.text, Some(Text::Whole)))
        else {
            self.reader.clear();
            return Ok(());
        };
        if row.schema.as_ref().map(Arc::as_ptr) != self.schema.as_ref().map(|(schema, _)| Arc::as_ptr(schema))
        {
            let of_slots =
                |schema: &Schema| mapping.slots.iter().map(|name| schema.kind.field(name).cloned()).collect();
            self.schema = row.schema.as_ref().map(|schema| (Arc::clone(schema), of_slots(schema)));
        }
        self.reader.read(row.raw, mapping)?;
        if mapping.flatten.is_some() || !mapping.matcher.is_exact() {
            self.reader.nested.clear();
            self.reader.nested.resize(mapping.slots.len(), None);
        }
        if !mapping.matcher.is_exact() {
            self.reader.match_names(row, mapping)?;
        }
        let Some(flatten) = &mapping.flatten else { return Ok(()) };
        flatten.spread(row, &mut self.reader, &|name| step.is_taken(name))
    }

    /// The cells that have no place of their own in the record, and the fields that have no column.
    fn complete<T: Table>(&mut self, step: &Step<'_, 'b, T>, is_first: bool) -> Result<(), Refusal> {
        let mapping = step.mapping;
        if self.is_partial && mapping.is_statement() {
            let message = "the source omitted a large value that the statement needs; set REPLICA IDENTITY FULL on \
                 the source table";
            return Err((Reason::Rejected, message.to_owned()));
        }
        for column in &mapping.merge.sums {
            if matches!(self.cells[*column], None | Some(RowCell::Null)) {
                self.cells[*column] = Some(RowCell::json("0"));
            }
        }
        for column in mapping.optional.iter().filter(|_| !self.is_partial || !mapping.mode.folds()) {
            self.cells[*column].get_or_insert(RowCell::Null);
        }
        if mapping.section.is_debezium && mapping.mode.folds() {
            let rest = || {
                self.reader
                    .unknown
                    .iter()
                    .any(|(_, left)| matches!(left, Left::Whole(raw) if is_unavailable(raw)))
            };
            let is_whole = mapping.has(&Source::Row);
            if (is_whole && self.is_partial)
                || ((is_whole || matches!(mapping.unknown, Unknown::Column(_))) && rest())
            {
                let message = "the source omitted a large value, which would be lost from the JSON document that \
                     contains it; map that field to its own column, or set REPLICA IDENTITY FULL on the \
                     source table";
                return Err((Reason::Rejected, message.to_owned()));
            }
        }
        if mapping.unknown == Unknown::Ignore {
            return Ok(());
        }
        if !self.reader.unknown.is_empty() {
            self.reader.unknown.retain(|(name, _)| !step.is_taken(name));
        }
        if let (true, Some(value), Some(_)) = (mapping.deep, step.input.value, &mapping.section.rows) {
            if is_first {
                self.outer = step
                    .input
                    .outer()
                    .map_or(Ok(Vec::new()), |used| used.left_of(value.members()?.clone()))?;
            }
            if !self.outer.is_empty() {
                self.reader.unknown.extend(
                    self.outer.iter().map(|(name, left)| (format!("value.{name}").into(), left.clone())),
                );
            }
        }
        if let (Unknown::Column(index), false) = (mapping.unknown, self.reader.unknown.is_empty()) {
            let mut extra = String::new();
            gather(&self.reader.unknown, &mut extra);
            // With the row's type, so that a decimal among them is kept as a number.
            let node = Node { raw: &extra, schema: step.row.and_then(|row| row.schema.clone()) };
            self.cells[index] = Some(match node.schema {
                Some(_) => {
                    mapping.converters[index].cell(&node, super::convert::Writer::Anybody).into_owned()
                }
                None => RowCell::Json(Cow::Owned(extra)),
            });
        }
        Ok(())
    }

    /// A row needs its version. A delete without one holds whatever the row has.
    fn read_version<T: Table>(&mut self, step: &Step<'_, 'b, T>, index: usize) -> Outcome {
        let (mapping, record) = (step.mapping, step.input.record);
        let column = &mapping.table.columns()[index];
        let cell = self.cells[index].as_ref().filter(|cell| **cell != RowCell::Null);
        let version = cell.map(|cell| RowVersion::from_cell(cell, &mapping.converters[index])).transpose();
        self.version = version.map_err(|fault| Box::new(mapping.unfit(record, column, &fault)))?;
        if step.action == Action::Write {
            let lacks = || {
                Box::new(mapping.closed(
                    record,
                    column,
                    Reason::MissingField,
                    "determines which record is newer, but this record has no value for it",
                ))
            };
            return if self.version.is_some() { Ok(()) } else { Err(lacks()) };
        }
        let is_of_before = mapping.sources[index].as_ref().is_some_and(Source::is_of_row);
        if self.version.as_ref().is_none_or(|version| is_of_before && version.is_placeholder()) {
            (self.version, self.cells[index]) = (None, None);
        }
        Ok(())
    }

    /// Fields of the value that have no column, where the file does not say that they may.
    fn unknown<T: Table>(&self, mapping: &Mapping<T>, record: &Record<'_>) -> Option<BadRecord> {
        let left = &self.reader.unknown;
        let is_fault = match mapping.unknown {
            Unknown::Error => !left.is_empty(),
            // To ignore all that a change event says would make an empty row of it.
            Unknown::Ignore => {
                words::is_change(left)
                    && self.reader.values.iter().all(Option::is_none)
                    && !mapping.has(&Source::Value(Vec::new()))
                    && !mapping.has(&Source::Row)
            }
            Unknown::Column(_) => false,
        };
        is_fault.then(|| mapping.unknown_field(record, left, words::without_column(left, mapping)))
    }

    /// Rejects a field that would be ignored although it differs from an unfilled column only by case.
    fn check_ignored<T: Table>(&self, step: &Step<'_, 'b, T>) -> Outcome {
        let (mapping, values) = (step.mapping, &self.reader.values);
        if !mapping.matcher.is_exact() || values.iter().all(Option::is_some) {
            return Ok(());
        }
        let (joint, is_filled) = (mapping.section.flatten.as_deref(), |slot: usize| values[slot].is_some());
        for (name, left) in &self.reader.unknown {
            if let Some((mut path, column)) = mapping.matcher.near_miss_within(name, left, joint, &is_filled)
                && !step.is_taken(name)
            {
                path.insert(0, name.to_string());
                let field = vec![(Cow::Owned(path.join(".")), Left::Whole(""))];
                let message = words::near_miss(&field[0].0, column, mapping);
                return Err(Box::new(mapping.unknown_field(step.input.record, &field, message)));
            }
        }
        Ok(())
    }

    /// Nulls, keys and missing fields, before anything is encoded.
    fn check_carried<T: Table>(&mut self, step: &Step<'_, 'b, T>) -> Outcome {
        let (mapping, record, writes) = (step.mapping, step.input.record, step.action == Action::Write);
        if writes
            && !self.reader.unknown.is_empty()
            && let Some(unknown) = self.unknown(mapping, record)
        {
            return Err(Box::new(unknown));
        }
        if writes && mapping.unknown == Unknown::Ignore {
            self.check_ignored(step)?;
        }
        for index in &mapping.key {
            if let cell @ (None | Some(RowCell::Null)) = &self.cells[*index] {
                return Err(Box::new(no_key(mapping, record, *index, cell.is_some())));
            }
        }
        if !writes {
            return Ok(());
        }
        self.check_twins(step)?;
        mapping.check_parameters(record, self.is_partial, |column| self.carries(column))?;
        match self.lacking(mapping, record).next() {
            Some(bad) => Err(Box::new(bad)),
            None => Ok(()),
        }
    }

    /// Columns that a record leaves out, or sets to null, and must not.
    fn lacking<'r, T: Table>(
        &'r self,
        mapping: &'r Mapping<T>,
        record: &'r Record<'_>,
    ) -> impl Iterator<Item = BadRecord> + 'r {
        let guarded = mapping.guarded.iter().copied();
        guarded.filter_map(|index| Some((index, mapping.table.columns().get(index)?))).filter_map(
            |(index, column)| match self.cells.get(index).and_then(Option::as_ref) {
                Some(RowCell::Null) if column.not_null && mapping.is_statement() => {
                    Some(mapping.lacking(record, column))
                }
                Some(RowCell::Null) if column.not_null => {
                    let why = "is NOT NULL, but the field is null";
                    Some(mapping.closed(record, column, Reason::NullInNotNull, why))
                }
                None if column.required
                    && mapping.mode != Mode::Update
                    && !(self.is_partial && mapping.mode.folds()) =>
                {
                    Some(mapping.lacking(record, column))
                }
                _ => None,
            },
        )
    }

    /// The cell of a column in its encoded form; none for null, and where there is no cell.
    pub(crate) fn encoded<T: Table>(
        &self,
        step: &Step<'_, '_, T>,
        index: usize,
    ) -> Result<Option<Vec<u8>>, Box<BadRecord>> {
        let Some(cell) = self.cells[index].as_ref().filter(|cell| **cell != RowCell::Null) else {
            return Ok(None);
        };
        let mut bytes = Vec::new();
        encode_cell(
            step.mapping,
            step.input.record,
            index,
            &step.mapping.table.columns()[index],
            cell,
            &mut bytes,
        )?;
        Ok(Some(bytes))
    }

    /// The row's key, in the form in which keys are compared.
    pub(crate) fn key<T: Table>(&self, step: &Step<'_, '_, T>) -> Result<Vec<u8>, Box<BadRecord>> {
        let mut key = Vec::new();
        for column in &step.mapping.key {
            append_key(
                &*step.mapping.table,
                *column,
                &self.encoded(step, *column)?.unwrap_or_default(),
                &mut key,
            );
        }
        Ok(key)
    }

    /// One fault of a record's fields with all others of them, so that whoever mends it need not come back for each. Only of the record that was read last.
    pub(crate) fn with_others<T: Table>(
        &self,
        mapping: &Mapping<T>,
        record: &Record<'_>,
        mut found: Box<BadRecord>,
    ) -> Box<BadRecord> {
        const TOLD: usize = 10;
        if !is_of_fields(found.reason) {
            return found;
        }
        let columns = mapping.table.columns().iter().enumerate();
        let unfit = columns.filter_map(|(index, column)| {
            let cell = self.cells.get(index)?.as_ref()?;
            encode_cell(mapping, record, index, column, cell, &mut Vec::new()).err().map(|bad| *bad)
        });
        let mut told = vec![std::mem::take(&mut found.message)];
        for other in
            self.unknown(mapping, record).into_iter().chain(self.lacking(mapping, record)).chain(unfit)
        {
            if told.len() == TOLD {
                told.push("and more".to_owned());
                break;
            }
            if !told.contains(&other.message) {
                told.push(other.message);
            }
        }
        found.message = told.join("; ");
        found
    }

    /// A field of the value that bears the name of a key column must say what the key says.
    fn check_twins<T: Table>(&mut self, step: &Step<'_, 'b, T>) -> Outcome {
        let (mapping, record) = (step.mapping, step.input.record);
        for (index, slot) in &mapping.twins {
            let Some(raw) = self.reader.values[*slot] else { continue };
            if mapping.is_verbatim
                && self.schema.is_none()
                && matches!(&self.cells[*index], Some(RowCell::Json(key)) if key == raw)
            {
                continue;
            }
            let Ok(Some(twin)) = self.find(step, *index, &Source::Field(*slot)) else { continue };
            let Some(cell) = self.cells[*index].as_ref().filter(|cell| **cell != twin) else { continue };
            let column = &mapping.table.columns()[*index];
            let (mut key, mut value) = (Vec::new(), Vec::new());
            for (cell, out) in [(cell, &mut key), (&twin, &mut value)] {
                let mut bytes = Vec::new();
                encode_cell(mapping, record, *index, column, cell, &mut bytes)?;
                append_key(&*mapping.table, *index, &bytes, out);
            }
            if twin == RowCell::Null || key != value {
                let why = "comes from the record's key, but the field of the same name in the value differs; set \
                     columns.<column> to the one to use";
                return Err(Box::new(mapping.closed(record, column, Reason::Rejected, why)));
            }
        }
        Ok(())
    }
}

/// Whether such a fault leaves the other fields as readable as they are.
fn is_of_fields(reason: Reason) -> bool {
    matches!(
        reason,
        Reason::UnknownField
            | Reason::WrongType
            | Reason::NotANumber
            | Reason::NotATime
            | Reason::OutOfRange
            | Reason::Inexact
            | Reason::TooLong
            | Reason::NullCharacter
            | Reason::NullInNotNull
            | Reason::MissingField
    )
}
