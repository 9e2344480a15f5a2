//! Freezes an instance at a chosen moment until other instances advance its partitions. It then resumes with
//! the records that it had read and the requests that it had sent.
//!
//! A SQLite file has only one process. Nothing takes over, but the group has expelled the instance when it
//! resumes.

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;

use super::{Fault, Kind, StepError};
use crate::moment::Moment;
use crate::run::{Direction, Target};
use crate::testbed::{InstanceSnapshot, Testbed};

pub(crate) const KIND: Kind = Kind::new("sigstop", 25, |random| Sigstop::at(Moment::choose, random)).brief();
/// This variant always freezes a relay inside its Kafka transaction.
pub(crate) const RELAY: Kind =
    Kind::new("relay_frozen", 20, |random| Sigstop::at(|_, random| random.choose(Moment::OF_RELAY), random))
        .at_least_minutes(3)
        .in_directions(&[Direction::Outbox]);

struct Sigstop {
    choose: fn(&Testbed, &mut SeededRandom) -> Moment,
    random: SeededRandom,
    hit: Option<(usize, Moment)>,
    before: InstanceSnapshot,
}

impl Sigstop {
    fn at(choose: fn(&Testbed, &mut SeededRandom) -> Moment, random: SeededRandom) -> Box<dyn Fault> {
        Box::new(Self { choose, random, hit: None, before: InstanceSnapshot::default() })
    }
}

#[async_trait(?Send)]
impl Fault for Sigstop {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let place = testbed.pick(&mut self.random).await?;
        let moment = (self.choose)(testbed, &mut self.random);
        self.hit = Some((place, moment));

        // The controls are frozen first, because that takes a while.
        testbed.controls.freeze(place).await;
        let owned = testbed.snapshot(place).await.partitions;
        moment.wait_until_reached(testbed, place).await?;
        testbed.instances.running[place].process.freeze();
        self.before = testbed.snapshot(place).await;
        testbed.log(&format!("froze instance {place} with {owned:?} at {moment:?}"));
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        testbed.wait_for_takeover(&self.before).await?;
        if let Some((place, _)) = self.hit
            && testbed.run.target == Target::Sqlite
        {
            // No other instance would write during the following wait for the controls.
            testbed.instances.running[place].process.thaw();
        }
        testbed.controls.wait_until_overtaken().await;
        Ok(())
    }

    async fn heal(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let Some((place, moment)) = self.hit else { return Ok(()) };
        let process = &testbed.instances.running[place].process;
        moment.release(testbed, place);
        process.thaw();
        testbed.controls.each(place, |process| process.thaw());
        testbed.log(&format!("thawed instance {place}"));

        let lost = async || {
            process.lines()[self.before.logged_lines..]
                .iter()
                .any(|line| line.text.contains("in a consumer group rebalance"))
        };
        testbed.wait_until("the thawed instance reports that it has lost its partitions", lost).await?;
        testbed.wait_for_assignment(place).await
    }
}
