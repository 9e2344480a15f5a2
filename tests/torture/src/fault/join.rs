//! One more instance comes, gets partitions, and goes again.

use async_trait::async_trait;

use super::{Fault, Kind, StepError};
use crate::arena::Arena;
use crate::run::Target;

pub(crate) const KIND: Kind = Kind::new("join_and_leave", 12, |_| Box::new(Join { guest: None }))
    .on(&[Target::Postgres, Target::Mysql, Target::Kafka])
    .brief();

struct Join {
    guest: Option<usize>,
}

#[async_trait(?Send)]
impl Fault for Join {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        self.guest = Some(arena.crew.start(""));
        arena.say("one more instance comes");
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let Some(guest) = self.guest else { return Ok(()) };
        arena.owns_some(guest).await?;
        arena.all_owned().await
    }

    async fn heal(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let Some(guest) = self.guest else { return Ok(()) };
        arena.crew.stop(guest).await?;
        arena.crew.remove_exited(guest);
        arena.say("and has gone");
        arena.all_owned().await
    }
}
