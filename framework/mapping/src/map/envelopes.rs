//! Finds out whether a mapping may be meant to read a Kafka Connect envelope, and not its payload.
//!
//! That is so if a column reads `schema` or `payload`, and the payload fills no column. A column for the whole
//! value or key does not count, and neither does one for unknown fields, because both take either reading.

use super::mapping::Mapping;
use super::source::ColumnSource;
use crate::decode::document::Document;

const MEMBERS: [&str; 2] = ["schema", "payload"];

/// The parts of a record whose envelopes may need a decision, because no option makes it and a column reads
/// one of their members.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DoubtfulEnvelopes {
    pub(crate) of_values: bool,
    pub(crate) of_keys: bool,
}

impl Mapping {
    /// Sets `doubtful_envelopes`. The sources and the flattener must be complete.
    pub(super) fn choose_envelope_checks(&mut self) {
        // A selection has no option that keeps an envelope.
        if self.is_selection() {
            return;
        }

        // The row of a change event comes from the payload, whatever the names of its fields.
        let section = &self.section;
        let reads_event = section.is_debezium && self.each_source().any(|(_, source)| source.is_in_row());
        self.doubtful_envelopes = DoubtfulEnvelopes {
            of_values: section.unwraps_value.is_none()
                && !reads_event
                && MEMBERS.iter().any(|name| self.has_column_for_value_field(name)),
            of_keys: section.unwraps_key.is_none()
                && MEMBERS.iter().any(|name| self.has_column_for_key_field(name)),
        };
    }

    /// Returns whether the payload of a value fills a column.
    #[inline]
    pub(crate) fn is_filled_by_value(&self, payload: &Document<'_>) -> bool {
        // With `rows = "value"`, the fields are in the elements of an array.
        let has_rows = self.section.rows.as_ref().is_some_and(Vec::is_empty) && payload.starts_with(b'[');
        has_rows || field_names(payload).any(|name| self.has_column_for_value_field(name))
    }

    /// Returns whether the payload of a key fills a column.
    pub(crate) fn is_filled_by_key(&self, payload: &Document<'_>) -> bool {
        (!payload.starts_with(b'{') && self.has(&ColumnSource::KeyColumn { alone: true }))
            || field_names(payload).any(|name| self.has_column_for_key_field(name))
    }

    /// Returns whether a column reads a top-level field of the value, or something within it.
    fn has_column_for_value_field(&self, name: &str) -> bool {
        let rows_field = self.section.rows.as_ref().and_then(|path| path.first());
        let slot = self.slot_for(name);

        let is_read = self.each_source().any(|(column, source)| match (source, rows_field) {
            (ColumnSource::Value(_), _) if self.outer_keys.contains(&column) => {
                self.is_named_like(column, name)
            }
            (ColumnSource::Value(path), _) => path.first().is_some_and(|first| first == name),
            (_, Some(rows_field)) => source.is_in_row() && rows_field == name,
            (ColumnSource::Field(own) | ColumnSource::Below(own, _), None) => slot == Some(*own),
            _ => false,
        });
        is_read || (rows_field.is_none() && self.flattens(name))
    }

    /// Returns whether a column reads a top-level field of the key, or something within it.
    fn has_column_for_key_field(&self, name: &str) -> bool {
        self.each_source().any(|(column, source)| match source {
            ColumnSource::Key(path) => path.first().is_some_and(|first| first == name),
            ColumnSource::KeyColumn { .. } => self.is_named_like(column, name),
            _ => false,
        })
    }

    fn is_named_like(&self, column: usize, field: &str) -> bool {
        self.section.naming.matches(field, &self.table.columns()[column].name)
    }

    /// Returns each source with the index of its column.
    fn each_source(&self) -> impl Iterator<Item = (usize, &ColumnSource)> {
        let columns = self.sources.iter().enumerate();
        columns.flat_map(|(column, source)| {
            source.iter().flat_map(ColumnSource::each).map(move |one| (column, one))
        })
    }
}

/// Returns the names of a payload's fields. Its schema also names those that it omits, or all if it is null.
fn field_names<'p>(payload: &'p Document<'_>) -> impl Iterator<Item = &'p str> {
    let present = payload.names().unwrap_or_default().iter().map(|name| &**name);
    let declared = payload.schema.and_then(|schema| schema.fields()).unwrap_or_default();
    present.chain(declared.iter().map(|(name, _)| name.as_str()))
}
