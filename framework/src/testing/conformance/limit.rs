//! The scenario for a batch that is too large for a single statement.

use oncesink_engine::Sink;

use super::super::report::ScenarioFailure;
use super::super::subject::ConnectorUnderTest;
use super::super::target::Target;

/// Runs [`Scenario::BatchAtLimit`](crate::testing::Scenario::BatchAtLimit). A batch that exceeds a
/// statement's limits on parameters and rows must give the same result as many small batches.
///
/// # Errors
/// Returns a [`ScenarioFailure`] that describes the first failed check.
pub async fn batch_at_limit<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    let records = subject.inputs.large as i64;
    let log = subject.log(1, records);
    // 997 is prime, so these batches do not line up with the chunks that a connector is likely to use.
    let oracle = subject.oracle(&log, 997).await?;
    subject.fresh(1).await?;
    let mut owner = subject.claimed("a", &[0]).await?;
    owner.write(vec![subject.part(&log, 0, 0, records)]).await?;
    subject.expect(&log, &oracle, &format!("after a batch of {records} records")).await
}
