//! A serde deserializer for configuration nodes. It gives a third party's `Config` the same errors as our own
//! options, with the file, the line and the most similar option.
//!
//! An error message must not quote a string, because it may be a secret.

use std::fmt;

use serde::de::value::StrDeserializer;
use serde::de::{
    self, DeserializeOwned, DeserializeSeed, EnumAccess, Error as _, IntoDeserializer, MapAccess, SeqAccess,
    Unexpected, VariantAccess, Visitor,
};

use super::error::{ConfigError, Location, hint};
use super::tree::{ConfigNode, Value};
use super::with_topics::SinkConfigDeserializer;
use super::{located, section};

pub(crate) fn from_node<C: DeserializeOwned>(node: ConfigNode, topics: &[String]) -> Result<C, ConfigError> {
    C::deserialize(SinkConfigDeserializer { node: node.clone(), topics }).map_err(|failed| {
        let at = failed.at.as_ref().unwrap_or(&node.at);
        ConfigError::one(at, node.hidden_in(failed.to_string()))
    })
}

/// A deserialization error. Its location and path are filled in by the innermost table or value that knows
/// them.
#[derive(Debug)]
pub(crate) struct DeserializeError {
    at: Option<Location>,
    path: Option<String>,
    what: DeserializeErrorKind,
}

#[derive(Debug)]
enum DeserializeErrorKind {
    Message(String),
    UnknownKey { key: String, known: &'static [&'static str] },
    UnknownValue { value: String, known: &'static [&'static str] },
    Missing(&'static str),
}

impl DeserializeError {
    fn new(what: DeserializeErrorKind) -> Self {
        Self { at: None, path: None, what }
    }

    fn at(mut self, at: &Location, path: &str) -> Self {
        self.at.get_or_insert_with(|| at.clone());
        self.path.get_or_insert_with(|| path.to_owned());
        self
    }
}

impl fmt::Display for DeserializeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = self.path.as_deref().unwrap_or_default();
        match &self.what {
            DeserializeErrorKind::Message(message) => write!(f, "{path}: {message}"),
            DeserializeErrorKind::UnknownKey { key, known } => {
                f.write_str(&section::unknown(key, path, known))
            }
            DeserializeErrorKind::UnknownValue { value, known } => {
                write!(f, "{path}: unknown value {value:?}{}", hint(value, known))
            }
            DeserializeErrorKind::Missing(key) => write!(f, "option {key:?} is missing in [{path}]"),
        }
    }
}

impl std::error::Error for DeserializeError {}

impl de::Error for DeserializeError {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self::new(DeserializeErrorKind::Message(message.to_string()))
    }

    fn invalid_type(found: Unexpected<'_>, expected: &dyn de::Expected) -> Self {
        Self::custom(format!("expected {expected}, found {}", kind_of(found)))
    }

    fn invalid_value(found: Unexpected<'_>, expected: &dyn de::Expected) -> Self {
        match found {
            Unexpected::Signed(_) | Unexpected::Unsigned(_) => {
                Self::custom(format!("expected {expected}, found {found}"))
            }
            found => Self::invalid_type(found, expected),
        }
    }

    fn unknown_field(key: &str, known: &'static [&'static str]) -> Self {
        Self::new(DeserializeErrorKind::UnknownKey { key: key.to_owned(), known })
    }

    fn unknown_variant(value: &str, known: &'static [&'static str]) -> Self {
        Self::new(DeserializeErrorKind::UnknownValue { value: value.to_owned(), known })
    }

    fn missing_field(key: &'static str) -> Self {
        Self::new(DeserializeErrorKind::Missing(key))
    }
}

fn kind_of(found: Unexpected<'_>) -> String {
    match found {
        Unexpected::Str(_) => "a string".to_owned(),
        Unexpected::Bytes(_) => "bytes".to_owned(),
        other => other.to_string(),
    }
}

/// Defines the methods for numbers and booleans. A value from an environment variable is a string, and is
/// parsed.
macro_rules! scalars {
    ($($method:ident $visit:ident $type:ty, $name:literal;)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DeserializeError> {
            match &self.value {
                Value::Text(text) if self.at.is_variable() => match text.expose().parse::<$type>() {
                    Ok(value) => visitor.$visit(value),
                    Err(_) => Err(DeserializeError::custom(concat!("expected ", $name, ", found other text"))),
                },
                _ => return self.deserialize_any(visitor),
            }
            .map_err(|failed: DeserializeError| failed.at(&self.at, &self.path))
        }
    )*};
}

impl<'de> de::Deserializer<'de> for ConfigNode {
    type Error = DeserializeError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DeserializeError> {
        let Self { at, path, value } = self;
        match value {
            // Secret files are read again here, because a sink's configuration is rebuilt for every
            // connection.
            Value::Text(text) => {
                text.current().map_err(DeserializeError::custom).and_then(|text| visitor.visit_string(text))
            }
            Value::Integer(number) => visitor.visit_i64(number),
            Value::Float(number) => visitor.visit_f64(number),
            Value::Boolean(boolean) => visitor.visit_bool(boolean),
            Value::Time(time) => visitor.visit_string(time),
            Value::List(items) => visitor.visit_seq(ListAccess(items.into_iter())),
            Value::Table(table) => visitor.visit_map(TableAccess { entries: table.into_iter(), value: None }),
        }
        .map_err(|failed: DeserializeError| failed.at(&at, &path))
    }

    scalars! {
        deserialize_bool visit_bool bool, "true or false";
        deserialize_i8 visit_i8 i8, "a whole number";
        deserialize_i16 visit_i16 i16, "a whole number";
        deserialize_i32 visit_i32 i32, "a whole number";
        deserialize_i64 visit_i64 i64, "a whole number";
        deserialize_u8 visit_u8 u8, "a whole number";
        deserialize_u16 visit_u16 u16, "a whole number";
        deserialize_u32 visit_u32 u32, "a whole number";
        deserialize_u64 visit_u64 u64, "a whole number";
        deserialize_f32 visit_f32 f32, "a number";
        deserialize_f64 visit_f64 f64, "a number";
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DeserializeError> {
        match &self.value {
            Value::Text(text) if self.at.is_variable() => {
                let items = section::listed(text.expose()).map_err(DeserializeError::custom);
                items
                    .and_then(|items| {
                        visitor.visit_seq(de::value::SeqDeserializer::<_, DeserializeError>::new(
                            items.into_iter(),
                        ))
                    })
                    .map_err(|failed| failed.at(&self.at, &self.path))
            }
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DeserializeError> {
        visitor.visit_some(self)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> Result<V::Value, DeserializeError> {
        if name == located::NAME {
            // The location is passed as `Value::Time`, the one kind of text in which no reference is
            // replaced.
            let place = Self {
                at: self.at.clone(),
                path: self.path.clone(),
                value: Value::Time(self.at.to_string()),
            };
            return visitor.visit_seq(ListAccess(vec![place, self].into_iter()));
        }
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _name: &'static str,
        _variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DeserializeError> {
        let Self { at, path, value } = self;
        match value {
            Value::Text(text) => visitor.visit_enum(text.expose().into_deserializer()),
            Value::Table(table) if table.len() == 1 => match table.into_iter().next() {
                Some((name, content)) => visitor.visit_enum(VariantReader { name, content }),
                None => Err(DeserializeError::custom("expected one key")),
            },
            other => Err(DeserializeError::custom(format!(
                "expected a string or a table of one key, found {}",
                other.kind()
            ))),
        }
        .map_err(|failed| failed.at(&at, &path))
    }

    serde::forward_to_deserialize_any! {
        i128 u128 char str string bytes byte_buf unit unit_struct tuple tuple_struct map struct identifier ignored_any
    }
}

pub(super) struct ListAccess(pub(super) std::vec::IntoIter<ConfigNode>);

impl<'de> SeqAccess<'de> for ListAccess {
    type Error = DeserializeError;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, DeserializeError> {
        let Some(node) = self.0.next() else { return Ok(None) };
        let (at, path) = (node.at.clone(), node.path.clone());
        seed.deserialize(node).map(Some).map_err(|failed| failed.at(&at, &path))
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.0.len())
    }
}

struct TableAccess {
    entries: std::collections::btree_map::IntoIter<String, ConfigNode>,
    value: Option<ConfigNode>,
}

impl<'de> MapAccess<'de> for TableAccess {
    type Error = DeserializeError;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, DeserializeError> {
        let Some((key, node)) = self.entries.next() else { return Ok(None) };
        // The section of an unknown option is the value's path without its last part.
        let parent = node.path.strip_suffix(&key).map_or("", |parent| parent.trim_end_matches('.'));
        let read = seed
            .deserialize(StrDeserializer::<DeserializeError>::new(&key))
            .map_err(|failed| failed.at(&node.at, parent))?;
        self.value = Some(node);
        Ok(Some(read))
    }

    fn next_value_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<T::Value, DeserializeError> {
        match self.value.take() {
            Some(node) => {
                let (at, path) = (node.at.clone(), node.path.clone());
                seed.deserialize(node).map_err(|failed| failed.at(&at, &path))
            }
            None => Err(DeserializeError::custom("a value was requested before its key")),
        }
    }
}

struct VariantReader {
    name: String,
    content: ConfigNode,
}

impl<'de> EnumAccess<'de> for VariantReader {
    type Error = DeserializeError;
    type Variant = ConfigNode;

    fn variant_seed<T: DeserializeSeed<'de>>(
        self,
        seed: T,
    ) -> Result<(T::Value, ConfigNode), DeserializeError> {
        let name = seed.deserialize(StrDeserializer::<DeserializeError>::new(&self.name))?;
        Ok((name, self.content))
    }
}

impl<'de> VariantAccess<'de> for ConfigNode {
    type Error = DeserializeError;

    fn unit_variant(self) -> Result<(), DeserializeError> {
        Err(DeserializeError::custom("takes no further value").at(&self.at, &self.path))
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, DeserializeError> {
        seed.deserialize(self)
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, DeserializeError> {
        de::Deserializer::deserialize_any(self, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DeserializeError> {
        de::Deserializer::deserialize_any(self, visitor)
    }
}
