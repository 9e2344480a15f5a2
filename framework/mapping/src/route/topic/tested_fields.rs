//! Finds the tested fields whose blank value is a text, and not a null. The test `exists` needs this.
//!
//! Invariant: the answer depends on all mappings of the topic, and not on those that take a record. A field
//! therefore exists either for every condition or for none.

use oncesink_engine::internal::path::Path;

use super::{TableRoute, TopicRoutes};
use crate::config::{CsvFields, FieldPath, RecordFilter};
use crate::decode::arena::RecordArena;
use crate::map::mapping::Mapping;
use crate::map::source::ColumnSource;
use crate::value::Value;

impl TopicRoutes {
    /// Returns how the conditions read CSV, or `None` if the topic does not have CSV.
    pub(crate) fn csv_fields(&self, arena: &RecordArena) -> Option<CsvFields<'_>> {
        let format = self.csv_format()?;

        let tested = self.conditions().filter_map(|place| match place {
            FieldPath::Record(Path::Value(path)) => path.first().map(String::as_str),
            _ => None,
        });
        let is_text = |field: &&str| {
            let place = FieldPath::Record(Path::Value(vec![(*field).to_owned()]));
            self.mappings().any(|mapping| {
                mapping.unlisted_csv_fields.iter().any(|name| name == field)
                    || columns_of(mapping, &place).any(|column| stores_blank(mapping, column, arena))
            })
        };
        Some(CsvFields { format, texts: tested.filter(is_text).collect() })
    }

    /// Finds the columns of the fields whose presence deletes or skips, or fails a `when`. Sets
    /// `typed_marks`, and the `placeholder_columns` of each mapping.
    pub(super) fn find_columns_of_marks(&mut self) {
        let arena = RecordArena::default();
        let is_typed = |place: &&FieldPath| {
            let are_texts = self.mappings().flat_map(|mapping| {
                columns_of(mapping, place).map(|column| stores_blank(mapping, column, &arena))
            });
            are_texts.reduce(|one, other| one || other) == Some(false)
        };
        self.typed_marks = self.filters().flat_map(RecordFilter::marks).filter(is_typed).cloned().collect();

        let mut skipping = Vec::new();
        for section in &mut self.sections {
            match section {
                TableRoute::Skip(when) => skipping.extend(when.marks().cloned()),
                TableRoute::Write(_) => {
                    let Some(mapping) = section.new_mapping() else { continue };
                    let marks = skipping
                        .iter()
                        .chain(mapping.section.delete_when.iter().flat_map(RecordFilter::marks));
                    let marks = marks.map(|place| (place, self.typed_marks.contains(place)));
                    let absent = mapping.section.when.absent_paths().map(|place| (place, false));
                    let columns = marks.chain(absent).flat_map(|(place, is_typed)| {
                        columns_of(mapping, place).map(move |column| (column, is_typed))
                    });
                    let columns = Vec::from_iter(
                        columns.filter(|(column, _)| !mapping.table.columns()[*column].not_null),
                    );
                    mapping.placeholder_columns.extend(columns);
                }
            }
        }
    }
}

/// Returns the columns that a mapping fills from the field at a path in the value.
fn columns_of(mapping: &Mapping, place: &FieldPath) -> impl Iterator<Item = usize> {
    let is_field = move |source: &ColumnSource| match (source, mapping.in_row(place), place) {
        (ColumnSource::Field(slot), Some([field]), _) => {
            mapping.slots[*slot] == *field || mapping.matcher.matches(field).contains(slot)
        }
        (ColumnSource::Field(slot), Some(path), _) => {
            mapping.section.flatten.as_ref().is_some_and(|by| mapping.slot_for(&path.join(by)) == Some(*slot))
        }
        (ColumnSource::Below(slot, below), Some([field, rest @ ..]), _) => {
            mapping.slots[*slot] == *field && below == rest
        }
        (ColumnSource::Value(own), _, FieldPath::Record(Path::Value(path))) => own == path,
        _ => false,
    };

    (0..mapping.sources.len())
        .filter(move |column| mapping.sources[*column].iter().flat_map(ColumnSource::each).any(is_field))
}

/// Returns whether a column stores `""` as a value.
fn stores_blank(mapping: &Mapping, column: usize, arena: &RecordArena) -> bool {
    let converter = &mapping.converters[column];
    let cell = converter.convert_csv(Value::Quoted("\"\""), arena);
    !cell.is_null() && converter.encode(&*mapping.table, column, &cell, arena, &mut Vec::new()).is_ok()
}
