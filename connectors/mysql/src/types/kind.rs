//! The MySQL and MariaDB column types that the sink can write.
//!
//! Invariant: a type includes every limit that a value must be checked against, because even in strict mode
//! MySQL silently changes some values. It rounds decimals and fractional seconds, changes the case of labels,
//! pads a short BINARY, and trims spaces beyond the length of a VARCHAR.

use std::sync::Arc;

use oncesink_sql::internal::time_zone::SessionZone;
use oncesink_sql::plan::AcceptedValueKind;
use oncesink_sql::plan::capability::Class;

use super::charset::{Charset, Collation, CollationEquality};

/// The type of a MySQL or MariaDB column, with its limits.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum ColumnType {
    /// A signed integer with this many bits.
    Signed(u8),
    /// An unsigned integer with this many bits.
    Unsigned(u8),
    /// `tinyint(1)`, which stores true and false as 1 and 0, and other 8-bit integers unchanged.
    Boolean { unsigned: bool },
    /// A bit field of this length.
    Bits(u8),
    /// An exact decimal with a precision and a scale.
    Decimal { bounds: DecimalBounds, unsigned: bool },
    /// A 32-bit float.
    Float { bounds: Option<DecimalBounds>, unsigned: bool },
    /// A 64-bit float.
    Double { bounds: Option<DecimalBounds>, unsigned: bool },
    /// Any of the CHAR, VARCHAR and TEXT types.
    Text(Arc<TextColumn>),
    /// A JSON document, in either MySQL's native binary type or MariaDB's checked text.
    Json { native: bool },
    /// Exactly this many bytes.
    Binary(u32),
    /// At most this many bytes.
    Bytes(u64),
    /// A date, such as `2026-11-30`.
    Date,
    /// A time of day, such as `23:59:59.123456`, with this many fractional digits.
    Time(u8),
    /// A date and time without a time zone, with this many fractional digits.
    Datetime(u8),
    /// A point in time, with `digits` fractional digits.
    Timestamp {
        digits: u8,
        /// Whether the server's TIMESTAMP range ends in 2106 instead of 2038.
        until_2106: bool,
        /// The session's time zone, unless it is UTC.
        zone: Option<SessionZone>,
    },
    /// A year from 1901 to 2155.
    Year,
    /// One of these labels.
    Enum(Arc<[String]>),
    /// Any subset of these labels.
    Set(Arc<[String]>),
    /// MariaDB's native UUID type.
    Uuid,
    /// MariaDB's IPv4 address type.
    Inet4,
    /// MariaDB's IPv6 address type.
    Inet6,
    /// A parameter of a custom statement. The driver does not report its type, so each value determines its
    /// own.
    Any,
}

/// The total number of digits of a numeric column, and the number after the decimal point.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DecimalBounds {
    pub(crate) precision: u32,
    pub(crate) scale: u32,
}

/// The length limits, character set and collation of a text column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TextColumn {
    /// The maximum length in characters.
    pub(crate) characters: Option<u32>,
    /// The maximum length in bytes, in the column's character set.
    pub(crate) bytes: Option<u64>,
    pub(crate) charset: Charset,
    pub(crate) collation: Option<Collation>,
    /// Whether the column is a CHAR, in which trailing spaces are insignificant.
    pub(crate) fixed: bool,
}

/// The type of a column as `information_schema.COLUMNS` describes it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CatalogColumnType<'d> {
    /// The name of the type, such as `decimal`.
    pub(crate) name: &'d str,
    /// The full type, such as `decimal(10,2) unsigned`.
    pub(crate) full: &'d str,
    pub(crate) characters: Option<i64>,
    pub(crate) bytes: Option<i64>,
    pub(crate) precision: Option<i64>,
    pub(crate) scale: Option<i64>,
    /// The number of fractional digits of a second.
    pub(crate) digits: Option<i64>,
    pub(crate) charset: Option<&'d str>,
    pub(crate) collation: Option<&'d str>,
    /// Whether the column has MariaDB's `json_valid` check.
    pub(crate) json: bool,
    /// Whether the server's TIMESTAMP range ends in 2106 instead of 2038.
    pub(crate) until_2106: bool,
}

/// The catalog name of each supported type with the values that it accepts, in the order of the
/// documentation.
pub(crate) const NAMES: [(&str, AcceptedValueKind); 33] = [
    ("tinyint", AcceptedValueKind::Plain),
    ("smallint", AcceptedValueKind::Plain),
    ("mediumint", AcceptedValueKind::Plain),
    ("int", AcceptedValueKind::Plain),
    ("bigint", AcceptedValueKind::Plain),
    ("tinyint(1)", AcceptedValueKind::Plain),
    ("bit", AcceptedValueKind::Plain),
    ("decimal", AcceptedValueKind::Plain),
    ("float", AcceptedValueKind::Plain),
    ("double", AcceptedValueKind::Plain),
    ("char", AcceptedValueKind::Text),
    ("varchar", AcceptedValueKind::Text),
    ("tinytext", AcceptedValueKind::Text),
    ("text", AcceptedValueKind::Text),
    ("mediumtext", AcceptedValueKind::Text),
    ("longtext", AcceptedValueKind::Text),
    ("json", AcceptedValueKind::Json),
    ("binary", AcceptedValueKind::Bytes),
    ("varbinary", AcceptedValueKind::Bytes),
    ("tinyblob", AcceptedValueKind::Bytes),
    ("blob", AcceptedValueKind::Bytes),
    ("mediumblob", AcceptedValueKind::Bytes),
    ("longblob", AcceptedValueKind::Bytes),
    ("date", AcceptedValueKind::Time),
    ("time", AcceptedValueKind::Time),
    ("datetime", AcceptedValueKind::Time),
    ("timestamp", AcceptedValueKind::Time),
    ("year", AcceptedValueKind::Plain),
    ("enum", AcceptedValueKind::Plain),
    ("set", AcceptedValueKind::Plain),
    ("uuid", AcceptedValueKind::Plain),
    ("inet4", AcceptedValueKind::Plain),
    ("inet6", AcceptedValueKind::Plain),
];

impl ColumnType {
    /// Returns the type of a column, or `None` if the sink cannot write it.
    pub(crate) fn from_declared(declared: &CatalogColumnType<'_>) -> Option<Self> {
        let unsigned = declared.full.contains(" unsigned");
        let whole = |bits| if unsigned { Self::Unsigned(bits) } else { Self::Signed(bits) };
        let digits = || u8::try_from(declared.digits.unwrap_or(0)).ok().filter(|digits| *digits <= 6);

        Some(match declared.name {
            "tinyint" if declared.full.starts_with("tinyint(1)") => Self::Boolean { unsigned },
            "tinyint" => whole(8),
            "smallint" => whole(16),
            "mediumint" => whole(24),
            "int" => whole(32),
            "bigint" => whole(64),
            "bit" => {
                Self::Bits(u8::try_from(declared.precision?).ok().filter(|bits| (1..=64).contains(bits))?)
            }
            "decimal" => Self::Decimal { bounds: declared.bounds()?, unsigned },
            "float" => Self::Float { bounds: declared.bounds(), unsigned },
            "double" => Self::Double { bounds: declared.bounds(), unsigned },

            "longtext" if declared.json => Self::Json { native: false },
            "json" => Self::Json { native: true },
            "char" | "varchar" | "tinytext" | "text" | "mediumtext" | "longtext" => declared.text()?,
            "binary" => Self::Binary(u32::try_from(declared.bytes?).ok()?),
            "varbinary" | "tinyblob" | "blob" | "mediumblob" | "longblob" => {
                Self::Bytes(u64::try_from(declared.bytes?).ok()?)
            }

            "date" => Self::Date,
            "time" => Self::Time(digits()?),
            "datetime" => Self::Datetime(digits()?),
            "timestamp" => Self::Timestamp { digits: digits()?, until_2106: declared.until_2106, zone: None },
            "year" => Self::Year,

            "enum" => Self::Enum(labels(declared.full.strip_prefix("enum")?)?),
            "set" => Self::Set(labels(declared.full.strip_prefix("set")?)?),
            "uuid" => Self::Uuid,
            "inet4" => Self::Inet4,
            "inet6" => Self::Inet6,
            _ => return None,
        })
    }

    /// Returns the category of values that the column accepts, which decides the options that apply to it.
    pub(crate) const fn takes(&self) -> AcceptedValueKind {
        match self {
            Self::Date | Self::Time(_) | Self::Datetime(_) | Self::Timestamp { .. } => {
                AcceptedValueKind::Time
            }
            Self::Text(_) | Self::Any => AcceptedValueKind::Text,
            Self::Binary(_) | Self::Bytes(_) => AcceptedValueKind::Bytes,
            Self::Json { .. } => AcceptedValueKind::Json,
            _ => AcceptedValueKind::Plain,
        }
    }

    /// Returns the database-independent class of the type.
    pub(crate) const fn class(&self) -> Class {
        match self {
            Self::Signed(_) => Class::Integer,
            Self::Unsigned(_) => Class::Unsigned,
            Self::Boolean { .. } => Class::Boolean,
            Self::Bits(_) => Class::Bits,
            Self::Decimal { .. } => Class::Decimal,
            Self::Float { .. } | Self::Double { .. } => Class::Float,
            Self::Text(_) => Class::Text,
            Self::Json { .. } => Class::Json,
            Self::Binary(_) | Self::Bytes(_) => Class::Bytes,
            Self::Date => Class::Date,
            Self::Time(_) => Class::TimeOfDay,
            Self::Datetime(_) => Class::WallTime,
            Self::Timestamp { .. } => Class::Instant,
            Self::Year => Class::Year,
            Self::Enum(_) => Class::Enum,
            Self::Set(_) => Class::Set,
            Self::Uuid => Class::Uuid,
            Self::Inet4 | Self::Inet6 => Class::Network,
            Self::Any => Class::Untyped,
        }
    }

    /// Returns whether this is a text type whose collation we cannot name in a statement, so that we cannot
    /// even ask the server to compare two values.
    pub(crate) fn has_unknown_collation(&self) -> bool {
        matches!(self, Self::Text(text) if text.collation.is_none())
    }

    /// Returns whether the server may consider two values with different bytes equal.
    pub(crate) fn has_inexact_equality(&self) -> bool {
        match self {
            Self::Text(text) => text
                .collation
                .as_ref()
                .is_some_and(|collation| collation.equality != CollationEquality::Bytes),
            _ => false,
        }
    }

    /// Returns whether a key value can be compared by its normalized form, without asking the server.
    pub(crate) fn is_certain(&self, cell: &[u8]) -> bool {
        match self {
            Self::Text(text) => text.collation.as_ref().is_none_or(|collation| collation.is_certain(cell)),
            _ => true,
        }
    }
}

impl CatalogColumnType<'_> {
    /// Returns the precision and scale. A float has both, as in `double(10,2)`, or neither.
    fn bounds(&self) -> Option<DecimalBounds> {
        Some(DecimalBounds {
            precision: u32::try_from(self.precision?).ok()?,
            scale: u32::try_from(self.scale?).ok()?,
        })
    }

    fn text(&self) -> Option<ColumnType> {
        let fixed = self.name == "char";
        let counted = fixed || self.name == "varchar";
        let (charset, collation) = (self.charset?, self.collation?);
        Some(ColumnType::Text(Arc::new(TextColumn {
            characters: if counted { Some(u32::try_from(self.characters?).ok()?) } else { None },
            bytes: if counted { None } else { Some(u64::try_from(self.bytes?).ok()?) },
            charset: Charset::from_name(charset),
            collation: Collation::from_names(charset, collation),
            fixed,
        })))
    }
}

/// Parses a list of labels such as `('a','it''s')`, with the server's escapes. Returns `None` for any other
/// form.
fn labels(list: &str) -> Option<Arc<[String]>> {
    let inside = list.strip_prefix('(')?.split_at_checked(list.rfind(')')?.checked_sub(1)?)?.0;
    let mut labels = Vec::new();
    let mut characters = inside.chars().peekable();
    while characters.next()? == '\'' {
        let mut label = String::new();
        loop {
            match characters.next()? {
                '\'' if characters.next_if_eq(&'\'').is_none() => break,
                '\\' => label.push(match characters.next()? {
                    'n' => '\n',
                    'r' => '\r',
                    '0' => '\0',
                    other => other,
                }),
                other => label.push(other),
            }
        }
        labels.push(label);

        match characters.next() {
            None => return Some(labels.into()),
            Some(',') => {}
            Some(_) => return None,
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use oncesink_sql::plan::capability::{self, Target};

    use super::*;

    #[test]
    fn labels_are_read_as_the_server_writes_them() {
        for (list, expected) in [
            ("('a')", Some(vec!["a"])),
            ("('a','it''s','b\\\\c','new\\nline','')", Some(vec!["a", "it's", "b\\c", "new\nline", ""])),
            ("('(,)','é)')", Some(vec!["(,)", "é)"])),
            ("('''')", Some(vec!["'"])),
            ("()", None),
            ("('a'", None),
            ("('a' 'b')", None),
            ("", None),
        ] {
            let found = labels(list);
            assert_eq!(
                found.as_deref().map(|found| found.iter().map(String::as_str).collect()),
                expected,
                "{list}"
            );
        }
    }

    #[test]
    fn every_type_is_known_and_takes_what_is_said() {
        for (name, takes) in NAMES {
            let full = match name {
                "enum" | "set" => format!("{name}('a')"),
                name => name.to_owned(),
            };
            let declared = CatalogColumnType {
                name: name.trim_end_matches("(1)"),
                full: &full,
                characters: Some(5),
                bytes: Some(20),
                precision: Some(10),
                scale: Some(2),
                digits: Some(0),
                charset: Some("utf8mb4"),
                collation: Some("utf8mb4_bin"),
                json: false,
                until_2106: false,
            };
            assert_eq!(ColumnType::from_declared(&declared).map(|kind| kind.takes()), Some(takes), "{name}");
        }
    }

    #[test]
    fn the_types_of_each_class_are_those_of_the_table_of_capabilities() {
        let of = |full: &str| {
            let (name, signs) = full.split_once(' ').unwrap_or((full, ""));
            let full = match name {
                "enum" | "set" => format!("{name}('a')"),
                _ => format!("{name} {signs}"),
            };
            let declared = CatalogColumnType {
                name: name.strip_suffix("(1)").unwrap_or(name),
                full: full.trim_end(),
                characters: Some(9),
                bytes: Some(9),
                precision: Some(9),
                scale: Some(2),
                digits: Some(6),
                charset: Some("utf8mb4"),
                collation: Some("utf8mb4_general_ci"),
                json: false,
                until_2106: false,
            };
            ColumnType::from_declared(&declared).map(|kind| kind.class())
        };
        let mut listed = Vec::new();
        for class in Class::ALL {
            let written = capability::written(*class).on(Target::Mysql).holds();
            for name in class.types(Target::Mysql) {
                assert_eq!(of(name), written.then_some(*class), "{name}");
            }
            // An unsigned variant is not a separate type.
            let types =
                class.types(Target::Mysql).iter().filter(|name| written && !name.ends_with(" unsigned"));
            listed.extend(types.copied());
        }
        let mut known = NAMES.map(|(name, _)| name).to_vec();
        listed.sort_unstable();
        known.sort_unstable();
        assert_eq!(listed, known);
    }

    #[test]
    fn declarations_are_read() {
        let of = |name, full| {
            ColumnType::from_declared(&CatalogColumnType {
                name,
                full,
                precision: Some(7),
                digits: Some(3),
                ..CatalogColumnType::default()
            })
        };
        assert_eq!(of("tinyint", "tinyint(1)"), Some(ColumnType::Boolean { unsigned: false }));
        assert_eq!(of("tinyint", "tinyint(10) unsigned"), Some(ColumnType::Unsigned(8)));
        assert_eq!(of("int", "int unsigned zerofill"), Some(ColumnType::Unsigned(32)));
        assert_eq!(of("bit", "bit(7)"), Some(ColumnType::Bits(7)));
        assert_eq!(of("float", "float"), Some(ColumnType::Float { bounds: None, unsigned: false }));
        assert_eq!(of("datetime", "datetime(3)"), Some(ColumnType::Datetime(3)));
        assert_eq!(of("geometry", "geometry"), None);
        assert_eq!(of("vector", "vector(5)"), None);
    }
}
