//! The Postgres scalar types that the sink can encode, and their OIDs in `pg_type`.
//!
//! The OIDs of built-in types are the same on every server (see src/include/catalog/pg_type.dat). Type
//! modifiers are decoded as in `format_type`.

use oncesink_sql::plan::capability::Class;

use super::ServerParsedType;

/// The Postgres type of a scalar value or array element, with its modifier. It selects the encoder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ScalarType {
    /// A 16-bit integer.
    SmallInt,
    /// A 32-bit integer.
    Integer,
    /// A 64-bit integer.
    BigInt,
    /// An unsigned 32-bit integer.
    Oid,
    /// A 32-bit float.
    Real,
    /// A 64-bit float.
    Double,
    /// An exact decimal, with the bounds of `numeric(precision, scale)` if the column has them.
    Numeric(Option<NumericBounds>),
    /// Text of any length.
    Text,
    /// Text of at most this many characters.
    Varchar(Option<u32>),
    /// Text that is padded with insignificant spaces to this many characters.
    Char(Option<u32>),
    /// The type `citext`, whose text is stored unchanged but compared case-insensitively.
    Citext,
    /// The one-byte type `"char"`.
    OneByte,
    /// An identifier of at most 63 bytes.
    Name,
    /// A label of an enum. Only the server knows which labels are currently valid.
    Label,
    /// Binary data.
    Bytea,
    Boolean,
    Uuid,
    /// A point in time, with this many fractional digits.
    TimestampTz(u8),
    /// A date and time without a time zone, with this many fractional digits.
    Timestamp(u8),
    Date,
    /// A time of day, with this many fractional digits.
    Time(u8),
    /// A time of day with a UTC offset, with this many fractional digits.
    TimeTz(u8),
    /// A duration whose months, days and microseconds are stored separately.
    Interval(IntervalBounds),
    /// An IP address with a prefix length.
    Inet,
    /// An IP network.
    Cidr,
    /// A 48-bit MAC address.
    MacAddr,
    /// A 64-bit MAC address.
    MacAddr8,
    /// A string of exactly this many bits, or of any length if the catalog has none.
    Bit(Option<u32>),
    /// A string of at most this many bits.
    Varbit(Option<u32>),
    /// JSON that is stored as text.
    Json,
    /// JSON that is stored in decomposed binary form.
    Jsonb,
    /// Any other type. The server parses the text of its values.
    Parsed(ServerParsedType),
}

/// The modifier of `numeric(precision, scale)`. The scale may be negative since Postgres 15.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct NumericBounds {
    /// The total number of decimal digits.
    pub(crate) precision: i64,
    /// The number of digits after the decimal point.
    pub(crate) scale: i64,
}

/// The modifier of an interval type, as in `interval hour to minute` or `interval(3)`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct IntervalBounds {
    /// The smallest field that the column stores.
    pub(crate) least: IntervalField,
    /// The number of fractional digits that the column stores for seconds.
    pub(crate) digits: u8,
}

/// A field of an interval, ordered from the shortest to the longest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum IntervalField {
    Second,
    Minute,
    Hour,
    Day,
    Month,
    Year,
}

impl ScalarType {
    /// Returns the scalar type for the OID of a built-in type, or `None` if it has no binary encoder.
    pub(crate) fn from_oid(type_oid: u32, modifier: i32) -> Option<Self> {
        let precision = u8::try_from(modifier).unwrap_or(6).min(6);
        // The modifier of a text type includes a four-byte header, but that of a bit string does not.
        let characters = u32::try_from(modifier - 4).ok();
        let bits = u32::try_from(modifier).ok();

        Some(match type_oid {
            21 => Self::SmallInt,
            23 => Self::Integer,
            20 => Self::BigInt,
            26 => Self::Oid,
            700 => Self::Real,
            701 => Self::Double,
            1700 => Self::Numeric(numeric_bounds(modifier)),

            25 => Self::Text,
            1043 => Self::Varchar(characters),
            1042 => Self::Char(characters),
            18 => Self::OneByte,
            19 => Self::Name,
            17 => Self::Bytea,
            16 => Self::Boolean,
            2950 => Self::Uuid,

            1184 => Self::TimestampTz(precision),
            1114 => Self::Timestamp(precision),
            1082 => Self::Date,
            1083 => Self::Time(precision),
            1266 => Self::TimeTz(precision),
            1186 => Self::Interval(interval_bounds(modifier)),

            869 => Self::Inet,
            650 => Self::Cidr,
            829 => Self::MacAddr,
            774 => Self::MacAddr8,
            1560 => Self::Bit(bits),
            1562 => Self::Varbit(bits),
            114 => Self::Json,
            3802 => Self::Jsonb,
            _ => return None,
        })
    }
}

/// The bit that stands for each interval field in the upper half of a modifier (see
/// src/include/utils/datetime.h).
const FIELDS: [(i32, IntervalField); 6] = [
    (12, IntervalField::Second),
    (11, IntervalField::Minute),
    (10, IntervalField::Hour),
    (3, IntervalField::Day),
    (1, IntervalField::Month),
    (2, IntervalField::Year),
];

/// Decodes the modifier of an interval. Its upper half holds the fields and its lower half the precision. A
/// half with all bits set means no restriction.
fn interval_bounds(modifier: i32) -> IntervalBounds {
    let (fields, digits) = (modifier >> 16 & 0x7fff, modifier & 0xffff);
    if modifier < 0 {
        return IntervalBounds { least: IntervalField::Second, digits: 6 };
    }
    let least = FIELDS.iter().find(|(bit, _)| fields >> bit & 1 == 1).map(|(_, field)| *field);
    IntervalBounds {
        least: least.unwrap_or(IntervalField::Second),
        digits: u8::try_from(digits).unwrap_or(6).min(6),
    }
}

/// Decodes the modifier of a numeric. Its upper half holds the precision, and its lowest 11 bits hold the
/// signed scale.
fn numeric_bounds(modifier: i32) -> Option<NumericBounds> {
    let packed = modifier.checked_sub(4).filter(|packed| *packed >= 0)?;
    let scale = ((packed & 0x7ff) ^ 0x400) - 0x400;
    Some(NumericBounds { precision: i64::from(packed >> 16), scale: i64::from(scale) })
}

/// The names and OIDs of all types that [`ScalarType::from_oid`] knows, for the documentation. `citext` has
/// no fixed OID, so it is listed with 0.
pub(crate) const BUILT_IN: [(&str, u32); 30] = [
    ("smallint", 21),
    ("integer", 23),
    ("bigint", 20),
    ("numeric", 1700),
    ("real", 700),
    ("double precision", 701),
    ("oid", 26),
    ("boolean", 16),
    ("text", 25),
    ("varchar", 1043),
    ("char", 1042),
    ("citext", 0),
    ("\"char\"", 18),
    ("name", 19),
    ("uuid", 2950),
    ("bytea", 17),
    ("timestamptz", 1184),
    ("timestamp", 1114),
    ("date", 1082),
    ("time", 1083),
    ("timetz", 1266),
    ("interval", 1186),
    ("json", 114),
    ("jsonb", 3802),
    ("inet", 869),
    ("cidr", 650),
    ("macaddr", 829),
    ("macaddr8", 774),
    ("bit", 1560),
    ("varbit", 1562),
];

/// Returns the class of a scalar type, if it has one.
pub(crate) const fn class_of_one(kind: ScalarType) -> Option<Class> {
    Some(match kind {
        ScalarType::SmallInt | ScalarType::Integer | ScalarType::BigInt => Class::Integer,
        ScalarType::Oid => Class::Unsigned,
        ScalarType::Real | ScalarType::Double => Class::Float,
        ScalarType::Numeric(_) => Class::Decimal,
        ScalarType::Text
        | ScalarType::Varchar(_)
        | ScalarType::Char(_)
        | ScalarType::OneByte
        | ScalarType::Name => Class::Text,
        ScalarType::Citext => Class::FoldedText,
        ScalarType::Label => Class::Enum,
        ScalarType::Bytea => Class::Bytes,
        ScalarType::Boolean => Class::Boolean,
        ScalarType::Uuid => Class::Uuid,
        ScalarType::TimestampTz(_) => Class::Instant,
        ScalarType::Timestamp(_) => Class::WallTime,
        ScalarType::Date => Class::Date,
        ScalarType::Time(_) => Class::TimeOfDay,
        ScalarType::TimeTz(_) => Class::TimeWithOffset,
        ScalarType::Interval(_) => Class::Interval,
        ScalarType::Inet | ScalarType::Cidr | ScalarType::MacAddr | ScalarType::MacAddr8 => Class::Network,
        ScalarType::Bit(_) | ScalarType::Varbit(_) => Class::Bits,
        ScalarType::Json | ScalarType::Jsonb => Class::Json,
        ScalarType::Parsed(parsed) => return parsed.class(),
    })
}

#[cfg(test)]
mod tests {
    use oncesink_sql::plan::capability::{self, Target};

    use super::*;
    use crate::types::{MoneyFormat, TextSyntax};

    #[test]
    fn modifiers_are_read() {
        let bounds = |precision, scale| Some(ScalarType::Numeric(Some(NumericBounds { precision, scale })));
        assert_eq!(ScalarType::from_oid(1700, -1), Some(ScalarType::Numeric(None)));
        assert_eq!(ScalarType::from_oid(1700, (12 << 16 | 2) + 4), bounds(12, 2));
        assert_eq!(ScalarType::from_oid(1700, (3 << 16 | 0x7fe) + 4), bounds(3, -2));
        assert_eq!(ScalarType::from_oid(1700, (1000 << 16 | 1000) + 4), bounds(1000, 1000));
        assert_eq!(ScalarType::from_oid(1043, -1), Some(ScalarType::Varchar(None)));
        assert_eq!(ScalarType::from_oid(1043, 14), Some(ScalarType::Varchar(Some(10))));
        assert_eq!(ScalarType::from_oid(1184, -1), Some(ScalarType::TimestampTz(6)));
        assert_eq!(ScalarType::from_oid(1114, 0), Some(ScalarType::Timestamp(0)));
        assert_eq!(ScalarType::from_oid(1042, 9), Some(ScalarType::Char(Some(5))));
        assert_eq!(ScalarType::from_oid(1560, 3), Some(ScalarType::Bit(Some(3))));
        assert_eq!(ScalarType::from_oid(1562, -1), Some(ScalarType::Varbit(None)));
        assert_eq!(ScalarType::from_oid(790, -1), None, "money depends on the locale");
        let interval = |least, digits| Some(ScalarType::Interval(IntervalBounds { least, digits }));
        assert_eq!(ScalarType::from_oid(1186, -1), interval(IntervalField::Second, 6));
        assert_eq!(ScalarType::from_oid(1186, 0x7fff << 16 | 3), interval(IntervalField::Second, 3));
        assert_eq!(ScalarType::from_oid(1186, 0x7fff << 16 | 0xffff), interval(IntervalField::Second, 6));
        assert_eq!(ScalarType::from_oid(1186, (1 << 2) << 16 | 0xffff), interval(IntervalField::Year, 6));
        assert_eq!(
            ScalarType::from_oid(1186, (1 << 2 | 1 << 1) << 16 | 0xffff),
            interval(IntervalField::Month, 6)
        );
        assert_eq!(
            ScalarType::from_oid(1186, (1 << 3 | 1 << 10) << 16 | 0xffff),
            interval(IntervalField::Hour, 6)
        );
        assert_eq!(
            ScalarType::from_oid(1186, (1 << 11 | 1 << 12) << 16 | 2),
            interval(IntervalField::Second, 2)
        );
    }

    #[test]
    fn the_types_of_each_class_are_those_of_the_table_of_capabilities() {
        let class = |name: &str, oid| match name {
            "citext" => class_of_one(ScalarType::Citext),
            _ => class_of_one(ScalarType::from_oid(oid, -1)?),
        };
        // User-defined types have no fixed OID.
        let made = |name: &&&str| !matches!(**name, "an enum" | "an array" | "a domain");
        for wanted in Class::ALL {
            let listed: Vec<_> = wanted.types(Target::Postgres).iter().filter(made).copied().collect();
            let known = BUILT_IN.iter().filter(|(name, oid)| class(name, *oid) == Some(*wanted));
            let mut known: Vec<_> = known.map(|(name, _)| *name).collect();
            let parsed = |name| ServerParsedType {
                syntax: TextSyntax::named(name, MoneyFormat::DEFAULT),
                delimiter: None,
            };
            known.extend(listed.iter().copied().filter(|name| parsed(name).class() == Some(*wanted)));
            let written = capability::written(*wanted).on(Target::Postgres).holds();
            assert_eq!(known, if written { listed } else { Vec::new() }, "{wanted:?}");
        }
    }

    #[test]
    fn every_kind_is_in_the_list() {
        let listed: Vec<u32> = BUILT_IN.iter().map(|(_, oid)| *oid).filter(|oid| *oid != 0).collect();
        let mut known: Vec<u32> =
            (0..10_000).filter(|oid| ScalarType::from_oid(*oid, -1).is_some()).collect();
        known.sort_unstable_by_key(|oid| listed.iter().position(|listed| listed == oid));
        assert_eq!(listed, known);
    }
}
