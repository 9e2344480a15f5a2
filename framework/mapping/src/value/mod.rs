//! Converts a value for a column without losing or changing anything. All table sinks share these rules.
//!
//! Invariant: what a column would give back means exactly what the record says; else there is a
//! [`ConversionError`]. Must not: quote a value in a message.

mod decimal;
pub use decimal::Decimal;
mod epoch;
pub use epoch::EpochUnit;
pub(crate) use epoch::{dropped_nanos, micros};
mod float;
pub(crate) use float::shortest;
pub use float::{double, real};
mod integer;
pub use integer::integer;
pub(crate) mod iso;
mod model;
pub(crate) use model::{TimeKind, Value};
mod scaled;
pub use scaled::ScaledDecimal;
mod string;
pub use string::{TextColumnLimits, characters, null_character, unescape, unescape_into, unicode};
pub(crate) mod session_zone;

mod time;
pub use time::{DAY, Zone, cut, date, instant, time_of_day, time_with_offset, wall, written};
mod bytes;
pub mod time_text;
pub use bytes::bytes;
mod sum;
pub(crate) use sum::DecimalSum;
pub(crate) mod array_literal;
pub(crate) mod time_format;
pub(crate) mod time_pattern;
pub(crate) mod unscaled;
pub(crate) mod wall_time;

use std::borrow::Cow;

use oncesink_engine::Reason;

#[doc(hidden)]
pub use crate::released::value::*;

/// Why a value does not fit; the text completes "field x: ... does not fit column y".
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConversionError {
    /// Stable code.
    pub reason: Reason,
    /// For people, without the value.
    pub what: Cow<'static, str>,
}

impl ConversionError {
    /// A fault with its reason.
    pub fn new(reason: Reason, what: impl Into<Cow<'static, str>>) -> Self {
        Self { reason, what: what.into() }
    }
}

/// How the file says that a column's values are to be read.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ColumnReadOptions {
    /// `as = "..."`.
    pub reading: Option<ValueInterpretation>,
    /// `zone = "..."`, of times that carry none.
    pub zone: Option<Zone>,
}

impl ColumnReadOptions {
    /// The unit of numbers in a time column.
    pub fn unit(&self) -> Option<EpochUnit> {
        match self.reading {
            Some(ValueInterpretation::Epoch(unit)) => Some(unit),
            _ => None,
        }
    }
}

/// `as = "..."`: a reading that is never guessed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ValueInterpretation {
    /// A number counts these units: `epoch-s`, `epoch-ms`, `epoch-us`, `epoch-ns`, `epoch-days`.
    Epoch(EpochUnit),
    /// `json-text`: any JSON, objects and arrays too, as its text.
    JsonText,
    /// `base64`: the bytes that a string stands for, padded or not, in the usual or the URL alphabet.
    Base64,
    /// `hex`: the bytes that a string of hexadecimal digits stands for.
    Hex,
    /// `utf8`: the bytes of a string's text.
    Utf8,
}

impl ValueInterpretation {
    /// All readings by the name that the file has for them.
    pub const ALL: [(&'static str, Self); 9] = [
        ("epoch-s", Self::Epoch(EpochUnit::Seconds)),
        ("epoch-ms", Self::Epoch(EpochUnit::Milliseconds)),
        ("epoch-us", Self::Epoch(EpochUnit::Microseconds)),
        ("epoch-ns", Self::Epoch(EpochUnit::Nanoseconds)),
        ("epoch-days", Self::Epoch(EpochUnit::Days)),
        ("json-text", Self::JsonText),
        ("base64", Self::Base64),
        ("hex", Self::Hex),
        ("utf8", Self::Utf8),
    ];

    /// The name that the file has for it.
    pub fn name(self) -> &'static str {
        Self::ALL.iter().find(|(_, reading)| *reading == self).map_or("", |(name, _)| name)
    }
}

/// The value is JSON null.
pub fn is_null(raw: &str) -> bool {
    raw == "null"
}

/// What kind of JSON value this is, for a message.
pub fn shape(raw: &str) -> &'static str {
    match raw.as_bytes().first() {
        Some(b'"') => "a string",
        Some(b'{') => "an object",
        Some(b'[') => "an array",
        Some(b't' | b'f') => "a boolean",
        Some(b'n') => "null",
        _ => "a number",
    }
}

/// A value of another kind than the column takes.
pub fn wrong_type(raw: &str) -> ConversionError {
    ConversionError::new(Reason::WrongType, shape(raw))
}

/// The text of a number: as JSON writes it, or inside a string.
///
/// # Errors
/// Any other kind of value. The text of a string is not looked at yet.
pub fn number(raw: &str) -> Result<Cow<'_, str>, ConversionError> {
    match raw.as_bytes().first() {
        Some(b'"') => string::unescape(raw),
        Some(b'-' | b'0'..=b'9') => Ok(Cow::Borrowed(raw)),
        _ => Err(wrong_type(raw)),
    }
}

/// Reads what [`number`] gave.
///
/// # Errors
/// A text that is no number.
pub fn decimal(text: &str) -> Result<Decimal<'_>, ConversionError> {
    Decimal::parse(text).ok_or(ConversionError::new(Reason::NotANumber, "a string that is not a number"))
}

/// The content of a JSON string.
///
/// # Errors
/// Any other kind of value.
pub fn text(raw: &str) -> Result<Cow<'_, str>, ConversionError> {
    if raw.starts_with('"') { string::unescape(raw) } else { Err(wrong_type(raw)) }
}

/// `true` or `false`.
///
/// # Errors
/// Any other value, numbers and strings too.
pub fn boolean(raw: &str) -> Result<bool, ConversionError> {
    match raw {
        "true" => Ok(true),
        "false" => Ok(false),
        _ => Err(wrong_type(raw)),
    }
}

/// Hyphenated, plain or in braces, in either case.
///
/// # Errors
/// Anything else.
pub fn uuid(raw: &str) -> Result<[u8; 16], ConversionError> {
    uuid_of(&text(raw)?).ok_or(ConversionError::new(Reason::WrongType, "a string that is not a UUID"))
}

/// The same of a text.
pub fn uuid_of(text: &str) -> Option<[u8; 16]> {
    uuid::Uuid::try_parse(text).ok().filter(|_| !text.starts_with("urn:")).map(uuid::Uuid::into_bytes)
}
