//! The type of a column, from the values that were seen.
//!
//! Invariant: it keeps each of them whole. No float stands for a number that no schema calls one, and no string becomes a number.

use super::sample::Field;
use crate::format::document::Node;
use crate::format::schema::Kind;
use crate::plan::capability::Target;
use crate::plan::cell::RowCell;
use crate::plan::convert::{Converter, Writer};
use crate::plan::dry::Declarer;
use crate::plan::make::types::Type;
use crate::plan::{Cell, Table};
use crate::value::{self, Form, Unit};

impl<T: Table> Declarer<T> {
    /// For a section that is written already, and has no `as` for it.
    pub(in crate::plan) fn type_of(&self, values: &[Node<'_>], is_debezium: bool) -> Type {
        let writer = if is_debezium { Writer::Debezium(None) } else { Writer::Anybody };
        match choose(self, &Field { path: Vec::new(), values: values.to_vec() }, writer).0 {
            Type::JsonText => Type::Json,
            of => of,
        }
    }
}

impl Type {
    /// The types that are tried for such values, in their order.
    fn wider(self, target: Target) -> &'static [Self] {
        match self {
            Self::Integer => &[Self::Integer, Self::Decimal, Self::WideDecimal, Self::Text],
            Self::Decimal => &[Self::Decimal, Self::WideDecimal, Self::Text],
            Self::WideDecimal => &[Self::WideDecimal, Self::Text],
            // MySQL's json may change the last digit of a number.
            Self::Json | Self::JsonText if target == Target::Mysql => &[],
            Self::Json | Self::JsonText => &[Self::Json],
            Self::Double => &[Self::Double, Self::Text],
            Self::Boolean => &[Self::Boolean],
            Self::Date => &[Self::Date, Self::Text, Self::Integer],
            Self::Time => &[Self::Time, Self::Integer],
            Self::Wall => &[Self::Wall, Self::Text, Self::Integer],
            Self::Instant => &[Self::Instant, Self::Text, Self::Integer],
            Self::Bytes => &[Self::Bytes],
            _ => &[Self::Text],
        }
    }
}

/// The type, and what whoever reads the table should know of it.
pub(super) fn choose<T: Table>(
    declarer: &Declarer<T>,
    field: &Field<'_>,
    writer: Writer<'_, '_>,
) -> (Type, Option<String>) {
    let target = declarer.target;
    let told = field.values.iter().filter_map(|node| by_schema(node, writer));
    let seen =
        field.present().filter(|node| by_schema(node, writer).is_none()).map(|node| by_value(node.raw));
    let Some(wanted) = told.chain(seen).reduce(both) else {
        return (Type::Text, Some("null in every record that was read".to_owned()));
    };
    let fits = |candidate: &Type| takes_all(declarer, *candidate, field, writer);
    let chosen = wanted.wider(target).iter().copied().find(fits).unwrap_or(Type::JsonText);
    let remark = match chosen {
        Type::JsonText => Some("JSON, stored unchanged".to_owned()),
        _ if chosen != wanted => Some(format!("{} cannot hold every sampled value", wanted.name(target))),
        Type::Instant if target == Target::Mysql => Some("UTC".to_owned()),
        _ => None,
    };
    (chosen, remark)
}

/// The type for the values of two types. Text would not tell 1 from "1".
fn both(one: Type, other: Type) -> Type {
    use Type::{Date, Decimal, Double, Instant, Integer, Json, Text, Time, Wall};
    match (one.min(other), one.max(other)) {
        _ if one == other => one,
        (Integer, Decimal) => Decimal,
        (_, Type::WideDecimal | Double) => Type::WideDecimal,
        (Date | Time | Wall | Instant, Time | Wall | Instant | Text) => Text,
        _ => Json,
    }
}

/// As `create` would, but with room to spare; none for times in strings, whose digits only the values show.
fn by_schema(node: &Node<'_>, writer: Writer<'_, '_>) -> Option<Type> {
    let schema = node.schema.as_ref()?;
    Some(match (Type::of(schema, !matches!(writer, Writer::Anybody)), &schema.kind) {
        // Columns of times end at microseconds: the count is kept.
        (
            _,
            Kind::TimeOfDay(Unit::Nanoseconds)
            | Kind::Wall(Unit::Nanoseconds)
            | Kind::Instant(Unit::Nanoseconds)
            | Kind::Bits(_),
        ) => Type::Integer,
        (Type::Int16 | Type::Int32 | Type::Integer | Type::Uint32 | Type::Year | Type::CountedSpan, _) => {
            Type::Integer
        }
        (Type::Float | Type::Double, _) => Type::Double,
        (Type::Uint64 | Type::Seconds | Type::Scaled(_, ..=9), _) => Type::Decimal,
        (Type::Scaled(..) | Type::AnyDecimal, _) => Type::WideDecimal,
        (Type::Boolean, _) => Type::Boolean,
        (Type::Text, _) => Type::Text,
        (_, Kind::Plain) => return None,
        (of, kind) if of > Type::JsonText || matches!(kind, Kind::Unzoned) => Type::Text,
        (of, _) => of,
    })
}

fn by_value(raw: &str) -> Type {
    match raw.as_bytes().first() {
        Some(b'{' | b'[') => Type::Json,
        Some(b't' | b'f') => Type::Boolean,
        Some(b'"') => time(raw).unwrap_or(Type::Text),
        _ if raw.contains(['.', 'e', 'E']) => Type::Decimal,
        _ => Type::Integer,
    }
}

/// The kind of time in a string, where a column would keep all its digits.
fn time(raw: &str) -> Option<Type> {
    let form = Form::default();
    let digits = raw
        .split_once(['.', ','])
        .map_or(0, |(_, fraction)| fraction.bytes().take_while(u8::is_ascii_digit).count());
    if digits > 6 {
        None
    } else if raw.len() == "\"2026-11-30\"".len() {
        value::date(raw, &form).ok().map(|_| Type::Date)
    } else if value::instant(raw, 6, &form).is_ok() {
        Some(Type::Instant)
    } else {
        value::wall(raw, 6, &form).ok().map(|_| Type::Wall)
    }
}

fn takes_all<T: Table>(
    declarer: &Declarer<T>,
    candidate: Type,
    field: &Field<'_>,
    writer: Writer<'_, '_>,
) -> bool {
    let table = declarer.of_one_column(&candidate.name(declarer.target));
    let converter = Converter::new(&table, 0, Form::default(), None);
    field.present().all(|node| match converter.cell(node, writer) {
        RowCell::NonFinite(value) => table.non_finite(0, value).is_some(),
        cell => cell
            .text(&converter.form)
            .is_some_and(|(raw, form)| table.encode(0, Cell::Json(raw), form, &mut Vec::new()).is_ok()),
    })
}
