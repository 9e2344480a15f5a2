//! Advises on where a key column should come from: the record key or the value.
//!
//! Many topics are keyed by something other than the row, as orders are by their customer. Only the user
//! knows whether that is so.
//!
//! Invariant: each remedy names all the options that it needs, so that it does not lead to a refusal with the
//! opposite advice. A remedy that takes the record key says that it merges records. A remedy changes the
//! option `delete` only if it must, and then says what becomes of the mapping's deletes.

use oncesink_engine::internal::names;
use oncesink_engine::internal::path::Path;

use super::mapping::{Mapping, TombstonePolicy};
use super::source::ColumnSource;
use crate::config::quoting::{toml_key, toml_string};

/// The cost of filling a key column from the record key.
pub(crate) const MERGES_EQUAL_KEYS: &str = "which merges records with equal keys into one row";

impl Mapping {
    /// Returns whether a key column is filled from the record key by the option `key_from`.
    pub(crate) fn takes_key_by_default(&self, column: usize) -> bool {
        matches!(self.sources[column], Some(ColumnSource::KeyColumn { .. }))
    }

    /// Returns the option that skips tombstones, and what it does to the deletes of this mapping.
    pub(crate) fn delete_none_with_cost(&self) -> String {
        let cost = match (&self.section.soft, &self.section.delete_when) {
            (None, None) => "with which deleted rows stay in the table",
            (None, Some(_)) => "with which only delete_when deletes rows",
            (Some(_), None) => "which ends the soft delete, so that rows are no longer marked or unmarked",
            (Some(_), Some(_)) => "which ends the soft delete, so that delete_when removes rows",
        };
        format!("delete = \"none\", {cost}")
    }

    /// Returns the options that fill these key columns from the value instead of the record key.
    pub(crate) fn options_for_key_in_value(&self, columns: &[usize]) -> String {
        let section = &self.section;
        let is_in_row = (section.rows.is_some() || section.is_debezium) && !self.replaces();
        let root = if is_in_row { "row" } else { "value" };
        let entry = |column: &usize| {
            let name = &self.table.columns()[*column].name;
            // The option `names` does not apply to a field path.
            let field = if self.matcher.is_exact() { name.as_str() } else { "<field>" };
            let path = Path::Value(vec![field.to_owned()]).to_string().replacen("value", root, 1);
            format!("columns.{} = {}", toml_key(name), toml_string(&path))
        };

        let needs_no_entries =
            self.key.iter().all(|key| columns.contains(key) == self.takes_key_by_default(*key));
        let mut options = if needs_no_entries {
            vec!["key_from = \"value\"".to_owned()]
        } else {
            Vec::from_iter(columns.iter().map(entry))
        };

        // These mappings may take their key from the value, although a tombstone has none.
        let keeps_deletes = section.is_debezium || (section.soft.is_some() && section.delete_when.is_some());
        if self.tombstones == TombstonePolicy::Delete && !keeps_deletes {
            options.push(self.delete_none_with_cost());
        }
        options.join(" and ")
    }

    /// Returns both remedies for a key column that comes from the record key, while the value has a field for
    /// it. `key_path` is the field path that the column needs, unless it already has one.
    pub(crate) fn choice_of_key(&self, column: usize, field: &str, key_path: Option<&str>) -> String {
        let name = toml_key(&self.table.columns()[column].name);
        let entry = key_path.map(|path| format!("columns.{name} = {} and ", names::field(path)));
        format!(
            "If the record key is not the row's key, set {}. Otherwise, set {}{}, {MERGES_EQUAL_KEYS}",
            self.options_for_key_in_value(&[column]),
            entry.unwrap_or_default(),
            self.section.excluded.line_with(&[field.to_owned()])
        )
    }

    /// Returns the error for a key column that a tombstone cannot fill.
    pub(super) fn tombstone_lacks_key(&self, column: usize) -> String {
        let name = &self.table.columns()[column].name;
        let first = if self.section.is_debezium {
            "To add columns to the record key, set message.key.columns in the source connector. To tell shards \
             apart, map the column to \"topic\""
                .to_owned()
        } else {
            format!(
                "If the record key is missing or is not the row's key, set {}",
                self.delete_none_with_cost()
            )
        };

        let has_entry = self.section.columns.get(name).is_some_and(|entry| entry.value.has_source());
        let option = if has_entry {
            format!("columns.{} = \"key\" or \"key.<field>\"", toml_key(name))
        } else {
            "key_from = \"key\"".to_owned()
        };
        let soft = self.section.soft.as_ref().map(|column| format!("soft:{}", column.value));
        let delete = soft.as_deref().unwrap_or("tombstone");
        format!(
            "delete = {delete:?}: key column {name} comes from the value, which a tombstone does not have. \
             {first}. To use the record key, set {option}, {MERGES_EQUAL_KEYS}"
        )
    }

    /// Returns the error for a tombstone in a mapping whose soft delete works only through `delete_when`.
    pub(crate) fn tombstone_cannot_mark_row(&self) -> String {
        format!(
            "a record without a value, which cannot mark its row because a key column comes from the value. \
             With on_bad_record = \"dead-letter\", such records are set aside, and the soft delete stays. To \
             skip them instead, set {}",
            self.delete_none_with_cost()
        )
    }
}
