//! Gives a sink's configuration access to the `topics` of its section, which is not one of its own options.

use std::fmt;
use std::marker::PhantomData;

use serde::de::{Deserialize, Deserializer, Error, SeqAccess, Visitor};

use super::de::{DeserializeError, ListAccess};
use super::tree::{ConfigNode, Value};
use crate::model::topics::Topics;

/// The name of the newtype by which [`SinkConfigDeserializer`] recognizes a request for the topics.
const NAME: &str = "oncesink::WithTopics";

/// A sink's whole configuration, and the topics that the sink reads.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ConfigWithTopics<T> {
    /// The configuration.
    pub value: T,
    /// The sink's topics. The list is empty if the configuration does not come from a file.
    pub topics: Topics,
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for ConfigWithTopics<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_newtype_struct(NAME, ConfigWithTopicsVisitor(PhantomData))
    }
}

/// Takes the topics and the value from [`SinkConfigDeserializer`], and only the value from any other
/// deserializer.
struct ConfigWithTopicsVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for ConfigWithTopicsVisitor<T> {
    type Value = ConfigWithTopics<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the options of a sink")
    }

    fn visit_newtype_struct<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        Ok(ConfigWithTopics { value: T::deserialize(deserializer)?, topics: Topics::default() })
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut both: A) -> Result<Self::Value, A::Error> {
        let listed: Vec<String> = both.next_element()?.unwrap_or_default();
        Ok(ConfigWithTopics {
            topics: Topics::parse(listed).map_err(A::Error::custom)?,
            value: both.next_element()?.ok_or_else(|| A::Error::invalid_length(1, &self))?,
        })
    }
}

/// The deserializer for a sink's configuration. It behaves like its node, and also supplies
/// [`ConfigWithTopics`].
pub(super) struct SinkConfigDeserializer<'t> {
    pub(super) node: ConfigNode,
    pub(super) topics: &'t [String],
}

impl<'de> Deserializer<'de> for SinkConfigDeserializer<'_> {
    type Error = DeserializeError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DeserializeError> {
        self.node.deserialize_any(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DeserializeError> {
        visitor.visit_some(self)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> Result<V::Value, DeserializeError> {
        let Self { node, topics } = self;
        if name != NAME {
            return node.deserialize_newtype_struct(name, visitor);
        }
        let beside = |value| ConfigNode { at: node.at.clone(), path: node.path.clone(), value };
        // `Value::Time` is the one kind of text in which no reference is replaced.
        let listed = topics.iter().map(|topic| beside(Value::Time(topic.clone()))).collect();
        let listed = beside(Value::List(listed));
        visitor.visit_seq(ListAccess(vec![listed, node].into_iter()))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DeserializeError> {
        self.node.deserialize_enum(name, variants, visitor)
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit unit_struct
        seq tuple tuple_struct map struct identifier ignored_any
    }
}
