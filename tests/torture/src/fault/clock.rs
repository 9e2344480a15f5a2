//! The wall clock of an instance jumps by hours, forward and then back behind the true time, while it writes.
//!
//! What was already being waited for then does not get longer, as it would where somebody waits by the wall clock.
//! Not where Kafka is written to: libfaketime does not reach the timed waits of librdkafka, which all end at once under a clock that is behind.

use std::cell::Cell;

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;
use oncesink_test_support::process::Launch;
use oncesink_test_support::scrape::Http;

use super::{Fault, Kind, StepError};
use crate::arena::Arena;
use crate::run::Direction;

pub(crate) const KIND: Kind = Kind::new("clock_jumps", 10, |dice| Box::new(Clock { dice, place: None }))
    .at_least_minutes(10)
    .going(Direction::TO_TABLES);

const HOUR: f64 = 3_600.0;

struct Clock {
    dice: SeededRandom,
    place: Option<usize>,
}

/// Records that an instance has written, and how old they were by its clock, in seconds, all together.
#[derive(Debug, Clone, Copy)]
struct Ages {
    records: f64,
    seconds: f64,
}

async fn ages(arena: &Arena, place: usize) -> Ages {
    let scrape = Http::of(&arena.crew.running[place].process).await.scrape().await;
    let sum = |what: &str| scrape.sum(&format!("oncesink_commit_latency_seconds_{what}"), &[]);
    Ages { records: sum("count"), seconds: sum("sum") }
}

fn set(arena: &Arena, place: usize, hours: i64) {
    arena.crew.running[place].process.set_clock(hours);
    arena.say(&format!("the clock of instance {place} goes {hours:+}h"));
}

#[async_trait(?Send)]
impl Fault for Clock {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let place = arena.pick(&mut self.dice).await?;
        arena.crew.stop(place).await?;
        self.place = Some(place);
        arena.crew.restart_as(place, Launch::with_clock);
        arena.owns_some(place).await?;
        set(arena, place, self.dice.within(2..30) as i64);
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let Some(place) = self.place else { return Ok(()) };
        let before = ages(arena, place).await;
        let old = async || ages(arena, place).await.seconds > before.seconds + HOUR;
        arena.until("what it writes is hours old by its clock", old).await?;

        set(arena, place, -(self.dice.within(2..30) as i64));
        let last = Cell::new(ages(arena, place).await);
        let from_the_future = async || {
            let (before, now) = (last.get(), ages(arena, place).await);
            last.set(now);
            now.records > before.records && now.seconds == before.seconds
        };
        arena.until("what it writes is not old at all by its clock", from_the_future).await
    }

    async fn heal(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let Some(place) = self.place else { return Ok(()) };
        arena.crew.stop(place).await?;
        arena.crew.restart(place);
        arena.owns_some(place).await
    }
}
