//! Sends a batch's statements, and then checks that the tables have not been altered.
//!
//! Invariant: every COPY that was begun is ended, either by `finish` or by closing the connection. An error
//! while sending means that the connection is broken or out of sync. The failure then marks the session as
//! dead, and the framework drops the connection. Cancelling a future during a COPY has the same effect.

use std::collections::HashMap;
use std::sync::atomic::Ordering;

use oncesink_engine::{Class, Failure, SinkError};
use oncesink_sql::plan::{RecordPosition, Table as _};
use sqlx::encode::IsNull;
use sqlx::error::{BoxDynError, DatabaseError};
use sqlx::postgres::types::Oid;
use sqlx::postgres::{PgArgumentBuffer, PgDatabaseError, PgTypeInfo, Postgres};
use sqlx::{Encode, Executor, Row, Type};

use crate::block::Block;
use crate::catalog::{self, FINGERPRINTS, Table, TableFingerprint};
use crate::encode::{EncodedBatch, Operation};
use crate::findings::Findings;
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

/// Locks the tables of a batch, and checks that its rows were encoded for their current definitions.
pub(crate) async fn lock_unaltered(tx: &mut Tx, plan: &EncodedBatch) -> Result<(), SinkError> {
    for table in plan.distinct.iter().filter(|table| table.may_lock) {
        plain(tx, table, &format!("LOCK TABLE {} IN ROW EXCLUSIVE MODE", table.sql())).await?;
    }
    check_unaltered(plan, &catalog::fingerprints(tx, &oids(plan)).await?)
}

/// Sends a batch's statements. The transaction must not be committed if there are findings.
///
/// # Errors
/// Returns the classified database error, or `StaleCatalog` if a table was altered after the batch was
/// encoded.
pub(crate) async fn send(tx: &mut Tx, plan: &EncodedBatch) -> Result<Findings, SinkError> {
    let (mut now, mut findings) = (None, Findings::default());
    for (nth, operation) in plan.operations.iter().enumerate() {
        match operation {
            Operation::Block(block) => block.run(tx, &mut findings).await?,
            Operation::Statement(table, WriteStatement::Staged { create, copy, bytes, merge }) => {
                plain(tx, table, create).await?;
                self::copy(tx, table, copy, bytes).await?;
                if nth + 1 == plan.operations.len() {
                    now = Some(merge_and_fingerprint(tx, table, merge, plan).await?);
                } else {
                    plain(tx, table, merge).await?;
                }
            }
            Operation::Statement(table, WriteStatement::Copy { sql, bytes }) => {
                copy(tx, table, sql, bytes).await?
            }
            Operation::Statement(table, WriteStatement::Bound(bound)) => {
                let done = query(bound, tx.is_pooled()).execute(tx.sql()).await;
                done.map_err(|error| failed(leading_keywords(&bound.sql), table, error))?;
            }
            Operation::Statement(table, WriteStatement::Probe { ask, sources }) => {
                probe(tx, table, ask, sources, &mut findings).await?;
            }
        }
    }
    let now = match now {
        Some(now) => now,
        None if plan.distinct.is_empty() => return Ok(findings),
        None => catalog::fingerprints(tx, &oids(plan)).await?,
    };
    check_unaltered(plan, &now)?;
    check_omissions(tx, plan).await?;
    Ok(findings)
}

fn oids(plan: &EncodedBatch) -> Vec<Oid> {
    plan.distinct.iter().map(|table| table.oid).collect()
}

/// Runs a statement without parameters.
async fn plain(tx: &mut Tx, table: &Table, sql: &str) -> Result<(), SinkError> {
    tx.sql().execute(sql).await.map_err(|error| failed(leading_keywords(sql), table, error))?;
    Ok(())
}

/// Returns the leading keywords of a statement, for an error message.
fn leading_keywords(sql: &str) -> &str {
    let end = sql.match_indices(' ').nth(1).map_or(sql.len(), |(at, _)| at);
    if sql.starts_with("UPDATE") { "UPDATE" } else { sql.get(..end).unwrap_or(sql) }
}

pub(crate) fn query(
    bound: &BoundStatement,
    is_pooled: bool,
) -> sqlx::query::Query<'_, Postgres, sqlx::postgres::PgArguments> {
    query_with_text(&bound.sql, bound, is_pooled)
}

/// Binds the parameters of `bound` to another statement.
fn query_with_text<'q>(
    sql: &'q str,
    bound: &'q BoundStatement,
    is_pooled: bool,
) -> sqlx::query::Query<'q, Postgres, sqlx::postgres::PgArguments> {
    let BoundStatement { parameters, bytes, prepared, .. } = bound;
    let mut query = sqlx::query(sql).persistent(*prepared == StatementReuse::Named && !is_pooled);
    for BinaryParameter { oid, value } in parameters {
        let bytes = value.clone().and_then(|range| bytes.get(range));
        query = query.bind(EncodedParameter { oid: *oid, bytes });
    }
    query
}

/// Runs the last statement of a batch and the fingerprint query in one round trip. That is possible because
/// neither has parameters.
async fn merge_and_fingerprint(
    tx: &mut Tx,
    table: &Table,
    merge: &str,
    plan: &EncodedBatch,
) -> Result<Vec<TableFingerprint>, SinkError> {
    let oids: Vec<String> = oids(plan).iter().map(|oid| oid.0.to_string()).collect();
    let look = FINGERPRINTS.replace("$1", &format!("'{{{}}}'", oids.join(",")));
    let both = format!("{merge}; {look}");
    let rows =
        tx.sql().fetch_all(both.as_str()).await.map_err(|error| failed("INSERT INTO", table, error))?;
    Ok(rows.iter().map(TableFingerprint::from_row).collect::<Result<_, _>>()?)
}

/// Looks up the keys of rows to update, and reports the records whose key has no row as bad.
async fn probe(
    tx: &mut Tx,
    table: &Table,
    ask: &BoundStatement,
    sources: &[Vec<RecordPosition>],
    findings: &mut Findings,
) -> Result<(), SinkError> {
    let locking = format!("{}{}", ask.sql, table.row_lock());
    let rows = query_with_text(&locking, ask, tx.is_pooled()).fetch_all(tx.sql()).await;
    let rows = rows.map_err(|error| probe_failed(table, error))?;
    let mut found = vec![false; sources.len()];
    for row in rows {
        let place: i64 = row.try_get(0)?;
        if let Some(found) = usize::try_from(place - 1).ok().and_then(|nth| found.get_mut(nth)) {
            *found = true;
        }
    }
    let missing = found.iter().zip(sources).filter(|(found, _)| !**found).flat_map(|(_, records)| records);
    missing.for_each(|record| findings.add_missing(table, *record));
    Ok(())
}

/// Converts the error of a probe, and notes if the table rejects `FOR UPDATE`, as in TimescaleDB and Citus.
pub(crate) fn probe_failed(table: &Table, error: sqlx::Error) -> SinkError {
    if error.as_database_error().and_then(DatabaseError::code).as_deref() == Some(NOT_SUPPORTED) {
        table.rejects_row_locks.store(true, Ordering::Relaxed);
    }
    failed("SELECT FROM", table, error)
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

/// Converts a database error, and adds the operation and the objects that the server names. The DETAIL field
/// is left out, because it quotes values.
pub(crate) fn failed(doing: &str, table: &Table, error: sqlx::Error) -> SinkError {
    let answered = error.as_database_error().and_then(|error| error.try_downcast_ref::<PgDatabaseError>());
    let concerned = answered.map(|error| concerned(error.table(), error.column(), error.constraint()));
    let advice = answered.and_then(advice);
    match SinkError::from(error) {
        SinkError::Failed(failure) => {
            let doing = format!("{doing} {}{}", table.display(), concerned.unwrap_or_default());
            let mut failure = failure.context(&doing);
            if failure.sql_state.as_deref() == Some(NOT_READY) {
                failure.class = Class::StaleCatalog;
            }
            failure.message.extend(advice);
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

/// Lists the objects that an error names, in parentheses.
pub(crate) fn concerned(table: Option<&str>, column: Option<&str>, constraint: Option<&str>) -> String {
    let parts = [("table", table), ("column", column), ("constraint", constraint)];
    let named: Vec<_> =
        parts.iter().filter_map(|(what, name)| name.map(|name| format!("{what} {name}"))).collect();
    if named.is_empty() { String::new() } else { format!(" ({})", named.join(", ")) }
}

/// Fails if any table has a different fingerprint now. We hold locks that block ALTER by this point, so these
/// are the definitions by which the server has read our bytes.
fn check_unaltered(plan: &EncodedBatch, now: &[TableFingerprint]) -> Result<(), SinkError> {
    match plan.distinct.iter().find(|table| !now.iter().any(|present| present.is(table))) {
        None => Ok(()),
        Some(table) => Err(altered(table)),
    }
}

/// Fails if the defaults, triggers or privileges that a block has relied on are different now.
async fn check_omissions(tx: &mut Tx, plan: &EncodedBatch) -> Result<(), SinkError> {
    let tables: HashMap<Oid, &Table> =
        plan.blocks().flat_map(Block::tables_with_omissions).map(|table| (table.oid, table)).collect();
    if tables.is_empty() {
        return Ok(());
    }
    let oids: Vec<Oid> = tables.keys().copied().collect();
    let now = catalog::omissions(tx, &oids).await?;
    match tables.values().find(|table| now.get(&table.oid) != Some(&table.omissions)) {
        None => Ok(()),
        Some(table) => Err(altered(table)),
    }
}

/// The failure also discards the session. A statement that was prepared while a rule existed stays rewritten,
/// even after the rule is dropped.
fn altered(table: &Table) -> SinkError {
    Failure::new(Class::StaleCatalog, format!("table {} was altered", table.display())).into()
}

/// A parameter that is already in binary form.
struct EncodedParameter<'p> {
    oid: u32,
    bytes: Option<&'p [u8]>,
}

impl Type<Postgres> for EncodedParameter<'_> {
    fn type_info() -> PgTypeInfo {
        PgTypeInfo::with_oid(Oid(0))
    }
}

impl<'q> Encode<'q, Postgres> for EncodedParameter<'_> {
    fn encode_by_ref(&self, buffer: &mut PgArgumentBuffer) -> Result<IsNull, BoxDynError> {
        match self.bytes {
            Some(bytes) => {
                buffer.extend_from_slice(bytes);
                Ok(IsNull::No)
            }
            None => Ok(IsNull::Yes),
        }
    }

    fn produces(&self) -> Option<PgTypeInfo> {
        Some(PgTypeInfo::with_oid(Oid(self.oid)))
    }
}
