//! Stops at a truncate that would leave the rows of a table because of its conditions.

use oncesink_engine::Reason;
use oncesink_engine::internal::Decision;
use oncesink_engine::internal::path::Path;

use super::step::{RecordResult, RoutedValue};
use crate::change::{Op, binlog};
use crate::config::{FieldPath, TruncateAction};
use crate::decode::error::RecordError;
use crate::map::mapping::Mapping;

impl RoutedValue<'_, '_> {
    /// Makes a truncate bad unless all the mappings that it has missed skip truncates.
    #[cold]
    pub(super) fn reject_missed_truncate(&self, missed: &[usize]) -> RecordResult {
        let mut missed = self.topic.among(missed).filter_map(|(_, route)| route.mapping());
        let Some(mapping) = missed.find(|mapping| mapping.section.truncate != Some(TruncateAction::Skip))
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
        if self.changes.binlog().is_none_or(|change| change.op != Op::Truncate) {
            return;
        }

        let is_ignored = |path: &FieldPath| {
            !path.top_level_field().is_some_and(binlog::names_table)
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
