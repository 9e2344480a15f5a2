//! Makes a change fail if it meets a row whose key is equal only through its collation, as `ab` and `AB` can
//! be. The mapping chooses the columns in which these may be two keys.
//!
//! An upsert compares the spellings itself. Any other change follows a query that does, in the same round
//! trip.

use oncesink_engine::Failure;
use oncesink_engine::internal::Decision;
use oncesink_sql::internal::sink::{Operation, StepRow};
use oncesink_sql::internal::toml_key;

use super::script::Script;
use super::sql_builder::{SqlBuilder, name};
use super::{by_key, locking_join};
use crate::catalog::{Table, unique};
use crate::changes::{Step, TableChanges};
use crate::error_numbers::ER_DUP_ENTRY;
use crate::quote;
use crate::store::classify;
use crate::types::ColumnType;

/// SQL has no function that raises an error, so the comparison overflows this number, which the server's
/// message then quotes.
pub(super) const MARK: &str = "18446744073709551598";

/// Matches a UUID in lower case, with or without its hyphens and braces.
const UUID: &str = "'^[{]{0,1}[0-9a-f]{8}(-{0,1}[0-9a-f]{4}){4}[0-9a-f]{8}[}]{0,1}$'";

/// The maximum number of keys in a query that has a comparison for each.
const LISTED_KEYS_MAX: usize = 64;

/// Returns the condition that a column has other bytes than the text `new`. The padding of a CHAR and the
/// case of a UUID do not count.
fn differs(table: &Table, column: usize, new: &str) -> String {
    let is_padded = matches!(table.kind(column), Some(ColumnType::Text(text)) if text.fixed);
    let [stored, new] = [&name(table, column), new].map(|text| {
        let text = format!("CONVERT({text} USING utf8mb4)");
        if is_padded { format!("RTRIM({text})") } else { text }
    });

    let is_same_uuid = format!(
        "LOWER({stored}) REGEXP {UUID} AND CAST(LOWER({stored}) AS BINARY) = CAST(LOWER({new}) AS BINARY)"
    );
    format!("(CAST({stored} AS BINARY) <> CAST({new} AS BINARY) AND NOT ({is_same_uuid}))")
}

/// Returns the condition that one of the compared key columns differs. `new` receives the position of a
/// column in the key and its index in the table, and returns its text.
fn key_differs(table_changes: &TableChanges, new: impl Fn(usize, usize) -> String) -> String {
    let key = table_changes.key.iter().copied().enumerate();
    let compared = key.filter(|(_, column)| table_changes.changes.spelled_columns().contains(column));
    let differences = compared.map(|(nth, column)| differs(&table_changes.table, column, &new(nth, column)));
    Vec::from_iter(differences).join(" OR ")
}

/// Returns a condition for ON DUPLICATE KEY UPDATE, which is true unless it fails.
pub(super) fn upsert_guard(table_changes: &TableChanges) -> Option<String> {
    let table = &*table_changes.table;
    let indexes: Vec<Vec<&str>> = match &table_changes.key[..] {
        _ if table_changes.changes.spelled_columns().is_empty() => return None,
        // `insert-ignore` without a key finds a row through any index.
        [] => {
            let whole = table.unique.iter().filter(|index| index.is_whole());
            whole.map(|index| index.columns.iter().flatten().map(String::as_str).collect()).collect()
        }
        key => vec![table.names(key).collect()],
    };

    let mut conditions = Vec::new();
    for &column in table_changes.changes.spelled_columns() {
        let differs = differs(table, column, &format!("VALUES({})", name(table, column)));

        // The row may have matched through another index.
        for index in indexes.iter().filter(|index| index.contains(&&*table.columns[column].name)) {
            let names = index.iter().map(|name| quote::identifier(name));
            let equal = Vec::from_iter(names.map(|name| format!("{name} = VALUES({name})")));
            conditions.push(format!("{differs} AND {}", equal.join(" AND ")));
        }
    }
    (!conditions.is_empty()).then(|| format!("{MARK} + IF({}, 1000, 0)", conditions.join(" OR ")))
}

impl<'p> Script<'p> {
    /// Adds the queries that lock the rows of a step, and fail if one of them has another spelling.
    pub(super) fn compare_spellings(&mut self, step: &'p Step<'p>) -> Result<(), Failure> {
        let table_changes = step.table_changes;
        if !table_changes.key.iter().any(|column| table_changes.changes.spelled_columns().contains(column)) {
            return Ok(());
        }

        if unique::is_searchable(&table_changes.table, &table_changes.key) {
            let (keys_max, is_mariadb) = (locking_join::keys_max(table_changes), self.is_mariadb);
            return self.add_unchecked(step, &step.rows, keys_max, &|sql, rows| {
                sql.compare_joined_spellings(rows, is_mariadb)
            });
        }

        // The key of `mode = "replace"` has no unique index.
        let keys_max = self.keys_max(table_changes, Operation::Delete).min(LISTED_KEYS_MAX);
        self.add_unchecked(step, &step.rows, keys_max, &SqlBuilder::compare_listed_spellings)
    }
}

impl<'p> SqlBuilder<'p> {
    fn compare_joined_spellings(&mut self, rows: &[StepRow<'p>], is_mariadb: bool) {
        let table_changes = self.table_changes;

        self.select_locked(rows, is_mariadb, |is_joined| {
            let differs = key_differs(table_changes, |nth, column| match is_joined {
                true => format!("UNHEX({})", locking_join::field(nth)),
                false => literal(rows[0], column),
            });
            format!("MAX({MARK} + IF({differs}, 1000, 0))")
        });
    }

    fn compare_listed_spellings(&mut self, rows: &[StepRow<'p>]) {
        let table_changes = self.table_changes;

        write!(self, "SELECT MAX({MARK} + IF(");
        self.case(rows.iter().copied(), |sql, row| {
            sql.push(&key_differs(table_changes, |_, column| literal(row, column)))
        });
        write!(self, " END, 1000, 0)) FROM {}", by_key::table_for(table_changes, rows));
        self.filter(rows, None);
        self.push(" FOR UPDATE");
    }
}

fn literal(row: StepRow<'_>, column: usize) -> String {
    format!("X'{}'", hex::encode(row.cell(column).unwrap_or_default()))
}

/// Returns the failure for an error that quotes [`MARK`].
pub(super) fn failure(table_changes: &TableChanges) -> Failure {
    let table = &*table_changes.table;
    let columns = Vec::from_iter(table.names(table_changes.changes.spelled_columns()));
    let entries = Vec::from_iter(columns.iter().map(|name| format!("columns.{}", toml_key(name))));

    let mut failure = classify::classify_error(ER_DUP_ENTRY, "23000", "");
    failure.message = format!(
        "the table has a row whose key differs only in case, accents or trailing spaces. If these are two \
         keys, give the key column {} the collation {}, which rebuilds the table. If they are one key, as \
         e-mail addresses are, set round = true in {}",
        columns.join(", "),
        unique::exact_collation(table),
        entries.join(", ")
    );
    Decision::KeySpelling.blame_failure(&mut failure);
    if let Some(data) = &mut failure.data {
        data.column = columns.first().map(|name| (*name).to_owned());
    }
    failure
}
