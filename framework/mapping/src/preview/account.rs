//! Builds the field report of a sample of records, which the public API calls an [`Account`].
//!
//! The report says which of the configured field paths the records have, and which of their fields are not
//! written. It finds data that would be missing although no record is bad, such as after a misspelled path.
//! It contains field names, but never values.
//!
//! - A *field path*, such as `value.customer.name`, says where in a record the data for a column is.
//! - A *table mapping*, or *section*, is the part of a topic's configuration for one table.
//! - A *step* is one action of a mapping for a record, such as writing a row.
//! - The *row* of a step is the object whose fields fill the columns. It is the record's value, unless the
//!   option `rows` or the format names a part of the value.
//! - A *projection* is the set of fields that a mapping reads of an object. The others are *unmapped*.

use std::borrow::Cow;
use std::collections::BTreeMap;

use oncesink_engine::internal::path::Path;
use oncesink_engine::{Account, Diagnostic, FieldPathMatch, Reason, Record, Shown};

use super::ambiguous::{self, MisreadDetector};
use super::conditions::MISSING_CONDITION_PATH;
use super::notations::NotationDetector;
use super::path_root::{PathRoot, add_name, describe_alternatives};
use crate::batch::encode::SinkMappings;
use crate::change::tools::change_tool;
use crate::config::FieldPath;
use crate::decode::arena::RecordArena;
use crate::decode::json::fields;
use crate::decode::key::RecordKey;
use crate::map::mapping::{Mapping, UnknownFieldPolicy};
use crate::map::projection::paths as dotted_paths;
use crate::map::source::ColumnSource;
use crate::replica::binlog::SampledChanges;
use crate::replica::source::lost_cascades;
use crate::route::router::RecordRouter;
use crate::route::step::{RowAction, RowStep, StepKind};
use crate::route::topic::TopicRoutes;

/// The maximum number of elements that are examined in an array of rows or of values.
const ELEMENTS_MAX: usize = 10;
/// The number of records or rows that is enough to learn the names of their fields. It is small because a
/// running sink builds the report repeatedly, from many records.
const SMALL_SAMPLE: usize = 20;
/// The number of records or rows in which a field path that they have is counted.
const COUNTED_MAX: usize = 1000;
/// The path that leads to a whole value, row or key.
const EMPTY_PATH: &[String] = &[];

/// What a sample of records has shown about a topic's mappings.
struct TopicSample<'r> {
    /// One sample for each section of the topic's configuration.
    sections: Vec<MappingSample<'r>>,
    /// For each top-level field of the sampled rows, whether any mapping uses it.
    is_field_used: BTreeMap<FieldKey<'r>, bool>,
    /// The unread fields of the keys, to which an explicit `unknown_fields` would apply.
    left_out: Vec<String>,
    /// The warnings that one change event proves.
    proven: Vec<Diagnostic>,
    /// Whether the records are the change events of a tool such as Debezium.
    are_change_events: bool,
}

/// Identifies a top-level field of a row. Mappings with the same option `rows` see the same fields.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct FieldKey<'r> {
    /// The path in the option `rows`, if that is set.
    rows_path: Option<Vec<String>>,
    name: Cow<'r, str>,
}

/// The sampled data that one table mapping received.
#[derive(Default)]
struct MappingSample<'r> {
    // A field path begins at one of these four roots.
    values: Vec<PathRoot<'r>>,
    rows: Vec<PathRoot<'r>>,
    keys: Vec<PathRoot<'r>>,
    headers: Vec<PathRoot<'r>>,

    /// Whether the mapping has taken a sampled record. A truncation does not count.
    has_matched_a_record: bool,
    /// Finds values that are probably read in the wrong way, such as seconds taken for milliseconds.
    misread_values: MisreadDetector,
    /// Finds columns that would store a stand-in for a value, such as the number of an enum label.
    notations: NotationDetector,
    /// Finds out whether the events from Maxwell or Canal are in several partitions.
    binlog_changes: SampledChanges,
    /// Whether an event does not say if it is part of a snapshot, although the option `newer` must know that.
    hides_snapshots: bool,
    /// The warning that neither the source nor the target applies cascading foreign keys.
    lost_cascades: Option<Diagnostic>,
}

impl SinkMappings {
    /// Builds the field report for these records of a topic. Returns `None` if the topic has no mapping.
    pub fn account(&self, topic: &str, records: &[Record<'_>]) -> Option<Account> {
        let topic = self.topic(topic).ok()?;
        let arena = RecordArena::default();
        let sample = TopicSample::collect(topic, records, &arena);

        let mut path_matches = Vec::new();
        let mut warnings = Vec::new();
        for (section, section_sample) in topic.sections.iter().zip(&sample.sections) {
            let Some(mapping) = section.mapping() else { continue };
            warnings.extend(section_sample.warnings(topic, mapping));
            path_matches.extend(section_sample.path_matches(mapping));
        }

        // Several mappings of one table can have the same warning.
        warnings.dedup();
        warnings.extend(super::incomplete::warnings(topic, records));
        warnings.extend(super::cleared::warnings(topic, records));

        // A decision about an entry of `exclude` says more than the warning about it.
        let decisions = super::missed_exclusions::decisions(topic, records);
        warnings.retain(|warning| decisions.iter().all(|decision| decision.name() != warning.name()));
        warnings.extend(decisions);

        // These need no large sample.
        let mut proven = sample.proven;
        proven.extend(super::evident::warnings(topic, records));
        proven.extend(super::conditions::warnings(topic, records));

        // A missing path of `delete_when` has two warnings of the same name if `exists` tests it.
        warnings.retain(|warning| proven.iter().all(|other| other.name() != warning.name()));
        let likely = topic.without_schema(records).into_iter().chain(warnings);

        let used_field_count = sample.is_field_used.values().filter(|is_used| **is_used).count();
        let total_field_count = sample.is_field_used.len();

        let mut report = Account::new(path_matches, sample.left_out);
        report.fields = Some((used_field_count, total_field_count));
        report.diagnostics = likely.map(|one| one.with_shown(Shown::WithLargeSample)).chain(proven).collect();
        if records.is_empty() {
            report.diagnostics.extend(topic.mappings().filter_map(Mapping::possible_shift_warning));
        }
        if !records.is_empty() {
            report.unmet = unmatched_mappings(topic, &sample.sections, sample.are_change_events);
        }

        describe_configuration(topic, &mut report);
        Some(report)
    }
}

/// Fills in the parts of the report that do not depend on the records.
fn describe_configuration(topic: &TopicRoutes, report: &mut Account) {
    report.unknown_fields_column = topic.mappings().find_map(|mapping| match mapping.unknown {
        UnknownFieldPolicy::Column(column) => Some(mapping.table.columns()[column].name.clone()),
        _ => None,
    });

    report.has_conditions = topic
        .mappings()
        .any(|mapping| !mapping.section.when.is_empty() || mapping.section.delete_when.is_some());
    report.has_ambiguous_columns = topic.mappings().any(needs_sample)
        || super::conditions::needs_sample(topic)
        || super::cleared::needs_sample(topic);
    report.may_need_decision = topic.mappings().any(super::missed_exclusions::is_possible);
    // A sink that continues another program's table must use the same time zone as that program.
    report.diagnostics.extend(topic.mappings().filter_map(ambiguous::zone_warning));
}

/// Returns whether a mapping can have one of these problems, which only records reveal:
/// - A column reads its values in the wrong way.
/// - The option `newer` uses a log position, but the events do not say whether they are from a snapshot.
/// - Neither the source nor the target applies a cascading foreign key.
/// - An entry of `exclude` is misspelled.
/// - A time is shifted.
fn needs_sample(mapping: &Mapping) -> bool {
    ambiguous::columns(mapping).next().is_some()
        || mapping.has_source_version()
        || mapping.undecided_cascades().next().is_some()
        || !mapping.section.excluded.is_empty()
        || super::evident::needs_sample(mapping)
}

impl<'r> TopicSample<'r> {
    /// Routes the records to their mappings, and collects what each mapping receives.
    fn collect(topic: &'r TopicRoutes, records: &'r [Record<'_>], arena: &'r RecordArena) -> Self {
        let mut sample = Self {
            sections: topic.sections.iter().map(|_| MappingSample::default()).collect(),
            is_field_used: BTreeMap::new(),
            left_out: Vec::new(),
            proven: Vec::new(),
            are_change_events: has_change_event(records),
        };

        let needs_all_records = topic.sections.len() > 1 || topic.mappings().any(may_depend_on_rare_records);
        let record_limit = if needs_all_records { records.len() } else { SMALL_SAMPLE };

        let mut router = RecordRouter::new(topic, arena);
        for record in records.iter().take(record_limit) {
            // Errors are ignored here, because a bad record is reported when it is written.
            let _ = router.route(record, &mut |step| {
                if is_beyond_element_limit(step) || step.kind == StepKind::Removal {
                    return Ok(());
                }

                // A row that is not one valid object may be several, as in `{..}{..}`. The reason must be
                // `InvalidJson`, because only that makes the router split them and call again. This must also
                // precede `add`, or the unsplit row would be counted too. Nobody sees the message.
                if sample.note_used_fields(step).is_err() {
                    return Err(record.bad_record(Reason::InvalidJson, "").into());
                }

                sample.sections[step.section].add(step, arena);
                sample.note_dropped_data(step);
                Ok(())
            });
        }

        sample
    }

    /// Notes for each top-level field of a step's row whether it is used. Fails if the row should be a JSON
    /// object, but is not a valid one.
    fn note_used_fields(&mut self, step: &RowStep<'_, 'r>) -> Result<(), serde_json::Error> {
        let Some(row) = step.row() else { return Ok(()) };
        if !should_be_object(step, row.raw) {
            return Ok(());
        }

        let mapping = step.mapping;
        // No field is lost if a column stores the unknown fields, the whole row or the whole value.
        let stores_all_fields = matches!(mapping.unknown, UnknownFieldPolicy::Column(_))
            || mapping.has(&ColumnSource::Row)
            || mapping.stores_whole_value();

        for (name, _value) in fields(row.raw)? {
            // A field has a slot if the mapping reads it. A flattened one is an object whose own fields have
            // columns.
            let has_column = mapping.slot_for(&name).is_some() || mapping.flattens(&name);
            let is_used = stores_all_fields || has_column || step.is_field_used_elsewhere(&name);

            let key = FieldKey { rows_path: mapping.section.rows.clone(), name };
            *self.is_field_used.entry(key).or_default() |= is_used;
        }
        Ok(())
    }

    /// Notes what a step drops or doubles without an error.
    fn note_dropped_data(&mut self, step: &RowStep<'_, '_>) {
        dropped_in_key(step).iter().for_each(|path| add_name(&mut self.left_out, path));

        for warning in super::dropped::warning(step).into_iter().chain(step.missing_index_warning()) {
            if self.proven.iter().all(|known| known.subject != warning.subject) {
                self.proven.push(warning);
            }
        }
    }
}

/// Returns whether a mapping has a field path, a condition or an optional column, or reads records of several
/// kinds. Each may apply to so few records that a small sample has none of them.
fn may_depend_on_rare_records(mapping: &Mapping) -> bool {
    let section = &mapping.section;
    let has_paths = !mapping.column_paths.is_empty() || section.rows.is_some() || section.flatten.is_some();
    let has_conditions = section.filters().any(|filter| !filter.is_empty());
    let has_optional_columns = section.optional || !mapping.optional.is_empty();

    has_paths || has_conditions || has_optional_columns || section.is_debezium || section.manages()
}

/// Returns whether one of the first records is the change event of a tool such as Debezium.
fn has_change_event(records: &[Record<'_>]) -> bool {
    let mut values = records.iter().take(SMALL_SAMPLE).filter_map(Record::value);
    values.any(|value| str::from_utf8(value).ok().and_then(change_tool).is_some())
}

/// Returns whether a step comes too late in its record to be examined.
fn is_beyond_element_limit(step: &RowStep<'_, '_>) -> bool {
    let row_index = step.element.unwrap_or(0);
    let value_index = step.input.nth.unwrap_or(0);
    row_index >= ELEMENTS_MAX || value_index >= ELEMENTS_MAX
}

/// Returns whether a step's row begins like an object, or is invalid unless it is one.
fn should_be_object(step: &RowStep<'_, '_>, row_json: &str) -> bool {
    if row_json.starts_with('{') {
        return true;
    }

    // A record's value must be an object, unless the mapping has a text format, has a column for the whole
    // value, or selects nothing from inside the value for a target that is not a table (`takes_any_value`).
    let mapping = step.mapping;
    let may_be_stored_whole =
        mapping.section.text.is_some() || mapping.takes_any_value() || mapping.stores_whole_value();
    step.is_at_top() && !may_be_stored_whole
}

/// Returns the paths of the unread fields in the partly read objects of the key. If a column reads only
/// `key.a.x` of the key `{"a": {"x": 1, "y": 2}, "b": 3}`, that is `key.a.y`, but not `key.b`.
fn dropped_in_key(step: &RowStep<'_, '_>) -> Vec<String> {
    // An explicit `unknown_fields` decides about these fields.
    if step.mapping.checks_nested_fields || !step.mapping.is_open() {
        return Vec::new();
    }

    let Some(members) = step.input.key.as_ref().ok().and_then(RecordKey::members) else { return Vec::new() };
    let projection = &step.mapping.key_projection;

    let mut unread = projection.unmapped_of(members).unwrap_or_default();
    let is_partly_read = |name: &str| projection.reads(name);
    unread.retain(|(name, _)| is_partly_read(name));
    dotted_paths(&unread).iter().map(|path| format!("key.{path}")).collect()
}

impl<'r> MappingSample<'r> {
    /// Adds a step to the sample, and shows it to each detector.
    fn add(&mut self, step: &RowStep<'_, 'r>, arena: &'r RecordArena) {
        self.hides_snapshots |= step.hides_snapshots();
        if self.lost_cascades.is_none() {
            self.lost_cascades = lost_cascades(step);
        }

        self.add_roots(step);
        self.misread_values.note(step, arena);
        self.notations.note(step, arena);
        self.binlog_changes.note(step);
    }

    /// Remembers the row of a step. The first row of a value also adds the value, the key and the headers.
    fn add_roots(&mut self, step: &RowStep<'_, 'r>) {
        /// Stands for a key that is plain text. It only matters that such a key exists and has no fields.
        const ANY_JSON_STRING: &str = r#""""#;

        if step.action == RowAction::Write {
            self.rows.extend(step.row().map(|row| PathRoot::Json(row.raw)));
        }

        // A `Clear`, which deletes the earlier rows of a key, is followed by another step for the same value.
        // A `Truncate` has no data.
        if !step.is_first_row() || matches!(step.action, RowAction::Clear | RowAction::Truncate) {
            return;
        }

        let input = step.input;
        self.values.extend(input.value.map(|value| PathRoot::Json(value.node().raw)));

        let key_json = match input.key {
            Ok(RecordKey::Text(_)) => Some(ANY_JSON_STRING),
            Ok(key) => key.at(EMPTY_PATH).map(|whole_key| whole_key.raw),
            Err(_) => None,
        };
        self.keys.extend(key_json.map(PathRoot::Json));

        if let Some(headers) = input.record.readable_headers() {
            self.headers.push(PathRoot::Headers(headers.iter().map(|(name, _)| name.into_owned()).collect()));
        }
        self.has_matched_a_record = true;
    }

    /// Returns the warnings about values that the mapping may misread or lose.
    fn warnings(&self, topic: &TopicRoutes, mapping: &Mapping) -> Vec<Diagnostic> {
        let mut warnings = Vec::new();
        warnings.extend(self.misread_values.warnings(mapping));
        warnings.extend(self.notations.warnings(mapping));
        warnings.extend(self.binlog_changes.warning(topic, mapping));
        if self.hides_snapshots && !mapping.has_flattened_statement_position() {
            warnings.push(mapping.hidden_snapshot_warning());
        }
        warnings.extend(self.lost_cascades.clone());

        let delete_paths = mapping.section.delete_when.iter().flat_map(|condition| condition.field_paths());
        warnings.extend(delete_paths.filter_map(|path| self.absent_delete_path_warning(path)));

        let sampled_rows = self.rows.iter().take(SMALL_SAMPLE).filter_map(|row| row.at(EMPTY_PATH));
        warnings.extend(super::excluded::warnings(mapping, sampled_rows));
        warnings
    }

    /// Returns a warning if no sampled value has this field path of `delete_when`.
    fn absent_delete_path_warning(&self, path: &FieldPath) -> Option<Diagnostic> {
        let FieldPath::Record(Path::Value(names)) = path else { return None };
        if self.values.is_empty() || self.values.iter().any(|value| value.has(names)) {
            return None;
        }

        let text = format!(
            "delete_when: no sampled record has {path}. Unless that field is rare, check its spelling, or the \
             wrong rows are deleted ({})",
            describe_alternatives(path, names, &self.values)
        );
        Some(Diagnostic::warning(MISSING_CONDITION_PATH, text).about(format!("delete_when {path}")))
    }

    /// Returns how many records have the field path of the option `rows`, and that of each column.
    fn path_matches(&self, mapping: &Mapping) -> Vec<FieldPathMatch> {
        /// The column name by which a `FieldPathMatch` refers to the option `rows`.
        const NO_COLUMN: &str = "";

        let mut matches = Vec::new();
        if let Some(names) = &mapping.section.rows
            && !names.is_empty()
        {
            let rows_path = FieldPath::Record(Path::Value(names.clone()));
            matches.push(self.count_matches(mapping, NO_COLUMN, &rows_path));
        }

        for (column, alternative_paths) in &mapping.column_paths {
            let column_name = &mapping.table.columns()[*column].name;
            let counts = alternative_paths.iter().map(|path| self.count_matches(mapping, column_name, path));

            // The most frequent path represents the column. In a tie, the first one does.
            matches.extend(counts.reduce(|best, next| if next.found > best.found { next } else { best }));
        }
        matches
    }

    /// Counts the sampled records or rows that have a field path.
    fn count_matches(&self, mapping: &Mapping, column: &str, path: &FieldPath) -> FieldPathMatch {
        // `names` is the part of the path below its root.
        let (roots, names) = match (mapping.in_row(path), path) {
            (Some(names_in_row), _) => (&self.rows, names_in_row),
            (None, FieldPath::Record(Path::Key(names))) => (&self.keys, names.as_slice()),
            (None, FieldPath::Record(Path::Header(name))) => (&self.headers, std::slice::from_ref(name)),
            (None, FieldPath::Record(Path::Value(names))) => (&self.values, names.as_slice()),
            (None, _) => (&self.values, EMPTY_PATH),
        };

        // Each count parses the records again, so a large sample is searched only for a path that seems rare.
        let count = |roots: &[PathRoot<'_>]| roots.iter().filter(|root| root.has(names)).count();
        let first = &roots[..roots.len().min(COUNTED_MAX)];
        let (roots, found) = match count(first) {
            0 => (&roots[..], count(&roots[first.len()..])),
            found => (first, found),
        };
        let hint = if found == 0 { describe_alternatives(path, names, roots) } else { String::new() };
        FieldPathMatch::new(column.to_owned(), path.to_string(), found, roots.len(), hint)
    }
}

/// Names the mappings whose `when` no record has met. A mistake there can drop records without any error.
fn unmatched_mappings(
    topic: &TopicRoutes,
    samples: &[MappingSample<'_>],
    are_change_events: bool,
) -> Vec<String> {
    let sections = || topic.sections.iter().zip(samples);
    let tables_with_records: Vec<String> = sections()
        .filter(|(_, sample)| sample.has_matched_a_record)
        .filter_map(|(section, _)| Some(section.mapping()?.table.display()))
        .collect();

    let mut names = Vec::new();
    for (number, index) in (1..).zip(&topic.configured) {
        let Some(mapping) = topic.sections[*index].mapping() else { continue };
        let mut with_tables = (0..=*index).rev().take_while(|section| topic.number_of(*section) == number);
        if with_tables.any(|section| samples[section].has_matched_a_record) || mapping.section.when.is_empty()
        {
            continue;
        }

        // A sample of change events often lacks a rare source table or kind of change. Such a mapping is
        // therefore reported only if both of these hold:
        // - The last mapping skips the rest. Otherwise a mistyped condition shows up as a bad record.
        // - No other mapping of its table has matched a record.
        let table = mapping.table.display();
        let may_hide_mistake = topic.skips_the_rest() && !tables_with_records.contains(&table);
        if !are_change_events || may_hide_mistake {
            names.push(format!("table mapping {number} ({table})"));
        }
    }
    names
}
