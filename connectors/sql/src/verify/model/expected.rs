//! Turns the states of a table into its expected rows, each with notes on what is not determined.

use std::collections::BTreeSet;

use oncesink_engine::Failure;
use oncesink_mapping::internal::{EncodedCell, EncodedRow};
use oncesink_mapping::value::{ColumnReadOptions, ValueInterpretation};
use serde::{Deserialize, Serialize};

use super::TableModel;
use super::apply::AppendedRow;
use super::cascades::may_have_been_deleted;
use super::key_state::{KeyState, RecordId};
use super::storage::{EntryKind, EntryRange, Storage};
use crate::plan::Cell;
use crate::plan::capability::Class;
use crate::verify::doubts::{Cause, Causes, Doubts, Scope};
use crate::verify::sources::Sources;

/// How long after partitions were added a producer may still use the old ones. Clients refresh their metadata
/// every five minutes by default, and the clocks may differ.
const REPARTITIONING_MS: i64 = 10 * 60 * 1000;

/// What is not determined about an expected row.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct RowDoubts {
    /// The doubts about whether the row exists, and in `mode = "replace"`, about further rows with its key.
    pub(crate) existence: Doubts,
    /// The doubts about single columns, sorted by column.
    pub(crate) cells: Vec<(usize, Doubts)>,
    /// The doubts that apply to the whole row if the stored row has a higher version.
    pub(crate) newer_row: Doubts,
    /// Whether the known records do not create the row, and only determine some values in case it exists.
    pub(crate) is_optional: bool,
    /// Whether the sink would insert the row after a takeover, even if it exists already.
    pub(crate) is_uncommitted_insert: bool,
    pub(crate) repair: RepairLimits,
}

/// What a repair must not do to a row, even if the row is reported as a difference.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct RepairLimits {
    /// The compared columns for which no record has a value.
    pub(crate) omitted: Vec<usize>,
    /// The compared columns whose expected values are inferred, such as defaults, constants and totals. No
    /// record contradicts another value in them.
    pub(crate) inferred: Vec<usize>,
    /// Whether the row may have had values that the replay cannot produce.
    pub(crate) has_hidden_values: bool,
    /// Whether a later bad or unread record writes the row, and whether one deletes it.
    pub(crate) has_pending_write: bool,
    pub(crate) has_pending_delete: bool,
}

impl RowDoubts {
    pub(crate) fn of_cell(&self, column: usize) -> Doubts {
        let found = self.cells.binary_search_by_key(&column, |(column, _)| *column);
        found.map_or(Doubts::NONE, |nth| self.cells[nth].1)
    }

    /// Returns the doubts about the existence and about all values.
    pub(crate) fn all(&self) -> Doubts {
        self.cells.iter().fold(self.existence, |all, (_, doubts)| all | *doubts).without(Cause::NotOurs)
    }
}

/// What a scratch table stores beside the values of an expected row.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct RowNotes {
    pub(crate) record: RecordId,
    /// The entry says that its key has no row.
    pub(crate) is_absent: bool,
    /// A record has deleted all other rows with the key.
    pub(crate) deletes_others: bool,
    /// The entry is the first or only one for its key.
    pub(crate) begins_key: bool,
    /// A single record has written the row.
    pub(crate) is_from_one_record: bool,
    pub(crate) doubts: RowDoubts,
}

pub(crate) struct ExpectedRow {
    pub(crate) row: EncodedRow,
    pub(crate) notes: RowNotes,
}

/// Reads the expected rows of one table.
pub(crate) struct ExpectedRows<'e> {
    tables: &'e [TableModel],
    causes: &'e [Causes],
    model: &'e TableModel,
    sources: &'e Sources,
    storage: &'e Storage,
    keys: EntryRange,
    appended: EntryRange,
    compared: Vec<usize>,
    unwritten: Vec<usize>,
    /// Each partition that lacks some of the table's records, with the causes.
    incomplete: Vec<(usize, Doubts)>,
    /// A key whose last record is older than this may also have had records in other partitions.
    unsettled_until: i64,
    /// Whether the comparison needs to know which keys certainly have no row.
    lists_absent_keys: bool,
    plans_repair: bool,
}

impl<'e> ExpectedRows<'e> {
    pub(crate) fn new(
        tables: &'e [TableModel],
        causes: &'e [Causes],
        index: usize,
        sources: &'e Sources,
        storage: &'e mut Storage,
        plans_repair: bool,
    ) -> Result<Self, Failure> {
        let model = &tables[index];
        let partitions = sources.of_topics(&model.destination.topics);
        let grown_at = partitions.iter().filter_map(|partition| partition.history.added_at).max();
        let settled_at = grown_at.map(|time| time + REPARTITIONING_MS);
        let moves_keys = model.destination.topics.len() > 1
            || model.seen.has_unrelated_keys
            || model.seen.key_moved_at > settled_at;
        let incomplete =
            partitions.iter().map(|one| (one.index, one.gaps.doubts_after(model.seen.truncated_at)));

        Ok(Self {
            tables,
            causes,
            model,
            sources,
            keys: storage.scan(EntryKind::Key, index)?,
            appended: storage.scan(EntryKind::Appended, index)?,
            storage,
            compared: (0..model.table().columns().len())
                .filter(|column| model.is_compared(*column))
                .collect(),
            unwritten: model.unwritten_columns(),
            incomplete: incomplete.filter(|(_, doubts)| !doubts.is_empty()).collect(),
            unsettled_until: if moves_keys { i64::MAX } else { settled_at.unwrap_or(i64::MIN) },
            plans_repair,
            lists_absent_keys: plans_repair
                || model.has_inexact_key()
                || causes[index].0.contains_key(&Cause::SkippedOffsets)
                || !causes[index].select(|reach| reach.scope > Scope::MarkedRows).is_empty(),
        })
    }

    /// Returns the next rows, or `None` after the last.
    pub(crate) fn next(&mut self) -> Result<Option<Vec<ExpectedRow>>, Failure> {
        let (states, mut rows) = (self.storage.next::<KeyState>(&mut self.keys)?, Vec::new());
        if !states.is_empty() {
            states.into_iter().try_for_each(|state| self.add_key(state, &mut rows))?;
            return Ok(Some(rows));
        }
        let lists = self.storage.next::<Vec<AppendedRow>>(&mut self.appended)?;
        for appended in lists.into_iter().flatten() {
            let AppendedRow { row, record, mut doubts, has_unknown_fields, is_uncommitted_insert } = appended;
            doubts |= self.cascades(&row, BTreeSet::new(), None)?;
            let mut doubts = RowDoubts {
                existence: doubts,
                cells: self.cell_doubts(&row, |_| doubts),
                is_optional: doubts.has(Cause::Uncommitted),
                is_uncommitted_insert,
                ..RowDoubts::default()
            };
            doubts.repair.has_hidden_values = has_unknown_fields;
            self.note_inferred_values(&row, |_| true, &mut doubts.repair);
            let notes = RowNotes { record, doubts, is_from_one_record: true, ..RowNotes::default() };
            rows.push(ExpectedRow { row, notes });
        }
        Ok(Some(rows).filter(|rows| !rows.is_empty()))
    }

    fn cascades(
        &self,
        row: &EncodedRow,
        mut parents: BTreeSet<Vec<u8>>,
        written_by: Option<RecordId>,
    ) -> Result<Doubts, Failure> {
        self.model.add_parents(row, &mut parents);
        let may_cascade = !parents.is_empty()
            && may_have_been_deleted(self.tables, self.causes, self.storage, parents, written_by)?;
        Ok(Doubts::when(may_cascade, Cause::Cascade))
    }

    /// Returns the doubts about records that are gone, and may have been written after the last known one.
    fn later_gaps(&self, state: &KeyState) -> Doubts {
        let mut doubts =
            self.sources.partitions[state.record.source].gaps.doubts_after(Some(state.record.offset));
        if self.model.destination.follows_kafka_key {
            doubts = doubts.without(Cause::Compaction);
        }
        let is_everywhere = state.history.has_several_sources;
        if is_everywhere || state.timestamp < self.unsettled_until {
            let others =
                self.incomplete.iter().filter(|(source, _)| is_everywhere || *source != state.record.source);
            others.for_each(|(_, gaps)| doubts |= *gaps);
        }
        doubts
    }

    fn add_key(&self, mut state: KeyState, rows: &mut Vec<ExpectedRow>) -> Result<(), Failure> {
        let model = self.model;
        state.settle();
        self.forget_after_gaps(&mut state);

        let is_optional = state.reveal_mark();
        let is_absent = !state.exists && state.members.is_empty();
        if !is_absent {
            let parents = std::mem::take(&mut state.parents);
            let written_by = model.destination.replaces.then_some(state.record);
            state.forget(
                self.cascades(&state.row, parents, written_by)?
                    | Doubts::when(model.has_unknown_parents(&state), Cause::Cascade),
            );
            self.insert_totals(&mut state);
        }
        self.forget_if_check_may_fail(&mut state);

        let has_hidden_values = state.has_unknown_fields
            || self.unwritten.iter().any(|column| !state.cells[*column].doubts.is_empty());
        let may_move = state.history.has_several_sources || state.timestamp < self.unsettled_until;
        let limits = model.apply_unwritten(self.storage, &mut state, may_move)?;
        let mut notes = RowNotes {
            record: state.record,
            is_absent,
            deletes_others: state.history.was_deleted && !state.exists,
            begins_key: model.is_keyed(),
            is_from_one_record: state.history.changes == 1 && state.unknown_past.is_empty(),
            doubts: RowDoubts {
                existence: state.existence,
                cells: Vec::new(),
                is_optional: is_optional || !state.history.has_committed,
                is_uncommitted_insert: state.history.is_uncommitted_insert,
                repair: RepairLimits { has_hidden_values: has_hidden_values && !is_absent, ..limits },
                newer_row: Doubts::when(!model.destination.versions.is_empty(), state.newer_row),
            },
        };

        if is_absent {
            if model.is_keyed() && (self.lists_absent_keys || notes.doubts != RowDoubts::default()) {
                rows.push(ExpectedRow { row: state.row, notes });
            }
            return Ok(());
        }

        let is_creator_known = state.unknown_past.is_empty() && !state.history.has_several_sources;
        for row in state.members.into_iter().chain(state.exists.then_some(state.row)) {
            notes.doubts.cells =
                self.cell_doubts(&row, |column| match model.column_rules.fixed.contains(&column) {
                    // A key keeps the spelling with which its row was created.
                    true => Doubts::when(!is_creator_known, Cause::NotOurs),
                    false => state.cells[column].doubts,
                });
            self.note_inferred_values(
                &row,
                |column| state.cells[column].set_at.is_some(),
                &mut notes.doubts.repair,
            );
            rows.push(ExpectedRow { row, notes: notes.clone() });
            notes.begins_key = false;
        }
        Ok(())
    }

    /// Marks the state of a key as uncertain if later records may be missing from the log.
    fn forget_after_gaps(&self, state: &mut KeyState) {
        // A record that only creates rows cannot have removed one.
        let still_exists = self.model.destination.only_creates && state.exists;
        let existence = state.existence;
        let gaps = self.later_gaps(state);
        state.forget(gaps);
        if still_exists {
            state.existence = existence;
        }
    }

    /// Marks the state of a key as uncertain if a check constraint may have rejected the last record, because
    /// of a value that is not known.
    fn forget_if_check_may_fail(&self, state: &mut KeyState) {
        let model = self.model;
        let is_unknown =
            |column: &usize| !model.key.contains(column) && !state.cells[*column].doubts.is_empty();
        if !model.rules.checks.is_empty()
            && !model.destination.only_creates
            && self.compared.iter().any(is_unknown)
        {
            state.forget(Cause::SkippedRecords.into());
        }
    }

    fn cell_doubts(&self, row: &EncodedRow, of_column: impl Fn(usize) -> Doubts) -> Vec<(usize, Doubts)> {
        let mut all = Vec::new();
        for (column, cell) in row.cells().enumerate() {
            let mut doubts = of_column(column);
            if cell == EncodedCell::Omitted && self.model.rules.generated_defaults.contains(&column) {
                doubts |= Cause::NotOurs;
            } else if cell == EncodedCell::Omitted && self.model.destination.is_copy {
                doubts |= Cause::OmittedField;
            }
            if !doubts.is_empty() && self.model.is_compared(column) {
                all.push((column, doubts));
            }
        }
        all
    }

    /// Lists the columns whose values no record of a row contains. `is_set` returns whether the last record
    /// with a value for a column has overwritten the column.
    fn note_inferred_values(
        &self,
        row: &EncodedRow,
        is_set: impl Fn(usize) -> bool,
        limits: &mut RepairLimits,
    ) {
        if !self.plans_repair {
            return;
        }
        let destination = &self.model.destination;
        limits.omitted.clear();
        limits.inferred.clear();
        for (column, cell) in row.cells().enumerate().filter(|(column, _)| self.model.is_compared(*column)) {
            let is_omitted = cell == EncodedCell::Omitted;
            let is_from_mapping = destination.constants.contains(&column)
                || (cell == EncodedCell::Null && destination.optional.contains(&column));
            if is_omitted {
                limits.omitted.push(column);
            }
            if is_omitted || is_from_mapping || !is_set(column) {
                limits.inferred.push(column);
            }
        }
    }

    /// Replaces the last amounts in a row with its running totals and merged objects.
    fn insert_totals(&self, state: &mut KeyState) {
        if !state.totals.iter().any(|(.., replaces_value)| *replaces_value) {
            return;
        }

        let (table, mut row) = (self.model.table(), EncodedRow::with_capacity(state.row.bytes()));
        for (column, cell) in state.row.cells().enumerate() {
            let Some((_, total, true)) = state.totals.iter().find(|(of, ..)| *of == column) else {
                row.push(cell);
                continue;
            };

            let rounded = match table.class(column) {
                Some(Class::Float) if table.detail(column).is_single => {
                    total.parse::<f32>().ok().map(|n| n.to_string())
                }
                Some(Class::Float) => total.parse::<f64>().ok().map(|number| number.to_string()),
                _ => None,
            };
            let (total, mut encoded) = (Cell::Json(rounded.as_ref().unwrap_or(total)), Vec::new());
            // Only a merged object can be in a text column.
            let reading = (table.class(column) == Some(Class::Text)).then_some(ValueInterpretation::JsonText);
            let form = ColumnReadOptions { reading, zone: None };

            // A part of a total need not fit the column, for example if the column is unsigned.
            let fits = table.encode(column, total, &form, &mut encoded).is_ok();
            state.cells[column].doubts |= Doubts::when(!fits, Cause::UnknownTotal);
            row.push(if fits { EncodedCell::Value(&encoded) } else { EncodedCell::Null });
        }
        state.row = row;
    }
}
