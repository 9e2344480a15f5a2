//! Turns the unread fields of a record into its error or its doubt.

use std::borrow::Cow;

use oncesink_engine::internal::Decision;
use oncesink_engine::internal::manual::PARTLY_READ_OBJECTS;
use oncesink_engine::internal::names;
use oncesink_engine::internal::path::Path;
use oncesink_engine::{BadRecord, Reason};

use super::Search;
use crate::config::FieldPath;
use crate::config::quoting::toml_string;
use crate::decode::error::RecordError;
use crate::route::step::RecordResult;
use crate::table::column::Table;

/// The paths of the first unread fields. Each list has at most one more than a message shows.
#[derive(Default)]
pub(super) struct UnreadFields {
    rejected: Vec<Vec<String>>,
    undecided: Vec<Vec<String>>,
}

impl UnreadFields {
    pub(super) fn add(&mut self, reason: Reason, path: &[Cow<'_, str>]) {
        let paths = if reason == Reason::UnknownField { &mut self.rejected } else { &mut self.undecided };
        if paths.len() <= names::SHOWN {
            paths.push(path.iter().map(|name| name.to_string()).collect());
        }
    }
}

impl<T: Table> Search<'_, '_, T> {
    #[inline]
    pub(super) fn report(&self) -> RecordResult {
        let UnreadFields { rejected, undecided } = &self.found;
        if !rejected.is_empty() {
            let message = format!(
                "no column is mapped to {}, and a table mapping has unknown_fields = \"error\" (see \
                 {PARTLY_READ_OBJECTS})",
                listed(rejected)
            );
            return Err(Box::new(
                self.bad_record(RecordError::new(Reason::UnknownField, message), &rejected[0]),
            ));
        }

        if !undecided.is_empty() {
            self.step.input.doubt.note(|| {
                self.bad_record(
                    RecordError::undecided(Decision::UnreadField, self.describe(undecided)),
                    &undecided[0],
                )
            });
        }
        Ok(())
    }

    /// The first field is reported as the column, so that dead letters can be counted by it.
    fn bad_record(&self, error: RecordError, first: &[String]) -> BadRecord {
        let mut bad = self.step.mapping.reject(self.step.input.record, error, None);
        bad.column = Some(names::kept(&first.join(".")));
        bad
    }

    fn describe(&self, paths: &[Vec<String>]) -> String {
        let mapping = self.step.mapping;
        let (cause, fix) = match &mapping.section.rows {
            Some(rows) if self.facts().may_have_moved_rows => (
                format!("rows = \"{}\" is missing, so nothing reads", Path::Value(rows.clone())),
                "Correct rows",
            ),
            _ => ("nothing reads".to_owned(), "Map what you need in columns"),
        };

        // Excluding an object that a mapping flattens would empty its columns.
        let is_flattened = |path: &Vec<String>| {
            let mut mappings = self.step.input.mappings().filter(|_| self.is_in_row);
            mappings.any(|(_, other)| {
                other.section.flatten.as_ref().is_some_and(|by| other.flattens(&path.join(by)))
            })
        };
        let entry = |path: &Vec<String>| {
            let path = Vec::from_iter(path.iter().map(|name| names::kept(name)));
            let place = if self.begins_at_value() {
                FieldPath::Record(Path::Value(path))
            } else {
                FieldPath::Row(path)
            };
            toml_string(&place.to_string())
        };
        let entries =
            Vec::from_iter(paths.iter().take(names::SHOWN).filter(|path| !is_flattened(path)).map(entry));
        let exclude = match entries.is_empty() {
            true => String::new(),
            false => format!(", or drop that data with exclude = [{}]", entries.join(", ")),
        };

        format!(
            "{}: {cause} {}. {fix}{exclude}. See {PARTLY_READ_OBJECTS}",
            mapping.table.display(),
            listed(paths)
        )
    }
}

fn listed(paths: &[Vec<String>]) -> String {
    let shown = Vec::from_iter(paths.iter().map(|path| names::field(&path.join("."))));
    names::list(shown.iter().map(String::as_str))
}
