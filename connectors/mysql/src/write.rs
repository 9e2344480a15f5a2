//! Writes a batch: it checks the tables, turns the steps into one script, and runs it.
//!
//! Invariants: the number of round trips depends on the size of a batch, and not on how many tables, stages
//! or sets of columns it has. All statements belong to one transaction. This module keeps no state between
//! batches.

mod by_key;
mod insert;
mod preflight;
mod replies;
mod script;
mod sql_builder;

use oncesink_engine::{Batch, SinkError, Written};

use self::script::Script;
use crate::sink::BatchChanges;
use crate::store::Tx;

/// Writes a batch.
///
/// # Errors
/// Returns the bad records or the classified database error, or `StaleCatalog` if a table was altered after
/// the batch was encoded.
pub(crate) async fn write(tx: &mut Tx, batch: &Batch, plan: &BatchChanges) -> Result<Written, SinkError> {
    let steps = plan.steps();
    let indexed = preflight::check(tx, &steps).await?;
    let mut script = Script::new(tx.server(), indexed);
    for step in &steps {
        script.add_step(step)?;
    }
    let mut missing = Vec::new();
    let sent = script.run(tx, &mut missing).await;
    plan.summary().result(batch, sent.map_err(SinkError::from), &missing)
}
