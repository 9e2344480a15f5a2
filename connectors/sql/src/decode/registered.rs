//! Keys and values that name a schema of a registry.
//!
//! Invariants: a schema is compiled once for each topic, and finding it again takes neither a lock nor a
//! reference count. An id is only reused for the same side of the same topic. A missing schema is never
//! remembered.

use std::collections::BTreeMap;
use std::sync::Arc;

use oncesink_engine::Record;
use oncesink_engine::schemas::{Framed, Id, Language, Registered, invalid};

use super::arena::Arena;
use super::decoder::{Compiled, Decoder};
use super::document::Node;
use super::json::Refusal;
use super::output::Output;

/// The part of a record that names a schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Side {
    Key,
    Value,
}

/// What was made of a schema.
pub(super) struct Prepared {
    /// The error completes "the schema ...".
    compiled: Result<Box<dyn Compiled>, String>,
    /// Bytes of its text, and of those that it refers to.
    size: usize,
}

impl Prepared {
    fn of(schema: &Registered) -> Self {
        let compiled = match (schema.file(), schema.language) {
            (Some(file), _) => super::schema_file::compile(schema, file),
            (None, Language::Protobuf) => super::protobuf::compile(schema),
            (None, Language::Json) => super::json_schema::compile(schema),
            (None, Language::Avro) => super::avro::compile(schema),
        };
        Self { compiled, size: with_references(schema).iter().map(|schema| schema.text.len()).sum() }
    }
}

/// A schema behind all that it refers to, each once.
pub(super) fn with_references(schema: &Registered) -> Vec<&Registered> {
    fn add<'s>(schema: &'s Registered, all: &mut Vec<&'s Registered>) {
        if !all.iter().any(|known| std::ptr::eq(*known, schema)) {
            schema.references.iter().for_each(|(_, other)| add(other, all));
            all.push(schema);
        }
    }
    let mut all = Vec::new();
    add(schema, &mut all);
    all
}

/// Decodes one record after the other.
pub(crate) struct Decoders<'b> {
    pub(crate) arena: &'b Arena,
    /// The topic that `known` is about.
    topic: &'b str,
    known: BTreeMap<(Side, Id), &'b Prepared>,
    pub(crate) out: Output,
}

impl<'b> Decoders<'b> {
    pub(crate) fn new(arena: &'b Arena) -> Self {
        Self { arena, topic: "", known: BTreeMap::new(), out: Output::default() }
    }

    /// Without one nothing names a schema: a key may well begin with a zero.
    pub(super) fn has_registry(&self, record: &Record<'_>) -> bool {
        !self.known.is_empty() || record.has_registry()
    }

    /// The decoder of a key or value, and the bytes for it; the output is ready for them.
    #[inline]
    pub(crate) fn select(
        &mut self,
        record: &Record<'b>,
        (id, bytes): Framed<'b>,
        side: Side,
    ) -> Result<(&'b dyn Decoder, &'b [u8]), Refusal> {
        if record.topic() != self.topic {
            self.topic = record.topic();
            self.known.clear();
        }
        let prepared = match self.known.get(&(side, id)) {
            Some(prepared) => *prepared,
            None => self.learn(record, id, side)?,
        };
        let indexes = match side {
            Side::Key => record.key_indexes(),
            Side::Value => record.value_indexes(),
        };
        self.out.begin(bytes.len(), prepared.size);
        prepared
            .compiled
            .as_ref()
            .map_err(|why| invalid(format_args!("the schema {why}")))?
            .select(bytes, indexes)
    }

    #[cold]
    fn learn(&mut self, record: &Record<'b>, id: Id, side: Side) -> Result<&'b Prepared, Refusal> {
        let schema = match side {
            Side::Key => record.key_schema(id),
            Side::Value => record.schema(id),
        };
        let prepared = self.arena.hold(schema.map_err(|lack| lack.refusal())?.compiled(Prepared::of));
        self.known.insert((side, id), prepared);
        Ok(prepared)
    }

    /// A key or value as JSON, with its type.
    pub(super) fn node(
        &mut self,
        record: &Record<'b>,
        framed: Framed<'b>,
        side: Side,
    ) -> Result<Node<'b>, Refusal> {
        let node = self.select(record, framed, side).and_then(|(decoder, bytes)| {
            decoder.json(bytes, &mut self.out)?;
            let raw = self.arena.keep(self.out.between(0, self.out.len())?);
            Ok(Node { raw, schema: Some(Arc::clone(decoder.schema())) })
        });
        node.map_err(|(reason, message)| match self.known.contains_key(&(side, framed.0)) {
            true => (reason, format!("{message} (schema {})", framed.0)),
            false => (reason, message),
        })
    }
}
