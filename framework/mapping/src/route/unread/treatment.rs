//! Decides what happens to an unread field.
//!
//! Its *owners* are the mappings whose row has it, and its *readers* are those that read another part of its
//! top-level object. The first matching line applies:
//!
//! | Case | Result |
//! |---|---|
//! | A column stores the whole row or value, or all owners ignore unknown fields. | Nothing |
//! | The check of a row rejects or collects the field. | Nothing |
//! | It has no data, or is metadata around the rows of a change event. | Nothing |
//! | An owner or a reader has an explicit `unknown_fields = "error"`. | `UnknownField`, except for the name of a union's branch |
//! | A column stores an object or an array around the row. | Nothing |
//! | It is an attribute of a CloudEvent, or metadata of a change event without rows. | Nothing |
//! | No owner could see it, and it has readers that all ignore unknown fields. | Nothing |
//! | Any other | `UnreadField` |

use oncesink_engine::Reason;

use super::{Search, starts_with};
use crate::change::tools::is_change_event;
use crate::decode::BRANCH_FIELD;
use crate::decode::document::JsonNode;
use crate::decode::json;
use crate::map::mapping::{Mapping, UnknownFieldPolicy};
use crate::map::projection::Coverage;
use crate::route::step::{RowAction, RowStep};

/// What holds for all fields of a value. Each fact needs a pass over the value, so it is determined only
/// once.
pub(super) struct ValueFacts<'s> {
    /// Each owner, with its index and with whether the value has rows for it.
    owners: Vec<(usize, &'s Mapping, bool)>,
    has_rows: bool,
    /// Whether the path in `rows` is missing for every mapping, and not because of a null above it.
    pub(super) may_have_moved_rows: bool,
    /// Whether the router rejects the value if it has unmapped fields instead of its rows.
    is_checked_by_router: bool,
    is_stored_whole: bool,
    is_change_event: bool,
    is_cloud_event: bool,
    is_cloud_event_of_debezium: bool,
}

impl<'s, 'b> Search<'s, 'b> {
    pub(super) fn facts(&self) -> &ValueFacts<'s> {
        self.facts.get_or_init(|| {
            let input = self.step.input;
            let object = self.value.object().ok().filter(|_| self.begins_at_value());
            let object = object.filter(|_| !self.step.mapping.section.is_debezium);
            let has = |name| object.is_some_and(|object| object.has(name));

            let owners = self.owners().map(|(section, owner)| (section, owner, input.has_rows_for(owner)));
            let lacks_paths = input.lacks_paths_of_rows();
            let has_rows = input.has_rows();
            let is_null = |(_, mapping): (usize, &Mapping)| mapping.has_null_rows(self.value);
            ValueFacts {
                owners: owners.collect(),
                has_rows,
                may_have_moved_rows: lacks_paths && !has_rows && !input.mappings().all(is_null),
                is_checked_by_router: lacks_paths && !self.is_in_row && input.outer_projection().is_some(),
                is_stored_whole: self.is_stored_whole(),
                is_change_event: object
                    .is_some_and(|object| input.topic.is_debezium() || is_change_event(object)),
                is_cloud_event: has("specversion"),
                is_cloud_event_of_debezium: has("specversion") && has("iodebeziumop"),
            }
        })
    }

    /// Returns whether the current field cannot make the record bad. In a row, that depends only on its
    /// top-level field.
    pub(super) fn is_exempt(&self) -> bool {
        let facts = self.facts();
        facts.is_stored_whole
            || self.is_ignored_by_owners()
            || (facts.has_rows && self.is_metadata_of_change())
            || self.checking_owners().any(|owner| self.is_handled_by(owner))
    }

    /// Returns why the current field, which is unread, makes the record bad.
    pub(super) fn judge(&self, node: JsonNode<'b>) -> Option<Reason> {
        if !holds_data(node) || self.is_exempt() {
            return None;
        }
        if self.is_rejected() {
            let is_branch_name = self.path.last().is_some_and(|name| name == BRANCH_FIELD);
            return Some(if is_branch_name { Reason::UnreadField } else { Reason::UnknownField });
        }

        let is_ignored = self.checking_owners().next().is_none() && self.is_ignored_by_readers();
        (!is_ignored && !self.is_metadata() && !self.is_stored_from_outside()).then_some(Reason::UnreadField)
    }

    /// Returns whether a column stores an object or an array that contains the current field of a nested row.
    fn is_stored_from_outside(&self) -> bool {
        let Some(rows) = self.step.mapping.section.rows.as_ref().filter(|_| !self.begins_at_value()) else {
            return false;
        };
        // A path to one element does not cover the other rows.
        let in_row = self.path.iter().filter(|_| self.step.element.is_none());
        let path = Vec::from_iter(rows.iter().map(String::as_str).chain(in_row.map(|name| &**name)));

        let input = self.step.input;
        let mut writing = input.mappings().map(|(_, mapping)| mapping).filter(|one| input.has_rows_for(one));
        writing.any(|mapping| mapping.stores_field_at(&path))
    }

    /// Like [`Search::judge`], for a field that a column reads whole. If the value lacks its rows, such an
    /// object is lost, and may even contain them.
    pub(super) fn judge_read_object(&self, node: JsonNode<'b>) -> Option<Reason> {
        let is_lost = self.step.action == RowAction::Nothing
            && node.raw.starts_with('{')
            && self.facts().may_have_moved_rows
            && holds_data(node);
        let is_exempt = || {
            self.facts().is_stored_whole
                || self.is_ignored_by_owners()
                || self.is_metadata()
                || self.exclusion().is_excluded
        };
        (is_lost && !is_exempt()).then_some(Reason::UnreadField)
    }

    /// The columns of a table that does not exist yet are unknown, so they may store anything.
    pub(super) fn is_stored_whole(&self) -> bool {
        let input = self.step.input;
        let stores_value = |mapping: &Mapping| mapping.stores_whole_value() && input.has_rows_for(mapping);

        input.mappings().any(|(_, mapping)| !mapping.is_open() || stores_value(mapping))
            || (self.is_in_row && self.owners().any(|(_, owner)| owner.stores_whole_row(false)))
    }

    /// Redis has no option `unknown_fields`. It ignores single fields, but not a record that lacks its rows.
    fn ignores(&self, mapping: &Mapping) -> bool {
        let facts = self.facts();
        mapping.unknown == UnknownFieldPolicy::Ignore
            && (!mapping.is_selection() || !facts.may_have_moved_rows)
    }

    fn is_ignored_by_owners(&self) -> bool {
        self.facts().owners.iter().all(|(_, owner, _)| self.ignores(owner))
    }

    /// Returns the owners whose own check sees the field, because they leave it to nothing else.
    fn checking_owners(&self) -> impl Iterator<Item = &'s Mapping> {
        let facts = self.facts();
        let sees_field = move |(section, owner, has_rows): &&(usize, &'s Mapping, bool)| {
            let is_left_to_others = || match self.is_in_row {
                true => RowStep { section: *section, mapping: owner, ..*self.step }
                    .is_field_used_elsewhere(&self.path[0]),
                false => self.tested_paths().any(|tested| starts_with(&self.path, tested)),
            };

            let has_check = self.is_in_row || *has_rows || facts.is_checked_by_router;
            has_check && owner.unknown != UnknownFieldPolicy::Ignore && !is_left_to_others()
        };
        facts.owners.iter().filter(sees_field).map(|(_, owner, _)| *owner)
    }

    /// Returns whether an owner's own check rejects or collects a nested or outer field that it sees.
    fn is_handled_by(&self, owner: &Mapping) -> bool {
        match self.is_in_row {
            true => owner.checks_nested_fields || owner.section.adds_columns || owner.flattens(&self.path[0]),
            false => owner.checks_nested_fields || self.facts().is_checked_by_router,
        }
    }

    /// Returns whether the current field is outside the row of a change event.
    fn is_metadata_of_change(&self) -> bool {
        self.facts().is_change_event
            && (self.step.input.topic.is_debezium() || !["after", "data"].contains(&&*self.path[0]))
    }

    /// Returns whether the current field describes a change event or a CloudEvent.
    pub(super) fn is_metadata(&self) -> bool {
        let facts = self.facts();
        let is_data = ["data", "data_base64"].contains(&&*self.path[0]);
        let is_beside_row = || self.path.len() > 1 && self.path.iter().all(|name| name != "after");

        self.is_metadata_of_change()
            || (facts.is_cloud_event && !is_data)
            || (facts.is_cloud_event_of_debezium && is_beside_row())
    }

    /// A column for the whole value maps every field, even in a record without rows.
    fn is_rejected(&self) -> bool {
        let input = self.step.input;
        let owners = self.facts().owners.iter().map(|(_, owner, _)| *owner);

        owners.chain(self.readers()).any(Mapping::is_strict)
            && input.delete_count == 0
            && !input.mappings().any(|(_, mapping)| mapping.stores_whole_value())
    }

    fn is_ignored_by_readers(&self) -> bool {
        self.readers().next().is_some() && self.readers().all(|reader| self.ignores(reader))
    }

    fn readers(&self) -> impl Iterator<Item = &'s Mapping> {
        let mappings = self.step.input.mappings().map(|(_, mapping)| mapping);
        mappings.filter(|mapping| self.coverage_by(mapping, &self.path[..1]) != Coverage::None)
    }
}

/// Returns whether a field holds data. An empty object does only if its schema declares a record, such as a
/// member of a `oneof` that has no fields.
pub(super) fn holds_data(node: JsonNode<'_>) -> bool {
    match node.raw.strip_prefix('{') {
        Some(rest) if rest.trim_ascii_start() == "}" => node.schema.is_some_and(|of| of.fields().is_some()),
        _ => !json::is_null_or_empty_array(node.raw),
    }
}
