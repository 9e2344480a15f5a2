//! Adds partitions to the small topic. It grows from two to eight the first time, and by one after that.

use async_trait::async_trait;

use super::{Fault, Kind, StepError};
use crate::run::Direction;
use crate::testbed::{SECOND, Testbed};

pub(crate) const KIND: Kind = Kind::new("topic_grown", 15, |_| Box::new(Grown))
    .at_least_minutes(10)
    .in_directions(Direction::FROM_KAFKA);

struct Grown;

#[async_trait(?Send)]
impl Fault for Grown {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let total = (testbed.second.partitions() + 1).max(8);
        testbed.kafka.grow(SECOND, total).await;
        testbed.log(&format!("{SECOND} has {total} partitions"));
        testbed.second.grow(total);
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let total = testbed.second.partitions() as usize;
        let all = async || {
            let stored = testbed.stored_of(SECOND).await;
            stored.len() == total && stored.iter().all(|stored| *stored > 0)
        };
        testbed.wait_until("rows come from all new partitions", all).await
    }

    async fn heal(&mut self, _: &mut Testbed) -> Result<(), StepError> {
        Ok(())
    }
}
