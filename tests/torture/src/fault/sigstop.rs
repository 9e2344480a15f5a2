//! An instance is frozen at a moment of its work until others have its partitions and go on with them; then it wakes up with all that it had read and sent.
//!
//! A SQLite file has one process: nobody takes over, but the group has given up on it when it wakes up.

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;

use super::{Fault, Kind, StepError};
use crate::arena::{Arena, Holding};
use crate::moment::Moment;
use crate::run::{Direction, Target};

pub(crate) const KIND: Kind = Kind::new("sigstop", 25, |dice| Sigstop::at(Moment::choose, dice)).brief();
/// Always within its Kafka transaction.
pub(crate) const RELAY: Kind =
    Kind::new("relay_frozen", 20, |dice| Sigstop::at(|_, dice| dice.choose(Moment::OF_RELAY), dice))
        .at_least_minutes(3)
        .going(&[Direction::Outbox]);

struct Sigstop {
    choose: fn(&Arena, &mut SeededRandom) -> Moment,
    dice: SeededRandom,
    hit: Option<(usize, Moment)>,
    before: Holding,
}

impl Sigstop {
    fn at(choose: fn(&Arena, &mut SeededRandom) -> Moment, dice: SeededRandom) -> Box<dyn Fault> {
        Box::new(Self { choose, dice, hit: None, before: Holding::default() })
    }
}

#[async_trait(?Send)]
impl Fault for Sigstop {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let place = arena.pick(&mut self.dice).await?;
        let moment = (self.choose)(arena, &mut self.dice);
        self.hit = Some((place, moment));
        // First, since that takes its time.
        arena.rivals.freeze(place).await;
        let had = arena.holding(place).await.partitions;
        moment.reached(arena, place).await?;
        arena.crew.running[place].process.freeze();
        self.before = arena.holding(place).await;
        arena.say(&format!("froze instance {place} with {had:?} at {moment:?}"));
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        arena.taken_over(&self.before).await?;
        if let Some((place, _)) = self.hit
            && arena.run.target == Target::Sqlite
        {
            // Nobody goes on in its place while the controls are waited for.
            arena.crew.running[place].process.thaw();
        }
        arena.rivals.overtaken().await;
        Ok(())
    }

    async fn heal(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let Some((place, moment)) = self.hit else { return Ok(()) };
        let process = &arena.crew.running[place].process;
        moment.over(arena, place);
        process.thaw();
        arena.rivals.each(place, |process| process.thaw());
        arena.say(&format!("thawed instance {place}"));
        let lost = async || {
            process.lines()[self.before.said..]
                .iter()
                .any(|line| line.text.contains("in a consumer group rebalance"))
        };
        arena.until("a woken instance says that the group has given up on it", lost).await?;
        arena.owns_some(place).await
    }
}
