//! Adds the statements for rows that may exist already.
//!
//! The server's upsert first inserts a row under a new AUTO_INCREMENT number, and only then notices a
//! conflict on a natural key. That uses the number up, and locks a gap in the index of the key, so that writers
//! of different keys deadlock. An existing row therefore proposes its stored ID. If it shares a statement with
//! a new row, the server reserves a number for each row. That is allowed only for a 64-bit ID.
//!
//! Invariant: whenever a statement is right only if the [forecast](super::forecast) is, a reply confirms
//! that.

use std::collections::hash_map::Entry;
use std::collections::{HashMap, HashSet};
use std::mem::discriminant;

use oncesink_engine::Failure;
use oncesink_sql::internal::sink::{Operation, StepRow};
use oncesink_sql::plan::{AcceptedValueKind, Mode};

use super::forecast::Expected;
use super::insert::{self, ProposedIds};
use super::locking_join;
use super::replies::Check;
use super::script::{INSERT_ROWS, Script, in_order};
use super::sql_builder::SqlBuilder;
use crate::catalog::unique;
use crate::changes::{Step, TableChanges};

/// With more runs of new and of existing rows than this, gaps in a 64-bit ID are cheaper than the statements.
const RUNS_MAX: usize = 3;

/// Returns the AUTO_INCREMENT column if a row omits it, and may propose its stored value. A trigger that
/// reads the column expects 0 there.
pub(super) fn id_to_spare(table_changes: &TableChanges, row: &StepRow<'_>) -> Option<usize> {
    let triggers = table_changes.table.behaviour.insert_triggers.as_ref();
    table_changes
        .table
        .copyable_id
        .filter(|id| !row.sets(table_changes, *id) && !triggers.is_some_and(|triggers| triggers.reads(*id)))
}

/// Returns whether some rows of an `Insert` should propose their stored IDs.
pub(super) fn spares_ids(step: &Step<'_>) -> bool {
    let table_changes = step.table_changes;
    if !table_changes.may_conflict_on_key() {
        return false;
    }
    let Some(id) = step.rows.iter().find_map(|row| id_to_spare(table_changes, row)) else { return false };

    // The stored ID would take precedence over a match with another row that the user has accepted.
    let name = table_changes.table.columns[id].name.as_str();
    let accepted =
        unique::accepted_columns(&table_changes.table, &table_changes.changes.merge().accepted_indexes);
    accepted.iter().all(|columns| columns.contains(&name))
        && unique::is_searchable(&table_changes.table, &table_changes.key)
}

/// Returns whether the table can observe only the order in which the new rows of a step get their IDs.
fn may_update_first(step: &Step<'_>) -> bool {
    let TableChanges { table, key, .. } = step.table_changes;
    let behaviour = &table.behaviour;
    let written = step.table_changes.all_columns(&step.rows);
    let may_change = |column: &usize| {
        !key.contains(column)
            && (written.contains(column) || table.columns[*column].takes == AcceptedValueKind::Generated)
    };

    // Two spellings of one key could get different forecasts, and would then change places.
    let is_compared_exactly = |column: &usize| {
        let kind = table.kind(*column).filter(|kind| kind.has_inexact_equality());
        kind.is_none_or(|kind| {
            step.rows.iter().filter_map(|row| row.cell(*column)).all(|cell| kind.is_certain(cell))
        })
    };

    let has_unknown_code =
        behaviour.has_hidden_triggers || behaviour.triggers.iter().any(|trigger| !trigger.is_timestamp);
    (!has_unknown_code || step.table_changes.has_harmless_triggers())
        && key.iter().all(is_compared_exactly)
        && !behaviour.related_columns.iter().any(may_change)
}

impl<'p> Script<'p> {
    /// Adds the server's own insert or upsert.
    pub(super) fn plain_insert(&mut self, step: &'p Step<'p>, rows: &[StepRow<'p>]) -> Result<(), Failure> {
        let runs =
            step.table_changes.compatible_runs(rows, |column| insert::may_omit(step.table_changes, column));
        runs.into_iter().try_for_each(|run| self.add_unchecked(step, run, INSERT_ROWS, &SqlBuilder::insert))
    }

    /// Has the effect of [`Self::plain_insert`], but an existing row uses up no ID.
    pub(super) fn add_insert(&mut self, step: &'p Step<'p>) -> Result<(), Failure> {
        let table_changes = step.table_changes;
        if !spares_ids(step) {
            return self.plain_insert(step, &step.rows);
        }

        // The rows of an unordered step are sorted by key, which prevents deadlocks.
        let mut rows = step.rows.clone();
        if step.is_ordered && may_update_first(step) {
            rows.sort_by_cached_key(|row| match self.forecast.of(row) {
                Expected::RowWithId(_) => 0,
                Expected::NoRow | Expected::Unknown => 1,
                Expected::Row => 2,
            });
        }

        for run in table_changes.compatible_runs(&rows, |column| insert::may_omit(table_changes, column)) {
            match id_to_spare(table_changes, &run[0]) {
                Some(id) => self.insert_without_ids(step, run, id)?,
                None => self.plain_insert(step, run)?,
            }
        }
        Ok(())
    }

    /// Writes rows whose records omit the column `id`.
    fn insert_without_ids(
        &mut self,
        step: &'p Step<'p>,
        rows: &[StepRow<'p>],
        id: usize,
    ) -> Result<(), Failure> {
        let runs = self.split_by_forecast(rows);
        let may_mix = runs.len() > RUNS_MAX
            && !step.table_changes.table.ids_can_run_out()
            && runs.iter().all(|(expected, _)| *expected != Expected::Unknown);
        if may_mix {
            return self
                .split_after_creation(step, rows)
                .into_iter()
                .try_for_each(|rows| self.propose_ids(step, rows, id));
        }

        runs.into_iter().try_for_each(|(expected, rows)| {
            let most = if expected == Expected::Unknown { 1 } else { INSERT_ROWS };
            rows.chunks(most).try_for_each(|rows| self.propose_ids(step, rows, id))
        })
    }

    /// Splits rows into statements. A row that repeats a new key begins another one, because it needs the ID.
    fn split_after_creation<'r>(&self, step: &Step<'_>, rows: &'r [StepRow<'p>]) -> Vec<&'r [StepRow<'p>]> {
        let mut created = HashSet::new();
        let continues = |one: &StepRow<'p>, next: &StepRow<'p>| {
            if self.forecast.of(one) == Expected::NoRow {
                created.insert(one.key(step.table_changes));
            }
            let needs_new_id =
                self.forecast.of(next) == Expected::Row && created.contains(&next.key(step.table_changes));
            if needs_new_id {
                created.clear();
            }
            !needs_new_id
        };
        rows.chunk_by(continues).flat_map(|rows| rows.chunks(INSERT_ROWS)).collect()
    }

    /// Adds an upsert in which each existing row proposes its ID. The server locks the rows whose ID the
    /// forecast lacks, and reads it into a variable.
    fn propose_ids(
        &mut self,
        step: &'p Step<'p>,
        rows: &[StepRow<'p>],
        column: usize,
    ) -> Result<(), Failure> {
        let counts_conflicts = rows.iter().any(|row| matches!(self.forecast.of(row), Expected::RowWithId(_)));
        let mut ids = ProposedIds { column, by_key: HashMap::new(), counts_conflicts };

        for row in rows {
            let expected = self.forecast.of(row);
            if expected == Expected::NoRow {
                continue;
            }
            self.expected_conflicts += usize::from(counts_conflicts);

            let nth = ids.by_key.len();
            let Entry::Vacant(entry) = ids.by_key.entry(row.key(step.table_changes)) else { continue };
            if let Expected::RowWithId(id) = expected {
                entry.insert(id.to_string());
            } else {
                let variable = entry.insert(format!("@oncesink_id_{nth}"));
                self.add_unchecked(step, &[*row], 1, &|sql, row| sql.read_into(variable, column, row))?;
            }
        }

        if ids.by_key.is_empty() {
            return self.plain_insert(step, rows);
        }
        self.add_unchecked(step, rows, INSERT_ROWS, &|sql, rows| sql.insert_with_ids(rows, &ids))
    }

    /// Updates the rows that exist, or leaves them alone, and inserts the others.
    pub(super) fn add_update_or_insert(&mut self, step: &'p Step<'p>) -> Result<(), Failure> {
        // A missing row cannot be locked. Writers may share the keys of an unordered step or of totals, and
        // would often create each other's rows. With a timestamp trigger, even complete records can need a
        // lookup, and writing each new row singly would be much slower than the server's upsert.
        let prefers_one_insert = step.is_ordered || step.table_changes.table.behaviour.has_row_triggers();
        let expects_other_writers =
            !prefers_one_insert || !step.table_changes.changes.merge().sums.is_empty();

        for (expected, rows) in self.split_by_forecast(&step.rows) {
            match expected {
                Expected::RowWithId(_) | Expected::Row => self.update_existing(step, rows)?,
                Expected::NoRow if !expects_other_writers => {
                    self.confirm(step, rows, false)?;
                    self.plain_insert(step, rows)?;
                }
                Expected::NoRow | Expected::Unknown => {
                    rows.iter().try_for_each(|row| self.update_or_insert_one(step, *row))?
                }
            }
        }
        Ok(())
    }

    fn update_existing(&mut self, step: &'p Step<'p>, rows: &[StepRow<'p>]) -> Result<(), Failure> {
        let table_changes = step.table_changes;
        let mut changing = rows.to_vec();
        changing.retain(|row| table_changes.mode == Mode::Upsert && row.has_changes(table_changes));

        let matches_all = changing.len() == rows.len() && table_changes.changes.merge().version.is_none();
        if !matches_all {
            self.confirm(step, rows, true)?;
        }

        let most = self.keys_max(table_changes, Operation::Update);
        for run in
            table_changes.compatible_runs(&changing, |column| table_changes.table.omissions.can_keep(column))
        {
            for (rows, command) in self.build(step, run, most, &in_order(step, SqlBuilder::update))? {
                let check = if matches_all { Check::ForecastMatches(rows.len()) } else { Check::Nothing };
                self.add(step, command, check);
            }
        }
        Ok(())
    }

    /// Confirms that all of the rows exist, or that none does.
    fn confirm(&mut self, step: &'p Step<'p>, rows: &[StepRow<'p>], exist: bool) -> Result<(), Failure> {
        let is_mariadb = self.is_mariadb;
        let most = locking_join::keys_max(step.table_changes);
        for (rows, command) in
            self.build(step, rows, most, &|sql, rows| sql.lock_in_order(rows, is_mariadb))?
        {
            self.add(step, command, Check::ForecastRows(if exist { rows.len() } else { 0 }));
        }
        Ok(())
    }

    /// Exactly one of the UPDATE and the INSERT takes effect, even if the row appears between them.
    fn update_or_insert_one(&mut self, step: &'p Step<'p>, row: StepRow<'p>) -> Result<(), Failure> {
        self.add_unchecked(step, &[row], 1, &SqlBuilder::count)?;
        if step.table_changes.mode == Mode::Upsert && row.has_changes(step.table_changes) {
            self.add_unchecked(step, &[row], 1, &|sql, row| {
                sql.update(row);
                sql.push(" AND @oncesink_count > 0");
            })?;
        }

        let is_mariadb = self.is_mariadb;
        self.add_unchecked(step, &[row], 1, &|sql, row| sql.insert_if_absent(row[0], is_mariadb))
    }

    /// Splits rows into runs with the same kind of forecast. Each comes with the forecast for its first row.
    fn split_by_forecast<'r>(&self, rows: &'r [StepRow<'p>]) -> Vec<(Expected, &'r [StepRow<'p>])> {
        let kind = |row: &StepRow<'p>| discriminant(&self.forecast.of(row));
        rows.chunk_by(|one, next| kind(one) == kind(next))
            .map(|run| (self.forecast.of(&run[0]), run))
            .collect()
    }
}
