//! Finds the deletes and truncates that miss a mapping only because they lack what its condition tests.
//!
//! For example, `when."value.region" = "eu"` takes the flattened events of some rows. The source may not log
//! the old values of a deleted row, so its delete has a null, a 0 or an empty string in `region`. Such a
//! field is *blank*, and such a delete is *hidden*. A truncate has neither a row nor a key.
//!
//! [`super::moved`] finds the hidden deletes of the copies that watch their filters.

use oncesink_engine::Reason;
use oncesink_engine::internal::Decision;
use oncesink_engine::internal::path::Path;

use super::step::{RecordResult, RoutedValue, RowAction, RowStep, StepKind};
use super::topic::{TableRoute, TopicRoutes};
use crate::config::{FieldPath, FilterInput, RecordFilter, TruncateAction};
use crate::decode::debezium::FULL_IDENTITY;
use crate::decode::debezium::{ChangeEvent, DELETED};
use crate::decode::document::{Document, RowLocation};
use crate::decode::error::RecordError;
use crate::map::mapping::Mapping;
use crate::map::unkeyed::PLACEHOLDERS;

/// The fields of a full change event that describe the change, and not the row.
const EVENT_FIELDS: [&str; 6] = ["op", "source", "transaction", "ts_ms", "ts_us", "ts_ns"];

/// Returns the top-level field of the value at which a path begins.
fn top_level_field(path: &FieldPath) -> Option<&str> {
    match path {
        FieldPath::Record(Path::Value(names)) => names.first().map(String::as_str),
        _ => None,
    }
}

/// Returns whether a path can be in the row of a flattened event, whose own fields begin with `__`.
pub(super) fn is_in_flat_row(path: &FieldPath) -> bool {
    top_level_field(path).is_some_and(|name| !name.starts_with("__"))
}

/// Returns whether a path is in the key or the row of a change event, which a truncate does not have.
fn is_in_key_or_row(path: &FieldPath) -> bool {
    matches!(path, FieldPath::Record(Path::Key(_)))
        || (is_in_flat_row(path) && top_level_field(path).is_none_or(|name| !EVENT_FIELDS.contains(&name)))
}

/// Returns whether a field is missing or null, or has the default value of its type.
pub(super) fn is_blank(input: FilterInput<'_, '_>, path: &FieldPath) -> bool {
    input.written_at(path).is_none_or(|text| is_blank_text(&text))
}

/// Returns whether a value, without its quotes, is the default value of its type.
pub(crate) fn is_blank_text(text: &str) -> bool {
    PLACEHOLDERS.contains(&text) || ["", "[]", "{}"].contains(&text)
}

/// Returns whether a condition tests the operation of a change event.
pub(super) fn tests_operation(when: &RecordFilter) -> bool {
    when.field_paths().filter_map(top_level_field).any(|name| ["op", "__op", DELETED].contains(&name))
}

impl TopicRoutes {
    /// Returns whether a condition tests the key or the row of change events.
    pub(super) fn filters_change_events(&self) -> bool {
        self.is_debezium()
            && self
                .among(&self.configured)
                .flat_map(|(_, route)| route.when().field_paths())
                .any(is_in_key_or_row)
    }

    /// Returns the mappings for change events, each with its index, that would take an event if the
    /// conditions on its unknown fields were met. A skip that depends on such a field counts only if it tests
    /// the operation too.
    fn takers_without(
        &self,
        input: FilterInput<'_, '_>,
        candidates: &[usize],
        is_unknown: impl Fn(&FieldPath) -> bool,
    ) -> Vec<(usize, &Mapping)> {
        let mut takers = Vec::new();
        for (index, section) in self.among(candidates) {
            match section {
                TableRoute::Skip(when) => {
                    let is_meant = tests_operation(when) || !when.field_paths().any(&is_unknown);
                    if is_meant && when.fits(input) == Ok(true) {
                        break;
                    }
                }
                TableRoute::Write(mapping) => {
                    if mapping.section.is_debezium
                        && mapping.section.when.fits_without(input, &is_unknown) == Ok(true)
                    {
                        takers.push((index, &**mapping));
                    }
                }
            }
        }
        takers
    }

    /// Returns the indices of the mappings that a value misses as a hidden delete, and that do not watch their
    /// filters. No mapping must have taken it.
    pub(super) fn takers_of_hidden_delete(
        &self,
        input: FilterInput<'_, '_>,
        candidates: &[usize],
    ) -> Vec<usize> {
        let event = input.value.map(|value| ChangeEvent::read(value, input.key.as_ref().ok()));
        if !matches!(event, Some(Ok(ChangeEvent::Delete(Some(RowLocation::TopLevel))))) {
            return Vec::new();
        }

        let is_in_key = |path: &FieldPath| {
            top_level_field(path).zip(input.key.as_ref().ok()).is_some_and(|(name, key)| key.has_field(name))
        };
        let takers = self.takers_without(input, candidates, |path| {
            is_in_flat_row(path) && !is_in_key(path) && is_blank(input, path)
        });
        let deletes = |mapping: &Mapping| {
            let applies = mapping.section.has_deleting_records() || mapping.has_column_for_delete_mark();
            let events = mapping.section.events;
            mapping.section.is_copy()
                && !mapping.watches_filter()
                && !events.keeps_flat_rows()
                && !events.skips_deletes()
                && (applies || events.writes_deletes())
        };
        takers.into_iter().filter(|(_, mapping)| deletes(mapping)).map(|(index, _)| index).collect()
    }

    /// Returns the mappings that a value misses as a truncate.
    pub(super) fn takers_of_missed_truncate(
        &self,
        input: FilterInput<'_, '_>,
        candidates: &[usize],
        matched: &[usize],
    ) -> Vec<&Mapping> {
        // Testing the operation first keeps this cheap for all other events.
        let is_truncate = |value: &Document<'_>| {
            ["op", "__op"].iter().any(|name| matches!(value.field(name), Ok(Some(op)) if op.raw == "\"t\""))
                && matches!(ChangeEvent::read(value, None), Ok(ChangeEvent::Truncate))
        };
        if !input.value.is_some_and(is_truncate) {
            return Vec::new();
        }

        let takers =
            self.takers_without(input, candidates, |path| is_in_key_or_row(path) && is_blank(input, path));
        takers.into_iter().filter(|(index, _)| !matched.contains(index)).map(|(_, mapping)| mapping).collect()
    }
}

impl RoutedValue<'_, '_> {
    /// Makes a truncate bad unless all the mappings that it has missed skip truncates.
    #[cold]
    pub(super) fn reject_missed_truncate(&self, missed: &[&Mapping]) -> RecordResult {
        let Some(mapping) =
            missed.iter().find(|mapping| mapping.section.truncate != Some(TruncateAction::Skip))
        else {
            return Ok(());
        };

        let message = format!(
            "{}: the source's table was truncated, but the event has no key or row for the conditions to \
             test. To keep the rows of this table, set truncate = \"skip\". Then delete those that the \
             source no longer has",
            mapping.table.display()
        );
        if self.matched.is_empty() {
            let error =
                RecordError::explained(Reason::UnknownRecord, Decision::MissedTruncate.explain(message));
            return Err(Box::new(mapping.reject(self.record, error, None)));
        }
        self.doubt.note(|| mapping.undecided(self.record, Decision::MissedTruncate, message, None));
        Ok(())
    }

    /// Notes a doubt if the value is Canal's `TRUNCATE` of a table that has a mapping. Only a skip without a
    /// condition must have taken it.
    pub(super) fn note_skipped_truncate(&self) {
        let is_truncate = |value: &Document<'_>| {
            matches!(value.field("type"), Ok(Some(kind)) if kind.raw == "\"TRUNCATE\"")
                && value.object().is_ok_and(|event| event.has("database") && event.has("table"))
        };
        if !self.value.is_some_and(is_truncate) {
            return;
        }

        let is_ignored = |path: &FieldPath| {
            !matches!(top_level_field(path), Some("database" | "table"))
                && *path != FieldPath::Record(Path::Topic)
        };
        let fits =
            |mapping: &&Mapping| mapping.section.when.fits_without(self.tested, is_ignored) == Ok(true);
        let Some(mapping) =
            self.topic.among(self.candidates).filter_map(|(_, route)| route.mapping()).find(fits)
        else {
            return;
        };

        let message = format!(
            "{}: the source's table was truncated, and this table would keep its rows. Delete them and skip \
             the record. To keep them after every TRUNCATE, add a mapping with mode = \"skip\" and when = {{ \
             \"value.type\" = \"TRUNCATE\" }} before the one without when",
            mapping.table.display()
        );
        self.doubt.note(|| mapping.undecided(self.record, Decision::SkippedTruncate, message, None));
    }
}

impl RowStep<'_, '_> {
    /// Returns this step as a hidden delete, or notes a doubt if it cannot be applied.
    #[cold]
    pub(super) fn into_hidden_delete(self) -> Option<Self> {
        let step = Self { kind: StepKind::HiddenDelete, ..self }.unless_key_is_missing();
        let mapping = step.mapping;

        let obstacle = match mapping.surroundings.other_topic.get() {
            Some(topic) => format!("the row with its key may come from the topic {topic}"),
            None if !mapping.is_open() => return None,
            None if step.action == RowAction::Write && !mapping.can_find_rows => {
                "it would create a row that the condition may exclude".to_owned()
            }
            None => match step.try_row() {
                Ok(()) => return Some(step),
                Err(bad) => bad.message,
            },
        };

        let message = format!(
            "a field that a condition tests is missing, null, 0 or empty in this delete event, which cannot \
             be applied by its key alone: {obstacle}. Set {FULL_IDENTITY}, or \
             filter on the key. To ignore the deletes of this mapping, which leaves their rows in the table, \
             set delete_events = \"skip\""
        );
        step.doubt(Decision::HiddenDelete, &message);
        None
    }
}
