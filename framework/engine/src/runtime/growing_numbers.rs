//! Lets the model check renumber the ever-growing numbers in the states of the supervisor and the writers.

use crate::clients::kafka::{AssignmentEpoch, ClaimNumber};
use crate::model::record::TopicPartition;
use crate::model::store::Fence;

/// A mutable reference to a counter or a fence in a state.
pub(crate) enum CounterOrFenceRef<'a> {
    Claim(&'a mut ClaimNumber),
    /// The highest claim number issued so far.
    LastClaim(&'a mut u64),
    Tenure(&'a mut AssignmentEpoch),
    /// The highest tenure issued so far.
    LastTenure(&'a mut u64),
    Fence(&'a TopicPartition, &'a mut Fence),
}
