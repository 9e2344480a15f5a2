//! Turns the unread fields of a record into its error or its doubt.

use std::borrow::Cow;

use oncesink_engine::internal::Decision;
use oncesink_engine::internal::manual::PARTLY_READ_OBJECTS;
use oncesink_engine::internal::names;
use oncesink_engine::internal::path::Path;
use oncesink_engine::{BadRecord, Reason};

use super::{Search, exclusions};
use crate::decode::error::RecordError;
use crate::route::step::RecordResult;

/// The paths of the first unread fields. Each list has at most [`names::COLLECTED_MAX`].
#[derive(Default)]
pub(super) struct UnreadFields {
    rejected: Vec<Vec<String>>,
    pub(super) undecided: Vec<Vec<String>>,
}

impl UnreadFields {
    pub(super) fn add(&mut self, reason: Reason, path: &[Cow<'_, str>]) {
        let paths = if reason == Reason::UnknownField { &mut self.rejected } else { &mut self.undecided };
        if paths.len() < names::COLLECTED_MAX {
            paths.push(path.iter().map(|name| name.to_string()).collect());
        }
    }
}

impl Search<'_, '_> {
    #[inline]
    pub(super) fn reject_unknown_fields(&self) -> RecordResult {
        let rejected = &self.found.rejected;
        if !rejected.is_empty() {
            let message = format!(
                "no column is mapped to {}, and a table mapping has unknown_fields = \"error\" (see \
                 {PARTLY_READ_OBJECTS})",
                names::list(quoted(rejected.iter()))
            );
            return Err(Box::new(
                self.bad_record(RecordError::new(Reason::UnknownField, message), &rejected[0]),
            ));
        }
        Ok(())
    }

    /// The first field is reported as the column, so that dead letters can be counted by it.
    fn bad_record(&self, error: RecordError, first: &[String]) -> BadRecord {
        let mut bad = self.step.mapping.reject(self.step.input.record, error, None);
        bad.column = Some(names::kept(&first.join(".")));
        bad
    }
}

/// Notes one doubt about the undecided fields that the searches of a step have found.
#[inline]
pub(super) fn note_undecided_fields(searches: [Option<&Search<'_, '_>>; 2]) {
    let searches = searches.into_iter().flatten().filter(|search| !search.found.undecided.is_empty());
    let Some(first) = searches.clone().next() else { return };

    first.step.input.doubt.note(|| {
        let message = describe(first, &Vec::from_iter(searches));
        first.bad_record(RecordError::undecided(Decision::UnreadField, message), &first.found.undecided[0])
    });
}

#[cold]
fn describe(first: &Search<'_, '_>, searches: &[&Search<'_, '_>]) -> String {
    let mapping = first.step.mapping;
    let (cause, fix) = match &mapping.section.rows {
        Some(rows) if first.facts().may_have_moved_rows => {
            (format!("rows = \"{}\" is missing, so nothing reads", Path::Value(rows.clone())), "Correct rows")
        }
        _ if first.is_beside_position(&first.found.undecided[0]) => {
            ("nothing reads".to_owned(), "Add a table mapping whose rows has that position")
        }
        _ => ("nothing reads".to_owned(), "Map what you need in columns"),
    };

    let fields = quoted(searches.iter().flat_map(|search| &search.found.undecided));
    format!(
        "{}: {cause} {}. {fix}{}. See {PARTLY_READ_OBJECTS}",
        mapping.table.display(),
        names::list(first.step.input.doubt.with_earlier(("fields", first.step.section), fields)),
        exclusions::advice(first.step, searches)
    )
}

fn quoted<'p>(paths: impl Iterator<Item = &'p Vec<String>>) -> Vec<String> {
    paths.map(|path| names::field(&path.join("."))).collect()
}
