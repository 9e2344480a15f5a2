//! Scenarios for fencing: only the current owner may advance an offset, and only from its stored value.

use oncesink_engine::Sink;
use oncesink_engine::internal::attempt::TransactionOutcome;
use oncesink_engine::store::{Claim, Settled, Store};
use uuid::Uuid;

use super::super::owner::{SimulatedOwner, describe_outcome};
use super::super::report::{ScenarioFailure, ensure};
use super::super::scripted::{BeforeOrAfterCall, ProtocolCall};
use super::super::subject::{ConnectorUnderTest, GROUP, TestTopic};
use super::super::target::Target;

/// Runs a transaction over these offsets, and checks that `Store::advance` rejects it.
async fn refused<T: Target, K: Sink<T::Store>>(
    subject: &ConnectorUnderTest<T, K>,
    owner: &mut SimulatedOwner<T::Store>,
    (log, from, to): (&TestTopic, i64, i64),
    why: &str,
) -> Result<(), ScenarioFailure> {
    let stood = subject.offset(0).await?;
    let outcome = owner.run_attempt(vec![subject.part(log, 0, from, to)]).await;
    ensure(
        matches!(&outcome, TransactionOutcome::NotMine(matched) if *matched == [false]),
        format!("{why}: advance to refuse the step {from}..{to}"),
        || describe_outcome(&outcome),
    )?;
    let stored = subject.offset(0).await?;
    ensure(stored == stood, format!("{why}: the stored offset to remain {stood}"), || stored.to_string())
}

/// Runs [`Scenario::SameStepTwice`](crate::testing::Scenario::SameStepTwice). A batch that does not begin at
/// the stored offset must be rejected, whether it overlaps or leaves a gap.
///
/// # Errors
/// Returns a [`ScenarioFailure`] that describes the first failed check.
pub async fn same_step_twice<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    let log = subject.log(1, 9);
    let oracle = subject.oracle(&log, 1).await?;
    subject.fresh(1).await?;
    let mut owner = subject.claimed("a", &[0]).await?;
    owner.write(vec![subject.part(&log, 0, 0, 3)]).await?;
    for (from, to, why) in [
        (0, 3, "when a step is repeated"),
        (0, 2, "when the beginning of a step is repeated"),
        (1, 3, "when the end of a step is repeated"),
        (2, 5, "when a step overlaps the previous one"),
        (4, 6, "when a step leaves a gap"),
        (0, 9, "when a step contains the previous one"),
    ] {
        refused(subject, &mut owner, (&log, from, to), why).await?;
    }
    owner.write(vec![subject.part(&log, 0, 3, 6)]).await?;
    refused(subject, &mut owner, (&log, 3, 6), "when the second step is repeated").await?;
    owner.write(vec![subject.part(&log, 0, 6, 9)]).await?;
    subject.expect(&log, &oracle, "after all repetitions").await
}

/// Runs [`Scenario::TwoOwners`](crate::testing::Scenario::TwoOwners). The later claim must win. A claim must
/// either wait for an open transaction or fence it. If two owners write at once, only one may commit.
///
/// # Errors
/// Returns a [`ScenarioFailure`] that describes the first failed check.
pub async fn two_owners<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    let log = subject.log(1, 16);
    let oracle = subject.oracle(&log, 1).await?;
    subject.fresh(1).await?;

    let mut old = subject.claimed("a", &[0]).await?;
    old.write(vec![subject.part(&log, 0, 0, 2)]).await?;
    let mut new = subject.owner("b").await?;
    let offset = new.claim(0).await?;
    ensure(offset == 2, "the second owner's claim to return offset 2", || offset.to_string())?;
    if let (Some(before), Some(after)) = (old.fence(0), new.fence(0)) {
        ensure(
            after.epoch > before.epoch && after.token != before.token,
            "the second claim to have a higher epoch and a different token",
            || format!("epoch {} after {}", after.epoch, before.epoch),
        )?;
    }
    refused(subject, &mut old, (&log, 2, 4), "when the first owner writes after the second owner's claim")
        .await?;
    new.write(vec![subject.part(&log, 0, 2, 4)]).await?;
    refused(subject, &mut old, (&log, 4, 6), "when the first owner writes at the second owner's offset")
        .await?;
    let settled = old.settled(&old.steps(&[subject.part(&log, 0, 4, 6)])).await?;
    ensure(settled == [Settled::Fenced], "settle to tell the first owner that it is fenced", || {
        format!("{settled:?}")
    })?;
    new.write(vec![subject.part(&log, 0, 4, 6)]).await?;

    // Claim the partition while the previous owner has an open transaction.
    old.claim(0).await?;
    let within = match old
        .run_until(vec![subject.part(&log, 0, 6, 8)], (BeforeOrAfterCall::Before, ProtocolCall::Commit))
        .await
    {
        Ok(running) => running,
        Err(outcome) => {
            return Err(ScenarioFailure::new(
                "the transaction to reach the point before commit",
                describe_outcome(&outcome),
            ));
        }
    };
    let early = new.try_claim(0, false).await;
    old.script.resume();
    let finished = within.await;
    let outcome = old.finish_attempt(finished);
    let committed = matches!(outcome, TransactionOutcome::Committed(_));
    let stood = new.claim(0).await?;
    match early {
        Ok(Claim::Claimed(claimed)) if claimed.offset == 6 => {
            ensure(
                !committed,
                "an open transaction to be fenced by a claim that did not wait for it",
                || {
                    format!(
                        "the claim returned offset 6, and the previous owner's transaction 6..8 was {}",
                        describe_outcome(&outcome)
                    )
                },
            )?;
        }
        Ok(Claim::Busy) | Err(_) => {
            ensure(committed, "the owner of an open transaction to commit while a claim waits", || {
                describe_outcome(&outcome)
            })?;
        }
        Ok(other) => {
            return Err(ScenarioFailure::new(
                "a claim to wait for an open transaction, or to return the offset from before it",
                format!("{other:?}"),
            ));
        }
    }
    let expected = if committed { 8 } else { 6 };
    ensure(stood == expected, format!("the next claim to return offset {expected}"), || stood.to_string())?;
    if stood < 8 {
        new.write(vec![subject.part(&log, 0, stood, 8)]).await?;
    }

    // Let both owners write at once, several times. Only the later claim may commit.
    for from in [8, 10, 12, 14] {
        old.claim(0).await?;
        new.claim(0).await?;
        let part = || vec![subject.part(&log, 0, from, from + 2)];
        let (one, other) = (old.build_attempt(part()), new.build_attempt(part()));
        let (one, other) = tokio::join!(one, other);
        let (one, other) = (old.finish_attempt(one), new.finish_attempt(other));
        ensure(
            !matches!(one, TransactionOutcome::Committed(_)),
            "the previous owner's transaction not to commit",
            || describe_outcome(&one),
        )?;
        if !matches!(other, TransactionOutcome::Committed(_)) {
            new.write(part()).await.map_err(|finding| {
                ScenarioFailure::new(
                    finding.expected,
                    format!("{}; before that: {}", finding.seen, describe_outcome(&other)),
                )
            })?;
        }
    }
    subject.expect(&log, &oracle, "after two owners had competed for the partition").await
}

/// Runs [`Scenario::FrozenOwner`](crate::testing::Scenario::FrozenOwner). An owner freezes in the middle of a
/// transaction with its session open. Another must be able to take over, and the first must not commit when
/// it wakes up.
///
/// # Errors
/// Returns a [`ScenarioFailure`] that describes the first failed check.
pub async fn frozen_owner<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    let log = subject.log(1, 8);
    let oracle = subject.oracle(&log, 1).await?;

    for breakpoint in
        [(BeforeOrAfterCall::Before, ProtocolCall::Guard), (BeforeOrAfterCall::Before, ProtocolCall::Commit)]
    {
        subject.fresh(1).await?;
        let mut old = subject.claimed("a", &[0]).await?;
        old.write(vec![subject.part(&log, 0, 0, 2)]).await?;

        let frozen = match old.run_until(vec![subject.part(&log, 0, 2, 6)], breakpoint).await {
            Ok(running) => running,
            Err(outcome) => {
                return Err(ScenarioFailure::new(
                    "the transaction to reach the point at which it is frozen",
                    describe_outcome(&outcome),
                ));
            }
        };

        let mut new = subject.owner("b").await?;
        let offset = new.claim_within(0, subject.inputs.takeover_timeout).await.map_err(|finding| {
            ScenarioFailure::new("the partition of a frozen owner to be taken over", finding.seen)
        })?;
        ensure(offset == 2, "the new owner's claim to return offset 2", || offset.to_string())?;
        new.write(vec![subject.part(&log, 0, 2, 5)]).await?;

        old.script.resume();
        let finished = frozen.await;
        let outcome = old.finish_attempt(finished);
        ensure(
            !matches!(outcome, TransactionOutcome::Committed(_)),
            "the frozen owner's transaction not to commit after the takeover",
            || describe_outcome(&outcome),
        )?;
        let settled = old.settled(&old.steps(&[subject.part(&log, 0, 2, 6)])).await?;
        ensure(settled == [Settled::Fenced], "settle to tell the frozen owner that it is fenced", || {
            format!("{settled:?}")
        })?;

        new.write(vec![subject.part(&log, 0, 5, 8)]).await?;
        subject.expect(&log, &oracle, "after the takeover").await?;
    }
    Ok(())
}

/// Runs [`Scenario::OffsetGoesBack`](crate::testing::Scenario::OffsetGoesBack). After the stored offset is
/// rewound from outside, the owner must not write any further. `Store::settle` and the next claim must report
/// the new state.
///
/// # Errors
/// Returns a [`ScenarioFailure`] that describes the first failed check.
pub async fn offset_goes_back<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    let log = subject.log(1, 10);
    subject.fresh(1).await?;
    let mut owner = subject.claimed("a", &[0]).await?;
    owner.write(vec![subject.part(&log, 0, 0, 6)]).await?;
    let before = subject.rows().await?;
    subject.target.tamper(GROUP, &subject.place(0), Some(3)).await?;
    let stored = subject.offset(0).await?;
    ensure(stored == 3, "Target::tamper to set the stored offset to 3", || stored.to_string())?;
    refused(subject, &mut owner, (&log, 6, 8), "after the offset went back from 6 to 3").await?;
    let rows = subject.rows().await?;
    ensure(rows == before, "no row to be written after the offset went back", || {
        format!("{} rows instead of {}", rows.len(), before.len())
    })?;

    let steps = owner.steps(&[subject.part(&log, 0, 6, 8)]);
    let settled = owner.store.settle(&steps, Uuid::new_v4()).await?;
    let is_reported = match settled.as_slice() {
        [Settled::Mine { offset, .. }] => *offset == 3,
        [Settled::Fenced] => true,
        _ => false,
    };
    ensure(is_reported, "settle to return offset 3 or Fenced", || format!("{settled:?}"))?;
    let offset = owner.claim(0).await?;
    ensure(offset == 3, "the next claim to return the stored offset 3", || offset.to_string())
}
