//! The traits that a schema language of a registry implements.
//!
//! Invariant: [`TypeDecoder::fields`] and [`TypeDecoder::json`] describe the same value. Only `json` reports
//! what is wrong with a record.

use std::sync::Arc;

use super::error::RecordError;
use super::json_writer::JsonWriter;
use super::schema::Schema;
use crate::value::Value;

/// A schema from a registry that has been compiled for decoding.
pub(crate) trait CompiledSchema: Send + Sync {
    /// Returns the decoder for one record, and the bytes that it must decode. A schema can declare several
    /// types, and the bytes after the schema id then begin with the choice of one.
    ///
    /// If a header names the schema, `indexes` holds the bytes that follow the id in that header.
    fn select<'b>(
        &'b self,
        bytes: &'b [u8],
        indexes: Option<&[u8]>,
    ) -> Result<(&'b dyn TypeDecoder, &'b [u8]), RecordError>;
}

/// Decodes the values of one type that a schema declares.
pub(crate) trait TypeDecoder: Send + Sync {
    /// Returns the type. This must always be the same allocation, because caches use its address as their
    /// key.
    fn schema(&self) -> &Arc<Schema>;

    /// Appends the value as JSON without surrounding whitespace. Each part has the encoding that its schema
    /// names.
    fn json<'b>(&'b self, bytes: &'b [u8], out: &mut JsonWriter<'b>) -> Result<(), RecordError>;

    /// Sets all `fields` of a struct, in the order of the schema. If `out` keeps objects, a field that is a
    /// struct too can become a [`Value::Object`].
    ///
    /// Returns `None` if the bytes are invalid or unusual. The caller then uses [`TypeDecoder::json`].
    fn fields<'b>(
        &'b self,
        bytes: &'b [u8],
        fields: &mut [Value<'b>],
        out: &mut JsonWriter<'b>,
    ) -> Option<()> {
        let _ = (bytes, fields, out);
        None
    }
}
