//! The scenario that writes many partitions concurrently.

use std::time::Duration;

use futures_util::future::join_all;
use oncesink_engine::Sink;
use oncesink_engine::internal::attempt::TransactionOutcome;

use super::super::report::ScenarioFailure;
use super::super::scripted::{BeforeOrAfterCall, ProtocolCall};
use super::super::subject::{ConnectorUnderTest, TestTopic, same_rows};
use super::super::target::Target;

/// How long a transaction is held open while another one may be waiting for its locks.
const OVERLAP: Duration = Duration::from_millis(500);

/// Runs [`Scenario::EightPartitions`](crate::testing::Scenario::EightPartitions). Eight owners concurrently
/// write one partition each. Then a single owner writes all eight in each transaction. Finally, two
/// overlapping transactions write the same key from different partitions.
///
/// # Errors
/// Returns a [`ScenarioFailure`] that describes the first failed check.
pub async fn eight_partitions<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    different_keys(subject).await?;
    shared_key(subject, false).await?;
    shared_key(subject, true).await
}

async fn different_keys<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    let (log, apart) = (subject.log(8, 30), 20);
    let oracle = subject.oracle(&log, 30).await?;
    subject.fresh(8).await?;
    let mut owners = Vec::new();
    for partition in 0..8 {
        owners.push((partition, subject.claimed(&format!("owner {partition}"), &[partition]).await?));
    }
    let (subject, log) = (&*subject, &log);
    let written = join_all(owners.iter_mut().map(|(partition, owner)| async move {
        for from in (0..apart).step_by(5) {
            owner.write(vec![subject.part(log, *partition, from, from + 5)]).await?;
        }
        Ok::<_, ScenarioFailure>(())
    }));
    written.await.into_iter().collect::<Result<Vec<_>, _>>()?;
    drop(owners);

    let all: Vec<i32> = (0..8).collect();
    let mut owner = subject.claimed("one for all", &all).await?;
    for from in (apart..30).step_by(5) {
        owner.write(all.iter().map(|p| subject.part(log, *p, from, from + 5)).collect()).await?;
    }
    subject.expect(log, &oracle, "after eight partitions were written concurrently").await
}

/// Checks that two overlapping transactions with the same key have the result of one of their serial orders.
/// With `is_stored`, partition 2 has written the key before.
async fn shared_key<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
    is_stored: bool,
) -> Result<(), ScenarioFailure> {
    let first = subject.message(1);
    let again = subject.inputs.again.as_ref().map_or_else(|| first.clone(), |make| make(1));
    let messages = [(0, vec![first.clone()]), (1, vec![again]), (2, vec![first])].into();
    let log = TestTopic { messages, ..TestTopic::default() };
    let earlier: &[i32] = if is_stored { &[2] } else { &[] };
    write_in_order(subject, &log, earlier).await?;
    write_overlapping(subject, &log).await?;
    let seen = subject.rows().await?;
    let mut expected = Vec::new();
    for order in [[0, 1], [1, 0]] {
        write_in_order(subject, &log, &[earlier, &order].concat()).await?;
        expected = subject.rows().await?;
        if expected == seen {
            break;
        }
    }
    let after = "after two partitions wrote the same key at the same time (a sink that reads before it writes \
                 needs Isolation::Serializable or SELECT ... FOR UPDATE)";
    same_rows(&expected, &seen, after)
}

/// Writes the first record of each of these partitions to a fresh target.
async fn write_in_order<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
    log: &TestTopic,
    partitions: &[i32],
) -> Result<(), ScenarioFailure> {
    subject.fresh(3).await?;
    let mut owner = subject.claimed("serial", partitions).await?;
    for partition in partitions {
        owner.write(vec![subject.part(log, *partition, 0, 1)]).await?;
    }
    Ok(())
}

/// Writes partition 1 while the transaction of partition 0 has written its record but has not committed.
async fn write_overlapping<T: Target, K: Sink<T::Store>>(
    subject: &ConnectorUnderTest<T, K>,
    log: &TestTopic,
) -> Result<(), ScenarioFailure> {
    let parts = |partition| vec![subject.part(log, partition, 0, 1)];
    let (mut first, mut second) =
        (subject.claimed("first", &[0]).await?, subject.claimed("second", &[1]).await?);
    let open = first.run_until(parts(0), (BeforeOrAfterCall::Before, ProtocolCall::Guard)).await;

    let (second_ended, has_second_ended) = tokio::sync::oneshot::channel::<()>();
    let write_second = async {
        let written = second.write(parts(1)).await;
        drop(second_ended);
        written
    };
    let finish_first = async {
        let _ = tokio::time::timeout(OVERLAP, has_second_ended).await;
        let outcome = match open {
            Ok(open) => {
                first.script.resume();
                first.finish_attempt(open.await)
            }
            Err(outcome) => outcome,
        };
        if matches!(outcome, TransactionOutcome::Committed(_)) { Ok(()) } else { first.write(parts(0)).await }
    };

    tokio::try_join!(write_second, finish_first).map(drop)
}
