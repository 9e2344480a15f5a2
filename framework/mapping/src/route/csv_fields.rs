//! Finds the fields of a CSV line whose blank value is a text, and not a null. The test `exists` needs this.
//!
//! Invariant: the answer depends on all mappings of the topic, and not on those that take a record. A field
//! therefore exists either for every condition or for none.

use oncesink_engine::internal::path::Path;

use super::topic::TopicRoutes;
use crate::config::{CsvFields, FieldPath};
use crate::decode::arena::RecordArena;
use crate::map::mapping::Mapping;
use crate::map::source::ColumnSource;
use crate::table::column::Table;
use crate::value::Value;

impl<T: Table> TopicRoutes<T> {
    /// Returns how the conditions read CSV, or `None` if the topic does not have CSV.
    pub(crate) fn csv_fields(&self, arena: &RecordArena) -> Option<CsvFields<'_>> {
        let format = self.mappings().find_map(|mapping| mapping.section.text.as_ref()?.csv())?;

        let tested = self.conditions().filter_map(|place| match place {
            FieldPath::Record(Path::Value(path)) => path.first().map(String::as_str),
            _ => None,
        });
        let is_text = |field: &&str| self.mappings().any(|mapping| stores_as_text(mapping, field, arena));
        Some(CsvFields { null: format.null.as_deref(), texts: tested.filter(is_text).collect() })
    }
}

/// Returns whether a mapping gives a field to a column that stores `""` as a value.
fn stores_as_text<T: Table>(mapping: &Mapping<T>, field: &str, arena: &RecordArena) -> bool {
    let is_field = |source: &ColumnSource| match source {
        ColumnSource::Field(slot) => {
            mapping.slots[*slot] == field || mapping.matcher.matches(field).contains(slot)
        }
        ColumnSource::Value(path) => path == &[field],
        _ => false,
    };
    let receives_field =
        |column: &usize| mapping.sources[*column].iter().flat_map(ColumnSource::each).any(is_field);

    let stores_blank = |column: usize| {
        let converter = &mapping.converters[column];
        let cell = converter.convert_csv(Value::Quoted("\"\""), arena);
        !cell.is_null() && converter.encode(&*mapping.table, column, &cell, arena, &mut Vec::new()).is_ok()
    };

    mapping.unlisted_csv_fields.iter().any(|name| name == field)
        || (0..mapping.sources.len()).filter(receives_field).any(stores_blank)
}
