//! [`JsonWriter`], the buffer in which a decoder writes a value as JSON.
//!
//! Invariant: the size of the text is limited by the size of its record. Field names and empty items take no
//! space in a binary record, so a few bytes could otherwise expand to gigabytes.

use super::arena::RecordArena;
use super::error::RecordError;
use super::json;
use super::schema::Schema;
use crate::convert::convert_for_document;
use crate::value::Value;

/// The most text for one byte of a record. It allows for a long field name and a long enum symbol.
const GROWTH_MAX: usize = 256;
/// Above this many bytes of text, a record may only grow as much as a string that consists of escapes.
const LARGE: usize = 32 << 20;
const ESCAPE: usize = r"\u0000".len();

/// A reusable buffer for the JSON of one record, with a limit on its size.
pub(crate) struct JsonWriter<'b> {
    pub(super) arena: &'b RecordArena,
    text: Vec<u8>,
    limit: usize,
}

impl<'b> JsonWriter<'b> {
    pub(crate) fn new(arena: &'b RecordArena) -> Self {
        Self { arena, text: Vec::new(), limit: 0 }
    }

    /// Empties the buffer, and sets the limit for a record and a schema of these sizes. The schema counts
    /// because a field can be written although the record has no bytes for it.
    #[inline]
    pub(crate) fn begin(&mut self, record_size: usize, schema_size: usize) {
        self.clear();
        self.limit = 2 * schema_size + (GROWTH_MAX * (record_size + 8)).min(LARGE + ESCAPE * record_size);
    }

    #[inline]
    pub(crate) fn clear(&mut self) {
        self.text.clear();
    }

    /// Fails if the text has outgrown its limit. A decoder calls this after each field and each element.
    #[inline]
    pub(crate) fn check(&self) -> Result<(), RecordError> {
        if self.text.len() <= self.limit {
            return Ok(());
        }
        Err(RecordError::invalid_record(format_args!(
            "it expands to more than {} bytes, which is too much for a record of its size",
            self.limit
        )))
    }

    pub(crate) fn len(&self) -> usize {
        self.text.len()
    }

    /// Returns the text that was written since the buffer had the length `start`.
    pub(crate) fn since(&self, start: usize) -> Result<&str, RecordError> {
        json::utf8(self.text.get(start..).unwrap_or_default())
    }

    /// Like [`JsonWriter::since`], but copies the text to the arena so that it outlives the buffer's content.
    pub(crate) fn keep_since(&self, start: usize) -> Result<&'b str, RecordError> {
        Ok(self.arena.keep(self.since(start)?))
    }

    /// Appends text that is already JSON, or a part of it.
    #[inline]
    pub(crate) fn raw(&mut self, json: &str) {
        self.text.extend_from_slice(json.as_bytes());
    }

    /// Ends an object or an array in which every member is followed by a comma.
    pub(crate) fn close(&mut self, bracket: &str) {
        self.text.pop_if(|last| *last == b',');
        self.raw(bracket);
    }

    pub(crate) fn value(&mut self, value: Value<'_>) {
        value.write_json(&mut self.text);
    }

    /// Rewrites the value that begins at `start` in the form that it has in a JSON column. This is needed for
    /// the values below a [`Schema::document`], because that schema does not describe them.
    pub(crate) fn rewrite_as_document(&mut self, start: usize, schema: &Schema) -> Result<(), RecordError> {
        let text = convert_for_document(self.since(start)?, Some(schema), self.arena)
            .map_err(|fault| RecordError::from(fault).with_suffix(" cannot be stored in a JSON document"))?;
        self.text.truncate(start);
        self.raw(&text);
        Ok(())
    }
}
