//! Finds the *unread* fields of a record, which no column stores, no condition tests and `exclude` does not
//! name. With `when."value.meta.type" = "a"`, the field `meta.added` is one.
//!
//! The check of a row judges each top-level field as a whole, and passes `meta` because something reads it.
//! This search enters such objects, and also covers the value around nested rows. [`treatment`] says what
//! happens to the fields that it finds. [`counter`] counts those that `unknown_fields` collects or ignores,
//! and [`exclusions`] chooses the entries of `exclude` that a message offers.
//!
//! Invariants: the search changes no row, and visits each part of a value in at most one step. Its time is
//! linear in the number of fields.

pub(crate) mod counter;
mod exclusions;
mod hidden_rows;
mod path_cache;
mod report;
mod treatment;

use std::borrow::Cow;
use std::cell::OnceCell;

use oncesink_engine::internal::path::{Path, element_index};

use self::report::UnreadFields;
use self::treatment::ValueFacts;
use super::step::{RecordResult, RowAction, RowStep, StepKind};
use crate::config::FieldPath;
use crate::config::exclusions::Exclusion;
use crate::decode::document::{Document, JsonNode};
use crate::decode::json;
use crate::decode::object::FieldValue;
use crate::map::mapping::Mapping;
use crate::map::projection::{Coverage, Projection};
use crate::map::row_fields::PartlyReadField;

impl<'b> RowStep<'_, 'b> {
    /// Searches these fields of the step's row. The first step of a value also searches around the rows.
    /// Fails if an explicit `unknown_fields = "error"` rejects an unread field, and otherwise notes a doubt.
    #[inline]
    pub(crate) fn check_unread_fields(&self, in_row: &[PartlyReadField<'b>]) -> RecordResult {
        let input = self.input;
        let Some(value) = input.value.filter(|_| input.topic.may_leave_fields) else { return Ok(()) };
        let is_this_mapping = |(section, _)| section == self.section;

        let may_have_unread = |PartlyReadField { field, projection, .. }: &&PartlyReadField<'b>| {
            let parts = projection.map(|nth| &self.mapping.projections[nth].1);
            !parts.is_some_and(|parts| parts.reads_all_of(value.arena().json(field.value)))
        };
        let mut in_row = in_row.iter().filter(may_have_unread).peekable();

        // One doubt covers both searches, so that one answer ends it.
        let (mut of_row, mut around_rows) = (None, None);
        if self.action == RowAction::Write && in_row.peek().is_some() {
            let search = of_row.insert(Search::new(self, value, true));
            if search.owners().next().is_some_and(is_this_mapping) {
                in_row.for_each(|field| search.visit_top_level(field.name.clone(), field.field));
                search.reject_unknown_fields()?;
            }
        }

        // A delete needs only its key.
        let is_first_step = self.element.is_none_or(|nth| nth == 0)
            && self.kind != StepKind::Removal
            && input.mappings().next().is_some_and(is_this_mapping);
        if is_first_step && self.action != RowAction::Clear && input.delete_count == 0 && !input.has_parent()
        {
            let search = around_rows.insert(Search::new(self, value, false));
            search.search_value();
            search.search_hidden_rows();
            search.reject_unknown_fields()?;
        }

        report::note_undecided_fields([of_row.as_ref(), around_rows.as_ref()]);
        Ok(())
    }
}

/// Searches a row, or the value around the rows. It enters only the objects that are partly read.
struct Search<'s, 'b> {
    step: &'s RowStep<'s, 'b>,
    value: &'s Document<'b>,
    /// This is false for the value around the rows.
    is_in_row: bool,
    /// The path of the current field.
    path: Vec<Cow<'b, str>>,
    facts: OnceCell<ValueFacts<'s>>,
    found: UnreadFields,
}

impl<'s, 'b> Search<'s, 'b> {
    #[inline]
    fn new(step: &'s RowStep<'s, 'b>, value: &'s Document<'b>, is_in_row: bool) -> Self {
        Self {
            step,
            value,
            is_in_row,
            path: Vec::new(),
            facts: OnceCell::new(),
            found: UnreadFields::default(),
        }
    }

    fn search_value(&mut self) {
        // An invalid value is reported when its row is read.
        let Ok(object) = self.value.object() else { return };
        let has_row = self.step.action == RowAction::Write;

        for (name, field) in object.fields() {
            let is_read = match self.step.mapping.outer_projection.of_field(name).filter(|_| has_row) {
                Some(Projection::All) => true,
                Some(parts) => parts.reads_all_of(self.node(field).raw),
                None => false,
            };
            if !is_read {
                self.visit_top_level(name.clone(), field);
            }
        }
    }

    fn node(&self, field: FieldValue<'b>) -> JsonNode<'b> {
        JsonNode { raw: self.value.arena().json(field.value), schema: field.schema }
    }

    fn visit_top_level(&mut self, name: Cow<'b, str>, field: FieldValue<'b>) {
        self.path.push(name);

        match self.coverage() {
            // The check of the row judges this field.
            Coverage::None if self.is_in_row => {}
            Coverage::All if self.is_in_row || !field.value.is_object() => {}
            Coverage::Part if self.is_in_row && self.is_exempt() => {}
            coverage => self.visit(coverage, self.node(field)),
        }

        self.path.pop();
    }

    fn visit(&mut self, coverage: Coverage, node: JsonNode<'b>) {
        let reason = match coverage {
            Coverage::All => self.judge_read_object(node),
            Coverage::Part if node.raw == "null" || self.is_tested_value(node) => None,
            Coverage::Part if node.raw.starts_with('{') => return self.search_object(node),
            Coverage::Part if node.raw.starts_with('[') && self.has_selected_element() => None,
            Coverage::None | Coverage::Part => self.judge(node),
        };

        if let Some(reason) = reason {
            self.found.add(reason, &self.path);
        }
    }

    fn search_object(&mut self, object: JsonNode<'b>) {
        for (name, raw) in json::fields(object.raw).unwrap_or_default() {
            let schema = object.schema.and_then(|schema| schema.field(&name));

            self.path.push(name);
            self.visit(self.coverage(), JsonNode { raw, schema });
            self.path.pop();
        }
    }

    /// Returns how much of the current field is read or excluded. A condition reads nothing below its own
    /// path.
    fn coverage(&self) -> Coverage {
        let mut most = Coverage::None;
        for (_, mapping) in self.step.input.mappings() {
            match self.coverage_by(mapping, &self.path) {
                Coverage::All => return Coverage::All,
                coverage => most = most.max(coverage),
            }
        }

        let exclusion = self.exclusion();
        // An unknown field of a row stays unknown if a part of it is excluded.
        let has_excluded_part = exclusion.is_above && !(self.is_in_row && self.path.len() == 1);
        let is_tested = || self.tested_paths().any(|tested| starts_with(tested, &self.path));
        match most {
            _ if exclusion.is_excluded => Coverage::All,
            Coverage::None if has_excluded_part || is_tested() => Coverage::Part,
            _ => most,
        }
    }

    fn exclusion(&self) -> Exclusion {
        if self.begins_at_value() {
            self.step.input.exclusion(&self.path)
        } else {
            self.step.exclusion(&self.path)
        }
    }

    fn coverage_by(&self, mapping: &Mapping, path: &[Cow<'b, str>]) -> Coverage {
        let has_this_row = self.is_in_row && mapping.has_same_rows(self.step.mapping);
        let in_row = if has_this_row { mapping.coverage_in_row(path) } else { Coverage::None };
        if in_row == Coverage::All || !self.begins_at_value() {
            return in_row;
        }

        let is_key = self.step.input.is_outer_key(mapping, &path[0]);
        if is_key { Coverage::All } else { in_row.max(mapping.outer_projection.coverage(path)) }
    }

    /// Returns whether a path selects an element of the current field, and so leaves the others out on purpose.
    fn has_selected_element(&self) -> bool {
        let is_selected_by = |(_, mapping): (usize, &Mapping)| {
            let has_this_row = self.is_in_row && mapping.has_same_rows(self.step.mapping);
            let slot = mapping.slot_for(&self.path[0]).filter(|_| has_this_row);
            let mut in_row = mapping.projections.iter().filter(|(other, _)| Some(*other) == slot);

            in_row.any(|(_, parts)| parts.selects_element(&self.path[1..]))
                || (self.begins_at_value() && mapping.outer_projection.selects_element(&self.path))
        };
        let is_tested = |tested: &[String]| {
            starts_with(tested, &self.path)
                && tested.get(self.path.len()).is_some_and(|next| element_index(next).is_some())
        };
        self.step.input.mappings().any(is_selected_by) || self.tested_paths().any(is_tested)
    }

    /// Returns whether a condition tests the current field, and that field has no fields of its own.
    fn is_tested_value(&self, node: JsonNode<'b>) -> bool {
        let has_fields = || match json::fields(node.raw) {
            // This is how Debezium sends a decimal whose scale varies.
            Ok(fields) => !fields.iter().map(|(name, _)| name).eq(["scale", "value"]),
            Err(_) => json::elements(node.raw).unwrap_or_default().iter().any(|one| one.starts_with('{')),
        };
        self.tested_paths().any(|tested| *tested == *self.path)
            && !(node.raw.starts_with(['{', '[']) && has_fields())
    }

    /// Returns the paths of the conditions, from the same root as `path`.
    fn tested_paths(&self) -> impl Iterator<Item = &'s [String]> {
        self.step.input.topic.conditions().filter_map(|place| match place {
            FieldPath::Record(Path::Value(path)) if self.begins_at_value() => Some(path.as_slice()),
            _ => self.step.mapping.in_row(place),
        })
    }

    /// Returns the mappings whose row is searched. The value around the rows belongs to those that have rows
    /// in it, or to all if none has.
    fn owners(&self) -> impl Iterator<Item = (usize, &'s Mapping)> {
        let input = self.step.input;
        input.mappings().skip(input.delete_count).filter(move |(_, mapping)| match self.is_in_row {
            true => mapping.has_same_rows(self.step.mapping),
            false => input.has_rows_for(mapping) || !input.has_rows(),
        })
    }

    fn begins_at_value(&self) -> bool {
        !self.is_in_row || self.step.is_at_top()
    }
}

fn starts_with(path: &[impl AsRef<str>], prefix: &[impl AsRef<str>]) -> bool {
    prefix.len() <= path.len() && path.iter().zip(prefix).all(|(one, other)| one.as_ref() == other.as_ref())
}
