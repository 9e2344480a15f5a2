//! Writes a Protobuf message as JSON.
//!
//! Invariant: the last occurrence counts for a scalar, a map's key and a oneof. The occurrences of a message
//! are merged, and those of a list are appended. A field that is not in the schema becomes the member
//! `#<number>`, so that it is an unknown field like any other.

use std::collections::BTreeMap;
use std::slice::from_ref;

use super::DEPTH_MAX;
use super::known::UNKNOWN_NUMBER;
use super::message::{
    FieldId, FieldOccurrence, FieldPresence, FieldType, JsonForm, MessageField, MessageType,
};
use super::wire::{OTHER_TYPE, TOO_DEEP, WireError};
use crate::decode::error::RecordError;
use crate::decode::json_writer::JsonWriter;
use crate::decode::schema::{Encoding, Schema};
use crate::value::Value;

type WriteResult = Result<(), RecordError>;

/// The state of writing one Protobuf message as JSON.
pub(super) struct ProtobufToJson<'w, 'b> {
    messages: &'b [MessageType],
    out: &'w mut JsonWriter<'b>,
    depth: usize,
    /// Whether the current value is inside a document, where no [`Schema`] describes it.
    in_document: bool,
}

/// The two fields of a map's entry.
const ENTRY_KEY: FieldId = FieldId::Declared(0);
const ENTRY_VALUE: FieldId = FieldId::Declared(1);

/// Removes the occurrences of one field from the front of a sorted list, and returns them.
#[inline]
pub(super) fn take<'i, 'b>(items: &mut &'i [FieldOccurrence<'b>], index: usize) -> &'i [FieldOccurrence<'b>] {
    items.split_off(..items.partition_point(|item| item.id == FieldId::declared(index))).unwrap_or_default()
}

impl<'w, 'b> ProtobufToJson<'w, 'b> {
    /// Begins writing at a `depth` of this many enclosing messages.
    pub(super) fn new(messages: &'b [MessageType], out: &'w mut JsonWriter<'b>, depth: usize) -> Self {
        Self { messages, out, depth, in_document: false }
    }

    pub(super) fn whole(&mut self, of: usize, bytes: &'b [u8]) -> WriteResult {
        let message = &self.messages[of];
        self.message(
            message,
            &message.schema,
            &[FieldOccurrence { id: FieldId::Declared(0), value: Value::Bytes(bytes) }],
            &|flaw| message.refuse(flaw),
        )
    }

    /// Writes the value of a field, given all its occurrences.
    pub(super) fn field(&mut self, field: &'b MessageField, items: &[FieldOccurrence<'b>]) -> WriteResult {
        match (field.count, &field.of) {
            (FieldPresence::Map, FieldType::Message(entry)) => {
                self.map(field, &self.messages[*entry], items)?
            }
            (FieldPresence::List, _) => self.list(field, items)?,
            (FieldPresence::Optional, _) if items.is_empty() => self.out.value(Value::Null),
            (FieldPresence::Required, _) if items.is_empty() => {
                return Err(field.refuse("no value for a required field"));
            }
            _ => self.one(field, items)?,
        }
        self.out.check()
    }

    fn one(&mut self, field: &'b MessageField, items: &[FieldOccurrence<'b>]) -> WriteResult {
        match field.of {
            FieldType::Scalar(_) => {
                self.leaf(items.last().map_or(field.zero(), |item| item.value), &field.schema)
            }
            FieldType::Message(of) => {
                self.message(&self.messages[of], &field.schema, items, &|flaw| field.refuse(flaw))
            }
        }
    }

    fn leaf(&mut self, value: Value<'_>, schema: &Schema) -> WriteResult {
        let start = self.out.len();
        self.out.value(value);
        if self.in_document { self.out.rewrite_as_document(start, schema) } else { Ok(()) }
    }

    fn message(
        &mut self,
        message: &'b MessageType,
        schema: &Schema,
        parts: &[FieldOccurrence<'b>],
        refuse: &dyn Fn(WireError) -> RecordError,
    ) -> WriteResult {
        if let JsonForm::Known(known) = message.shape {
            let value = known
                .read(message, parts.iter().map(FieldOccurrence::bytes), self.out.arena)
                .map_err(refuse)?;
            return self.leaf(value, schema);
        }

        let mut within = self.within(message)?;
        within.in_document |= matches!(schema.encoding, Encoding::Document);
        let items = within.items(message, parts)?;
        if message.shape == JsonForm::Object {
            return within.object(message, &items);
        }

        let id = items.last().map_or(FieldId::Declared(0), |item| item.id);
        let field = message.field(id).ok_or_else(|| refuse(UNKNOWN_NUMBER))?;
        within.field(field, &items)
    }

    fn within(&mut self, message: &MessageType) -> Result<ProtobufToJson<'_, 'b>, RecordError> {
        if self.depth == DEPTH_MAX {
            return Err(message.refuse(TOO_DEEP));
        }
        Ok(ProtobufToJson { out: self.out, depth: self.depth + 1, ..*self })
    }

    /// Returns the occurrences that no later field of a oneof replaces, sorted by field.
    fn items(
        &mut self,
        message: &'b MessageType,
        parts: &[FieldOccurrence<'b>],
    ) -> Result<Vec<FieldOccurrence<'b>>, RecordError> {
        let mut items = message.items(parts)?;

        // For each oneof, this has its last field, or `None` from the point at which another one was set.
        let mut sides = BTreeMap::new();
        let mut replaced = Vec::new();
        for (position, item) in items.iter().enumerate().rev() {
            let Some(field @ MessageField { oneof: Some(oneof), .. }) = message.field(item.id) else {
                continue;
            };
            let side = sides.entry(oneof).or_insert(Some(item.id));
            if *side != Some(item.id) {
                self.pass_over(field, item)?;
                *side = None;
                replaced.push(position);
            }
        }

        let mut positions = 0..;
        items.retain(|_| {
            let position = positions.next();
            replaced.pop_if(|first| Some(*first) == position).is_none()
        });
        items.sort_by_key(|item| item.id);
        Ok(items)
    }

    /// Checks a value that a later one replaces. It must still be valid, or the record is damaged.
    fn pass_over(&mut self, field: &'b MessageField, item: &FieldOccurrence<'b>) -> WriteResult {
        let FieldType::Message(of) = field.of else { return field.unpack(item, |_| Ok(())) };
        let message = &self.messages[of];
        let mut within = self.within(message)?;
        let items = message.items(from_ref(item))?;
        items
            .iter()
            .try_for_each(|item| message.field(item.id).map_or(Ok(()), |field| within.pass_over(field, item)))
    }

    fn object(&mut self, message: &'b MessageType, mut items: &[FieldOccurrence<'b>]) -> WriteResult {
        self.out.raw("{");
        for (index, field) in message.fields.iter().enumerate() {
            self.name(&field.name);
            self.field(field, take(&mut items, index))?;
            self.out.raw(",");
        }
        for unknown in items.chunk_by(|one, other| one.id == other.id) {
            let FieldId::Unknown(number) = unknown[0].id else { continue };
            self.name(&format!("#{number}"));
            self.out.value(Value::Bytes(
                &unknown.iter().flat_map(FieldOccurrence::bytes).copied().collect::<Vec<_>>(),
            ));
            self.out.raw(",");
        }
        self.out.close("}");
        Ok(())
    }

    fn name(&mut self, name: &str) {
        self.out.value(Value::Text(name));
        self.out.raw(":");
    }

    fn list(&mut self, field: &'b MessageField, items: &[FieldOccurrence<'b>]) -> WriteResult {
        self.out.raw("[");
        for item in items {
            field.unpack(item, |element| {
                self.one(field, &[element])?;
                self.out.raw(",");
                self.out.check()
            })?;
        }
        self.out.close("]");
        Ok(())
    }

    fn map(
        &mut self,
        field: &'b MessageField,
        entry: &'b MessageType,
        items: &[FieldOccurrence<'b>],
    ) -> WriteResult {
        let mut by_key = BTreeMap::new();
        for item in items {
            let key = key(entry, &entry.items(from_ref(item))?).map_err(|flaw| field.refuse(flaw))?;
            if let Some(replaced) = by_key.insert(key, item) {
                self.pass_over(field, replaced)?;
            }
        }

        let in_document = self.in_document || matches!(field.schema.encoding, Encoding::Document);
        let mut walk = ProtobufToJson { out: self.out, in_document, ..*self };
        walk.out.raw("{");
        for (key, item) in by_key {
            let mut values = entry.items(from_ref(item))?;
            values.retain(|item| item.id == ENTRY_VALUE);
            walk.name(&key);
            walk.field(&entry.fields[1], &values)?;
            walk.out.raw(",");
        }
        walk.out.close("}");
        Ok(())
    }
}

/// Returns the key of a map's entry as the name of a JSON member.
fn key(entry: &MessageType, items: &[FieldOccurrence<'_>]) -> Result<String, WireError> {
    if items.iter().any(|item| item.id > ENTRY_VALUE) {
        return Err(UNKNOWN_NUMBER);
    }
    match items.iter().rfind(|item| item.id == ENTRY_KEY).map_or(entry.fields[0].zero(), |item| item.value) {
        Value::Text(text) => Ok(text.to_owned()),
        Value::Int(number) => Ok(number.to_string()),
        Value::Uint(number) => Ok(number.to_string()),
        Value::Bool(truth) => Ok(truth.to_string()),
        _ => Err(OTHER_TYPE),
    }
}
