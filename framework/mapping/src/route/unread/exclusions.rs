//! Chooses the entries of `exclude` that a message offers for unread fields.
//!
//! The *exact* entry of a field is its path. Its *lasting* entry also covers the fields that may appear beside
//! it later. That is `value.*` beside `rows`, and otherwise the outermost object around the field.
//!
//! Invariant: no entry takes anything from a column, or from the unknown fields of another row.

use std::borrow::Cow;

use oncesink_engine::internal::names;
use oncesink_engine::internal::path::{Path, element_index};

use super::{Search, starts_with};
use crate::config::FieldPath;
use crate::config::exclusions::{AROUND_ROWS, Root};
use crate::map::mapping::{Mapping, UnknownFieldPolicy};
use crate::map::projection::Coverage;
use crate::route::step::RowStep;

/// Returns the sentences that offer `exclude` for the fields of these searches, each after a full stop.
pub(super) fn advice(step: &RowStep<'_, '_>, searches: &[&Search<'_, '_>]) -> String {
    let fields =
        || searches.iter().flat_map(|search| search.found.undecided.iter().map(move |path| (search, path)));
    let exact = Vec::from_iter(fields().filter_map(|(search, path)| search.exact_entry(path)));
    if exact.is_empty() {
        return String::new();
    }

    let doubt = step.input.doubt;
    let exact = doubt.with_earlier(("exact", step.section), exact);
    let lasting_entries = |section: usize, mapping: &Mapping| {
        let unread = fields().filter(|(search, path)| search.is_unread_by(mapping, path));
        let entries = unread.filter_map(|(search, path)| search.lasting_entry(mapping, path));
        doubt.with_earlier(("lasting", section), entries.collect())
    };
    let own = lasting_entries(step.section, step.mapping);
    let exact_line = step.mapping.section.excluded.line_with(&exact);

    // The mappings with the same line share it. That of the step comes first.
    let mut lines = vec![(step.mapping.section.excluded.line_with(&own), vec![step.section])];
    for (section, other) in other_takers(step) {
        let entries = lasting_entries(section, other);
        let line = other.section.excluded.line_with(&entries);
        match lines.iter_mut().find(|(known, _)| *known == line) {
            _ if entries.is_empty() => {}
            Some((_, sections)) => sections.push(section),
            None => lines.push((line, vec![section])),
        }
    }

    let has_others = step.input.topic.configured_mappings().nth(1).is_some();
    let place = |sections: &[usize]| {
        if has_others { format!(" in {}", describe_mappings(step, sections)) } else { String::new() }
    };
    let lasting = Vec::from_iter(lines.iter().map(|(line, sections)| format!("{line}{}", place(sections))));
    let lasting = lasting.join(", and ");
    if own == exact {
        return format!(". To drop that data, set {lasting}");
    }

    let hides_rows = fields().any(|(search, path)| search.may_hide_rows(path));
    let cost = if hides_rows { ", even in records that lack the rows" } else { "" };
    let mut advice = format!(". To drop that data and future fields there{cost}, set {lasting}");
    if exact.len() <= names::SHOWN {
        advice += &format!(". To drop only that data, set {exact_line}");
    }
    advice
}

/// Returns the mappings of the topic that can take records without that of a step, and would stop at their
/// unread fields.
fn other_takers<'s>(step: &RowStep<'s, '_>) -> Vec<(usize, &'s Mapping)> {
    let (own, topic) = (step.mapping, step.input.topic);
    let stops = |other: &Mapping| {
        !other.checks_nested_fields
            && other.is_open()
            && !other.stores_whole_value()
            && !other.stores_whole_row(false)
    };

    let mappings =
        topic.among(step.input.candidates).filter_map(|(nth, route)| Some((nth, route.mapping()?)));
    let others = mappings.filter(|(_, other)| !own.section.when.is_empty() && !step.input.is_taken_by(other));
    others.filter(|(_, other)| stops(other)).collect()
}

/// Names mappings by their numbers and tables.
fn describe_mappings(step: &RowStep<'_, '_>, sections: &[usize]) -> String {
    let topic = step.input.topic;
    if sections.len() > names::SHOWN && sections.len() == topic.configured_mappings().count() {
        return "every table mapping of the topic".to_owned();
    }

    let name = |nth: &usize| {
        Some(format!("{} ({})", topic.number_of(*nth), topic.sections[*nth].mapping()?.table.display()))
    };
    let noun = if sections.len() == 1 { "mapping" } else { "mappings" };
    format!("table {noun} {}", names::list(sections.iter().filter_map(name)))
}

impl Search<'_, '_> {
    /// Returns the entry for the field at a path, unless it would empty flattened columns.
    fn exact_entry(&self, path: &[String]) -> Option<String> {
        let flattens = |mapping: &Mapping| {
            mapping.has_same_rows(self.step.mapping)
                && mapping.section.flatten.as_ref().is_some_and(|by| mapping.flattens(&path.join(by)))
        };
        if self.is_in_row && self.step.input.topic.mappings().any(flattens) {
            return None;
        }

        let path = Vec::from_iter(path.iter().map(|name| names::kept(name)));
        let place =
            if self.begins_at_value() { FieldPath::Record(Path::Value(path)) } else { FieldPath::Row(path) };
        Some(place.to_string())
    }

    /// Returns the widest harmless entry of a mapping for the field at a path.
    fn lasting_entry(&self, mapping: &Mapping, path: &[String]) -> Option<String> {
        // The field may be the rows under another name, and a wide entry would hide that for good.
        if self.facts().may_have_moved_rows || self.is_beside_position(path) {
            return self.exact_entry(path);
        }
        if !self.is_in_row && self.can_exclude_all_around(mapping) {
            return Some(AROUND_ROWS.to_owned());
        }

        let is_column = |above: &&[String]| {
            let name = above.join(mapping.section.flatten.as_deref().unwrap_or("."));
            let mut columns = mapping.table.columns().iter();
            self.is_in_row
                && above.len() < path.len()
                && columns.any(|column| {
                    mapping.section.naming.matches(&name, &column.name)
                        && !mapping.section.columns.contains_key(&column.name)
                })
        };
        let candidates = (1..=path.len()).map(|length| &path[..length]);
        candidates.filter(|above| !is_column(above)).find_map(|above| self.exact_entry(above))
    }

    /// Returns whether a path is that of another element in an array on the way to the rows.
    pub(super) fn is_beside_position(&self, path: &[String]) -> bool {
        path.split_last().is_some_and(|(last, above)| {
            !self.is_in_row && element_index(last).is_some() && self.leads_to_rows(above)
        })
    }

    /// Returns whether `value.*` is harmless in a mapping. It applies to all mappings that take the same value.
    fn can_exclude_all_around(&self, mapping: &Mapping) -> bool {
        let Some(rows) = mapping.section.rows.as_ref().filter(|rows| !rows.is_empty()) else { return false };
        let stores_object_around_rows = (0..rows.len()).any(|length| {
            mapping.stores_field_at(&Vec::from_iter(rows[..length].iter().map(String::as_str)))
        });

        let sees_other_fields = |other: &Mapping| {
            !other.section.when.excludes(&mapping.section.when)
                && other.unknown != UnknownFieldPolicy::Ignore
                && (!other.has_same_rows(mapping) || other.checks_nested_fields)
        };
        !mapping.section.is_debezium
            && !stores_object_around_rows
            && !self.step.input.topic.mappings().any(sees_other_fields)
    }

    /// Returns whether the lasting entry for a field also drops rows that a producer moves to another path.
    fn may_hide_rows(&self, path: &[String]) -> bool {
        let mut rows = self.step.input.mappings().filter_map(|(_, mapping)| mapping.section.rows.as_ref());
        (self.is_in_row || !self.can_exclude_all_around(self.step.mapping))
            && self.begins_at_value()
            && path.len() > 1
            && rows.any(|rows| starts_with(rows, &path[..1]))
    }

    /// Returns whether a mapping would leave the field at a path unread, in a record of the same shape.
    fn is_unread_by(&self, mapping: &Mapping, path: &[String]) -> bool {
        if std::ptr::eq(mapping, self.step.mapping) {
            return true;
        }

        let path = Vec::from_iter(path.iter().map(|name| Cow::Owned(name.clone())));
        let root = if self.begins_at_value() { Root::Value } else { Root::Row };
        let is_excluded = |length| mapping.section.excluded.at(root, &path[..length]).is_excluded;
        let has_this_place = if self.is_in_row {
            // The check of a row judges a top-level field of which nothing is read.
            let is_entered = self.coverage_by(mapping, &path[..1]) == Coverage::Part
                || self.tested_paths().any(|tested| starts_with(tested, &path[..1]));
            mapping.has_same_rows(self.step.mapping) && is_entered
        } else {
            let is_rows = mapping.section.rows.as_ref().is_some_and(|rows| starts_with(&path, rows));
            !mapping.is_parent() && !is_rows && !self.facts().may_have_moved_rows
        };

        has_this_place
            && self.coverage_by(mapping, &path) != Coverage::All
            && !(1..=path.len()).any(is_excluded)
    }
}
