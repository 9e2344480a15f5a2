//! Deserializes arrays, objects, maps and enums, and gives each of their parts its schema.
//!
//! Invariants: the recursion is limited to [`DEPTH_MAX`] levels. A part whose schema would be lost is an
//! error, because its encoded form would be taken for its value.

use std::borrow::Cow;

use oncesink_engine::Reason;
use serde::de::value::SeqDeserializer;
use serde::de::{
    Deserialize, DeserializeSeed, Deserializer, EnumAccess, Error, Expected, IntoDeserializer, MapAccess,
    SeqAccess, VariantAccess, Visitor,
};

use super::deserializer::{Input, Role, ValueDeserializer};
use super::error::TypeError;
use super::scalar::Scalar;
use crate::convert::{ConversionContext, ValueProducerKind, map_entry};
use crate::decode::BRANCH_FIELD;
use crate::decode::document::JsonNode;
use crate::decode::json;
use crate::decode::object::FieldValue;
use crate::decode::schema::Encoding;
use crate::value::{self, ConversionError, Value};

/// The deepest nesting of objects and arrays. It is the limit that serde_json has.
const DEPTH_MAX: usize = 128;

/// The key and the value of a map's entry, or the name and the value of an object's field.
type Entry<'b> = (FieldValue<'b>, FieldValue<'b>);

impl<'b> ValueDeserializer<'_, 'b> {
    /// Returns the deserializer for an element or for the value of an entry.
    fn part(self, field: FieldValue<'b>) -> Result<Self, TypeError> {
        if self.depth == DEPTH_MAX {
            let message = format!("it is nested more than {DEPTH_MAX} levels deep");
            return Err(TypeError::new(Reason::InvalidJson, message));
        }
        let role = if self.is_row() {
            Role::Column
        } else if self.lacks_type_name() {
            Role::Unnamed
        } else {
            Role::Ordinary
        };
        Ok(Self { input: Input::Field(field), role, depth: self.depth + 1, ..self })
    }

    /// Returns the deserializer for a value that Debezium has not encoded, even if it is in a change event.
    fn plain_part(self, field: FieldValue<'b>, role: Role) -> Result<Self, TypeError> {
        Ok(Self { context: ConversionContext::generic(self.context.arena), role, ..self.part(field)? })
    }

    fn is_row(self) -> bool {
        matches!(self.role, Role::Row | Role::FlattenedRow)
    }

    fn lacks_type_name(self) -> bool {
        self.role == Role::Unnamed || self.schema().is_some_and(|schema| schema.hides_type_names)
    }

    /// Returns whether Debezium has encoded the value in a way that no schema describes.
    fn is_guessed(self) -> bool {
        self.schema().is_none() && matches!(self.context.source, ValueProducerKind::Debezium(_))
    }

    /// Returns whether the value is a string that holds a JSON document. Without a schema, this is assumed
    /// for a string of Debezium that begins with the `bracket` of the expected type.
    pub(super) fn has_embedded_json(self, bracket: char) -> bool {
        let begins_with_bracket = |field: FieldValue<'_>| {
            let text = field.value.existing_json().and_then(|raw| raw.strip_prefix('"'));
            text.is_some_and(|text| text.trim_ascii_start().starts_with(bracket))
        };
        matches!(self.encoding(), Encoding::Json)
            || (self.is_guessed() && matches!(self.input, Input::Field(field) if begins_with_bracket(field)))
    }

    /// Returns the deserializer for the JSON document in a string.
    pub(super) fn embedded_json(self, expected: &dyn Expected) -> Result<Self, TypeError> {
        let raw = self.convert(expected, Scalar::json)?;
        self.plain_part(JsonNode { raw, schema: None }.into(), Role::Ordinary)
    }

    pub(super) fn visit_elements<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TypeError> {
        if self.has_embedded_json('[') {
            return self.embedded_json(&visitor)?.visit_elements(visitor);
        }
        if self.scalar()?.field.value.is_string() {
            if !self.is_guessed() {
                return self.visit_byte_sequence(visitor);
            }
            let bytes = self.convert(&visitor, Scalar::bytes)?;
            return SeqDeserializer::new(bytes.into_iter().map(GuessedByte)).deserialize_any(visitor);
        }

        let elements = self.convert(&visitor, |Scalar { field, context }| {
            let node = JsonNode { raw: context.arena.json(field.value), schema: field.schema };
            match self.encoding() {
                Encoding::Map(..) => Err(ConversionError::new(Reason::WrongType, "a map")),
                _ if !field.value.is_array() => Err(value::wrong_type(node.raw)),
                Encoding::Array(_) | Encoding::Plain | Encoding::Document => {
                    node.elements().map_err(|_| schema_mismatch())
                }
                _ => Err(schema_mismatch()),
            }
        })?;

        let length = elements.len();
        let mut elements = ElementReader { array: self, rest: elements.into_iter().enumerate() };
        let value = visitor.visit_seq(&mut elements)?;
        match elements.rest.len() {
            0 => Ok(value),
            rest => Err(TypeError::invalid_length(length, &format!("{} elements", length - rest).as_str())),
        }
    }

    /// Visits an object or a map. `fields` are the names that the type knows, if it is a struct.
    pub(super) fn visit_entries<'de, V: Visitor<'de>>(
        self,
        fields: Option<&'static [&'static str]>,
        visitor: V,
    ) -> Result<V::Value, TypeError> {
        if self.has_embedded_json('{') {
            return self.embedded_json(&visitor)?.visit_entries(fields, visitor);
        }
        let mut entries = self.entries(&visitor)?;
        let (is_flattened, is_in_union) = (self.role == Role::FlattenedRow, self.lacks_type_name());
        if let Some(fields) = fields.filter(|_| is_flattened || is_in_union) {
            // `deny_unknown_fields` is not meant for the fields that Debezium or the Avro decoder adds.
            let is_added = |name: &str| {
                ((is_flattened && name.starts_with("__")) || name == BRANCH_FIELD) && !fields.contains(&name)
            };
            entries.retain(|(name, _)| !name.value.as_text().is_some_and(is_added));
        }

        // A flattened enum takes the first field that names a variant, and a schema makes each alternative that
        // is not set a null field.
        let is_record = matches!(self.encoding(), Encoding::Struct(_));
        if fields.is_none() && (is_record || is_in_union) {
            entries.sort_by_key(|(_, field)| field.value.is_null());
        }

        let has_names = fields.is_some() || self.is_row() || is_record;
        visitor.visit_map(EntryReader { map: self, has_names, rest: entries.into_iter(), current: None })
    }

    fn entries(self, expected: &dyn Expected) -> Result<Vec<Entry<'b>>, TypeError> {
        let arena = self.context.arena;
        let name = |name: &Cow<'b, str>| {
            FieldValue::without_schema(Value::Text(match name {
                Cow::Borrowed(name) => name,
                Cow::Owned(name) => arena.keep(name),
            }))
        };

        let takes_objects = matches!(
            self.encoding(),
            Encoding::Struct(_) | Encoding::Map(..) | Encoding::Plain | Encoding::Document
        );
        if let Input::Document(document) = self.input
            && takes_objects
            && self.is_object()
            && let Ok(object) = document.object()
        {
            let values = object.values.iter().zip(&object.list.schemas);
            let values = values.map(|(&value, &schema)| FieldValue { value, schema });
            return Ok(object.names().iter().map(name).zip(values).collect());
        }

        let repeated =
            |_| ConversionError::new(Reason::InvalidJson, "an object in which a name occurs twice");
        self.convert(expected, |scalar| match (arena.json(scalar.field.value), self.encoding()) {
            (raw, Encoding::Map(keys, values)) if raw.starts_with('[') => {
                let pair = |raw| match map_entry(raw).as_deref() {
                    Ok(&[key, value]) => Ok((Cow::Borrowed(key), value)),
                    _ => Err(schema_mismatch()),
                };
                let pairs = json::elements(raw).map_err(|_| schema_mismatch())?.into_iter().map(pair);
                let pairs: json::Members<'b> = pairs.collect::<Result<_, _>>()?;
                json::check_unique(&pairs).map_err(repeated)?;
                let typed = |raw, schema| FieldValue::from(JsonNode { raw, schema: Some(schema) });
                let entry =
                    |(key, value): (Cow<'b, str>, _)| (typed(arena.keep(&key), keys), typed(value, values));
                Ok(pairs.into_iter().map(entry).collect())
            }
            _ if scalar.is_decimal() => Err(ConversionError::new(Reason::WrongType, "a number")),
            (raw, _) if !self.is_object() => Err(value::wrong_type(raw)),
            _ if !takes_objects => Err(schema_mismatch()),
            (raw, encoding) => {
                let invalid =
                    |_| ConversionError::new(Reason::InvalidUtf8, "a name that is not valid Unicode");
                let members = json::fields(raw).map_err(invalid)?;
                json::check_unique(&members).map_err(repeated)?;
                let entry = |(key, raw): &(Cow<'b, str>, &'b str)| {
                    (name(key), JsonNode { raw, schema: encoding.field(key) }.into())
                };
                Ok(members.iter().map(entry).collect())
            }
        })
    }

    /// Fails if the value is a row, and one of its columns is the placeholder for an unchanged value.
    pub(super) fn refuse_placeholders_in_row(self, expected: &dyn Expected) -> Result<(), TypeError> {
        let columns = if self.is_row() { self.entries(expected)? } else { Vec::new() };
        columns.into_iter().try_for_each(|(name, value)| {
            let name = name.value.as_text().unwrap_or_default();
            self.part(value)?.refuse_placeholder().map_err(|error| error.in_field(name))
        })
    }

    /// Visits an object as an enum. The variant is the name of the object's schema, or else the name of its
    /// only field that is not null. An object with a variant among several fields is an error, because it could
    /// otherwise be taken for an unknown type.
    pub(super) fn visit_variant<'de, V: Visitor<'de>>(
        self,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, TypeError> {
        let full_name = self.schema().and_then(|schema| schema.name.as_deref());
        let mut names = full_name.into_iter().chain(full_name.and_then(|name| name.rsplit('.').next()));
        if let Some(name) = names.find(|name| variants.contains(name)) {
            return visitor.visit_enum(VariantReader { name, content: self, needs_null: false });
        }

        let mut entries = self.entries(&visitor)?;
        let is_variant =
            |(name, _): &Entry<'b>| name.value.as_text().is_some_and(|name| variants.contains(&name));
        // With a schema, null stands for an alternative that is not set. Without one, it may be a unit variant.
        let may_be_unit_variant = self.schema().is_none() && entries.iter().any(is_variant);
        if entries.len() > 1 {
            entries.retain(|(_, value)| !value.value.is_null());
        }

        let is_ambiguous = match &entries[..] {
            [entry @ (_, content)] => may_be_unit_variant && !is_variant(entry) && !content.value.is_object(),
            several => several.iter().any(is_variant),
        };
        if is_ambiguous {
            let fault =
                ConversionError::new(Reason::WrongType, "an object that has other fields beside a variant");
            return Err(TypeError::from_fault(&fault, &visitor));
        }

        let only_field = match entries[..] {
            [(name, value)] => name.value.as_text().map(|name| (name, value)),
            _ => None,
        };

        match (only_field.filter(|(name, _)| full_name.is_none() || variants.contains(name)), full_name) {
            (Some((name, value)), _) => {
                let is_known = variants.contains(&name);
                // The only field of a branch of an Avro union is no unknown type. Its record may have a
                // variant.
                let needs_null = is_known || self.lacks_type_name();
                let variant = VariantReader { name, content: self.part(value)?, needs_null };
                visitor
                    .visit_enum(variant)
                    .map_err(|error| if is_known { error.in_field(name) } else { error })
            }
            // The enum may have a variant for all other names.
            (None, Some(name)) => {
                visitor.visit_enum(VariantReader { name, content: self, needs_null: false })
            }
            (None, None) => {
                let fault =
                    ConversionError::new(Reason::WrongType, "an object that does not have exactly one field");
                Err(TypeError::from_fault(&fault, &visitor))
            }
        }
    }
}

fn schema_mismatch() -> ConversionError {
    ConversionError::new(Reason::InvalidJson, "a value that does not match its schema")
}

struct ElementReader<'e, 'b> {
    array: ValueDeserializer<'e, 'b>,
    rest: std::iter::Enumerate<std::vec::IntoIter<JsonNode<'b>>>,
}

impl<'de> SeqAccess<'de> for ElementReader<'_, '_> {
    type Error = TypeError;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, TypeError> {
        let Some((index, node)) = self.rest.next() else { return Ok(None) };
        seed.deserialize(self.array.part(node.into())?).map(Some).map_err(|error| error.in_element(index))
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.rest.len())
    }
}

/// A byte of a string that is only assumed to be Base64. It fills no other type than `u8`, because a JSON
/// document such as `null` is valid Base64 too.
struct GuessedByte(u8);

impl IntoDeserializer<'_, TypeError> for GuessedByte {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

impl<'de> Deserializer<'de> for GuessedByte {
    type Error = TypeError;

    fn deserialize_u8<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TypeError> {
        visitor.visit_u8(self.0)
    }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, TypeError> {
        Err(TypeError::new(Reason::WrongType, "expected an array, but found a string"))
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit unit_struct
        newtype_struct seq tuple tuple_struct map struct enum identifier ignored_any
    }
}

struct EntryReader<'e, 'b> {
    map: ValueDeserializer<'e, 'b>,
    /// Whether the keys are names of fields, which a message may show. The keys of a map are content.
    has_names: bool,
    rest: std::vec::IntoIter<Entry<'b>>,
    /// The entry whose key has been read.
    current: Option<Entry<'b>>,
}

impl<'de> MapAccess<'de> for EntryReader<'_, '_> {
    type Error = TypeError;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, TypeError> {
        self.current = self.rest.next();
        let Some((key, _)) = self.current else { return Ok(None) };
        let key = seed.deserialize(self.map.plain_part(key, Role::MapKey)?);
        key.map(Some).map_err(|error| if self.has_names { error } else { error.in_entry() })
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, TypeError> {
        let (key, value) = self.current.take().ok_or_else(|| TypeError::custom("a value before its key"))?;
        seed.deserialize(self.map.part(value)?).map_err(|error| match key.value.as_text() {
            Some(name) if self.has_names => error.in_field(name),
            _ => error.in_entry(),
        })
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.rest.len())
    }
}

struct VariantReader<'e, 'b> {
    name: &'b str,
    content: ValueDeserializer<'e, 'b>,
    /// Whether a unit variant accepts only null. It ignores the content of an unknown type, and that of a
    /// type which the schema names.
    needs_null: bool,
}

impl<'de> EnumAccess<'de> for VariantReader<'_, '_> {
    type Error = TypeError;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> Result<(V::Value, Self), TypeError> {
        Ok((seed.deserialize(IntoDeserializer::<TypeError>::into_deserializer(self.name))?, self))
    }
}

impl<'de> VariantAccess<'de> for VariantReader<'_, '_> {
    type Error = TypeError;

    fn unit_variant(self) -> Result<(), TypeError> {
        if self.needs_null { <()>::deserialize(self.content) } else { Ok(()) }
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, TypeError> {
        seed.deserialize(self.content)
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, TypeError> {
        self.content.deserialize_tuple(length, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, TypeError> {
        self.content.visit_entries(Some(fields), visitor)
    }
}
