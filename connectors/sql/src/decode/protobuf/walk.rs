//! A message as JSON.
//!
//! Invariant: of a scalar, a map's key and a oneof the last occurrence counts; those of a message merge, and those of a list follow each other. A field
//! that the schema lacks is a member `#<number>`, so that it is unknown like any field without a column.

use std::collections::BTreeMap;
use std::slice::from_ref;

use super::DEPTH_MAX;
use super::known::UNKNOWN_NUMBER;
use super::message::{Count, Field, Item, Message, Of, Shape};
use super::wire::{Flaw, OTHER_TYPE, TOO_DEEP};
use crate::decode::decoder::Value;
use crate::decode::json::Refusal;
use crate::decode::output::Output;
use crate::decode::schema::{Kind, Schema};

type Done = Result<(), Refusal>;

pub(super) struct Walk<'w, 'b> {
    messages: &'b [Message],
    out: &'w mut Output,
    depth: usize,
    /// No schema will explain what is written here.
    in_document: bool,
}

/// Takes the items of one field from the front of sorted ones.
#[inline]
pub(super) fn take<'i, 'b>(items: &mut &'i [Item<'b>], nth: usize) -> &'i [Item<'b>] {
    items.split_off(..items.partition_point(|item| item.nth == nth)).unwrap_or_default()
}

impl<'w, 'b> Walk<'w, 'b> {
    /// Within so many messages.
    pub(super) fn new(messages: &'b [Message], out: &'w mut Output, depth: usize) -> Self {
        Self { messages, out, depth, in_document: false }
    }

    pub(super) fn whole(&mut self, of: usize, bytes: &'b [u8]) -> Done {
        let message = &self.messages[of];
        self.message(message, &message.schema, &[Item { nth: 0, value: Value::Bytes(bytes) }], &|flaw| {
            message.refuse(flaw)
        })
    }

    /// A field, of all its occurrences.
    pub(super) fn field(&mut self, field: &'b Field, items: &[Item<'b>]) -> Done {
        match (field.count, &field.of) {
            (Count::Map, Of::Message(entry)) => self.map(field, &self.messages[*entry], items)?,
            (Count::List, _) => self.list(field, items)?,
            (Count::Optional, _) if items.is_empty() => self.out.value(Value::Null),
            (Count::Required, _) if items.is_empty() => {
                return Err(field.refuse("no value for a required field"));
            }
            _ => self.one(field, items)?,
        }
        self.out.check()
    }

    fn one(&mut self, field: &'b Field, items: &[Item<'b>]) -> Done {
        match field.of {
            Of::Scalar(_) => self.leaf(items.last().map_or(field.zero(), |item| item.value), &field.schema),
            Of::Message(of) => {
                self.message(&self.messages[of], &field.schema, items, &|flaw| field.refuse(flaw))
            }
        }
    }

    fn leaf(&mut self, value: Value<'_>, schema: &Schema) -> Done {
        let start = if let Value::Json(start, _) = value { start } else { self.out.len() };
        self.out.value(value);
        if self.in_document { self.out.explain(start, schema) } else { Ok(()) }
    }

    fn message(
        &mut self,
        message: &'b Message,
        schema: &Schema,
        parts: &[Item<'b>],
        refuse: &dyn Fn(Flaw) -> Refusal,
    ) -> Done {
        if let Shape::Known(known) = message.shape {
            let value = known.read(message, parts.iter().map(Item::bytes), self.out).map_err(refuse)?;
            return self.leaf(value, schema);
        }
        let mut within = self.within(message)?;
        within.in_document |= matches!(schema.kind, Kind::Document);
        let items = within.items(message, parts)?;
        if message.shape == Shape::Object {
            return within.object(message, &items);
        }
        let field = message
            .fields
            .get(items.last().map_or(0, |item| item.nth))
            .ok_or_else(|| refuse(UNKNOWN_NUMBER))?;
        within.field(field, &items)
    }

    fn within(&mut self, message: &Message) -> Result<Walk<'_, 'b>, Refusal> {
        if self.depth == DEPTH_MAX {
            return Err(message.refuse(TOO_DEEP));
        }
        Ok(Walk { out: self.out, depth: self.depth + 1, ..*self })
    }

    /// Those that count, by field.
    fn items(&mut self, message: &'b Message, parts: &[Item<'b>]) -> Result<Vec<Item<'b>>, Refusal> {
        const REPLACED: usize = usize::MAX;
        let mut items = message.items(parts)?;
        let mut sides = BTreeMap::new();
        for item in items.iter_mut().rev() {
            let Some(field @ Field { oneof: Some(oneof), .. }) = message.fields.get(item.nth) else {
                continue;
            };
            let side = sides.entry(oneof).or_insert(item.nth);
            if *side != item.nth {
                self.pass_over(field, item)?;
                (*side, item.nth) = (REPLACED, REPLACED);
            }
        }
        items.retain(|item| item.nth != REPLACED);
        items.sort_by_key(|item| item.nth);
        Ok(items)
    }

    /// What a later value replaces must be whole all the same, or the record is damaged.
    fn pass_over(&mut self, field: &'b Field, item: &Item<'b>) -> Done {
        let Of::Message(of) = field.of else { return field.unpack(item, |_| Ok(())) };
        let message = &self.messages[of];
        let mut within = self.within(message)?;
        let items = message.items(from_ref(item))?;
        items.iter().try_for_each(|item| {
            message.fields.get(item.nth).map_or(Ok(()), |field| within.pass_over(field, item))
        })
    }

    fn object(&mut self, message: &'b Message, mut items: &[Item<'b>]) -> Done {
        self.out.raw("{");
        for (nth, field) in message.fields.iter().enumerate() {
            self.name(&field.name);
            self.field(field, take(&mut items, nth))?;
            self.out.raw(",");
        }
        for unknown in items.chunk_by(|one, other| one.nth == other.nth) {
            self.name(&format!("#{}", unknown[0].nth - message.fields.len()));
            self.out.value(Value::Bytes(&unknown.iter().flat_map(Item::bytes).copied().collect::<Vec<_>>()));
            self.out.raw(",");
        }
        self.out.close("}");
        Ok(())
    }

    fn name(&mut self, name: &str) {
        self.out.value(Value::Text(name));
        self.out.raw(":");
    }

    fn list(&mut self, field: &'b Field, items: &[Item<'b>]) -> Done {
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

    fn map(&mut self, field: &'b Field, entry: &'b Message, items: &[Item<'b>]) -> Done {
        let mut by_key = BTreeMap::new();
        for item in items {
            let key = key(entry, &entry.items(from_ref(item))?).map_err(|flaw| field.refuse(flaw))?;
            if let Some(replaced) = by_key.insert(key, item) {
                self.pass_over(field, replaced)?;
            }
        }
        let in_document = self.in_document || matches!(field.schema.kind, Kind::Document);
        let mut walk = Walk { out: self.out, in_document, ..*self };
        walk.out.raw("{");
        for (key, item) in by_key {
            let mut values = entry.items(from_ref(item))?;
            values.retain(|item| item.nth == 1);
            walk.name(&key);
            walk.field(&entry.fields[1], &values)?;
            walk.out.raw(",");
        }
        walk.out.close("}");
        Ok(())
    }
}

/// The key of a map's entry, as the name of a member.
fn key(entry: &Message, items: &[Item<'_>]) -> Result<String, Flaw> {
    if items.iter().any(|item| item.nth > 1) {
        return Err(UNKNOWN_NUMBER);
    }
    match items.iter().rfind(|item| item.nth == 0).map_or(entry.fields[0].zero(), |item| item.value) {
        Value::Text(text) => Ok(text.to_owned()),
        Value::Int(number) => Ok(number.to_string()),
        Value::Uint(number) => Ok(number.to_string()),
        Value::Bool(truth) => Ok(truth.to_string()),
        _ => Err(OTHER_TYPE),
    }
}
