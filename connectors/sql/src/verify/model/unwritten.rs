//! Tracks the keys of the records that the sink has not written.
//!
//! Somebody may have applied such a record by hand, or reloaded the table from its source. The earlier records
//! of its key then have outdated values.

use std::collections::BTreeMap;

use oncesink_engine::Failure;
use oncesink_mapping::internal::{ChangeAction, EncodedRow, RowChange};
use serde::{Deserialize, Serialize};

use super::TableModel;
use super::expected::RepairLimits;
use super::key_state::{KeyState, RecordId};
use super::storage::{EntryKind, Storage};
use crate::verify::doubts::{Cause, Doubts};

/// Why the sink has not written a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum UnwrittenKind {
    /// The stored offset jumped over it. If its row differs, the row is unverified.
    Skipped,
    /// It is a bad record, or is still unread. If its row differs, the row is reported but not repaired.
    Pending,
}

/// What is known about the unwritten records of a table, apart from their keys.
#[derive(Debug, Default)]
pub(super) struct UnwrittenRecords {
    has_keys: bool,
    pub(super) has_truncate: bool,
    /// For each partition, the last skipped offset whose keys are not known.
    unknown_keys: BTreeMap<usize, i64>,
}

/// The last unwritten records of one key. Each map has an offset for each partition.
#[derive(Default, Serialize, Deserialize)]
struct UnwrittenOffsets {
    skipped: BTreeMap<usize, i64>,
    pending_writes: BTreeMap<usize, i64>,
    pending_deletes: BTreeMap<usize, i64>,
}

fn advance(offsets: &mut BTreeMap<usize, i64>, record: RecordId) {
    let last = offsets.entry(record.source).or_default();
    *last = record.offset.max(*last);
}

/// Returns the last of some offsets. That of another partition may follow any record of the key.
fn last_offset(offsets: &BTreeMap<usize, i64>, state: &KeyState) -> Option<i64> {
    let is_ordered = |source: usize| source == state.record.source && !state.history.has_several_sources;
    offsets.iter().map(|(source, offset)| if is_ordered(*source) { *offset } else { i64::MAX }).max()
}

impl TableModel {
    fn unwritten_key(&self, row: &EncodedRow) -> Option<Vec<u8>> {
        self.key.first()?;
        self.destination.append_key(row, &self.key, EntryKind::Unwritten.prefix(self.index))
    }

    /// Notes a skipped record that may have changed any row.
    pub(crate) fn note_unknown_skipped(&mut self, record: RecordId) {
        advance(&mut self.unwritten_records.unknown_keys, record);
    }

    pub(crate) fn note_unwritten(
        &mut self,
        storage: &Storage,
        change: &RowChange,
        record: RecordId,
        kind: UnwrittenKind,
    ) -> Result<(), Failure> {
        let Some(key) = self.unwritten_key(&change.row) else {
            if kind == UnwrittenKind::Skipped {
                self.unwritten_records.has_truncate |= change.action == ChangeAction::Truncate;
                self.note_unknown_skipped(record);
            }
            return Ok(());
        };
        let mut offsets = storage.get::<UnwrittenOffsets>(&key)?.unwrap_or_default();
        match (kind, change.action) {
            (UnwrittenKind::Skipped, _) => advance(&mut offsets.skipped, record),
            (_, ChangeAction::Delete) => advance(&mut offsets.pending_deletes, record),
            _ => advance(&mut offsets.pending_writes, record),
        }
        self.unwritten_records.has_keys = true;
        storage.insert(&key, &offsets).map(drop)
    }

    /// Marks the parts of a row that were last written before an unwritten record. `may_move` says whether the
    /// key may have had records in other partitions.
    pub(super) fn apply_unwritten(
        &self,
        storage: &Storage,
        state: &mut KeyState,
        may_move: bool,
    ) -> Result<RepairLimits, Failure> {
        let records = &self.unwritten_records;
        if self.destination.only_creates || (!records.has_keys && records.unknown_keys.is_empty()) {
            return Ok(RepairLimits::default());
        }

        let mut offsets = match self.unwritten_key(&state.row) {
            Some(key) => storage.get::<UnwrittenOffsets>(&key)?.unwrap_or_default(),
            None => UnwrittenOffsets::default(),
        };
        for (&source, &offset) in &records.unknown_keys {
            if may_move || records.has_truncate || source == state.record.source {
                advance(&mut offsets.skipped, RecordId { source, offset });
            }
        }

        let skipped = last_offset(&offsets.skipped, state);
        let pending_write = last_offset(&offsets.pending_writes, state);
        state.existence |= Doubts::when(skipped > state.changed_at, Cause::SkippedOffsets);
        state.newer_row |= Doubts::when(skipped.is_some(), Cause::SkippedOffsets);
        for cell in &mut state.cells {
            cell.doubts |= Doubts::when(skipped > cell.set_at, Cause::SkippedOffsets);
            if pending_write > cell.set_at {
                cell.set_at = None;
            }
        }

        Ok(RepairLimits {
            has_pending_write: pending_write > state.changed_at,
            has_pending_delete: last_offset(&offsets.pending_deletes, state) > state.changed_at,
            ..RepairLimits::default()
        })
    }
}
