//! Scenarios that interrupt a transaction at every await point, and between any two calls.

use std::pin::pin;
use std::task::Poll;

use oncesink_engine::Sink;
use oncesink_engine::attempt::TransactionOutcome;
use oncesink_engine::store::Settled;

use super::super::owner::told;
use super::super::probe::{MOMENTS, named};
use super::super::report::{Finding, ensure};
use super::super::subject::{Log, Subject, same_rows};
use super::super::target::Target;

/// The number of polls within which a transaction must complete.
const POLLS: usize = 2_000;
/// The number of records from each partition in an interrupted transaction.
const EACH: i64 = 2;

/// Runs [`Scenario::Cancelled`](crate::testing::Scenario::Cancelled). The first transaction is dropped after
/// one poll, the next after two, and so on until one completes. Each time, `Store::settle` must report what
/// was stored, and records that were not stored are written again.
///
/// # Errors
/// Returns a [`Finding`] that describes the first failed check.
pub async fn cancelled<T: Target, K: Sink<T::Store>>(subject: &mut Subject<T, K>) -> Result<(), Finding> {
    subject.fresh(2).await?;
    let mut owner = subject.claimed("a", &[0, 1]).await?;
    let (mut from, mut log) = (0, Log::default());
    for polls in 1.. {
        ensure(polls < POLLS, format!("a transaction to complete within {POLLS} polls"), || {
            "none did".to_owned()
        })?;
        log = subject.log(2, from + EACH);
        log.aside = (0..from / EACH + 1).map(|n| (1, n * EACH + 1)).collect();
        let to = from + EACH;
        let parts = vec![subject.part(&log, 0, from, to), subject.part(&log, 1, from, to)];
        let before = subject.rows().await?;
        let landed = {
            let mut flying = pin!(owner.flight(parts.clone()));
            let mut left = polls;
            std::future::poll_fn(|context| {
                if left == 0 {
                    return Poll::Ready(None);
                }
                left -= 1;
                flying.as_mut().poll(context).map(Some)
            })
            .await
        };
        match landed {
            Some(landed) => {
                let outcome = owner.landed(landed);
                ensure(
                    matches!(outcome, TransactionOutcome::Committed(_)),
                    "an undisturbed transaction to commit",
                    || told(&outcome),
                )?;
                break;
            }
            None => {
                let when = format!("cancelled at its await point {polls}");
                let steps = owner.steps(&parts);
                let settled = owner.settled(&steps).await?;
                let stands: Vec<i64> = settled
                    .iter()
                    .filter_map(|settled| match settled {
                        Settled::Mine { offset, .. } => Some(*offset),
                        Settled::Fenced => None,
                    })
                    .collect();
                ensure(
                    stands == [from, from] || stands == [to, to],
                    format!("{when}: both partitions at {from}, or both at {to}"),
                    || format!("{settled:?}"),
                )?;
                let rows = subject.rows().await?;
                if stands == [from, from] {
                    ensure(rows == before, format!("{when}, offsets not moved: no row"), || {
                        format!("{} rows, before that {}", rows.len(), before.len())
                    })?;
                } else {
                    ensure(rows != before, format!("{when}, offsets moved: their rows"), || {
                        format!("the same {} rows", rows.len())
                    })?;
                }
                for partition in [0, 1] {
                    owner.claim(partition).await?;
                }
                if stands == [from, from] {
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

/// Runs [`Scenario::Killed`](crate::testing::Scenario::Killed). An owner with a dead letter in its batch is
/// killed before and after each call of the protocol. A new owner resumes at the stored offsets, and must end
/// with the rows of an uninterrupted run.
///
/// # Errors
/// Returns a [`Finding`] that describes the first failed check.
pub async fn killed<T: Target, K: Sink<T::Store>>(subject: &mut Subject<T, K>) -> Result<(), Finding> {
    let mut log = subject.log(3, 6);
    log.aside.insert((1, 3));
    let oracle = subject.oracle(&log, 1).await?;
    for moment in MOMENTS {
        let when = format!("killed {}", named(moment));
        subject.fresh(3).await?;
        let mut owner = subject.claimed("a", &[0, 1, 2]).await?;
        let parts =
            |from, to| (0..3).map(|partition| subject.part(&log, partition, from, to)).collect::<Vec<_>>();
        owner.write(parts(0, 2)).await?;
        match owner.fly_to(parts(2, 4), moment).await {
            Ok(flying) => drop(flying),
            Err(outcome) => {
                return Err(Finding::new(format!("a transaction up to {}", named(moment)), told(&outcome)));
            }
        }
        drop(owner);
        let mut next = subject.owner("b").await?;
        let mut stands = Vec::new();
        for partition in 0..3 {
            let offset = next.claim(partition).await?;
            stands.push(offset);
        }
        ensure(
            stands == [2; 3] || stands == [4; 3],
            format!("{when}: all partitions claimed at 2, or all at 4"),
            || format!("{stands:?}"),
        )?;
        for partition in 0..3 {
            next.write(vec![subject.part(&log, partition, stands[partition as usize], 6)]).await?;
        }
        subject.expect(&log, &oracle, &when).await?;
    }
    Ok(())
}
