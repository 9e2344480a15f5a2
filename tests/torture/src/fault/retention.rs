//! Deletes all records below the stored offsets, as a short retention would.

use async_trait::async_trait;

use super::{Fault, Kind, StepError};
use crate::testbed::Testbed;

pub(crate) const KIND: Kind =
    Kind::new("records_deleted", 8, |_| Box::new(Retention { before: Vec::new() })).at_least_minutes(10);

struct Retention {
    /// The stored offsets at the time of the deletion.
    before: Vec<i64>,
}

#[async_trait(?Send)]
impl Fault for Retention {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let topic = testbed.ledger.topic;
        self.before = testbed.stored().await;
        for (partition, stored) in (0..).zip(&self.before) {
            testbed.kafka.delete_records(topic, partition, *stored).await;
        }
        testbed.log(&format!("{topic} begins at {:?}", self.before));
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let topic = testbed.ledger.topic;
        for (partition, stored) in (0..).zip(&self.before) {
            let start = testbed.kafka.watermarks(topic, partition).await.start;
            if start < *stored {
                return Err(StepError(format!("{topic}/{partition} begins at {start}, not at {stored}")));
            }
        }
        Ok(())
    }

    async fn heal(&mut self, _: &mut Testbed) -> Result<(), StepError> {
        Ok(())
    }
}
