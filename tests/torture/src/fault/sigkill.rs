//! Kills an instance at a chosen moment of a transaction, and restarts it immediately.
//!
//! Whatever it had sent still reaches the server afterwards, even a COMMIT.

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;

use super::{Fault, Kind, StepError};
use crate::moment::Moment;
use crate::testbed::{STEP_TIMEOUT, Testbed};

pub(crate) const KIND: Kind =
    Kind::new("sigkill", 12, |random| Box::new(Sigkill { random, hit: None })).brief();

struct Sigkill {
    random: SeededRandom,
    hit: Option<(usize, Moment)>,
}

#[async_trait(?Send)]
impl Fault for Sigkill {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let place = testbed.pick(&mut self.random).await?;
        let moment = Moment::choose(testbed, &mut self.random);
        moment.wait_until_reached(testbed, place).await?;

        testbed.log(&format!("killing instance {place} at {moment:?}"));
        self.hit = Some((place, moment));
        testbed.instances.running[place].process.kill9();
        testbed.controls.kill(place).await;
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let Some((place, _)) = self.hit else { return Ok(()) };
        match testbed.instances.running[place].process.wait_exit(STEP_TIMEOUT).await {
            137 => Ok(()),
            code => Err(StepError(format!("the instance had ended with {code} before it was killed"))),
        }
    }

    async fn heal(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let Some((place, moment)) = self.hit else { return Ok(()) };
        testbed.instances.restart(place);
        moment.release(testbed, place);
        testbed.wait_for_assignment(place).await
    }
}
