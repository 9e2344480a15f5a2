//! Every instance is restarted, one after the other, as an upgrade does it.

use async_trait::async_trait;

use super::{Fault, Kind, StepError};
use crate::arena::Arena;

pub(crate) const KIND: Kind = Kind::new("rolling_restart", 20, |_| Box::new(Rolling));

struct Rolling;

#[async_trait(?Send)]
impl Fault for Rolling {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        for place in 0..arena.crew.running.len() {
            arena.say(&format!("restarting instance {place}"));
            arena.crew.stop(place).await?;
            arena.crew.restart(place);
            // Else the next one would be restarted before this one works, which is no rolling restart.
            arena.owns_some(place).await?;
        }
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        arena.all_owned().await
    }

    async fn heal(&mut self, _: &mut Arena) -> Result<(), StepError> {
        Ok(())
    }
}
