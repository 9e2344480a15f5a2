//! Runs the steps of a [`Search`](oncesink_sql::internal::sink::Search).
//!
//! The server rolls a rejected statement back, and skips the rest of its packet. The number of replies shows
//! which statement that was, and the search continues with the next step. Each rejection costs one round trip.
//!
//! While rejections are rare, plain inserts are sent in [groups]. Only the rows of a group that fails are
//! sent singly, which costs a second round trip.

mod groups;

use std::time::{Duration, Instant};

use oncesink_engine::internal::FailureCause;
use oncesink_engine::{Class, Failure};
use oncesink_sql::internal::sink::{Findings, Operation};
use sqlx::Executor;

use self::groups::GROUP_ROWS;
use super::preflight::IndexedOperations;
use super::script::{PartOutcome, Script};
use crate::changes::{BatchChanges, Step};
use crate::custom_sql;
use crate::error_numbers::{ER_COLUMNACCESS_DENIED_ERROR, ER_TABLEACCESS_DENIED_ERROR};
use crate::store::{Tx, ignored};

const START_AGAIN: &str = "ROLLBACK TO SAVEPOINT oncesink_rows";
/// This long after its first rejection, a search reports what it has found, so that its locks are released.
const DURATION_MAX: Duration = Duration::from_secs(5);
/// If errors are fewer steps apart than this, groups save too few statements for their round trips.
const GROUPED_GAP_MIN: usize = 2 * GROUP_ROWS;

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
    let FailedButWritten { fallbacks, has_group } = try_each(tx, &steps, &mut findings).await?;
    if (fallbacks.is_empty() && !has_group) || findings.is_incomplete || !findings.rejected.is_empty() {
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

/// The statements that have failed, although their rows could then be written in another form.
#[derive(Default)]
struct FailedButWritten {
    /// The positions of the steps that only their fallback could write.
    fallbacks: Vec<usize>,
    /// Whether all rows of a failed group were accepted singly, as when their parent row has just arrived.
    has_group: bool,
}

/// Estimates how many steps lie between two errors. The recent errors count most, because they come in
/// bursts.
struct ErrorGap {
    average: usize,
    last_error: usize,
}

impl ErrorGap {
    fn note_error(&mut self, position: usize) {
        self.average = (3 * self.average + position - self.last_error) / 4;
        self.last_error = position;
    }

    fn at(&self, position: usize) -> usize {
        self.average.max(position - self.last_error)
    }
}

/// Writes the steps in order, and adds those that the server rejects to the findings.
async fn try_each(
    tx: &mut Tx,
    steps: &[Step<'_>],
    findings: &mut Findings,
) -> Result<FailedButWritten, Failure> {
    let mut script = Script::new(tx.server(), IndexedOperations::new());
    let mut step_starts = vec![0];
    for step in steps {
        add_step(&mut script, step)?;
        step_starts.push(script.len());
    }

    let eligible = groups::eligible_steps(steps);
    let mut failed = FailedButWritten::default();
    let mut gap = ErrorGap { average: 100, last_error: 0 };
    let mut first_rejection = None;
    let mut next = 0;
    while next < steps.len() && !findings.is_incomplete {
        // Whatever follows an error is sent in vain, so a packet spans only a few of the usual gaps.
        let mut packet = next..steps.len().min(next + 4 * (gap.at(next) + 1));

        let inserts = eligible[packet.clone()].iter().take_while(|is_eligible| **is_eligible).count();
        let uses_groups = inserts >= GROUP_ROWS && gap.at(next) >= GROUPED_GAP_MIN && !failed.has_group;
        if uses_groups {
            match groups::write_until_failure(tx, steps, next..next + inserts).await? {
                None => {
                    next += inserts;
                    continue;
                }
                Some((group, failure)) if failure.is_rejection() => packet = group,
                Some((_, failure)) if failure.suspected_cause().is_some() => {
                    findings.is_incomplete = true;
                    break;
                }
                Some((_, failure)) => return Err(failure),
            }
        }

        let statements = step_starts[packet.start]..step_starts[packet.end];
        let PartOutcome { reached, result } = script.run_part(tx, statements, &mut findings.missing).await;
        let Err(failure) = result else {
            failed.has_group |= uses_groups;
            next = packet.end;
            continue;
        };

        let nth = step_starts[1..].partition_point(|end| *end <= reached);
        let Some(step) = steps.get(nth) else { return Err(failure) };
        match fall_back(tx, step, failure).await {
            Ok(()) => failed.fallbacks.push(nth),
            Err(failure) if failure.is_rejection() => findings.rejected.push((step.changes_index, failure)),
            Err(failure) if failure.suspected_cause().is_some() => findings.is_incomplete = true,
            Err(failure) => return Err(failure),
        }
        gap.note_error(nth);
        next = nth + 1;
        if !findings.rejected.is_empty() {
            findings.is_incomplete |=
                first_rejection.get_or_insert_with(Instant::now).elapsed() > DURATION_MAX;
        }
    }
    Ok(failed)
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
