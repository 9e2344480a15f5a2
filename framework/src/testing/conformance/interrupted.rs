//! Scenarios that interrupt a transaction at every await point, and between any two calls.

use std::pin::pin;
use std::task::Poll;

use oncesink_engine::Sink;
use oncesink_engine::internal::attempt::TransactionOutcome;
use oncesink_engine::store::Settled;

use super::super::owner::describe_outcome;
use super::super::report::{ScenarioFailure, ensure};
use super::super::scripted::{BREAKPOINTS, describe_breakpoint};
use super::super::subject::{ConnectorUnderTest, TestTopic, same_rows};
use super::super::target::Target;

/// The number of polls within which a transaction must complete.
const MAX_POLLS: usize = 2_000;
/// The number of records from each partition in an interrupted transaction.
const RECORDS_PER_PARTITION: i64 = 2;

/// Runs [`Scenario::Cancelled`](crate::testing::Scenario::Cancelled). The first transaction is dropped after
/// one poll, the next after two, and so on until one completes. Each time, `Store::settle` must report what
/// was stored, and records that were not stored are written again.
///
/// # Errors
/// Returns a [`ScenarioFailure`] that describes the first failed check.
pub async fn cancelled<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    subject.fresh(2).await?;
    let mut owner = subject.claimed("a", &[0, 1]).await?;
    let mut from = 0;
    let mut log = TestTopic::default();
    for polls in 1.. {
        ensure(polls < MAX_POLLS, format!("a transaction to complete within {MAX_POLLS} polls"), || {
            "it did not complete".to_owned()
        })?;

        log = subject.log(2, from + RECORDS_PER_PARTITION);
        log.aside =
            (0..from / RECORDS_PER_PARTITION + 1).map(|n| (1, n * RECORDS_PER_PARTITION + 1)).collect();
        let to = from + RECORDS_PER_PARTITION;
        let parts = vec![subject.part(&log, 0, from, to), subject.part(&log, 1, from, to)];
        let before = subject.rows().await?;

        let finished = poll_at_most(polls, owner.build_attempt(parts.clone())).await;
        match finished {
            Some(finished) => {
                let outcome = owner.finish_attempt(finished);
                ensure(
                    matches!(outcome, TransactionOutcome::Committed(_)),
                    "an uninterrupted transaction to commit",
                    || describe_outcome(&outcome),
                )?;
                break;
            }
            None => {
                let when = format!("cancelled at its await point {polls}");
                let steps = owner.steps(&parts);
                let settled = owner.settled(&steps).await?;
                let stored: Vec<i64> = settled
                    .iter()
                    .filter_map(|settled| match settled {
                        Settled::Mine { offset, .. } => Some(*offset),
                        Settled::Fenced => None,
                    })
                    .collect();
                ensure(
                    stored == [from, from] || stored == [to, to],
                    format!("{when}: the offsets of both partitions to be {from}, or both to be {to}"),
                    || format!("{settled:?}"),
                )?;

                let rows = subject.rows().await?;
                ensure_rows_follow_offsets(&before, &rows, stored != [from, from], &when)?;

                for partition in [0, 1] {
                    owner.claim(partition).await?;
                }
                if stored == [from, from] {
                    owner.write(parts).await?;
                }
                from = to;
            }
        }
    }

    let after = "after a transaction was cancelled at each await point";
    subject.expect_offsets(&log, after).await?;
    let disturbed = subject.rows().await?;
    // An uninterrupted run over the same records must produce the same rows.
    let undisturbed = subject.oracle(&log, 50).await?;
    same_rows(&undisturbed, &disturbed, after)
}

/// Returns the output of a future, or drops it if it has not completed after this many polls.
async fn poll_at_most<F: Future>(polls: usize, future: F) -> Option<F::Output> {
    let mut running = pin!(future);
    let mut left = polls;
    std::future::poll_fn(|context| {
        if left == 0 {
            return Poll::Ready(None);
        }
        left -= 1;
        running.as_mut().poll(context).map(Some)
    })
    .await
}

/// Checks that the rows have changed if the offsets have moved, and only then.
fn ensure_rows_follow_offsets(
    before: &[String],
    rows: &[String],
    have_moved: bool,
    when: &str,
) -> Result<(), ScenarioFailure> {
    if have_moved {
        ensure(rows != before, format!("{when}: the rows to be written, because the offsets moved"), || {
            format!("the same {} rows", rows.len())
        })
    } else {
        ensure(
            rows == before,
            format!("{when}: the rows to be unchanged, because the offsets did not move"),
            || format!("{} rows instead of {}", rows.len(), before.len()),
        )
    }
}

/// Runs [`Scenario::Killed`](crate::testing::Scenario::Killed). An owner with a dead letter in its batch is
/// killed before and after each call of the protocol. A new owner resumes at the stored offsets, and must end
/// with the rows of an uninterrupted run.
///
/// # Errors
/// Returns a [`ScenarioFailure`] that describes the first failed check.
pub async fn killed<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    let mut log = subject.log(3, 6);
    log.aside.insert((1, 3));
    let oracle = subject.oracle(&log, 1).await?;

    for breakpoint in BREAKPOINTS {
        let when = format!("killed {}", describe_breakpoint(breakpoint));
        subject.fresh(3).await?;
        let mut owner = subject.claimed("a", &[0, 1, 2]).await?;
        let parts =
            |from, to| (0..3).map(|partition| subject.part(&log, partition, from, to)).collect::<Vec<_>>();
        owner.write(parts(0, 2)).await?;

        match owner.run_until(parts(2, 4), breakpoint).await {
            Ok(running) => drop(running),
            Err(outcome) => {
                return Err(ScenarioFailure::new(
                    format!("the transaction to reach the point {}", describe_breakpoint(breakpoint)),
                    describe_outcome(&outcome),
                ));
            }
        }
        drop(owner);

        let mut next = subject.owner("b").await?;
        let mut stored = Vec::new();
        for partition in 0..3 {
            let offset = next.claim(partition).await?;
            stored.push(offset);
        }
        ensure(
            stored == [2; 3] || stored == [4; 3],
            format!("{when}: the claims of all partitions to return offset 2, or all to return offset 4"),
            || format!("{stored:?}"),
        )?;

        for partition in 0..3 {
            next.write(vec![subject.part(&log, partition, stored[partition as usize], 6)]).await?;
        }
        subject.expect(&log, &oracle, &when).await?;
    }
    Ok(())
}
