//! The small topic is deleted and made again, while the instances run or while none does. They stop its partitions and ask for a person, whose part is played here.

use async_trait::async_trait;

use super::{Fault, Kind, StepError};
use crate::arena::{Arena, SECOND, STEP_TIMEOUT};
use crate::run::Direction;

pub(crate) const RUNNING: Kind = Kind::new("topic_recreated", 20, |_| Recreated::of(false))
    .at_least_minutes(10)
    .going(Direction::TO_TABLES);
pub(crate) const STOPPED: Kind = Kind::new("topic_recreated_while_stopped", 25, |_| Recreated::of(true))
    .at_least_minutes(10)
    .going(Direction::TO_TABLES);

/// What is said to whoever has to decide.
const ASKS: &str = "oncesink reset orders refunds";

struct Recreated {
    stops: bool,
    /// How often they had asked before.
    asked: usize,
}

impl Recreated {
    fn of(stops: bool) -> Box<dyn Fault> {
        Box::new(Self { stops, asked: 0 })
    }
}

#[async_trait(?Send)]
impl Fault for Recreated {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let ledger = arena.ledgers()[1].clone();
        ledger.hold();
        arena.all_written().await?;
        if self.stops {
            for place in 0..arena.crew.running.len() {
                arena.crew.stop(place).await?;
            }
        } else {
            // Before: they notice while the topic is still being made.
            self.asked = arena.crew.count_lines(ASKS);
        }
        arena.say(&format!("{SECOND} is deleted and made again"));
        arena.kafka.delete_topic(SECOND).await;
        arena.kafka.create_topic(SECOND, ledger.partitions(), &[]).await;
        ledger.begin_again();
        if self.stops {
            for place in 0..arena.crew.running.len() {
                arena.crew.restart(place);
            }
        }
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        arena
            .until("the instances ask for a person", async || arena.crew.count_lines(ASKS) > self.asked)
            .await
    }

    async fn heal(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let reason = ["orders", SECOND, "--to", "earliest", "--reason", "made again"];
        let reset = arena.crew.launcher.operator(&arena.admin).arg("reset").args(reason);
        let (code, lines) = reset.run(STEP_TIMEOUT).await;
        arena.ledgers()[1].release();
        match code {
            0 => Ok(()),
            code => Err(StepError(format!("the reset ended with {code}: {lines:?}"))),
        }
    }
}
