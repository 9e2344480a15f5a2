//! The scenario in which the reply to COMMIT is lost. The stored offset decides whether the transaction
//! committed.

use oncesink_engine::Sink;
use oncesink_engine::internal::attempt::TransactionOutcome;
use oncesink_engine::store::Settled;

use super::super::owner::describe_outcome;
use super::super::report::{ScenarioFailure, ensure};
use super::super::scripted::CommitFault;
use super::super::subject::ConnectorUnderTest;
use super::super::target::Target;

/// Runs [`Scenario::InDoubt`](crate::testing::Scenario::InDoubt). `Store::settle` must report whether the
/// transaction committed, must raise the fence, and must be safe to repeat.
///
/// # Errors
/// Returns a [`ScenarioFailure`] that describes the first failed check.
pub async fn in_doubt<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    let log = subject.log(2, 6);
    let oracle = subject.oracle(&log, 1).await?;
    subject.fresh(2).await?;
    let mut owner = subject.claimed("a", &[0, 1]).await?;
    for (doubt, from, to) in [(CommitFault::Committed, 0, 2), (CommitFault::NotCommitted, 2, 4)] {
        let parts = vec![subject.part(&log, 0, from, to), subject.part(&log, 1, from, to)];
        owner.script.fail_next_commit(doubt);
        let outcome = owner.run_attempt(parts.clone()).await;
        ensure(
            matches!(outcome, TransactionOutcome::InDoubt(..)),
            "the transaction to be in doubt when the reply to COMMIT is lost",
            || describe_outcome(&outcome),
        )?;
        let fences = [owner.fence(0), owner.fence(1)];
        let stored = if doubt == CommitFault::Committed { to } else { from };
        let problem = if doubt == CommitFault::Committed {
            "a COMMIT that succeeded"
        } else {
            "a COMMIT that never arrived"
        };

        // Repeating the call with the same token, as a retry does, must give the same result.
        let (steps, token) = (owner.steps(&parts), uuid::Uuid::new_v4());
        for again in ["", ", when it is repeated,"] {
            let settled = oncesink_engine::store::Store::settle(&*owner.store, &steps, token).await;
            let settled = match settled {
                Ok(settled) => settled,
                // The old session may still hold its locks, so retry until it is gone.
                Err(_) => owner.settled(&steps).await?,
            };
            let right = settled.len() == 2
                && settled.iter().all(|s| matches!(s, Settled::Mine { offset, .. } if *offset == stored));
            ensure(
                right,
                format!(
                    "after {problem}: settle{again} to return Mine with offset {stored} for both partitions"
                ),
                || format!("{settled:?}"),
            )?;
        }
        owner.claim(0).await?;
        owner.claim(1).await?;
        let raised = [owner.fence(0), owner.fence(1)];
        ensure(raised != fences, "the fence to change after settle and a new claim", || {
            format!("{raised:?}")
        })?;
        if doubt == CommitFault::NotCommitted {
            owner.write(parts).await?;
        }
    }
    // Now let the writer's own retry logic handle both cases.
    for (doubt, from, to) in [(CommitFault::NotCommitted, 4, 5), (CommitFault::Committed, 5, 6)] {
        owner.script.fail_next_commit(doubt);
        owner.write(vec![subject.part(&log, 0, from, to), subject.part(&log, 1, from, to)]).await?;
    }
    subject.expect(&log, &oracle, "after one transaction in doubt had committed and another had not").await
}
