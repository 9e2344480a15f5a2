//! [`JsonWriter`], the buffer in which a decoder writes a value as JSON.
//!
//! Invariant: the size of the text is limited by the size of its record. Field names and empty items take no
//! space in a binary record, so a few bytes could otherwise expand to gigabytes. A typed object counts
//! with the text that it would have, whether or not it is ever printed.

use super::arena::RecordArena;
use super::error::RecordError;
use super::json;
use super::schema::Schema;
use crate::convert::convert_for_document;
use crate::value::{TypedObject, Value};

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
    /// Whether a decoder is to read the records in top-level fields as typed objects, instead of writing
    /// them.
    pub(super) keeps_objects: bool,
    /// The size of the JSON of all typed objects. For those in `estimated`, it includes an upper bound.
    size_of_objects: usize,
    estimated: Vec<&'b TypedObject<'b>>,
}

impl<'b> JsonWriter<'b> {
    pub(crate) fn new(arena: &'b RecordArena) -> Self {
        Self {
            arena,
            text: Vec::new(),
            limit: 0,
            keeps_objects: false,
            size_of_objects: 0,
            estimated: Vec::new(),
        }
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
        self.size_of_objects = 0;
        self.estimated.clear();
    }

    /// Fails if the text has outgrown its limit. A decoder calls this after each field and each element.
    #[inline]
    pub(crate) fn check(&mut self) -> Result<(), RecordError> {
        if self.fits() { Ok(()) } else { self.check_exactly() }
    }

    #[inline]
    fn fits(&self) -> bool {
        self.text.len() + self.size_of_objects <= self.limit
    }

    #[cold]
    fn check_exactly(&mut self) -> Result<(), RecordError> {
        for object in self.estimated.drain(..) {
            self.size_of_objects = self.size_of_objects + object.json().len() - object.json_size_max();
        }

        if self.fits() {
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

    /// Returns a typed object that takes the place of the text since the buffer had the length `start`.
    pub(super) fn object(
        &mut self,
        start: usize,
        names: &'b [String],
        values: &'b [Value<'b>],
    ) -> Result<&'b TypedObject<'b>, RecordError> {
        let object = self.arena.keep_object(names, values);
        self.truncate(start);
        self.size_of_objects += object.json_size_max();
        self.estimated.push(object);

        self.check().map(|()| object)
    }

    /// Returns whether the current record has a typed object.
    #[inline]
    pub(super) fn has_objects(&self) -> bool {
        self.size_of_objects > 0
    }

    pub(super) fn truncate(&mut self, length: usize) {
        self.text.truncate(length);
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
