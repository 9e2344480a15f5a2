//! Exposes the ever-growing numbers in a writer's state to the model check. The check renumbers them, so that
//! it recognizes a state that recurs with higher numbers.

use super::*;
use crate::runtime::growing_numbers::Number;

impl WriterState {
    /// Passes every claim number and fence to `show`, which may replace it. Resets the counters that only
    /// lengthen a back-off.
    pub(crate) fn numbers(&mut self, show: &mut dyn FnMut(Number<'_>)) {
        for (place, intake) in &mut self.intakes {
            show(Number::Claim(&mut intake.claim));
            show(Number::Fence(place, &mut intake.fence));
        }
        for run in &mut self.queue {
            run.attempts = 0;
            for held in &mut run.held {
                show(Number::Claim(&mut held.claim));
                show(Number::Fence(held.part.topic_partition(), &mut held.fence));
            }
        }
        let leaving = std::mem::take(&mut self.leaving).into_iter().map(|(place, mut claim)| {
            show(Number::Claim(&mut claim));
            (place, claim)
        });
        self.leaving = leaving.collect();
    }
}
