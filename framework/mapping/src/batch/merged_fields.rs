//! Combines the unknown fields of several records with one key, for `unknown_fields = "merge:..."`.
//!
//! Invariant: merging the combination into any stored row has the same effect as merging each record in turn.

use crate::decode::json_merge;
use crate::map::mapping::Mapping;
use crate::row::RowBuilder;
use crate::table::column::Cell;

/// Each record copies the combined object, so a larger one is not combined any further.
const COMBINED_BYTES_MAX: usize = 16 * 1024;

/// The unknown fields of one or more records.
#[derive(Debug)]
pub(super) struct MergedFields {
    json: String,
    /// The encoded object, once it comes from several records.
    pub(super) cell: Option<Vec<u8>>,
}

impl MergedFields {
    /// Returns `None` if the row has no fields to merge.
    pub(super) fn of_row(mapping: &Mapping, row: &RowBuilder<'_>) -> Option<Self> {
        Some(Self { json: row.json_cell(mapping, mapping.merge.fields?)?.to_owned(), cell: None })
    }

    /// Returns the combination with the fields of a later record, or `None` if they must be written
    /// separately.
    pub(super) fn followed_by(&self, later: &Self, mapping: &Mapping) -> Option<Self> {
        if self.json.len() > COMBINED_BYTES_MAX || !json_merge::can_combine(&self.json, &later.json) {
            return None;
        }

        let json = json_merge::merge(&self.json, &later.json);
        // The stored version may lie between those of the two records. Only the later one is written then.
        if mapping.merge.version.is_some() && !json_merge::is_equivalent(&json, &later.json, false) {
            return None;
        }

        let (column, mut cell) = (mapping.merge.fields?, Vec::new());
        mapping.table.encode(column, Cell::Json(&json), &mapping.converters[column].form, &mut cell).ok()?;
        Some(Self { json, cell: Some(cell) })
    }
}
