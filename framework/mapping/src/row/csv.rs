//! Turns a value of a CSV line into a cell. The type of its column decides whether blanks around the value
//! are padding, and whether the marker of the option `null` applies where the decoder has left it.

use super::RowBuilder;
use crate::decode::csv::CsvFormat;
use crate::map::mapping::Mapping;
use crate::value::Value;

impl<'b> RowBuilder<'b> {
    /// Returns the format of the current row if it is a line of CSV. A record with a schema is not CSV.
    #[inline]
    pub(super) fn csv_format<'m>(&self, mapping: &'m Mapping) -> Option<&'m CsvFormat> {
        mapping.section.text.as_ref().filter(|_| self.schema.is_none())?.csv()
    }

    /// Returns the cell for a CSV value, which is a string or null.
    pub(super) fn csv_cell(
        &self,
        mapping: &Mapping,
        csv: &CsvFormat,
        column: usize,
        value: Value<'b>,
    ) -> Value<'b> {
        if value.is_null() {
            return Value::Null;
        }

        let (converter, arena) = (&mapping.converters[column], self.arena);
        let Ok(text) = arena.text(value) else { return converter.convert_csv(value, arena) };
        if csv.is_typed_null(&text) && !converter.holds_words() {
            return Value::Null;
        }

        let unpadded = csv.unpadded(&text);
        if unpadded.len() == text.len() || !converter.ignores_padding(&text) {
            return converter.convert_csv(value, arena);
        }

        // If the column accepts a padded marker as a value, as it does `-1`, it must still be stored as one.
        let cell = converter.convert_csv(Value::Text(arena.keep(unpadded)), arena);
        let is_null = csv.is_padded_null(&text)
            && converter.encode(&*mapping.table, column, &cell, arena, &mut Vec::new()).is_err();
        if is_null { Value::Null } else { cell }
    }
}
