//! The wall clock of a running instance jumps several hours ahead, and then several hours behind the true
//! time.
//!
//! The jump must not lengthen a wait, as it would if the wait used the wall clock. This fault is not used if
//! Kafka is the target. libfaketime does not intercept librdkafka's timed waits, which all end immediately
//! when the clock is behind.

use std::cell::Cell;

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;
use oncesink_test_support::process::Launch;
use oncesink_test_support::scrape::Http;

use super::{Fault, Kind, StepError};
use crate::run::Direction;
use crate::testbed::Testbed;

pub(crate) const KIND: Kind = Kind::new("clock_jumps", 10, |random| Box::new(Clock { random, place: None }))
    .at_least_minutes(10)
    .in_directions(Direction::TO_TABLES);

const HOUR: f64 = 3_600.0;

struct Clock {
    random: SeededRandom,
    place: Option<usize>,
}

/// The number of records that an instance has written, and the sum of their ages by its clock.
#[derive(Debug, Clone, Copy)]
struct Ages {
    records: f64,
    seconds: f64,
}

async fn ages(testbed: &Testbed, place: usize) -> Ages {
    let scrape = Http::of(&testbed.instances.running[place].process).await.scrape().await;
    let sum = |what: &str| scrape.sum(&format!("oncesink_commit_latency_seconds_{what}"), &[]);
    Ages { records: sum("count"), seconds: sum("sum") }
}

fn set(testbed: &Testbed, place: usize, hours: i64) {
    testbed.instances.running[place].process.set_clock(hours);
    testbed.log(&format!("the clock of instance {place} is set to {hours:+}h"));
}

#[async_trait(?Send)]
impl Fault for Clock {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let place = testbed.pick(&mut self.random).await?;
        testbed.instances.stop(place).await?;
        self.place = Some(place);
        testbed.instances.restart_as(place, Launch::with_clock);
        testbed.wait_for_assignment(place).await?;
        set(testbed, place, self.random.within(2..30) as i64);
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let Some(place) = self.place else { return Ok(()) };
        let before = ages(testbed, place).await;
        let old = async || ages(testbed, place).await.seconds > before.seconds + HOUR;
        testbed.wait_until("the instance reports a latency of hours", old).await?;

        set(testbed, place, -(self.random.within(2..30) as i64));
        let last = Cell::new(ages(testbed, place).await);
        let from_the_future = async || {
            let (before, now) = (last.get(), ages(testbed, place).await);
            last.set(now);
            now.records > before.records && now.seconds == before.seconds
        };
        testbed.wait_until("the instance reports a latency of zero", from_the_future).await
    }

    async fn heal(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let Some(place) = self.place else { return Ok(()) };
        testbed.instances.stop(place).await?;
        testbed.instances.restart(place);
        testbed.wait_for_assignment(place).await
    }
}
