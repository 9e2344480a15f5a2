//! Builds the field report of a sample of records, which the public API calls an [`Account`].
//!
//! The report says which of the configured field paths the records have, and which of their fields are not
//! written. It finds data that would be missing although no record is bad, such as after a misspelled path.
//! It contains field names, but never values.

use std::borrow::Cow;
use std::collections::BTreeMap;

use oncesink_engine::internal::config::nearest;
use oncesink_engine::internal::names;
use oncesink_engine::internal::path::Path;
use oncesink_engine::{Account, FieldPathMatch, Reason, Record};

use super::ambiguous::{self, MisreadDetector};
use super::notations::NotationDetector;
use crate::batch::encode::TopicMappings;
use crate::config::FieldPath;
use crate::decode::arena::RecordArena;
use crate::decode::change_tools::change_tool;
use crate::decode::json::{below, fields};
use crate::decode::key::RecordKey;
use crate::map::mapping::{Mapping, UnknownFieldPolicy};
use crate::map::projection::paths;
use crate::map::source::ColumnSource;
use crate::map::wrapped::WrappedRow;
use crate::replica::binlog::SampledChanges;
use crate::replica::source::{disabled_actions, lost_cascades};
use crate::route::step::{RowAction, RowStep};
use crate::route::topic::{RecordRouter, TopicRoutes};
use crate::table::column::Table;
use crate::value;

/// The maximum number of rows that are examined in one record.
const ROWS_MAX: usize = 10;
/// The maximum number of records that are examined if only their fields have to be counted. It is small
/// because a running sink asks repeatedly, with many records.
const RECORDS_FOR_FIELDS: usize = 20;

/// What a sample of records has shown about a topic's mappings.
struct TopicSample<'r> {
    /// One sample for each section of the topic's configuration.
    sections: Vec<MappingSample<'r>>,
    known_fields: KnownFields<'r>,
    /// The nested fields that are silently dropped.
    dropped_fields: Vec<String>,
    /// Whether the records are the change events of a tool such as Debezium.
    are_change_events: bool,
}

/// The sampled data that one table mapping received.
#[derive(Default)]
struct MappingSample<'r> {
    // A field path begins at one of these four roots.
    values: Vec<PathRoot<'r>>,
    rows: Vec<PathRoot<'r>>,
    keys: Vec<PathRoot<'r>>,
    headers: Vec<PathRoot<'r>>,

    misread_values: MisreadDetector,
    notations: NotationDetector,
    changes: SampledChanges,
    hides_snapshots: bool,
    lost_cascades: Option<NamedWarning>,
    /// The first row that seems to be in a field which `unknown_fields` ignores.
    ignored_row: Option<WrappedRow>,
}

/// The name under which a warning is logged only once, and its text.
type NamedWarning = (String, String);

impl<T: Table> TopicMappings<T> {
    /// Reports which of the configured field paths these records of a topic have. Returns `None` if the topic
    /// has no mapping.
    pub fn account(&self, topic: &str, records: &[Record<'_>]) -> Option<Account> {
        let topic = self.topic(topic).ok()?;
        let arena = RecordArena::default();
        let sample = TopicSample::take(topic, records, &arena);

        let mut path_matches = Vec::new();
        let mut warnings = Vec::new();
        for (section, sample) in topic.sections.iter().zip(&sample.sections) {
            let Some(mapping) = section.mapping() else { continue };
            warnings.extend(sample.warnings(topic, mapping));
            path_matches.extend(sample.path_matches(mapping));
        }

        // Several mappings of one table can have the same warning.
        warnings.dedup();
        warnings.extend(super::incomplete::warnings(topic, records));

        let mut report = Account::new(path_matches, sample.dropped_fields);
        let taken_fields = sample.known_fields.values().filter(|is_known| **is_known).count();
        report.fields = Some((taken_fields, sample.known_fields.len()));
        report.misread = warnings;
        report.envelope_warnings = super::envelopes::warnings(topic, records);
        report.without_schema = topic.without_schema(records);
        if !records.is_empty() {
            report.unmet = unmatched_mappings(topic, &sample.sections, sample.are_change_events);
        }

        describe_configuration(topic, &mut report);
        Some(report)
    }
}

/// Fills in the parts of the report that do not depend on the records.
fn describe_configuration<T: Table>(topic: &TopicRoutes<T>, report: &mut Account) {
    report.unknown_fields_column = topic.mappings().find_map(|mapping| match mapping.unknown {
        UnknownFieldPolicy::Column(column) => Some(mapping.table.columns()[column].name.clone()),
        _ => None,
    });

    report.has_conditions = topic
        .mappings()
        .any(|mapping| !mapping.section.when.is_empty() || mapping.section.delete_when.is_some());
    report.has_ambiguous_columns = topic.mappings().any(|mapping| {
        ambiguous::columns(mapping).next().is_some()
            || mapping.has_source_version()
            || disabled_actions(mapping).next().is_some()
            || !mapping.section.excluded.is_empty()
    });
    report.takeover_warnings = topic.mappings().filter_map(ambiguous::zone_warning).collect();
}

impl<'r> TopicSample<'r> {
    /// Routes the records to their mappings, and collects what each mapping receives.
    fn take<T: Table>(topic: &'r TopicRoutes<T>, records: &'r [Record<'_>], arena: &'r RecordArena) -> Self {
        let mut values = records.iter().take(RECORDS_FOR_FIELDS).filter_map(Record::value);
        let are_change_events =
            values.any(|value| str::from_utf8(value).ok().and_then(change_tool).is_some());
        let mut sample = Self {
            sections: topic.sections.iter().map(|_| MappingSample::default()).collect(),
            known_fields: BTreeMap::new(),
            dropped_fields: Vec::new(),
            are_change_events,
        };

        let has_field_paths =
            topic.mappings().any(|mapping| !mapping.places.is_empty() || !mapping.section.is_plain());
        let limit = if has_field_paths { usize::MAX } else { RECORDS_FOR_FIELDS };

        let mut router = RecordRouter::new(topic, arena);
        for record in records.iter().take(limit) {
            // Errors are ignored here, because a bad record is reported when it is written.
            let _ = router.route(record, &mut |step| {
                if step.element.max(step.input.nth) >= Some(ROWS_MAX) {
                    return Ok(());
                }

                note_known_fields(step, &mut sample.known_fields)
                    .map_err(|_| record.bad_record(Reason::InvalidJson, ""))?;
                sample.sections[step.section].add(step, arena);
                collect_dropped_fields(step, are_change_events, &mut sample.dropped_fields);
                Ok(())
            });
        }

        sample
    }
}

/// Whether any mapping takes a field, by the path of the field's rows and by its name.
type KnownFields<'b> = BTreeMap<(Option<Vec<String>>, Cow<'b, str>), bool>;

/// Notes for each top-level field of a step's row whether the step's mapping takes it.
fn note_known_fields<'b, T: Table>(
    step: &RowStep<'_, 'b, T>,
    known: &mut KnownFields<'b>,
) -> Result<(), serde_json::Error> {
    let mapping = step.mapping;
    let row = step.row().filter(|row| {
        let may_be_whole = mapping.section.text.is_some()
            || mapping.takes_any_value()
            || mapping.has(&ColumnSource::Value(Vec::new()));
        (step.is_at_top() && !may_be_whole) || row.raw.starts_with('{')
    });
    let Some(row) = row else { return Ok(()) };

    for (name, _) in fields(row.raw)? {
        let is_known = matches!(mapping.unknown, UnknownFieldPolicy::Column(_))
            || mapping.stores_whole_row(true)
            || mapping.slot_for(&name).is_some()
            || mapping.flattens(&name)
            || step.is_taken(&name);
        *known.entry((mapping.section.rows.clone(), name)).or_insert(false) |= is_known;
    }
    Ok(())
}

impl<'r> MappingSample<'r> {
    fn add<T: Table>(&mut self, step: &RowStep<'_, 'r, T>, arena: &'r RecordArena) {
        self.hides_snapshots |= step.hides_snapshots();
        self.lost_cascades = self.lost_cascades.take().or_else(|| lost_cascades(step));

        let ignores_fields =
            step.action == RowAction::Write && step.mapping.unknown == UnknownFieldPolicy::Ignore;
        if ignores_fields && self.ignored_row.is_none() && self.rows.len() < RECORDS_FOR_FIELDS {
            self.ignored_row = step.wrapped_row();
        }

        self.add_roots(step);
        self.misread_values.note(step, arena);
        self.notations.note(step, arena);
        self.changes.note(step);
    }

    /// Remembers the row of a step. The first step of a value also adds the value, the key and the headers.
    fn add_roots<T: Table>(&mut self, step: &RowStep<'_, 'r, T>) {
        if step.action == RowAction::Write {
            self.rows.extend(step.row().map(|row| PathRoot::Json(row.raw)));
        }
        if step.element > Some(0) || matches!(step.action, RowAction::Clear | RowAction::Truncate) {
            return;
        }

        let input = step.input;
        self.values.extend(input.value.map(|value| PathRoot::Json(value.node().raw)));
        self.keys.extend(match input.key {
            Ok(RecordKey::Text(_)) => Some(PathRoot::Json("\"\"")),
            key => key.as_ref().ok().and_then(|key| key.at(&[])).map(|key| PathRoot::Json(key.raw)),
        });
        self.headers.push(PathRoot::Headers(
            input.record.headers().iter().map(|(name, _)| name.into_owned()).collect(),
        ));
    }

    /// Returns the warnings about values that the mapping may misread or lose.
    fn warnings<T: Table>(&self, topic: &TopicRoutes<T>, mapping: &Mapping<T>) -> Vec<NamedWarning> {
        let mut warnings = Vec::new();
        warnings.extend(self.misread_values.warnings(mapping));
        warnings.extend(self.notations.warnings(mapping));
        warnings.extend(self.changes.warnings(topic, mapping));
        if self.hides_snapshots {
            warnings.push(mapping.hidden_snapshot_warning());
        }
        warnings.extend(self.lost_cascades.clone());
        warnings.extend(self.ignored_row_warning(mapping));

        let delete_paths = mapping.section.delete_when.iter().flat_map(|condition| condition.field_paths());
        warnings.extend(delete_paths.filter_map(|path| self.absent_delete_path_warning(path)));

        let sampled_rows = self.rows.iter().take(RECORDS_FOR_FIELDS).filter_map(|row| row.at(&[]));
        warnings.extend(super::excluded::warnings(mapping, sampled_rows));
        warnings
    }

    /// Returns how many records have the field path of the option `rows`, and that of each column.
    fn path_matches<T: Table>(&self, mapping: &Mapping<T>) -> Vec<FieldPathMatch> {
        let rows = mapping.section.rows.iter().filter(|path| !path.is_empty());
        let of_rows =
            rows.map(|path| self.best_match(mapping, "", &[FieldPath::Record(Path::Value(path.clone()))]));

        let of_columns = mapping.places.iter().map(|(column, field_paths)| {
            self.best_match(mapping, &mapping.table.columns()[*column].name, field_paths)
        });
        of_rows.chain(of_columns).collect()
    }

    /// Returns a named warning if columns stay empty in the whole sample, because their fields are nested.
    fn ignored_row_warning<T: Table>(&self, mapping: &Mapping<T>) -> Option<NamedWarning> {
        let wrapped = self.ignored_row.as_ref()?;
        let is_at_top =
            |field: &String| self.rows.iter().any(|row| row.at(std::slice::from_ref(field)).is_some());
        if wrapped.inner.values().any(is_at_top) {
            return None;
        }

        let table = mapping.table.display();
        let text = format!(
            "some columns of {table} stay empty, because unknown_fields ignores their data ({})",
            wrapped.advice()
        );
        Some((format!("rows of {table}"), text))
    }

    /// Returns a named warning if no sampled value has this field path of `delete_when`.
    fn absent_delete_path_warning(&self, path: &FieldPath) -> Option<NamedWarning> {
        let FieldPath::Record(Path::Value(names)) = path else { return None };
        if self.values.is_empty() || self.values.iter().any(|value| value.at(names).is_some()) {
            return None;
        }

        let text = format!(
            "delete_when: no sampled record has {path}. Unless that field is rare, check its spelling, or the \
             wrong rows are deleted ({})",
            describe_alternatives(path, names, &self.values)
        );
        Some((format!("delete_when {path}"), text))
    }

    /// Counts the records that have each of these field paths, and returns the result for the most frequent
    /// path.
    fn best_match<T: Table>(
        &self,
        mapping: &Mapping<T>,
        column: &str,
        field_paths: &[FieldPath],
    ) -> FieldPathMatch {
        let count = |path: &FieldPath| {
            let (roots, names) = match (mapping.in_row(path), path) {
                (Some(names), _) => (&self.rows, names),
                (_, FieldPath::Record(Path::Key(names))) => (&self.keys, &names[..]),
                (_, FieldPath::Record(Path::Header(name))) => (&self.headers, std::slice::from_ref(name)),
                (_, FieldPath::Record(Path::Value(names))) => (&self.values, &names[..]),
                _ => (&self.values, &[][..]),
            };

            let found = roots.iter().filter(|root| root.at(names).is_some()).count();
            let instead = if found == 0 { describe_alternatives(path, names, roots) } else { String::new() };
            FieldPathMatch::new(column.to_owned(), path.to_string(), found, roots.len(), instead)
        };

        let first = count(&field_paths[0]);
        field_paths[1..]
            .iter()
            .map(count)
            .fold(first, |best, next| if next.found > best.found { next } else { best })
    }
}

/// The part of a record at which a field path begins.
enum PathRoot<'r> {
    Json(&'r str),
    Headers(Vec<String>),
}

impl PathRoot<'_> {
    fn at(&self, names: &[String]) -> Option<&str> {
        match self {
            Self::Json(raw) => below(raw, names),
            Self::Headers(headers) => names
                .first()
                .and_then(|name| headers.iter().find(|header| *header == name))
                .map(String::as_str),
        }
    }
}

/// Describes what the records have at the first step of the path that they lack.
fn describe_alternatives(path: &FieldPath, names: &[String], roots: &[PathRoot<'_>]) -> String {
    let root = match path {
        FieldPath::Record(Path::Header(_)) => {
            let mut present = Vec::new();
            for root in roots {
                if let PathRoot::Headers(headers) = root {
                    headers.iter().for_each(|name| add_name(&mut present, name));
                }
            }
            return describe_fields("a record", &present, names.last());
        }
        FieldPath::Record(Path::Key(_)) => "the key",
        FieldPath::Row(_) => "the row",
        _ => "the value",
    };

    for depth in (0..names.len()).rev() {
        let above = names.get(..depth).unwrap_or_default();
        let parent = above.last().map_or(root, String::as_str);
        let mut present: Vec<String> = Vec::new();
        let mut shape = None;
        for raw in roots.iter().filter_map(|root| root.at(above)) {
            match fields(raw) {
                Ok(fields) => fields.iter().for_each(|(name, _)| add_name(&mut present, name)),
                Err(_) if value::is_null(raw) => {}
                Err(_) => shape = Some(value::shape(raw)),
            }
        }

        match shape {
            _ if !present.is_empty() => return describe_fields(parent, &present, names.get(depth)),
            Some(shape) => return format!("{} is {shape}", names::kept(parent)),
            None => {}
        }
    }
    String::new()
}

/// Adds a name to a list for a message, unless it is there already or the list is too long to be shown.
fn add_name(present: &mut Vec<String>, name: &str) {
    if present.len() <= names::SHOWN && !present.iter().any(|one| one == name) {
        present.push(names::kept(name));
    }
}

/// Returns a hint such as `customer has id, name, address; did you mean name?`.
fn describe_fields(parent: &str, present: &[String], wanted: Option<&String>) -> String {
    if present.is_empty() {
        return format!("{} has no fields", names::kept(parent));
    }
    let near = wanted.and_then(|wanted| nearest(wanted, present.iter().map(String::as_str)));
    let near = near.map(|near| format!("; did you mean {near}?")).unwrap_or_default();
    format!("{} has {}{near}", names::kept(parent), names::list(present.iter().map(String::as_str)))
}

/// Names the mappings whose `when` no record has met. A mistake there can drop records without any error.
fn unmatched_mappings<T: Table>(
    topic: &TopicRoutes<T>,
    samples: &[MappingSample<'_>],
    are_change_events: bool,
) -> Vec<String> {
    let mappings = topic.sections.iter().zip(samples).zip(1..);
    let (matched, unmatched): (Vec<_>, Vec<_>) = mappings
        .filter_map(|((section, sample), nth)| Some((nth, section.mapping()?, sample)))
        .partition(|(_, _, sample)| !sample.headers.is_empty());

    let mut names = Vec::new();
    for (nth, mapping, _) in unmatched {
        let table = mapping.table.display();
        // Many source tables and kinds of change are rare. Unless all others are skipped, a mistake is an error.
        let is_expected = are_change_events
            && (!topic.skips_the_rest()
                || matched.iter().any(|(_, other, _)| other.table.display() == table));
        if !mapping.section.when.is_empty() && !is_expected {
            names.push(format!("section {nth} ({table})"));
        }
    }
    names
}

/// Collects the nested fields that are silently dropped: those next to a mapped field path, if the
/// configuration does not say what to do with them. The fields around the row of a change event are only
/// metadata.
fn collect_dropped_fields<T: Table>(
    step: &RowStep<'_, '_, T>,
    is_change_event: bool,
    dropped: &mut Vec<String>,
) {
    let mapping = step.mapping;
    if mapping.checks_nested_fields
        || mapping.absent.is_some()
        || mapping.unknown == UnknownFieldPolicy::Ignore
    {
        return;
    }

    for (slot, used) in &mapping.projections {
        let name = &mapping.slots[*slot];
        if step.is_taken(name) || mapping.flattens(name) {
            continue;
        }

        let raw = step.row().and_then(|row| below(row.raw, std::slice::from_ref(name)));
        if let Some(Ok(Some(unmapped))) = raw.map(|raw| used.unmapped(raw)) {
            paths(&[(Cow::Borrowed(name.as_str()), unmapped)])
                .iter()
                .for_each(|path| add_name(dropped, path));
        }
    }

    if let (Some(used), Some(Ok(members))) =
        (step.input.outer_projection(), step.input.value.map(|value| value.members()))
        && !is_change_event
    {
        paths(&used.unmapped_of(members).unwrap_or_default())
            .iter()
            .for_each(|path| add_name(dropped, &format!("value.{path}")));
    }

    if let Some(fields) = step.input.key.as_ref().ok().and_then(RecordKey::members) {
        let mut unmapped = mapping.key_projection.unmapped_of(fields).unwrap_or_default();
        unmapped.retain(|(name, _)| mapping.key_projection.reads(name));
        paths(&unmapped).iter().for_each(|path| add_name(dropped, &format!("key.{path}")));
    }
}
