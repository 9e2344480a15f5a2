//! An instance is killed at a moment of its work, and started again at once.
//!
//! What it had sent reaches the server after its death: a COMMIT, too.

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;

use super::{Fault, Kind, StepError};
use crate::arena::{Arena, STEP_TIMEOUT};
use crate::moment::Moment;

pub(crate) const KIND: Kind = Kind::new("sigkill", 12, |dice| Box::new(Sigkill { dice, hit: None })).brief();

struct Sigkill {
    dice: SeededRandom,
    hit: Option<(usize, Moment)>,
}

#[async_trait(?Send)]
impl Fault for Sigkill {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let place = arena.pick(&mut self.dice).await?;
        let moment = Moment::choose(arena, &mut self.dice);
        moment.reached(arena, place).await?;
        arena.say(&format!("killing instance {place} at {moment:?}"));
        self.hit = Some((place, moment));
        arena.crew.running[place].process.kill9();
        arena.rivals.kill(place).await;
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let Some((place, _)) = self.hit else { return Ok(()) };
        match arena.crew.running[place].process.wait_exit(STEP_TIMEOUT).await {
            137 => Ok(()),
            code => Err(StepError(format!("the instance had ended with {code} before it was killed"))),
        }
    }

    async fn heal(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let Some((place, moment)) = self.hit else { return Ok(()) };
        arena.crew.restart(place);
        moment.over(arena, place);
        arena.owns_some(place).await
    }
}
