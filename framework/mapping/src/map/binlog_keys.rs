//! Decides which mappings copy a table from the events of Maxwell or Canal, and which fields make up their
//! keys.

use super::mapping::Mapping;
use super::source::ColumnSource;
use crate::change::{Change, binlog};
use crate::config::FilterInput;
use crate::decode::json;

impl Mapping {
    /// Returns whether the mapping deletes the old row of a changed key. A history has no `delete_when`, and
    /// the key of a total is not that of a source row.
    #[inline]
    pub(crate) fn follows_changed_keys(&self) -> bool {
        self.deletes_rows_at(binlog::ROWS)
            && self.mode.folds()
            && self.merge.sums.is_empty()
            && !self.is_selection()
    }

    /// Returns whether a change counts as that of a table. With `moved_rows`, the user says that it does.
    pub(crate) fn copies_table_of(&self, change: &Change<'_>) -> bool {
        change.notation.is_from_table || self.section.moved_rows.is_some()
    }

    /// Returns whether the mapping writes each row in the field `data` independently of the others.
    pub(crate) fn takes_single_rows(&self) -> bool {
        self.section.rows.as_deref().is_some_and(|path| path == [binlog::ROWS]) && !self.replaces()
    }

    /// Returns whether the mapping has `delete_when`, and has its rows in this top-level field.
    #[inline]
    pub(crate) fn deletes_rows_at(&self, field: &str) -> bool {
        self.section.delete_when.is_some() && self.section.rows.as_deref().is_some_and(|path| path == [field])
    }

    /// Returns whether a column comes from the record key, and has the name of this field of the row.
    pub(crate) fn is_copied_to_record_key(&self, field: &str, column: usize) -> bool {
        matches!(self.sources[column], Some(ColumnSource::KeyColumn { .. } | ColumnSource::Key(_)))
            && self.section.naming.matches(field, &self.table.columns()[column].name)
    }

    /// Returns whether a field of the row can affect its key.
    pub(crate) fn is_key_field(&self, field: &str) -> bool {
        let slot = self.slot_for(field);
        self.key.iter().any(|column| {
            let mut sources = self.sources[*column].iter().flat_map(ColumnSource::each);
            self.is_copied_to_record_key(field, *column)
                || sources.any(|source| match source {
                    ColumnSource::Field(own) | ColumnSource::Below(own, _) => slot == Some(*own),
                    _ => false,
                })
        })
    }

    /// Returns whether an event names a column of the source's key that is not in the mapping's key. Several
    /// source rows can then share a row, which stays when one of them moves.
    pub(crate) fn lacks_source_key(&self, input: FilterInput<'_, '_>) -> bool {
        let Some(event) = input.value else { return false };
        let Ok(Some(data)) = event.field(binlog::ROWS) else { return false };
        let row = json::below(data.raw, &["0"]).filter(|_| data.raw.starts_with('[')).unwrap_or(data.raw);
        let fields = json::fields(row).unwrap_or_default();

        // Maxwell's record key has the names in lower case.
        let lacks = |column: &String| {
            let field = fields.iter().find(|(name, _)| name.eq_ignore_ascii_case(column));
            field.is_some_and(|(name, _)| !self.is_key_field(name))
        };
        binlog::source_key(event, input.record.key()).iter().any(lacks)
    }
}
