//! Counts the fields that `unknown_fields` collects or ignores, and notes their names.
//!
//! A field counts at the highest level at which nothing reads it. With the column `value.customer.id`, the
//! value `{"customer": {"id": 1, "email": ".."}, "gift": {"note": ".."}}` has the fields `customer.email` and
//! `gift`.
//!
//! Invariants: the time is linear in the number of fields. Ignored top-level fields are examined once for a
//! run of rows with the same fields, and then cost one addition for each row.

use std::borrow::Cow;
use std::rc::Rc;

use oncesink_engine::internal::unknown_fields::{FieldOutcome, NAMES_MAX, NewField, UnknownFieldCounts};

use super::Search;
use super::path_cache::{LinkedPath, PathCache};
use crate::decode::document::Document;
use crate::decode::json;
use crate::decode::object::FieldList;
use crate::map::mapping::{Mapping, UnknownFieldPolicy};
use crate::map::projection::{Coverage, UnmappedFieldPart, UnmappedFields};
use crate::route::step::{RowAction, RowStep};

/// The fields of a built row that have no column.
#[derive(Clone, Copy)]
pub(crate) struct UnknownRowFields<'r, 'b> {
    /// What the column of `unknown_fields` stores, if there is one.
    pub(crate) collected: &'r UnmappedFields<'b>,
    /// See [`RowFields::ignorable`](crate::map::row_fields::RowFields::ignorable).
    pub(crate) ignorable: Option<(&'r Rc<FieldList<'b>>, &'r [usize])>,
}

/// Counts the fields in the records of one topic.
#[derive(Default)]
pub(crate) struct UnknownFieldCounter<'b> {
    /// For each table mapping, what is known about its rows and about the value around them.
    by_section: Vec<[KnownFields<'b>; 2]>,
}

/// What earlier rows, or the values around them, have shown.
#[derive(Default)]
struct KnownFields<'b> {
    /// The fields whose names were noted, and their number.
    named: PathCache<()>,
    name_count: usize,

    // The later members hold only for values that these mappings take, and for rows in this place.
    matched: Vec<usize>,
    is_at_top: bool,

    /// Whether the unread fields are lost, and this mapping is the one to count them.
    counts_ignored: Option<bool>,
    coverage: PathCache<Coverage>,
    top_level: Option<IgnoredTopLevel<'b>>,
}

/// What is ignored in all objects with the same list of fields.
struct IgnoredTopLevel<'b> {
    list: Rc<FieldList<'b>>,
    /// The number of fields that nothing reads.
    unread: usize,
    /// The indices of the fields that are read in part.
    partly_read: Vec<usize>,
}

impl<'b> UnknownFieldCounter<'b> {
    /// Counts the fields of a step whose row has been built.
    #[inline]
    pub(crate) fn count<'r>(
        &mut self,
        step: &RowStep<'_, 'b>,
        row: impl FnOnce() -> UnknownRowFields<'r, 'b>,
        counts: &mut UnknownFieldCounts,
    ) where
        'b: 'r,
    {
        if step.mapping.unknown != UnknownFieldPolicy::Error && step.action == RowAction::Write {
            self.count_written(step, row(), counts);
        }
    }

    #[inline(never)]
    fn count_written(
        &mut self,
        step: &RowStep<'_, 'b>,
        row: UnknownRowFields<'_, 'b>,
        counts: &mut UnknownFieldCounts,
    ) {
        let Some(value) = step.input.value else { return };

        if step.mapping.unknown != UnknownFieldPolicy::Ignore {
            if !row.collected.is_empty() {
                self.walk(step, value, true, counts).count_collected(None, row.collected);
            }
            return;
        }

        if let Some((list, ignorable)) = row.ignorable {
            self.walk(step, value, true, counts).count_ignored(list, ignorable.iter().copied());
        }
        if !step.mapping.is_parent()
            && step.is_first_row()
            && let Ok(object) = value.object()
        {
            self.walk(step, value, false, counts).count_ignored(&object.list, 0..object.names().len());
        }
    }

    #[inline]
    fn walk<'w>(
        &'w mut self,
        step: &'w RowStep<'w, 'b>,
        value: &'w Document<'b>,
        is_in_row: bool,
        counts: &'w mut UnknownFieldCounts,
    ) -> Walk<'w, 'b> {
        if self.by_section.len() <= step.section {
            self.by_section.resize_with(step.section + 1, Default::default);
        }

        let known = &mut self.by_section[step.section][usize::from(is_in_row)];
        let (matched, is_at_top) = (step.input.matched, step.is_at_top());
        if known.matched != matched || known.is_at_top != is_at_top {
            let KnownFields { named, name_count, .. } = std::mem::take(known);
            *known =
                KnownFields { named, name_count, matched: matched.to_vec(), is_at_top, ..Default::default() };
        }
        Walk { search: Search::new(step, value, is_in_row), known, counts }
    }
}

/// Counts the fields of one row, or of the value around the rows.
struct Walk<'w, 'b> {
    search: Search<'w, 'b>,
    known: &'w mut KnownFields<'b>,
    counts: &'w mut UnknownFieldCounts,
}

impl<'b> Walk<'_, 'b> {
    fn count_collected(
        &mut self,
        parent: Option<&LinkedPath<'_>>,
        fields: &[(Cow<'_, str>, UnmappedFieldPart<'_>)],
    ) {
        for (name, part) in fields {
            let path = LinkedPath { parent, name };
            match part {
                UnmappedFieldPart::Fields(inner) => self.count_collected(Some(&path), inner),
                // A known object that is null is collected only to clear the fields that were merged into it.
                UnmappedFieldPart::Whole("null") if self.coverage(&path) != Coverage::None => {}
                UnmappedFieldPart::Whole(_) => self.count_field(&path, FieldOutcome::Collected),
            }
        }
    }

    /// Counts what is ignored of the top-level fields with these indices.
    fn count_ignored(&mut self, list: &Rc<FieldList<'b>>, indices: impl Iterator<Item = usize>) {
        let search = &self.search;
        if !*self.known.counts_ignored.get_or_insert_with(|| search.counts_ignored_fields()) {
            return;
        }

        let top_level = match self.known.top_level.take() {
            Some(known) if Rc::ptr_eq(&known.list, list) => known,
            _ => self.examine_top_level(list, indices),
        };
        self.counts.count(FieldOutcome::Ignored, top_level.unread);

        for index in &top_level.partly_read {
            let name: &str = &list.names[*index];
            if let Some(raw) = self.search.top_level_json(name) {
                self.count_ignored_within(&LinkedPath { parent: None, name }, raw);
            }
        }
        self.known.top_level = Some(top_level);
    }

    fn examine_top_level(
        &mut self,
        list: &Rc<FieldList<'b>>,
        indices: impl Iterator<Item = usize>,
    ) -> IgnoredTopLevel<'b> {
        let mut top_level = IgnoredTopLevel { list: Rc::clone(list), unread: 0, partly_read: Vec::new() };
        for index in indices {
            let path = LinkedPath { parent: None, name: &list.names[index] };
            match self.coverage(&path) {
                Coverage::All => {}
                Coverage::Part => top_level.partly_read.push(index),
                Coverage::None => {
                    top_level.unread += 1;
                    self.note_name(&path, FieldOutcome::Ignored);
                }
            }
        }
        top_level
    }

    /// Counts what is ignored of a partly read field. The configured paths limit the depth.
    fn count_ignored_within(&mut self, parent: &LinkedPath<'_>, raw: &str) {
        if !raw.starts_with('{') {
            if !json::is_null_or_empty_array(raw) {
                self.count_field(parent, FieldOutcome::Ignored);
            }
            return;
        }

        for (name, raw) in json::fields(raw).unwrap_or_default() {
            let path = LinkedPath { parent: Some(parent), name: &name };
            match self.coverage(&path) {
                Coverage::All => {}
                Coverage::Part => self.count_ignored_within(&path, raw),
                Coverage::None => self.count_field(&path, FieldOutcome::Ignored),
            }
        }
    }

    fn coverage(&mut self, path: &LinkedPath<'_>) -> Coverage {
        let search = &mut self.search;
        self.known.coverage.get(path, || {
            search.path = path.names();
            search.coverage_for_counting()
        })
    }

    fn count_field(&mut self, path: &LinkedPath<'_>, outcome: FieldOutcome) {
        self.counts.count(outcome, 1);
        self.note_name(path, outcome);
    }

    fn note_name(&mut self, path: &LinkedPath<'_>, outcome: FieldOutcome) {
        let KnownFields { named, name_count, .. } = &mut *self.known;
        if *name_count == NAMES_MAX {
            return;
        }

        let (search, counts) = (&self.search, &mut *self.counts);
        named.get(path, || {
            let root = if search.is_in_row { "" } else { "value." };
            let field = format!("{root}{}", path.names().join("."));
            counts.name(&NewField::new(search.step.mapping.table.display(), &field, outcome));
            *name_count += 1;
        });
    }
}

impl<'b> Search<'_, 'b> {
    /// Returns whether no mapping stores or rejects the unread fields. If several ignore them, the first one
    /// counts them.
    fn counts_ignored_fields(&self) -> bool {
        let (input, own) = (self.step.input, self.step.mapping);
        let path = match &own.section.rows {
            Some(rows) if self.is_in_row => Vec::from_iter(rows.iter().map(String::as_str)),
            _ if self.begins_at_value() => Vec::new(),
            _ => vec!["after"],
        };
        let is_stored = input.mappings().any(|(_, mapping)| mapping.stores_field_at(&path));

        let sees_fields = |mapping: &Mapping| !self.is_in_row || mapping.has_same_rows(own);
        let owners = || input.mappings().map(|(_, mapping)| mapping).filter(|mapping| sees_fields(mapping));
        !is_stored
            && (self.is_in_row || !input.has_parent())
            && owners().all(|owner| owner.unknown == UnknownFieldPolicy::Ignore)
            && owners().next().is_some_and(|first| std::ptr::eq(first, own))
    }

    /// Like [`Search::coverage`], but metadata and the fields that conditions test are not unknown.
    fn coverage_for_counting(&self) -> Coverage {
        let is_known = || {
            self.tested_paths().any(|tested| *tested == *self.path)
                || (self.begins_at_value() && self.step.mapping.section.is_event_field(&self.path[0]))
                || self.is_metadata()
        };

        match self.coverage() {
            coverage if coverage == Coverage::All || is_known() => Coverage::All,
            Coverage::None if self.exclusion().is_above => Coverage::Part,
            coverage => coverage,
        }
    }

    fn top_level_json(&self, name: &str) -> Option<&'b str> {
        if self.begins_at_value() {
            Some(self.node(self.value.object().ok()?.get(name)?).raw)
        } else {
            json::below(self.step.row()?.raw, &[name])
        }
    }
}
