//! Decides what happens to an unread field.
//!
//! Its *owners* are the mappings whose row has it, and its *readers* are those that read another part of its
//! top-level object. The first matching line applies:
//!
//! | Case | Result |
//! |---|---|
//! | A column stores the whole row or value, or all owners ignore unknown fields. | Nothing |
//! | The check of a row rejects or collects the field. | Nothing |
//! | It has data, and an owner or a reader has an explicit `unknown_fields = "error"`. | `Rejected` |
//! | The check of a row would see it if `unknown_fields` were set. | `LeftOut` |
//! | It has data, unless it has readers and all of them ignore unknown fields. | `Dropped` |

use super::{Search, starts_with};
use crate::decode::change_tools::change_tool;
use crate::decode::debezium::has_event_objects;
use crate::decode::document::JsonNode;
use crate::decode::json;
use crate::map::mapping::{Mapping, UnknownFieldPolicy};
use crate::map::projection::Coverage;
use crate::route::step::RowStep;
use crate::table::column::Table;

/// What happens to an unread field. Only the last one makes its record bad, and the others cause a warning.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Treatment {
    /// A column for unknown fields would keep it.
    LeftOut,
    /// Only a column of its own would keep it.
    Dropped,
    Rejected,
}

impl<'s, 'b, T: Table> Search<'s, 'b, T> {
    /// Returns the path and the treatment of the current field, which is unread.
    pub(super) fn judge(&self, node: JsonNode<'b>) -> Option<(String, Treatment)> {
        if self.is_stored_whole() || self.owners().all(|(_, owner)| self.ignores(owner)) {
            return None;
        }

        let checking =
            Vec::from_iter(self.owners().filter(|(section, owner)| self.reaches_check(*section, owner)));
        if checking.iter().any(|(_, owner)| self.is_handled_by(owner)) {
            return None;
        }

        let path = self.path.join(".");
        let is_in_envelope = self.is_in_envelope();
        let is_lost = holds_data(node) && !is_in_envelope;
        if is_lost && self.is_rejected() {
            Some((path, Treatment::Rejected))
        } else if checking.is_empty() {
            (is_lost && !self.is_ignored_by_readers()).then_some((path, Treatment::Dropped))
        } else if self.is_in_row {
            Some((path, Treatment::LeftOut))
        } else {
            (!is_in_envelope).then(|| (format!("value.{path}"), Treatment::LeftOut))
        }
    }

    /// The columns of a table that does not exist yet are unknown, so they may store anything.
    fn is_stored_whole(&self) -> bool {
        let input = self.step.input;
        let stores_value = |mapping: &Mapping<T>| mapping.stores_whole_value() && input.has_rows_for(mapping);

        input.mappings().any(|(_, mapping)| mapping.absent.is_some() || stores_value(mapping))
            || (self.is_in_row && self.owners().any(|(_, owner)| owner.stores_whole_row(false)))
    }

    /// Redis has no option `unknown_fields`. It ignores single fields, but not a whole record.
    fn ignores(&self, mapping: &Mapping<T>) -> bool {
        mapping.unknown == UnknownFieldPolicy::Ignore
            && (!mapping.is_selection() || self.step.input.has_rows())
    }

    /// Returns whether an owner's own check sees the field, because it leaves the field to nothing else.
    fn reaches_check(&self, section: usize, owner: &'s Mapping<T>) -> bool {
        let input = self.step.input;
        let is_left_to_others = match self.is_in_row {
            true => RowStep { section, mapping: owner, ..*self.step }.is_field_used_elsewhere(&self.path[0]),
            false => self.tested_paths().any(|tested| starts_with(&self.path, tested)),
        };

        let has_check = self.is_in_row || input.has_rows_for(owner) || self.is_checked_by_router();
        has_check && !is_left_to_others && owner.unknown != UnknownFieldPolicy::Ignore
    }

    /// Returns whether an owner's own check rejects or collects a nested or outer field that it sees.
    fn is_handled_by(&self, owner: &Mapping<T>) -> bool {
        match self.is_in_row {
            true => owner.checks_nested_fields || owner.section.adds_columns || owner.flattens(&self.path[0]),
            false => owner.checks_nested_fields || self.is_checked_by_router(),
        }
    }

    /// The router rejects a value that has unmapped fields instead of its rows, unless a column stores it whole.
    fn is_checked_by_router(&self) -> bool {
        self.step.input.lacks_paths_of_rows() && self.step.input.outer_projection().is_some()
    }

    /// Returns whether the current field is in the metadata around the row of a change event.
    fn is_in_envelope(&self) -> bool {
        let input = self.step.input;
        let is_event = || {
            let is_of_debezium =
                self.value.object().is_ok_and(|value| value.has("op") && has_event_objects(value));
            is_of_debezium || change_tool(self.value.node().raw).is_some()
        };
        let is_metadata =
            input.topic.is_debezium() || (!["after", "data"].contains(&&*self.path[0]) && is_event());

        is_metadata && self.begins_at_value() && !self.step.mapping.section.is_debezium && input.has_rows()
    }

    /// A column for the whole value maps every field, even in a record without rows.
    fn is_rejected(&self) -> bool {
        self.owners().chain(self.readers()).any(|(_, mapping)| mapping.is_strict())
            && !self.step.input.mappings().any(|(_, mapping)| mapping.stores_whole_value())
    }

    fn is_ignored_by_readers(&self) -> bool {
        self.readers().next().is_some() && self.readers().all(|(_, reader)| self.ignores(reader))
    }

    fn readers(&self) -> impl Iterator<Item = (usize, &'s Mapping<T>)> {
        self.step
            .input
            .mappings()
            .filter(|(_, mapping)| self.coverage_by(mapping, &self.path[..1]) != Coverage::None)
    }
}

/// Returns whether a field holds data. An empty object does only if its schema declares a record, such as a
/// member of a `oneof` that has no fields.
fn holds_data(node: JsonNode<'_>) -> bool {
    match json::fields(node.raw) {
        Ok(fields) if fields.is_empty() => node.schema.is_some_and(|schema| schema.fields().is_some()),
        _ => !json::is_null_or_empty_array(node.raw),
    }
}
