//! Handles a record that reaches no table mapping, because it cannot be decoded or meets no condition.

use std::collections::BTreeSet;

use oncesink_engine::internal::manual::{CHANGES_THAT_A_COPY_MISSES, FILTERING_CHANGE_EVENTS};
use oncesink_engine::internal::names;
use oncesink_engine::{BadRecord, Record};

use super::misses::ANSWERS;
use super::step::{RecordResult, RoutedValue};
use super::topic::{TableRoute, TopicRoutes};
use crate::change::Op;
use crate::change::tools::change_tool;
use crate::config::FilterInput;
use crate::decode::error::RecordError;
use crate::decode::key::RecordKey;

impl TopicRoutes {
    /// Turns an error into a bad record, which is attributed to the topic's mapping if there is only one.
    #[cold]
    pub(super) fn reject(&self, record: &Record<'_>, error: RecordError) -> Box<BadRecord> {
        Box::new(match self.sections.as_slice() {
            [TableRoute::Write(mapping)] => mapping.reject(record, error, None),
            _ => error.into_bad_record(record),
        })
    }

    /// Handles a value that cannot be decoded. That is not an error if the record is skipped before any
    /// mapping needs its value.
    #[cold]
    pub(super) fn skip_or_reject<'b>(
        &self,
        record: &Record<'b>,
        key: &Result<RecordKey<'b>, RecordError>,
        error: RecordError,
    ) -> RecordResult {
        let input = FilterInput {
            record,
            value: None,
            single_row: None,
            key,
            is_debezium: self.is_debezium(),
            csv: None,
            typed_marks: &[],
        };
        // A condition that cannot be evaluated does not rule its mapping out.
        let may_match = |section: &&TableRoute| section.when().fits(input) != Ok(false);

        // Skip the record only if the first mapping that may match is a skip, and its condition certainly
        // holds without the value.
        match self.among(&self.configured).map(|(_, route)| route).find(may_match) {
            Some(TableRoute::Skip(when)) if !when.reads_value() && when.fits(input) == Ok(true) => Ok(()),
            _ => Err(self.reject(record, error)),
        }
    }
}

impl RoutedValue<'_, '_> {
    /// Handles a value that no mapping takes. That is an error, unless it is a Debezium record that is not
    /// about a row, such as a heartbeat.
    #[cold]
    pub(super) fn handle_unmatched(&self) -> RecordResult {
        let Self { topic, record, value, .. } = *self;
        let op = topic.is_debezium().then(|| Some(self.changes.debezium()?.op)).flatten();
        if op == Some(Op::Other) {
            return Ok(());
        }
        let is_delete = op == Some(Op::Delete) || (topic.is_debezium() && value.is_none());

        let field_paths = topic.among(&topic.configured).flat_map(|(_, route)| route.when().field_paths());
        let field_paths: BTreeSet<String> = field_paths.map(ToString::to_string).collect();
        let advice: &str = match value.and_then(|value| change_tool(value.node().raw)) {
            _ if !self.misses.is_empty() => {
                &format!("It is outside the filter of a copy, whose table may have its row. {ANSWERS}")
            }
            Some(tool) => &format!(
                "Correct the condition, or add a mapping. Skipping an event of {tool} can hide a change, so see \
                 {CHANGES_THAT_A_COPY_MISSES}"
            ),
            _ if is_delete => &format!(
                "It is a delete, which can lack the old values of its row. See {FILTERING_CHANGE_EVENTS}"
            ),
            _ if op.is_some() => {
                "Correct the condition, or add a mapping. If the source has renamed a tested column, change when, \
                 because skipping its events would leave outdated rows. Otherwise, a final mapping with \
                 mode = \"skip\" drops all other records"
            }
            _ => {
                "Correct the condition, or add a mapping. If no other records are needed, a final mapping with \
                 mode = \"skip\" drops them all"
            }
        };
        let message = format!(
            "it matches the when condition of no table mapping (they test {}). {advice}",
            names::list(field_paths.iter().map(String::as_str))
        );
        Err(Box::new(RecordError::unknown_record(message).into_bad_record(record)))
    }
}
