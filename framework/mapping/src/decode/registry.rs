//! Decodes keys and values that name a schema of a registry.
//!
//! Invariants: a schema is compiled once for each topic, and finding it again takes neither a lock nor an
//! atomic reference count. An id is only reused for the same part of the same topic. A missing schema is
//! never cached.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use oncesink_engine::Record;
use oncesink_engine::schemas::{FramedPayload, Language, RegisteredSchema, SchemaId};

use super::decoder::CompiledSchema;
use super::document::{Document, DocumentContext, JsonNode};
use super::error::RecordError;
use super::json_writer::JsonWriter;
use super::object::{FieldList, Object};
use super::schema::Schema;

/// The key or the value of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RecordPart {
    Key,
    Value,
}

/// The result of compiling a schema from a registry.
pub(super) struct CachedSchema {
    /// The error is the rest of a sentence that begins with "the schema".
    compiled: Result<Box<dyn CompiledSchema>, String>,
    /// The size of the schema's text in bytes, including the schemas that it refers to.
    size: usize,
}

impl CachedSchema {
    fn compile(schema: &RegisteredSchema) -> Self {
        let compiled = match (schema.file(), schema.language) {
            (Some(file), _) => super::schema_file::compile(schema, file),
            (None, Language::Protobuf) => super::protobuf::compile(schema),
            (None, Language::Json) => super::json_schema::compile(schema),
            (None, Language::Avro) => super::avro::compile(schema),
        };
        Self { compiled, size: with_references(schema).iter().map(|schema| schema.text.len()).sum() }
    }
}

/// Returns a schema and all that it refers to. Each comes once, and after the schemas that it needs.
pub(super) fn with_references(schema: &RegisteredSchema) -> Vec<&RegisteredSchema> {
    fn add<'s>(schema: &'s RegisteredSchema, all: &mut Vec<&'s RegisteredSchema>) {
        if !all.iter().any(|known| std::ptr::eq(*known, schema)) {
            schema.references.iter().for_each(|(_, other)| add(other, all));
            all.push(schema);
        }
    }
    let mut all = Vec::new();
    add(schema, &mut all);
    all
}

/// Decodes Avro, Protobuf and JSON Schema records, and caches their schemas.
pub(super) struct RegistryDecoder<'b> {
    /// The topic for which `schemas` is valid.
    topic: &'b str,
    schemas: BTreeMap<(RecordPart, SchemaId), &'b CachedSchema>,
    /// The fields of each type that has been decoded, or `None` if it is not a struct.
    field_lists: BTreeMap<*const Schema, Option<Rc<FieldList<'b>>>>,
    pub(super) out: JsonWriter<'b>,
}

impl<'b> RegistryDecoder<'b> {
    pub(super) fn new(out: JsonWriter<'b>) -> Self {
        Self { topic: "", schemas: BTreeMap::new(), field_lists: BTreeMap::new(), out }
    }

    /// Returns whether a registry is configured. Without one, a leading zero byte does not name a schema,
    /// since a key may well begin with it.
    #[inline]
    pub(super) fn has_registry(&self, record: &Record<'_>) -> bool {
        !self.schemas.is_empty() || record.has_registry()
    }

    #[inline]
    pub(super) fn decode(
        &mut self,
        record: &Record<'b>,
        (id, bytes): FramedPayload<'b>,
        part: RecordPart,
        context: &Rc<DocumentContext<'b>>,
    ) -> Result<Document<'b>, RecordError> {
        if !std::ptr::eq(record.topic(), self.topic) && record.topic() != self.topic {
            self.topic = record.topic();
            self.schemas.clear();
        }
        let schema = match self.schemas.get(&(part, id)) {
            Some(schema) => *schema,
            None => self.look_up(record, id, part)?,
        };
        let indexes = match part {
            RecordPart::Key => record.key_indexes(),
            RecordPart::Value => record.value_indexes(),
        };
        self.decode_with(schema, bytes, indexes, context)
            .map_err(|error| error.with_suffix(format_args!(" (schema {id})")))
    }

    #[cold]
    fn look_up(
        &mut self,
        record: &Record<'b>,
        id: SchemaId,
        part: RecordPart,
    ) -> Result<&'b CachedSchema, RecordError> {
        let registered = match part {
            RecordPart::Key => record.key_schema(id),
            RecordPart::Value => record.schema(id),
        };
        let schema = self.out.arena.keep_registry_schema(registered?.compiled(CachedSchema::compile));
        self.schemas.insert((part, id), schema);
        Ok(schema)
    }

    #[inline]
    fn decode_with(
        &mut self,
        cached: &'b CachedSchema,
        bytes: &'b [u8],
        indexes: Option<&[u8]>,
        context: &Rc<DocumentContext<'b>>,
    ) -> Result<Document<'b>, RecordError> {
        self.out.begin(bytes.len(), cached.size);
        let unusable = |why| RecordError::invalid_record(format_args!("the schema {why}"));
        let (decoder, bytes) = cached.compiled.as_ref().map_err(unusable)?.select(bytes, indexes)?;
        let schema: &'b Schema = decoder.schema();
        let list = self.field_lists.entry(Arc::as_ptr(decoder.schema()));
        if let Some(list) = list.or_insert_with(|| FieldList::from_schema(schema).map(Rc::new)) {
            let mut object: Object<'b> = context.objects.borrow_mut().blank(list);
            if decoder.fields(bytes, &mut object.values, &mut self.out).is_some() {
                let mut document = Document::from_object(object, Some(schema), context);
                document.has_typed_objects = self.out.has_objects();
                return Ok(document);
            }
            context.objects.borrow_mut().recycle(object);
            self.out.clear();
        }
        decoder.json(bytes, &mut self.out)?;
        Ok(Document::from_json(JsonNode { raw: self.out.keep_since(0)?, schema: Some(schema) }, context))
    }
}
