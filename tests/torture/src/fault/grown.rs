//! The small topic grows: from two partitions to eight, and by one each further time.

use async_trait::async_trait;

use super::{Fault, Kind, StepError};
use crate::arena::{Arena, SECOND};
use crate::run::Direction;

pub(crate) const KIND: Kind =
    Kind::new("topic_grown", 15, |_| Box::new(Grown)).at_least_minutes(10).going(Direction::FROM_KAFKA);

struct Grown;

#[async_trait(?Send)]
impl Fault for Grown {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let total = (arena.second.partitions() + 1).max(8);
        arena.kafka.grow(SECOND, total).await;
        arena.say(&format!("{SECOND} has {total} partitions"));
        arena.second.grow(total);
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let total = arena.second.partitions() as usize;
        let all = async || {
            let stored = arena.stored_of(SECOND).await;
            stored.len() == total && stored.iter().all(|stored| *stored > 0)
        };
        arena.until("rows come from all new partitions", all).await
    }

    async fn heal(&mut self, _: &mut Arena) -> Result<(), StepError> {
        Ok(())
    }
}
