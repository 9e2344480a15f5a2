//! Applies the option `moved_rows` to the change events that are outside the filter of a copy.
//!
//! The *filter* of a mapping is its `when`, together with the skips before it. Conditions on the key, the
//! metadata and the operation *select* events. The others test the row, so an update can take a row out of the
//! filter. A delete can fail them too, because it has defaults or blanks for the values that were not logged.
//!
//! Invariant: a row is removed only if the user has said so, or by a [hidden delete](super::missed).

use std::sync::Arc;

use oncesink_engine::Reason;
use oncesink_engine::internal::Decision;
use oncesink_engine::internal::path::Path;

use super::missed::{is_blank, is_in_flat_row, tests_operation};
use super::step::{RoutedValue, RowAction, RowStep, StepKind};
use super::topic::{TableRoute, TopicRoutes};
use crate::config::{FieldPath, FieldTest, FilterInput, MovedRowsAction, RecordFilter};
use crate::decode::debezium::FULL_IDENTITY;
use crate::decode::debezium::{ChangeEvent, is_unavailable};
use crate::decode::document::RowLocation;
use crate::decode::error::RecordError;
use crate::map::mapping::Mapping;

pub(super) const ANSWERS: &str = "To delete such rows, set moved_rows = \"remove\", which needs one source row \
    for each record key, and REPLICA IDENTITY FULL to test large values. To leave them, set moved_rows = \"keep\"";

/// Returns the message for an event outside the filter whose row exists.
pub(crate) fn describe_moved_row() -> String {
    format!("this event is outside the filter in when, but the table has a row with its key. {ANSWERS}")
}

/// A mapping that does not take an event, although its table may have the event's row.
#[derive(Clone, Copy)]
pub(super) struct Miss<'b> {
    pub(super) section: usize,
    pub(super) cause: MissCause<'b>,
}

#[derive(Clone, Copy)]
pub(super) enum MissCause<'b> {
    /// This row fails a condition.
    Row(RowLocation<'b>),
    /// A delete fails a condition on the row.
    Delete,
    /// A delete fails only conditions on blank fields.
    HiddenDelete,
    /// The result depends on a large value that an update does not have.
    Placeholder,
}

/// What a filter says about an event.
enum Verdict<'b> {
    Takes,
    Ignores,
    Misses(MissCause<'b>),
}

/// What an event has in a tested field of its row.
#[derive(Clone, Copy, PartialEq, Eq)]
enum RowField {
    Absent,
    Blank,
    Placeholder,
    Value,
}

/// The result of one condition.
#[derive(Clone, Copy)]
struct TestResult {
    /// This is `None` if the field has TOAST's placeholder.
    is_met: Option<bool>,
    /// This is `None` if the condition selects events.
    field: Option<RowField>,
}

/// An event that is about one row.
struct TestedEvent<'i, 'b> {
    input: FilterInput<'i, 'b>,
    /// This is `None` for a delete.
    row: Option<RowLocation<'b>>,
    is_flattened: bool,
}

impl<'i, 'b> TestedEvent<'i, 'b> {
    fn read(mapping: &Mapping, input: FilterInput<'i, 'b>) -> Option<Self> {
        let (value, events) = (input.value?, mapping.section.events);
        let is_column = |field: &str| mapping.slot_for(field).is_some();

        let (location, is_delete) = match events.read(value, input.key.as_ref().ok(), &is_column).ok()? {
            ChangeEvent::Row(row) | ChangeEvent::Bare(row) => (Some(row), events.writes_deleted_row(value)),
            ChangeEvent::Delete(before) => (before, true),
            ChangeEvent::Truncate | ChangeEvent::Other => return None,
        };
        // Such a mapping leaves a deleted row to its tombstone.
        if is_delete && events.keeps_flat_rows() && matches!(location, Some(RowLocation::TopLevel)) {
            return None;
        }

        let is_flattened = matches!(location, Some(RowLocation::TopLevel));
        Some(Self { input, row: location.filter(|_| !is_delete), is_flattened })
    }

    /// Applies the filter that consists of a mapping's `when` and the skips among the `earlier` sections.
    /// `is_matched` says that the router has given the event to the mapping, in spite of any zero time.
    fn verdict<'t>(
        &self,
        when: &RecordFilter,
        earlier: impl Iterator<Item = &'t TableRoute>,
        is_matched: bool,
    ) -> Verdict<'b> {
        let (mut is_outside, mut is_unknown) = (false, false);
        // Whether some reason for being outside is an absent field, and whether each is a blank one.
        let (mut lacks_field, mut is_only_blank) = (false, true);

        for test in when.tests().filter(|test| !(is_matched && test.fails_for_zero_time(self.input))) {
            match self.result(test, false) {
                TestResult { is_met: Some(true), .. } => {}
                TestResult { is_met: None, .. } => is_unknown = true,
                TestResult { field: None, .. } => return Verdict::Ignores,
                TestResult { field: Some(field), .. } => {
                    is_outside = true;
                    lacks_field |= field == RowField::Absent;
                    is_only_blank &= field == RowField::Blank;
                }
            }
        }

        for section in earlier {
            let TableRoute::Skip(skip) = section else { continue };
            let results = || skip.tests().map(|test| self.result(test, true));
            if results().any(|result| result.is_met == Some(false)) {
                continue;
            }

            let has = |field| results().any(|result| result.field == Some(field));
            if results().all(|result| result.field.is_none()) {
                return Verdict::Ignores;
            } else if results().any(|result| result.is_met.is_none()) {
                is_unknown = true;
            } else {
                is_outside = true;
                lacks_field |= has(RowField::Absent);
                is_only_blank &= has(RowField::Blank) && !tests_operation(skip);
            }
        }

        match self.row {
            _ if !is_outside && is_unknown => Verdict::Misses(MissCause::Placeholder),
            _ if !is_outside => Verdict::Takes,
            // The event may come from another table, or have only the columns that have changed.
            Some(_) if lacks_field => Verdict::Ignores,
            Some(row) => Verdict::Misses(MissCause::Row(row)),
            None if is_only_blank => Verdict::Misses(MissCause::HiddenDelete),
            None => Verdict::Misses(MissCause::Delete),
        }
    }

    fn result(&self, test: FieldTest<'_>, is_in_skip: bool) -> TestResult {
        let input = self.input;
        let selects = |is_met| TestResult { is_met: Some(is_met), field: None };
        let Some((path, depth)) = self.path_in_row(test.path) else { return selects(test.is_met(input)) };

        if let Some(key) = input.key.as_ref().ok().filter(|key| key.has_field(&path[depth])) {
            // Every row has its key, so a skip that asks for it in `after` or `before` means the operation.
            let means_operation = is_in_skip && !self.is_flattened && test.is_about_existence();
            return selects(match means_operation {
                true => test.is_met(input),
                false => test.is_met_by(key.at(&path[depth..]), input),
            });
        }

        let field = match input.value.and_then(|value| value.json_at(&path[..=depth]).ok()?) {
            None => RowField::Absent,
            Some(found) if self.row.is_some() && is_unavailable(found.raw) => RowField::Placeholder,
            Some(_) if self.row.is_none() && self.is_flattened && is_blank(input, test.path) => {
                RowField::Blank
            }
            Some(_) => RowField::Value,
        };

        // The placeholder shows that its field exists, but not what that contains.
        let is_known =
            field != RowField::Placeholder || (test.is_about_existence() && path.len() == depth + 1);
        TestResult { is_met: is_known.then(|| test.is_met(input)), field: Some(field) }
    }

    /// If a path leads into the row, returns its names and the number of them that lead to the row itself.
    fn path_in_row<'p>(&self, path: &'p FieldPath) -> Option<(&'p [String], usize)> {
        let FieldPath::Record(Path::Value(names)) = path else { return None };
        match names.as_slice() {
            _ if self.is_flattened => is_in_flat_row(path).then_some((names, 0)),
            // The old row of an update says which change it is, and not which rows belong in the table.
            [part, _, ..] if part == "after" || (part == "before" && self.row.is_none()) => Some((names, 1)),
            _ => None,
        }
    }
}

/// Returns the indices of the copies whose filters may test the row, in ascending order.
pub(super) fn filtered_copies(sections: &[TableRoute]) -> Vec<usize> {
    let (mut copies, mut follows_filtering_skip) = (Vec::new(), false);
    for (index, section) in sections.iter().enumerate() {
        let tests_row = section.when().field_paths().any(is_in_flat_row);
        match section.mapping() {
            None => follows_filtering_skip |= tests_row,
            Some(copy) if copy.watches_filter() && (tests_row || follows_filtering_skip) => {
                copies.push(index)
            }
            Some(_) => {}
        }
    }
    copies
}

impl TopicRoutes {
    /// Applies the filters of the copies among the `candidates`. Corrects `matched`, because they read some
    /// fields from the key, and adds to `misses`. If the event `is_written` already, whatever would only stop
    /// it is left out.
    pub(super) fn apply_filters<'b>(
        &self,
        candidates: &[usize],
        input: FilterInput<'_, 'b>,
        is_written: bool,
        matched: &mut Vec<usize>,
        misses: &mut Vec<Miss<'b>>,
    ) {
        for (position, &section) in candidates.iter().enumerate() {
            if self.filtered_copies.binary_search(&section).is_err() {
                continue;
            }
            let Some(mapping) = self.sections[section].mapping() else { continue };
            let Some(event) = TestedEvent::read(mapping, input) else { continue };
            let option = mapping.section.moved_rows;

            let is_matched = matched.contains(&section);
            let earlier = self.among(&candidates[..position]).map(|(_, route)| route);
            let cause = match event.verdict(&mapping.section.when, earlier, is_matched) {
                Verdict::Takes => {
                    self.add_taker(section, matched);
                    continue;
                }
                Verdict::Misses(MissCause::Placeholder)
                    if is_written || option == Some(MovedRowsAction::Keep) =>
                {
                    continue;
                }
                Verdict::Misses(MissCause::HiddenDelete) if option.is_some() => Some(MissCause::Delete),
                Verdict::Misses(MissCause::Row(_) | MissCause::Delete) if is_written && option.is_none() => {
                    None
                }
                Verdict::Misses(cause) => Some(cause),
                Verdict::Ignores => None,
            };
            matched.retain(|other| *other != section);
            misses.extend(cause.map(|cause| Miss { section, cause }));
        }

        let table_of = |section: usize| self.sections[section].mapping().map(|mapping| mapping.real_table());
        misses.retain(|miss| {
            let is_same_table = |other: &usize| {
                table_of(*other)
                    .zip(table_of(miss.section))
                    .is_some_and(|(one, other)| Arc::ptr_eq(one, other))
            };
            !matched.iter().any(is_same_table)
        });
    }

    /// Adds a mapping to `matched`, in which a skip stays last.
    fn add_taker(&self, section: usize, matched: &mut Vec<usize>) {
        if !matched.contains(&section) {
            let is_earlier = |other: &&usize| **other < section && self.sections[**other].mapping().is_some();
            matched.insert(matched.iter().take_while(is_earlier).count(), section);
        }
    }
}

impl<'b> RoutedValue<'_, 'b> {
    /// Returns whether a miss says what becomes of the event, so that no mapping has to take it.
    pub(super) fn settles_event(&self, miss: &Miss<'_>) -> bool {
        let mapping = self.topic.sections[miss.section].mapping();
        matches!(miss.cause, MissCause::HiddenDelete | MissCause::Placeholder)
            || mapping.is_some_and(|mapping| mapping.section.moved_rows.is_some())
    }

    /// Returns whether a miss can change a row.
    pub(super) fn may_remove_row(&self, miss: &Miss<'_>) -> bool {
        matches!(miss.cause, MissCause::HiddenDelete)
            || self.topic.sections[miss.section].mapping().is_some_and(Mapping::removes_moved_rows)
    }

    /// Returns the step that removes the row of a miss, or that makes sure that there is none.
    pub(super) fn step_of_miss<'s>(
        &'s self,
        miss: &Miss<'b>,
        mapping: &'s Mapping,
    ) -> Result<Option<RowStep<'s, 'b>>, RecordError> {
        let option = mapping.section.moved_rows;
        let Some(event) = self.value.filter(|_| option != Some(MovedRowsAction::Keep)) else {
            return Ok(None);
        };

        let action = match miss.cause {
            MissCause::Row(row) => Some((RowAction::Delete, Some(row))),
            MissCause::Delete | MissCause::HiddenDelete => self.action_of_event(mapping, event)?,
            MissCause::Placeholder => Some((RowAction::Nothing, None)),
        };
        let Some(action) = action else { return Ok(None) };
        let step = self.step(miss.section, mapping, action, None);

        Ok(match miss.cause {
            MissCause::HiddenDelete => step.into_hidden_delete(),
            MissCause::Placeholder => {
                step.doubt(
                    Decision::UntestedValue,
                    &format!(
                        "a field that when tests has Debezium's placeholder for an unchanged large value. Set \
                         {FULL_IDENTITY}, update the row there, and skip this event. To test the placeholder \
                         instead, which can lose updates and removes no row, set moved_rows = \"keep\""
                    ),
                );
                None
            }
            _ if option.is_none() => RowStep { action: RowAction::ExpectNoRow, ..step }.into_removal(),
            _ => step.into_removal(),
        })
    }
}

impl RowStep<'_, '_> {
    /// Returns this step as a removal, unless no row can have its key. Notes a doubt if it cannot be taken.
    fn into_removal(self) -> Option<Self> {
        let step = Self { kind: StepKind::Removal, ..self };
        let mapping = step.mapping;
        if !mapping.is_open() {
            return None;
        }

        let obstacle = match step.try_row() {
            Ok(()) if step.action != RowAction::Delete && !mapping.can_find_rows => {
                "this connector cannot look its row up".to_owned()
            }
            Ok(()) => return Some(step),
            Err(bad) if bad.reason == Reason::Ambiguous => return Some(step),
            // No event with such a key can have written a row, so it belongs to another source table.
            Err(_) if step.has_unfit_key() => return None,
            Err(bad) => bad.message,
        };

        let why = match mapping.removes_moved_rows() {
            true => format!(
                "this event is outside the filter in when, and its row cannot be removed: {obstacle}. To leave \
                 such rows, set moved_rows = \"keep\""
            ),
            false => format!("this event is outside the filter in when, and {obstacle}. {ANSWERS}"),
        };
        step.doubt(Decision::MovedRow, &why);
        None
    }

    /// Returns whether the mapping would reject every event with the key of this one.
    fn has_unfit_key(&self) -> bool {
        // A delete need not have the key columns that come from the row.
        let is_key_complete = !self.mapping.takes_delete_key_from_before || !self.is_for_delete_event();
        (is_key_complete && self.converted_key().is_none())
            || (self.mapping.reads_key && self.check_key_fields().is_err())
    }
}
