//! Finds out whether a batch failed because the server cannot parse one of its values.
//!
//! The SQLSTATE does not tell. PostGIS reports a malformed geometry as an internal error, and ltree reports a
//! malformed path as a syntax error. So the values are sent again in a statement that only parses them.
//!
//! Invariant: a failure becomes a data error only if that statement fails too. The server's message quotes
//! the value, so it is dropped.

use oncesink_engine::{Batch, Class, DataError, Failure, Reason, SinkError};
use oncesink_sql::plan::{Table as _, TopicMappings};
use sqlx::Executor;
use sqlx::postgres::PgDatabaseError;

use crate::catalog::Table;
use crate::statement;
use crate::store::Tx;
use crate::write::query;

/// Sets the savepoint that [`explain`] returns to.
pub(crate) async fn prepare(tx: &mut Tx) -> Result<(), SinkError> {
    tx.sql().execute("SAVEPOINT oncesink_parsing").await?;
    Ok(())
}

/// Returns a data error if a value of the batch cannot be parsed. Otherwise returns `error`.
pub(crate) async fn explain(
    tx: &mut Tx,
    batch: &Batch,
    mappings: &TopicMappings<Table>,
    error: SinkError,
) -> SinkError {
    let SinkError::Failed(failure) = &error else { return error };
    if !failure.session_alive || !failure.sql_state.as_deref().is_some_and(may_come_from_parsing) {
        return error;
    }
    match find(tx, batch, mappings).await {
        Ok(Some(rejection)) => rejection.into(),
        Ok(None) => error,
        Err(other) => other,
    }
}

/// Whether the input function of a type may report this state.
fn may_come_from_parsing(state: &str) -> bool {
    state == "XX000"
        || (state != "42501" && ["22", "3F", "42", "54"].iter().any(|class| state.starts_with(class)))
}

async fn find(
    tx: &mut Tx,
    batch: &Batch,
    mappings: &TopicMappings<Table>,
) -> Result<Option<Failure>, SinkError> {
    tx.sql().execute("ROLLBACK TO SAVEPOINT oncesink_parsing").await?;
    for (index, changes) in &mappings.encode(batch)?.targets {
        let table = &*mappings.targets()[*index].table;
        for (chosen, column) in statement::parsed_columns(table, changes) {
            for parse in statement::parse_only(table, chosen, column) {
                let Err(error) = query(&parse, tx.is_pooled()).execute(tx.sql()).await else { continue };
                let answer = error.as_database_error().and_then(|e| e.try_downcast_ref::<PgDatabaseError>());
                return match answer {
                    // An error with a position is about the statement, for example about a dropped type.
                    Some(answer) if answer.position().is_none() && may_come_from_parsing(answer.code()) => {
                        Ok(Some(rejection(table, column, answer.code())))
                    }
                    _ => Err(error.into()),
                };
            }
        }
    }
    Ok(None)
}

fn rejection(table: &Table, column: usize, state: &str) -> Failure {
    let (column, name) = (&table.columns[column], table.display());
    let place = match table.statement {
        Some(_) => format!("parameter :{} of the statement in {name}", column.name),
        None => format!("column {name}.{}", column.name),
    };
    let message = format!(
        "the server cannot read the value for {place} as {} (its message may quote the value, so it is only \
         in the server's log)",
        column.type_name
    );
    let mut failure = Failure::new(Class::BadRecord, message);
    failure.sql_state = Some(state.to_owned());
    failure.session_alive = true;
    let data = DataError { reason: Reason::ServerData, table: Some(name), column: Some(column.name.clone()) };
    failure.data = Some(Box::new(data));
    failure
}
