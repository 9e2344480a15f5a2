//! The numbers in the partitions' states that only grow, for the model of the protocol: it must know a state again that comes back with higher ones.

use super::*;
use crate::runtime::growing_numbers::Number;

impl Partitions {
    /// Shows every claim number, tenure and fence, to be read or replaced. Time stands still, and whatever it would count begins anew.
    pub(crate) fn numbers(&mut self, show: &mut dyn FnMut(Number<'_>)) {
        self.now = Duration::ZERO;
        for (place, partition) in &mut self.map {
            (partition.attempts, partition.broken_since, partition.other) = (0, None, None);
            partition.fenced.clear();
            show(Number::Claim(&mut partition.claim));
            show(Number::Tenure(&mut partition.tenure));
            for fence in [&mut partition.fence, &mut partition.seen].into_iter().flatten() {
                show(Number::Fence(place, fence));
            }
        }
        show(Number::LastClaim(&mut self.last_claim));
    }
}
