//! The options of a table mapping that change how a value is converted.

use serde::Deserialize;

/// The values of `as` that the mapping applies itself. The others are a [`ValueInterpretation`], which the
/// connector applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ValueConversion {
    /// Reads a key or header of 1, 2, 4 or 8 bytes as an integer.
    BigEndian,
    /// Reads a string as the base64 of an unscaled decimal with this scale.
    Decimal(i32),
    /// Reads a string as a JSON document.
    Json,
    /// Reads a string as a number.
    Number,
    /// Passes a value on as text. This is for statement parameters whose type the database does not report.
    Text,
    /// Reads a string as a time. This is for statement parameters whose type the database does not report.
    Time,
    /// Only the day of a timestamp is kept.
    Date,
    /// A negative 64-bit integer is an unsigned one that overflowed.
    Unsigned,
    /// Reads an array such as `[2026,11,30,12,0]` as a date or a time.
    TimeArray,
    /// Decodes binary data, for `as = "latin1"` and the option `pad_to`.
    Binary { is_latin1: bool, pad_to: Option<u8> },
    /// Reads a number as a position in the option `labels`.
    Enum,
    /// Reads the members of a MySQL `set`.
    Set,
}

/// The values of `convert_like`: the Kafka Connect sink whose conversions a mapping repeats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub(crate) enum JdbcSink {
    #[serde(rename = "debezium-jdbc")]
    Debezium,
    /// Aiven's sink is derived from this one.
    #[serde(rename = "confluent-jdbc")]
    Confluent,
}

/// The unit of numbers in time columns, for fields whose schema gives no unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum EpochUnitOption {
    EpochS,
    EpochMs,
    EpochUs,
    EpochNs,
    /// The unit depends on the column's fractional digits, by the same rule as in Debezium.
    Adaptive,
}

impl ValueConversion {
    /// `as = "bytes"`, which changes no value. It only says that the column is binary.
    pub(crate) const BYTES: Self = Self::Binary { is_latin1: false, pad_to: None };
}
