//! The declared column types that the sink can write. They are stricter than SQLite, which would accept any
//! value.
//!
//! Invariant: a declared type is supported only if its affinity stores the values from [`crate::value`]
//! unchanged. For example, `STRING` has numeric affinity and would turn '007' into 7. So does `ANY` outside a
//! STRICT table.

use oncesink_sql::plan::AcceptedValueKind;
use oncesink_sql::plan::capability::Class;

/// The type of a SQLite column, as derived from its declaration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ColumnType {
    /// A signed integer with this many bits.
    Integer(u8),
    /// A 64-bit float.
    Real,
    /// An exact number, with the bounds of `DECIMAL(precision, scale)` if the column has them.
    Numeric(Option<DecimalBounds>),
    /// Text of at most this many characters.
    Text(Option<u32>),
    /// At most this many bytes.
    Blob(Option<u32>),
    /// A boolean, stored as 0 or 1.
    Boolean,
    /// A date, such as `2026-11-30`.
    Date,
    /// A time of day, such as `23:59:59.123456`, with this many fractional digits.
    Time(u8),
    /// A date and time without a time zone, with this many fractional digits.
    Timestamp(u8),
    /// A point in time in UTC, with this many fractional digits.
    TimestampTz(u8),
    /// A UUID, stored as lower-case text with hyphens.
    Uuid,
    /// A JSON document as text.
    Json,
    /// Any scalar value, stored in the storage class of its JSON type.
    Any,
    /// A parameter of SQL that has a division. It is like `Any`, except that `10.00` is not an integer.
    Operand,
}

/// The arguments of `DECIMAL(precision, scale)`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DecimalBounds {
    /// The total number of decimal digits.
    pub(crate) precision: u32,
    /// The number of digits after the decimal point.
    pub(crate) scale: u32,
}

/// The default number of fractional digits for time types, which is also the maximum.
const DIGITS: u8 = 6;

/// The supported declared types, by their upper-case names without arguments.
pub(crate) const NAMES: [(&str, ColumnType); 42] = [
    ("INTEGER", ColumnType::Integer(64)),
    ("INT", ColumnType::Integer(64)),
    ("BIGINT", ColumnType::Integer(64)),
    ("INT8", ColumnType::Integer(64)),
    ("INT4", ColumnType::Integer(32)),
    ("MEDIUMINT", ColumnType::Integer(24)),
    ("SMALLINT", ColumnType::Integer(16)),
    ("INT2", ColumnType::Integer(16)),
    ("TINYINT", ColumnType::Integer(8)),
    ("REAL", ColumnType::Real),
    ("DOUBLE", ColumnType::Real),
    ("DOUBLE PRECISION", ColumnType::Real),
    ("FLOAT", ColumnType::Real),
    ("NUMERIC", ColumnType::Numeric(None)),
    ("DECIMAL", ColumnType::Numeric(None)),
    ("TEXT", ColumnType::Text(None)),
    ("CLOB", ColumnType::Text(None)),
    ("CHAR", ColumnType::Text(None)),
    ("CHARACTER", ColumnType::Text(None)),
    ("NCHAR", ColumnType::Text(None)),
    ("NATIVE CHARACTER", ColumnType::Text(None)),
    ("VARCHAR", ColumnType::Text(None)),
    ("CHARACTER VARYING", ColumnType::Text(None)),
    ("VARYING CHARACTER", ColumnType::Text(None)),
    ("NVARCHAR", ColumnType::Text(None)),
    ("BLOB", ColumnType::Blob(None)),
    ("BINARY", ColumnType::Blob(None)),
    ("VARBINARY", ColumnType::Blob(None)),
    ("BOOLEAN", ColumnType::Boolean),
    ("BOOL", ColumnType::Boolean),
    ("DATE", ColumnType::Date),
    ("TIME", ColumnType::Time(DIGITS)),
    ("DATETIME", ColumnType::Timestamp(DIGITS)),
    ("TIMESTAMP", ColumnType::Timestamp(DIGITS)),
    ("TIMESTAMP WITHOUT TIME ZONE", ColumnType::Timestamp(DIGITS)),
    ("TIMESTAMPTZ", ColumnType::TimestampTz(DIGITS)),
    ("TIMESTAMP WITH TIME ZONE", ColumnType::TimestampTz(DIGITS)),
    ("UUID", ColumnType::Uuid),
    ("JSON", ColumnType::Json),
    ("JSONB", ColumnType::Json),
    ("ANY", ColumnType::Any),
    ("", ColumnType::Any),
];

impl ColumnType {
    /// Parses a declared type from the catalog. Returns `None` if the sink does not support it.
    pub(crate) fn from_declared(declared: &str, strict: bool) -> Option<Self> {
        let (name, arguments) = parts(declared)?;
        let kind = NAMES.iter().find(|(known, _)| *known == name).map(|(_, kind)| *kind)?;
        if name == "ANY" && !strict {
            return None;
        }
        kind.with(&arguments)
    }

    /// Applies the arguments in parentheses after the type's name.
    fn with(self, arguments: &[u32]) -> Option<Self> {
        let digits = |number: u32| u8::try_from(number).ok().filter(|digits| *digits <= DIGITS);
        Some(match (self, arguments) {
            (kind, []) => kind,
            // The argument is a display width or a float precision, which has no effect in SQLite.
            (Self::Integer(_) | Self::Real, [_]) => self,
            (_, [0, ..]) if !self.is_time() => return None,
            (Self::Numeric(_), [precision]) => {
                Self::Numeric(Some(DecimalBounds { precision: *precision, scale: 0 }))
            }
            (Self::Numeric(_), [precision, scale]) if scale <= precision => {
                Self::Numeric(Some(DecimalBounds { precision: *precision, scale: *scale }))
            }
            (Self::Text(_), [limit]) => Self::Text(Some(*limit)),
            (Self::Blob(_), [limit]) => Self::Blob(Some(*limit)),
            (Self::Time(_), [number]) => Self::Time(digits(*number)?),
            (Self::Timestamp(_), [number]) => Self::Timestamp(digits(*number)?),
            (Self::TimestampTz(_), [number]) => Self::TimestampTz(digits(*number)?),
            _ => return None,
        })
    }

    const fn is_time(self) -> bool {
        matches!(self.takes(), AcceptedValueKind::Time)
    }

    /// Returns the category of values that the column accepts, which decides the options that apply to it.
    pub(crate) const fn takes(self) -> AcceptedValueKind {
        match self {
            Self::Date | Self::Time(_) | Self::Timestamp(_) | Self::TimestampTz(_) => AcceptedValueKind::Time,
            Self::Text(_) | Self::Any | Self::Operand => AcceptedValueKind::Text,
            Self::Blob(_) => AcceptedValueKind::Bytes,
            Self::Json => AcceptedValueKind::Json,
            Self::Integer(_) | Self::Real | Self::Numeric(_) | Self::Boolean | Self::Uuid => {
                AcceptedValueKind::Plain
            }
        }
    }

    /// Returns the database-independent class of the type.
    pub(crate) const fn class(self) -> Class {
        match self {
            Self::Integer(_) => Class::Integer,
            Self::Real => Class::Float,
            Self::Numeric(_) => Class::Decimal,
            Self::Text(_) => Class::Text,
            Self::Blob(_) => Class::Bytes,
            Self::Boolean => Class::Boolean,
            Self::Date => Class::Date,
            Self::Time(_) => Class::TimeOfDay,
            Self::Timestamp(_) => Class::WallTime,
            Self::TimestampTz(_) => Class::Instant,
            Self::Uuid => Class::Uuid,
            Self::Json => Class::Json,
            Self::Any | Self::Operand => Class::Untyped,
        }
    }
}

/// Splits a type such as `VARCHAR(10)` into its name and arguments. Returns `None` if an argument is not an
/// integer.
fn parts(declared: &str) -> Option<(String, Vec<u32>)> {
    let (name, inside) = match declared.trim().strip_suffix(')').and_then(|open| open.split_once('(')) {
        Some((name, inside)) => (name, Some(inside)),
        None => (declared, None),
    };
    let name = name.split_whitespace().collect::<Vec<_>>().join(" ").to_ascii_uppercase();
    let numbers = inside.iter().flat_map(|inside| inside.split(','));
    let arguments = numbers.map(|number| number.trim().parse().ok()).collect::<Option<Vec<u32>>>()?;
    Some((name, arguments))
}

#[cfg(test)]
mod tests {
    use oncesink_sql::plan::capability::{self, Target};
    use oncesink_sql::value::ValueInterpretation;

    use super::*;

    #[test]
    fn declarations_are_read() {
        let numeric = |precision, scale| Some(ColumnType::Numeric(Some(DecimalBounds { precision, scale })));
        for (declared, expected) in [
            ("integer", Some(ColumnType::Integer(64))),
            ("INT(11)", Some(ColumnType::Integer(64))),
            ("tinyint", Some(ColumnType::Integer(8))),
            ("double  precision", Some(ColumnType::Real)),
            ("decimal(10, 2)", numeric(10, 2)),
            ("NUMERIC(5)", numeric(5, 0)),
            ("DECIMAL(2,10)", None),
            ("DECIMAL(10,-2)", None),
            ("DECIMAL(0)", None),
            ("varchar(255)", Some(ColumnType::Text(Some(255)))),
            ("VARCHAR(MAX)", None),
            ("Character Varying (3)", Some(ColumnType::Text(Some(3)))),
            ("DATETIME(3)", Some(ColumnType::Timestamp(3))),
            ("DATETIME(9)", None),
            ("timestamp with time zone", Some(ColumnType::TimestampTz(6))),
            ("DATE(3)", None),
            ("", Some(ColumnType::Any)),
            ("ANY", None),
            ("STRING", None),
            ("UNSIGNED BIG INT", None),
            ("POINT", None),
        ] {
            assert_eq!(ColumnType::from_declared(declared, false), expected, "{declared}");
        }
        assert_eq!(ColumnType::from_declared("any", true), Some(ColumnType::Any));
    }

    /// Returns the affinity by the rules in "Determination Of Column Affinity" in the SQLite documentation.
    fn affinity(declared: &str) -> &'static str {
        let has = |part: &str| declared.contains(part);
        match () {
            () if has("INT") => "integer",
            () if has("CHAR") || has("CLOB") || has("TEXT") => "text",
            () if has("BLOB") || declared.is_empty() => "blob",
            () if has("REAL") || has("FLOA") || has("DOUB") => "real",
            () => "numeric",
        }
    }

    #[test]
    fn no_affinity_alters_what_is_bound() {
        for (name, kind) in NAMES {
            let fine: &[&str] = match kind {
                ColumnType::Integer(_) => &["integer"],
                ColumnType::Real => &["real"],
                ColumnType::Text(_) => &["text"],
                // These affinities change neither bytes nor non-numeric text, and numbers are bound in their
                // final storage class.
                ColumnType::Blob(_)
                | ColumnType::Date
                | ColumnType::Time(_)
                | ColumnType::Timestamp(_)
                | ColumnType::TimestampTz(_) => &["blob", "numeric"],
                ColumnType::Uuid | ColumnType::Json | ColumnType::Boolean | ColumnType::Numeric(_) => {
                    &["numeric"]
                }
                // ANY is supported only in STRICT tables, where it has no affinity.
                ColumnType::Any if name == "ANY" => continue,
                ColumnType::Any | ColumnType::Operand => &["blob"],
            };
            assert!(fine.contains(&affinity(name)), "{name}");
        }
    }

    #[test]
    fn the_types_of_each_class_are_those_of_the_table_of_capabilities() {
        for class in Class::ALL {
            let listed = class.types(Target::Sqlite);
            let known: Vec<_> = NAMES.iter().filter(|(_, kind)| kind.class() == *class).collect();
            if !capability::written(*class).on(Target::Sqlite).holds() {
                assert!(known.is_empty(), "{class:?}: {known:?}");
                assert!(
                    listed.iter().all(|name| ColumnType::from_declared(name, false).is_none()),
                    "{class:?}"
                );
                continue;
            }
            let known = known.into_iter().map(|(name, _)| if name.is_empty() { "no type" } else { name });
            assert_eq!(known.collect::<Vec<_>>(), listed, "{class:?}");
        }
    }

    /// Returns the values of the option `as` that a column allows.
    fn readings(takes: AcceptedValueKind) -> Vec<&'static str> {
        let allowed = |reading| match reading {
            ValueInterpretation::Epoch(_) => takes == AcceptedValueKind::Time,
            ValueInterpretation::JsonText => takes == AcceptedValueKind::Text,
            ValueInterpretation::Base64 | ValueInterpretation::Hex | ValueInterpretation::Utf8 => {
                takes == AcceptedValueKind::Bytes
            }
        };
        ValueInterpretation::ALL
            .iter()
            .filter(|(_, reading)| allowed(*reading))
            .map(|(name, _)| *name)
            .collect()
    }

    #[test]
    fn the_documented_types_and_readings_are_these() {
        let text = include_str!("../README.md");
        let rows =
            text.lines().skip_while(|line| !line.starts_with("| Column type | Accepted values |")).skip(2);
        let mut documented = Vec::new();
        for row in rows.take_while(|line| line.starts_with('|')) {
            let cells: Vec<_> = row.trim_matches('|').split('|').map(str::trim).collect();
            let names =
                cells[0].split(", ").map(|name| if name == "no type" { "" } else { name.trim_matches('`') });
            let readings: Vec<_> = cells[2].split_whitespace().map(|name| name.trim_matches('`')).collect();
            documented.extend(names.map(|name| (name, readings.clone())));
        }
        let mut known: Vec<_> = NAMES.iter().map(|(name, kind)| (*name, readings(kind.takes()))).collect();
        documented.sort();
        known.sort();
        assert_eq!(documented, known);
    }
}
