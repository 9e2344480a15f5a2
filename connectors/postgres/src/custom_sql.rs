//! Prepares a custom statement, which then runs as a step of a [`Block`](crate::block::Block).

use oncesink_engine::SinkError;
use oncesink_sql::plan::AcceptedValueKind;
use oncesink_sql::statement::{NAME, Statement};
use sqlx::postgres::types::Oid;
use sqlx::{AssertSqlSafe, Connection, Either, Executor, SqlSafeStr, Statement as _, TypeInfo};
use uuid::Uuid;

use crate::catalog::{CustomStatement, Table, TypeCatalog};
use crate::parameter_types::{self, Evidence, ParameterTypes};
use crate::statement::single_row;
use crate::store::Tx;
use crate::value;

/// Has the server validate a custom statement and report the types of its parameters.
pub(crate) async fn prepare(tx: &mut Tx, statement: Statement) -> Result<Table, SinkError> {
    let text = statement.text(placeholder);

    // The signatures are read first, so that a change in between makes the check fail.
    let is_call = statement.verb == "CALL";
    let signatures = if is_call { Some(Evidence::of_call(tx, &text).await?) } else { None };

    // A pooler may answer with the description that it has cached for the same text.
    let unique_text = format!("/* {} */ {text}", Uuid::new_v4());
    let prepared = tx.sql().prepare(AssertSqlSafe(unique_text).into_sql_str()).await?;
    // Otherwise the driver would return a cached description after a table was altered.
    tx.sql().clear_cached_statements().await?;
    let described = prepared.parameters().and_then(Either::left).unwrap_or_default();
    let oids: Vec<Oid> = described.iter().map(|column_type| column_type.oid().unwrap_or_default()).collect();
    let has_result = !prepared.columns().is_empty();

    let types = TypeCatalog::read(tx, &oids).await?;
    let mut table = Table { name: NAME.to_owned(), ..Table::default() };
    for ((parameter, described), oid) in statement.parameters.iter().zip(described).zip(&oids) {
        let column_type = types.resolve(oid.0, -1);
        table.columns.push(parameter.column(
            &described.name().to_lowercase(),
            column_type.as_ref().map_or(AcceptedValueKind::Unsupported, value::takes),
        ));
        table.types.push(column_type);
    }

    if !oids.is_empty() {
        let oids = oids.iter().map(|oid| oid.0).collect();
        let evidence = signatures.unwrap_or(Evidence::Prepared { sql: text, oids });
        let settings = parameter_types::restoring_query(tx).await?;
        table.parameter_types.push(ParameterTypes { first_column: 0, evidence, settings });
    }

    let sql = block_command(&statement, &table, has_result);
    table.statement = Some(CustomStatement { sql, needs_row: statement.needs_row });
    Ok(table)
}

fn placeholder(index: usize) -> String {
    format!("${}", index + 1)
}

/// Returns the PL/pgSQL command that runs a statement and discards its result.
fn block_command(statement: &Statement, table: &Table, has_result: bool) -> String {
    let variable = |index| single_row::value(table, index);
    if !has_result {
        return statement.text(variable);
    }
    if statement.verb != "CALL" {
        let query = statement.text(variable);
        return format!(
            "DECLARE oncesink_answer record; BEGIN FOR oncesink_answer IN {query}\nLOOP END LOOP; END"
        );
    }
    // PL/pgSQL demands a variable for each output parameter of a procedure, except in dynamic SQL.
    let command = format!("EXECUTE '{}'", statement.text(placeholder).replace('\'', "''"));
    let variables = Vec::from_iter((0..statement.parameters.len()).map(variable));
    if variables.is_empty() { command } else { format!("{command} USING {}", variables.join(", ")) }
}
