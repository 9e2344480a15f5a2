//! Builds the INSERT for rows that may set different columns.
//!
//! Invariants: a column that a row omits gets its default in a new row, and keeps its value in an existing
//! one. An existing row is changed only if it has the row's key, or matches on an accepted index.
//!
//! REPLACE is not used, because it deletes the existing row. The syntax must work on both MySQL 8 and
//! MariaDB, so it uses `VALUES(column)` and neither row aliases nor RETURNING.

use oncesink_sql::plan::{AcceptedValueKind, Mode};

use super::script::Form;
use super::sql_builder::{SqlBuilder, branch, is_text, name, not_older};
use super::steps::{Row, all_columns};
use crate::catalog::unique;
use crate::quote;
use crate::sink::TableChanges;

/// SQL has no function that raises an error, so an upsert that meets another key's row overflows this number.
/// The server's message quotes it.
pub(super) const OTHER_ROW_MARK: &str = "18446744073709551062";

/// Returns whether a statement can name a column that some of its rows omit.
pub(super) fn may_omit(work: &TableChanges, column: usize) -> bool {
    work.table.omissions.accepts_default(column)
        && (work.mode != Mode::Upsert || work.table.omissions.can_keep(column))
        && work.changes.merge().version != Some(column)
}

/// Returns whether ON DUPLICATE KEY UPDATE can meet a row that it must not treat as the record's own.
pub(super) fn may_meet_other_row(work: &TableChanges) -> bool {
    let accepted = &work.changes.merge().accepted_indexes;
    work.mode != Mode::Insert && !work.key.is_empty() && unique::has_other(&work.table, &work.key, accepted)
}

impl<'p> SqlBuilder<'p> {
    /// Appends an INSERT. The mode decides what happens if a key already exists.
    pub(super) fn insert(&mut self, rows: &[Row<'p>], form: Form) {
        let work = self.work;
        let columns = all_columns(work, rows);
        self.insert_into(&columns, form);
        match rows {
            // Despite IGNORE, MariaDB fails on a check constraint if VALUES has a single row.
            [row] if form.is_trial && !columns.is_empty() => self.select(*row, &columns),
            _ => self.values(rows, &columns),
        }
        if work.mode != Mode::Insert {
            write!(self, " ON DUPLICATE KEY UPDATE {}", assignments(work, rows, &columns, form));
        }
    }

    /// Appends a plain INSERT that runs only if [`SqlBuilder::count`] has found no row.
    pub(super) fn insert_if_absent(&mut self, row: Row<'p>, form: Form) {
        let columns = row.columns(self.work);
        self.insert_into(&columns, form);
        self.select(row, &columns);
        self.push(" WHERE @oncesink_count = 0");
    }

    fn insert_into(&mut self, columns: &[usize], form: Form) {
        let table = &self.work.table;
        write!(
            self,
            "INSERT {}INTO {} ({}) ",
            form.modifier(),
            table.sql(),
            quote::list(table.names(columns))
        );
    }

    fn select(&mut self, row: Row<'p>, columns: &[usize]) {
        self.push("SELECT ");
        self.list(",", columns, |sql, column| sql.value(row, *column));
        self.push(" FROM DUAL");
    }

    /// Appends the list of rows. The server evaluates a row and then writes it, before it turns to the next.
    /// If the rows of an upsert differ in their columns, each one therefore stores its number in a variable,
    /// which tells the assignments what it sets.
    fn values(&mut self, rows: &[Row<'p>], columns: &[usize]) {
        let work = self.work;
        let is_mixed = rows.chunk_by(Row::has_same_columns).nth(1).is_some();
        let numbered = work.key.first().filter(|_| is_mixed && work.mode == Mode::Upsert);
        self.push("VALUES ");
        self.list(",", rows.iter().zip(1..), |sql, (row, number): (_, usize)| {
            let mut cells = row.group.columns.iter().zip(row.group.cells(row.index)).peekable();
            sql.push("(");
            sql.list(",", columns, |sql, column| match cells.next_if(|(next, _)| *next == column) {
                _ if numbered == Some(column) => {
                    write!(sql, "IF(@oncesink_row:={number},");
                    sql.operand(*row, *column);
                    sql.push(",NULL)");
                }
                Some((_, cell)) => sql.cell(*column, cell),
                None if row.sets(work, *column) => sql.value(*row, *column),
                None => sql.push("DEFAULT"),
            });
            sql.push(")");
        });
    }
}

/// Returns the assignments of ON DUPLICATE KEY UPDATE.
fn assignments(work: &TableChanges, rows: &[Row<'_>], columns: &[usize], form: Form) -> String {
    let (table, merge) = (&*work.table, work.changes.merge());
    let assign = |column: usize, new: &str, conditions: Vec<String>| {
        let name = name(table, column);
        if conditions.is_empty() {
            return format!("{name} = {new}");
        }
        let [new, old] = [new, &name].map(|value| branch(table, column, value));
        format!("{name} = IF({}, {new}, {old})", conditions.join(" AND "))
    };
    let guard = may_meet_other_row(work).then(|| own_row_guard(work, form));
    let is_changed = |column: &usize| work.mode == Mode::Upsert && !work.key.contains(column);
    let mut changed: Vec<usize> = columns.iter().copied().filter(is_changed).collect();
    if changed.is_empty() {
        // Setting a column to its own value leaves the row unchanged. Unlike IGNORE, it hides no errors in
        // the new row.
        let stored = || table.columns.iter().position(|column| column.takes != AcceptedValueKind::Generated);
        let any = work.key.first().copied().or_else(stored).unwrap_or_default();
        return assign(any, &format!("{}.{}", table.sql(), name(table, any)), Vec::from_iter(guard));
    }
    let version = merge.version_among(columns);
    changed.sort_by_key(|column| Some(*column) != version.filter(|version| is_text(table, *version)));
    let is_mixed = rows.chunk_by(Row::has_same_columns).nth(1).is_some();
    let all = changed.iter().enumerate().map(|(nth, column)| {
        // In a trial, the guard does not end the statement, so it has to protect every column.
        let mut conditions = Vec::from_iter(guard.clone().filter(|_| nth == 0 || form.is_trial));
        if is_mixed && !rows.iter().all(|row| row.sets(work, *column)) {
            let flags: String =
                rows.iter().map(|row| if row.sets(work, *column) { '1' } else { '0' }).collect();
            conditions.push(format!("MID(_binary'{flags}', @oncesink_row, 1) = '1'"));
        }
        let name = name(table, *column);
        if merge.sums.contains(column) {
            return assign(*column, &format!("COALESCE({name}, 0) + VALUES({name})"), conditions);
        }
        conditions.extend(version.map(|version| version_condition(work, version, *column)));
        assign(*column, &format!("VALUES({name})"), conditions)
    });
    all.collect::<Vec<_>>().join(", ")
}

/// Returns the condition for assigning a column of a row with a version. Columns are assigned in order. Once
/// the version has been assigned it equals the new one, so the result is the same for the later columns.
fn version_condition(work: &TableChanges, version: usize, column: usize) -> String {
    let stored = name(&work.table, version);
    let new = format!("VALUES({stored})");
    // Texts are expensive to compare. The version comes first, and the others check whether it has been set.
    if column != version && is_text(&work.table, version) {
        format!("CAST({stored} AS BINARY) = CAST({new} AS BINARY)")
    } else {
        not_older(&work.table, version, &new)
    }
}

/// Returns a condition that is true for the record's own row and fails for any other. The server evaluates it
/// while the row is locked. IGNORE does not suppress an overflow, so a trial divides by zero instead.
fn own_row_guard(work: &TableChanges, form: Form) -> String {
    let accepted = unique::accepted_columns(&work.table, &work.changes.merge().accepted_indexes);
    let indexes = std::iter::once(work.table.names(&work.key).collect()).chain(accepted);
    let matches = indexes.map(|names: Vec<&str>| {
        let equal = names.into_iter().map(quote::identifier).map(|name| format!("{name} = VALUES({name})"));
        equal.collect::<Vec<_>>().join(" AND ")
    });
    let is_own = matches.collect::<Vec<_>>().join(" OR ");
    if form.is_trial {
        format!("1 / IF({is_own}, 1, 0)")
    } else {
        format!("{OTHER_ROW_MARK} + IF({is_own}, 0, 1000)")
    }
}
