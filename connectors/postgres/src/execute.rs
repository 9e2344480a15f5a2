//! Sends one statement, and converts its error.
//!
//! Invariant: every COPY that was begun is ended, either by `finish` or by closing the connection. An error
//! while sending means that the connection is broken or out of sync. The failure then marks the session as
//! dead, and the framework drops the connection. Cancelling a future during a COPY has the same effect.

use std::sync::atomic::Ordering;

use oncesink_engine::{Class, SinkError};
use oncesink_sql::internal::sink::{MissingRow, Operation};
use oncesink_sql::plan::Table as _;
use sqlx::encode::IsNull;
use sqlx::error::{BoxDynError, DatabaseError};
use sqlx::postgres::types::Oid;
use sqlx::postgres::{PgArgumentBuffer, PgDatabaseError, PgTypeInfo, Postgres};
use sqlx::{AssertSqlSafe, Encode, Row, Type};

use crate::catalog::Table;
use crate::parsing;
use crate::statement::{BinaryParameter, BoundStatement, StatementReuse, WriteStatement};
use crate::store::Tx;

/// The size of one COPY data message in bytes.
const SEND_BYTES: usize = 256 * 1024;
/// The SQLSTATEs with which COPY rejects bytes that do not match the column's type:
/// invalid_binary_representation, bad_copy_file_format, protocol_violation ("insufficient data left in
/// message") and internal_error (for the version byte of `jsonb`). Our bytes are correct for the type that we
/// read, so these mean that the type has changed.
const BINARY_MISMATCH: [&str; 4] = ["22P03", "22P04", "08P01", "XX000"];

/// The SQLSTATE feature_not_supported.
const NOT_SUPPORTED: &str = "0A000";

/// Sends a statement, and collects the rows that it reports as missing.
pub(crate) async fn run(
    tx: &mut Tx,
    table: &Table,
    operation: Operation,
    statement: &WriteStatement,
    missing: &mut Vec<MissingRow>,
) -> Result<(), SinkError> {
    match statement {
        WriteStatement::Copy { sql, bytes } => copy(tx, table, sql, bytes).await?,
        WriteStatement::Bound(bound) => {
            let done = query(&bound.sql, bound, tx.is_pooled()).execute(tx.sql()).await;
            done.map_err(|error| failed(operation.keywords(), table, error))?;
        }
        WriteStatement::WithLookup(bound) => {
            let done = query(&bound.sql, bound, tx.is_pooled()).execute(tx.sql()).await;
            let done = done.inspect_err(|error| note_rejected_lock(table, error));
            done.map_err(|error| failed(operation.keywords(), table, error))?;
        }
        WriteStatement::Parse { column, query: bound } => {
            let done = query(&bound.sql, bound, tx.is_pooled()).execute(tx.sql()).await;
            done.map_err(|error| parsing::failed(table, *column, error))?;
        }
        WriteStatement::Probe { query: bound, sources, locks_rows } => {
            let locking = format!("{}{}", bound.sql, if *locks_rows { table.row_lock() } else { "" });
            let rows = query(&locking, bound, tx.is_pooled()).fetch_all(tx.sql()).await.map_err(|error| {
                note_rejected_lock(table, &error);
                failed(Operation::Find.keywords(), table, error)
            })?;
            let found = rows.iter().map(|row| row.try_get(0)).collect::<Result<Vec<i32>, _>>()?;
            let absent = sources.iter().filter(|(position, _)| found.binary_search(position).is_err());
            missing.extend(absent.map(|(_, source)| source));
        }
    }
    Ok(())
}

/// Binds the parameters of `bound` to this SQL.
pub(crate) fn query<'q>(
    sql: &'q str,
    bound: &'q BoundStatement,
    is_pooled: bool,
) -> sqlx::query::Query<'q, Postgres, sqlx::postgres::PgArguments> {
    let query =
        sqlx::query(AssertSqlSafe(sql)).persistent(bound.prepared == StatementReuse::Named && !is_pooled);
    bound.parameters.iter().fold(query, |query, parameter| query.bind(parameter))
}

/// Notes if the error of a lookup says that the table rejects row locks, as in TimescaleDB and Citus.
pub(crate) fn note_rejected_lock(table: &Table, error: &sqlx::Error) {
    if error.as_database_error().and_then(DatabaseError::code).as_deref() == Some(NOT_SUPPORTED) {
        table.rejects_row_locks.store(true, Ordering::Relaxed);
    }
}

/// Runs a complete COPY.
async fn copy(tx: &mut Tx, table: &Table, sql: &str, bytes: &[u8]) -> Result<(), SinkError> {
    let failed = |error| failed("COPY", table, error);
    let mut copy = tx.sql().copy_in_raw(sql).await.map_err(failed)?;
    for chunk in bytes.chunks(SEND_BYTES) {
        copy.send(chunk).await.map_err(|error| mid_copy(failed(error)))?;
    }
    copy.finish().await.map_err(|error| mismatch(failed(error)))?;
    Ok(())
}

fn mismatch(error: SinkError) -> SinkError {
    match error {
        SinkError::Failed(mut failure)
            if failure.session_alive
                && failure.sql_state.as_deref().is_some_and(|state| BINARY_MISMATCH.contains(&state)) =>
        {
            failure.class = Class::StaleCatalog;
            failure.data = None;
            SinkError::Failed(failure)
        }
        other => other,
    }
}

/// Marks the session as dead after an error during a COPY, because the COPY was neither finished nor aborted.
fn mid_copy(error: SinkError) -> SinkError {
    match error {
        SinkError::Failed(mut failure) => {
            failure.session_alive = false;
            SinkError::Failed(failure)
        }
        bad => bad,
    }
}

/// The SQLSTATE object_not_in_prerequisite_state. Opening the sink again checks the table and reports the
/// fix.
const NOT_READY: &str = "55000";

/// Converts a database error, and adds the operation.
pub(crate) fn failed(doing: &str, table: &Table, error: sqlx::Error) -> SinkError {
    let answered = error.as_database_error().and_then(|error| error.try_downcast_ref::<PgDatabaseError>());
    let advice = answered.and_then(advice);
    // A parameter has a type that was dropped. The server does not translate this message.
    let lacks_type =
        answered.is_some_and(|error| error.message().starts_with("cache lookup failed for type"));
    match SinkError::from(error) {
        SinkError::Failed(failure) => {
            let doing = format!("{doing} {}", table.display());
            let mut failure = failure.context(&doing).of_tables([table.display()]);
            if lacks_type || failure.sql_state.as_deref() == Some(NOT_READY) {
                failure.class = Class::StaleCatalog;
            }
            failure.message.extend(advice);
            parsing::suggest_new_label(table, &mut failure);
            SinkError::Failed(failure)
        }
        bad => bad,
    }
}

/// Returns the server's hint if the error is about the setup of a table. Such a hint quotes no record.
fn advice(error: &PgDatabaseError) -> Option<String> {
    let of_table = ["55", "0A"].iter().any(|class| error.code().starts_with(class));
    let is_raised = error.routine() == Some("exec_stmt_raise");
    error.hint().filter(|_| of_table && !is_raised).map(|hint| format!(". {hint}"))
}

impl Type<Postgres> for BinaryParameter {
    fn type_info() -> PgTypeInfo {
        PgTypeInfo::with_oid(Oid(0))
    }
}

impl<'q> Encode<'q, Postgres> for BinaryParameter {
    fn encode_by_ref(&self, buffer: &mut PgArgumentBuffer) -> Result<IsNull, BoxDynError> {
        buffer.extend_from_slice(&self.bytes);
        Ok(if self.is_null { IsNull::Yes } else { IsNull::No })
    }

    fn produces(&self) -> Option<PgTypeInfo> {
        Some(PgTypeInfo::with_oid(Oid(self.oid)))
    }
}
