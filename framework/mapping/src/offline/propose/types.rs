//! Chooses the type of a column from a sample, for both `init` and `preview --ddl`.
//!
//! Invariant: a field gets the type that `create` gives it, unless its schemas disagree or a sampled value
//! does not fit. Otherwise the type holds each value whole, except for characters that text cannot hold. A
//! string becomes a number only beside numbers. A number becomes a float only if a schema says so, or if
//! `guessed_numbers` guards its column.

use std::collections::HashSet;

use oncesink_engine::Reason;

use super::sample::SampledField;
use crate::convert::{ColumnConverter, ConversionContext, ValueProducerKind};
use crate::declared::TableFactory;
use crate::decode::arena::RecordArena;
use crate::decode::document::JsonNode;
use crate::decode::schema::{Encoding, LogicalType, Schema};
use crate::dialect::SqlDialect;
use crate::dialect::capability::Class;
use crate::dialect::types::ColumnType;
use crate::value::{self, ColumnReadOptions, ConversionError, EpochUnit};

/// The type that is proposed for a column.
pub(super) struct ProposedType {
    pub(super) of: ColumnType,
    pub(super) is_array: bool,
    /// A comment for the reader of the statement.
    pub(super) remark: Option<String>,
}

impl TableFactory {
    /// Chooses a type for a mapping that already exists. The type must not need an `as` option, which the
    /// mapping lacks. `is_marked` says that the mapping lists the column in `guessed_numbers`.
    pub(crate) fn type_of(
        &self,
        values: &[JsonNode<'_>],
        is_debezium: bool,
        is_marked: bool,
    ) -> (ColumnType, bool) {
        let writer = if is_debezium { ValueProducerKind::Debezium(None) } else { ValueProducerKind::Generic };
        let field = SampledField { path: Vec::new(), values: values.to_vec() };
        let choose = if is_marked { choose_marked } else { choose };
        match choose(self, &field, writer) {
            ProposedType { of: ColumnType::JsonText, .. } => {
                declared(&field, writer).unwrap_or((ColumnType::Json, false))
            }
            ProposedType { of, is_array, .. } => (of, is_array),
        }
    }
}

impl ColumnType {
    /// Returns the type that stores JSON without changing a number.
    pub(super) fn exact_json(dialect: &SqlDialect) -> Self {
        if dialect.types.has_exact_json { Self::Json } else { Self::JsonText }
    }

    /// Returns the types to try, in order, for values that suggest this type.
    fn wider(self, dialect: &SqlDialect) -> &'static [Self] {
        match self {
            Self::Integer => &[Self::Integer, Self::WideDecimal, Self::Text],
            Self::Decimal => &[Self::Decimal, Self::WideDecimal, Self::Text],
            Self::WideDecimal => &[Self::WideDecimal, Self::Text],
            Self::Json | Self::JsonText if !dialect.types.has_exact_json => &[],
            Self::Json | Self::JsonText => &[Self::Json],
            Self::Double => &[Self::Double, Self::Text],
            Self::Boolean => &[Self::Boolean],
            Self::Date => &[Self::Date, Self::Text, Self::Integer],
            Self::Time => &[Self::Time, Self::Integer],
            Self::LocalTimestamp => &[Self::LocalTimestamp, Self::Text, Self::Integer],
            Self::Instant => &[Self::Instant, Self::Text, Self::Integer],
            Self::Bytes => &[Self::Bytes],
            _ => &[Self::Text],
        }
    }
}

/// Returns the type that `create` chooses for the field, if every value has a schema and they all agree.
fn declared(field: &SampledField<'_>, writer: ValueProducerKind<'_, '_>) -> Option<(ColumnType, bool)> {
    let schemas = field.values.iter().filter_map(|node| node.schema);
    let mut types =
        schemas.map(|schema| ColumnType::for_column(schema, !matches!(writer, ValueProducerKind::Generic)));
    let first = types.next()?;
    (types.all(|other| other == first) && field.present().all(|node| node.schema.is_some())).then_some(first)
}

pub(super) fn choose(
    table_factory: &TableFactory,
    field: &SampledField<'_>,
    writer: ValueProducerKind<'_, '_>,
) -> ProposedType {
    let dialect = table_factory.dialect;
    let Some((of, is_array)) = declared(field, writer) else {
        let (of, remark) = widen(table_factory, field, writer);
        return ProposedType { of, is_array: false, remark };
    };
    let name = of.column_name(is_array, dialect);
    if !takes_all(table_factory, &name, field, writer) {
        let remark = Some(format!("{name} cannot hold every sampled value"));
        return ProposedType { of: widen(table_factory, field, writer).0, is_array: false, remark };
    }
    let remark = if field.values.iter().any(counts_nanoseconds) {
        Some("nanoseconds are truncated to microseconds".to_owned())
    } else {
        (of == ColumnType::Instant && dialect.types.has_unzoned_instants).then(|| "UTC".to_owned())
    };
    ProposedType { of, is_array, remark }
}

/// Like [`choose`], for a column that `guessed_numbers` can guard. Fractions that no decimal type holds then
/// become doubles instead of text, if that keeps the digits of every sampled number.
pub(super) fn choose_marked(
    table_factory: &TableFactory,
    field: &SampledField<'_>,
    writer: ValueProducerKind<'_, '_>,
) -> ProposedType {
    let chosen = choose(table_factory, field, writer);
    let suits_double = chosen.of == ColumnType::Text
        && field.numbers().is_some_and(|numbers| {
            numbers.iter().any(|number| by_value(number) == ColumnType::WideDecimal)
                && numbers.iter().all(|number| value::double_keeps_digits(number))
        })
        && takes_all(table_factory, &ColumnType::Double.name(table_factory.dialect), field, writer);

    if suits_double { ProposedType { of: ColumnType::Double, ..chosen } } else { chosen }
}

/// Returns whether a field with nested doubles gets a JSON type that does not keep all their digits.
pub(super) fn may_change_doubles(
    dialect: &SqlDialect,
    of: ColumnType,
    is_array: bool,
    field: &SampledField<'_>,
) -> bool {
    let is_json = of == ColumnType::Json || (is_array && dialect.types.array.is_none());
    let mut schemas = field.values.iter().filter_map(|node| node.schema);
    let mut visited = HashSet::new();
    is_json && !dialect.types.has_exact_json && schemas.any(|schema| has_doubles(schema, &mut visited))
}

/// Each type is visited once, because a schema can refer to the same type many times.
fn has_doubles(schema: &Schema, visited: &mut HashSet<*const Schema>) -> bool {
    if !visited.insert(std::ptr::from_ref(schema)) {
        return false;
    }

    match (&schema.encoding, schema.fields()) {
        (Encoding::Array(inner) | Encoding::Map(_, inner), _) => has_doubles(inner, visited),
        (_, Some(fields)) => fields.iter().any(|(_, inner)| has_doubles(inner, visited)),
        (encoding, None) => {
            matches!(encoding, Encoding::Document) || schema.logical_type == LogicalType::Float64
        }
    }
}

fn counts_nanoseconds(node: &JsonNode<'_>) -> bool {
    use EpochUnit::Nanoseconds;
    node.schema.is_some_and(|schema| {
        matches!(
            schema.encoding,
            Encoding::TimeOfDay(Nanoseconds)
                | Encoding::LocalTimestamp(Nanoseconds)
                | Encoding::Instant(Nanoseconds)
        )
    })
}

/// Returns a type with room to spare that holds every sampled value, and a comment on it.
fn widen(
    table_factory: &TableFactory,
    field: &SampledField<'_>,
    writer: ValueProducerKind<'_, '_>,
) -> (ColumnType, Option<String>) {
    let dialect = table_factory.dialect;
    let declared = field.values.iter().filter_map(|node| by_schema(node, writer));
    let seen = field.numbers().unwrap_or_else(|| {
        field.present().filter(|node| by_schema(node, writer).is_none()).map(|node| node.raw).collect()
    });
    let types = Vec::from_iter(declared.chain(seen.into_iter().map(by_value)));
    let Some(mut wanted) = types.iter().copied().reduce(common_type) else {
        // A JSON column would accept any later value, but would store strings with their quotes.
        return (ColumnType::Text, Some("null in every record that was read".to_owned()));
    };
    let fits = |candidate: &ColumnType| takes_all(table_factory, &candidate.name(dialect), field, writer);

    // For the sake of one number, JSON would put quotes around every string.
    let has_strings = field.present().any(|node| node.raw.starts_with('"'));
    let is_document = |of: &ColumnType| matches!(of, ColumnType::Json | ColumnType::JsonText);
    if is_document(&wanted) && !types.iter().any(is_document) && has_strings && fits(&ColumnType::Text) {
        wanted = ColumnType::Text;
    }

    let chosen = wanted.wider(dialect).iter().copied().find(fits).unwrap_or(ColumnType::JsonText);
    let remark = match chosen {
        ColumnType::JsonText => Some("JSON, stored unchanged".to_owned()),
        _ if chosen != wanted => Some(format!("{} cannot hold every sampled value", wanted.name(dialect))),
        ColumnType::Instant if dialect.types.has_unzoned_instants => Some("UTC".to_owned()),
        _ => None,
    };
    (chosen, remark)
}

/// Returns a type that holds the values of both types. It is JSON for unrelated types.
fn common_type(one: ColumnType, other: ColumnType) -> ColumnType {
    use ColumnType::{Date, Decimal, Double, Instant, Integer, Json, LocalTimestamp, Text, Time};
    match (one.min(other), one.max(other)) {
        _ if one == other => one,
        (Integer, Decimal) => Decimal,
        (_, ColumnType::WideDecimal | Double) => ColumnType::WideDecimal,
        (Date | Time | LocalTimestamp | Instant, Time | LocalTimestamp | Instant | Text) => Text,
        _ => Json,
    }
}

/// Returns the type that `create` would choose for the value's schema, but wider. Returns `None` for times in
/// strings, because only the values show their precision.
fn by_schema(node: &JsonNode<'_>, writer: ValueProducerKind<'_, '_>) -> Option<ColumnType> {
    let schema = node.schema?;
    Some(
        match (
            ColumnType::from_schema(schema, !matches!(writer, ValueProducerKind::Generic)),
            &schema.encoding,
        ) {
            // Time columns store at most microseconds, so the number itself is kept.
            (
                _,
                Encoding::TimeOfDay(EpochUnit::Nanoseconds)
                | Encoding::LocalTimestamp(EpochUnit::Nanoseconds)
                | Encoding::Instant(EpochUnit::Nanoseconds)
                | Encoding::Bits(_),
            ) => ColumnType::Integer,
            (
                ColumnType::Int16
                | ColumnType::Int32
                | ColumnType::Integer
                | ColumnType::Uint32
                | ColumnType::Year
                | ColumnType::CountedSpan,
                _,
            ) => ColumnType::Integer,
            (ColumnType::Float | ColumnType::Double, _) => ColumnType::Double,
            (ColumnType::Uint64 | ColumnType::Seconds | ColumnType::Scaled(_, ..=9), _) => {
                ColumnType::Decimal
            }
            (ColumnType::Scaled(..) | ColumnType::AnyDecimal, _) => ColumnType::WideDecimal,
            (ColumnType::Boolean, _) => ColumnType::Boolean,
            (ColumnType::Text, _) => ColumnType::Text,
            (_, Encoding::Plain) => return None,
            (of, kind) if of > ColumnType::JsonText || matches!(kind, Encoding::Unzoned) => ColumnType::Text,
            (of, _) => of,
        },
    )
}

fn by_value(raw: &str) -> ColumnType {
    match raw.as_bytes().first() {
        Some(b'{' | b'[') => ColumnType::Json,
        Some(b't' | b'f') => ColumnType::Boolean,
        Some(b'"') => time(raw).unwrap_or(ColumnType::Text),
        _ if raw.contains(['.', 'e', 'E']) => ColumnType::WideDecimal,
        _ => ColumnType::Integer,
    }
}

/// Returns the time type of a string, if a column of that type would keep all its digits.
fn time(raw: &str) -> Option<ColumnType> {
    let form = ColumnReadOptions::default();
    let digits = raw
        .split_once(['.', ','])
        .map_or(0, |(_, fraction)| fraction.bytes().take_while(u8::is_ascii_digit).count());
    if digits > 6 {
        None
    } else if raw.len() == "\"2026-11-30\"".len() {
        value::date(raw, &form).ok().map(|_| ColumnType::Date)
    } else if value::instant(raw, 6, &form).is_ok() {
        Some(ColumnType::Instant)
    } else {
        value::wall(raw, 6, &form).ok().map(|_| ColumnType::LocalTimestamp)
    }
}

/// Returns whether a type takes every sampled value. A character that text cannot hold does not count, because
/// the only type that holds it would store all other strings with their quotes.
pub(super) fn takes_all(
    table_factory: &TableFactory,
    type_name: &str,
    field: &SampledField<'_>,
    writer: ValueProducerKind<'_, '_>,
) -> bool {
    tolerated_faults(table_factory, type_name, field, writer).is_some()
}

/// Returns whether a type takes every sampled value, except for some that have the character U+0000.
pub(super) fn rejects_null_characters(
    table_factory: &TableFactory,
    type_name: &str,
    field: &SampledField<'_>,
    writer: ValueProducerKind<'_, '_>,
) -> bool {
    field.present().any(|node| node.raw.contains("\\u0000"))
        && tolerated_faults(table_factory, type_name, field, writer)
            .is_some_and(|reasons| reasons.contains(&Reason::NullCharacter))
}

/// Returns why a type rejects the characters of some sampled values, or `None` if a value has another fault.
fn tolerated_faults(
    table_factory: &TableFactory,
    type_name: &str,
    field: &SampledField<'_>,
    writer: ValueProducerKind<'_, '_>,
) -> Option<Vec<Reason>> {
    let table = table_factory.table_with_column(type_name);
    let converter = ColumnConverter::new(&*table, 0, ColumnReadOptions::default(), None);
    let arena = RecordArena::default();
    let context = match writer {
        ValueProducerKind::Generic => ConversionContext::generic(&arena),
        ValueProducerKind::Debezium(_) => {
            ConversionContext { source: ValueProducerKind::Debezium(None), arena: &arena }
        }
    };

    // An unpaired surrogate is invalid JSON.
    let is_tolerated = |fault: &ConversionError| {
        converter.class == Class::Text && matches!(fault.reason, Reason::NullCharacter | Reason::InvalidJson)
    };
    let mut reasons = Vec::new();
    for node in field.present() {
        let value = Some(converter.convert(&(*node).into(), context)).filter(|value| !value.is_null())?;
        if let Err(fault) = converter.encode(&*table, 0, &value, &arena, &mut Vec::new()) {
            reasons.push(is_tolerated(&fault).then_some(fault.reason)?);
        }
    }
    Some(reasons)
}
