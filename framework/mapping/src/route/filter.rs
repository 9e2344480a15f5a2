//! Applies the filter of a mapping to a change event, and says why the event fails it.
//!
//! The *filter* of a mapping is its `when`, together with the skips before it. Conditions on the key, the
//! metadata and the operation *select* events. The others test the row, so an update can take a row out of
//! the filter.
//!
//! For example, `when."value.region" = "eu"` takes the flattened events of some rows. The source may not log
//! the old values of a deleted row, so its delete has a null, a 0 or an empty string in `region`. Such a
//! field is *blank*, and a delete that fails only for blank fields is *hidden*. A truncate has neither a row
//! nor a key, so all their fields are blank.

use oncesink_engine::internal::path::Path;

use super::topic::watchers::is_in_key_or_row;
use super::topic::{TableRoute, TopicRoutes};
use crate::change::debezium::OPERATION_FIELDS;
use crate::change::{Change, Op};
use crate::config::{FieldPath, FieldTest, FilterInput, RecordFilter};
use crate::decode::debezium::is_unavailable;
use crate::decode::document::RowLocation;
use crate::map::unkeyed::PLACEHOLDERS;

/// What a mapping makes of a value.
#[derive(Clone, Copy)]
pub(super) enum Verdict<'b> {
    Takes,
    Ignores,
    /// The mapping does not take the event, although its table may have the event's row.
    Misses(MissCause<'b>),
}

#[derive(Clone, Copy)]
pub(super) enum MissCause<'b> {
    /// This row fails a condition.
    Row(RowLocation<'b>),
    /// A delete that may lack the values of its row fails a condition on them.
    Delete,
    /// A delete fails only conditions on blank fields.
    HiddenDelete,
    /// The result depends on a large value that an update does not have.
    Placeholder,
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

/// What the conditions on the row say about an event that all other conditions select.
#[derive(Default)]
struct Outcome {
    is_outside: bool,
    /// Whether some condition cannot be tested.
    is_unknown: bool,
    /// Whether some reason for being outside is an absent field.
    lacks_field: bool,
    /// Whether some reason for being outside is not a blank field.
    has_real_reason: bool,
}

/// The filter of one mapping, and the value that it tests.
pub(super) struct Filter<'f, 'i, 'b> {
    pub(super) topic: &'f TopicRoutes,
    pub(super) when: &'f RecordFilter,
    /// The indices of the sections before the mapping.
    pub(super) earlier: &'f [usize],
    pub(super) input: FilterInput<'i, 'b>,
    /// Whether the value meets the conditions as they are written. A zero time then meets `exists = false`.
    pub(super) is_met: bool,
}

impl<'b> Filter<'_, '_, 'b> {
    /// Returns the verdict on the row of an event.
    pub(super) fn verdict(&self, change: &Change<'b>) -> Verdict<'b> {
        let Some(outcome) = self.apply(&|test, is_in_skip| self.result(change, test, is_in_skip)) else {
            return Verdict::Ignores;
        };

        let single_row = self.input.single_row.map(|single| RowLocation::Nested(single.row.into()));
        match single_row.or(change.row).filter(|_| !change.is_incomplete_delete()) {
            _ if !outcome.is_outside && outcome.is_unknown => Verdict::Misses(MissCause::Placeholder),
            _ if !outcome.is_outside => Verdict::Takes,
            // The event may come from another table, or have only the columns that have changed.
            Some(_) if outcome.lacks_field => Verdict::Ignores,
            Some(row) => Verdict::Misses(MissCause::Row(row)),
            None if outcome.has_real_reason => Verdict::Misses(MissCause::Delete),
            None => Verdict::Misses(MissCause::HiddenDelete),
        }
    }

    /// Returns whether a delete or a truncate fails only conditions on fields that are blank or absent.
    pub(super) fn hides(&self, change: &Change<'b>) -> bool {
        let may_be_blank = |path: &FieldPath| match change.op {
            Op::Truncate => is_in_key_or_row(path),
            _ => {
                change.notation.has_blank_deletes
                    && path_in_row(change, path).is_some_and(|(names, depth)| !self.is_in_key(&names[depth]))
            }
        };
        let result = |test: FieldTest<'_>, _is_in_skip| TestResult {
            is_met: Some(test.is_met(self.input)),
            field: (may_be_blank(test.path) && self.is_blank(test.path)).then_some(RowField::Blank),
        };
        self.apply(&result).is_some_and(|outcome| outcome.is_outside && !outcome.has_real_reason)
    }

    /// Combines the results of all conditions. Returns `None` if the filter does not select the event.
    ///
    /// `result` evaluates one condition. Its second argument is true if that condition belongs to an earlier
    /// mapping with `mode = "skip"`.
    fn apply(&self, result: &dyn Fn(FieldTest<'_>, bool) -> TestResult) -> Option<Outcome> {
        let mut outcome = Outcome::default();

        let is_waived = |test: &FieldTest<'_>| self.is_met && test.fails_for_zero_time(self.input);
        for test in self.when.tests().filter(|test| !is_waived(test)) {
            match result(test, false) {
                TestResult { is_met: Some(true), .. } => {}
                TestResult { is_met: None, .. } => outcome.is_unknown = true,
                TestResult { field: None, .. } => return None,
                TestResult { field: Some(field), .. } => {
                    outcome.is_outside = true;
                    outcome.lacks_field |= field == RowField::Absent;
                    outcome.has_real_reason |= field != RowField::Blank;
                }
            }
        }

        for (_, section) in self.topic.among(self.earlier) {
            let TableRoute::Skip(skip) = section else { continue };
            let results = || skip.tests().map(|test| result(test, true));
            if results().any(|result| result.is_met == Some(false)) {
                continue;
            }

            let has = |field| results().any(|result| result.field == Some(field));
            if results().all(|result| result.field.is_none()) {
                return None;
            } else if results().any(|result| result.is_met.is_none()) {
                outcome.is_unknown = true;
            } else {
                outcome.is_outside = true;
                outcome.lacks_field |= has(RowField::Absent);
                // A skip that tests the operation is meant for deletes, and so knows of their blanks.
                outcome.has_real_reason |= !has(RowField::Blank) || tests_operation(skip);
            }
        }
        Some(outcome)
    }

    fn result(&self, change: &Change<'b>, test: FieldTest<'_>, is_in_skip: bool) -> TestResult {
        let input = self.input;
        let selects = |is_met| TestResult { is_met: Some(is_met), field: None };
        let Some((path, depth)) = path_in_row(change, test.path) else { return selects(test.is_met(input)) };

        let key = input.key.as_ref().ok().filter(|_| change.notation.has_columns_in_key);
        if let Some(key) = key.filter(|key| key.has_field(&path[depth])) {
            // Every row has its key, so a skip that asks for it in `after` or `before` means the operation.
            let means_operation = is_in_skip && depth > 0 && test.is_about_existence();
            return selects(match means_operation {
                true => test.is_met(input),
                false => test.is_met_by(key.at(&path[depth..]), input),
            });
        }

        let is_delete = change.is_incomplete_delete();
        let field = match input.json_at(&path[..=depth]).ok().flatten() {
            None => RowField::Absent,
            Some(found) if !is_delete && is_unavailable(found.raw) => RowField::Placeholder,
            Some(_) if is_delete && change.notation.has_blank_deletes && self.is_blank(test.path) => {
                RowField::Blank
            }
            Some(_) => RowField::Value,
        };

        // The placeholder shows that its field exists, but not what that contains.
        let is_known =
            field != RowField::Placeholder || (test.is_about_existence() && path.len() == depth + 1);
        TestResult { is_met: is_known.then(|| test.is_met(input)), field: Some(field) }
    }

    fn is_in_key(&self, field: &str) -> bool {
        self.input.key.as_ref().is_ok_and(|key| key.has_field(field))
    }

    /// Returns whether a field is missing or null, or has the default value of its type.
    fn is_blank(&self, path: &FieldPath) -> bool {
        self.input.written_at(path).is_none_or(|text| is_blank_text(&text))
    }
}

/// If a path leads into the row, returns its names and the number of them that lead to the row itself.
fn path_in_row<'p>(change: &Change<'_>, path: &'p FieldPath) -> Option<(&'p [String], usize)> {
    let FieldPath::Record(Path::Value(names)) = path else { return None };
    Some((names, change.depth_of_row(names)?))
}

/// Returns whether a value, without its quotes, is the default value of its type.
pub(crate) fn is_blank_text(text: &str) -> bool {
    PLACEHOLDERS.contains(&text) || ["", "[]", "{}"].contains(&text)
}

/// Returns whether a condition tests the operation of a change event.
fn tests_operation(when: &RecordFilter) -> bool {
    when.field_paths().filter_map(FieldPath::top_level_field).any(|name| OPERATION_FIELDS.contains(&name))
}
