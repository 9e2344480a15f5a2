//! Writes a batch, and finds all records that the server rejects in one more pass. That pass runs in the same
//! transaction, after a rollback to a savepoint, and writes the batch record by record.
//!
//! Invariant: a record is reported as rejected only if it fails on its own, after the good records before it
//! were written and the bad ones were rolled back. Where that is not certain, a failure is returned, and the
//! framework searches for the record.

use oncesink_engine::{Batch, Class, Failure, SinkError, Written};
use oncesink_sql::plan::TopicMappings;
use sqlx::Executor;

use crate::block::may_come_from_parsing;
use crate::catalog::Table;
use crate::encode::{self, EncodedBatch};
use crate::store::Tx;
use crate::write::{lock_unaltered, send};

const START_AGAIN: &str = "ROLLBACK TO SAVEPOINT oncesink_rows";

/// Writes a batch.
///
/// # Errors
/// Returns the bad records, the classified database error, or `StaleCatalog` if a table was altered after the
/// batch was encoded.
pub(crate) async fn write(
    tx: &mut Tx,
    batch: &Batch,
    mappings: &TopicMappings<Table>,
    plan: &EncodedBatch,
) -> Result<Written, SinkError> {
    if batch.is_suspected() {
        // Rows that are rejected now become bad records, so they must be encoded for the current definitions.
        lock_unaltered(tx, plan).await?;
    } else if !plan.has_parsed && !plan.may_miss_wrongly {
        return write_merged(tx, batch, plan).await;
    }
    tx.sql().execute("SAVEPOINT oncesink_rows").await?;
    let lockable = || plan.distinct.iter().filter(|table| !table.row_lock().is_empty()).count();
    loop {
        let lockable_before = lockable();
        let result = match write_merged(tx, batch, plan).await {
            Err(error) if needs_search(batch, plan, &error) => search(tx, batch, mappings, error).await,
            result => result,
        };
        if result.is_ok() || lockable() == lockable_before {
            return result;
        }
        // A table has rejected row locks, so its probes now do without them.
        tx.sql().execute(START_AGAIN).await?;
    }
}

async fn write_merged(tx: &mut Tx, batch: &Batch, plan: &EncodedBatch) -> Result<Written, SinkError> {
    match send(tx, plan).await? {
        findings if findings.is_empty() => Ok(plan.written.clone()),
        findings => Err(SinkError::Bad(findings.into_bad_records(batch))),
    }
}

/// Returns whether writing record by record can tell more than this error of the merged write.
fn needs_search(batch: &Batch, plan: &EncodedBatch, error: &SinkError) -> bool {
    let SinkError::Failed(failure) = error else { return plan.may_miss_wrongly };
    let is_rejection = batch.is_suspected() && failure.class == Class::BadRecord;
    // The SQLSTATE alone does not show that a value is malformed.
    let may_be_unparsable =
        plan.has_parsed && failure.sql_state.as_deref().is_some_and(may_come_from_parsing);
    failure.session_alive && (is_rejection || may_be_unparsable)
}

/// Writes the batch again record by record, after the merged write has failed with `error`.
async fn search(
    tx: &mut Tx,
    batch: &Batch,
    mappings: &TopicMappings<Table>,
    error: SinkError,
) -> Result<Written, SinkError> {
    let Some(plan) = encode::encode_by_record(batch, mappings)? else { return Err(error) };
    tx.sql().execute(START_AGAIN).await?;
    let mut findings = send(tx, &plan).await?;
    if findings.is_empty() {
        // Only the order of the merged changes was at fault, or an upsert had to become an update.
        return Ok(plan.written);
    }
    if batch.parts().len() > 1 && !findings.rejected.is_empty() {
        // The record may conflict with one of another partition, which is not certain to be committed.
        return Err(findings.rejected.swap_remove(0).1.into());
    }
    // A record that violates a deferred constraint was not rolled back, and may have made a later one fail.
    if batch.len() > 1 {
        let checked = tx.sql().execute("SET CONSTRAINTS ALL IMMEDIATE").await;
        checked.map_err(|error| Failure::from(error).context("checking deferred constraints"))?;
    }
    Err(SinkError::Bad(findings.into_bad_records(batch)))
}
