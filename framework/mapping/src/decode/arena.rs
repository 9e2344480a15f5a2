//! [`RecordArena`], which owns the text and the values that are derived from records.

use std::borrow::Cow;
use std::cell::{Cell, OnceCell, RefCell};
use std::sync::Arc;

use bumpalo::Bump;

use super::registry::CachedSchema;
use super::scan;
use super::schema::Schema;
use crate::value::{self, ConversionError, TypedObject, Value};

/// The number of bytes at which an arena should be replaced before the next record.
const FULL: usize = 1 << 20;

/// Owns decoded and converted text, so that values can borrow it like the bytes of their record.
///
/// Whoever reads records keeps an arena for as long as their values are in use.
#[derive(Default)]
pub(crate) struct RecordArena {
    /// Holds everything that need not be dropped.
    plain: Bump,
    printed_objects: typed_arena::Arena<OnceCell<String>>,
    name_lists: typed_arena::Arena<Vec<String>>,
    faults: typed_arena::Arena<ConversionError>,
    registry_schemas: typed_arena::Arena<Arc<CachedSchema>>,
    connect_schemas: typed_arena::Arena<Arc<Schema>>,
    /// The buffer into which a value is printed before it is kept.
    scratch: RefCell<Vec<u8>>,
    size: Cell<usize>,
    /// Whether times keep their nanoseconds. No column stores them, but Redis and custom sinks can.
    pub(crate) keeps_nanoseconds: bool,
}

impl RecordArena {
    pub(crate) fn keeping_nanoseconds() -> Self {
        Self { keeps_nanoseconds: true, ..Self::default() }
    }

    pub(crate) fn keep(&self, text: &str) -> &str {
        self.size.update(|size| size + text.len());
        self.plain.alloc_str(text)
    }

    /// Returns the JSON form of a value. It is only printed if the value did not come from JSON.
    #[inline]
    pub(crate) fn json<'b>(&'b self, value: Value<'b>) -> &'b str {
        value.existing_json().unwrap_or_else(|| self.print(&value))
    }

    /// Returns the content of a value whose JSON form is a string.
    #[inline]
    pub(crate) fn text<'b>(&'b self, value: Value<'b>) -> Result<Cow<'b, str>, ConversionError> {
        value.as_text().map_or_else(|| value::text(self.json(value)), |text| Ok(text.into()))
    }

    /// Prints a value as JSON, and keeps the text.
    pub(crate) fn print(&self, value: &Value<'_>) -> &str {
        if let Value::Text(text) = *value
            && !scan::needs_escapes(text)
        {
            return self.quote(text);
        }

        let mut scratch = self.scratch.borrow_mut();
        scratch.clear();
        value.write_json(&mut scratch);
        // The printer only writes UTF-8.
        self.keep(str::from_utf8(&scratch).unwrap_or_default())
    }

    fn quote(&self, text: &str) -> &str {
        self.size.update(|size| size + text.len() + 2);
        let mut json = bumpalo::collections::String::with_capacity_in(text.len() + 2, &self.plain);
        json.push('"');
        json.push_str(text);
        json.push('"');
        json.into_bump_str()
    }

    /// Returns a string value that does not borrow from `text`.
    pub(crate) fn string(&self, text: &str) -> Value<'_> {
        Value::Json(self.print(&Value::Text(text)))
    }

    /// Returns this many nulls, for a decoder to replace.
    #[inline]
    pub(super) fn blank_values<'b>(&'b self, count: usize) -> &'b mut [Value<'b>] {
        self.size.update(|size| size + count * size_of::<Value<'_>>());
        self.plain.alloc_slice_fill_copy(count, Value::Null)
    }

    pub(super) fn keep_object<'b>(
        &'b self,
        names: &'b [String],
        values: &'b [Value<'b>],
    ) -> &'b TypedObject<'b> {
        self.size.update(|size| size + size_of::<TypedObject<'_>>());
        self.plain.alloc(TypedObject::new(names, values, self.printed_objects.alloc(OnceCell::new())))
    }

    pub(super) fn keep_names(&self, names: Vec<String>) -> &[String] {
        self.size.update(|size| size + names.iter().map(String::len).sum::<usize>());
        self.name_lists.alloc(names)
    }

    /// Returns the value that stands for a failed conversion.
    #[cold]
    pub(crate) fn invalid(&self, fault: ConversionError) -> Value<'_> {
        self.size.update(|size| size + size_of::<ConversionError>() + fault.what.len());
        Value::Invalid(self.faults.alloc(fault))
    }

    #[inline]
    pub(crate) fn is_full(&self) -> bool {
        self.size.get() >= FULL
    }

    pub(super) fn keep_registry_schema(&self, schema: Arc<CachedSchema>) -> &CachedSchema {
        self.registry_schemas.alloc(schema)
    }

    /// Keeps a schema that was read from this many bytes of a Kafka Connect envelope.
    pub(super) fn keep_connect_schema(&self, schema: Arc<Schema>, text_size: usize) -> &Schema {
        self.size.update(|size| size + text_size);
        self.connect_schemas.alloc(schema)
    }
}
