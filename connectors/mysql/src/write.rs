//! Writes a batch: it checks the tables, turns the changes into one ordered script, and runs it. If the batch
//! was rejected before, it also finds the records that the server rejects.
//!
//! Invariants: the number of round trips depends on the size of a batch, and not on how many tables, stages
//! or sets of columns it has. All statements belong to one transaction. This module keeps no state between
//! batches.

mod by_key;
mod findings;
mod insert;
mod preflight;
mod script;
mod search;
mod sql_builder;
mod steps;

use oncesink_engine::{Batch, SinkError, Written};
use oncesink_sql::plan::{EqualKeys, TopicMappings};

use self::script::{Form, Script};
use crate::catalog::Table;
use crate::sink::BatchChanges;
use crate::store::Tx;

/// Writes a batch. `plan` must have been encoded with the equal keys in `same`.
///
/// # Errors
/// Returns the bad records or the classified database error, or `StaleCatalog` if a table was altered after
/// the batch was encoded.
pub(crate) async fn write(
    tx: &mut Tx,
    batch: &Batch,
    mappings: &TopicMappings<Table>,
    same: &EqualKeys,
    plan: &BatchChanges,
) -> Result<Written, SinkError> {
    let steps = steps::from_changes(&plan.work);
    let indexed = preflight::check(tx, &steps).await?;
    let mut script = Script::new(tx.server(), indexed);
    script.add_steps(&steps, Form::default())?;

    let checkpoint = if batch.is_suspected() { Some(tx.checkpoint().await?) } else { None };
    let findings = script.run(tx).await?;
    match checkpoint {
        Some(checkpoint) if !findings.is_conclusive() => {
            tx.restore(&checkpoint).await?;
            let by_record = BatchChanges::by_record(mappings, batch, same)?;
            search::write(tx, batch, &by_record, &checkpoint).await?;
            Ok(by_record.written)
        }
        _ => findings.into_result(batch).map(|()| plan.written.clone()),
    }
}
