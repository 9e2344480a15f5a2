//! Finds the bare entries of `exclude` that match no sampled field, while a stored field has their name in
//! another case or at a deeper level.
//!
//! Invariant: a single field that an entry matches clears that entry for the whole sample, because an optional
//! `id` beside `customer.id` is ordinary.

use std::borrow::Cow;

use oncesink_engine::internal::{Decision, names};
use oncesink_engine::{Diagnostic, Reason, Record};

use super::excluded::UNMATCHED_EXCLUSION;
use crate::config::exclusions::{Exclusions, Root, with_root};
use crate::config::naming::lower_case;
use crate::decode::arena::RecordArena;
use crate::decode::json;
use crate::dialect::capability::Class;
use crate::map::mapping::Mapping;
use crate::route::router::RecordRouter;
use crate::route::step::{RowAction, RowStep};
use crate::route::topic::TopicRoutes;
use crate::table::behaviour::is_numbered;
use crate::value::{self, ValueInterpretation};

/// The number of levels of nesting that are searched.
const DEPTH_MAX: usize = 32;

/// Returns whether a mapping has a bare entry, and stores fields that its columns do not name exactly.
pub(super) fn is_possible(mapping: &Mapping) -> bool {
    let section = &mapping.section;
    let may_store = |entry: &String| {
        let mut filled = (0..mapping.sources.len()).filter(|column| mapping.sources[*column].is_some());
        filled.any(|column| {
            let converter = &mapping.converters[column];
            converter.class == Class::Json
                || converter.takes_any
                || converter.form.reading == Some(ValueInterpretation::JsonText)
                || mapping.table.columns()[column].name.eq_ignore_ascii_case(entry)
        })
    };

    let stores_any = mapping.stores_new_fields() || section.flatten.is_some() || !mapping.cuts.is_empty();
    doubtful_entries(mapping).any(|entry| stores_any || may_store(entry))
}

/// Returns the bare entries, except those that keep a field out of a column whose numbers the database
/// generates. The name of any other column may also be meant for a nested field, such as `profile.password`.
fn doubtful_entries(mapping: &Mapping) -> impl Iterator<Item = &String> {
    let is_generated = move |entry: &String| {
        let index = mapping.table.columns().iter().position(|column| column.name == *entry);
        index.is_some_and(|index| is_numbered(&*mapping.table, index))
    };
    mapping.section.excluded.bare_entries().filter(move |entry| !is_generated(entry))
}

/// Returns a decision for each entry that misses its field.
pub(super) fn decisions(topic: &TopicRoutes, records: &[Record<'_>]) -> Vec<Diagnostic> {
    let entries_of = |mapping: &Mapping| {
        let excluded = &mapping.section.excluded;
        Vec::from_iter(doubtful_entries(mapping).map(|entry| SampledEntry::new(excluded, entry)))
    };
    let mut entries =
        Vec::from_iter(topic.sections.iter().map(|one| one.mapping().map(entries_of).unwrap_or_default()));
    if entries.iter().all(Vec::is_empty) {
        return Vec::new();
    }

    let arena = RecordArena::default();
    let mut router = RecordRouter::new(topic, &arena);
    for record in records {
        // Errors are ignored here, because a bad record is reported when it is written.
        let _ = router.route(record, &mut |step| {
            let entries = &mut entries[step.section];
            let Some((value, row)) = step.input.value.zip(step.row()) else { return Ok(()) };
            if step.action != RowAction::Write || entries.iter().all(|entry| entry.has_matched) {
                return Ok(());
            }
            // This reason makes the router split a value such as `{..}{..}`.
            if row.raw.starts_with('{') && json::fields(row.raw).is_err() {
                return Err(record.bad_record(Reason::InvalidJson, "").into());
            }

            Search { step, root: Root::Row, path: Vec::new(), entries }.visit(row.raw, 0);
            if step.is_first_row() {
                Search { step, root: Root::Value, path: Vec::new(), entries }.visit(value.node().raw, 0);
            }
            Ok(())
        });
    }

    let mappings =
        topic.sections.iter().zip(&entries).filter_map(|(one, entries)| Some((one.mapping()?, entries)));
    mappings
        .flat_map(|(mapping, entries)| entries.iter().filter_map(|entry| entry.decision(mapping)))
        .collect()
}

/// What the sample has shown about a bare entry.
struct SampledEntry {
    entry: String,
    own: Exclusions,
    has_matched: bool,
    /// The paths of the stored fields that it misses, as `exclude` would list them.
    missed: Vec<String>,
}

impl SampledEntry {
    fn new(excluded: &Exclusions, entry: &str) -> Self {
        let own = excluded.only(entry, &[Root::Row, Root::Value]);
        Self { entry: entry.to_owned(), own, has_matched: false, missed: Vec::new() }
    }

    /// Returns whether a path ends with the entry, in any case.
    fn is_end_of(&self, path: &[Cow<'_, str>], mapping: &Mapping) -> bool {
        let section = &mapping.section;
        let spell = |name: &str| lower_case(&section.naming.column_name(name));
        let entry = spell(&self.entry);

        let separators = [Some("."), section.flatten.as_deref()];
        (0..path.len())
            .any(|start| separators.iter().flatten().any(|by| spell(&path[start..].join(by)) == entry))
    }

    fn decision(&self, mapping: &Mapping) -> Option<Diagnostic> {
        let Self { entry, missed, .. } = self;
        let first = missed.first().filter(|_| !self.has_matched)?;

        let excluded = &mapping.section.excluded;
        let message = format!(
            "{}: {entry:?} in exclude matches no sampled field, but {first} is stored. To exclude that field, set {}. \
             To store it, set {}",
            mapping.table.display(),
            excluded.line_replacing(entry, &[std::slice::from_ref(entry), missed].concat()),
            excluded.line_replacing(entry, &[with_root(Root::Row, entry)]),
        );
        let decision = Diagnostic::undecided(UNMATCHED_EXCLUSION, Decision::MissedExclusion, message);
        Some(decision.about(format!("exclude {entry}")))
    }
}

/// Walks through a row or a value. Like `exclude`, it leads into arrays and into JSON in strings.
struct Search<'s, 'b> {
    step: &'s RowStep<'s, 'b>,
    root: Root,
    path: Vec<Cow<'static, str>>,
    entries: &'s mut [SampledEntry],
}

impl Search<'_, '_> {
    fn visit(&mut self, raw: &str, depth: usize) {
        match raw.as_bytes().first().filter(|_| depth < DEPTH_MAX) {
            Some(b'{') => {
                for (name, raw) in json::fields(raw).unwrap_or_default() {
                    self.path.push(name.into_owned().into());
                    self.visit_field(raw, depth);
                    self.path.pop();
                }
            }
            Some(b'[') => {
                json::elements(raw).unwrap_or_default().iter().for_each(|one| self.visit(one, depth + 1))
            }
            Some(b'"') => self.visit(value::unescape(raw).unwrap_or_default().trim_ascii(), depth + 1),
            _ => {}
        }
    }

    fn visit_field(&mut self, raw: &str, depth: usize) {
        let (mapping, root) = (self.step.mapping, self.root);
        for entry in self.entries.iter_mut() {
            entry.has_matched |= entry.own.at(root, &self.path).is_excluded;
        }
        if mapping.section.excluded.at(root, &self.path).is_excluded {
            return;
        }

        for nth in 0..self.entries.len() {
            let entry = &self.entries[nth];
            let is_open = !entry.has_matched && entry.missed.len() < names::SHOWN;
            if is_open
                && entry.is_end_of(&self.path, mapping)
                && self.step.stores_unnamed_field(root, &self.path, &entry.entry)
            {
                let (path, missed) = (self.field_path(), &mut self.entries[nth].missed);
                missed.extend((!missed.contains(&path)).then_some(path));
            }
        }
        self.visit(raw, depth + 1);
    }

    /// Returns the path of the current field, from the row if it is in one.
    fn field_path(&self) -> String {
        let path = Vec::from_iter(self.path.iter().map(|name| names::kept(name)));
        let section = &self.step.mapping.section;
        let rows = match &path[0] {
            event if section.is_debezium && ["before", "after"].contains(&event.as_str()) => &path[..1],
            _ => section.rows.as_deref().unwrap_or_default(),
        };

        match path.strip_prefix(rows).filter(|in_row| self.root == Root::Value && !in_row.is_empty()) {
            Some(in_row) => Root::Row.field_path(in_row.to_vec()).to_string(),
            None => self.root.field_path(path.clone()).to_string(),
        }
    }
}
