//! Builds the statements that find, update and delete rows by their keys.
//!
//! Invariant: the rows of one statement have distinct keys.
//!
//! An update uses `SET column = CASE key WHEN ... END` for up to 64 rows, or one statement per row if the
//! mapping has SQL expressions. A delete uses `WHERE key IN (...)`. If the server would scan the whole table
//! for a list of keys, each key gets its own statement.

use oncesink_sql::internal::collected::merge_in_mysql;
use oncesink_sql::internal::sink::{Operation, StepRow};

use super::sql_builder::{SqlBuilder, branch, is_text, name, not_older};
use crate::catalog::unique;
use crate::changes::TableChanges;
use crate::quote;

/// Returns the maximum number of keys in one statement.
pub(super) fn keys_max(table_changes: &TableChanges, operation: Operation) -> usize {
    let merge = table_changes.changes.merge();
    match operation {
        _ if !table_changes.spared_columns().is_empty() => 64,
        Operation::Lock if table_changes.key.len() == 1 => 500,
        Operation::Delete if merge.version.is_none() && table_changes.key.len() == 1 => 500,
        // CASE would convert the results of an expression to a common type.
        Operation::Update if merge.has_expressions() => 1,
        // The server goes through the whole list for each row.
        _ => 64,
    }
}

/// Returns the quoted index that a list of keys must use, if the server could consider another one. It would
/// examine an index on a part of the key for each key, and in each partition.
fn forced_index(table_changes: &TableChanges, rows: &[StepRow<'_>]) -> Option<String> {
    if table_changes.key.len() == 1
        || rows.len() == 1
        || !unique::is_searchable(&table_changes.table, &table_changes.key)
    {
        return None;
    }
    Some(quote::identifier(&unique::of_key(&table_changes.table, &table_changes.key)?.name))
}

/// Returns the table as a SELECT or an UPDATE for these keys names it.
pub(super) fn table_for(table_changes: &TableChanges, rows: &[StepRow<'_>]) -> String {
    match forced_index(table_changes, rows) {
        Some(index) => format!("{} FORCE INDEX ({index})", table_changes.table.sql()),
        None => table_changes.table.sql(),
    }
}

impl<'p> SqlBuilder<'p> {
    /// Appends a query that locks the rows, and returns the position of each one that exists.
    pub(super) fn find(&mut self, rows: &[StepRow<'p>]) {
        let table = table_for(self.table_changes, rows);
        self.push("SELECT ");
        self.position(rows);
        write!(self, " FROM {table}");
        self.filter(rows, None);
        self.push(" FOR UPDATE");
    }

    /// Appends a query for the position of each change that has rows, but not its own. The search for the
    /// others may lack an index, so it runs only if some own row is missing.
    pub(super) fn find_other_rows(&mut self, rows: &[StepRow<'p>]) {
        let table = self.table_changes.table.sql();
        let is_own_row = |sql: &mut Self| {
            sql.list(" OR ", rows, |sql, row| {
                sql.has_key(*row);
                sql.push(" AND ");
                sql.has_values(*row, sql.table_changes.spared_columns());
            });
        };

        self.push("SELECT ");
        self.position(rows);
        write!(self, " AS oncesink_position FROM {table} WHERE (SELECT COUNT(*) FROM {table} WHERE ");
        is_own_row(self);
        write!(self, ") < {} AND (", rows.len());
        self.list(" OR ", rows, |sql, row| sql.has_key(*row));
        self.push(") GROUP BY oncesink_position HAVING NOT MAX(");
        is_own_row(self);
        self.push(")");
    }

    /// Appends a statement that locks one row, and stores a column in a variable. Without a row, it stores
    /// NULL.
    pub(super) fn read_into(&mut self, variable: &str, column: usize, row: &[StepRow<'p>]) {
        let table = &*self.table_changes.table;
        write!(self, "SET {variable} = (SELECT {} FROM {}", name(table, column), table.sql());
        self.filter(row, None);
        self.push(" FOR UPDATE)");
    }

    /// Appends a statement that locks rows, and stores in `@oncesink_count` how many of them exist.
    pub(super) fn count(&mut self, rows: &[StepRow<'p>]) {
        let table = table_for(self.table_changes, rows);
        write!(self, "SET @oncesink_count = (SELECT COUNT(*) FROM {table}");
        self.filter(rows, None);
        self.push(" FOR UPDATE)");
    }

    /// Appends a DELETE. A key without a row is not an error.
    pub(super) fn delete(&mut self, rows: &[StepRow<'p>]) {
        let table_changes = self.table_changes;
        self.push("DELETE ");

        // A DELETE accepts an index only in a comment, which a name must not end.
        let names = forced_index(table_changes, rows)
            .map(|index| format!("{} {index}", quote::identifier(&table_changes.table.name)));
        if let Some(names) = names.filter(|names| !names.contains("*/")) {
            write!(self, "/*+ INDEX({names}) */ ");
        }

        write!(self, "FROM {}", table_changes.table.sql());
        self.filter(rows, table_changes.changes.merge().version);
    }

    /// Appends an UPDATE. Each row must set some column besides its key.
    pub(super) fn update(&mut self, rows: &[StepRow<'p>]) {
        let table_changes = self.table_changes;
        let (table, merge) = (&*table_changes.table, table_changes.changes.merge());
        let mut changed = table_changes.all_columns(rows);
        changed.retain(|column| !table_changes.key.contains(column));
        write!(self, "UPDATE {} SET ", table_for(table_changes, rows));
        self.list(", ", changed.iter().copied(), |sql, column| {
            let (name, is_sum) = (name(table, column), merge.sums.contains(&column));
            let new_value = |sql: &mut Self, row| {
                if is_sum {
                    write!(sql, "COALESCE({name}, 0) + ");
                }
                let start = sql.command.text.len();
                sql.operand(row, column);
                if merge.fields == Some(column) {
                    let new = sql.command.text.split_off(start);
                    sql.push(&merge_in_mysql(&name, &new));
                }
            };

            write!(sql, "{name} = ");
            match rows {
                [row] if is_sum || merge.fields == Some(column) => new_value(sql, *row),
                [row] => sql.value(*row, column),
                _ => {
                    sql.case(rows.iter().copied().filter(|row| row.sets(table_changes, column)), new_value);
                    write!(sql, " ELSE {} END", branch(table, column, &name));
                }
            }
        });

        self.filter(rows, merge.version_among(&changed));
    }

    /// Appends a WHERE clause that selects the rows with these keys, unless they are spared or have a newer
    /// version.
    pub(super) fn filter(&mut self, rows: &[StepRow<'p>], version: Option<usize>) {
        let TableChanges { table, key, .. } = self.table_changes;
        let text_version = version.filter(|version| is_text(table, *version));
        let spared = self.table_changes.spared_columns();

        self.push(" WHERE (");
        match (&key[..], version.filter(|_| text_version.is_none())) {
            ([column], None) if spared.is_empty() => {
                write!(self, "{} IN (", name(table, *column));
                self.list(",", rows, |sql, row| sql.operand(*row, *column));
                self.push(")");
            }
            (_, version) => self.list(" OR ", rows, |sql, row| {
                sql.has_key(*row);
                if !spared.is_empty() {
                    sql.push(" AND (");
                    sql.has_values(*row, spared);
                    sql.push(") IS NOT TRUE");
                }
                if let Some(version) = version {
                    let mut new = Self::new(sql.table_changes, false);
                    new.operand(*row, version);
                    write!(sql, " AND {}", not_older(table, version, &new.command.text));
                }
            }),
        }
        self.push(")");

        // The condition on a text version is too long to repeat for each row.
        if let Some(version) = text_version {
            write!(
                self,
                " AND (SELECT {} FROM (",
                not_older(table, version, "oncesink_new.oncesink_version")
            );
            self.list(" UNION ALL ", rows.iter().enumerate(), |sql, (nth, row)| {
                write!(sql, "SELECT {nth} AS oncesink_position, ");
                sql.operand(*row, version);
                sql.push(" AS oncesink_version");
            });
            self.push(") AS oncesink_new WHERE oncesink_new.oncesink_position = ");
            self.position(rows);
            self.push(")");
        }
    }

    /// Makes an UPDATE or DELETE change these rows in the order in which they are listed.
    pub(super) fn order_by(&mut self, rows: &[StepRow<'p>]) {
        if rows.len() > 1 {
            self.push(" ORDER BY ");
            self.position(rows);
        }
    }

    /// Appends an expression for the position of a stored row's key among these rows.
    fn position(&mut self, rows: &[StepRow<'p>]) {
        if rows.len() == 1 {
            return self.push("0");
        }
        let mut nth = 0;
        self.case(rows.iter().copied(), |sql, _| {
            write!(sql, "{nth}");
            nth += 1;
        });
        self.push(" END");
    }

    /// Appends a CASE, without its END, that has one branch for the key of each row.
    pub(super) fn case(
        &mut self,
        rows: impl Iterator<Item = StepRow<'p>>,
        mut result: impl FnMut(&mut Self, StepRow<'p>),
    ) {
        let TableChanges { table, key, .. } = self.table_changes;
        self.push("CASE");
        if let [column] = key[..] {
            write!(self, " {}", name(table, column));
        }
        for row in rows {
            self.push(" WHEN ");
            match key[..] {
                [column] => self.operand(row, column),
                _ => self.has_key(row),
            }
            self.push(" THEN ");
            result(self, row);
        }
    }

    fn has_key(&mut self, row: StepRow<'p>) {
        self.has_values(row, &self.table_changes.key);
    }

    fn has_values(&mut self, row: StepRow<'p>, columns: &[usize]) {
        let table = &*self.table_changes.table;
        self.list(" AND ", columns, |sql, column| {
            write!(sql, "{} = ", name(table, *column));
            sql.operand(row, *column);
        });
    }
}
