//! Reads values from records for a target that has no tables and stores bytes, such as Redis.
//!
//! Each set of values poses as a table, so that formats, `when`, field paths and conversions follow the same
//! rules as in the SQL connectors.

mod times;

use std::borrow::Cow;
use std::sync::Arc;

use oncesink_engine::internal::Decision;
use oncesink_engine::internal::names;
use oncesink_engine::internal::sink::RecordJudgement;
use oncesink_engine::{Account, BadRecord, Failure, Reason, Record};

use self::times::TimeOutput;
use crate::batch::encode::SinkMappings;
use crate::config::exclusions::Root;
use crate::config::{TableMappingSection, WriteMode, check_compatible};
use crate::convert::{ColumnConverter, ConversionContext, ValueProducerKind, no_non_finite};
use crate::decode::arena::RecordArena;
use crate::decode::json;
use crate::decode::object::FieldValue;
use crate::dialect::capability::Class;
use crate::map::excluded::Cutter;
use crate::map::mapping::Mapping;
use crate::map::source::ColumnSource;
use crate::route::step::{RowAction, RowStep, StepKind};
use crate::route::topic::TableRoute;
use crate::row::RowBuilder;
use crate::row::records::RecordReader;
use crate::table::column::{AcceptedValueKind, Cell, Column, Table};
use crate::value::{self, ColumnReadOptions, ConversionError, Value, ValueInterpretation};

/// What a value is used as. This decides how an ambiguous value is converted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ValueKind {
    /// Text, JSON or binary data, whichever the record has.
    Any,
    /// Binary data. A record key, value or header is taken as it is, unless `as` names an encoding.
    Bytes,
    /// A number.
    Number,
}

/// The values that one section of the configuration reads from a record.
#[derive(Clone, Debug)]
pub struct Selection {
    /// The name of the section in messages.
    pub name: String,
    /// The options, in which `columns` has an entry for each of `values`.
    pub section: TableMappingSection,
    /// The name and the kind of each value.
    pub values: Vec<(String, ValueKind)>,
    /// The fields of a CSV line that are stored through [`ExtractedRow::fields`].
    pub unlisted_csv_fields: Vec<String>,
    /// Whether a value is null, and not missing, if its field path leads through a null. It needs the mode
    /// `upsert`, and does not apply to the values of the key.
    pub reads_through_null: bool,
    /// The index of a value that is [`Extracted::Missing`] if a record lacks it, even with `optional = true`.
    pub stays_missing: Option<usize>,
    /// The index of a time that is null if a record has a placeholder for it, such as `0001-01-01` or `""`.
    pub optional_time: Option<usize>,
    /// Whether the values overwrite those of earlier records.
    pub overwrites: bool,
    /// Whether a tombstone is a bad record, whatever `delete` says.
    pub rejects_tombstones: bool,
}

impl Selection {
    fn compile(&self) -> Result<TableRoute, String> {
        let mut section = self.section.clone();
        if section.write_mode == WriteMode::Skip {
            return Ok(TableRoute::Skip(section.when));
        }
        section.delete.take_if(|_| self.rejects_tombstones);

        // The extra column has no source. Its converter serves the fields that are not listed.
        let values = self.values.iter().cloned().chain([(String::new(), ValueKind::Any)]);
        let (mut units, mut times) = (Vec::new(), Vec::new());
        for (name, kind) in values.clone() {
            let mut options = section.columns.get_mut(&name).map(|options| &mut options.value);
            // No version has stored undecoded values in such a target.
            options.iter_mut().for_each(|options| options.confirms_decoding = true);
            units.push(options.as_deref().and_then(TimeOutput::unit_of_numbers));
            times.push(options.and_then(|options| TimeOutput::take(options, kind)));
        }

        let columns = values.clone().zip(&times).map(|((name, kind), time)| Column {
            name,
            type_name: "value".to_owned(),
            takes: match (kind, time) {
                (_, Some(_)) => AcceptedValueKind::Time,
                (ValueKind::Bytes, _) => AcceptedValueKind::Bytes,
                _ => AcceptedValueKind::Text,
            },
            not_null: false,
            required: false,
            insert_only: false,
            insertable: true,
            updatable: true,
        });
        let table = Arc::new(ValueTable { name: self.name.clone(), columns: columns.collect(), times });

        let mut mapping = Mapping::compile(section, Arc::clone(&table) as _).map_err(|why| why.text)?;
        mapping.unlisted_csv_fields.clone_from(&self.unlisted_csv_fields);
        mapping.optional.retain(|index| Some(*index) != self.stays_missing);
        mapping.placeholder_columns.extend(self.optional_time.map(|index| (index, true)));
        if !self.reads_through_null {
            mapping.null_groups.clear();
        }
        mapping.overwrites = self.overwrites;
        if !self.overwrites {
            mapping.overwriting_columns.clear();
        }

        for (index, (converter, (_, kind))) in mapping.converters.iter_mut().zip(values).enumerate() {
            converter.times = converter.times.or(units[index]);
            (converter.class, converter.takes_any) = match kind {
                _ if table.times[index].is_some() => (Class::Instant, false),
                ValueKind::Any => (Class::Text, true),
                ValueKind::Bytes => (Class::Bytes, true),
                ValueKind::Number => (Class::Decimal, false),
            };
        }
        Ok(mapping.into())
    }

    /// Checks that the options fit the values.
    pub fn check(&self) -> Result<(), String> {
        self.compile().map(drop)
    }

    /// Checks that the sections of one sink do not conflict with each other.
    pub fn check_all<'s>(all: impl Iterator<Item = &'s Self>) -> Result<(), &'static str> {
        check_compatible(&Vec::from_iter(all.map(|selection| selection.section.clone())))
    }
}

impl Mapping {
    /// Returns whether the mapping was compiled from a [`Selection`], and not for a real table.
    pub(crate) fn is_selection(&self) -> bool {
        self.converters.last().is_some_and(|converter| converter.takes_any)
    }

    /// Returns whether this is a selection that reads no field of the value, which then need not be JSON.
    pub(crate) fn takes_any_value(&self) -> bool {
        let (section, whole) = (&self.section, ColumnSource::Value(Vec::new()));
        let mut sources = self.sources.iter().flatten().flat_map(ColumnSource::each);
        self.is_selection()
            && !section.is_debezium
            && section.rows.is_none()
            && self.cuts.is_empty()
            && sources.all(|source| source.is_outside_value() || *source == whole)
    }

    /// Returns whether the whole value is stored under a key that does not depend on it. If an array were
    /// split, its elements would overwrite each other.
    pub(crate) fn stores_arrays_whole(&self) -> bool {
        self.is_selection()
            && self.mode.folds()
            && self.has(&ColumnSource::Value(Vec::new()))
            && self.key.iter().flat_map(|column| &self.sources[*column]).all(ColumnSource::is_outside_value)
    }
}

/// The table that a [`Selection`] poses as.
#[derive(Debug)]
struct ValueTable {
    name: String,
    columns: Vec<Column>,
    /// For each column, the form of its result if it converts a time.
    times: Vec<Option<TimeOutput>>,
}

impl Table for ValueTable {
    fn display(&self) -> String {
        self.name.clone()
    }

    fn columns(&self) -> &[Column] {
        &self.columns
    }

    /// Accepts everything. Values are taken from the row's cells, and are never encoded.
    fn encode(
        &self,
        _: usize,
        _: Cell<'_>,
        _: &ColumnReadOptions,
        _: &mut Vec<u8>,
    ) -> Result<(), ConversionError> {
        Ok(())
    }

    fn check_key(&self, _: &[usize]) -> Result<(), String> {
        Ok(())
    }

    fn json_types(&self) -> &'static str {
        "any value"
    }
}

/// Receives the rows that an [`Extractor`] finds.
pub trait RowConsumer {
    /// Takes one row of the current record. An error makes the record bad.
    fn row(&mut self, row: &ExtractedRow<'_, '_>) -> Result<(), Box<BadRecord>>;

    /// Ends the current record. If it is bad, its rows must be discarded.
    fn end(&mut self, record: &Record<'_>, outcome: Result<(), Box<BadRecord>>);
}

/// Reads the configured values from the records of some topics.
#[derive(Debug, Default)]
pub struct Extractor(SinkMappings);

impl Extractor {
    /// Adds a topic with its sections.
    pub fn add<'s>(&mut self, topic: &str, all: impl Iterator<Item = &'s Selection>) -> Result<(), String> {
        self.0.add_sections(topic, all.map(Selection::compile).collect::<Result<_, _>>()?);
        Ok(())
    }

    /// Returns whether a value that identifies what a record writes comes from the record's value, and is not
    /// in its Kafka key. `identifying` returns the indices of those values for the section with an index.
    pub fn has_key_only_in_value(
        &self,
        record: &Record<'_>,
        identifying: impl Fn(usize) -> Vec<usize>,
    ) -> bool {
        self.0.has_row_key_only_in_value(record, |step| identifying(step.section))
    }

    /// Passes the rows of a topic's records to `consumer`. Fails if the topic has not been added.
    pub fn read<'r>(
        &self,
        topic: &str,
        mut records: impl Iterator<Item = Record<'r>>,
        consumer: &mut impl RowConsumer,
    ) -> Result<(), Failure> {
        let topic = self.0.topic(topic)?;
        loop {
            let arena = RecordArena::keeping_nanoseconds();
            let mut reader = RecordReader::new(topic, &arena);
            while !arena.is_full() {
                let Some(record) = records.next() else { return Ok(()) };
                // The reader would reword the consumer's error in terms of columns.
                let mut rejected = None;
                let outcome = reader.read(&record, |step, row| {
                    consumer.row(&ExtractedRow { step, row }).inspect_err(|bad| rejected = Some(bad.clone()))
                });
                consumer.end(&record, rejected.map_or(outcome, Err));
            }
        }
    }

    /// Judges records by their values alone. Their consumer may find further errors.
    pub fn judge(&self, topic: &str, records: &[Record<'_>]) -> Option<Vec<RecordJudgement>> {
        self.0.judge(topic, records)
    }

    /// Reports which of the configured field paths these records have.
    pub fn account(&self, topic: &str, records: &[Record<'_>]) -> Option<Account> {
        self.0.account(topic, records)
    }
}

/// What a record asks of a section.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// The values are written.
    Write,
    /// The entity is deleted. Only the values that the section lists in `key` are present.
    Delete,
    /// The source table was truncated. No value is present.
    Truncate,
}

/// One value of a row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Extracted<'b> {
    /// The record does not have the value.
    Missing,
    /// The value is null.
    Null,
    /// The text of a string, the bytes of binary data, or the JSON of anything else.
    Bytes(Cow<'b, [u8]>),
}

/// The values that one section has found in a record, or in one element of its `rows`.
pub struct ExtractedRow<'s, 'b> {
    step: &'s RowStep<'s, 'b>,
    row: &'s RowBuilder<'b>,
}

impl<'b> ExtractedRow<'_, 'b> {
    /// Returns the record.
    pub fn record(&self) -> &Record<'b> {
        self.step.input.record
    }

    /// Returns the index of the section.
    pub fn section(&self) -> usize {
        self.step.section
    }

    /// Returns what the record asks for.
    pub fn action(&self) -> Action {
        match self.step.action {
            RowAction::Delete | RowAction::Clear | RowAction::ExpectNoRow => Action::Delete,
            RowAction::Truncate => Action::Truncate,
            // The last one never reaches a consumer.
            RowAction::Write | RowAction::Nothing => Action::Write,
        }
    }

    /// Returns whether this deletes the entity of a change event that is outside the section's filter. It
    /// must be dropped if another section has taken the event for the same entity, and must otherwise be
    /// [confirmed](Self::confirm_removal).
    pub fn is_outside_filter(&self) -> bool {
        matches!(self.step.kind, StepKind::Removal | StepKind::HiddenDelete)
            && self.action() == Action::Delete
    }

    /// Returns whether the user wants such an entity deleted. If the user has not said, the record becomes
    /// bad.
    pub fn confirm_removal(&self) -> bool {
        let is_undecided = self.step.action == RowAction::ExpectNoRow;
        if is_undecided {
            self.step.doubt_unknown_row();
        }
        !is_undecided
    }

    /// Returns whether this deletes the old key of an update. The next row then writes the new key.
    pub fn is_for_old_key(&self) -> bool {
        self.step.kind == StepKind::OldKey
    }

    /// Returns whether a listed value is missing because Debezium has replaced it with its placeholder.
    pub fn is_partial(&self) -> bool {
        self.row.is_partial
    }

    /// Makes the record bad because a value needs a decision, unless it has another error. `why` gives the cause
    /// and the answers.
    pub fn doubt(&self, decision: Decision, index: usize, why: &str) {
        self.step.doubt_column(decision, index, || why.to_owned());
    }

    /// Returns the value with this index in [`Selection::values`].
    pub fn value(&self, index: usize) -> Result<Extracted<'b>, ConversionError> {
        let Some(cell) = self.row.cells[index] else { return Ok(Extracted::Missing) };
        let converter = &self.step.mapping.converters[index];
        if let Some(output) = self.step.mapping.table.downcast::<ValueTable>().times[index]
            && let Some((raw, form)) = converter.json_and_form(cell, self.row.arena)
        {
            return Ok(Extracted::Bytes(
                output.print(raw, form.into_owned(), converter)?.into_bytes().into(),
            ));
        }
        self.bytes_of(cell, converter)
    }

    /// Returns the top-level fields of the row whose names `wanted` accepts, without the excluded ones. A
    /// field that Debezium has replaced with its placeholder is [`Extracted::Missing`].
    pub fn fields(
        &self,
        wanted: impl Fn(&str) -> bool,
    ) -> Result<Vec<(Cow<'b, str>, Extracted<'b>)>, ConversionError> {
        let (mapping, arena, schema) = (self.step.mapping, self.row.arena, self.step.row_schema());
        let Some(members) = self.step.row().and_then(|row| json::members(row.raw).ok()) else {
            return Err(ConversionError::new(
                Reason::WrongType,
                "the value is not an object with unique field names",
            ));
        };

        let converter = &mapping.converters[mapping.converters.len() - 1];
        let source = match mapping.section.is_debezium {
            true => ValueProducerKind::Debezium(self.step.input.value),
            false => ValueProducerKind::Generic,
        };
        let describes_event = |name: &str| self.step.is_at_top() && mapping.section.is_event_field(name);
        let exclusion = |path: &[Cow<'_, str>]| mapping.section.excluded.at(Root::Row, path);
        let members = members.into_iter().filter(|(name, _)| {
            wanted(name) && !describes_event(name) && !exclusion(std::slice::from_ref(name)).is_excluded
        });

        let extract = |(name, raw): (Cow<'b, str>, &'b str)| {
            let schema = schema.and_then(|schema| schema.field(&name));
            let field = FieldValue { value: json::parse_value(raw), schema };
            if mapping.is_omission_placeholder(&field.value, arena) {
                return Ok((name, Extracted::Missing));
            }

            let mut cell = converter.convert(&field, ConversionContext { source, arena });
            if exclusion(std::slice::from_ref(&name)).is_above {
                cell = Cutter::new(vec![name.clone()], &exclusion).value(cell, arena);
            }
            if mapping.overwrites && !mapping.section.is_debezium {
                self.step.note_unavailable_in(&name, cell);
            }
            match self.bytes_of(cell, converter) {
                Ok(value) => Ok((name, value)),
                Err(fault) => Err(fault.with_prefix(&format!("field {} is ", names::field(&name)))),
            }
        };
        members.map(extract).collect()
    }

    fn bytes_of(
        &self,
        cell: Value<'b>,
        converter: &ColumnConverter,
    ) -> Result<Extracted<'b>, ConversionError> {
        if let (Some(text), None) = (cell.as_text(), converter.form.reading) {
            return Ok(Extracted::Bytes(text.as_bytes().into()));
        }

        let (raw, reading) = match converter.untyped(cell, self.row.arena) {
            Value::Json(raw) => (raw, converter.form.reading),
            Value::Formatted { json, reading, .. } => (json, reading),
            Value::RawBytes(bytes) => return Ok(Extracted::Bytes(bytes.into())),
            Value::Invalid(fault) => return Err(fault.clone()),
            Value::NonFinite(_) => return Err(no_non_finite()),
            _ => return Ok(Extracted::Null),
        };

        Ok(Extracted::Bytes(match reading {
            Some(ValueInterpretation::Base64 | ValueInterpretation::Hex | ValueInterpretation::Utf8) => {
                value::bytes(raw, &ColumnReadOptions { reading, zone: None })?.into()
            }
            None if raw.starts_with('"') => match value::unescape(raw)? {
                Cow::Borrowed(text) => text.as_bytes().into(),
                Cow::Owned(text) => text.into_bytes().into(),
            },
            _ => raw.as_bytes().into(),
        }))
    }
}
