//! Scenarios for bad records and for the classification of failures.

use oncesink_engine::config::OnBadRecord;
use oncesink_engine::internal::attempt::{TransactionOutcome, open_on};
use oncesink_engine::store::Store;
use oncesink_engine::{Class, Sink};

use super::super::message::TestRecord;
use super::super::owner::describe_outcome;
use super::super::report::{ScenarioFailure, ensure};
use super::super::scripted::{BeforeOrAfterCall, ProtocolCall, ScriptedStore};
use super::super::subject::{ConnectorUnderTest, GROUP, same_rows};
use super::super::target::Target;

/// The default value of a bad record, which is neither JSON nor UTF-8.
const GARBAGE: &[u8] = b"\xff\xfe no record \x00";

/// The message for a record that should have been rejected but was committed.
const BAD_RECORD_COMMITTED: &str = "committed: the record was counted as written. Use .bad(make) to provide a record that the connector \
     rejects. If it accepts every record, declare that with .differs(..)";

fn bad_message<T: Target, K: Sink<T::Store>>(subject: &ConnectorUnderTest<T, K>, n: u64) -> TestRecord {
    match &subject.inputs.bad {
        Some(make) => make(n),
        None => TestRecord { value: Some(GARBAGE.to_vec()), ..subject.message(n) },
    }
}

/// Runs [`Scenario::OneBadRecord`](crate::testing::Scenario::OneBadRecord). A bad record must be found at any
/// position in its batch. It must be stored as a dead letter in the same transaction, and all other records
/// must be written. Under the `stop` policy, no offset may advance.
///
/// # Errors
/// Returns a [`ScenarioFailure`] that describes the first failed check.
pub async fn one_bad_record<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    const RECORDS: i64 = 12;
    for at in [0, 5, RECORDS - 1] {
        let mut log = subject.log(2, RECORDS);
        // The expected rows come from the same log with that record set aside before the connector sees it.
        let mut good = log.clone();
        good.aside.insert((0, at));
        let oracle = subject.oracle(&good, RECORDS).await?;
        let bad = bad_message(subject, 1_000_000 + at as u64);
        if let Some(message) = log.messages.get_mut(&0).and_then(|messages| messages.get_mut(at as usize)) {
            *message = bad;
        }
        subject.fresh(2).await?;
        let mut owner = subject.claimed("a", &[0, 1]).await?;
        let parts = || vec![subject.part(&log, 0, 0, RECORDS), subject.part(&log, 1, 0, RECORDS)];

        owner.policy = OnBadRecord::Stop;
        let outcome = owner.run_attempt(parts()).await;
        let found = match &outcome {
            TransactionOutcome::Bad(bad) => {
                bad.iter().all(|bad| bad.place == subject.place(0) && bad.offset == at)
            }
            TransactionOutcome::RolledBack(failure) => failure.class == Class::BadRecord,
            _ => false,
        };
        let expected = format!("the batch to be rejected because of the bad record at offset {at}");
        ensure(found, expected, || match &outcome {
            TransactionOutcome::Committed(_) => BAD_RECORD_COMMITTED.to_owned(),
            other => describe_outcome(other),
        })?;
        for partition in [0, 1] {
            let offset = subject.offset(partition).await?;
            ensure(offset == 0, "the offsets to be unchanged after a batch was rejected", || {
                offset.to_string()
            })?;
        }
        same_rows(&[], &subject.rows().await?, "after a batch was rejected")?;

        owner.policy = OnBadRecord::DeadLetter;
        owner.write(parts()).await?;
        subject.expect(&good, &oracle, &format!("with a bad record at offset {at}")).await?;
    }
    Ok(())
}

/// Runs [`Scenario::ErrorClasses`](crate::testing::Scenario::ErrorClasses). A lost connection, a row locked
/// by another session and an unknown topic must each be reported as such, and must leave no data.
///
/// # Errors
/// Returns a [`ScenarioFailure`] that describes the first failed check.
pub async fn error_classes<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    let log = subject.log(1, 8);
    let oracle = subject.oracle(&log, 8).await?;
    subject.fresh(1).await?;
    let mut owner = subject.claimed("a", &[0]).await?;

    // End the session in the middle of a transaction. If the next call fails, the failure must be retryable.
    // Ending a session that is already gone must succeed.
    let session = owner.store.connect().await?;
    let mut tx = owner.store.begin(session, K::STATEMENTS).await?;
    let steps = owner.steps(&[subject.part(&log, 0, 0, 2)]);
    owner.store.advance(&mut tx, &steps).await?;
    let id = <ScriptedStore<T::Store> as Store>::tx_session_id(&tx);
    owner.store.end_session(id.clone()).await?;
    if let Err(failure) = owner.store.guard(&mut tx).await {
        let right = matches!(failure.class, Class::Transient | Class::Timeout | Class::WrongServer);
        ensure(
            right,
            "a lost connection to be a transient failure, so that the same records are retried",
            || format!("class {}: {failure}", failure.class.label()),
        )?;
    }
    drop(tx);
    owner.store.end_session(id).await?;
    owner.claim(0).await?;
    same_rows(&[], &subject.rows().await?, "after a session was ended")?;
    owner.write(vec![subject.part(&log, 0, 0, 2)]).await?;

    // While another transaction locks the offset row, no record may be blamed and no owner fenced.
    let holds = match owner
        .run_until(vec![subject.part(&log, 0, 2, 4)], (BeforeOrAfterCall::Before, ProtocolCall::Guard))
        .await
    {
        Ok(running) => running,
        Err(outcome) => {
            return Err(ScenarioFailure::new(
                "the transaction to reach the point after write",
                describe_outcome(&outcome),
            ));
        }
    };
    let script = std::sync::Arc::clone(&owner.script);
    let second = tokio::time::timeout(
        std::time::Duration::from_secs(3),
        owner.run_attempt(vec![subject.part(&log, 0, 2, 4)]),
    );
    let second = second.await;
    let (right, overtaken) = match &second {
        // The attempt was still waiting for the lock and was dropped, as after a timeout in the framework.
        Err(_) => (true, false),
        Ok(TransactionOutcome::Contended(places)) => {
            (places.is_empty() || *places == [subject.place(0)], false)
        }
        Ok(TransactionOutcome::RolledBack(failure)) => {
            (matches!(failure.class, Class::Transient | Class::Timeout | Class::SickObject), false)
        }
        // In a store without locks, the second transaction wins and the first must fail.
        Ok(outcome) => (matches!(outcome, TransactionOutcome::Committed(_)), true),
    };
    ensure(
        right,
        "a transaction whose offset row is locked to wait, to report the lock, or to commit first",
        || second.as_ref().map_or_else(|_| "no answer".to_owned(), describe_outcome),
    )?;
    script.resume();
    let finished = holds.await;
    let outcome = owner.finish_attempt(finished);
    let expected =
        if overtaken { "not to commit, because another one committed before it" } else { "to commit" };
    ensure(
        matches!(outcome, TransactionOutcome::Committed(_)) != overtaken,
        format!("the transaction that began first {expected}"),
        || describe_outcome(&outcome),
    )?;

    // Advancing the offset of an unregistered topic must report a mismatch, not a failure.
    let mut unregistered = steps;
    for step in &mut unregistered {
        step.place = crate::TopicPartition::new("oncesink_kit_unknown", 0);
    }
    let session = owner.store.connect().await?;
    let mut tx = owner.store.begin(session, K::STATEMENTS).await?;
    let matched = owner.store.advance(&mut tx, &unregistered).await?;
    owner.store.rollback(tx).await;
    ensure(matched == [false], "advance to report a mismatch for an offset row that does not exist", || {
        format!("{matched:?}")
    })?;
    owner.write(vec![subject.part(&log, 0, 4, 8)]).await?;
    subject.expect(&log, &oracle, "after all the failures").await?;
    drop(owner);
    missing_tables(subject).await
}

/// Checks that a connector fails to open when its tables are missing. An operator must fix this, so the
/// failure must not be transient or blame a record.
async fn missing_tables<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    if !subject.inputs.checks_tables || !subject.target.without_tables().await? {
        return Ok(());
    }
    let store = std::sync::Arc::new(subject.target.store(GROUP).await?);
    let session = store.connect().await?;
    let topics = [subject.inputs.topic.to_string()].into();
    let opened = open_on::<T::Store, K>(&store, session, subject.config()?, &topics).await;
    match opened {
        Ok(_) => Err(ScenarioFailure::new(
            "open to fail when the connector's tables are missing",
            "open succeeded",
        )),
        Err(failure) => ensure(
            matches!(failure.class, Class::Fatal | Class::StaleCatalog | Class::SickObject),
            "a missing table to be a fatal failure of open",
            || format!("class {}: {failure}", failure.class.label()),
        ),
    }
}
