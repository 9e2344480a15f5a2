//! The type of a column, from the values that were seen.
//!
//! Invariant: it keeps each of them whole. No float stands for a number that no schema calls one, and no string becomes a number.

use super::sample::Field;
use crate::format::document::Node;
use crate::format::schema::{Kind, Type as Of};
use crate::plan::capability::Target;
use crate::plan::cell::RowCell;
use crate::plan::convert::{Converter, Writer};
use crate::plan::dry::{Declared, DeclaredColumn, Declarer, ddl};
use crate::plan::{Cell, Table};
use crate::value::{self, Form, Unit};

/// A type, in any database.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Type {
    Integer,
    Decimal,
    WideDecimal,
    Double,
    Boolean,
    Date,
    Time,
    Wall,
    Instant,
    Bytes,
    Text,
    Json,
    /// Text that holds JSON as it came: it takes every value.
    JsonText,
}

impl Type {
    pub(super) fn name(self, target: Target) -> &'static str {
        let [postgres, mysql, sqlite] = match self {
            Self::Integer => ["bigint", "bigint", "BIGINT"],
            Self::Decimal => ["numeric", "decimal(38,9)", "NUMERIC"],
            Self::WideDecimal => ["numeric", "decimal(65,30)", "NUMERIC"],
            Self::Double => ["double precision", "double", "REAL"],
            Self::Boolean => ["boolean", "boolean", "BOOLEAN"],
            Self::Date => ["date", "date", "DATE"],
            Self::Time => ["time", "time(6)", "TIME"],
            Self::Wall => ["timestamp", "datetime(6)", "TIMESTAMP"],
            // MySQL's timestamp ends in 2038.
            Self::Instant => ["timestamptz", "datetime(6)", "TIMESTAMPTZ"],
            Self::Bytes => ["bytea", "longblob", "BLOB"],
            Self::Text | Self::JsonText => ["text", "longtext", "TEXT"],
            Self::Json => ["jsonb", "json", "JSON"],
        };
        match target {
            Target::Postgres => postgres,
            Target::Mysql => mysql,
            Target::Sqlite => sqlite,
        }
    }

    /// In a primary key of so many columns. MySQL's indexes end at 3,072 bytes, and its usual collations take `a`, `A` and `a ` for one key; the one that
    /// does not has another name on MariaDB, and each server reads its own comment.
    pub(super) fn name_in_key(self, target: Target, columns: usize) -> String {
        let length = 760 / columns;
        match (self, target) {
            (Self::Text, Target::Mysql) => format!(
                "varchar({length}) /*!80017 COLLATE utf8mb4_0900_bin */ /*M! COLLATE utf8mb4_nopad_bin */"
            ),
            (Self::Bytes, Target::Mysql) => format!("varbinary({length})"),
            _ => self.name(target).to_owned(),
        }
    }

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
            Self::Text => &[Self::Text],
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
        Type::JsonText => Some("JSON, as it comes".to_owned()),
        _ if chosen != wanted => Some(format!("{} does not hold every value", wanted.name(target))),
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

fn by_schema(node: &Node<'_>, writer: Writer<'_, '_>) -> Option<Type> {
    let schema = node.schema.as_ref()?;
    Some(match schema.kind {
        Kind::Plain | Kind::Float32 => match schema.of {
            Of::Boolean => Type::Boolean,
            Of::Int16 | Of::Int32 | Of::Int64 | Of::Uint32 | Of::Year => Type::Integer,
            Of::Float32 | Of::Float64 => Type::Double,
            _ => return None,
        },
        Kind::Bytes => Type::Bytes,
        Kind::Decimal(..=9) => Type::Decimal,
        Kind::Decimal(_) | Kind::VariableDecimal => Type::WideDecimal,
        // Columns of times end at microseconds: the count is kept.
        Kind::TimeOfDay(Unit::Nanoseconds)
        | Kind::Wall(Unit::Nanoseconds)
        | Kind::Duration(_)
        | Kind::Bits(_) => Type::Integer,
        Kind::Day => Type::Date,
        Kind::TimeOfDay(_) => Type::Time,
        Kind::Instant(_) if matches!(writer, Writer::Anybody) => Type::Instant,
        Kind::Wall(_) | Kind::Instant(_) => Type::Wall,
        Kind::Unzoned => Type::Text,
        Kind::Json | Kind::Document | Kind::Struct(_) | Kind::Array(_) | Kind::Map(..) => Type::Json,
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
    let column = DeclaredColumn {
        of: ddl::type_of(candidate.name(declarer.target), declarer.target),
        ..DeclaredColumn::default()
    };
    let table = (declarer.table)(&Declared { columns: vec![column], ..Declared::default() });
    let converter = Converter::new(&table, 0, Form::default(), None);
    field.present().all(|node| match converter.cell(node, writer) {
        RowCell::NonFinite(value) => table.non_finite(0, value).is_some(),
        cell => cell
            .text(&converter.form)
            .is_some_and(|(raw, form)| table.encode(0, Cell::Json(raw), form, &mut Vec::new()).is_ok()),
    })
}
