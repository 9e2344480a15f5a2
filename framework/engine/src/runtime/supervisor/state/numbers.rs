//! Exposes the ever-growing counters in the partitions' state to the model checker, which must recognize a
//! state that recurs with higher numbers.

use super::*;
use crate::runtime::growing_numbers::CounterOrFenceRef;

impl PartitionMachine {
    /// Calls `show` with every claim number, assignment epoch and fence, so that it can read or replace them.
    /// It also resets the time and the failure counters.
    pub(crate) fn numbers(&mut self, show: &mut dyn FnMut(CounterOrFenceRef<'_>)) {
        self.now = Duration::ZERO;
        for (place, partition) in &mut self.partitions {
            (partition.attempts, partition.read_errors, partition.other_owner) = (0, None, None);
            partition.fenced_at.clear();
            show(CounterOrFenceRef::Claim(&mut partition.claim));
            show(CounterOrFenceRef::Tenure(&mut partition.assignment_epoch));
            for fence in [&mut partition.fence, &mut partition.seen_fence].into_iter().flatten() {
                show(CounterOrFenceRef::Fence(place, fence));
            }
        }
        show(CounterOrFenceRef::LastClaim(&mut self.last_claim));
    }
}
