//! Finds the *unread* fields of a record, which no column stores, no condition tests and `exclude` does not
//! name. With `when."value.meta.type" = "a"`, the field `meta.added` is one.
//!
//! The check of a row judges each top-level field as a whole, and passes `meta` because something reads it.
//! This search enters such objects, and also covers the value around nested rows. [`treatment`] says what
//! happens to the fields that it finds.
//!
//! Invariants: the search changes no row, and visits each part of a value in at most one step.

mod treatment;

use std::borrow::Cow;

use oncesink_engine::internal::names;
use oncesink_engine::internal::path::Path;

pub(crate) use self::treatment::Treatment;
use super::step::{RecordResult, RowAction, RowStep};
use crate::config::FieldPath;
use crate::decode::document::{Document, JsonNode};
use crate::decode::json;
use crate::map::mapping::Mapping;
use crate::map::projection::{Coverage, UnmappedFieldPart};
use crate::table::column::Table;

impl<T: Table> RowStep<'_, '_, T> {
    /// Returns the paths of the unread fields in this step's row. The first step of a value also returns those
    /// around the rows.
    pub(crate) fn unread_fields(&self) -> Vec<(String, Treatment)> {
        // A delete needs only its key.
        let input = self.input;
        let Some(value) = input.value.filter(|_| input.delete_count == 0) else { return Vec::new() };
        let mut search = Search { step: self, value, is_in_row: true, path: Vec::new(), found: Vec::new() };

        let is_this_mapping = |(section, _)| section == self.section;
        if self.action == RowAction::Write && search.owners().next().is_some_and(is_this_mapping) {
            search.search_row();
        }

        let is_first_step = self.is_first_row() && input.mappings().next().is_some_and(is_this_mapping);
        if is_first_step && self.action != RowAction::Clear && !input.has_parent() {
            search.is_in_row = false;
            search.search_value();
        }
        search.found
    }

    /// Fails if an explicit `unknown_fields = "error"` rejects an unread field.
    #[inline]
    pub(crate) fn check_unread_fields(&self) -> RecordResult {
        if !self.input.topic.rejects_unread_fields {
            return Ok(());
        }

        let mut fields = self.unread_fields();
        fields.retain(|(_, treatment)| *treatment == Treatment::Rejected);
        let Some((first, _)) = fields.first() else { return Ok(()) };

        let listed = Vec::from_iter(fields.iter().map(|(path, _)| names::field(path)));
        let message = format!(
            "no column is mapped to {}, and a table mapping has unknown_fields = \"error\" (see \"Partly read \
             objects\" in docs/guides/columns.md)",
            names::list(listed.iter().map(String::as_str))
        );
        let first = vec![(first.into(), UnmappedFieldPart::Whole(""))];
        Err(Box::new(self.mapping.unknown_field_error(self.input.record, &first, message)))
    }
}

/// Searches a row, or the value around the rows. It enters only the objects that are partly read.
struct Search<'s, 'b, T> {
    step: &'s RowStep<'s, 'b, T>,
    value: &'s Document<'b>,
    /// This is false for the value around the rows.
    is_in_row: bool,
    /// The path of the current field.
    path: Vec<Cow<'b, str>>,
    found: Vec<(String, Treatment)>,
}

impl<'s, 'b, T: Table> Search<'s, 'b, T> {
    fn search_row(&mut self) {
        // A nested row is parsed again only if its own check can miss a field.
        let mapping = self.step.mapping;
        let skips_nested_fields = !mapping.projections.is_empty() && !mapping.checks_nested_fields;

        if self.step.is_at_top() {
            self.search_value();
        } else if skips_nested_fields || self.owners().nth(1).is_some() {
            self.step.row().into_iter().for_each(|row| self.search_object(row));
        }
    }

    fn search_value(&mut self) {
        // An invalid value is reported when its row is read.
        let value = self.value;
        for name in value.names().unwrap_or_default() {
            self.visit(name.clone(), || value.field(name).ok()?);
        }
    }

    fn search_object(&mut self, object: JsonNode<'b>) {
        for (name, raw) in json::fields(object.raw).unwrap_or_default() {
            let schema = object.schema.and_then(|schema| schema.field(&name));
            self.visit(name, || Some(JsonNode { raw, schema }));
        }
    }

    fn visit(&mut self, name: Cow<'b, str>, read_node: impl FnOnce() -> Option<JsonNode<'b>>) {
        self.path.push(name);

        let coverage = self.coverage();
        let is_unknown_in_row = coverage == Coverage::None && self.is_in_row && self.path.len() == 1;
        let node = if coverage == Coverage::All || is_unknown_in_row { None } else { read_node() };
        match (coverage, node) {
            (_, None) => {}
            (Coverage::Part, Some(node)) if node.raw == "null" || self.is_tested_value(node) => {}
            (Coverage::Part, Some(node)) if node.raw.starts_with('{') => self.search_object(node),
            (_, Some(node)) => self.found.extend(self.judge(node)),
        }

        self.path.pop();
    }

    /// Returns how much of the current field is read. A condition reads nothing below its own path.
    fn coverage(&self) -> Coverage {
        let input = self.step.input;
        let exclusion = if self.begins_at_value() {
            input.exclusion(&self.path)
        } else {
            self.step.exclusion(&self.path)
        };
        if exclusion.is_excluded {
            return Coverage::All;
        }

        let mut most = Coverage::None;
        for (_, mapping) in self.step.input.mappings() {
            match self.coverage_by(mapping, &self.path) {
                Coverage::All => return Coverage::All,
                coverage => most = most.max(coverage),
            }
        }

        let is_tested = || self.tested_paths().any(|tested| starts_with(tested, &self.path));
        if most == Coverage::None && is_tested() { Coverage::Part } else { most }
    }

    fn coverage_by(&self, mapping: &Mapping<T>, path: &[Cow<'b, str>]) -> Coverage {
        let has_this_row = self.is_in_row && mapping.has_same_rows(self.step.mapping);
        let in_row = if has_this_row { mapping.coverage_in_row(path) } else { Coverage::None };
        if in_row == Coverage::All || !self.begins_at_value() {
            return in_row;
        }

        let is_named = self.step.input.outer_keys(mapping).any(|name| name == path[0]);
        if is_named { Coverage::All } else { in_row.max(mapping.outer_projection.coverage(path)) }
    }

    /// Returns whether a condition tests the current field, and that field has no fields of its own.
    fn is_tested_value(&self, node: JsonNode<'b>) -> bool {
        let has_fields = || match json::fields(node.raw) {
            // This is how Debezium sends a decimal whose scale varies.
            Ok(fields) => !fields.iter().map(|(name, _)| name).eq(["scale", "value"]),
            Err(_) => json::elements(node.raw).unwrap_or_default().iter().any(|one| one.starts_with('{')),
        };
        self.tested_paths().any(|tested| *tested == *self.path) && !has_fields()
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
    fn owners(&self) -> impl Iterator<Item = (usize, &'s Mapping<T>)> {
        let input = self.step.input;
        input.mappings().filter(move |(_, mapping)| match self.is_in_row {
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
