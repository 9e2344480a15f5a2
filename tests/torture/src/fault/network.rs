//! The way between an instance and its database: every byte vanishes for a while, or every COMMIT is late.

use std::time::Duration;

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;
use oncesink_test_support::proxy::{Action, Point};

use super::{Fault, Kind, StepError};
use crate::arena::Arena;
use crate::run::Target;

pub(crate) const BLACK_HOLE: Kind = Kind::new("black_hole", 25, |dice| Way::of(true, dice))
    .at_least_minutes(10)
    .on(&[Target::Postgres, Target::Mysql])
    .lasting();

pub(crate) const SLOW: Kind = Kind::new("slow_network", 10, |dice| Way::of(false, dice))
    .at_least_minutes(10)
    .on(&[Target::Postgres, Target::Mysql]);

const LATE: Duration = Duration::from_millis(400);
const LATE_TIMES: u32 = 20;

struct Way {
    swallows: bool,
    dice: SeededRandom,
    place: usize,
    /// COMMITs before.
    before: u64,
}

impl Way {
    fn of(swallows: bool, dice: SeededRandom) -> Box<dyn Fault> {
        Box::new(Self { swallows, dice, place: 0, before: 0 })
    }
}

#[async_trait(?Send)]
impl Fault for Way {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        self.place = arena.pick(&mut self.dice).await?;
        let Some(proxy) = &arena.crew.running[self.place].proxy else {
            return Err(StepError("no proxy".into()));
        };
        self.before = proxy.seen().commits_applied;
        if self.swallows {
            proxy.black_hole();
        } else {
            proxy.arm_times(LATE_TIMES, Point::Commit, Action::Delay(LATE));
        }
        arena.say(&format!(
            "instance {}: {}",
            self.place,
            if self.swallows { "a black hole" } else { "slow" }
        ));
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let instance = &arena.crew.running[self.place];
        let Some(proxy) = &instance.proxy else { return Ok(()) };
        if self.swallows {
            // It has timers of its own: nobody tells it.
            let said = instance.process.lines().len();
            let noticed =
                async || instance.process.lines()[said..].iter().any(|line| line.text.contains("WARN"));
            return arena.until("the instance notices that nothing comes back", noticed).await;
        }
        let late = async || proxy.seen().commits_applied >= self.before + u64::from(LATE_TIMES);
        arena.until("late COMMITs are done", late).await
    }

    async fn heal(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let Some(proxy) = &arena.crew.running[self.place].proxy else { return Ok(()) };
        proxy.disarm();
        proxy.pass();
        Ok(())
    }
}
