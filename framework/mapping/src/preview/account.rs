//! Reports which of the configured field paths a sample of records has, and which fields are not written.
//! This finds data that would be missing although no record is bad.
//!
//! The report contains field names, but never values.

use std::borrow::Cow;
use std::collections::BTreeMap;

use oncesink_engine::internal::config::nearest;
use oncesink_engine::internal::names;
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
use oncesink_engine::internal::path::Path;

/// The maximum number of rows that are examined in one record.
const ROWS_MAX: usize = 10;
/// The maximum number of records that are examined if only their fields have to be counted. It is small
/// because a running sink asks repeatedly, with many records.
const RECORDS_FOR_FIELDS: usize = 20;

/// The sampled data that one table mapping received, grouped by the root of a field path.
#[derive(Default)]
struct SamplesByPathRoot<'r> {
    values: Vec<PathRoot<'r>>,
    rows: Vec<PathRoot<'r>>,
    keys: Vec<PathRoot<'r>>,
    headers: Vec<PathRoot<'r>>,
    readings: MisreadDetector,
    notations: NotationDetector,
    changes: SampledChanges,
    hides_snapshots: bool,
    lost_cascades: Option<(String, String)>,
    /// The first row that seems to be in a field which `unknown_fields` ignores.
    ignored_row: Option<WrappedRow>,
}

impl<T: Table> TopicMappings<T> {
    /// Reports which of the configured field paths these records of a topic have. Returns `None` if the topic
    /// has no mapping.
    pub fn account(&self, topic: &str, records: &[Record<'_>]) -> Option<Account> {
        let topic = self.topic(topic).ok()?;
        let arena = RecordArena::default();
        let mut seen: Vec<SamplesByPathRoot<'_>> =
            topic.sections.iter().map(|_| SamplesByPathRoot::default()).collect();
        let mut left = Vec::new();
        let mut known = BTreeMap::new();
        let mut router = RecordRouter::new(topic, &arena);

        let mut values = records.iter().take(RECORDS_FOR_FIELDS).filter_map(Record::value);
        let are_change_events =
            values.any(|value| str::from_utf8(value).ok().and_then(change_tool).is_some());

        let names_places =
            topic.mappings().any(|mapping| !mapping.places.is_empty() || !mapping.section.is_plain());
        for record in records.iter().take(if names_places { usize::MAX } else { RECORDS_FOR_FIELDS }) {
            // Errors are ignored here, because a bad record is reported when it is written.
            let _ = router.route(record, &mut |step| {
                if step.element.max(step.input.nth) >= Some(ROWS_MAX) {
                    return Ok(());
                }
                note_known_fields(step, &mut known)
                    .map_err(|_| record.bad_record(Reason::InvalidJson, ""))?;
                seen[step.section].add(step);
                seen[step.section].readings.note(step, &arena);
                seen[step.section].notations.note(step, &arena);
                seen[step.section].changes.note(step);
                collect_dropped_fields(step, are_change_events, &mut left);
                Ok(())
            });
        }

        let mut places = Vec::new();
        let mut misread = Vec::new();
        for (mapping, seen) in
            topic.sections.iter().zip(&seen).filter_map(|(section, seen)| Some((section.mapping()?, seen)))
        {
            misread.extend(seen.readings.warnings(mapping));
            misread.extend(seen.notations.warnings(mapping));
            misread.extend(seen.changes.warnings(topic, mapping));
            if seen.hides_snapshots {
                misread.push(mapping.hidden_snapshot_warning());
            }
            misread.extend(seen.lost_cascades.clone());
            misread.extend(seen.ignored_row_warning(mapping));
            let delete_paths = mapping.section.delete_when.iter().flat_map(|condition| condition.places());
            misread.extend(delete_paths.filter_map(|path| seen.absent_delete_path_warning(path)));
            let sampled_rows = seen.rows.iter().take(RECORDS_FOR_FIELDS).filter_map(|row| row.at(&[]));
            misread.extend(super::excluded::warnings(mapping, sampled_rows));

            let rows = mapping.section.rows.iter().filter(|path| !path.is_empty());
            places.extend(
                rows.map(|path| {
                    seen.best_match(mapping, "", &[FieldPath::Record(Path::Value(path.clone()))])
                }),
            );
            places.extend(mapping.places.iter().map(|(column, places)| {
                seen.best_match(mapping, &mapping.table.columns()[*column].name, places)
            }));
        }

        let mut account = Account::new(places, left);
        account.fields = Some((known.values().filter(|is_known| **is_known).count(), known.len()));
        account.unknown_fields_column = topic.mappings().find_map(|mapping| match mapping.unknown {
            UnknownFieldPolicy::Column(column) => Some(mapping.table.columns()[column].name.clone()),
            _ => None,
        });
        account.has_conditions = topic
            .mappings()
            .any(|mapping| !mapping.section.when.is_empty() || mapping.section.delete_when.is_some());
        account.has_ambiguous_columns =
            topic.mappings().any(|mapping| ambiguous::columns(mapping).next().is_some());
        account.has_ambiguous_columns |= topic.mappings().any(Mapping::has_source_version);
        account.has_ambiguous_columns |= topic.mappings().flat_map(disabled_actions).next().is_some();
        account.has_ambiguous_columns |= topic.mappings().any(|mapping| !mapping.section.excluded.is_empty());
        // Several mappings of one table can have the same warning.
        misread.dedup();
        account.misread = misread;
        account.takeover_warnings = topic.mappings().filter_map(ambiguous::zone_warning).collect();
        account.misread.extend(super::incomplete::warnings(topic, records));
        account.envelope_warnings = super::envelopes::warnings(topic, records);
        if !records.is_empty() {
            account.unmet = unmatched_mappings(topic, &seen, are_change_events);
        }
        account.without_schema = topic.without_schema(records);
        Some(account)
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

impl<'r> SamplesByPathRoot<'r> {
    fn add<T: Table>(&mut self, step: &RowStep<'_, 'r, T>) {
        let input = step.input;
        self.hides_snapshots |= step.hides_snapshots();
        self.lost_cascades = self.lost_cascades.take().or_else(|| lost_cascades(step));
        let ignores_fields =
            step.action == RowAction::Write && step.mapping.unknown == UnknownFieldPolicy::Ignore;
        if ignores_fields && self.ignored_row.is_none() && self.rows.len() < RECORDS_FOR_FIELDS {
            self.ignored_row = step.wrapped_row();
        }
        self.rows.extend(
            step.row().filter(|_| step.action == RowAction::Write).map(|row| PathRoot::Json(row.raw)),
        );
        if step.element > Some(0) || matches!(step.action, RowAction::Clear | RowAction::Truncate) {
            return;
        }
        self.values.extend(input.value.map(|value| PathRoot::Json(value.node().raw)));
        self.keys.extend(match input.key {
            Ok(RecordKey::Text(_)) => Some(PathRoot::Json("\"\"")),
            key => key.as_ref().ok().and_then(|key| key.at(&[])).map(|key| PathRoot::Json(key.raw)),
        });
        self.headers.push(PathRoot::Headers(
            input.record.headers().iter().map(|(name, _)| name.into_owned()).collect(),
        ));
    }

    /// Returns a named warning if columns stay empty in the whole sample, because their fields are nested.
    fn ignored_row_warning<T: Table>(&self, mapping: &Mapping<T>) -> Option<(String, String)> {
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
    fn absent_delete_path_warning(&self, path: &FieldPath) -> Option<(String, String)> {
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
        places: &[FieldPath],
    ) -> FieldPathMatch {
        let one = |place: &FieldPath| {
            let (roots, names) = match (mapping.in_row(place), place) {
                (Some(names), _) => (&self.rows, names),
                (_, FieldPath::Record(Path::Key(names))) => (&self.keys, &names[..]),
                (_, FieldPath::Record(Path::Header(name))) => (&self.headers, std::slice::from_ref(name)),
                (_, FieldPath::Record(Path::Value(names))) => (&self.values, &names[..]),
                _ => (&self.values, &[][..]),
            };
            let found = roots.iter().filter(|root| root.at(names).is_some()).count();
            let instead = if found == 0 { describe_alternatives(place, names, roots) } else { String::new() };
            FieldPathMatch::new(column.to_owned(), place.to_string(), found, roots.len(), instead)
        };
        places[1..]
            .iter()
            .map(one)
            .fold(one(&places[0]), |best, met| if met.found > best.found { met } else { best })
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
            Self::Headers(there) => {
                names.first().and_then(|name| there.iter().find(|one| *one == name)).map(String::as_str)
            }
        }
    }
}

/// Describes what the records have at the first step of the path that they lack.
fn describe_alternatives(path: &FieldPath, names: &[String], roots: &[PathRoot<'_>]) -> String {
    let root = match path {
        FieldPath::Record(Path::Header(_)) => {
            let mut there = Vec::new();
            for root in roots {
                if let PathRoot::Headers(headers) = root {
                    headers.iter().for_each(|name| add(&mut there, name));
                }
            }
            return describe_fields("a record", &there, names.last());
        }
        FieldPath::Record(Path::Key(_)) => "the key",
        FieldPath::Row(_) => "the row",
        _ => "the value",
    };
    for depth in (0..names.len()).rev() {
        let above = names.get(..depth).unwrap_or_default();
        let place = above.last().map_or(root, String::as_str);
        let mut there: Vec<String> = Vec::new();
        let mut shape = None;
        for raw in roots.iter().filter_map(|root| root.at(above)) {
            match fields(raw) {
                Ok(fields) => fields.iter().for_each(|(name, _)| add(&mut there, name)),
                Err(_) if value::is_null(raw) => {}
                Err(_) => shape = Some(value::shape(raw)),
            }
        }
        match shape {
            _ if !there.is_empty() => return describe_fields(place, &there, names.get(depth)),
            Some(shape) => return format!("{} is {shape}", names::kept(place)),
            None => {}
        }
    }
    String::new()
}

fn add(there: &mut Vec<String>, name: &str) {
    if there.len() <= names::SHOWN && !there.iter().any(|one| one == name) {
        there.push(names::kept(name));
    }
}

/// Returns a hint such as `customer has id, name, address; did you mean name?`.
fn describe_fields(place: &str, there: &[String], wanted: Option<&String>) -> String {
    if there.is_empty() {
        return format!("{} has no fields", names::kept(place));
    }
    let near = wanted.and_then(|wanted| nearest(wanted, there.iter().map(String::as_str)));
    let near = near.map(|near| format!("; did you mean {near}?")).unwrap_or_default();
    format!("{} has {}{near}", names::kept(place), names::list(there.iter().map(String::as_str)))
}

/// Names the mappings whose `when` no record has met. A mistake there can drop records without any error.
fn unmatched_mappings<T: Table>(
    topic: &TopicRoutes<T>,
    seen: &[SamplesByPathRoot<'_>],
    are_change_events: bool,
) -> Vec<String> {
    let mappings = topic.sections.iter().zip(seen).zip(1..);
    let (matched, unmatched): (Vec<_>, Vec<_>) = mappings
        .filter_map(|((section, seen), nth)| Some((nth, section.mapping()?, seen)))
        .partition(|(_, _, seen)| !seen.headers.is_empty());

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
fn collect_dropped_fields<T: Table>(step: &RowStep<'_, '_, T>, is_change_event: bool, out: &mut Vec<String>) {
    let mapping = step.mapping;
    if mapping.checks_nested_fields
        || mapping.absent.is_some()
        || mapping.unknown == UnknownFieldPolicy::Ignore
    {
        return;
    }
    for (slot, used) in &mapping.projections {
        let name = &mapping.slots[*slot];
        let raw = step
            .row()
            .filter(|_| !step.is_taken(name) && !mapping.flattens(name))
            .and_then(|row| below(row.raw, std::slice::from_ref(name)));
        if let Some(Ok(Some(left))) = raw.map(|raw| used.unmapped(raw)) {
            paths(&[(Cow::Borrowed(name.as_str()), left)]).iter().for_each(|place| add(out, place));
        }
    }
    if let (Some(used), Some(Ok(members))) =
        (step.input.outer_projection(), step.input.value.map(|value| value.members()))
        && !is_change_event
    {
        paths(&used.unmapped_of(members).unwrap_or_default())
            .iter()
            .for_each(|place| add(out, &format!("value.{place}")));
    }
    if let Some(fields) = step.input.key.as_ref().ok().and_then(RecordKey::members) {
        let mut left = mapping.key_projection.unmapped_of(fields).unwrap_or_default();
        left.retain(|(name, _)| mapping.key_projection.reads(name));
        paths(&left).iter().for_each(|place| add(out, &format!("key.{place}")));
    }
}
