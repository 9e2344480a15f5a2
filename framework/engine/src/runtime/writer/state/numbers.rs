//! Exposes the ever-growing numbers in a writer's state to the model check. The check renumbers them, so that
//! it recognizes a state that recurs with higher numbers.

use super::*;
use crate::runtime::growing_numbers::CounterOrFenceRef;

impl WriterState {
    /// Passes every claim number and fence to `show`, which may replace it. Resets the counters that only
    /// lengthen a back-off.
    pub(crate) fn numbers(&mut self, show: &mut dyn FnMut(CounterOrFenceRef<'_>)) {
        for (place, partition_state) in &mut self.partition_states {
            show(CounterOrFenceRef::Claim(&mut partition_state.claim));
            show(CounterOrFenceRef::Fence(place, &mut partition_state.fence));
        }
        for run in &mut self.queue {
            run.attempts = 0;
            for held in &mut run.held {
                show(CounterOrFenceRef::Claim(&mut held.claim));
                show(CounterOrFenceRef::Fence(held.part.topic_partition(), &mut held.fence));
            }
        }
        let leaving = std::mem::take(&mut self.leaving).into_iter().map(|(place, mut claim)| {
            show(CounterOrFenceRef::Claim(&mut claim));
            (place, claim)
        });
        self.leaving = leaving.collect();
    }
}
