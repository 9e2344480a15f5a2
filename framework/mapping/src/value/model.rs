//! [`Value`], the one type in which a value travels from its decoder to its column, and its JSON form.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::Serialize;

use super::{ConversionError, EpochUnit, TypedObject, ValueInterpretation, unscaled};
use crate::value::non_finite::NonFinite;

/// One value of a record. It borrows from the record, or from the arena that lives as long as the record.
///
/// Decoders produce the variants up to [`Value::Json`], and the value's schema says what they mean. The other
/// variants are the results of converting a value for a column.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Value<'v> {
    Null,
    Bool(bool),
    Int(i64),
    Uint(u64),
    Float(f32),
    Double(f64),
    /// A decimal number as its unscaled value and its scale.
    Decimal(i64, i32),
    Text(&'v str),
    /// Binary data, whose JSON form is base64.
    Bytes(&'v [u8]),
    /// An object that has not been printed. It is only found at the top level of a record's value. A row's
    /// fields and a column's value are [printed](Value::printed) first, so no conversion sees it.
    Object(&'v TypedObject<'v>),
    /// A JSON number of at most 18 digits, as its text, its unscaled value and its scale.
    Number(&'v str, i64, u8),
    /// A JSON string without escapes, including its quotes.
    Quoted(&'v str),
    /// Any other JSON text: an object, an array, a string with escapes or a long number.
    Json(&'v str),
    /// A date or time as a count of the units that its kind names.
    Time(TimeKind, i64),
    /// JSON text that the column must read in this way instead of the configured one.
    Formatted {
        json: &'v str,
        reading: Option<ValueInterpretation>,
        /// Whether the configured time zone applies.
        uses_zone: bool,
    },
    /// The bytes of a record's key, value or header, which a binary column stores as they are.
    RawBytes(&'v [u8]),
    NonFinite(NonFinite),
    /// A value that does not fit its column. It is reported when the row is encoded, together with the other
    /// errors of that row.
    Invalid(&'v ConversionError),
}

/// What the count of a [`Value::Time`] measures.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum TimeKind {
    /// Days since 1970.
    Day,
    /// The time since midnight.
    TimeOfDay(EpochUnit),
    /// The time since 1970 on a clock without a time zone.
    LocalTimestamp(EpochUnit),
    /// The time since 1970 in UTC.
    Instant(EpochUnit),
}

impl<'v> Value<'v> {
    /// Wraps JSON text without looking into it, except that `null` becomes [`Value::Null`].
    pub(crate) fn json_or_null(json: &'v str) -> Self {
        if super::is_null(json) { Self::Null } else { Self::Json(json) }
    }

    #[inline]
    pub(crate) fn is_null(&self) -> bool {
        matches!(self, Self::Null)
    }

    /// Returns whether the JSON form of a decoded value is a string.
    #[inline]
    pub(crate) fn is_string(&self) -> bool {
        match self {
            Self::Text(_) | Self::Quoted(_) | Self::Bytes(_) => true,
            Self::Json(json) => json.starts_with('"'),
            Self::Float(number) => !number.is_finite(),
            Self::Double(number) => !number.is_finite(),
            _ => false,
        }
    }

    /// Returns whether the JSON form of a decoded value is a number.
    #[inline]
    pub(crate) fn is_number(&self) -> bool {
        match self {
            Self::Int(_) | Self::Uint(_) | Self::Decimal(..) | Self::Number(..) => true,
            Self::Json(json) => matches!(json.as_bytes().first(), Some(b'-' | b'0'..=b'9')),
            Self::Float(number) => number.is_finite(),
            Self::Double(number) => number.is_finite(),
            _ => false,
        }
    }

    #[inline]
    pub(crate) fn is_object(&self) -> bool {
        match self {
            Self::Json(json) => json.starts_with('{'),
            other => matches!(other, Self::Object(_)),
        }
    }

    #[inline]
    pub(crate) fn is_array(&self) -> bool {
        matches!(self, Self::Json(json) if json.starts_with('['))
    }

    /// Replaces a typed object with its JSON, and leaves any other value as it is.
    #[inline]
    pub(crate) fn printed(self) -> Self {
        if let Self::Object(object) = self { Self::Json(object.json()) } else { self }
    }

    /// Returns the content of a string that needs no unescaping.
    #[inline]
    pub(crate) fn as_text(&self) -> Option<&'v str> {
        match *self {
            Self::Text(text) => Some(text),
            Self::Quoted(json) => json.get(1..json.len() - 1),
            _ => None,
        }
    }

    /// Returns the value if it is an integer that fits 64 bits and is written without a point or an exponent.
    #[inline]
    pub(crate) fn as_i64(&self) -> Option<i64> {
        match *self {
            Self::Int(number) | Self::Decimal(number, 0) | Self::Number(_, number, 0) => Some(number),
            Self::Uint(number) => number.try_into().ok(),
            Self::Json(json) => json.parse().ok(),
            _ => None,
        }
    }

    /// Returns whether two values certainly have the same JSON form. They may come from different formats.
    #[inline]
    pub(crate) fn is_same_as(&self, other: &Self) -> bool {
        match (*self, *other) {
            (Self::Int(one), Self::Number(_, other, 0)) | (Self::Number(_, one, 0), Self::Int(other)) => {
                one == other
            }
            (Self::Text(text), Self::Quoted(_)) => other.as_text() == Some(text),
            (Self::Quoted(_), Self::Text(text)) => self.as_text() == Some(text),
            (Self::Float(one), Self::Float(other)) => one.to_bits() == other.to_bits(),
            (Self::Double(one), Self::Double(other)) => one.to_bits() == other.to_bits(),
            _ => self == other,
        }
    }

    /// Returns the JSON form if it needs no buffer. A typed object has its own, into which this prints it.
    #[inline]
    pub(crate) fn existing_json(&self) -> Option<&'v str> {
        match *self {
            Self::Null => Some("null"),
            Self::Bool(truth) => Some(if truth { "true" } else { "false" }),
            Self::Number(json, ..) | Self::Quoted(json) | Self::Json(json) | Self::Formatted { json, .. } => {
                Some(json)
            }
            Self::Object(object) => Some(object.json()),
            _ => None,
        }
    }

    /// Appends the JSON form, as Kafka Connect writes it: bytes in base64, and NaN and infinity as strings.
    pub(crate) fn write_json(&self, out: &mut Vec<u8>) {
        fn serialize(value: impl Serialize, out: &mut Vec<u8>) {
            // Writing a scalar to memory cannot fail.
            let _ = serde_json::to_writer(out, &value);
        }
        match *self {
            Self::Int(number) | Self::Time(_, number) => serialize(number, out),
            Self::Uint(number) => serialize(number, out),
            Self::Float(number) if number.is_finite() => serialize(number, out),
            Self::Float(number) => Self::Double(number.into()).write_json(out),
            Self::Double(number) if number.is_finite() => serialize(number, out),
            Self::Double(number) if number.is_nan() => serialize("NaN", out),
            Self::Double(number) => serialize(if number > 0.0 { "Infinity" } else { "-Infinity" }, out),
            Self::Decimal(whole, scale) => out.extend(unscaled::scaled(&whole.to_string(), scale).bytes()),
            Self::Text(text) => serialize(text, out),
            Self::Bytes(bytes) | Self::RawBytes(bytes) => serialize(STANDARD.encode(bytes), out),
            Self::NonFinite(value) => out.extend_from_slice(value.as_element().as_bytes()),
            _ => out.extend_from_slice(self.existing_json().unwrap_or("null").as_bytes()),
        }
    }

    /// Returns about how many bytes the value takes in an encoded row.
    pub(crate) fn approximate_size(&self) -> usize {
        match *self {
            Self::Null => 0,
            Self::Text(text) => text.len(),
            Self::Bytes(bytes) | Self::RawBytes(bytes) => bytes.len(),
            _ => self.existing_json().map_or(size_of::<i64>(), str::len),
        }
    }
}
