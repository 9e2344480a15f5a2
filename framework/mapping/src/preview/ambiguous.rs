//! Finds the columns whose values in a sample are probably misread, or are not stored as a JDBC sink did.
//!
//! A single value often has two valid readings: `"AAAA"` is both base64 and hexadecimal, and a number can be
//! milliseconds or microseconds. Several values of one column usually show which reading is right.
//!
//! Invariant: this only warns, and never changes how a value is read.

use std::collections::{BTreeMap, BTreeSet};

use oncesink_engine::{Diagnostic, Shown};

use crate::convert::options::EpochUnitOption;
use crate::convert::{ColumnConverter, ConversionContext, ValueProducerKind, is_hex};
use crate::decode::arena::RecordArena;
use crate::decode::debezium::{SourceDatabase, is_unavailable};
use crate::decode::document::JsonNode;
use crate::decode::json;
use crate::decode::key::RecordKey;
use crate::decode::markers::{self, UNITS, YEAR, YEAR_1, YEAR_10000};
use crate::decode::object::ObjectReader;
use crate::decode::schema::{Encoding, LogicalType};
use crate::dialect::capability::Class;
use crate::map::mapping::Mapping;
use crate::map::row_fields::RowFields;
use crate::map::source::ColumnSource;
use crate::route::step::{RowAction, RowStep};
use crate::value::{self, DAY, EpochUnit, ValueInterpretation, Zone};

/// Another way to read a value.
#[derive(Clone, Copy, PartialEq)]
enum AlternativeReading {
    Hex,
    /// The unit in use, and the one that gives a plausible time.
    Unit(EpochUnit, EpochUnit),
    Unsigned,
}

/// Collects the evidence about the columns of one table mapping.
#[derive(Default)]
pub(crate) struct MisreadDetector {
    /// For each column, the suspicion against each of its sampled values.
    suspicions: BTreeMap<usize, Vec<Option<AlternativeReading>>>,
    /// The columns in which `convert_like` differs from the JDBC sink, each with the difference.
    differences: BTreeSet<(usize, &'static str)>,
}

/// Returns the columns of a table mapping whose sampled values can cause a warning.
pub(crate) fn columns(mapping: &Mapping) -> impl Iterator<Item = (usize, &ColumnConverter)> {
    mapping.converters.iter().enumerate().filter(|(_, converter)| {
        converter.jdbc.is_some() || converter.has_second_reading(mapping.section.is_debezium)
    })
}

/// Warns if the mapping reads times without an offset in a zone that `import` has assumed, while other clients
/// of the server use another one. A sink that continues their table would shift the new rows against the old.
pub(crate) fn zone_warning(mapping: &Mapping) -> Option<Diagnostic> {
    let server = mapping.table.server_zone()?;
    let is_mistaken = |zone: &Zone| match zone.fixed_offset() {
        Some(0) => server != "UTC",
        _ => mapping.section.connector_zone.as_ref() == Some(zone) && Zone::find(server).as_ref() != Ok(zone),
    };
    let is_affected = |column: &usize| {
        let converter = &mapping.converters[*column];
        converter.class == Class::Instant
            && mapping.sources[*column].is_some()
            && converter.form.zone.as_ref().is_some_and(is_mistaken)
    };
    let column = (0..mapping.converters.len()).find(is_affected)?;

    let fix = match Zone::find(server) {
        Ok(_) => format!("set zone = {server:?}"),
        Err(_) => "set zone to the IANA name of the server's zone".to_owned(),
    };
    let finding = format!(
        "times without an offset are read in another zone, but the server's default time zone is {server}. \
         Kafka Connect writes them in the server's zone, so new rows would be shifted against its rows"
    );
    let warning = mapping.column_warning("takeover_time_zone", column, &finding);
    Some(warning.with_advice(format!("To continue as it did, {fix}")).with_shown(Shown::AtTakeover))
}

impl MisreadDetector {
    /// Adds the values of one row.
    pub(crate) fn note<'b>(&mut self, step: &RowStep<'_, 'b>, arena: &'b RecordArena) {
        if step.action != RowAction::Write || columns(step.mapping).next().is_none() {
            return;
        }

        let (mapping, slots) = (step.mapping, slots(step, arena).unwrap_or_default());
        let is_debezium = mapping.section.is_debezium;
        let writer = if is_debezium {
            ValueProducerKind::Debezium(step.input.value)
        } else {
            ValueProducerKind::Generic
        };

        for (column, converter) in columns(mapping) {
            let mut sources = mapping.sources[column].iter().flat_map(ColumnSource::each);
            let Some(node) = sources.find_map(|source| find(step, &slots, column, source)) else { continue };
            if is_unavailable(node.raw) {
                continue;
            }

            let is_array = converter.detail.element.is_some();
            let values = if is_array { node.elements().unwrap_or_default() } else { vec![node] };
            for node in values {
                let difference =
                    converter.jdbc_difference(node.into(), ConversionContext { source: writer, arena });
                self.differences.extend(difference.map(|text| (column, text)));
                if converter.has_second_reading(is_debezium) {
                    self.suspicions
                        .entry(column)
                        .or_default()
                        .extend(check_reading(converter, &node, writer));
                }
            }
        }
    }

    /// Returns a warning for each column that is probably misread.
    pub(crate) fn warnings(&self, mapping: &Mapping) -> Vec<Diagnostic> {
        let difference = |(column, text): &(usize, &str)| {
            let finding = format!("new rows can differ from those of Kafka Connect: {text}");
            mapping.column_warning("differs_from_connect", *column, &finding)
        };
        let differences = self.differences.iter().map(difference);
        let misread =
            self.suspicions.iter().filter_map(|(column, values)| misread_warning(mapping, *column, values));
        misread.chain(differences).collect()
    }
}

/// Returns a warning if enough of a column's values suggest another reading.
fn misread_warning(
    mapping: &Mapping,
    column: usize,
    values: &[Option<AlternativeReading>],
) -> Option<Diagnostic> {
    let count = |one: AlternativeReading| values.iter().filter(|other| **other == Some(one)).count();
    let mut kinds = Vec::new();
    for kind in values.iter().flatten() {
        if !kinds.contains(kind) {
            kinds.push(*kind);
        }
    }
    let suspicion = kinds.into_iter().max_by_key(|one| count(*one))?;
    // An explicit unit in a change event confirms times near 1970, but none after the year 9999.
    let can_be_confirmed = match suspicion {
        AlternativeReading::Unit(used, plausible) => {
            let rank = |unit| UNITS.iter().position(|other| *other == unit);
            mapping.section.is_debezium && rank(plausible) < rank(used)
        }
        _ => true,
    };

    let (finding, word, otherwise) = match suspicion {
        AlternativeReading::Hex if count(suspicion) == values.len() => (
            "all sampled values consist of hexadecimal digits, but they are read as base64. If the \
             source has binary.handling.mode=hex"
                .to_owned(),
            "hex",
            "base64",
        ),
        AlternativeReading::Unit(used, plausible) if count(suspicion) * 2 >= values.len() => {
            let [used, plausible] = [used, plausible].map(|unit| ValueInterpretation::Epoch(unit).name());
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

    let name = &mapping.table.columns()[column].name;
    let is_bare = name.chars().all(|char| char.is_ascii_alphanumeric() || matches!(char, '_' | '-'));
    let option = format!("columns.{}", if is_bare { name.clone() } else { json::string(name) });
    let fix = match mapping.section.columns.contains_key(name) {
        _ if mapping.is_selection() || mapping.converters[column].conversion.is_some() => {
            format!("set times = {word:?}")
        }
        true => format!("set as = {word:?} in {option}"),
        false => format!("add the line {option} = {{ as = {word:?} }}"),
    };

    let mut warning = misread_column(mapping, column, &format!("{finding}, {fix}"));
    warning.advice = can_be_confirmed.then(|| format!("Otherwise, as = {otherwise:?} ends this warning"));
    Some(warning)
}

/// Creates the warning that a column's values are probably misread. A running sink logs one for each column.
pub(super) fn misread_column(mapping: &Mapping, column: usize, finding: &str) -> Diagnostic {
    mapping.column_warning("misread_column", column, finding).about(mapping.describe_column(column))
}

/// Returns the field in each slot of the mapping, or `None` if the row cannot be read.
pub(super) fn slots<'b>(step: &RowStep<'_, 'b>, arena: &'b RecordArena) -> Option<Vec<Option<JsonNode<'b>>>> {
    let (row, mut fields) = (step.row()?, RowFields::new(step.mapping));
    fields.fill(&ObjectReader::new().read(row).ok()?, step.mapping, arena).ok()?;
    if let Some(flatten) = &step.mapping.flatten {
        flatten.spread(row.schema, &mut fields, arena, &|_| false).ok()?;
    }
    let nodes = fields
        .values
        .iter()
        .map(|field| field.map(|field| JsonNode { raw: arena.json(field.value), schema: field.schema }));
    Some(nodes.collect())
}

/// Returns the value of a column. The metadata of a change event is left out.
pub(super) fn find<'b>(
    step: &RowStep<'_, 'b>,
    slots: &[Option<JsonNode<'b>>],
    column: usize,
    source: &ColumnSource,
) -> Option<JsonNode<'b>> {
    let key = step.input.key.as_ref().ok();
    match source {
        ColumnSource::Field(slot) => *slots.get(*slot)?,
        ColumnSource::Below(slot, path) => slots.get(*slot)?.as_ref()?.below(path),
        ColumnSource::Value(path) if matches!(path.first()?.as_str(), "before" | "after") => {
            step.input.value?.json_at(path).ok()?
        }
        ColumnSource::Value(path) if !step.mapping.section.is_debezium => {
            step.input.value?.json_at(path).ok()?
        }
        ColumnSource::Header(name) if !step.mapping.section.is_debezium => {
            let raw = str::from_utf8(step.input.record.headers().find(name)??).ok()?;
            raw.parse::<i64>().is_ok().then_some(JsonNode { raw, schema: None })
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

    // Advice for another unit in `as` would break the records that declare none.
    let conflict = converter.unit_conflict(schema);
    if conflict.is_some_and(|conflict| conflict.follows_schema || conflict.compare_plausibility(raw).is_gt())
    {
        return None;
    }

    // A time can have a fraction, or be written as a string.
    let whole = if converter.is_moment() { raw.trim_matches('"').split('.').next()? } else { raw };
    let count = whole.parse::<i64>().ok().filter(|count| *count != 0)?;
    if converter.class == Class::Decimal {
        let is_overflow = count < 0
            && schema.is_none_or(|schema| schema.logical_type == LogicalType::Int64)
            && writer.database() == Some(SourceDatabase::Mysql);
        return is_overflow.then_some(Some(AlternativeReading::Unsigned));
    }

    let (explicit, is_debezium) = (converter.form.unit(), matches!(writer, ValueProducerKind::Debezium(_)));
    let used = match explicit {
        Some(EpochUnit::Days)
            if (YEAR_1 / DAY..YEAR_10000 / DAY).contains(&count) || markers::day(count).is_some() =>
        {
            return Some(None);
        }
        Some(unit) => unit,
        None if schema.is_some_and(|schema| !matches!(schema.encoding, Encoding::Plain)) => return None,
        None => converter.unit(raw, writer).ok()?.filter(|unit| *unit != EpochUnit::Days)?,
    };
    if markers::timestamp(count, used).is_some() {
        return None;
    }

    // A unit that is 1,000 times too short gives the first weeks of 1970, or the first 86.4 seconds of a day.
    let (possible, usual, tiny) = match converter.class {
        Class::TimeOfDay => (-35 * DAY..35 * DAY, 0..DAY + 1, DAY / 1000),
        _ if is_debezium && explicit.is_none() => (YEAR_1..YEAR_10000, -70 * YEAR..230 * YEAR, YEAR),
        // A unit that the user has chosen is doubted only if another one gives the years 1990 to 2100.
        _ => (YEAR_1..YEAR_10000, 20 * YEAR..130 * YEAR, if is_debezium { -1 } else { YEAR }),
    };
    let is_within = |unit, range: &std::ops::Range<i64>| {
        value::micros(raw, unit).is_ok_and(|micros| range.contains(&micros) && micros.abs() > tiny)
    };
    if is_within(used, &possible) {
        return Some(None);
    }

    // With times = "adaptive", a number that is too large is judged when its record is written.
    if converter.times == Some(EpochUnitOption::Adaptive)
        && explicit.is_none()
        && !value::micros(raw, used).is_ok_and(|micros| (-tiny..=tiny).contains(&micros))
    {
        return None;
    }
    // Debezium itself never counts seconds.
    let seconds = (!is_debezium || explicit.is_some()).then_some(EpochUnit::Seconds);
    let plausible = UNITS.into_iter().chain(seconds).find(|unit| is_within(*unit, &usual));
    Some(plausible.map(|plausible| AlternativeReading::Unit(used, plausible)))
}
