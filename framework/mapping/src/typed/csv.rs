//! Deserializes a line of CSV into a struct, whose fields name the values in order.

use oncesink_engine::Reason;
use serde::de::{DeserializeSeed, Deserializer, SeqAccess, Visitor};

use super::deserializer::{Role, ValueDeserializer};
use super::error::TypeError;
use crate::convert::ConversionContext;
use crate::decode::csv::CsvFormat;
use crate::decode::object::FieldValue;
use crate::value::Value;

pub(super) struct CsvDeserializer<'e, 'b> {
    pub(super) text: &'b str,
    pub(super) delimiter: char,
    pub(super) context: ConversionContext<'e, 'b>,
}

fn invalid(message: String) -> TypeError {
    TypeError::new(Reason::InvalidRecord, message)
}

impl<'de> Deserializer<'de> for CsvDeserializer<'_, '_> {
    type Error = TypeError;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, TypeError> {
        Err(invalid("CSV can only be decoded into a struct with named fields".to_owned()))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, TypeError> {
        let names = fields.iter().map(|name| (*name).to_owned()).collect();
        let format = CsvFormat::new(names, Some(&self.delimiter.to_string())).map_err(invalid)?;
        let line =
            format.only_line(self.text).map_err(|error| TypeError::new(error.reason, error.message))?;
        let values = line.iter().map(|text| {
            let value =
                text.as_deref().map_or(Value::Null, |text| Value::Text(self.context.arena.keep(text)));
            // Like the key of a map, each value is a string whatever its type is.
            ValueDeserializer::of_field(FieldValue::without_schema(value), self.context)
                .with_role(Role::MapKey)
        });
        visitor.visit_seq(CsvValues(fields.iter().copied().zip(values)))
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit
        unit_struct newtype_struct seq tuple tuple_struct map enum identifier ignored_any
    }
}

/// The remaining values of a line, each with the name of its field.
struct CsvValues<I>(I);

impl<'de, D, I> SeqAccess<'de> for CsvValues<I>
where
    D: Deserializer<'de, Error = TypeError>,
    I: Iterator<Item = (&'static str, D)>,
{
    type Error = TypeError;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, TypeError> {
        self.0
            .next()
            .map(|(name, value)| seed.deserialize(value).map_err(|error| error.in_field(name)))
            .transpose()
    }
}
