//! [`Decode`], with which a custom sink deserializes a record of any format into its own serde types.
//!
//! The decoders and the conversion rules are those of the table sinks. A Rust type takes the place of a
//! column's type, so a `String` receives what a text column would.
//!
//! Invariant: nothing that borrows from a record outlives a call, so a sink may decode between two `await`s.

mod change;
mod compound;
mod csv;
mod deserializer;
mod error;
mod scalar;
#[cfg(test)]
mod tests;
mod unchanged;

use oncesink_engine::{Reason, Record, SinkError};
use serde::de::DeserializeOwned;

pub use self::change::{Change, Operation};
use self::deserializer::ValueDeserializer;
pub use self::unchanged::MaybeUnchanged;
use crate::convert::ConversionContext;
use crate::decode::arena::RecordArena;
use crate::decode::document::{Document, DocumentDecoder};
use crate::decode::error::RecordError;
use crate::decode::json;
use crate::decode::key::RecordKey;
use crate::decode::object::FieldValue;
use crate::value::Value;

/// Adds methods to [`Record`] that deserialize its key and its value, whatever their format is.
///
/// The formats are plain JSON, the Kafka Connect envelope, Avro, Protobuf and JSON Schema. The methods never
/// wait for the schema registry. If a schema has not been fetched yet, they return an error. The framework
/// then discards the sink's result, fetches the schema and calls the sink again.
///
/// Every error marks the record as bad. Its message names the field, and never quotes a value.
///
/// This trait is sealed, so that it can gain methods.
pub trait Decode: sealed::Sealed {
    /// Deserializes the value. Use an `Option` to receive `None` for a tombstone or the value `null`.
    ///
    /// # Errors
    ///
    /// Returns a bad record if the value cannot be decoded or does not fit `T`. The reason is `tombstone` if
    /// there is no value and `T` needs one.
    fn decode<T: DeserializeOwned>(&self) -> Result<T, SinkError>;

    /// Returns a value that is plain text.
    ///
    /// # Errors
    ///
    /// Returns a bad record if there is no value or if it is not UTF-8.
    fn decode_text(&self) -> Result<&str, SinkError>;

    /// Deserializes a value that is one line of CSV. `T` is a struct with one field for each value, in order.
    /// An empty value without quotes is null.
    ///
    /// # Errors
    ///
    /// Returns a bad record if the line is malformed, is a header, or does not fit `T`.
    fn decode_csv<T: DeserializeOwned>(&self, delimiter: char) -> Result<T, SinkError>;

    /// Deserializes the key. A key that is plain text is read as a string. Use an `Option` to receive `None`
    /// for a record without a key.
    ///
    /// # Errors
    ///
    /// Returns a bad record if the key cannot be decoded or does not fit `K`. The reason is `no_key` if there
    /// is no key and `K` needs one.
    fn decode_key<K: DeserializeOwned>(&self) -> Result<K, SinkError>;

    /// Reads the record as a Debezium change event, which may have been flattened. [`Change`] describes the
    /// type parameters. To read other fields of the event, such as `source`, also call [`Decode::decode`].
    ///
    /// # Errors
    ///
    /// Returns a bad record if the event is malformed, or if its key or a row does not fit its type. That
    /// includes Debezium's placeholder for an unchanged value, unless the field is a [`MaybeUnchanged`].
    fn decode_change<K: DeserializeOwned, R: DeserializeOwned, B: DeserializeOwned>(
        &self,
    ) -> Result<Change<K, R, B>, SinkError>;
}

mod sealed {
    pub trait Sealed {}
    impl Sealed for oncesink_engine::Record<'_> {}
}

impl Decode for Record<'_> {
    fn decode<T: DeserializeOwned>(&self) -> Result<T, SinkError> {
        let arena = RecordArena::keeping_nanoseconds();
        let context = ConversionContext::generic(&arena);
        let value = value_of(self, &mut DocumentDecoder::new(true, &arena));
        let result = value.and_then(|value| match value {
            Some(value) => ValueDeserializer::of_document(&value, context).read().map_err(RecordError::from),
            None => absent(context, Reason::Tombstone, "a record without a value"),
        });
        result.map_err(|error| error.into_bad_record(self).into())
    }

    fn decode_text(&self) -> Result<&str, SinkError> {
        let value = self.value().ok_or_else(|| self.bad(Reason::Tombstone, "a record without a value"))?;
        str::from_utf8(value).map_err(|_| self.bad(Reason::InvalidUtf8, "the value is not UTF-8 text"))
    }

    fn decode_csv<T: DeserializeOwned>(&self, delimiter: char) -> Result<T, SinkError> {
        let arena = RecordArena::keeping_nanoseconds();
        let (text, context) = (self.decode_text()?, ConversionContext::generic(&arena));
        T::deserialize(csv::CsvDeserializer { text, delimiter, context })
            .map_err(|error| RecordError::from(error).into_bad_record(self).into())
    }

    fn decode_key<K: DeserializeOwned>(&self) -> Result<K, SinkError> {
        let arena = RecordArena::keeping_nanoseconds();
        let key = RecordKey::decode(self, &mut DocumentDecoder::new(true, &arena));
        let result = key.and_then(|key| read_key(&key, ConversionContext::generic(&arena)));
        result.map_err(|error| error.into_bad_record(self).into())
    }

    fn decode_change<K: DeserializeOwned, R: DeserializeOwned, B: DeserializeOwned>(
        &self,
    ) -> Result<Change<K, R, B>, SinkError> {
        let arena = RecordArena::keeping_nanoseconds();
        change::read(self, &arena).map_err(|error| error.into_bad_record(self).into())
    }
}

/// Returns a record's value with its syntax checked, or `None` for a tombstone and for `null`.
fn value_of<'b>(
    record: &Record<'b>,
    decoder: &mut DocumentDecoder<'b>,
) -> Result<Option<Document<'b>>, RecordError> {
    let Some(value) = decoder.decode_value(record).transpose()?.filter(|value| !value.is_null()) else {
        return Ok(None);
    };
    if value.starts_with(b'{') {
        value.object()?;
    } else {
        json::check_syntax(value.node().raw)?;
    }
    Ok(Some(value))
}

fn read_key<'b, K: DeserializeOwned>(
    key: &RecordKey<'b>,
    context: ConversionContext<'_, 'b>,
) -> Result<K, RecordError> {
    let deserializer = match key {
        RecordKey::Object(object) => ValueDeserializer::of_document(object, context),
        RecordKey::Scalar(node) if node.raw != "null" => ValueDeserializer::of_field((*node).into(), context),
        RecordKey::Text(text) => {
            ValueDeserializer::of_field(FieldValue::without_schema(Value::Text(text)), context)
        }
        RecordKey::None | RecordKey::Scalar(_) => {
            return absent(context, Reason::NoKey, "a record without a key");
        }
    };
    deserializer.read().map_err(|error| RecordError::from(error).with_suffix(" (in the key)"))
}

/// Deserializes a missing key or value as null, and fails with this reason if `T` cannot be null.
fn absent<T: DeserializeOwned>(
    context: ConversionContext<'_, '_>,
    reason: Reason,
    message: &str,
) -> Result<T, RecordError> {
    let null = ValueDeserializer::of_field(FieldValue::without_schema(Value::Null), context);
    null.read().map_err(|_| RecordError::new(reason, message))
}
