//! The scenario that writes many partitions concurrently.

use futures_util::future::join_all;
use oncesink_engine::Sink;

use super::super::report::ScenarioFailure;
use super::super::subject::ConnectorUnderTest;
use super::super::target::Target;

/// Runs [`Scenario::EightPartitions`](crate::testing::Scenario::EightPartitions). Eight owners concurrently
/// write one partition each. Then a single owner writes all eight in each transaction.
///
/// # Errors
/// Returns a [`ScenarioFailure`] that describes the first failed check.
pub async fn eight_partitions<T: Target, K: Sink<T::Store>>(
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
