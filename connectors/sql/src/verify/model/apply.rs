//! Applies the changes of records to the states of their keys.

use std::collections::BTreeSet;

use oncesink_engine::{Failure, Reason, Record};
use oncesink_mapping::internal::{ChangeAction, EncodedCell, EncodedRow, RecordChanges, RowChange};
use serde::{Deserialize, Serialize};

use super::key_state::{KeyState, RecordId};
use super::storage::{EntryKind, Storage};
use super::{TableModel, UnwrittenKind};
use crate::verify::doubts::{Cause, Doubts, Evidence, Scope};
use crate::verify::history::{HowWritten, WriteOrder};
use crate::verify::report::RecordCounts;
use crate::verify::sources::{LogGaps, SourcePartition};

/// A record that the sink has written or may have written, with the changes that the mappings make of it.
pub(crate) struct ReplayedRecord<'r> {
    pub(crate) record: Record<'r>,
    pub(crate) how_written: HowWritten,
    /// The records that Kafka has removed before this one.
    pub(crate) gaps: LogGaps,
    pub(crate) found: RecordChanges,
}

/// A row that belongs to no key.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct AppendedRow {
    pub(super) row: EncodedRow,
    pub(super) record: RecordId,
    pub(super) doubts: Doubts,
    pub(super) has_unknown_fields: bool,
    pub(super) is_uncommitted_insert: bool,
}

/// The record that a change belongs to.
struct Origin {
    id: RecordId,
    timestamp: i64,
    how_written: HowWritten,
    gaps: LogGaps,
    has_unknown_fields: bool,
}

/// Applies some records of one partition to the tables of its topic.
pub(crate) fn apply_records(
    tables: &mut [&mut TableModel],
    storage: &mut Storage,
    source: &SourcePartition,
    mut records: Vec<ReplayedRecord<'_>>,
    counts: &mut RecordCounts,
) -> Result<(), Failure> {
    let skips = tables.iter().any(|table| table.skips_bad_records);
    for ReplayedRecord { found, .. } in &mut records {
        let is_skipped = skips && (found.rejection.is_some() || found.has_unknown_fields);
        if !is_skipped && found.changes.iter().any(|change| change.record_key.is_some()) {
            for change in std::mem::take(&mut found.changes) {
                tables[change.table].resolve_record_key(storage, change, &mut found.changes)?;
            }
        }
    }

    let changes = records.iter().flat_map(|replayed| &replayed.found.changes);
    let keys = Vec::from_iter(changes.map(|change| tables[change.table].storage_key(&change.row)));
    storage.load(keys.iter().flatten())?;

    let mut keys = keys.into_iter();
    let mut appended = Vec::from_iter(tables.iter().map(|_| Vec::new()));
    for ReplayedRecord { record, mut how_written, gaps, mut found } in records {
        let keys = keys.by_ref().take(found.changes.len());
        let id = RecordId { source: source.index, offset: record.offset() };

        if source.history.is_of_predecessor {
            note_rejection_before_takeover(tables, source.index, &record, &found, skips, &mut how_written);
        }
        if skips && (found.rejection.is_some() || found.has_unknown_fields) {
            keys.for_each(drop);
            counts.bad += 1;
            for change in &found.changes {
                tables[change.table].seen.has_bad_records = true;
                tables[change.table].note_unwritten(storage, change, id, UnwrittenKind::Pending)?;
            }
            continue;
        }

        // An unread field changes no row, but the rows of an ambiguous record are unknown.
        match found.doubt {
            Some(Reason::UnreadField) => found.has_unknown_fields = true,
            Some(reason) => {
                (found.rejection, found.is_incomplete) = (Some(reason.code()), found.changes.is_empty());
                found.changes.iter_mut().for_each(|change| change.action = ChangeAction::Unknown);
            }
            None => {}
        }

        if let Some(code) = found.rejection {
            let cause = *how_written.doubt.get_or_insert(Cause::RejectedRecords);
            let description = format!("{}@{} ({code})", source.place, record.offset());
            for (nth, table) in tables.iter_mut().enumerate() {
                if found.is_incomplete || found.changes.iter().any(|change| change.table == nth) {
                    table.note_rejected(cause, &description, found.is_incomplete);
                }
            }
        }
        // The whole record is skipped if the database rejects one of its changes.
        if skips
            && found.changes.len() > 1
            && found.changes.iter().any(|one| tables[one.table].may_reject(one))
        {
            found.changes.iter().for_each(|change| tables[change.table].note_untraced_rejections());
        }

        let origin = Origin {
            id,
            timestamp: record.timestamp().unwrap_or(0),
            how_written,
            gaps,
            has_unknown_fields: found.has_unknown_fields,
        };
        let mut is_bad = false;
        for (change, key) in found.changes.into_iter().zip(keys) {
            let table = &mut *tables[change.table];
            let appended = &mut appended[change.table];
            table.seen.has_several_values |= found.has_several_values;
            table.seen.has_unrelated_keys |= !change.stays_in_partition && key.is_some();
            let needs_effect = matches!(change.action, ChangeAction::Insert | ChangeAction::Update);
            is_bad |= !table.apply(storage, change, key, &origin, appended)? && needs_effect && skips;
        }
        counts.bad += u64::from(is_bad);
        counts.replayed += u64::from(!is_bad && found.rejection.is_none());
    }

    store_appended(tables, storage, appended)
}

/// Notes if the sink would reject a record that its predecessor has read.
fn note_rejection_before_takeover(
    tables: &mut [&mut TableModel],
    source: usize,
    record: &Record<'_>,
    found: &RecordChanges,
    skips: bool,
    how_written: &mut HowWritten,
) {
    // The predecessor may have skipped a committed record too. If it has not, its row is reported as extra.
    let is_committed = how_written.doubt.is_none();
    if skips && is_committed && found.doubt.is_none() {
        return;
    }

    // The column for a field of an uncommitted record may still be added, unless the sink would skip the record.
    let lacks_column = found.has_unknown_fields && (is_committed || skips);
    let reason = found.doubt.filter(|_| is_committed).or(lacks_column.then_some(Reason::UnknownField));
    let Some(code) = found.rejection.or(reason.map(Reason::code)) else { return };

    // A rejected record explains a limited number of rows, whether or not it is committed.
    how_written.doubt = None;

    let position = format!("{}@{}", record.topic_partition(), record.offset());
    for (nth, table) in tables.iter_mut().enumerate() {
        if found.is_incomplete || found.changes.iter().any(|change| change.table == nth) {
            table.note_unfit_mapping(&position, code);
            table.seen.uncommitted_rejections.extend((!is_committed).then_some(source));
        }
    }
}

/// Stores the rows that were appended to each table as its next list.
fn store_appended(
    tables: &mut [&mut TableModel],
    storage: &mut Storage,
    appended: Vec<Vec<AppendedRow>>,
) -> Result<(), Failure> {
    for (table, rows) in tables.iter_mut().zip(appended).filter(|(_, rows)| !rows.is_empty()) {
        let mut key = EntryKind::Appended.prefix(table.index);
        key.extend(table.seen.appended_lists.to_be_bytes());
        table.seen.appended_lists += 1;
        storage.insert(&key, &rows)?;
    }
    Ok(())
}

impl TableModel {
    fn storage_key(&self, row: &EncodedRow) -> Option<Vec<u8>> {
        self.key.first()?;
        self.destination.append_key(row, &self.key, EntryKind::Key.prefix(self.index))
    }

    /// Returns a row with only the key columns of another.
    pub(super) fn key_cells(&self, row: &EncodedRow) -> EncodedRow {
        let mut key = EncodedRow::with_capacity(4 * self.seen.written.len() + 32);
        for (column, cell) in row.cells().enumerate() {
            key.push(if self.key.contains(&column) { cell } else { EncodedCell::Omitted });
        }
        key
    }

    fn may_reject(&self, change: &RowChange) -> bool {
        let rules = &self.rules;
        rules.has_other_constraints
            || rules.has_other_unique_indexes
            || !rules.checks.is_empty()
            || change.action == ChangeAction::Update
            || (change.action == ChangeAction::Insert && !rules.unique_indexes.is_empty())
            || !self.claimed_indexes.is_empty()
    }

    /// Returns whether a unique index would make the sink ignore a second copy of an insert.
    fn ignores_repetition(&self, change: &RowChange) -> bool {
        let cells = Vec::from_iter(change.row.cells());
        let is_fixed = |column: &usize| match cells[*column] {
            EncodedCell::Value(_) => true,
            EncodedCell::Omitted => self.rules.constant_defaults.contains(column),
            _ => false,
        };

        change.action == ChangeAction::InsertIgnore
            && self.rules.unique_indexes.iter().any(|index| index.iter().all(is_fixed))
    }

    /// Applies one change, and returns whether it had an effect.
    fn apply(
        &mut self,
        storage: &mut Storage,
        change: RowChange,
        key: Option<Vec<u8>>,
        origin: &Origin,
        appended: &mut Vec<AppendedRow>,
    ) -> Result<bool, Failure> {
        let doubt = origin.how_written.doubt;
        self.seen.has_uncommitted_changes |=
            doubt == Some(Cause::Uncommitted) && change.action != ChangeAction::Insert;

        if !matches!(change.action, ChangeAction::Delete | ChangeAction::Truncate | ChangeAction::Unknown) {
            for (column, cell) in change.row.cells().enumerate() {
                let seen = if cell == EncodedCell::Omitted {
                    &mut self.seen.omitted
                } else {
                    &mut self.seen.written
                };
                seen[column] = true;
            }
        }
        if origin.how_written.order != WriteOrder::InOrder && !self.claimed_indexes.is_empty() {
            self.note_untraced_conflicts(Evidence::Possible);
        }

        if let Some(key) = key {
            return self.apply_to_key(storage, &change, key, origin);
        }

        match (change.action, doubt) {
            (ChangeAction::Insert | ChangeAction::InsertIgnore, _) => {
                if !self.claim(storage, &change.row, origin.id.source)? {
                    return Ok(false);
                }
                if self.key.iter().any(|column| self.rules.constant_defaults.contains(column)) {
                    self.note_untraced_conflicts(Evidence::Possible);
                }
                let doubts = doubt.map_or(Doubts::NONE, Doubts::from);
                appended.push(AppendedRow {
                    is_uncommitted_insert: doubts.has(Cause::Uncommitted)
                        && !self.ignores_repetition(&change),
                    row: change.row,
                    record: origin.id,
                    doubts,
                    has_unknown_fields: origin.has_unknown_fields,
                });
                return Ok(true);
            }
            (ChangeAction::Truncate, None) => {
                storage.clear(self.index)?;
                appended.clear();
                (self.seen.truncated_at, self.initial) = (Some(origin.id.offset), Doubts::NONE);
            }
            (ChangeAction::Truncate, Some(cause)) => {
                self.note(cause, Scope::AllRows, Evidence::Untraceable, None)
            }
            (_, Some(cause)) => self.note(cause, Scope::AnyKey, Evidence::Untraceable, Some(0)),
            (_, None) => self.note_untraced_conflicts(Evidence::Untraceable),
        }

        self.recent.iter_mut().for_each(|recent| recent.is_unbounded = true);
        Ok(true)
    }

    fn apply_to_key(
        &mut self,
        storage: &mut Storage,
        change: &RowChange,
        key: Vec<u8>,
        origin: &Origin,
    ) -> Result<bool, Failure> {
        let mut state = self.state_before(storage.take(&key), change, origin);
        let how_written = origin.how_written;
        let action = match change.action {
            ChangeAction::Update if self.skips_bad_records => ChangeAction::UpdateIfExists,
            action => action,
        };
        let creates = matches!(action, ChangeAction::Insert | ChangeAction::InsertIgnore);

        // The comparison evaluates the check constraints only for the last version of a row.
        if !self.rules.checks.is_empty() && state.history.changes > 1 && !creates {
            state.forget(Cause::SkippedRecords.into());
        }

        let mut has_effect = true;
        match action {
            ChangeAction::Unknown => {}
            ChangeAction::Delete => {
                state.delete(change);
                if self.destination.only_updates && !state.exists {
                    state.forget(Cause::UpdateMode.into());
                }
            }
            ChangeAction::Insert if self.destination.replaces => state.add_member(change),
            _ if self.destination.replaces => state.lasting |= Cause::UniqueIndex,
            _ if creates && !state.exists && !self.claim(storage, &change.row, origin.id.source)? => {
                has_effect = false
            }
            _ => has_effect = state.write(action, change, &self.column_rules),
        }
        if action == ChangeAction::Insert && !has_effect && !self.skips_bad_records {
            state.forget(Cause::UniqueIndex.into());
        }

        if action != ChangeAction::Delete {
            state.has_unknown_fields |= origin.has_unknown_fields;
            self.add_parents(&change.row, &mut state.parents);
        }

        if how_written.doubt == Some(Cause::Uncommitted) {
            let inserts = action == ChangeAction::Insert && has_effect && !self.destination.replaces;
            state.note_uncommitted(change, inserts && !self.skips_bad_records);
        } else {
            state.history.has_committed = true;
        }
        state.forget(how_written.doubt.map_or(Doubts::NONE, Doubts::from));
        state.forget(Doubts::when(how_written.was_rejected_later && !creates, Cause::Reset));
        // An update that found no row the first time may have found one when it was read again.
        let is_out_of_order = how_written.order != WriteOrder::InOrder
            || (how_written.was_read_again && action == ChangeAction::UpdateIfExists && !has_effect);
        let has_version = !self.destination.versions.is_empty();
        let is_order_relevant =
            how_written.order == WriteOrder::Forced || has_version || creates || self.skips_bad_records;
        state.lasting |= Doubts::when(is_out_of_order && is_order_relevant, Cause::LateRecords);

        if self.recent.is_some() {
            self.note_recent(&key, change);
        }
        storage.put(key, state);
        Ok(has_effect)
    }

    /// Returns the state of a key with the doubts about all that may have happened since its last record.
    fn state_before(
        &mut self,
        known: Option<Box<KeyState>>,
        change: &RowChange,
        origin: &Origin,
    ) -> Box<KeyState> {
        let mut since = self.seen.truncated_at;
        let mut state = match known {
            Some(state) if state.record.source == origin.id.source => {
                since = Some(state.record.offset);
                state
            }
            Some(mut state) => {
                state.history.has_several_sources = true;
                self.seen.key_moved_at =
                    self.seen.key_moved_at.max(Some(state.timestamp.min(origin.timestamp)));
                state
            }
            None => {
                let mut state = Box::new(KeyState::new(self.key_cells(&change.row)));
                state.forget(self.initial);
                if self.destination.only_updates {
                    state.forget(Cause::UpdatedRow.into());
                    state.cells.iter_mut().for_each(|cell| cell.doubts = Cause::NotOurs.into());
                    state.exists = true;
                }
                state
            }
        };

        state.forget(origin.gaps.doubts_after(since));
        (state.record, state.timestamp, self.seen.has_keys) = (origin.id, origin.timestamp, true);
        state.history.changes = state.history.changes.saturating_add(1);
        state
    }

    /// Takes the values of a new row in the other unique indexes. Returns false if one of them is taken.
    fn claim(&mut self, storage: &Storage, row: &EncodedRow, source: usize) -> Result<bool, Failure> {
        let key = |(nth, index): (usize, &Vec<usize>)| {
            let mut prefix = EntryKind::Claim.prefix(self.index);
            prefix.extend(nth.to_be_bytes());
            self.destination.append_key(row, index, prefix)
        };
        let keys = Vec::from_iter(self.claimed_indexes.iter().enumerate().filter_map(key));
        for key in &keys {
            let Some(owner) = storage.get::<usize>(key)? else { continue };
            if owner != source {
                self.note_untraced_conflicts(Evidence::Untraceable);
            } else if !self.rules.checks.is_empty() {
                self.note_untraced_conflicts(Evidence::Possible);
            }
            return Ok(false);
        }
        keys.iter().try_for_each(|key| storage.insert(key, &source).map(drop))?;
        Ok(true)
    }

    fn note_recent(&mut self, key: &[u8], change: &RowChange) {
        // A damaged version may have made the sink ignore the change, or apply it wrongly.
        let is_plain =
            matches!(change.action, ChangeAction::Upsert | ChangeAction::Update) && change.version.is_none();
        let cells = change.row.cells().enumerate();
        let overwritten = cells.filter(|(_, cell)| !is_plain || *cell != EncodedCell::Omitted);
        let key_cells = self.key_cells(&change.row);
        let Some(recent) = &mut self.recent else { return };
        let (_, columns) = recent.keys.entry(key.to_vec()).or_insert((key_cells, BTreeSet::new()));
        columns.extend(overwritten.map(|(column, _)| column));
    }
}
