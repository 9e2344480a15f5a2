//! A type of message as the walks need it, and its bytes taken apart one level deep.

use std::sync::Arc;

use oncesink_engine::names;

use super::known::Known;
use super::wire::{DELIMITED, Flaw, OTHER_TYPE, Scalar, Tag, Wire};
use crate::decode::decoder::{Value, invalid};
use crate::decode::json::Refusal;
use crate::decode::schema::Schema;

/// Messages name each other by their places in one list, since they may stand within themselves.
pub(super) struct Message {
    /// In the order of the text.
    pub(super) fields: Vec<Field>,
    /// Their numbers, ascending, each with the field's place.
    pub(super) numbers: Vec<(u32, usize)>,
    pub(super) shape: Shape,
    pub(super) schema: Arc<Schema>,
}

/// What a message is in JSON.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Shape {
    Object,
    /// One value, made of its few scalars.
    Known(Known),
    /// Its only field, or the only one that is set: `Struct`, `ListValue`, `Value`.
    Inner,
}

pub(super) struct Field {
    pub(super) name: String,
    pub(super) number: u32,
    /// The wire type of one value.
    pub(super) form: u8,
    pub(super) of: Of,
    pub(super) count: Count,
    /// Where it has other sides.
    pub(super) oneof: Option<u32>,
    /// Of one value. A document where a message stands within itself, or too deep.
    pub(super) schema: Arc<Schema>,
}

pub(super) enum Of {
    Scalar(Scalar),
    Message(usize),
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Count {
    /// Zero when left out.
    Implicit,
    /// Null when left out.
    Optional,
    Required,
    List,
    /// Of messages with two fields, a scalar key and a value.
    Map,
}

/// One occurrence of a field.
#[derive(Clone, Copy)]
pub(super) struct Item<'b> {
    /// The field's place; of one that the schema lacks, its number plus the count of all fields.
    pub(super) nth: usize,
    /// Bytes for a message and for packed numbers; with the tag for a field that the schema lacks.
    pub(super) value: Value<'b>,
}

impl<'b> Item<'b> {
    pub(super) fn bytes(&self) -> &'b [u8] {
        if let Value::Bytes(bytes) = self.value { bytes } else { &[] }
    }
}

impl Message {
    /// The place of the field with this number. Most are numbered from 1, in their order.
    #[inline(always)]
    pub(super) fn find(&self, number: u32) -> Option<usize> {
        let guess = number as usize - 1;
        if self.fields.get(guess).is_some_and(|field| field.number == number) {
            return Some(guess);
        }
        self.numbers.binary_search_by_key(&number, |(number, _)| *number).ok().map(|at| self.numbers[at].1)
    }

    /// The fields in the order of the wire. A message that occurs several times is all its `parts` together.
    pub(super) fn items<'b>(&'b self, parts: &[Item<'b>]) -> Result<Vec<Item<'b>>, Refusal> {
        let mut items = Vec::new();
        for mut wire in parts.iter().map(|part| Wire(part.bytes())) {
            while !wire.0.is_empty() {
                items.push(self.item(&mut wire)?);
            }
        }
        Ok(items)
    }

    fn item<'b>(&'b self, wire: &mut Wire<'b>) -> Result<Item<'b>, Refusal> {
        let start = wire.0;
        let tag = wire.tag().map_err(|flaw| self.refuse(flaw))?;
        let Some(nth) = self.find(tag.number) else {
            wire.content(tag, 0).map_err(|flaw| self.refuse(flaw))?;
            return Ok(Item {
                nth: self.fields.len() + tag.number as usize,
                value: Value::Bytes(wire.since(start)),
            });
        };
        let (field, mut value) = (&self.fields[nth], Value::Null);
        field.read(tag, wire, &mut value).map_err(|flaw| field.refuse(flaw))?;
        Ok(Item { nth, value })
    }

    #[cold]
    pub(super) fn refuse(&self, flaw: Flaw) -> Refusal {
        invalid(format_args!(
            "Protobuf with {flaw}, in message {}",
            names::field(self.schema.name.as_deref().unwrap_or_default())
        ))
    }
}

impl Field {
    /// Reads what an [`Item`] holds. Numbers may come packed or one by one, whatever the schema prefers.
    #[inline(always)]
    pub(super) fn read<'b>(
        &'b self,
        tag: Tag,
        wire: &mut Wire<'b>,
        value: &mut Value<'b>,
    ) -> Result<(), Flaw> {
        *value = Value::Bytes(match &self.of {
            Of::Scalar(scalar) if tag.form == self.form => return wire.scalar(scalar, value),
            Of::Scalar(_) if tag.form == DELIMITED && self.count == Count::List => wire.delimited()?,
            _ if tag.form != self.form => return Err(OTHER_TYPE),
            _ => wire.content(tag, 0)?,
        });
        Ok(())
    }

    /// Hands over the values of an item: itself, or the numbers that are packed in it.
    pub(super) fn unpack<'b>(
        &'b self,
        item: &Item<'b>,
        mut take: impl FnMut(Item<'b>) -> Result<(), Refusal>,
    ) -> Result<(), Refusal> {
        let (Of::Scalar(scalar), Value::Bytes(bytes), false) = (&self.of, item.value, self.form == DELIMITED)
        else {
            return take(*item);
        };
        let (mut wire, mut one) = (Wire(bytes), *item);
        while !wire.0.is_empty() {
            wire.scalar(scalar, &mut one.value).map_err(|flaw| self.refuse(flaw))?;
            take(one)?;
        }
        Ok(())
    }

    #[inline]
    pub(super) fn zero(&self) -> Value<'_> {
        if let Of::Scalar(scalar) = &self.of { scalar.zero() } else { Value::Null }
    }

    #[cold]
    pub(super) fn refuse(&self, flaw: Flaw) -> Refusal {
        invalid(format_args!("Protobuf with {flaw}, in field {}", names::field(&self.name)))
    }
}
