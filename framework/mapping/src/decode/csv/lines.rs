//! Turns the lines of a CSV record into typed objects, whose values are texts and nulls.

use std::borrow::Cow;

use super::header::NamedValue;
use super::{CsvFormat, CsvLine};
use crate::decode::arena::RecordArena;
use crate::decode::error::RecordError;
use crate::decode::json_writer::JsonWriter;
use crate::value::{TypedObject, Value};

/// The decoded value of a CSV record.
pub(in crate::decode) enum DecodedCsv<'b> {
    /// The record has exactly one line.
    Line(&'b TypedObject<'b>),
    /// The record has any other number of lines. A blank one can be a null.
    Lines(Vec<Value<'b>>),
}

/// A copy of the option `fields` that lives as long as the records.
#[derive(Default)]
pub(in crate::decode) struct CsvNames<'b> {
    /// The address of the original.
    source: usize,
    names: &'b [String],
}

impl<'b> CsvNames<'b> {
    #[inline]
    pub(in crate::decode) fn of(&mut self, format: &CsvFormat, arena: &'b RecordArena) -> &'b [String] {
        let source = format.fields.as_ptr().addr();
        if self.source != source {
            *self = Self { source, names: arena.keep_names(format.fields.clone()) };
        }

        debug_assert_eq!(self.names, format.fields);
        self.names
    }
}

/// Builds the objects for the lines of one record.
pub(in crate::decode) struct LineBuilder<'o, 'b> {
    /// The names in `fields`.
    pub(in crate::decode) names: &'b [String],
    /// Limits the size that the lines would have as JSON.
    pub(in crate::decode) out: &'o mut JsonWriter<'b>,
}

impl<'b> LineBuilder<'_, 'b> {
    /// Returns the object for a line whose values have the order of `fields`.
    #[inline]
    pub(super) fn in_order(&mut self, line: &CsvLine<'b>) -> Result<&'b TypedObject<'b>, RecordError> {
        self.object(&self.names[..line.len()], line.iter())
    }

    /// Returns the object for a line that follows a header with another order.
    pub(super) fn reordered(
        &mut self,
        line: &[NamedValue<'_, 'b>],
    ) -> Result<&'b TypedObject<'b>, RecordError> {
        let own_names = || line.iter().map(|(name, _)| *name);
        let first_names = &self.names[..line.len()];
        let names = match own_names().eq(first_names) {
            true => first_names,
            false => self.out.arena.keep_names(own_names().cloned().collect()),
        };
        self.object(names, line.iter().map(|(_, value)| *value))
    }

    #[inline]
    fn object<'l>(
        &mut self,
        names: &'b [String],
        texts: impl Iterator<Item = &'l Option<Cow<'b, str>>>,
    ) -> Result<&'b TypedObject<'b>, RecordError>
    where
        'b: 'l,
    {
        let arena = self.out.arena;
        let values = arena.blank_values(names.len());
        for (value, text) in values.iter_mut().zip(texts) {
            match text {
                Some(Cow::Borrowed(text)) => *value = Value::Text(text),
                Some(Cow::Owned(text)) => *value = Value::Text(arena.keep(text)),
                None => {}
            }
        }
        self.out.object(self.out.len(), names, values)
    }
}
