//! A replacement comes under the name of an instance that was taken for dead and is not.
//!
//! The group gives the newcomer the partitions at once; the old one goes on with them until its next heartbeat tells it, and only the fence keeps the two apart.

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;

use super::{Fault, Kind, StepError};
use crate::arena::{Arena, STEP_TIMEOUT};
use crate::run::{Protocol, Target};

/// Under KIP-848 the group refuses the newcomer instead.
pub(crate) const KIND: Kind = Kind::new("twin", 12, |dice| Box::new(Twin { dice, twins: None }))
    .on(&[Target::Postgres, Target::Mysql, Target::Kafka])
    .by(&[Protocol::Cooperative]);

struct Twin {
    dice: SeededRandom,
    /// The old one and the new one.
    twins: Option<(usize, usize)>,
}

#[async_trait(?Send)]
impl Fault for Twin {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let running = arena.crew.running.iter().enumerate();
        let named: Vec<usize> =
            running.filter(|(_, one)| !one.name.is_empty()).map(|(place, _)| place).collect();
        let old = self.dice.choose(&named);
        arena.owns_some(old).await?;
        let name = arena.crew.running[old].name;
        arena.say(&format!("a second instance called {name}"));
        self.twins = Some((old, arena.crew.start(name)));
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let Some((old, new)) = self.twins else { return Ok(()) };
        arena.owns_some(new).await?;
        match arena.crew.running[old].process.wait_exit(STEP_TIMEOUT).await {
            4 => Ok(()),
            code => Err(StepError(format!("the one who was replaced ended with {code}, not with 4"))),
        }
    }

    async fn heal(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let Some((old, _)) = self.twins else { return Ok(()) };
        // The newcomer moves to the end of the line; names do not depend on places.
        arena.crew.running[old].process.kill9();
        arena.crew.remove_exited(old);
        arena.all_owned().await
    }
}
