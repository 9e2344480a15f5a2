//! [`ValueDeserializer`], the serde deserializer for a decoded value and its schema.
//!
//! Invariant: a type that does not say what it wants (`deserialize_any`) receives a form that no visitor can
//! silently change. So a decimal is a string and not a float, and bytes are a sequence and not base64.

use oncesink_engine::Reason;
use serde::de::value::SeqDeserializer;
use serde::de::{DeserializeOwned, Deserializer, Error, Expected, IntoDeserializer, Visitor};

use super::error::TypeError;
use super::scalar::{Scalar, exact_double};
use super::unchanged;
use crate::convert::ConversionContext;
use crate::decode::debezium::FULL_IDENTITY;
use crate::decode::debezium::{is_unavailable, may_be_unavailable};
use crate::decode::document::Document;
use crate::decode::object::FieldValue;
use crate::decode::schema::{Encoding, LogicalType, Schema};
use crate::value::{self, ConversionError, Value};

/// The name of the newtype by which `serde_json::value::RawValue` asks for JSON text.
const RAW_JSON: &str = "$serde_json::private::RawValue";

/// What a [`ValueDeserializer`] reads.
#[derive(Clone, Copy)]
pub(super) enum Input<'e, 'b> {
    /// A whole key or value. Its fields can be read without printing it as JSON.
    Document(&'e Document<'b>),
    Field(FieldValue<'b>),
}

/// The part that a value plays, where that changes how it is read.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Role {
    Ordinary,
    /// The field `before` or `after` of a change event.
    Row,
    /// A flattened change event. It has fields of Debezium beside the columns.
    FlattenedRow,
    /// A field of a row, which can be the placeholder for an unchanged value.
    Column,
    /// The key of a map's entry. JSON writes it as a string, whatever its type is.
    MapKey,
    /// A part of a value whose schema hides the names of its types.
    Unnamed,
}

/// Deserializes one value. The syntax of its JSON must have been checked.
#[derive(Clone, Copy)]
pub(super) struct ValueDeserializer<'e, 'b> {
    pub(super) input: Input<'e, 'b>,
    pub(super) context: ConversionContext<'e, 'b>,
    pub(super) role: Role,
    /// The number of objects and arrays around the value.
    pub(super) depth: usize,
}

impl<'e, 'b> ValueDeserializer<'e, 'b> {
    pub(super) fn of_document(document: &'e Document<'b>, context: ConversionContext<'e, 'b>) -> Self {
        Self { input: Input::Document(document), context, role: Role::Ordinary, depth: 0 }
    }

    pub(super) fn of_field(field: FieldValue<'b>, context: ConversionContext<'e, 'b>) -> Self {
        Self { input: Input::Field(field), context, role: Role::Ordinary, depth: 0 }
    }

    pub(super) fn with_role(self, role: Role) -> Self {
        Self { role, ..self }
    }

    pub(super) fn read<T: DeserializeOwned>(self) -> Result<T, TypeError> {
        T::deserialize(self)
    }

    pub(super) fn schema(self) -> Option<&'b Schema> {
        match self.input {
            Input::Document(document) => document.schema,
            Input::Field(field) => field.schema,
        }
    }

    pub(super) fn encoding(self) -> &'b Encoding {
        self.schema().map_or(&Encoding::Plain, |schema| &schema.encoding)
    }

    fn is_null(self) -> bool {
        matches!(self.input, Input::Field(field) if field.value.is_null())
    }

    pub(super) fn is_object(self) -> bool {
        match self.input {
            Input::Document(document) => document.starts_with(b'{'),
            Input::Field(field) => field.value.is_object(),
        }
    }

    fn is_placeholder(self) -> bool {
        let Input::Field(FieldValue { value, .. }) = self.input else { return false };
        (matches!(value, Value::Json(_)) || may_be_unavailable(&value))
            && is_unavailable(self.context.arena.json(value))
    }

    /// Fails if the value is a column's placeholder, which must not be taken for data.
    pub(super) fn refuse_placeholder(self) -> Result<(), TypeError> {
        if self.role != Role::Column || !self.is_placeholder() {
            return Ok(());
        }
        Err(TypeError::new(
            Reason::WrongType,
            format!(
                "found Debezium's placeholder for an unchanged value; give the field the type MaybeUnchanged, \
                 or set {FULL_IDENTITY}"
            ),
        ))
    }

    pub(super) fn scalar(self) -> Result<Scalar<'e, 'b>, TypeError> {
        self.refuse_placeholder()?;
        let field = match self.input {
            Input::Document(document) => document.node().into(),
            Input::Field(field) => field,
        };
        Ok(Scalar { field, context: self.context })
    }

    pub(super) fn convert<T>(
        self,
        expected: &dyn Expected,
        convert: impl FnOnce(Scalar<'e, 'b>) -> Result<T, ConversionError>,
    ) -> Result<T, TypeError> {
        convert(self.scalar()?).map_err(|fault| TypeError::from_fault(&fault, expected))
    }

    fn visit_number<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TypeError> {
        let digits = self.convert(&visitor, Scalar::digits)?;
        if let Ok(number) = digits.parse() {
            return visitor.visit_u64(number);
        }
        // An integer cannot keep the sign of a negative zero.
        if let Ok(number @ ..0) = digits.parse::<i64>() {
            return visitor.visit_i64(number);
        }
        let number = exact_double(&digits).map_err(|fault| TypeError::from_fault(&fault, &visitor))?;
        visitor.visit_f64(number)
    }

    pub(super) fn visit_byte_sequence<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TypeError> {
        SeqDeserializer::new(self.convert(&visitor, Scalar::bytes)?.into_iter()).deserialize_any(visitor)
    }

    fn visit_raw_json<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TypeError> {
        self.refuse_placeholders_in_row(&visitor)?;
        let json = self.convert(&visitor, Scalar::json)?;
        let mut json = serde_json::Deserializer::from_reader(json.as_bytes());
        json.deserialize_newtype_struct(RAW_JSON, visitor).map_err(TypeError::custom)
    }
}

/// Implements methods of [`Deserializer`] that convert the value and pass it to one method of the visitor.
macro_rules! scalars {
    ($($method:ident: $convert:ident => $visit:ident,)+) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TypeError> {
            let value = self.convert(&visitor, Scalar::$convert)?;
            visitor.$visit(value)
        }
    )+};
}

impl<'de> Deserializer<'de> for ValueDeserializer<'_, '_> {
    type Error = TypeError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TypeError> {
        // A decimal or a time can be encoded as an object.
        let is_document = self.schema().is_none_or(|schema| schema.logical_type == LogicalType::Document);
        if self.is_object() && is_document {
            return self.deserialize_map(visitor);
        }

        let scalar = self.scalar()?;
        let value = scalar.field.value;
        match self.encoding() {
            _ if value.is_null() => visitor.visit_unit(),
            _ if scalar.is_decimal() => self.deserialize_str(visitor),
            Encoding::Json => self.embedded_json(&visitor)?.deserialize_any(visitor),
            Encoding::Bytes => self.visit_byte_sequence(visitor),
            Encoding::Map(..) => self.deserialize_map(visitor),
            _ if value.is_array() => self.deserialize_seq(visitor),
            Encoding::Bits(_) | Encoding::Duration(_) => self.visit_number(visitor),
            Encoding::Struct(_) if value.is_object() => self.deserialize_str(visitor),
            Encoding::Plain
            | Encoding::Float32
            | Encoding::Document
            | Encoding::Struct(_)
            | Encoding::Array(_) => match value {
                Value::Bool(truth) => visitor.visit_bool(truth),
                _ if value.is_number() => self.visit_number(visitor),
                _ if value.is_object() => self.deserialize_map(visitor),
                // NaN and infinity stay strings, because `serde_json::Value` would make null of them.
                _ => visitor.visit_str(&self.convert(&"a string", |_| match value.as_text() {
                    Some(text) => Ok(text.into()),
                    None => value::text(self.context.arena.json(value)),
                })?),
            },
            _ => self.deserialize_str(visitor),
        }
    }

    scalars! {
        deserialize_i8: integer => visit_i8,
        deserialize_i16: integer => visit_i16,
        deserialize_i32: integer => visit_i32,
        deserialize_i64: integer => visit_i64,
        deserialize_i128: integer => visit_i128,
        deserialize_u8: integer => visit_u8,
        deserialize_u16: integer => visit_u16,
        deserialize_u32: integer => visit_u32,
        deserialize_u64: integer => visit_u64,
        deserialize_u128: integer => visit_u128,
        deserialize_f32: single => visit_f32,
        deserialize_f64: double => visit_f64,
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TypeError> {
        let truth = self.convert(&visitor, |scalar| match scalar.field.value.as_text() {
            Some(word @ ("true" | "false")) if self.role == Role::MapKey => Ok(word == "true"),
            _ => scalar.boolean(),
        })?;
        visitor.visit_bool(truth)
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TypeError> {
        let text = self.convert(&visitor, Scalar::text)?;
        visitor.visit_str(&text)
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TypeError> {
        self.deserialize_str(visitor)
    }

    fn deserialize_char<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TypeError> {
        self.deserialize_str(visitor)
    }

    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TypeError> {
        self.deserialize_str(visitor)
    }

    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TypeError> {
        if self.scalar()?.field.value.is_array() {
            return self.deserialize_seq(visitor);
        }
        let bytes = self.convert(&visitor, Scalar::bytes)?;
        visitor.visit_byte_buf(bytes)
    }

    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TypeError> {
        self.deserialize_bytes(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TypeError> {
        if self.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> Result<V::Value, TypeError> {
        match name {
            unchanged::NEWTYPE_NAME if self.is_placeholder() => visitor.visit_unit(),
            RAW_JSON => self.visit_raw_json(visitor),
            _ => visitor.visit_newtype_struct(self),
        }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TypeError> {
        self.visit_elements(visitor)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, TypeError> {
        self.visit_elements(visitor)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: usize,
        visitor: V,
    ) -> Result<V::Value, TypeError> {
        self.visit_elements(visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TypeError> {
        self.visit_entries(None, visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, TypeError> {
        self.visit_entries(Some(fields), visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        enum_name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, TypeError> {
        // A text that is not JSON is the name of a variant.
        if self.has_embedded_json('{')
            && let Ok(document) = self.embedded_json(&visitor)
        {
            return document.deserialize_enum(enum_name, variants, visitor);
        }
        if self.is_object() {
            return self.visit_variant(variants, visitor);
        }
        let name = self.convert(&visitor, Scalar::text)?;
        visitor.visit_enum(name.into_deserializer())
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TypeError> {
        visitor.visit_unit()
    }

    serde::forward_to_deserialize_any! { unit unit_struct }
}
