//! Exposes the ever-growing numbers in a writer's state to the model check. The check renumbers them, so that
//! it recognizes a state that recurs with higher numbers.

use super::*;
use crate::runtime::growing_numbers::CounterOrFenceRef;

impl WriterState {
    /// Passes every claim number and fence to `show`, which may replace it. Resets the counters that only
    /// lengthen a back-off.
    pub(crate) fn numbers(&mut self, show: &mut dyn FnMut(CounterOrFenceRef<'_>)) {
        for (place, partition) in &mut self.partitions {
            show(CounterOrFenceRef::Claim(&mut partition.claim));
            show(CounterOrFenceRef::Fence(place, &mut partition.fence));
        }
        for transaction in &mut self.queue {
            transaction.attempts = 0;
            for claimed in &mut transaction.parts {
                show(CounterOrFenceRef::Claim(&mut claimed.claim));
                show(CounterOrFenceRef::Fence(claimed.part.topic_partition(), &mut claimed.fence));
            }
        }
        let leaving = std::mem::take(&mut self.pending_releases).into_iter().map(|(place, mut claim)| {
            show(CounterOrFenceRef::Claim(&mut claim));
            (place, claim)
        });
        self.pending_releases = leaving.collect();
    }
}
