//! Makes a change fail if it meets a row whose key is equal only through its collation, as `ab` and `AB` can
//! be. The source of a copy may have both rows.
//!
//! An upsert compares the spellings itself. Any other change follows a query that does, in the same round
//! trip.

use oncesink_engine::Failure;
use oncesink_engine::internal::Decision;
use oncesink_sql::internal::sink::StepRow;
use oncesink_sql::plan::Table as _;

use super::locking_join;
use super::script::Script;
use super::sql_builder::{SqlBuilder, name};
use crate::catalog::{ColumnType, Table, unique};
use crate::error_numbers::ER_DUP_ENTRY;
use crate::sink::{Step, TableChanges};
use crate::store::classify;

/// SQL has no function that raises an error, so the comparison overflows this number, which the server's
/// message then quotes.
pub(super) const MARK: &str = "18446744073709551598";

/// Returns the key columns whose spelling must match, each with its position in the key.
fn compared_columns(table_changes: &TableChanges) -> impl Iterator<Item = (usize, usize)> {
    let is_compared = |(_, column): &(usize, usize)| {
        table_changes.changes.keeps_spellings_apart() && table_changes.table.merges_spellings(*column)
    };
    table_changes.key.iter().copied().enumerate().filter(is_compared)
}

/// Returns the condition that a column has other bytes than the text `new`, apart from the padding of a CHAR.
fn differs(table: &Table, column: usize, new: &str) -> String {
    let is_padded = matches!(table.kind(column), Some(ColumnType::Text(text)) if text.fixed);
    let [stored, new] = [&name(table, column), new].map(|text| {
        let text = format!("CONVERT({text} USING utf8mb4)");
        if is_padded { format!("CAST(RTRIM({text}) AS BINARY)") } else { format!("CAST({text} AS BINARY)") }
    });
    format!("{stored} <> {new}")
}

/// Returns a condition for ON DUPLICATE KEY UPDATE, which is true unless it fails.
pub(super) fn upsert_guard(table_changes: &TableChanges) -> Option<String> {
    let table = &*table_changes.table;
    let proposed = |column| format!("VALUES({})", name(table, column));

    let columns =
        compared_columns(table_changes).map(|(_, column)| differs(table, column, &proposed(column)));
    let differences = Some(Vec::from_iter(columns).join(" OR ")).filter(|all| !all.is_empty())?;

    // The row may have matched through another index that the user has accepted.
    let equal =
        table_changes.key.iter().map(|column| format!("{} = {}", name(table, *column), proposed(*column)));
    Some(format!("{MARK} + IF(({differences}) AND {}, 1000, 0)", Vec::from_iter(equal).join(" AND ")))
}

impl<'p> Script<'p> {
    /// Adds the queries that lock the rows of a step, and fail if one of them has another spelling.
    pub(super) fn compare_spellings(&mut self, step: &'p Step<'p>) -> Result<(), Failure> {
        let table_changes = step.table_changes;
        if compared_columns(table_changes).next().is_none() {
            return Ok(());
        }

        let can_join = unique::is_searchable(&table_changes.table, &table_changes.key);
        let keys_max = if can_join { locking_join::keys_max(table_changes) } else { 1 };
        let is_mariadb = self.is_mariadb;
        self.add_unchecked(step, &step.rows, keys_max, &|sql, rows| sql.compare_spellings(rows, is_mariadb))
    }
}

impl<'p> SqlBuilder<'p> {
    fn compare_spellings(&mut self, rows: &[StepRow<'p>], is_mariadb: bool) {
        let table_changes = self.table_changes;

        self.select_locked(rows, is_mariadb, |is_joined| {
            let differences = compared_columns(table_changes).map(|(nth, column)| {
                let new = match is_joined {
                    true => format!("UNHEX({})", locking_join::field(nth)),
                    false => format!("X'{}'", hex::encode(rows[0].cell(column).unwrap_or_default())),
                };
                differs(&table_changes.table, column, &new)
            });
            format!("MAX({MARK} + IF({}, 1000, 0))", Vec::from_iter(differences).join(" OR "))
        });
    }
}

/// Returns the failure for an error that quotes [`MARK`].
pub(super) fn failure(table_changes: &TableChanges) -> Failure {
    let table = &*table_changes.table;
    let columns =
        Vec::from_iter(compared_columns(table_changes).map(|(_, column)| &*table.columns[column].name));
    let collation = if table.is_mariadb { "utf8mb4_nopad_bin" } else { "utf8mb4_0900_bin" };

    let mut failure = classify::classify_error(ER_DUP_ENTRY, "23000", "");
    failure.message = format!(
        "the table has a row whose key differs only in case, accents or trailing spaces, and the source may \
         have both rows. Give the key column {} the collation {collation}, which rebuilds the table. If the \
         source is MySQL and its events are flattened, set add.fields=source.connector there instead",
        columns.join(", ")
    );
    Decision::KeySpelling.blame_failure(&mut failure);
    if let Some(data) = &mut failure.data {
        data.column = columns.first().map(|name| (*name).to_owned());
    }
    failure
}
