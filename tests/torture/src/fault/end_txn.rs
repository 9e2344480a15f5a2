//! Cuts the connection of the request that ends a Kafka transaction, which the client then silently repeats.
//! The original request is lost, has been applied, or reaches the broker during the next transaction.

use std::time::Duration;

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;
use oncesink_test_support::kafka::{Cut, Late, RequestFault};

use super::{Fault, Kind, StepError};
use crate::run::Direction;
use crate::testbed::Testbed;

pub(crate) const DELAYED: Kind =
    Kind::new("endtxn_delayed", 10, |random| EndTxn::of(true, random)).in_directions(Direction::TO_KAFKA);
pub(crate) const CUT: Kind =
    Kind::new("endtxn_cut", 6, |random| EndTxn::of(false, random)).in_directions(Direction::TO_KAFKA);

struct EndTxn {
    is_late: bool,
    random: SeededRandom,
    faults: Vec<RequestFault>,
}

impl EndTxn {
    fn of(is_late: bool, random: SeededRandom) -> Box<dyn Fault> {
        Box::new(Self { is_late, random, faults: Vec::new() })
    }
}

#[async_trait(?Send)]
impl Fault for EndTxn {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let place = testbed.pick(&mut self.random).await?;
        let (network, client) = (testbed.kafka.network(), &testbed.instances.running[place].client);

        if self.is_late {
            let by = Late::By(Duration::from_millis(self.random.within(600..1_600)));
            for late in [Late::InNextTransaction, by] {
                self.faults.push(network.delay_end(client, late));
                // Without this wait, the next fault would catch the retry of the same request.
                testbed
                    .wait_until("a late EndTxn has arrived", async || {
                        self.faults.iter().all(RequestFault::is_complete)
                    })
                    .await?;
            }
        } else {
            let mut cuts = [Cut::BeforeBroker, Cut::AfterBroker];
            self.random.shuffle(&mut cuts);
            self.faults.extend(cuts.map(|cut| network.cut_end(client, cut)));
        }

        testbed.log(&format!(
            "EndTxn of instance {place} is {} twice",
            if self.is_late { "late" } else { "cut" }
        ));
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let mut answers = Vec::new();
        for fault in &self.faults {
            answers.extend(fault.wait_until_complete().await);
        }

        testbed.log(&format!("the broker answered with the error codes {answers:?}"));
        if answers.is_empty() {
            Err(StepError("no original request reached a broker".into()))
        } else {
            Ok(())
        }
    }

    async fn heal(&mut self, _: &mut Testbed) -> Result<(), StepError> {
        self.faults.iter().for_each(RequestFault::release);
        Ok(())
    }
}
