//! Builds the INSERT for rows that may set different columns.
//!
//! Invariants: a column that a row omits gets its default in a new row, and keeps its value in an existing
//! one. An existing row is changed only if it has the row's key, or matches on an accepted index.
//!
//! REPLACE is not used, because it deletes the existing row. The syntax must work on both MySQL 8 and
//! MariaDB, so it uses `VALUES(column)` and neither row aliases nor RETURNING.

use std::collections::HashMap;

use oncesink_sql::internal::collected::merge_in_mysql;
use oncesink_sql::internal::sink::StepRow;
use oncesink_sql::plan::{AcceptedValueKind, Mode};

use super::spelling;
use super::sql_builder::{SqlBuilder, branch, is_text, name, not_older};
use crate::catalog::{Table, UniqueIndex, unique};
use crate::changes::TableChanges;
use crate::quote;

/// SQL has no function that raises an error, so an upsert that meets another key's row overflows a number that
/// begins with these digits. Two more digits say which index has matched, and the server's message quotes them.
const OTHER_ROW_MARK: &str = "184467440737095510";

/// The same for `insert-ignore` without a key, if the server has generated an ID that another row has.
pub(super) const TAKEN_ID_MARK: &str = "18446744073709551599";

/// The values that rows propose for an AUTO_INCREMENT column, which their records omit.
pub(super) struct ProposedIds {
    pub(super) column: usize,
    /// A number or a variable for each key. A row without an entry gets a new ID.
    pub(super) by_key: HashMap<Vec<u8>, String>,
    /// Whether each row that meets an existing one with its ID adds 1 to `@oncesink_conflicts`.
    pub(super) counts_conflicts: bool,
}

/// Returns whether a statement can name a column that some of its rows omit.
pub(super) fn may_omit(table_changes: &TableChanges, column: usize) -> bool {
    table_changes.table.omissions.accepts_default(column)
        && (table_changes.mode != Mode::Upsert || table_changes.table.omissions.can_keep(column))
        && table_changes.changes.merge().version != Some(column)
        && !table_changes.rejects_taken_id(column)
}

/// Returns the indexes through which ON DUPLICATE KEY UPDATE can meet a row that is not the record's own. Those
/// with a prefix or an expression come last.
fn other_indexes(table_changes: &TableChanges) -> Vec<&UniqueIndex> {
    let mut indexes = unique::others(
        &table_changes.table,
        &table_changes.key,
        &table_changes.changes.merge().accepted_indexes,
    );
    indexes.retain(|_| !table_changes.key.is_empty());
    indexes.sort_by_key(|index| !index.is_whole());
    indexes
}

/// If an error comes from [`own_row_guard`], returns the message with which the server reports a duplicate.
pub(super) fn describe_conflict(table_changes: &TableChanges, message: &str) -> Option<String> {
    let nth: usize = message.split_once(OTHER_ROW_MARK)?.1.get(..2)?.parse().ok()?;
    let indexes = other_indexes(table_changes);
    let index = indexes.get(nth)?;
    // The guard cannot tell two indexes with prefixes or expressions apart.
    let is_known = index.is_whole() || nth + 1 == indexes.len();
    Some(if is_known { format!("Duplicate entry '' for key '{}'", index.name) } else { String::new() })
}

impl<'p> SqlBuilder<'p> {
    /// Appends an INSERT. The mode decides what happens if a key already exists.
    pub(super) fn insert(&mut self, rows: &[StepRow<'p>]) {
        self.insert_from(rows, None, |sql, columns| sql.values(rows, columns, None));
    }

    /// Like [`Self::insert`], but also proposes an ID for each row.
    pub(super) fn insert_with_ids(&mut self, rows: &[StepRow<'p>], ids: &ProposedIds) {
        self.insert_from(rows, Some(ids), |sql, columns| sql.values(rows, columns, Some(ids)));
    }

    /// Like [`Self::insert`], but proposes the row only if [`SqlBuilder::count`] has found none.
    pub(super) fn insert_if_absent(&mut self, row: StepRow<'p>, is_mariadb: bool) {
        // MariaDB rejects an INSERT ... SELECT that omits a required column, before a trigger can fill it.
        if is_mariadb {
            self.push("IF @oncesink_count = 0 THEN ");
            self.insert(&[row]);
            return self.push("; END IF");
        }
        self.insert_from(&[row], None, |sql, columns| {
            sql.push("SELECT ");
            sql.list(",", columns, |sql, column| sql.value(row, *column));
            sql.push(" FROM DUAL WHERE @oncesink_count = 0");
        });
    }

    /// Proposes one row with the stored values of the columns that it omits, if it would change an existing row.
    pub(super) fn trial(&mut self, rows: &[StepRow<'p>]) {
        let table_changes = self.table_changes;
        let table = &*table_changes.table;
        let stored = table_changes.all_columns(rows);
        let mut copied = table_changes.omitted_columns(&stored);
        copied.retain(|column| table.columns[*column].insertable);

        let names = quote::list(table.names(&stored).chain(table.names(&copied)));
        write!(self, "INSERT INTO {} ({names}) SELECT ", table.sql());
        self.list(",", &stored, |sql, column| sql.value(rows[0], *column));
        for column in copied {
            write!(self, ",{}", name(table, column));
        }
        write!(self, " FROM {}", table.sql());
        self.filter(rows, table_changes.changes.merge().version_among(&stored));

        let key = name(table, table_changes.key[0]);
        write!(self, " ON DUPLICATE KEY UPDATE {key} = VALUES({key})");
    }

    fn insert_from(
        &mut self,
        rows: &[StepRow<'p>],
        ids: Option<&ProposedIds>,
        source: impl FnOnce(&mut Self, &[usize]),
    ) {
        let table_changes = self.table_changes;
        let columns = table_changes.all_columns(rows);
        let named = Vec::from_iter(columns.iter().copied().chain(ids.map(|ids| ids.column)));
        write!(
            self,
            "INSERT INTO {} ({}) ",
            table_changes.table.sql(),
            quote::list(table_changes.table.names(&named))
        );
        source(self, &columns);

        if table_changes.mode != Mode::Insert {
            let mut guards = Vec::from_iter(own_row_guard(table_changes));
            guards.extend(taken_id_guard(table_changes, &columns));
            guards.extend(spelling::upsert_guard(table_changes));
            if let Some(ids) = ids.filter(|ids| ids.counts_conflicts) {
                let id = name(&table_changes.table, ids.column);
                guards.push(format!(
                    "(@oncesink_conflicts := @oncesink_conflicts + ({id} = VALUES({id}))) >= 0"
                ));
            }
            write!(self, " ON DUPLICATE KEY UPDATE {}", assignments(table_changes, rows, &columns, guards));
        }
    }

    /// Appends the list of rows. The server evaluates a row and then writes it, before it turns to the next.
    /// If the rows [need numbers](needs_row_numbers), each one therefore stores its own in a variable, which
    /// tells the assignments what it sets.
    fn values(&mut self, rows: &[StepRow<'p>], columns: &[usize], ids: Option<&ProposedIds>) {
        let table_changes = self.table_changes;
        let numbered = table_changes.key.first().filter(|_| needs_row_numbers(table_changes, rows));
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
                None if row.sets(table_changes, *column) => sql.value(*row, *column),
                None => sql.push("DEFAULT"),
            });
            if let Some(ids) = ids {
                write!(sql, ",{}", ids.by_key.get(&row.key(table_changes)).map_or("NULL", String::as_str));
            }
            sql.push(")");
        });
    }
}

/// Returns whether an upsert must number its rows to know which columns each one sets. That costs MySQL
/// several times as much, and is not needed if a row proposes NULL for exactly the columns that it omits.
fn needs_row_numbers(table_changes: &TableChanges, rows: &[StepRow<'_>]) -> bool {
    if table_changes.mode != Mode::Upsert {
        return false;
    }

    let table = &*table_changes.table;
    let optional = table_changes.optional_columns(rows);
    let is_null_if_omitted = |column: &usize| {
        table.omissions.defaults_to_null(*column)
            && table_changes.changes.merge().expression(*column).is_none()
            && !table.behaviour.triggers_may_change_proposal(&table.columns[*column])
    };
    let has_explicit_null = |row: &StepRow<'_>| {
        let mut cells = row.group.columns.iter().zip(row.group.cells(row.index));
        cells.any(|(column, cell)| cell.is_none() && optional.contains(column))
    };

    !optional.is_empty() && (!optional.iter().all(is_null_if_omitted) || rows.iter().any(has_explicit_null))
}

/// Returns the assignments of ON DUPLICATE KEY UPDATE. The first one also evaluates the `guards`.
fn assignments(
    table_changes: &TableChanges,
    rows: &[StepRow<'_>],
    columns: &[usize],
    mut guards: Vec<String>,
) -> String {
    let (table, merge) = (&*table_changes.table, table_changes.changes.merge());
    let assign = |column: usize, new: &str, conditions: Vec<String>| {
        let name = name(table, column);
        if conditions.is_empty() {
            return format!("{name} = {new}");
        }
        let [new, old] = [new, &name].map(|value| branch(table, column, value));
        format!("{name} = IF({}, {new}, {old})", conditions.join(" AND "))
    };

    let is_changed =
        |column: &usize| table_changes.mode == Mode::Upsert && !table_changes.key.contains(column);
    let mut changed: Vec<usize> = columns.iter().copied().filter(is_changed).collect();
    if changed.is_empty() {
        // Setting a column to its own value leaves the row unchanged. Unlike IGNORE, it hides no errors in
        // the new row.
        let any = table_changes.key.first().copied().unwrap_or_else(|| column_to_reassign(table));
        return assign(any, &format!("{}.{}", table.sql(), name(table, any)), guards);
    }

    let version = merge.version_among(columns);
    changed.sort_by_key(|column| Some(*column) != version.filter(|version| is_text(table, *version)));
    let optional = table_changes.optional_columns(rows);
    let has_row_numbers = needs_row_numbers(table_changes, rows);
    let all = changed.iter().map(|column| {
        let mut conditions = std::mem::take(&mut guards);
        if optional.contains(column) && !has_row_numbers {
            conditions.push(format!("VALUES({}) IS NOT NULL", name(table, *column)));
        } else if optional.contains(column) {
            let flags: String =
                rows.iter().map(|row| if row.sets(table_changes, *column) { '1' } else { '0' }).collect();
            conditions.push(format!("MID(_binary'{flags}', @oncesink_row, 1) = '1'"));
        }
        let name = name(table, *column);
        if merge.sums.contains(column) {
            return assign(*column, &format!("COALESCE({name}, 0) + VALUES({name})"), conditions);
        }
        conditions.extend(version.map(|version| version_condition(table_changes, version, *column)));
        if merge.fields == Some(*column) {
            return assign(*column, &merge_in_mysql(&name, &format!("VALUES({name})")), conditions);
        }
        assign(*column, &format!("VALUES({name})"), conditions)
    });
    all.collect::<Vec<_>>().join(", ")
}

/// Returns a column that can be set to its own value. MySQL rejects that for an AUTO_INCREMENT column if the
/// same statement has generated the value.
fn column_to_reassign(table: &Table) -> usize {
    let mut stored =
        (0..table.columns.len()).filter(|nth| table.columns[*nth].takes != AcceptedValueKind::Generated);
    let is_safe =
        |nth: &usize| table.auto_increment != Some(*nth) && table.readable && table.columns[*nth].updatable;
    stored.clone().find(is_safe).or_else(|| stored.next()).unwrap_or_default()
}

/// Returns the condition for assigning a column of a row with a version. Columns are assigned in order. Once
/// the version has been assigned it equals the new one, so the result is the same for the later columns.
fn version_condition(table_changes: &TableChanges, version: usize, column: usize) -> String {
    let stored = name(&table_changes.table, version);
    let new = format!("VALUES({stored})");
    // Texts are expensive to compare. The version comes first, and the others check whether it has been set.
    if column != version && is_text(&table_changes.table, version) {
        format!("CAST({stored} AS BINARY) = CAST({new} AS BINARY)")
    } else {
        not_older(&table_changes.table, version, &new)
    }
}

/// Returns a condition that is true for the record's own row and fails for any other. The server evaluates it
/// while the row is locked. Returns `None` if the statement cannot meet another row.
fn own_row_guard(table_changes: &TableChanges) -> Option<String> {
    let others = other_indexes(table_changes);
    let last = others.len().checked_sub(1)?;
    let matches = |names: Vec<&str>| {
        let equal = names.into_iter().map(quote::identifier).map(|name| format!("{name} = VALUES({name})"));
        equal.collect::<Vec<_>>().join(" AND ")
    };
    let accepted =
        unique::accepted_columns(&table_changes.table, &table_changes.changes.merge().accepted_indexes);
    let own_indexes =
        std::iter::once(table_changes.table.names(&table_changes.key).collect()).chain(accepted);
    let is_own = own_indexes.map(matches).collect::<Vec<_>>().join(" OR ");
    // The sum must depend on the row, or the server could compute it in advance.
    let overflow = |nth: usize| format!("{OTHER_ROW_MARK}{nth:02} + IF({is_own}, 0, 1000)");
    let compared = others[..last].iter().take_while(|index| index.is_whole());
    let mut guard = format!("CASE WHEN {is_own} THEN 1");
    for (nth, index) in compared.clone().enumerate() {
        let names = index.columns.iter().flatten().map(String::as_str).collect();
        guard += &format!(" WHEN {} THEN {}", matches(names), overflow(nth));
    }
    Some(format!("{guard} ELSE {} END", overflow(compared.count())))
}

/// Returns a condition that fails if a row with these columns has met another one through a generated ID.
/// That happens when AUTO_INCREMENT has reached the limit of its type, or when a sequence of MariaDB is
/// behind.
fn taken_id_guard(table_changes: &TableChanges, columns: &[usize]) -> Option<String> {
    let table = &*table_changes.table;
    let mut matches = Vec::new();

    for index in table.unique.iter().filter(|index| index.is_whole() && table.readable) {
        let names = index.columns.iter().flatten().map(String::as_str);
        if table_changes.is_index_of_ids(names.clone(), columns) {
            let equal = names.map(quote::identifier).map(|name| format!("{name} = VALUES({name})"));
            matches.push(Vec::from_iter(equal).join(" AND "));
        }
    }
    (!matches.is_empty()).then(|| format!("{TAKEN_ID_MARK} + IF({}, 1000, 0)", matches.join(" OR ")))
}
