//! Writes a batch that has failed before, and runs a [`Search`] if the server rejects it again.

use std::collections::BTreeMap;
use std::sync::Arc;

use oncesink_engine::{Batch, Failure, SinkError, Written};
use oncesink_sql::internal::sink::{Findings, Search};
use oncesink_sql::plan::TopicMappings;
use sqlx::Executor;

use crate::block::{Block, BlockBuilder};
use crate::catalog::Table;
use crate::encode::EncodedBatch;
use crate::store::Tx;
use crate::write;

const START_AGAIN: &str = "ROLLBACK TO SAVEPOINT oncesink_rows";

/// Returns the same errors as [`write::write`].
pub(crate) async fn write_again(
    tx: &mut Tx,
    batch: &Batch,
    mappings: &TopicMappings<Table>,
    plan: &EncodedBatch,
) -> Result<Written, SinkError> {
    // Rows that are rejected now become bad records, so they must be encoded for the current definitions.
    write::lock_unaltered(tx, plan).await?;
    tx.sql().execute("SAVEPOINT oncesink_rows").await?;

    // Only an attempt shows whether a table rejects row locks, and opening the sink again would forget that.
    let lockable = || plan.tables.values().filter(|table| !table.row_lock().is_empty()).count();
    let mut new_plan = None;
    loop {
        let lockable_before = lockable();
        let result = write_or_search(tx, batch, mappings, new_plan.as_ref().unwrap_or(plan)).await;
        if lockable() == lockable_before {
            return result;
        }

        tx.sql().execute(START_AGAIN).await?;
        new_plan = Some(EncodedBatch::of(mappings, batch)?);
    }
}

async fn write_or_search(
    tx: &mut Tx,
    batch: &Batch,
    mappings: &TopicMappings<Table>,
    plan: &EncodedBatch,
) -> Result<Written, SinkError> {
    let merged = write::write(tx, batch, plan).await;
    if plan.tables.values().any(|table| table.lacks_plpgsql) {
        return merged;
    }
    let Some(search) = Search::after(&merged, &plan.summary, mappings, batch) else { return merged };

    tx.sql().execute(START_AGAIN).await?;
    let mut findings = Findings::default();
    let mut with_omissions = BTreeMap::new();
    for block in blocks(&search) {
        block.run(tx, true, &mut findings).await?;
        with_omissions.extend(block.tables_with_omissions().map(|table| (table.oid.0, Arc::clone(table))));
        if findings.is_incomplete {
            break;
        }
    }
    write::check_unaltered(tx, plan).await?;
    write::check_omissions(tx, &with_omissions).await?;

    let result = search.result(batch, findings).unwrap_or(merged);
    if matches!(result, Err(SinkError::Bad(_))) && batch.len() > 1 {
        // A row that violates a deferred constraint was not left out, and may have made a later one fail.
        let checked = tx.sql().execute("SET CONSTRAINTS ALL IMMEDIATE").await;
        checked.map_err(|error| Failure::from(error).context("checking deferred constraints"))?;
    }
    result
}

fn blocks(search: &Search<Table>) -> Vec<Block> {
    let steps = search.steps();
    let mut blocks = Vec::new();
    let mut builder = BlockBuilder::default();
    for step in &steps {
        if builder.is_full() {
            blocks.extend(std::mem::take(&mut builder).finish());
        }
        builder.add(step, step.rows[0]);
    }
    blocks.extend(builder.finish());
    blocks
}
