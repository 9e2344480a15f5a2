//! Deletes and recreates the small topic, while the instances are running or stopped. They stop its
//! partitions and ask for a reset, which this fault then runs.

use async_trait::async_trait;

use super::{Fault, Kind, StepError};
use crate::run::Direction;
use crate::testbed::{SECOND, STEP_TIMEOUT, Testbed};

pub(crate) const RUNNING: Kind = Kind::new("topic_recreated", 20, |_| Recreated::of(false))
    .at_least_minutes(10)
    .in_directions(Direction::TO_TABLES);
pub(crate) const STOPPED: Kind = Kind::new("topic_recreated_while_stopped", 25, |_| Recreated::of(true))
    .at_least_minutes(10)
    .in_directions(Direction::TO_TABLES);

/// The command that the log suggests to the operator, without the program. The log names the binary as it
/// was started, which can be any file in `ONCESINK_TEST_COMMAND`.
const RESET_HINT: &str = " reset orders refunds";

struct Recreated {
    stops: bool,
    /// How often it had been suggested before the fault.
    earlier_hints: usize,
}

impl Recreated {
    fn of(stops: bool) -> Box<dyn Fault> {
        Box::new(Self { stops, earlier_hints: 0 })
    }
}

#[async_trait(?Send)]
impl Fault for Recreated {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let ledger = testbed.ledgers()[1].clone();
        ledger.pause();
        testbed.wait_until_all_written().await?;

        if self.stops {
            for place in 0..testbed.instances.running.len() {
                testbed.instances.stop(place).await?;
            }
        } else {
            // This is counted first, because the instances notice the change while the topic is being
            // created.
            self.earlier_hints = testbed.instances.count_lines(RESET_HINT);
        }

        testbed.log(&format!("{SECOND} is deleted and recreated"));
        testbed.kafka.delete_topic(SECOND).await;
        testbed.kafka.create_topic(SECOND, ledger.partitions(), &[]).await;
        ledger.start_generation();

        if self.stops {
            for place in 0..testbed.instances.running.len() {
                testbed.instances.restart(place);
            }
        }
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        testbed
            .wait_until("the instances ask for a reset", async || {
                testbed.instances.count_lines(RESET_HINT) > self.earlier_hints
            })
            .await
    }

    async fn heal(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let arguments = ["orders", SECOND, "--to", "earliest", "--reason", "made again"];
        let reset = testbed.instances.launcher.operator(&testbed.admin).arg("reset").args(arguments);
        let (code, lines) = reset.run(STEP_TIMEOUT).await;
        testbed.ledgers()[1].resume();
        match code {
            0 => Ok(()),
            code => Err(StepError(format!("the reset ended with {code}: {lines:?}"))),
        }
    }
}
