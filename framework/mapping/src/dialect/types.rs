//! The types of new columns, and the rules by which a dialect names them.

use super::SqlDialect;
use super::capability::Class;
use super::jdbc::JdbcRules;

/// The length of a text column in a key, if the database needs one and the key has room for it.
pub(crate) const KEY_LENGTH: usize = 255;

/// A column type, independent of the database. Type inference from samples relies on the order of the
/// variants up to `JsonText`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum ColumnType {
    /// A signed 64-bit integer.
    Integer,
    /// A decimal that was inferred from a sample, whose values SQLite was checked to store exactly as
    /// numbers.
    Decimal,
    /// Like `Decimal`, with as many digits as possible.
    WideDecimal,
    /// A 64-bit float.
    Double,
    /// True or false.
    Boolean,
    /// A date.
    Date,
    /// A time of day.
    Time,
    /// A timestamp without a time zone.
    LocalTimestamp,
    /// A timestamp with a time zone.
    Instant,
    /// Binary data of any length.
    Bytes,
    /// Text of any length.
    Text,
    /// A JSON document.
    Json,
    /// Text that stores JSON unchanged, and so accepts every value.
    JsonText,
    /// A signed 16-bit integer.
    Int16,
    /// A signed 32-bit integer.
    Int32,
    /// An unsigned 32-bit integer.
    Uint32,
    /// An unsigned 64-bit integer.
    Uint64,
    /// A 32-bit float.
    Float,
    /// A decimal with this precision and scale.
    Scaled(Option<u32>, i32),
    /// A decimal whose scale varies.
    AnyDecimal,
    /// A time of day with an offset.
    TimeWithOffset,
    /// A year.
    Year,
    /// An interval that arrives as ISO 8601 text.
    IsoSpan,
    /// An interval that arrives as an integer.
    CountedSpan,
    /// An interval that arrives as seconds with a fraction.
    Seconds,
    /// A UUID.
    Uuid,
    /// A bit string of this length.
    Bits(usize),
}

/// The names and properties of a database's column types.
#[derive(Debug)]
#[non_exhaustive]
pub struct TypeRules {
    /// Returns the name of a type. It is that of the text type if no other type keeps all digits.
    pub name: fn(ColumnType) -> String,
    /// Returns the name of an array of a type. Without this, arrays are stored as JSON.
    pub array: Option<fn(&str) -> String>,
    /// Returns the name of a type in a key column of this length, if it differs from the usual name.
    pub in_key: fn(ColumnType, usize) -> Option<String>,
    /// The number of characters that the columns of a key share.
    pub key_characters: usize,
    /// The names of the types that cannot be indexed.
    pub unindexable: &'static [&'static str],
    /// Returns the type to assume for a statement's parameter when there is no server to ask, if it is not
    /// that of a new column. For an untyped parameter, it must accept any value unchanged.
    pub parameter: fn(Class, is_text: bool) -> Option<&'static str>,
    /// Whether the JSON type keeps all digits of a number.
    pub has_exact_json: bool,
    /// Whether instants are written and stored in UTC without an offset.
    pub has_unzoned_instants: bool,
    /// Whether a time column has the range -838:59:59 to 838:59:59.
    pub has_long_times: bool,
    /// How the database stores what a JDBC sink sends, if that is known.
    pub(crate) jdbc: Option<&'static JdbcRules>,
}

impl TypeRules {
    pub(super) const fn new(name: fn(ColumnType) -> String) -> Self {
        Self {
            name,
            array: None,
            in_key: |_, _| None,
            key_characters: usize::MAX,
            unindexable: &[],
            parameter: |_, _| None,
            has_exact_json: true,
            has_unzoned_instants: false,
            has_long_times: false,
            jdbc: None,
        }
    }
}

impl ColumnType {
    pub(crate) fn name(self, dialect: &SqlDialect) -> String {
        (dialect.types.name)(self)
    }

    /// Returns the name of this type, or of the type that holds an array of it.
    pub(crate) fn column_name(self, is_array: bool, dialect: &SqlDialect) -> String {
        match (is_array, dialect.types.array) {
            (false, _) => self.name(dialect),
            (true, Some(array)) => array(&self.name(dialect)),
            (true, None) => Self::Json.name(dialect),
        }
    }

    /// Returns the name of the type for a key column, which may need a length.
    pub(crate) fn name_in_key(self, dialect: &SqlDialect, length: usize) -> String {
        (dialect.types.in_key)(self, length).unwrap_or_else(|| self.name(dialect))
    }
}

/// Returns the precision, if it is known, and the scale of a column for [`ColumnType::Scaled`].
pub fn decimal_size(precision: Option<u32>, scale: i32) -> (Option<u32>, u32) {
    // A negative scale stands for zeros before the decimal point.
    let (zeros, scale) = (scale.min(0).unsigned_abs(), scale.max(0).unsigned_abs());
    let digits = precision.filter(|digits| *digits > 0).map(|digits| digits.saturating_add(zeros).max(scale));
    (digits, scale)
}
