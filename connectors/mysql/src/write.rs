//! Writes a batch: it checks the tables, turns the steps into one script, and runs it.
//!
//! Invariants: the number of round trips depends on the size of a batch, and not on how many tables, stages
//! or sets of columns it has. All statements belong to one transaction. This module keeps no state between
//! batches.

mod by_key;
mod forecast;
mod insert;
mod locking_join;
mod preflight;
mod prepared;
mod replies;
mod script;
mod search;
mod spelling;
mod sql_builder;
mod upsert;

use oncesink_engine::{Batch, Class, SinkError, Written};
use oncesink_sql::internal::sink::{Operation, Search, add_lock_steps};
use oncesink_sql::plan::TopicMappings;

use self::forecast::Lookup;
use self::script::Script;
use crate::catalog::Table;
use crate::changes::{BatchChanges, Step};
use crate::store::Tx;

/// Writes a batch.
///
/// # Errors
/// Returns the bad records or the classified database error, or `StaleCatalog` if a table was altered after
/// the batch was encoded.
pub(crate) async fn write(
    tx: &mut Tx,
    batch: &Batch,
    mappings: &TopicMappings<Table>,
    plan: &BatchChanges,
) -> Result<Written, SinkError> {
    let mut steps = plan.steps();
    add_lock_steps(&mut steps, script::locks_in_order);

    // An error makes a single record bad, so it must not come from an outdated forecast.
    let lookup =
        if batch.len() == 1 && batch.has_failed_before() { Lookup::default() } else { Lookup::new(&steps) };
    steps.retain(|step| step.operation != Operation::Lock || !lookup.locks(step.table_changes));
    let (indexed, forecast) = preflight::check(tx, &steps, lookup).await?;

    let mut script = Script::new(tx.server(), indexed);
    script.add_batch(&steps, forecast)?;

    let may_search = batch.has_failed_before() && search::is_possible(plan);
    if may_search {
        search::prepare(tx).await?;
    }

    let mut missing = Vec::new();
    let sent = script.run_batch(tx, &steps, &mut missing).await;
    if sent.is_ok() && missing.is_empty() {
        steps.iter().for_each(Step::warn_about_hidden_triggers);
    }

    let summary = plan.summary();
    let merged = summary.result(batch, sent.map_err(SinkError::from), &missing);

    // After a transient error, the server may have rolled the whole transaction back.
    let is_rejected = matches!(&merged, Err(SinkError::Failed(failure)) if failure.class == Class::BadRecord);
    if may_search
        && is_rejected
        && let Some(search) = Search::after(&merged, &summary, mappings, batch)
    {
        let findings = search::run(tx, search.steps()).await?;
        return search.result(batch, findings).unwrap_or(merged);
    }
    merged
}
