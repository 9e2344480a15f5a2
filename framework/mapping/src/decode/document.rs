//! [`Document`], a decoded key or value, and the decoder that recognizes its format.

use std::borrow::Cow;
use std::cell::{OnceCell, RefCell};
use std::fmt;
use std::rc::Rc;

use oncesink_engine::Record;
use oncesink_engine::schemas::FramedPayload;

use super::arena::RecordArena;
use super::connect::{EnvelopeReader, may_be_envelope};
use super::error::RecordError;
use super::json::{self, Members};
use super::json_writer::JsonWriter;
use super::object::{FieldValue, Object, ObjectReader};
use super::registry::{RecordPart, RegistryDecoder};
use super::schema::Schema;
use super::unsupported;
use crate::value::Value;

/// The JSON text of a value, together with its schema if it has one.
#[derive(Clone, Copy, Debug)]
pub(crate) struct JsonNode<'b> {
    pub(crate) raw: &'b str,
    pub(crate) schema: Option<&'b Schema>,
}

impl JsonNode<'_> {
    /// Returns the value at a path below this one.
    pub(crate) fn below(&self, path: &[impl AsRef<str>]) -> Option<Self> {
        let schema =
            self.schema.and_then(|top| path.iter().try_fold(top, |parent, name| parent.field(name.as_ref())));
        Some(Self { raw: json::below(self.raw, path)?, schema })
    }

    /// Returns the elements of an array.
    pub(crate) fn elements(&self) -> Result<Vec<Self>, RecordError> {
        let schema = self.schema.and_then(Schema::element).map(|element| &**element);
        Ok(json::elements(self.raw)?.into_iter().map(|raw| Self { raw, schema }).collect())
    }
}

/// Where in a record's value a row is.
#[derive(Clone, Copy, Debug)]
pub(crate) enum RowLocation<'b> {
    /// The value itself is the row.
    TopLevel,
    /// The row is this part of the value.
    Nested(JsonNode<'b>),
}

/// What the documents of one [`DocumentDecoder`] share.
pub(super) struct DocumentContext<'b> {
    pub(super) arena: &'b RecordArena,
    pub(super) objects: RefCell<ObjectReader<'b>>,
}

/// The whole decoded key or value of a record.
///
/// It has two forms, and makes each from the other only on demand. A JSON record begins as text, whose syntax
/// is checked when a field is first needed. A record of another format begins as typed fields, which are
/// printed only if something needs the whole value as JSON.
pub(crate) struct Document<'b> {
    pub(crate) schema: Option<&'b Schema>,
    json: OnceCell<&'b str>,
    object: OnceCell<Object<'b>>,
    context: Rc<DocumentContext<'b>>,
}

impl<'b> Document<'b> {
    #[inline]
    pub(super) fn from_json(node: JsonNode<'b>, context: &Rc<DocumentContext<'b>>) -> Self {
        Self {
            schema: node.schema,
            json: node.raw.into(),
            object: OnceCell::new(),
            context: Rc::clone(context),
        }
    }

    #[inline]
    pub(super) fn from_object(
        object: Object<'b>,
        schema: Option<&'b Schema>,
        context: &Rc<DocumentContext<'b>>,
    ) -> Self {
        Self { schema, json: OnceCell::new(), object: object.into(), context: Rc::clone(context) }
    }

    /// Returns whether the JSON form begins with this character, without printing it.
    #[inline]
    pub(crate) fn starts_with(&self, first: u8) -> bool {
        self.json.get().map_or(first == b'{', |json| json.as_bytes().first() == Some(&first))
    }

    #[inline]
    pub(crate) fn is_null(&self) -> bool {
        self.json.get() == Some(&"null")
    }

    /// Returns the whole document as JSON.
    #[inline]
    pub(crate) fn node(&self) -> JsonNode<'b> {
        JsonNode { raw: self.json.get_or_init(|| self.print()), schema: self.schema }
    }

    fn print(&self) -> &'b str {
        let mut out = JsonWriter::new(self.context.arena);
        out.raw("{");
        for (name, value) in
            self.object.get().into_iter().flat_map(|object| object.names().iter().zip(&object.values))
        {
            out.value(Value::Text(name));
            out.raw(":");
            out.value(*value);
            out.raw(",");
        }
        out.close("}");
        // The writer has only received UTF-8.
        out.keep_since(0).unwrap_or_default()
    }

    /// Returns the top-level fields. Fails if the document is not a valid object.
    #[inline]
    pub(crate) fn object(&self) -> Result<&Object<'b>, RecordError> {
        self.object.get().map_or_else(|| self.read_object(), Ok)
    }

    #[inline(never)]
    fn read_object(&self) -> Result<&Object<'b>, RecordError> {
        let object = self.context.objects.borrow_mut().read(self.node())?;
        Ok(self.object.get_or_init(|| object))
    }

    /// Returns the names of the top-level fields.
    pub(crate) fn names(&self) -> Result<&[Cow<'b, str>], RecordError> {
        Ok(self.object()?.names())
    }

    /// Returns the top-level fields with their values as JSON.
    pub(crate) fn members(&self) -> Result<Members<'b>, RecordError> {
        let object = self.object()?;
        let values = object.values.iter().map(|value| self.context.arena.json(*value));
        Ok(object.names().iter().cloned().zip(values).collect())
    }

    /// Returns the typed value at a path. An empty path is the whole document.
    #[inline]
    pub(crate) fn value_at(&self, path: &[impl AsRef<str>]) -> Result<Option<FieldValue<'b>>, RecordError> {
        let Some((name, rest)) = path.split_first() else { return Ok(Some(self.node().into())) };
        Ok(self.object()?.get(name.as_ref()).and_then(|field| field.below(rest)))
    }

    /// Like [`Document::value_at`], but returns JSON.
    #[inline]
    pub(crate) fn at(&self, path: &[impl AsRef<str>]) -> Result<Option<JsonNode<'b>>, RecordError> {
        let as_json = |field: FieldValue<'b>| JsonNode {
            raw: self.context.arena.json(field.value),
            schema: field.schema,
        };
        Ok(self.value_at(path)?.map(as_json))
    }

    /// Returns a top-level field as JSON.
    pub(crate) fn field(&self, name: &str) -> Result<Option<JsonNode<'b>>, RecordError> {
        self.at(&[name])
    }

    /// Returns a row of this document as JSON.
    pub(crate) fn row(&self, location: RowLocation<'b>) -> JsonNode<'b> {
        match location {
            RowLocation::TopLevel => self.node(),
            RowLocation::Nested(node) => node,
        }
    }
}

impl Drop for Document<'_> {
    #[inline]
    fn drop(&mut self) {
        if let Some(object) = self.object.take() {
            self.context.objects.borrow_mut().recycle(object);
        }
    }
}

impl fmt::Debug for Document<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Document").field("schema", &self.schema).finish_non_exhaustive()
    }
}

/// Decodes the values, or the keys, of successive records in any format that a record reveals by itself.
pub(crate) struct DocumentDecoder<'b> {
    pub(super) context: Rc<DocumentContext<'b>>,
    /// This is false if a Kafka Connect envelope is to be read like any other object.
    pub(crate) opens_envelopes: bool,
    envelopes: EnvelopeReader<'b>,
    pub(super) registry: RegistryDecoder<'b>,
}

impl<'b> DocumentDecoder<'b> {
    pub(crate) fn new(opens_envelopes: bool, arena: &'b RecordArena) -> Self {
        Self {
            context: Rc::new(DocumentContext { arena, objects: RefCell::new(ObjectReader::new()) }),
            opens_envelopes,
            envelopes: EnvelopeReader::default(),
            registry: RegistryDecoder::new(JsonWriter::new(arena)),
        }
    }

    /// Creates a decoder that is dropped after one record. It opens envelopes.
    pub(super) fn for_one_record(arena: &'b RecordArena) -> Self {
        Self { envelopes: EnvelopeReader::for_one_record(), ..Self::new(true, arena) }
    }

    /// Makes a document of JSON text.
    #[inline]
    pub(crate) fn document(&self, node: JsonNode<'b>) -> Document<'b> {
        Document::from_json(node, &self.context)
    }

    /// Returns a record's value, or `None` for a tombstone. A string that contains a JSON object is read as
    /// that object, because this is how Debezium's outbox router sends a payload.
    #[inline]
    pub(crate) fn value_of(&mut self, record: &Record<'b>) -> Option<Result<Document<'b>, RecordError>> {
        let mut value = self.decoded_value_of(record);
        if let Some(Ok(value)) = &mut value
            && value.starts_with(b'"')
        {
            self.unwrap_object_in_string(value);
        }
        value
    }

    #[cold]
    fn unwrap_object_in_string(&self, string: &mut Document<'b>) {
        let text: String = serde_json::from_str(string.node().raw).unwrap_or_default();
        if text.trim_ascii().starts_with('{') {
            *string =
                self.document(JsonNode { raw: self.context.arena.keep(text.trim_ascii()), schema: None });
        }
    }

    /// Like [`DocumentDecoder::value_of`], but a string stays a string.
    #[inline]
    pub(crate) fn decoded_value_of(
        &mut self,
        record: &Record<'b>,
    ) -> Option<Result<Document<'b>, RecordError>> {
        if let Err(error) = unsupported::refuse_apicurio_header(record, RecordPart::Value) {
            return Some(Err(error));
        }
        Some(match record.framed_value() {
            Ok(Some(framed)) if self.registry.has_registry(record) => {
                self.framed(record, framed, RecordPart::Value)
            }
            Err(reason) if self.registry.has_registry(record) => Err(RecordError::invalid_record(reason)),
            _ => self.json(record.value()?),
        })
    }

    /// Decodes a key or a value that names a schema of the registry.
    pub(super) fn framed(
        &mut self,
        record: &Record<'b>,
        framed: FramedPayload<'b>,
        part: RecordPart,
    ) -> Result<Document<'b>, RecordError> {
        self.registry.decode(record, framed, part, &self.context)
    }

    /// Decodes a value that should be JSON, with or without a Kafka Connect envelope.
    #[inline]
    fn json(&mut self, bytes: &'b [u8]) -> Result<Document<'b>, RecordError> {
        if !matches!(bytes, [b'{' | b'[', ..])
            && let Some(error) = unsupported::explain_binary(bytes)
        {
            return Err(error);
        }
        match self.payload(bytes)? {
            Some(payload) => Ok(payload),
            None => Ok(self.document(JsonNode { raw: json::utf8(bytes)?.trim_ascii(), schema: None })),
        }
    }

    /// Returns the payload of a Kafka Connect envelope, or `None` if the bytes are not an envelope.
    #[inline]
    pub(crate) fn payload(&mut self, bytes: &'b [u8]) -> Result<Option<Document<'b>>, RecordError> {
        if self.opens_envelopes && may_be_envelope(bytes) {
            self.envelopes.open(bytes, &self.context)
        } else {
            Ok(None)
        }
    }
}
