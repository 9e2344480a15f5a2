//! [`Document`], the decoded key or value of a record, and [`DocumentDecoder`], which detects its format.
//!
//! - An *envelope* is the object `{"schema": ..., "payload": ...}` in which the JSON converter of Kafka
//!   Connect wraps data. To *open* it is to read the payload with that schema.
//! - A key or value is *framed* if it begins with the ID of a schema in a schema registry.
//! - The *arena* owns the text that decoding produces, so that it can be borrowed like the bytes of the
//!   record. Both have the lifetime `'b`.

use std::borrow::Cow;
use std::cell::{OnceCell, RefCell};
use std::fmt;
use std::rc::Rc;

use oncesink_engine::Record;
use oncesink_engine::schemas::FramedPayload;

use super::arena::RecordArena;
use super::connect::{EnvelopeReader, may_be_envelope};
use super::csv::CsvNames;
use super::error::RecordError;
use super::json::{self, Members};
use super::json_writer::JsonWriter;
use super::object::{FieldValue, Object, ObjectReader};
use super::registry::{RecordPart, RegistryDecoder};
use super::schema::Schema;
use super::typed_object::TypedObjectReader;
use super::unsupported;
use crate::value::{TypedObject, Value};

/// The JSON text of a value, together with its schema if it has one.
#[derive(Clone, Copy, Debug)]
pub(crate) struct JsonNode<'b> {
    /// The text as it is in the document, such as a string with its quotes.
    pub(crate) raw: &'b str,
    pub(crate) schema: Option<&'b Schema>,
}

impl JsonNode<'_> {
    /// Returns the value at a path below this one.
    pub(crate) fn below(&self, path: &[impl AsRef<str>]) -> Option<Self> {
        path.iter().try_fold(*self, |Self { raw, schema }, name| {
            // In a map that is a list of pairs, a number would mean a key and not a position.
            if raw.starts_with('[') && schema.is_some_and(|schema| schema.encoding.map_types().is_some()) {
                return None;
            }
            Some(Self {
                raw: json::below(raw, &[name])?,
                schema: schema.and_then(|of| of.child(name.as_ref())),
            })
        })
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
    Nested(FieldValue<'b>),
}

/// What the documents of one [`DocumentDecoder`] share.
pub(super) struct DocumentContext<'b> {
    pub(super) arena: &'b RecordArena,
    /// Parses JSON objects, and reuses the buffers of dropped documents.
    pub(super) objects: RefCell<ObjectReader<'b>>,
    typed_objects: RefCell<TypedObjectReader<'b>>,
}

/// The whole decoded key or value of a record.
///
/// It has two forms, JSON text and typed fields, and derives one from the other only on demand. A JSON record
/// begins as text, whose syntax is checked when a field is first needed. A record of another format begins as
/// typed fields, which are serialized only if something needs the whole value as JSON.
///
/// A top-level field can be a [`Value::Object`]. [`Document::object`], [`Document::value_at`] and
/// [`FieldValue::below`] leave it as it is, whereas asking for its JSON prints it.
pub(crate) struct Document<'b> {
    pub(crate) schema: Option<&'b Schema>,
    /// Whether the document was taken out of an envelope.
    pub(crate) is_payload: bool,
    /// Whether a top-level field is a [`Value::Object`].
    pub(crate) has_typed_objects: bool,
    /// The JSON text. Unless `lines` has the document, at least one of `json` and `object` is set.
    json: OnceCell<&'b str>,
    /// The typed top-level fields.
    object: OnceCell<Object<'b>>,
    /// The typed elements, if the document is an array of CSV lines.
    lines: &'b [Value<'b>],
    context: Rc<DocumentContext<'b>>,
}

impl<'b> Document<'b> {
    #[inline]
    pub(super) fn from_json(node: JsonNode<'b>, context: &Rc<DocumentContext<'b>>) -> Self {
        Self {
            schema: node.schema,
            is_payload: false,
            has_typed_objects: false,
            json: node.raw.into(),
            object: OnceCell::new(),
            lines: &[],
            context: Rc::clone(context),
        }
    }

    #[inline]
    pub(super) fn from_payload(node: JsonNode<'b>, context: &Rc<DocumentContext<'b>>) -> Self {
        let mut payload = Self::from_json(node, context);
        payload.is_payload = true;
        payload
    }

    #[inline]
    pub(super) fn from_object(
        object: Object<'b>,
        schema: Option<&'b Schema>,
        context: &Rc<DocumentContext<'b>>,
    ) -> Self {
        Self {
            schema,
            is_payload: false,
            has_typed_objects: false,
            json: OnceCell::new(),
            object: object.into(),
            lines: &[],
            context: Rc::clone(context),
        }
    }

    #[inline]
    pub(super) fn from_typed_object(typed: &TypedObject<'b>, context: &Rc<DocumentContext<'b>>) -> Self {
        let object = context.typed_objects.borrow_mut().read(typed, None, &mut context.objects.borrow_mut());
        Self::from_object(object, None, context)
    }

    /// Returns an array of typed objects and nulls.
    pub(super) fn from_lines(lines: &[Value<'b>], context: &Rc<DocumentContext<'b>>) -> Self {
        let mut array = Self::from_json(JsonNode { raw: "[]", schema: None }, context);
        if !lines.is_empty() {
            let kept = context.arena.blank_values(lines.len());
            kept.copy_from_slice(lines);
            array.lines = kept;
            array.json.take();
        }
        array
    }

    /// Returns whether the JSON form begins with this character, without serializing the document.
    #[inline]
    pub(crate) fn starts_with(&self, first: u8) -> bool {
        match self.json.get() {
            Some(json) => json.as_bytes().first() == Some(&first),
            None => first == if self.lines.is_empty() { b'{' } else { b'[' },
        }
    }

    pub(crate) fn arena(&self) -> &'b RecordArena {
        self.context.arena
    }

    #[inline]
    pub(crate) fn is_null(&self) -> bool {
        self.json.get() == Some(&"null")
    }

    /// Returns the whole document as JSON.
    #[inline]
    pub(crate) fn node(&self) -> JsonNode<'b> {
        JsonNode { raw: self.json.get_or_init(|| self.serialize()), schema: self.schema }
    }

    fn serialize(&self) -> &'b str {
        if self.lines.is_empty() {
            return self.serialize_fields();
        }

        let lines = Vec::from_iter(self.lines.iter().map(|line| self.context.arena.json(*line)));
        self.context.arena.keep(&format!("[{}]", lines.join(",")))
    }

    /// Writes the typed fields as a JSON object.
    fn serialize_fields(&self) -> &'b str {
        let fields =
            self.object.get().into_iter().flat_map(|object| object.names().iter().zip(&object.values));

        let mut out = JsonWriter::new(self.context.arena);
        out.raw("{");
        for (name, value) in fields {
            out.value(Value::Text(name));
            out.raw(":");
            out.value(*value);
            out.raw(",");
        }
        // This also removes the last comma.
        out.close("}");

        // This takes all output. It can fail only for invalid UTF-8, which the writer has not received.
        out.keep_since(0).unwrap_or_default()
    }

    /// Returns the typed top-level fields. Fails if the document is not a valid object.
    #[inline]
    pub(crate) fn object(&self) -> Result<&Object<'b>, RecordError> {
        self.object.get().map_or_else(|| self.parse_fields(), Ok)
    }

    /// Parses the JSON text into typed fields, and caches them.
    #[inline(never)]
    fn parse_fields(&self) -> Result<&Object<'b>, RecordError> {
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

    /// Like [`Document::value_at`], but prints a typed object, so that the value can fill a column.
    #[inline]
    pub(crate) fn printed_at(&self, path: &[impl AsRef<str>]) -> Result<Option<FieldValue<'b>>, RecordError> {
        Ok(self.value_at(path)?.map(|field| FieldValue { value: field.value.printed(), ..field }))
    }

    /// Like [`Document::value_at`], but returns JSON.
    #[inline]
    pub(crate) fn json_at(&self, path: &[impl AsRef<str>]) -> Result<Option<JsonNode<'b>>, RecordError> {
        Ok(self.value_at(path)?.map(|field| self.json_of(field)))
    }

    #[inline]
    fn json_of(&self, field: FieldValue<'b>) -> JsonNode<'b> {
        JsonNode { raw: self.context.arena.json(field.value), schema: field.schema }
    }

    /// Returns the elements of a document that is an array. [`DocumentDecoder::element`] makes a document of
    /// each.
    pub(crate) fn elements(&self) -> Result<Vec<FieldValue<'b>>, RecordError> {
        if !self.lines.is_empty() {
            return Ok(self.lines.iter().copied().map(FieldValue::without_schema).collect());
        }
        Ok(self.node().elements()?.into_iter().map(FieldValue::from).collect())
    }

    /// Returns a top-level field as JSON.
    pub(crate) fn field(&self, name: &str) -> Result<Option<JsonNode<'b>>, RecordError> {
        self.json_at(&[name])
    }

    /// Returns a row of this document as JSON.
    pub(crate) fn row(&self, location: RowLocation<'b>) -> JsonNode<'b> {
        match location {
            RowLocation::TopLevel => self.node(),
            RowLocation::Nested(row) => self.json_of(row),
        }
    }

    /// Returns a copy of the fields of a row, none of which is a typed object. The caller should recycle it
    /// with `reader`.
    #[inline]
    pub(crate) fn read_row(
        &self,
        location: RowLocation<'b>,
        reader: &mut ObjectReader<'b>,
    ) -> Result<Object<'b>, RecordError> {
        match location {
            RowLocation::Nested(FieldValue { value: Value::Object(typed), schema }) => {
                Ok(self.context.typed_objects.borrow_mut().read(typed, schema, reader))
            }
            RowLocation::Nested(row) => reader.read(self.json_of(row)),
            RowLocation::TopLevel => {
                let fields = self.object()?;
                let mut row = reader.blank(&fields.list);
                row.values.iter_mut().zip(&fields.values).for_each(|(copy, value)| *copy = value.printed());
                Ok(row)
            }
        }
    }
}

impl Drop for Document<'_> {
    /// Returns the buffers of the fields to the parser, so that the next record does not allocate them.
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

/// Decodes the values, or the keys, of successive records whose format can be detected from the record: JSON
/// with or without an envelope, and the formats of a schema registry.
pub(crate) struct DocumentDecoder<'b> {
    pub(super) context: Rc<DocumentContext<'b>>,
    /// This is false if a Kafka Connect envelope is to be read like any other object.
    opens_envelopes: bool,
    envelopes: EnvelopeReader<'b>,
    /// Decodes framed keys and values.
    pub(super) registry: RegistryDecoder<'b>,
    pub(super) csv_names: CsvNames<'b>,
}

impl<'b> DocumentDecoder<'b> {
    pub(crate) fn new(opens_envelopes: bool, arena: &'b RecordArena) -> Self {
        Self {
            context: Rc::new(DocumentContext {
                arena,
                objects: RefCell::new(ObjectReader::new()),
                typed_objects: RefCell::default(),
            }),
            opens_envelopes,
            envelopes: EnvelopeReader::default(),
            registry: RegistryDecoder::new(JsonWriter::new(arena)),
            csv_names: CsvNames::default(),
        }
    }

    /// Says whether rows are nested in the values. The records in the top-level fields of Avro and Protobuf
    /// then become typed objects. Any other mapping needs them as JSON, so they are written at once.
    pub(crate) fn with_nested_rows(mut self, has_nested_rows: bool) -> Self {
        self.registry.out.keeps_objects = has_nested_rows;
        self
    }

    /// Wraps JSON text in a document, without parsing it yet.
    #[inline]
    pub(crate) fn document(&self, node: JsonNode<'b>) -> Document<'b> {
        Document::from_json(node, &self.context)
    }

    /// Returns one of the values into which a record was split. It can have an envelope of its own.
    pub(crate) fn element(&mut self, element: FieldValue<'b>) -> Result<Document<'b>, RecordError> {
        // With one of these names first, even a line of CSV can be an envelope.
        if let Value::Object(line) = element.value
            && !line.names.first().is_some_and(|name| name == "schema" || name == "payload")
        {
            return Ok(Document::from_typed_object(line, &self.context));
        }

        let raw = self.context.arena.json(element.value);
        let payload = self.open_envelope(raw.as_bytes())?;
        Ok(payload.unwrap_or_else(|| self.document(JsonNode { raw, schema: element.schema })))
    }

    /// Returns a record's value, or `None` for a tombstone. A string that contains a JSON object is read as
    /// that object, because this is how Debezium's outbox router sends a payload.
    #[inline]
    pub(crate) fn decode_value(&mut self, record: &Record<'b>) -> Option<Result<Document<'b>, RecordError>> {
        let mut value = self.decode_value_keeping_string(record);
        if let Some(Ok(value)) = &mut value
            && value.starts_with(b'"')
        {
            self.unwrap_object_in_string(value);
        }
        value
    }

    /// Replaces a document that is a JSON string with its content, if that begins like an object.
    #[cold]
    fn unwrap_object_in_string(&self, string: &mut Document<'b>) {
        let text: String = serde_json::from_str(string.node().raw).unwrap_or_default();
        let content = text.trim_ascii();
        if content.starts_with('{') {
            let mut object = self.document(JsonNode { raw: self.context.arena.keep(content), schema: None });
            object.is_payload = string.is_payload;
            *string = object;
        }
    }

    /// Like [`DocumentDecoder::decode_value`], but a string stays a string.
    #[inline]
    pub(crate) fn decode_value_keeping_string(
        &mut self,
        record: &Record<'b>,
    ) -> Option<Result<Document<'b>, RecordError>> {
        if let Err(error) = unsupported::refuse_apicurio_header(record, RecordPart::Value) {
            return Some(Err(error));
        }

        // Without a registry, even a value that looks framed is treated as JSON.
        match record.framed_value() {
            Ok(Some(framed)) if self.registry.has_registry(record) => {
                Some(self.decode_framed(record, framed, RecordPart::Value))
            }
            Err(reason) if self.registry.has_registry(record) => {
                Some(Err(RecordError::invalid_record(reason)))
            }
            _ => record.value().map(|bytes| self.decode_json(bytes)),
        }
    }

    /// Decodes a framed key or value with its schema from the registry.
    pub(super) fn decode_framed(
        &mut self,
        record: &Record<'b>,
        framed: FramedPayload<'b>,
        part: RecordPart,
    ) -> Result<Document<'b>, RecordError> {
        self.registry.decode(record, framed, part, &self.context)
    }

    /// Decodes a value that should be JSON, with or without a Kafka Connect envelope.
    #[inline]
    fn decode_json(&mut self, bytes: &'b [u8]) -> Result<Document<'b>, RecordError> {
        // A known binary format gets an error that names it, instead of a JSON syntax error.
        if !matches!(bytes, [b'{' | b'[', ..])
            && let Some(error) = unsupported::explain_binary(bytes)
        {
            return Err(error);
        }

        match self.open_envelope(bytes)? {
            Some(payload) => Ok(payload),
            None => Ok(self.document(JsonNode { raw: json::utf8(bytes)?.trim_ascii(), schema: None })),
        }
    }

    /// Returns the payload of a Kafka Connect envelope, or `None` if the bytes are not an envelope or
    /// `opens_envelopes` is false.
    #[inline]
    pub(crate) fn open_envelope(&mut self, bytes: &'b [u8]) -> Result<Option<Document<'b>>, RecordError> {
        if self.opens_envelopes && may_be_envelope(bytes) {
            self.envelopes.open(bytes, &self.context)
        } else {
            Ok(None)
        }
    }
}
