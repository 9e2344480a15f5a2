//! Reads the tags and values of Protobuf's wire format.
//!
//! Invariant: nothing is allocated, and every length is checked against the remaining bytes.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use super::DEPTH_MAX;
use crate::value::Value;

/// Why bytes are not valid. It is the rest of a phrase that begins with "Protobuf with".
pub(super) type WireError = &'static str;

const CUT: WireError = "a truncated value";
pub(super) const OTHER_TYPE: WireError = "a value whose type differs from the schema";
pub(super) const TOO_DEEP: WireError = "messages nested more than 100 levels deep";

const VARINT: u8 = 0;
const EIGHT_BYTES: u8 = 1;
pub(super) const DELIMITED: u8 = 2;
pub(super) const GROUP: u8 = 3;
const GROUP_END: u8 = 4;
const FOUR_BYTES: u8 = 5;

/// The field number and the wire type, which come before each value.
#[derive(Clone, Copy)]
pub(super) struct FieldTag {
    pub(super) number: u32,
    /// The wire type.
    pub(super) form: u8,
}

/// A Protobuf type that is not a message.
pub(super) enum ScalarType {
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
    Enum(Arc<EnumNames>),
    /// The enum `google.protobuf.NullValue`.
    Null,
}

/// The names of the values of a Protobuf enum.
pub(super) struct EnumNames {
    pub(super) first: String,
    pub(super) by_number: BTreeMap<i32, String>,
    pub(super) numbers: Arc<HashMap<String, i32>>,
}

impl ScalarType {
    pub(super) fn form(&self) -> u8 {
        match self {
            Self::Fixed32 | Self::Sfixed32 | Self::Float => FOUR_BYTES,
            Self::Fixed64 | Self::Sfixed64 | Self::Double => EIGHT_BYTES,
            Self::Text | Self::Bytes => DELIMITED,
            _ => VARINT,
        }
    }

    /// Returns the default value, which serializers leave out.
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

/// Reads from the remaining bytes of a Protobuf message.
pub(super) struct ProtobufReader<'b>(pub(super) &'b [u8]);

impl<'b> ProtobufReader<'b> {
    #[inline(always)]
    pub(super) fn varint(&mut self) -> Result<u64, WireError> {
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
    pub(super) fn tag(&mut self) -> Result<FieldTag, WireError> {
        let tag = u32::try_from(self.varint()?)
            .ok()
            .filter(|tag| tag >> 3 != 0)
            .ok_or("an invalid field number")?;
        Ok(FieldTag { number: tag >> 3, form: tag as u8 & 7 })
    }

    #[inline(always)]
    pub(super) fn delimited(&mut self) -> Result<&'b [u8], WireError> {
        let length = usize::try_from(self.varint()?).map_err(|_| CUT)?;
        self.0.split_off(..length).ok_or(CUT)
    }

    #[inline(always)]
    fn fixed<const N: usize>(&mut self) -> Result<[u8; N], WireError> {
        let (bytes, rest) = self.0.split_first_chunk().ok_or(CUT)?;
        self.0 = rest;
        Ok(*bytes)
    }

    /// Reads a scalar into `value`, because a returned value would be copied through memory twice. A 32-bit
    /// type is the low half of a varint.
    #[inline(always)]
    pub(super) fn scalar(&mut self, of: &'b ScalarType, value: &mut Value<'b>) -> Result<(), WireError> {
        match of {
            ScalarType::Int32 => *value = Value::Int((self.varint()? as i32).into()),
            ScalarType::Int64 => *value = Value::Int(self.varint()?.cast_signed()),
            ScalarType::Uint32 => *value = Value::Uint((self.varint()? as u32).into()),
            ScalarType::Uint64 => *value = Value::Uint(self.varint()?),
            ScalarType::Sint32 => *value = Value::Int(zigzag((self.varint()? as u32).into())),
            ScalarType::Sint64 => *value = Value::Int(zigzag(self.varint()?)),
            ScalarType::Fixed32 => *value = Value::Uint(u32::from_le_bytes(self.fixed()?).into()),
            ScalarType::Fixed64 => *value = Value::Uint(u64::from_le_bytes(self.fixed()?)),
            ScalarType::Sfixed32 => *value = Value::Int(i32::from_le_bytes(self.fixed()?).into()),
            ScalarType::Sfixed64 => *value = Value::Int(i64::from_le_bytes(self.fixed()?)),
            ScalarType::Float => *value = Value::Float(f32::from_le_bytes(self.fixed()?)),
            ScalarType::Double => *value = Value::Double(f64::from_le_bytes(self.fixed()?)),
            ScalarType::Bool => *value = Value::Bool(self.varint()? != 0),
            ScalarType::Text => {
                let text = simdutf8::basic::from_utf8(self.delimited()?);
                *value = Value::Text(text.map_err(|_| "a string that is not UTF-8")?);
            }
            ScalarType::Bytes => *value = Value::Bytes(self.delimited()?),
            ScalarType::Enum(names) => {
                let number = self.varint()? as i32;
                *value =
                    names.by_number.get(&number).map_or(Value::Int(number.into()), |name| Value::Text(name));
            }
            ScalarType::Null => *value = self.varint().map(|_| Value::Null)?,
        }
        Ok(())
    }

    /// Skips a value of any type. Returns its content if it may be a message.
    pub(super) fn content(&mut self, tag: FieldTag, depth: usize) -> Result<&'b [u8], WireError> {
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

    fn group(&mut self, number: u32, depth: usize) -> Result<&'b [u8], WireError> {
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

    /// Returns the bytes that have been read since `earlier` was what remained.
    pub(super) fn since(&self, earlier: &'b [u8]) -> &'b [u8] {
        &earlier[..earlier.len() - self.0.len()]
    }
}
