//! Writes many rows by key through a temporary staging table. The rows are copied into it, and one statement
//! applies them. The table lasts as long as the session and is emptied at each commit.

use std::hash::{DefaultHasher, Hash, Hasher};

use oncesink_sql::plan::SelectedRows;

use super::WriteStatement;
use super::insert::copy_bytes;
use crate::catalog::{ScalarType, Table};
use crate::quote;

/// Builds a staged write. `merge` returns the statement that reads from the given source, and `nth`
/// distinguishes several writes to the table in one transaction.
///
/// The staging columns have no length or scale, so that the target table applies them, as it does for
/// parameters. Enum labels are staged as text, so that our table does not prevent dropping the type. Values
/// that the server parses are staged as text too.
pub(super) fn statement(
    table: &Table,
    chosen: SelectedRows<'_>,
    nth: usize,
    merge: impl FnOnce(&str) -> String,
) -> WriteStatement {
    let columns = &chosen.group.columns;
    let staged = format!("pg_temp.{}", quote::identifier(&name(table, columns, nth)));
    let (mut described, mut selected, mut cast) = (Vec::new(), Vec::new(), false);
    for (name, column_type) in table.names(columns).map(quote::identifier).zip(table.column_types(columns)) {
        let label = (column_type.kind == ScalarType::Label && column_type.element.is_none())
            .then_some(&column_type.sql);
        if let Some(target) = label.or(column_type.cast.as_ref().map(|cast| &cast.sql)) {
            described.push(format!("{name} pg_catalog.text"));
            selected.push(format!("{name}::{target} AS {name}"));
            cast = true;
        } else {
            described.push(format!("{name} {}", column_type.sql));
            selected.push(name);
        }
    }
    let from = if cast { format!("(SELECT {} FROM {staged})", selected.join(", ")) } else { staged.clone() };
    WriteStatement::Staged {
        create: format!(
            "CREATE TEMPORARY TABLE IF NOT EXISTS {staged} ({}) ON COMMIT DELETE ROWS",
            described.join(", ")
        ),
        copy: format!("COPY {staged} ({}) FROM STDIN (FORMAT binary)", quote::list(table.names(columns))),
        bytes: copy_bytes(chosen),
        merge: merge(&from),
    }
}

/// Returns the name of a staging table. It depends on the columns and on the table's fingerprint, so an
/// altered table gets a new one. It also depends on `nth`, because only COMMIT empties a staging table.
fn name(table: &Table, columns: &[usize], nth: usize) -> String {
    let mut hasher = DefaultHasher::new();
    (&table.fingerprint, columns, nth).hash(&mut hasher);
    format!("oncesink stage {:016x}", hasher.finish())
}
