//! Restarts the instances one after another, as an upgrade does.

use async_trait::async_trait;

use super::{Fault, Kind, StepError};
use crate::testbed::Testbed;

pub(crate) const KIND: Kind = Kind::new("rolling_restart", 20, |_| Box::new(Rolling));

struct Rolling;

#[async_trait(?Send)]
impl Fault for Rolling {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        for place in 0..testbed.instances.running.len() {
            testbed.log(&format!("restarting instance {place}"));
            testbed.instances.stop(place).await?;
            testbed.instances.restart(place);
            // In a rolling restart, each instance works again before the next one stops.
            testbed.wait_for_assignment(place).await?;
        }
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        testbed.wait_until_all_owned().await
    }

    async fn heal(&mut self, _: &mut Testbed) -> Result<(), StepError> {
        Ok(())
    }
}
