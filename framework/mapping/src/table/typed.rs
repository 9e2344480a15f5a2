//! [`TypedValue`], a value that reaches a connector without being printed as JSON first.

use crate::value::ScaledDecimal;

/// A value whose type is known from a schema or from its JSON. See
/// [`Table::encode_typed`](super::column::Table::encode_typed).
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub enum TypedValue<'v> {
    /// A boolean.
    Bool(bool),
    /// A signed integer.
    Int(i64),
    /// An unsigned integer that is too large for `Int`.
    Uint(u64),
    /// A finite 32-bit float.
    Float(f32),
    /// A finite 64-bit float.
    Double(f64),
    /// A decimal that fits in 64 bits. Longer decimals are passed as JSON.
    Decimal(ScaledDecimal),
    /// A string, which can contain any character including U+0000.
    Text(&'v str),
    /// Raw bytes, for a binary column.
    Bytes(&'v [u8]),
    /// Days since 1970-01-01.
    Day(i64),
    /// Microseconds since midnight, less than a day.
    TimeOfDay(i64),
    /// A timestamp without a time zone, in microseconds since 1970-01-01.
    Wall(i64),
    /// Microseconds since 1970-01-01T00:00:00Z.
    Instant(i64),
}
