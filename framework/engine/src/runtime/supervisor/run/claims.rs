//! Collects the claims that the state machine asks for, and passes them to the [`Claimer`].

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::clients::kafka::ClaimNumber;
use crate::model::record::TopicPartition;
use crate::model::store::Store;
use crate::runtime::supervisor::claimer::{ClaimRequest, Claimer, DeadLetterRangeCache};
use crate::runtime::supervisor::state::PartitionMachine;

pub(super) struct ClaimQueue<S: Store> {
    claimer: Arc<Claimer<S>>,
    /// The claims to start, by their number of attempts. The claims from one burst of events share a
    /// transaction.
    pending: BTreeMap<u32, Vec<ClaimRequest>>,
}

impl<S: Store> ClaimQueue<S> {
    pub(super) fn new(claimer: Claimer<S>) -> Self {
        Self { claimer: Arc::new(claimer), pending: BTreeMap::new() }
    }

    pub(super) fn push(&mut self, place: TopicPartition, claim: ClaimNumber, attempts: u32) {
        self.claimer.current.set(&place, claim);
        self.pending.entry(attempts).or_default().push(ClaimRequest { place, claim });
    }

    pub(super) fn start_pending(&mut self) {
        for (attempts, claims) in std::mem::take(&mut self.pending) {
            tokio::spawn(Arc::clone(&self.claimer).claim(claims, attempts));
        }
    }

    /// Stops the retries of the claims that the state machine has given up.
    pub(super) fn cancel_outdated(&self, partitions: &PartitionMachine) {
        self.claimer.current.retain(|place, claim| partitions.is_current(place, claim));
    }

    /// Returns whether a claim of this run has found the partition at its first offset.
    pub(super) fn has_read_from_beginning(&self, place: &TopicPartition) -> bool {
        self.claimer.read_from_beginning.contains(place)
    }

    /// Returns the ranges of `resume --dead-letter` that the claims have found.
    pub(super) fn dead_letter_ranges(&self) -> &DeadLetterRangeCache {
        &self.claimer.ranges
    }
}
