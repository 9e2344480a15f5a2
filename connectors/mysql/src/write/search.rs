//! Runs the steps of a [`Search`](oncesink_sql::internal::sink::Search).
//!
//! The server rolls a rejected statement back, and skips the rest of its packet. The number of replies shows
//! which statement that was, and the search continues with the next step. Each rejection costs one round trip.

use std::time::{Duration, Instant};

use oncesink_engine::internal::FailureCause;
use oncesink_engine::{Class, Failure};
use oncesink_sql::internal::sink::{Findings, Operation};
use sqlx::Executor;

use super::preflight::IndexedOperations;
use super::script::{PartOutcome, Script};
use crate::custom_sql;
use crate::error_numbers::{ER_COLUMNACCESS_DENIED_ERROR, ER_TABLEACCESS_DENIED_ERROR};
use crate::sink::{BatchChanges, Step};
use crate::store::{Tx, ignored};

const START_AGAIN: &str = "ROLLBACK TO SAVEPOINT oncesink_rows";
/// This long after its first rejection, a search reports what it has found, so that its locks are released.
const DURATION_MAX: Duration = Duration::from_secs(5);

/// Returns whether every rejected statement ends its packet and leaves nothing behind. A procedure keeps its
/// earlier changes, and IGNORE hides errors.
pub(super) fn is_possible(plan: &BatchChanges) -> bool {
    let mut statements =
        plan.table_changes.iter().filter_map(|table_changes| table_changes.table.statement.as_ref());
    statements.all(|statement| statement.verb != "CALL" && !ignored::may_hide(&custom_sql::text(statement)))
}

/// Marks the state from which a search starts.
pub(super) async fn prepare(tx: &mut Tx) -> Result<(), sqlx::Error> {
    tx.sql().execute("SAVEPOINT oncesink_rows").await.map(drop)
}

pub(super) async fn run(tx: &mut Tx, mut steps: Vec<Step<'_>>) -> Result<Findings, Failure> {
    let mut findings = Findings::default();
    tx.sql().execute(START_AGAIN).await?;
    let fallbacks = try_each(tx, &steps, &mut findings).await?;
    if fallbacks.is_empty() || findings.is_incomplete || !findings.rejected.is_empty() {
        return Ok(findings);
    }

    // A transaction cannot commit after a failed statement, so the steps run again in the form that has worked.
    for nth in fallbacks {
        steps[nth].operation = Operation::UpdateOrInsert;
        findings.fallbacks.push(steps[nth].changes_index);
    }
    tx.sql().execute(START_AGAIN).await?;
    let mut script = Script::new(tx.server(), IndexedOperations::new());
    steps.iter().try_for_each(|step| add_step(&mut script, step))?;
    script.run(tx, &mut findings.missing).await?;
    Ok(findings)
}

/// A hidden trigger may reject a stored ID, and any trigger may change the key to that of another row. The
/// verdict on a record must then come from the server's own upsert, although that uses up an ID.
fn add_step<'p>(script: &mut Script<'p>, step: &'p Step<'p>) -> Result<(), Failure> {
    let behaviour = &step.table_changes.table.behaviour;
    let may_object = behaviour.has_hidden_triggers
        || behaviour
            .triggers
            .iter()
            .any(|trigger| trigger.is_before && trigger.on_insert && !trigger.is_timestamp);

    if may_object && step.operation == Operation::Insert {
        script.plain_insert(step, &step.rows)
    } else {
        script.add_step(step)
    }
}

/// Returns the positions of the steps that only their fallback could write.
async fn try_each(tx: &mut Tx, steps: &[Step<'_>], findings: &mut Findings) -> Result<Vec<usize>, Failure> {
    let mut script = Script::new(tx.server(), IndexedOperations::new());
    let mut step_ends = Vec::new();
    for step in steps {
        add_step(&mut script, step)?;
        step_ends.push(script.len());
    }

    let mut first_rejection = None;
    let mut fallbacks = Vec::new();
    let mut next = 0;
    while next < script.len() && !findings.is_incomplete {
        // Whatever follows an error is sent in vain, so a packet spans only a few of the usual gaps between errors.
        let gap = (next + 100) / (findings.rejected.len() + fallbacks.len() + 1);
        let end = script.len().min(next + 8 * (gap + 1));
        let PartOutcome { reached, result } = script.run_part(tx, next..end, &mut findings.missing).await;
        next = reached;
        let Err(failure) = result else { continue };

        let nth = step_ends.partition_point(|end| *end <= reached);
        let Some(step) = steps.get(nth) else { return Err(failure) };
        match fall_back(tx, step, failure).await {
            Ok(()) => fallbacks.push(nth),
            Err(failure) if failure.is_rejection() => findings.rejected.push((step.changes_index, failure)),
            Err(failure) if failure.suspected_cause().is_some() => findings.is_incomplete = true,
            Err(failure) => return Err(failure),
        }
        next = step_ends[nth];
        if !findings.rejected.is_empty() {
            findings.is_incomplete |=
                first_rejection.get_or_insert_with(Instant::now).elapsed() > DURATION_MAX;
        }
    }
    Ok(fallbacks)
}

/// Runs the fallback of a step that has failed, if it has one. A missing privilege leaves the failure as it is.
async fn fall_back(tx: &mut Tx, step: &Step<'_>, failure: Failure) -> Result<(), Failure> {
    if !step.has_fallback || failure.class != Class::BadRecord {
        return Err(failure);
    }

    let mut script = Script::new(tx.server(), IndexedOperations::new());
    script.add_fallback(step)?;
    let written = script.run(tx, &mut Vec::new()).await;
    written.map_err(|second| if lacks_privilege(&second) { failure } else { second })
}

fn lacks_privilege(failure: &Failure) -> bool {
    [ER_TABLEACCESS_DENIED_ERROR, ER_COLUMNACCESS_DENIED_ERROR]
        .into_iter()
        .any(|number| failure.has_cause(FailureCause::ErrorNumber(number)))
}
