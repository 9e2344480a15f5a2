//! Takes the step of a mapping whose [filter](super::filter) a change event has failed, as the option
//! `moved_rows` says.
//!
//! Invariant: a row is removed only if the user has said so, or by a hidden delete.

use oncesink_engine::Reason;
use oncesink_engine::internal::Decision;

use super::changed_keys::OldRows;
use super::filter::MissCause;
use super::step::{RoutedValue, RowAction, RowStep, StepKind};
use super::verdicts::Miss;
use crate::change::Op;
use crate::config::MovedRowsAction;
use crate::decode::debezium::FULL_IDENTITY;
use crate::decode::error::RecordError;
use crate::map::mapping::Mapping;

pub(super) const ANSWERS: &str = "To delete such rows, set moved_rows = \"remove\". With Debezium, that needs one \
    source row for each record key, and REPLICA IDENTITY FULL to test large values. To leave them, set moved_rows \
    = \"keep\"";

const CANNOT_LOOK_UP: &str = "this connector cannot look its row up";

/// Returns the message for an event outside the filter whose row exists.
pub(crate) fn describe_moved_row() -> String {
    format!("this event is outside the filter in when, but the table has a row with its key. {ANSWERS}")
}

impl<'b> RoutedValue<'_, 'b> {
    /// Returns whether a miss says what becomes of the event, so that no mapping has to take it.
    pub(super) fn settles_event(&self, miss: &Miss<'_>) -> bool {
        let mapping = self.topic.sections[miss.section].mapping();
        matches!(miss.cause, MissCause::HiddenDelete | MissCause::Placeholder)
            || mapping.is_some_and(|mapping| mapping.section.moved_rows.is_some())
    }

    /// Returns the step that removes the row of a miss, or that makes sure that there is none.
    pub(super) fn step_of_miss<'s>(
        &'s self,
        miss: &Miss<'b>,
        mapping: &'s Mapping,
    ) -> Result<Option<RowStep<'s, 'b>>, RecordError> {
        if mapping.section.moved_rows == Some(MovedRowsAction::Keep) {
            return Ok(None);
        }

        let action = match miss.cause {
            MissCause::Row(row) => Some((RowAction::Delete, Some(row))),
            MissCause::Delete | MissCause::HiddenDelete => self.action_of_event(mapping)?,
            MissCause::Placeholder => Some((RowAction::Nothing, None)),
        };
        let Some(action) = action else { return Ok(None) };
        let mut step =
            self.step(miss.section, mapping, action, self.tested.single_row.map(|single| single.position));

        // If an update from Maxwell or Canal also changes the key, the table has the row under the old one.
        if let old_rows @ OldRows::Changed(_) = &self.old_rows(mapping)
            && let Some(delete) = step.delete_of_old_key(old_rows)
        {
            if mapping.removes_moved_rows() {
                delete.note_obstacles();
            }
            step = delete;
        }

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
            _ if mapping.section.moved_rows.is_none() => {
                RowStep { action: RowAction::ExpectNoRow, ..step }.into_removal()
            }
            _ => step.into_removal(),
        })
    }
}

impl RowStep<'_, '_> {
    /// Returns this step as a removal, unless no row can have its key. Notes a doubt if it cannot be taken.
    fn into_removal(self) -> Option<Self> {
        let step = Self { kind: StepKind::Removal, ..self };
        let mapping = step.mapping;
        let must_assume_row = step.action != RowAction::Delete && !mapping.can_find_rows;
        // Only a later change takes a row out of the filter. Such a connector could otherwise not filter at
        // all.
        let is_new_row =
            || step.action == RowAction::ExpectNoRow && matches!(step.op(), Op::Create | Op::Read);
        if !mapping.is_open() || (must_assume_row && is_new_row()) {
            return None;
        }

        let obstacle = match step.try_row() {
            // The consumer of a selection decides, because only it knows which of its keys are equal.
            Ok(()) if must_assume_row && !mapping.is_selection() => CANNOT_LOOK_UP.to_owned(),
            Ok(()) => return Some(step),
            Err(bad) if bad.reason == Reason::Ambiguous => return Some(step),
            // No event with such a key can have written a row, so it belongs to another source table.
            Err(_) if step.has_unfit_key() => return None,
            Err(bad) => bad.message,
        };

        step.doubt_removal(&obstacle);
        None
    }

    /// Notes that the row of this removal may exist, and that the target cannot find out.
    pub(crate) fn doubt_unknown_row(&self) {
        self.doubt_removal(CANNOT_LOOK_UP);
    }

    fn doubt_removal(&self, obstacle: &str) {
        let why = match self.mapping.removes_moved_rows() {
            true => format!(
                "this event is outside the filter in when, and its row cannot be removed: {obstacle}. To leave \
                 such rows, set moved_rows = \"keep\""
            ),
            false => format!("this event is outside the filter in when, and {obstacle}. {ANSWERS}"),
        };
        self.doubt(Decision::MovedRow, &why);
    }

    /// Returns whether the mapping would reject every event with the key of this one.
    fn has_unfit_key(&self) -> bool {
        // A delete need not have the key columns that come from the row.
        let is_key_complete = !self.mapping.takes_delete_key_from_before || !self.is_for_delete_event();
        (is_key_complete && self.converted_key().is_none())
            || (self.mapping.reads_key && self.check_key_fields().is_err())
    }

    /// Returns this step as a hidden delete, or notes a doubt if it cannot be applied.
    #[cold]
    fn into_hidden_delete(self) -> Option<Self> {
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
