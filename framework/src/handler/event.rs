//! The types into which a record is decoded for a handler.

use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

use oncesink_engine::{Headers, Record, SinkError, Slice};
use serde::de::DeserializeOwned;

use super::error::{HandlerError, HandlerResult};
use super::standard;
use crate::decode::{Change, Decode};

/// A type that a handler can receive. A record that does not fit the type is a bad record.
///
/// | Type | Content |
/// |---|---|
/// | Any `T: Deserialize` | The value in JSON, a Kafka Connect envelope, Avro, Protobuf or JSON Schema. |
/// | `Option<T>` | The same, or `None` for a tombstone. |
/// | [`Change`] | A Debezium change event. |
/// | [`Csv`], [`Text`], [`Raw`] | The value as one line of CSV, as text, or as bytes. |
/// | [`Event`] | One of the above, with the key, the headers and the offset. |
///
/// `Format` tells the implementations apart, and the compiler infers it.
#[diagnostic::on_unimplemented(
    message = "a handler cannot receive `{Self}`",
    note = "derive `serde::Deserialize` for it, and use owned fields such as `String`",
    note = "for tombstones, take `Event<Option<T>>` instead of `Option<Event<T>>`"
)]
pub trait FromRecord<Format>: Sized + Send + 'static {
    /// Decodes a record of this slice.
    #[doc(hidden)]
    fn from_record(record: &Record<'_>, slice: &Arc<Slice>) -> Result<Self, SinkError>;
}

pub enum Deserialized {}
pub enum OwnFormat {}

impl<T: DeserializeOwned + Send + 'static> FromRecord<Deserialized> for T {
    fn from_record(record: &Record<'_>, _: &Arc<Slice>) -> Result<Self, SinkError> {
        record.decode()
    }
}

impl<K, R, B> FromRecord<OwnFormat> for Change<K, R, B>
where
    K: DeserializeOwned + Send + 'static,
    R: DeserializeOwned + Send + 'static,
    B: DeserializeOwned + Send + 'static,
{
    fn from_record(record: &Record<'_>, _: &Arc<Slice>) -> Result<Self, SinkError> {
        record.decode_change()
    }
}

/// A value that is one line of CSV. `T` is a struct with one field for each value, in order.
#[derive(Debug)]
#[non_exhaustive]
pub struct Csv<T, const DELIMITER: char = ','> {
    /// The decoded line.
    pub row: T,
}

impl<T: DeserializeOwned + Send + 'static, const DELIMITER: char> FromRecord<OwnFormat>
    for Csv<T, DELIMITER>
{
    fn from_record(record: &Record<'_>, _: &Arc<Slice>) -> Result<Self, SinkError> {
        Ok(Self { row: record.decode_csv(DELIMITER)? })
    }
}

/// A value that is plain UTF-8 text.
#[derive(Debug)]
#[non_exhaustive]
pub struct Text {
    /// The whole value.
    pub text: String,
}

impl FromRecord<OwnFormat> for Text {
    fn from_record(record: &Record<'_>, _: &Arc<Slice>) -> Result<Self, SinkError> {
        Ok(Self { text: record.decode_text()?.to_owned() })
    }
}

/// A value that the handler decodes itself.
#[derive(Debug)]
#[non_exhaustive]
pub struct Raw {
    /// The whole value, or `None` for a tombstone.
    pub bytes: Option<Vec<u8>>,
}

impl FromRecord<OwnFormat> for Raw {
    fn from_record(record: &Record<'_>, _: &Arc<Slice>) -> Result<Self, SinkError> {
        Ok(Self { bytes: record.value().map(<[u8]>::to_vec) })
    }
}

/// A decoded value together with the rest of its record. It dereferences to the value.
pub struct Event<T> {
    /// The decoded value.
    pub value: T,
    slice: Arc<Slice>,
    offset: i64,
}

impl<T: FromRecord<Format>, Format> FromRecord<(Format,)> for Event<T> {
    fn from_record(record: &Record<'_>, slice: &Arc<Slice>) -> Result<Self, SinkError> {
        Ok(Self { value: T::from_record(record, slice)?, slice: Arc::clone(slice), offset: record.offset() })
    }
}

impl<T> Event<T> {
    /// Returns the undecoded record.
    pub fn record(&self) -> Record<'_> {
        let record = self.slice.index_of(self.offset).and_then(|index| self.slice.record(index));
        record.unwrap_or_else(|| unreachable!("an event is made from a record of its slice"))
    }

    /// Returns the name of the topic.
    pub fn topic(&self) -> &str {
        &self.slice.topic_partition().topic
    }

    /// Returns the partition number.
    pub fn partition(&self) -> i32 {
        self.slice.topic_partition().partition
    }

    /// Returns the record's offset in its partition.
    pub fn offset(&self) -> i64 {
        self.offset
    }

    /// Returns the record's timestamp in milliseconds since the Unix epoch.
    pub fn timestamp(&self) -> Option<i64> {
        self.record().timestamp()
    }

    /// Returns the headers.
    pub fn headers(&self) -> Headers<'_> {
        self.record().headers()
    }

    /// Decodes the key, whatever its format is. Use an `Option` if a record may have no key.
    ///
    /// # Errors
    /// Returns an error that rejects the record if the key does not fit `K`.
    pub fn decode_key<K: DeserializeOwned>(&self) -> Result<K, standard::Error> {
        Ok(self.key()?)
    }

    /// Does the same as [`decode_key`](Self::decode_key), but `?` cannot convert its error to
    /// `anyhow::Error`.
    ///
    /// # Errors
    /// Fails like that method.
    pub fn key<K: DeserializeOwned>(&self) -> HandlerResult<K> {
        Ok(self.record().decode_key()?)
    }

    /// Does the same as [`reject`](standard::reject) for this record. In a batch handler, this saves the search for it.
    /// To reject several events at once, use [`Rejections`](super::Rejections).
    #[must_use = "return the error, as in `return Err(event.reject(..))`"]
    pub fn reject(&self, code: &'static str) -> HandlerError {
        HandlerError::new(*standard::reject(code).0).of_record(&self.record())
    }
}

impl<T> Deref for Event<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}

/// Shows only the position of the record, so that `#[tracing::instrument]` does not log its content.
impl<T> fmt::Debug for Event<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Event({}@{})", self.slice.topic_partition(), self.offset)
    }
}
