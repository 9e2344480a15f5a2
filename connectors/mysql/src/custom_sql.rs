//! Runs a custom statement for many rows in few round trips. One statement binds the values to session
//! variables, and one script executes the statement for each row.
//!
//! Invariant: the values of records are only ever parameters, never SQL text.

use std::fmt::Write;

use futures_util::TryStreamExt;
use oncesink_engine::{Batch, SinkError};
use oncesink_sql::plan::capability::Class;
use oncesink_sql::plan::{self, SelectedRows};
use oncesink_sql::statement::{NAME, Statement};
use sqlx::Executor;

use crate::catalog::{ColumnType, Table};
use crate::store::{Tx, ignored};
use crate::value::{EncodedParameter, WireType, any};

/// Returns the maximum number of rows for one round trip.
pub(crate) fn rows_max(statement: &Statement) -> usize {
    // The errors that IGNORE hides appear as warnings, which the server keeps only for the last statement.
    if ignored::may_hide(&text(statement)) { 1 } else { 500 }
}

fn text(statement: &Statement) -> String {
    statement.text(|_| "?".to_owned())
}

/// Has the server validate a custom statement.
pub(crate) async fn prepare(tx: &mut Tx, statement: Statement) -> Result<Table, SinkError> {
    tx.sql().describe(&text(&statement)).await?;
    let mut table = Table { name: NAME.to_owned(), ..Table::default() };
    for parameter in &statement.parameters {
        let kind = match parameter.class {
            Class::Date => ColumnType::Date,
            Class::Instant => ColumnType::Datetime(6),
            Class::Bytes => ColumnType::Bytes(u64::MAX),
            _ => ColumnType::Any,
        };
        table.columns.push(parameter.column("(a parameter)", kind.takes()));
        table.wires.push(WireType::for_column(&kind));
        table.kinds.push(Some(kind));
    }
    Ok(Table { statement: Some(statement), ..table })
}

/// Runs a custom statement for each of these rows, which must fit into one packet.
pub(crate) async fn run(
    tx: &mut Tx,
    batch: &Batch,
    table: &Table,
    statement: &Statement,
    chosen: SelectedRows<'_>,
) -> Result<(), SinkError> {
    let failed =
        |error| SinkError::from(oncesink_engine::Failure::from(error).context("the statement in sql"));
    let text = text(statement);
    let mut set = "SET @oncesink = CAST(? AS CHAR)".to_owned();
    let mut values = vec![EncodedParameter { wire: WireType::Text, cell: Some(text.as_bytes()) }];
    // Include the word IGNORE, because the check for hidden errors looks for it in the SQL text.
    let mut execute = format!(
        "PREPARE oncesink {}FROM @oncesink",
        if ignored::may_hide(&text) { "/* IGNORE */ " } else { "" }
    );
    for row in 0..chosen.len() {
        for (column, cell) in chosen.cells(row).enumerate() {
            let (sort, bytes) = typed(table, column, cell);
            let _ = write!(set, ", @oncesink_{row}_{column} = CAST(? AS {sort})");
            values.push(EncodedParameter { wire: table.wires[column], cell: cell.and(Some(bytes)) });
        }
        execute.push_str("; EXECUTE oncesink");
        for (nth, column) in statement.occurrences().enumerate() {
            let _ = write!(execute, "{} @oncesink_{row}_{column}", if nth == 0 { " USING" } else { "," });
        }
    }
    let set = values
        .into_iter()
        .fold(sqlx::query(&set).persistent(chosen.len() == 1), |set, value| set.bind(value));
    set.execute(tx.sql()).await.map_err(failed)?;
    let answers: Vec<_> = tx.sql().execute_many(execute.as_str()).try_collect().await.map_err(failed)?;
    // The first result is that of PREPARE. Each UPDATE then has one, with the number of rows that it matched.
    let unmatched = answers
        .iter()
        .skip(1)
        .zip(chosen.sources)
        .filter(|(answer, _)| statement.needs_row && answer.rows_affected() == 0);
    plan::none_unmatched(batch, unmatched.flat_map(|(_, sources)| sources))
}

/// Returns the type to which a parameter is cast, and the bytes that are bound for it.
pub(crate) fn typed<'c>(table: &Table, column: usize, cell: Option<&'c [u8]>) -> (String, &'c [u8]) {
    match table.kind(column) {
        Some(ColumnType::Any) => any::typed(cell.unwrap_or_default()),
        Some(ColumnType::Bytes(_)) => ("BINARY".to_owned(), cell.unwrap_or_default()),
        _ => ("CHAR".to_owned(), cell.unwrap_or_default()),
    }
}
