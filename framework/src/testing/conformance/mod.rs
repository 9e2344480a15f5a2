//! The scenarios as individual functions, which work with any [`Target`] and any connector for its store.
//!
//! Each function resets the target, writes through the store and the connector as a writer does, and reads
//! the result back through the [`Target`]. On a mismatch it returns what it expected and what it saw.
//! [`Scenario::reason`] explains why each scenario matters.

mod atomicity;
mod bad;
mod doubt;
mod fence;
mod interrupted;
mod keys;
mod limit;
mod many;
mod start;

pub use atomicity::{dropped_transaction, rows_and_offsets_together};
pub use bad::{error_classes, one_bad_record};
pub use doubt::in_doubt;
pub use fence::{frozen_owner, offset_goes_back, same_step_twice, two_owners};
pub use interrupted::{cancelled, killed};
pub use keys::{delete_then_insert, extremes, same_key_twice};
pub use limit::batch_at_limit;
pub use many::eight_partitions;
pub use start::{another_identity, first_claim};

use oncesink_engine::Sink;

use super::report::ScenarioFailure;
use super::scenario::Scenario;
use super::subject::ConnectorUnderTest;
use super::target::Target;

/// Runs the function of a scenario.
///
/// # Errors
/// Returns a [`ScenarioFailure`] that describes the first failed check.
pub async fn run<T: Target, K: Sink<T::Store>>(
    scenario: Scenario,
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    match scenario {
        Scenario::RowsAndOffsetsTogether => rows_and_offsets_together(subject).await,
        Scenario::DroppedTransaction => dropped_transaction(subject).await,
        Scenario::SameStepTwice => same_step_twice(subject).await,
        Scenario::TwoOwners => two_owners(subject).await,
        Scenario::FrozenOwner => frozen_owner(subject).await,
        Scenario::InDoubt => in_doubt(subject).await,
        Scenario::EightPartitions => eight_partitions(subject).await,
        Scenario::OffsetGoesBack => offset_goes_back(subject).await,
        Scenario::FirstClaim => first_claim(subject).await,
        Scenario::AnotherIdentity => another_identity(subject).await,
        Scenario::ErrorClasses => error_classes(subject).await,
        Scenario::OneBadRecord => one_bad_record(subject).await,
        Scenario::SameKeyTwice => same_key_twice(subject).await,
        Scenario::DeleteThenInsert => delete_then_insert(subject).await,
        Scenario::Extremes => extremes(subject).await,
        Scenario::BatchAtLimit => batch_at_limit(subject).await,
        Scenario::Cancelled => cancelled(subject).await,
        Scenario::Killed => killed(subject).await,
    }
}
