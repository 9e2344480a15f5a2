//! Disturbs the network between an instance and its database. It drops all bytes for a while, or delays each
//! COMMIT.

use std::time::Duration;

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;
use oncesink_test_support::proxy::{Action, Point};

use super::{Fault, Kind, StepError};
use crate::run::Target;
use crate::testbed::Testbed;

pub(crate) const BLACK_HOLE: Kind = Kind::new("black_hole", 25, |random| NetworkFault::of(true, random))
    .at_least_minutes(10)
    .on_targets(&[Target::Postgres, Target::Mysql])
    .lasting();

pub(crate) const SLOW: Kind = Kind::new("slow_network", 10, |random| NetworkFault::of(false, random))
    .at_least_minutes(10)
    .on_targets(&[Target::Postgres, Target::Mysql]);

const DELAY: Duration = Duration::from_millis(400);
const DELAYED_COMMITS: u32 = 20;

struct NetworkFault {
    drops_bytes: bool,
    random: SeededRandom,
    place: usize,
    /// The number of commits before the fault.
    before: u64,
}

impl NetworkFault {
    fn of(drops_bytes: bool, random: SeededRandom) -> Box<dyn Fault> {
        Box::new(Self { drops_bytes, random, place: 0, before: 0 })
    }
}

#[async_trait(?Send)]
impl Fault for NetworkFault {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        self.place = testbed.pick(&mut self.random).await?;
        let Some(proxy) = &testbed.instances.running[self.place].proxy else {
            return Err(StepError("no proxy".into()));
        };

        self.before = proxy.seen().commits_applied;
        if self.drops_bytes {
            proxy.black_hole();
        } else {
            proxy.arm_times(DELAYED_COMMITS, Point::Commit, Action::Delay(DELAY));
        }

        testbed.log(&format!(
            "instance {}: {}",
            self.place,
            if self.drops_bytes { "a black hole" } else { "slow" }
        ));
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let instance = &testbed.instances.running[self.place];
        let Some(proxy) = &instance.proxy else { return Ok(()) };
        if self.drops_bytes {
            // The instance receives no error, so it must rely on its own timeouts.
            let earlier_lines = instance.process.lines().len();
            let noticed = async || {
                instance.process.lines()[earlier_lines..].iter().any(|line| line.text.contains("WARN"))
            };
            return testbed
                .wait_until("the instance notices that the database does not respond", noticed)
                .await;
        }

        let late = async || proxy.seen().commits_applied >= self.before + u64::from(DELAYED_COMMITS);
        testbed.wait_until("the delayed COMMITs are applied", late).await
    }

    async fn heal(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let Some(proxy) = &testbed.instances.running[self.place].proxy else { return Ok(()) };
        proxy.disarm();
        proxy.pass();
        Ok(())
    }
}
