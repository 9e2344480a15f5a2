//! Decides what an event of Debezium does to the table of a mapping.

use oncesink_engine::internal::Decision;
use oncesink_engine::{Reason, Record};

use super::step::{ActionWithRow, RoutedValue, RowAction};
use crate::change::Op;
use crate::config::{TableMappingSection, TruncateAction};
use crate::decode::error::RecordError;
use crate::dialect::mode::Mode;
use crate::map::mapping::{Mapping, TombstonePolicy};

impl<'b> RoutedValue<'_, 'b> {
    /// Returns `None` if the event does nothing.
    pub(super) fn action_of_event(
        &self,
        mapping: &Mapping,
    ) -> Result<Option<ActionWithRow<'b>>, RecordError> {
        let (Some(event), Some(change)) = (self.value, self.changes.for_mapping(mapping)?) else {
            return Ok(None);
        };
        let (options, deletes) = (mapping.section.events, mapping.tombstones == TombstonePolicy::Delete);

        let action = match (change.op, change.row) {
            (Op::Other, _) => return Ok(None),
            (Op::Truncate, _) => match mapping.section.truncate {
                Some(TruncateAction::Apply) => RowAction::Truncate,
                Some(TruncateAction::Skip) => return Ok(None),
                None => return Err(undecided_truncate(&mapping.section, self.record)),
            },

            (Op::Delete, _) if options.skips_deletes() => return Ok(None),
            (Op::Delete, Some(row)) if options.writes_deletes() || mapping.stores_delete_mark(event, row) => {
                RowAction::Write
            }
            (Op::Delete, _) if deletes => RowAction::Delete,
            (Op::Delete, _) if mapping.mode != Mode::Insert => return Ok(None),
            (Op::Delete, Some(_)) => RowAction::Write,
            (Op::Delete, None) => {
                let message = "a delete event without a row in its before field";
                return Err(RecordError::new(Reason::MissingField, message));
            }

            _ if !change.notation.marks_deletes && deletes && mapping.ignores_tombstones() => {
                return Err(unmarked_deletes(mapping));
            }
            (Op::Create | Op::Read | Op::Update | Op::Unknown, _) => RowAction::Write,
        };
        Ok(Some((action, change.row)))
    }
}

#[cold]
fn unmarked_deletes(mapping: &Mapping) -> RecordError {
    let message = format!(
        "a flattened event without __deleted: its source signals deletes with tombstones, which have no value \
         for table, when, newer and key_from to read. Set delete.tombstone.handling.mode=rewrite and \
         replace.null.with.default=false in its ExtractNewRecordState transform. If deletes do not matter, set {}",
        mapping.delete_none_with_cost()
    );
    RecordError::new(Reason::Rejected, message)
}

/// Offers `apply` only if it is not known to be refused.
#[cold]
fn undecided_truncate(section: &TableMappingSection, record: &Record<'_>) -> RecordError {
    let may_apply = record.partition() == 0 && section.soft.is_none() && section.newer.is_none();
    let other_answer = match may_apply {
        true => {
            ". If the topic has only one partition, and the table has no other source, set truncate = \"apply\", \
             which deletes all its rows"
        }
        false => ", and delete the rows that the source no longer has",
    };

    let message = "the source's table was truncated. To keep the rows of this table, set truncate = \"skip\"";
    RecordError::undecided(Decision::Truncate, format!("{message}{other_answer}"))
}
