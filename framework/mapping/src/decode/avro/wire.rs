//! Reads the numbers, strings and bytes of Avro's binary encoding.
//!
//! Invariant: nothing is allocated, and every length is checked against the remaining bytes.

use std::fmt;
use std::sync::Arc;

use crate::value::Value;

/// An Avro type whose values need no further decoding.
#[derive(Clone)]
pub(super) enum AvroScalar {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    String,
    Bytes,
    Fixed(usize),
    Enum(Arc<[String]>),
}

/// Why the bytes of a record do not fit its Avro schema.
#[derive(Clone, Copy)]
pub(super) enum WireError {
    Cut,
    Trailing,
    Number,
    Length,
    Boolean,
    Choice,
    Utf8,
    Items,
    Depth,
}

impl fmt::Display for WireError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Cut => "too few bytes",
            Self::Trailing => "extra bytes after its end",
            Self::Number => "a number too large for its type",
            Self::Length => "an invalid length",
            Self::Boolean => "a boolean that is neither 0 nor 1",
            Self::Choice => "a union branch or enum symbol that is not in the schema",
            Self::Utf8 => "a string that is not UTF-8",
            Self::Items => "far more items than bytes",
            Self::Depth => return write!(f, "more than {} levels of nesting", super::DEPTH_MAX),
        })
    }
}

/// Reads from the remaining bytes of an Avro value.
#[derive(Clone, Copy)]
pub(super) struct AvroReader<'b>(pub(super) &'b [u8]);

impl<'b> AvroReader<'b> {
    /// Reads a scalar into `value`. A returned value would be copied once more for each field.
    #[inline(always)]
    pub(super) fn scalar(&mut self, scalar: &'b AvroScalar, value: &mut Value<'b>) -> Result<(), WireError> {
        match scalar {
            AvroScalar::Null => *value = Value::Null,
            AvroScalar::Boolean => match self.array()? {
                [byte @ (0 | 1)] => *value = Value::Bool(byte == 1),
                _ => return Err(WireError::Boolean),
            },
            AvroScalar::Int => *value = Value::Int(self.int()?.into()),
            AvroScalar::Long => *value = Value::Int(self.long()?),
            AvroScalar::Float => *value = Value::Float(f32::from_le_bytes(self.array()?)),
            AvroScalar::Double => *value = Value::Double(f64::from_le_bytes(self.array()?)),
            AvroScalar::String => *value = Value::Text(self.string()?),
            AvroScalar::Bytes => *value = Value::Bytes(self.bytes()?),
            AvroScalar::Fixed(size) => *value = Value::Bytes(self.take(*size)?),
            AvroScalar::Enum(symbols) => *value = Value::Text(self.one_of(symbols)?.as_str()),
        }
        Ok(())
    }

    /// Reads a zigzag varint: seven bits per byte, least significant first, with the sign in the lowest bit.
    #[inline(always)]
    pub(super) fn long(&mut self) -> Result<i64, WireError> {
        let mut bits = 0_u64;
        for nth in 0..10 {
            let [byte] = self.array()?;
            bits |= u64::from(byte & 0x7f) << (7 * nth);
            if byte < 0x80 && (nth < 9 || byte <= 1) {
                return Ok((bits >> 1).cast_signed() ^ -(bits & 1).cast_signed());
            }
        }
        Err(WireError::Number)
    }

    #[inline(always)]
    pub(super) fn int(&mut self) -> Result<i32, WireError> {
        i32::try_from(self.long()?).map_err(|_| WireError::Number)
    }

    #[inline(always)]
    pub(super) fn length(&mut self) -> Result<usize, WireError> {
        usize::try_from(self.long()?).map_err(|_| WireError::Length)
    }

    #[inline(always)]
    pub(super) fn one_of<'c, C>(&mut self, choices: &'c [C]) -> Result<&'c C, WireError> {
        usize::try_from(self.long()?).ok().and_then(|nth| choices.get(nth)).ok_or(WireError::Choice)
    }

    #[inline(always)]
    pub(super) fn bytes(&mut self) -> Result<&'b [u8], WireError> {
        let length = self.length()?;
        self.take(length)
    }

    #[inline(always)]
    pub(super) fn string(&mut self) -> Result<&'b str, WireError> {
        simdutf8::basic::from_utf8(self.bytes()?).map_err(|_| WireError::Utf8)
    }

    #[inline(always)]
    pub(super) fn array<const N: usize>(&mut self) -> Result<[u8; N], WireError> {
        let (taken, rest) = self.0.split_first_chunk().ok_or(WireError::Cut)?;
        self.0 = rest;
        Ok(*taken)
    }

    #[inline(always)]
    fn take(&mut self, length: usize) -> Result<&'b [u8], WireError> {
        self.0.split_off(..length).ok_or(WireError::Cut)
    }

    pub(super) fn end(self) -> Result<(), WireError> {
        if self.0.is_empty() { Ok(()) } else { Err(WireError::Trailing) }
    }
}
