//! Lets the model check renumber the ever-growing numbers in the states of the supervisor and the writers.

use crate::clients::kafka::{ClaimNumber, Tenure};
use crate::model::record::TopicPartition;
use crate::model::store::Fence;

/// A number in a state, to be read or replaced.
pub(crate) enum Number<'a> {
    Claim(&'a mut ClaimNumber),
    /// The highest claim number that was given.
    LastClaim(&'a mut u64),
    Tenure(&'a mut Tenure),
    /// The highest tenure that was given.
    LastTenure(&'a mut u64),
    Fence(&'a TopicPartition, &'a mut Fence),
}
