//! A column declaration and a valid value for each type in the capability table.

use oncesink::plan::capability::{Class, Target};
use oncesink_test_support::postgres::extension;

/// A column of some type, and a JSON value for it.
pub(super) struct Sample {
    /// The statements to run before the table is created.
    pub(super) before: String,
    /// The column's type with its required modifiers.
    pub(super) column: String,
    /// The options that follow the list of columns.
    pub(super) table_options: &'static str,
    pub(super) value: &'static str,
    /// The `as` that such a value needs.
    pub(super) reading: Option<&'static str>,
}

impl Sample {
    /// Returns the sample for a type, by its name in the capability table.
    pub(super) fn of(target: Target, class: Class, name: &str) -> Self {
        let citext = extension("citext");
        let (before, column) = match (target, name) {
            (_, "an enum") => ("CREATE TYPE label AS ENUM ('a', 'b')", "label"),
            (_, "a domain") => ("CREATE DOMAIN small AS integer CHECK (VALUE < 100)", "small"),
            (_, "an array") => ("", "integer[]"),
            (_, "citext") => (citext.as_str(), "public.citext"),
            (_, "no type") => ("", ""),
            (Target::Mysql, "enum") => ("", "enum('a','b')"),
            (Target::Mysql, "set") => ("", "set('a','b')"),
            (Target::Mysql, "varchar") => ("", "varchar(40)"),
            (Target::Mysql, "varbinary") => ("", "varbinary(8)"),
            (Target::Mysql, "decimal") => ("", "decimal(10,2)"),
            (Target::Mysql, "timestamp") => ("", "timestamp(6) NULL"),
            (_, name) => ("", name),
        };
        let strict = target == Target::Sqlite && name == "ANY" && class == Class::Untyped;
        Self {
            before: before.to_owned(),
            column: column.to_owned(),
            table_options: if strict { "STRICT" } else { "" },
            value: value(class, name),
            reading: (class == Class::Bytes).then_some("hex"),
        }
    }
}

fn value(class: Class, name: &str) -> &'static str {
    match (class, name) {
        (_, "char" | "\"char\"") => "\"x\"",
        (_, "cidr") => "\"192.0.2.0/24\"",
        (_, "macaddr") => "\"08:00:2b:01:02:03\"",
        (_, "macaddr8") => "\"08:00:2b:01:02:03:04:05\"",
        (_, "tsrange" | "tstzrange" | "daterange") => "\"[2026-11-30,)\"",
        (_, "line" | "lseg" | "box" | "path" | "polygon") => "\"((0,0),(1,2))\"",
        (_, "circle") => "\"<(1,2),3>\"",
        (_, "inet6") => "\"2001:db8::1\"",
        (Class::Integer | Class::Unsigned | Class::Domain, _) => "7",
        (Class::Decimal | Class::Float, _) => "1.5",
        (Class::Boolean, _) => "true",
        (
            Class::Text | Class::FoldedText | Class::Untyped | Class::Xml | Class::Search | Class::Misread,
            _,
        ) => "\"one\"",
        (Class::Enum | Class::Set, _) => "\"b\"",
        (Class::Uuid, _) => "\"9f1c7c5e-0000-4000-8000-000000000001\"",
        (Class::Bytes, _) => "\"ff\"",
        (Class::Bits, _) => "\"1\"",
        (Class::Json, _) => "{\"a\":[1]}",
        (Class::Date, _) => "\"2026-11-30\"",
        (Class::TimeOfDay, _) => "\"23:59:58\"",
        (Class::TimeWithOffset, _) => "\"23:59:58+01:00\"",
        (Class::WallTime, _) => "\"2026-11-30T23:59:58\"",
        (Class::Instant, _) => "\"2026-11-30T23:59:58Z\"",
        (Class::Year, _) => "2026",
        (Class::Interval, _) => "\"P1D\"",
        (Class::Network, _) => "\"192.0.2.1\"",
        (Class::Array, _) => "[1,2]",
        (Class::Money, _) => "1",
        (Class::Range, _) => "\"[1,2)\"",
        (Class::Geometry, _) => "\"(1,2)\"",
    }
}
