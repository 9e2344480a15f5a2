//! Finds the columns whose values in a sample of change events are probably misread.
//!
//! A single value often has two valid readings: `"AAAA"` is both base64 and hexadecimal, and a number can be
//! milliseconds or microseconds. Several values of one column usually show which reading is right.
//!
//! Invariant: this only warns, and never changes how a value is read. An `as` on the column ends the warning.

use std::collections::BTreeMap;

use crate::convert::options::EpochUnitOption;
use crate::convert::{ColumnConverter, ValueProducerKind, is_hex};
use crate::decode::debezium::{SourceDatabase, is_unavailable};
use crate::decode::document::JsonNode;
use crate::decode::json;
use crate::decode::key::RecordKey;
use crate::decode::markers::{self, UNITS, YEAR, YEAR_1, YEAR_10000};
use crate::decode::schema::{Encoding, LogicalType};
use crate::dialect::capability::Class;
use crate::map::mapping::Mapping;
use crate::map::source::ColumnSource;
use crate::route::step::{RowAction, RowStep};
use crate::table::column::Table;
use crate::value::{self, DAY, EpochUnit, ValueInterpretation, Zone};

/// Another way to read a value.
#[derive(Clone, Copy, PartialEq)]
enum AlternativeReading {
    Hex,
    /// The unit in use, and the one that gives a plausible time.
    Unit(EpochUnit, EpochUnit),
    Unsigned,
}

/// For each column of a table mapping, the suspicion against each of its sampled values.
#[derive(Default)]
pub(crate) struct MisreadDetector(BTreeMap<usize, Vec<Option<AlternativeReading>>>);

/// Returns the columns of a table mapping whose values can have a second reading.
pub(crate) fn columns<T: Table>(mapping: &Mapping<T>) -> impl Iterator<Item = (usize, &ColumnConverter)> {
    mapping.converters.iter().enumerate().filter(|(_, converter)| {
        mapping.section.is_debezium
            && converter.form.reading.is_none()
            && converter.conversion.is_none()
            && (matches!(converter.class, Class::Bytes | Class::Decimal)
                || (converter.is_time() && converter.times.is_some()))
    })
}

/// Warns if the mapping reads times without an offset as UTC, while other clients of the server read them in
/// another zone. A sink that continues the table of such a client would shift the new rows against the old.
pub(crate) fn zone_warning<T: Table>(mapping: &Mapping<T>) -> Option<String> {
    let server = mapping.table.server_zone()?;
    let is_affected = |column: &usize| {
        let converter = &mapping.converters[*column];
        converter.class == Class::Instant
            && mapping.sources[*column].is_some()
            && converter.form.zone.as_ref().is_some_and(|zone| zone.fixed_offset() == Some(0))
    };
    let column = (0..mapping.converters.len()).find(is_affected)?;
    let fix = match Zone::find(server) {
        Ok(_) => format!("set zone = {server:?}"),
        Err(_) => "set zone to the IANA name of the server's zone".to_owned(),
    };
    Some(format!(
        "column {}.{}: times without an offset are read as UTC, but the server's default time zone is \
         {server}. Kafka Connect writes them in the server's zone, so new rows would be shifted against its \
         rows. To continue as it did, {fix}",
        mapping.table.display(),
        mapping.table.columns()[column].name
    ))
}

impl MisreadDetector {
    /// Adds the values of one row.
    pub(crate) fn note<T: Table>(&mut self, step: &RowStep<'_, '_, T>) {
        if step.action != RowAction::Write || columns(step.mapping).next().is_none() {
            return;
        }
        let (mapping, writer) = (step.mapping, ValueProducerKind::Debezium(step.input.value));
        let mut slots = vec![None; mapping.slots.len()];
        if let Some(row) = step.row() {
            for (name, raw) in json::fields(row.raw).unwrap_or_default() {
                let schema = row.schema.and_then(|schema| schema.field(&name));
                if let Some(slot) = mapping.slot_for(&name).and_then(|slot| slots.get_mut(slot)) {
                    *slot = Some(JsonNode { raw, schema });
                }
            }
        }
        for (column, converter) in columns(mapping) {
            let mut sources = mapping.sources[column].iter().flat_map(ColumnSource::each);
            let Some(node) = sources.find_map(|source| find(step, &slots, column, source)) else { continue };
            if is_unavailable(node.raw) {
                continue;
            }
            let is_array = converter.detail.element.is_some();
            let values = if is_array { node.elements().unwrap_or_default() } else { vec![node] };
            self.0
                .entry(column)
                .or_default()
                .extend(values.iter().filter_map(|node| check_reading(converter, node, writer)));
        }
    }

    /// Returns a warning for each column that is probably misread, with a name that identifies the warning.
    pub(crate) fn warnings<T: Table>(&self, mapping: &Mapping<T>) -> Vec<(String, String)> {
        let warning = |(column, values): (&usize, &Vec<Option<AlternativeReading>>)| {
            let count = |one: AlternativeReading| values.iter().filter(|other| **other == Some(one)).count();
            let mut kinds: Vec<AlternativeReading> = values.iter().flatten().copied().collect();
            kinds.dedup();
            let suspicion = kinds.into_iter().max_by_key(|one| count(*one))?;
            let (finding, word, otherwise) = match suspicion {
                AlternativeReading::Hex if count(suspicion) == values.len() => (
                    "all sampled values consist of hexadecimal digits, but they are read as base64. If the \
                     source has binary.handling.mode=hex"
                        .to_owned(),
                    "hex",
                    "base64",
                ),
                AlternativeReading::Unit(used, plausible) if count(suspicion) * 2 >= values.len() => {
                    let [used, plausible] =
                        [used, plausible].map(|unit| ValueInterpretation::Epoch(unit).name());
                    let finding = format!(
                        "the sampled numbers are read as {used:?}, which gives implausible times. If the \
                         source sends {plausible:?}"
                    );
                    (finding, plausible, used)
                }
                AlternativeReading::Unsigned => (
                    "the sample has negative integers from MySQL, which is how Debezium sends a bigint \
                     unsigned of 2^63 or more. If the source's column has that type"
                        .to_owned(),
                    "unsigned",
                    "number",
                ),
                _ => return None,
            };
            let name = &mapping.table.columns()[*column].name;
            let is_bare = name.chars().all(|char| char.is_ascii_alphanumeric() || matches!(char, '_' | '-'));
            let option = format!("columns.{}", if is_bare { name.clone() } else { json::string(name) });
            let fix = match mapping.section.columns.contains_key(name) {
                true => format!("set as = {word:?} in {option}"),
                false => format!("add the line {option} = {{ as = {word:?} }}"),
            };
            let place = format!("column {}.{name}", mapping.table.display());
            let text = format!("{place}: {finding}, {fix}. Otherwise, as = {otherwise:?} ends this warning");
            Some((place, text))
        };
        self.0.iter().filter_map(warning).collect()
    }
}

/// Returns the value of a column of the source's table. Metadata of the record or the event is left out.
fn find<'b, T: Table>(
    step: &RowStep<'_, 'b, T>,
    slots: &[Option<JsonNode<'b>>],
    column: usize,
    source: &ColumnSource,
) -> Option<JsonNode<'b>> {
    let key = step.input.key.as_ref().ok();
    match source {
        ColumnSource::Field(slot) => *slots.get(*slot)?,
        ColumnSource::Below(slot, path) => slots.get(*slot)?.as_ref()?.below(path),
        ColumnSource::Value(path) if matches!(path.first()?.as_str(), "before" | "after") => {
            step.input.value?.at(path).ok()?
        }
        ColumnSource::Key(path) if !path.is_empty() => key?.at(path),
        ColumnSource::KeyColumn { .. } => match key? {
            RecordKey::Object(object) => {
                object.field(step.mapping.member_for_key(column, object.names().ok()?).ok()??).ok()?
            }
            key => key.at(&[]),
        },
        _ => None,
    }
}

/// Returns `None` if a value is no evidence, and `Some(None)` if it supports the reading in use.
fn check_reading(
    converter: &ColumnConverter,
    node: &JsonNode<'_>,
    writer: ValueProducerKind<'_, '_>,
) -> Option<Option<AlternativeReading>> {
    let (raw, schema) = (node.raw, node.schema);
    if converter.class == Class::Bytes {
        return (schema.is_none() && raw.starts_with('"') && raw != "\"\"")
            .then(|| is_hex(raw).then_some(AlternativeReading::Hex));
    }
    let count = raw.parse::<i64>().ok().filter(|count| *count != 0)?;
    if converter.class == Class::Decimal {
        let is_overflow = count < 0
            && schema.is_none_or(|schema| schema.logical_type == LogicalType::Int64)
            && writer.database() == Some(SourceDatabase::Mysql);
        return is_overflow.then_some(Some(AlternativeReading::Unsigned));
    }
    if schema.is_some_and(|schema| !matches!(schema.encoding, Encoding::Plain)) {
        return None;
    }
    let used = converter.unit(raw, writer).ok()?.filter(|unit| *unit != EpochUnit::Days)?;
    if markers::timestamp(count, used).is_some() {
        return None;
    }
    // A unit that is 1,000 times too short gives the first weeks of 1970, or the first 86.4 seconds of a day.
    let (possible, usual, tiny) = match converter.class {
        Class::TimeOfDay => (-35 * DAY..35 * DAY, 0..DAY + 1, DAY / 1000),
        _ => (YEAR_1..YEAR_10000, -70 * YEAR..230 * YEAR, YEAR),
    };
    let is_within = |unit, range: &std::ops::Range<i64>| {
        value::micros(raw, unit).is_ok_and(|micros| range.contains(&micros) && micros.abs() > tiny)
    };
    if is_within(used, &possible) {
        return Some(None);
    }
    // With times = "adaptive", a number that is too large is judged when its record is written.
    if converter.times == Some(EpochUnitOption::Adaptive)
        && !value::micros(raw, used).is_ok_and(|micros| (-tiny..=tiny).contains(&micros))
    {
        return None;
    }
    let plausible = UNITS.into_iter().find(|unit| is_within(*unit, &usual));
    Some(plausible.map(|plausible| AlternativeReading::Unit(used, plausible)))
}
