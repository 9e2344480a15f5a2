//! Runs a custom statement for many rows in two round trips. The first stores the values in a
//! transaction-local setting, and the second loops over them on the server.
//!
//! Invariant: the values of records are only ever parameters or PL/pgSQL variables, never SQL text. Nothing
//! remains in the session, and no privileges are needed beyond those of the statement.

use oncesink_engine::{Batch, SinkError};
use oncesink_sql::plan::{self, AcceptedValueKind, RecordPosition};
use oncesink_sql::statement::{NAME, Statement};
use sqlx::postgres::types::Oid;
use sqlx::{Connection, Either, Executor, Row, Statement as _, TypeInfo};

use crate::catalog::{Table, TypeCatalog};
use crate::statement::BoundStatement;
use crate::store::Tx;
use crate::value;
use crate::write::{failed, query};

/// A PL/pgSQL block that runs a custom statement for each loaded row. It returns the indexes of the rows for
/// which the statement had to match a row and did not.
#[derive(Clone, Debug)]
pub(crate) struct PlpgsqlRowLoop(String);

/// Has the server validate a custom statement and report the types of its parameters.
pub(crate) async fn prepare(tx: &mut Tx, statement: Statement) -> Result<Table, SinkError> {
    let text = statement.text(|index| format!("${}", index + 1));
    let prepared = tx.sql().prepare(&text).await?;
    // Otherwise the driver would return a cached description after a table was altered.
    tx.sql().clear_cached_statements().await?;
    let described = prepared.parameters().and_then(Either::left).unwrap_or_default();
    let oids: Vec<Oid> = described.iter().map(|column_type| column_type.oid().unwrap_or_default()).collect();
    let types = TypeCatalog::read(tx, &oids).await?;
    let mut table = Table { name: NAME.to_owned(), ..Table::default() };
    for ((parameter, described), oid) in statement.parameters.iter().zip(described).zip(oids) {
        let column_type = types.resolve(oid.0, -1);
        table.columns.push(parameter.column(
            &described.name().to_lowercase(),
            column_type.as_ref().map_or(AcceptedValueKind::Unsupported, value::takes),
        ));
        table.types.push(column_type);
    }
    let has_answer = !prepared.columns().is_empty() && statement.verb != "CALL";
    table.statement = Some(PlpgsqlRowLoop::new(&statement, &table, has_answer));
    Ok(table)
}

impl PlpgsqlRowLoop {
    fn new(statement: &Statement, table: &Table, has_answer: bool) -> Self {
        let declare = |(index, column_type): (usize, &crate::catalog::ColumnType)| {
            let name = column_type.cast.as_ref().map_or(&column_type.sql, |cast| &cast.sql);
            format!("oncesink_{index} {name} := oncesink_row[{}]::{name}; ", index + 1)
        };
        let variables: String = table.types.iter().flatten().enumerate().map(declare).collect();
        let text = statement.text(|index| format!("oncesink_{index}"));
        let run = if has_answer { format!("FOR oncesink_answer IN {text}\nLOOP END LOOP") } else { text };
        let is_missing = if statement.needs_row { "NOT FOUND" } else { "false" };
        Self(format!(
            "DO $oncesink$ #variable_conflict use_column
             DECLARE oncesink_row text[]; oncesink_answer record; oncesink_nth int := 0; oncesink_missing int[] := '{{}}';
             BEGIN
                 FOREACH oncesink_row SLICE 1 IN ARRAY current_setting('oncesink.rows')::text[] LOOP
                     DECLARE {variables}BEGIN {run}
                     ; END;
                     IF {is_missing} THEN oncesink_missing := oncesink_missing || oncesink_nth; END IF;
                     oncesink_nth := oncesink_nth + 1;
                 END LOOP;
                 PERFORM set_config('oncesink.missing', oncesink_missing::text, true);
             END $oncesink$;
             SELECT UNNEST(current_setting('oncesink.missing')::int[])"
        ))
    }
}

/// Returns the statement that stores the rows of `from` in the setting that the loop reads.
pub(crate) fn load(columns: usize, from: &str) -> String {
    let names: Vec<String> = (0..columns.max(1)).map(|nth| format!("c{nth}")).collect();
    format!(
        "SELECT set_config('oncesink.rows', array_agg(ARRAY[{}::text])::text, true) IS NULL FROM {from} AS k ({})",
        names.join("::text, "),
        names.join(", ")
    )
}

/// Runs the custom statement for the rows of one [`load`] statement.
pub(crate) async fn run(
    tx: &mut Tx,
    batch: &Batch,
    table: &Table,
    load: &BoundStatement,
    sources: &[Vec<RecordPosition>],
) -> Result<(), SinkError> {
    let failed = |error| failed("the statement in", table, error);
    let Some(PlpgsqlRowLoop(text)) = &table.statement else { return Ok(()) };
    query(load, tx.is_pooled()).execute(tx.sql()).await.map_err(failed)?;
    let missing = tx.sql().fetch_all(text.as_str()).await.map_err(failed)?;
    let missing = missing.iter().map(|row| row.try_get(0)).collect::<Result<Vec<i32>, _>>()?;
    plan::none_unmatched(batch, missing.into_iter().filter_map(|nth| sources.get(nth as usize)).flatten())
}
