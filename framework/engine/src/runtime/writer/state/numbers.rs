//! Exposes the ever-growing numbers in a writer's state to the model check. The check renumbers them, so that
//! it recognizes a state that recurs with higher numbers.

use super::*;
use crate::runtime::growing_numbers::GrowingNumber;

impl WriterState {
    /// Passes every claim number and fence to `show`, which may replace it. Resets the counters that only
    /// lengthen a back-off.
    pub(crate) fn numbers(&mut self, show: &mut dyn FnMut(GrowingNumber<'_>)) {
        for (place, partition_state) in &mut self.partition_states {
            show(GrowingNumber::Claim(&mut partition_state.claim));
            show(GrowingNumber::Fence(place, &mut partition_state.fence));
        }
        for run in &mut self.queue {
            run.attempts = 0;
            for held in &mut run.held {
                show(GrowingNumber::Claim(&mut held.claim));
                show(GrowingNumber::Fence(held.part.topic_partition(), &mut held.fence));
            }
        }
        let leaving = std::mem::take(&mut self.leaving).into_iter().map(|(place, mut claim)| {
            show(GrowingNumber::Claim(&mut claim));
            (place, claim)
        });
        self.leaving = leaving.collect();
    }
}
