//! Protobuf message types in the form that decoding needs, and the splitting of a message into its fields.

use std::sync::Arc;

use oncesink_engine::internal::names;

use super::known::WellKnownType;
use super::wire::{DELIMITED, FieldTag, OTHER_TYPE, ProtobufReader, ScalarType, WireError};
use crate::decode::error::RecordError;
use crate::decode::schema::Schema;
use crate::value::Value;

/// A Protobuf message type. Types refer to each other by their index in one list, because they can be
/// recursive.
pub(super) struct MessageType {
    /// The fields in the order of their declaration.
    pub(super) fields: Vec<MessageField>,
    /// Their names, for the typed objects of this message.
    pub(super) names: Vec<String>,
    /// The field numbers in ascending order, each with the index of its field.
    pub(super) numbers: Vec<(u32, usize)>,
    pub(super) shape: JsonForm,
    pub(super) schema: Arc<Schema>,
}

/// How a message type is represented in JSON.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum JsonForm {
    Object,
    /// The message stands for one value, which is computed from its scalar fields.
    Known(WellKnownType),
    /// The message is represented by the only field that is set. This applies to `Struct`, `ListValue` and
    /// `Value`.
    Inner,
}

pub(super) struct MessageField {
    pub(super) name: String,
    pub(super) number: u32,
    /// The wire type of one value.
    pub(super) form: u8,
    pub(super) of: FieldType,
    pub(super) count: FieldPresence,
    /// The index of the field's oneof, if that has more than one field.
    pub(super) oneof: Option<u32>,
    /// The schema of one value of the field. It is a document if the message is recursive or nested too
    /// deeply.
    pub(super) schema: Arc<Schema>,
}

/// The type of a Protobuf field: a scalar, or the message type with this index.
pub(super) enum FieldType {
    Scalar(ScalarType),
    Message(usize),
}

/// How often a Protobuf field occurs, and what its absence means.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum FieldPresence {
    /// An absent field has its zero value.
    Implicit,
    /// An absent field is null.
    Optional,
    Required,
    List,
    /// The field repeats a message of a scalar key and a value.
    Map,
}

/// Says which field of a message occurs. Declared fields are ordered before unknown ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum FieldId {
    /// The field with this index in [`MessageType::fields`].
    Declared(u32),
    /// The field with this number, which is not in the schema.
    Unknown(u32),
}

impl FieldId {
    /// Field numbers have 29 bits, so every index fits.
    #[inline]
    pub(super) const fn declared(index: usize) -> Self {
        Self::Declared(index as u32)
    }
}

/// One occurrence of a field in the bytes of a message.
#[derive(Clone, Copy)]
pub(super) struct FieldOccurrence<'b> {
    pub(super) id: FieldId,
    /// The value. A message or packed numbers are given as bytes. For a field that is not in the schema,
    /// these include its tag.
    pub(super) value: Value<'b>,
}

impl<'b> FieldOccurrence<'b> {
    pub(super) fn bytes(&self) -> &'b [u8] {
        if let Value::Bytes(bytes) = self.value { bytes } else { &[] }
    }
}

impl MessageType {
    /// Returns the index of the field with this number. Most fields are numbered from 1 in their order, so
    /// that is tried first.
    #[inline(always)]
    pub(super) fn find(&self, number: u32) -> Option<usize> {
        let guess = number as usize - 1;
        if self.fields.get(guess).is_some_and(|field| field.number == number) {
            return Some(guess);
        }
        self.numbers.binary_search_by_key(&number, |(number, _)| *number).ok().map(|at| self.numbers[at].1)
    }

    /// Returns the declaration of a field, unless it is not in the schema.
    #[inline]
    pub(super) fn field(&self, id: FieldId) -> Option<&MessageField> {
        match id {
            FieldId::Declared(index) => self.fields.get(index as usize),
            FieldId::Unknown(_) => None,
        }
    }

    /// Returns the fields in the order of the bytes. A message that occurs several times consists of all its
    /// `parts`.
    pub(super) fn items<'b>(
        &'b self,
        parts: &[FieldOccurrence<'b>],
    ) -> Result<Vec<FieldOccurrence<'b>>, RecordError> {
        let mut items = Vec::new();
        for mut wire in parts.iter().map(|part| ProtobufReader(part.bytes())) {
            while !wire.0.is_empty() {
                items.push(self.item(&mut wire)?);
            }
        }
        Ok(items)
    }

    fn item<'b>(&'b self, wire: &mut ProtobufReader<'b>) -> Result<FieldOccurrence<'b>, RecordError> {
        let start = wire.0;
        let tag = wire.tag().map_err(|flaw| self.refuse(flaw))?;

        let Some(index) = self.find(tag.number) else {
            wire.content(tag, 0).map_err(|flaw| self.refuse(flaw))?;
            let value = Value::Bytes(wire.since(start));
            return Ok(FieldOccurrence { id: FieldId::Unknown(tag.number), value });
        };

        let (field, mut value) = (&self.fields[index], Value::Null);
        field.read(tag, wire, &mut value).map_err(|flaw| field.refuse(flaw))?;
        Ok(FieldOccurrence { id: FieldId::declared(index), value })
    }

    #[cold]
    pub(super) fn refuse(&self, flaw: WireError) -> RecordError {
        RecordError::invalid_record(format_args!(
            "Protobuf with {flaw}, in message {}",
            names::field(self.schema.name.as_deref().unwrap_or_default())
        ))
    }
}

impl MessageField {
    /// Reads the value of one occurrence. Numbers may be packed or not, whatever the schema says.
    #[inline(always)]
    pub(super) fn read<'b>(
        &'b self,
        tag: FieldTag,
        wire: &mut ProtobufReader<'b>,
        value: &mut Value<'b>,
    ) -> Result<(), WireError> {
        *value = Value::Bytes(match &self.of {
            FieldType::Scalar(scalar) if tag.form == self.form => return wire.scalar(scalar, value),
            FieldType::Scalar(_) if tag.form == DELIMITED && self.count == FieldPresence::List => {
                wire.delimited()?
            }
            _ if tag.form != self.form => return Err(OTHER_TYPE),
            _ => wire.content(tag, 0)?,
        });
        Ok(())
    }

    /// Calls `take` with an occurrence, or with each of the numbers that are packed in it.
    pub(super) fn unpack<'b>(
        &'b self,
        item: &FieldOccurrence<'b>,
        mut take: impl FnMut(FieldOccurrence<'b>) -> Result<(), RecordError>,
    ) -> Result<(), RecordError> {
        let (FieldType::Scalar(scalar), Value::Bytes(bytes), false) =
            (&self.of, item.value, self.form == DELIMITED)
        else {
            return take(*item);
        };
        let (mut wire, mut one) = (ProtobufReader(bytes), *item);
        while !wire.0.is_empty() {
            wire.scalar(scalar, &mut one.value).map_err(|flaw| self.refuse(flaw))?;
            take(one)?;
        }
        Ok(())
    }

    #[inline]
    pub(super) fn zero(&self) -> Value<'_> {
        if let FieldType::Scalar(scalar) = &self.of { scalar.zero() } else { Value::Null }
    }

    #[cold]
    pub(super) fn refuse(&self, flaw: WireError) -> RecordError {
        RecordError::invalid_record(format_args!(
            "Protobuf with {flaw}, in field {}",
            names::field(&self.name)
        ))
    }
}
