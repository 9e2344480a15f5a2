//! Scenarios for atomicity: rows and offsets become visible together or not at all.

use oncesink_engine::internal::attempt::TransactionOutcome;
use oncesink_engine::store::Store;
use oncesink_engine::{Failure, Sink};

use super::super::owner::describe_outcome;
use super::super::report::{ScenarioFailure, ensure};
use super::super::scripted::{BREAKPOINTS, BeforeOrAfterCall, ProtocolCall, describe_breakpoint};
use super::super::subject::{ConnectorUnderTest, same_rows};
use super::super::target::Target;

/// Runs [`Scenario::RowsAndOffsetsTogether`](crate::testing::Scenario::RowsAndOffsetsTogether). Other
/// sessions must see neither rows nor offsets before COMMIT, and both after it. Every record that is counted
/// as written must change the stored data.
///
/// # Errors
/// Returns a [`ScenarioFailure`] that describes the first failed check.
pub async fn rows_and_offsets_together<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    subject.fresh(2).await?;
    let log = subject.log(2, 8);
    let mut owner = subject.claimed("a", &[0, 1]).await?;
    let before = subject.rows().await?;
    ensure(before.is_empty(), "a new target to have no rows", || format!("{} rows", before.len()))?;

    owner.script.stop_at(
        BREAKPOINTS
            .into_iter()
            .filter(|breakpoint| *breakpoint != (BeforeOrAfterCall::After, ProtocolCall::Commit)),
    );
    let script = std::sync::Arc::clone(&owner.script);
    let mut running = owner.build_attempt(vec![subject.part(&log, 0, 0, 3), subject.part(&log, 1, 0, 2)]);
    let finished = loop {
        let breakpoint = tokio::select! {
            biased;
            finished = &mut running => break finished,
            breakpoint = script.reached() => breakpoint,
        };
        let when = describe_breakpoint(breakpoint);
        for partition in [0, 1] {
            let offset = subject.offset(partition).await?;
            ensure(
                offset == 0,
                format!(
                    "{when}, before COMMIT: another connection to see the old offset of partition \
                     {partition}"
                ),
                || format!("offset {offset} is already stored, although its rows are not"),
            )?;
        }
        same_rows(
            &before,
            &subject.rows().await?,
            &format!("{when}, before COMMIT, as another connection sees it"),
        )?;
        script.resume();
    };
    owner.script.stop_at([]);
    drop(running);
    let outcome = owner.finish_attempt(finished);
    ensure(
        matches!(outcome, TransactionOutcome::Committed(_)),
        "a batch of five records to be committed",
        || describe_outcome(&outcome),
    )?;
    for (partition, to) in [(0, 3), (1, 2)] {
        let offset = subject.offset(partition).await?;
        ensure(
            offset == to,
            format!("after COMMIT: the offset of partition {partition} to be {to}"),
            || offset.to_string(),
        )?;
    }
    let mut rows = subject.rows().await?;
    ensure(!rows.is_empty(), "after COMMIT: the rows of five records to be stored", || "none".to_owned())?;

    for (partition, from) in [(0, 3), (1, 2), (0, 4), (1, 3)] {
        owner.write(vec![subject.part(&log, partition, from, from + 1)]).await?;
        let next = subject.rows().await?;
        ensure(
            next != rows,
            format!("record {from} of partition {partition} to change what is stored"),
            || {
                format!(
                    "the same {} rows as before. Either the record was counted as written but changed \
                     nothing, or the query of .rows(..) does not show the change",
                    rows.len()
                )
            },
        )?;
        rows = next;
    }
    Ok(())
}

/// Runs [`Scenario::DroppedTransaction`](crate::testing::Scenario::DroppedTransaction). A transaction that is
/// dropped or rolled back before COMMIT must leave no changes.
///
/// # Errors
/// Returns a [`ScenarioFailure`] that describes the first failed check.
pub async fn dropped_transaction<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    let log = subject.log(1, 6);
    let oracle = subject.oracle(&log, 6).await?;
    subject.fresh(1).await?;
    let mut owner = subject.claimed("a", &[0]).await?;
    owner.write(vec![subject.part(&log, 0, 0, 2)]).await?;
    let before = subject.rows().await?;
    let before_commit = |(_, point): &_| *point < ProtocolCall::Commit && *point != ProtocolCall::DeadLetters;
    for breakpoint in BREAKPOINTS
        .into_iter()
        .filter(before_commit)
        .chain([(BeforeOrAfterCall::Before, ProtocolCall::Commit)])
    {
        let when = format!("dropped {}", describe_breakpoint(breakpoint));
        let part = subject.part(&log, 0, 2, 6);
        match owner.run_until(vec![part], breakpoint).await {
            Ok(running) => drop(running),
            Err(outcome) => {
                return Err(ScenarioFailure::new(
                    format!("the transaction to reach the point {}", describe_breakpoint(breakpoint)),
                    describe_outcome(&outcome),
                ));
            }
        }
        // The claim waits for any locks that the dropped session still holds.
        let offset = owner.claim(0).await?;
        ensure(offset == 2, format!("{when}: the next claim to return offset 2"), || offset.to_string())?;
        same_rows(&before, &subject.rows().await?, &when)?;
    }

    // An explicit rollback must return a reusable session and leave no changes.
    let session = owner.store.connect().await?;
    let mut tx = owner.store.begin(session, K::STATEMENTS).await?;
    let steps = owner.steps(&[subject.part(&log, 0, 2, 6)]);
    let matched = owner.store.advance(&mut tx, &steps).await?;
    ensure(matched == [true], "advance to match the stored offset", || format!("{matched:?}"))?;
    let session = owner.store.rollback(tx).await;
    let session = session.ok_or_else(|| {
        ScenarioFailure::new(
            "a session that can be used again after a rollback",
            "rollback returned no session",
        )
    })?;
    let tx = owner
        .store
        .begin(session, K::STATEMENTS)
        .await
        .map_err(|f: Failure| f.context("begin after a rollback"))?;
    owner.store.rollback(tx).await;
    let offset = subject.offset(0).await?;
    ensure(offset == 2, "after a rollback: the offset to be unchanged", || offset.to_string())?;
    owner.write(vec![subject.part(&log, 0, 2, 6)]).await?;
    subject.expect(&log, &oracle, "after the records of the dropped transactions were written again").await
}
