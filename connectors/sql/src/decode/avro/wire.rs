//! Avro's numbers, strings and bytes.
//!
//! Invariant: nothing is allocated, and a length is believed only as far as there are bytes.

use std::fmt;
use std::sync::Arc;

use crate::decode::decoder::Value;

/// A type whose values stand in the record, or in the schema, as they are.
#[derive(Clone)]
pub(super) enum Scalar {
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

/// Why bytes do not fit their schema.
#[derive(Clone, Copy)]
pub(super) enum Flaw {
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

impl fmt::Display for Flaw {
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

/// The bytes that are left.
#[derive(Clone, Copy)]
pub(super) struct Wire<'b>(pub(super) &'b [u8]);

impl<'b> Wire<'b> {
    /// Reads in place: a value that is returned would be copied once more, for each field.
    #[inline(always)]
    pub(super) fn scalar(&mut self, scalar: &'b Scalar, value: &mut Value<'b>) -> Result<(), Flaw> {
        match scalar {
            Scalar::Null => *value = Value::Null,
            Scalar::Boolean => match self.array()? {
                [byte @ (0 | 1)] => *value = Value::Bool(byte == 1),
                _ => return Err(Flaw::Boolean),
            },
            Scalar::Int => *value = Value::Int(self.int()?.into()),
            Scalar::Long => *value = Value::Int(self.long()?),
            Scalar::Float => *value = Value::Float(f32::from_le_bytes(self.array()?)),
            Scalar::Double => *value = Value::Double(f64::from_le_bytes(self.array()?)),
            Scalar::String => *value = Value::Text(self.string()?),
            Scalar::Bytes => *value = Value::Bytes(self.bytes()?),
            Scalar::Fixed(size) => *value = Value::Bytes(self.take(*size)?),
            Scalar::Enum(symbols) => *value = Value::Text(self.one_of(symbols)?.as_str()),
        }
        Ok(())
    }

    /// Seven bits a byte, the lowest first, the sign in the lowest bit.
    #[inline(always)]
    pub(super) fn long(&mut self) -> Result<i64, Flaw> {
        let mut bits = 0_u64;
        for nth in 0..10 {
            let [byte] = self.array()?;
            bits |= u64::from(byte & 0x7f) << (7 * nth);
            if byte < 0x80 && (nth < 9 || byte <= 1) {
                return Ok((bits >> 1).cast_signed() ^ -(bits & 1).cast_signed());
            }
        }
        Err(Flaw::Number)
    }

    #[inline(always)]
    pub(super) fn int(&mut self) -> Result<i32, Flaw> {
        i32::try_from(self.long()?).map_err(|_| Flaw::Number)
    }

    #[inline(always)]
    pub(super) fn length(&mut self) -> Result<usize, Flaw> {
        usize::try_from(self.long()?).map_err(|_| Flaw::Length)
    }

    #[inline(always)]
    pub(super) fn one_of<'c, C>(&mut self, choices: &'c [C]) -> Result<&'c C, Flaw> {
        usize::try_from(self.long()?).ok().and_then(|nth| choices.get(nth)).ok_or(Flaw::Choice)
    }

    #[inline(always)]
    pub(super) fn bytes(&mut self) -> Result<&'b [u8], Flaw> {
        let length = self.length()?;
        self.take(length)
    }

    #[inline(always)]
    pub(super) fn string(&mut self) -> Result<&'b str, Flaw> {
        std::str::from_utf8(self.bytes()?).map_err(|_| Flaw::Utf8)
    }

    #[inline(always)]
    pub(super) fn array<const N: usize>(&mut self) -> Result<[u8; N], Flaw> {
        let (taken, rest) = self.0.split_first_chunk().ok_or(Flaw::Cut)?;
        self.0 = rest;
        Ok(*taken)
    }

    #[inline(always)]
    fn take(&mut self, length: usize) -> Result<&'b [u8], Flaw> {
        self.0.split_off(..length).ok_or(Flaw::Cut)
    }

    pub(super) fn end(self) -> Result<(), Flaw> {
        if self.0.is_empty() { Ok(()) } else { Err(Flaw::Trailing) }
    }
}
