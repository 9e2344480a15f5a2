//! Converts a value for a column without losing or changing anything. All table sinks share these rules.
//!
//! A parameter named `raw` is the JSON text of one value, so a string includes its quotes.
//!
//! Invariant: the stored value means exactly what the record says. Otherwise, the conversion returns a
//! [`ConversionError`]. Its message never quotes the value.

pub(crate) mod common_times;
mod decimal;
pub(crate) mod digit;
pub(crate) mod non_finite;
pub use decimal::Decimal;
pub(crate) use decimal::looks_like_code;
mod epoch;
pub use epoch::EpochUnit;
pub(crate) use epoch::{TIME_OF_DAY_UNITS, TIMESTAMP_UNITS, dropped_nanos, micros, unit_advice};
mod float;
pub use float::{double, real};
pub(crate) use float::{double_keeps_digits, is_changed_by_double, shortest};
mod integer;
pub use integer::integer;
pub(crate) mod iso;
mod model;
pub(crate) use model::{TimeKind, Value};
mod object;
pub(crate) use object::TypedObject;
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
pub(crate) use bytes::{is_hyphenated_uuid, uuid_for_bytes};
mod sum;
pub(crate) use sum::DecimalSum;
pub(crate) mod array_literal;
pub(crate) mod time_format;
pub(crate) mod time_pattern;
pub(crate) mod unscaled;
pub(crate) mod wall_time;

use std::borrow::Cow;

use oncesink_engine::Reason;
use oncesink_engine::internal::Decision;

/// The reason why a value does not fit its column.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ConversionError {
    /// The stable reason code.
    pub reason: Reason,
    /// A description that completes "field x: ... does not fit column y". It must not contain the value.
    pub what: Cow<'static, str>,
    /// The decision that the description asks for.
    #[doc(hidden)]
    pub decision: Option<Decision>,
}

impl ConversionError {
    /// Creates an error from a reason code and a description.
    pub fn new(reason: Reason, what: impl Into<Cow<'static, str>>) -> Self {
        Self { reason, what: what.into(), decision: None }
    }

    /// Returns the error for a value that needs a decision.
    #[cold]
    pub(crate) fn undecided(decision: Decision, what: impl std::fmt::Display) -> Self {
        Self { reason: decision.reason(), what: decision.label(what).into(), decision: Some(decision) }
    }

    /// Puts text in front of the description.
    #[doc(hidden)]
    #[cold]
    #[must_use]
    pub fn with_prefix(self, prefix: &str) -> Self {
        Self { what: format!("{prefix}{}", self.what).into(), ..self }
    }
}

/// The configured options for reading a column's values.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ColumnReadOptions {
    /// The option `as`.
    pub reading: Option<ValueInterpretation>,
    /// The option `zone`, which is the time zone of times that have none.
    pub zone: Option<Zone>,
}

impl ColumnReadOptions {
    /// Returns the unit of the numbers in a time column, if the option `as` names one.
    pub fn unit(&self) -> Option<EpochUnit> {
        match self.reading {
            Some(ValueInterpretation::Epoch(unit)) => Some(unit),
            _ => None,
        }
    }
}

/// A way to read a value, as the option `as` selects it. It is never guessed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ValueInterpretation {
    /// The value is a number in this unit: `epoch-s`, `epoch-ms`, `epoch-us`, `epoch-ns` or `epoch-days`.
    Epoch(EpochUnit),
    /// `json-text` stores the JSON text of any value, including objects and arrays.
    JsonText,
    /// `base64` decodes a string in the standard or the URL-safe alphabet, with or without padding.
    Base64,
    /// `hex` decodes a string of hexadecimal digits, or a UUID.
    Hex,
    /// `utf8` stores the UTF-8 bytes of a string.
    Utf8,
}

impl ValueInterpretation {
    /// All interpretations, each with its name in the configuration file.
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

    /// Returns the name of this interpretation in the configuration file.
    pub fn name(self) -> &'static str {
        Self::ALL.iter().find(|(_, reading)| *reading == self).map_or("", |(name, _)| name)
    }
}

/// Returns whether the value is the JSON `null`.
pub fn is_null(raw: &str) -> bool {
    raw == "null"
}

/// Describes the type of a JSON value for a message, for example as "a string".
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

/// Returns the error for a value whose JSON type the column does not accept.
pub fn wrong_type(raw: &str) -> ConversionError {
    ConversionError::new(Reason::WrongType, shape(raw))
}

/// Returns the text of a JSON number, or the content of a string. It does not check that the string holds a
/// number.
///
/// # Errors
/// Fails if the value is neither a number nor a valid string.
pub fn number(raw: &str) -> Result<Cow<'_, str>, ConversionError> {
    match raw.as_bytes().first() {
        Some(b'"') => string::unescape(raw),
        Some(b'-' | b'0'..=b'9') => Ok(Cow::Borrowed(raw)),
        _ => Err(wrong_type(raw)),
    }
}

/// Parses the result of [`number`] as a decimal.
///
/// # Errors
/// Fails if the text is not a number.
pub fn decimal(text: &str) -> Result<Decimal<'_>, ConversionError> {
    Decimal::parse(text).ok_or(ConversionError::new(Reason::NotANumber, "a string that is not a number"))
}

/// Returns the content of a JSON string.
///
/// # Errors
/// Fails if the value is not a string, or has an unpaired surrogate.
pub fn text(raw: &str) -> Result<Cow<'_, str>, ConversionError> {
    if raw.starts_with('"') { string::unescape(raw) } else { Err(wrong_type(raw)) }
}

/// Returns whether two JSON values are equal. A number equals its text.
pub(crate) fn is_same(one: &str, other: &str) -> bool {
    text(one).unwrap_or(Cow::Borrowed(one)) == text(other).unwrap_or(Cow::Borrowed(other))
}

/// Parses the JSON value `true` or `false`.
///
/// # Errors
/// Fails for any other value, including numbers and strings.
pub fn boolean(raw: &str) -> Result<bool, ConversionError> {
    match raw {
        "true" => Ok(true),
        "false" => Ok(false),
        _ => Err(wrong_type(raw)),
    }
}

/// Parses a JSON string as a UUID. It may be plain, hyphenated or in braces, and in upper or lower case.
///
/// # Errors
/// Fails if the value is not a string in one of these forms.
pub fn uuid(raw: &str) -> Result<[u8; 16], ConversionError> {
    uuid_of(&text(raw)?).ok_or(ConversionError::new(Reason::WrongType, "a string that is not a UUID"))
}

/// Parses a UUID from unquoted text, in the same forms as [`uuid()`].
pub fn uuid_of(text: &str) -> Option<[u8; 16]> {
    uuid::Uuid::try_parse(text).ok().filter(|_| !text.starts_with("urn:")).map(uuid::Uuid::into_bytes)
}
