//! The log is cut off right behind what is written, as short retention does it.

use async_trait::async_trait;

use super::{Fault, Kind, StepError};
use crate::arena::Arena;

pub(crate) const KIND: Kind =
    Kind::new("records_deleted", 8, |_| Box::new(Retention { before: Vec::new() })).at_least_minutes(10);

struct Retention {
    /// Stored offsets at the cut.
    before: Vec<i64>,
}

#[async_trait(?Send)]
impl Fault for Retention {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let topic = arena.ledger.topic;
        self.before = arena.stored().await;
        for (partition, stored) in (0..).zip(&self.before) {
            arena.kafka.delete_records(topic, partition, *stored).await;
        }
        arena.say(&format!("{topic} begins at {:?}", self.before));
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let topic = arena.ledger.topic;
        for (partition, stored) in (0..).zip(&self.before) {
            let start = arena.kafka.watermarks(topic, partition).await.start;
            if start < *stored {
                return Err(StepError(format!("{topic}/{partition} begins at {start}, not at {stored}")));
            }
        }
        Ok(())
    }

    async fn heal(&mut self, _: &mut Arena) -> Result<(), StepError> {
        Ok(())
    }
}
