//! The bytes of a message, one tag and one value after the other.
//!
//! Invariant: nothing is allocated, and each length is held against what is left.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::DEPTH_MAX;
use crate::decode::decoder::Value;

/// Completes "Protobuf with ...".
pub(super) type Flaw = &'static str;

const CUT: Flaw = "a truncated value";
pub(super) const OTHER_TYPE: Flaw = "a value whose type differs from the schema";
pub(super) const TOO_DEEP: Flaw = "messages nested more than 100 levels deep";

const VARINT: u8 = 0;
const EIGHT_BYTES: u8 = 1;
pub(super) const DELIMITED: u8 = 2;
pub(super) const GROUP: u8 = 3;
const GROUP_END: u8 = 4;
const FOUR_BYTES: u8 = 5;

/// What stands in front of each value.
#[derive(Clone, Copy)]
pub(super) struct Tag {
    pub(super) number: u32,
    /// The wire type.
    pub(super) form: u8,
}

/// A type that is no message.
pub(super) enum Scalar {
    Int32,
    Int64,
    Uint32,
    Uint64,
    Sint32,
    Sint64,
    Fixed32,
    Fixed64,
    Sfixed32,
    Sfixed64,
    Float,
    Double,
    Bool,
    Text,
    Bytes,
    Enum(Arc<Names>),
    /// The enum `google.protobuf.NullValue`.
    Null,
}

/// Of an enum.
pub(super) struct Names {
    pub(super) first: String,
    pub(super) by_number: BTreeMap<i32, String>,
}

impl Scalar {
    pub(super) fn form(&self) -> u8 {
        match self {
            Self::Fixed32 | Self::Sfixed32 | Self::Float => FOUR_BYTES,
            Self::Fixed64 | Self::Sfixed64 | Self::Double => EIGHT_BYTES,
            Self::Text | Self::Bytes => DELIMITED,
            _ => VARINT,
        }
    }

    /// The value that takes no bytes.
    #[inline]
    pub(super) fn zero(&self) -> Value<'_> {
        match self {
            Self::Int32 | Self::Int64 | Self::Sint32 | Self::Sint64 | Self::Sfixed32 | Self::Sfixed64 => {
                Value::Int(0)
            }
            Self::Uint32 | Self::Uint64 | Self::Fixed32 | Self::Fixed64 => Value::Uint(0),
            Self::Float => Value::Float(0.0),
            Self::Double => Value::Double(0.0),
            Self::Bool => Value::Bool(false),
            Self::Text => Value::Text(""),
            Self::Bytes => Value::Bytes(&[]),
            Self::Enum(names) => Value::Text(&names.first),
            Self::Null => Value::Null,
        }
    }
}

#[inline]
pub(super) fn zigzag(number: u64) -> i64 {
    (number >> 1).cast_signed() ^ -(number & 1).cast_signed()
}

/// What is left to read.
pub(super) struct Wire<'b>(pub(super) &'b [u8]);

impl<'b> Wire<'b> {
    #[inline(always)]
    pub(super) fn varint(&mut self) -> Result<u64, Flaw> {
        if let [byte @ ..0x80, rest @ ..] = self.0 {
            self.0 = rest;
            return Ok(u64::from(*byte));
        }
        let mut number = 0;
        for (nth, byte) in self.0.iter().enumerate() {
            if nth == 9 && *byte > 1 {
                return Err("a number of more than 64 bits");
            }
            number |= u64::from(byte & 0x7f) << (7 * nth);
            if *byte < 0x80 {
                self.0 = &self.0[nth + 1..];
                return Ok(number);
            }
        }
        Err(CUT)
    }

    #[inline(always)]
    pub(super) fn tag(&mut self) -> Result<Tag, Flaw> {
        let tag = u32::try_from(self.varint()?)
            .ok()
            .filter(|tag| tag >> 3 != 0)
            .ok_or("an invalid field number")?;
        Ok(Tag { number: tag >> 3, form: tag as u8 & 7 })
    }

    #[inline(always)]
    pub(super) fn delimited(&mut self) -> Result<&'b [u8], Flaw> {
        let length = usize::try_from(self.varint()?).map_err(|_| CUT)?;
        self.0.split_off(..length).ok_or(CUT)
    }

    #[inline(always)]
    fn fixed<const N: usize>(&mut self) -> Result<[u8; N], Flaw> {
        let (bytes, rest) = self.0.split_first_chunk().ok_or(CUT)?;
        self.0 = rest;
        Ok(*bytes)
    }

    /// Reads into its place: a value that is returned goes through memory twice. Types of 32 bits are the low half of a varint.
    #[inline(always)]
    pub(super) fn scalar(&mut self, of: &'b Scalar, value: &mut Value<'b>) -> Result<(), Flaw> {
        match of {
            Scalar::Int32 => *value = Value::Int((self.varint()? as i32).into()),
            Scalar::Int64 => *value = Value::Int(self.varint()?.cast_signed()),
            Scalar::Uint32 => *value = Value::Uint((self.varint()? as u32).into()),
            Scalar::Uint64 => *value = Value::Uint(self.varint()?),
            Scalar::Sint32 => *value = Value::Int(zigzag((self.varint()? as u32).into())),
            Scalar::Sint64 => *value = Value::Int(zigzag(self.varint()?)),
            Scalar::Fixed32 => *value = Value::Uint(u32::from_le_bytes(self.fixed()?).into()),
            Scalar::Fixed64 => *value = Value::Uint(u64::from_le_bytes(self.fixed()?)),
            Scalar::Sfixed32 => *value = Value::Int(i32::from_le_bytes(self.fixed()?).into()),
            Scalar::Sfixed64 => *value = Value::Int(i64::from_le_bytes(self.fixed()?)),
            Scalar::Float => *value = Value::Float(f32::from_le_bytes(self.fixed()?)),
            Scalar::Double => *value = Value::Double(f64::from_le_bytes(self.fixed()?)),
            Scalar::Bool => *value = Value::Bool(self.varint()? != 0),
            Scalar::Text => {
                *value =
                    Value::Text(str::from_utf8(self.delimited()?).map_err(|_| "a string that is not UTF-8")?)
            }
            Scalar::Bytes => *value = Value::Bytes(self.delimited()?),
            Scalar::Enum(names) => {
                let number = self.varint()? as i32;
                *value =
                    names.by_number.get(&number).map_or(Value::Int(number.into()), |name| Value::Text(name));
            }
            Scalar::Null => *value = self.varint().map(|_| Value::Null)?,
        }
        Ok(())
    }

    /// Passes over a value of any type. Gives the bytes within one that may be a message.
    pub(super) fn content(&mut self, tag: Tag, depth: usize) -> Result<&'b [u8], Flaw> {
        match tag.form {
            VARINT => self.varint().map(|_| &[][..]),
            EIGHT_BYTES => self.0.split_off(..8).ok_or(CUT),
            FOUR_BYTES => self.0.split_off(..4).ok_or(CUT),
            DELIMITED => self.delimited(),
            GROUP if depth < DEPTH_MAX => self.group(tag.number, depth),
            GROUP => Err(TOO_DEEP),
            GROUP_END => Err("an end-group tag without a start-group tag"),
            _ => Err("an unknown wire type"),
        }
    }

    fn group(&mut self, number: u32, depth: usize) -> Result<&'b [u8], Flaw> {
        let all = self.0;
        loop {
            let within = self.since(all);
            let tag = self.tag()?;
            if (tag.form, tag.number) == (GROUP_END, number) {
                return Ok(within);
            }
            self.content(tag, depth + 1)?;
        }
    }

    /// What was read since so much was left.
    pub(super) fn since(&self, earlier: &'b [u8]) -> &'b [u8] {
        &earlier[..earlier.len() - self.0.len()]
    }
}
