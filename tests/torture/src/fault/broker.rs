//! One of the three brokers fails and returns. It is killed, stopped cleanly so that its leaderships move, or
//! frozen with its connections open. One variant kills the group coordinator.

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;

use super::{Fault, Kind, StepError};
use crate::testbed::Testbed;

pub(crate) const KILLED: Kind =
    Kind::new("broker_killed", 20, |random| BrokerFailure::of(Variant::Killed, random))
        .at_least_minutes(10)
        .lasting();
pub(crate) const COORDINATOR: Kind =
    Kind::new("coordinator_killed", 25, |random| BrokerFailure::of(Variant::Coordinator, random))
        .at_least_minutes(10)
        .lasting();
pub(crate) const MOVED: Kind =
    Kind::new("leaders_moved", 20, |random| BrokerFailure::of(Variant::Stopped, random))
        .at_least_minutes(10)
        .lasting();
pub(crate) const FROZEN: Kind =
    Kind::new("broker_frozen", 20, |random| BrokerFailure::of(Variant::Frozen, random))
        .at_least_minutes(10)
        .lasting();

/// This topic has one partition in the tests, so its leader coordinates every group.
const GROUPS: &str = "__consumer_offsets";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Variant {
    Killed,
    Coordinator,
    Stopped,
    Frozen,
}

struct BrokerFailure {
    variant: Variant,
    random: SeededRandom,
    broker: Option<i32>,
}

impl BrokerFailure {
    fn of(variant: Variant, random: SeededRandom) -> Box<dyn Fault> {
        Box::new(Self { variant, random, broker: None })
    }
}

#[async_trait(?Send)]
impl Fault for BrokerFailure {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        // Just after all brokers have restarted, a partition may have only one replica that can lead it.
        for topic in [testbed.ledger.topic, GROUPS] {
            testbed
                .wait_until("all replicas are in sync", async || testbed.kafka.is_in_sync(topic).await)
                .await?;
        }

        // The broker must lead a partition, or its failure would have no effect.
        let id = match self.variant {
            Variant::Coordinator => testbed.kafka.leader(GROUPS, 0).await,
            _ => {
                testbed
                    .kafka
                    .leader(
                        testbed.ledger.topic,
                        self.random.index(testbed.ledger.partitions() as usize) as i32,
                    )
                    .await
            }
        };
        testbed.log(&format!("broker {id}: {:?}", self.variant));
        self.broker = Some(id);

        let broker = testbed.kafka.broker(id);
        match self.variant {
            Variant::Killed | Variant::Coordinator => broker.kill9(),
            Variant::Stopped => broker.stop().await,
            Variant::Frozen => broker.freeze(),
        }
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let Some(id) = self.broker else { return Ok(()) };
        let moved = async || {
            for partition in 0..testbed.ledger.partitions() {
                if testbed.kafka.leader(testbed.ledger.topic, partition).await == id {
                    return false;
                }
            }
            testbed.kafka.leader(GROUPS, 0).await != id
        };
        testbed.wait_until("other brokers lead its partitions", moved).await
    }

    async fn heal(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let Some(id) = self.broker else { return Ok(()) };
        match self.variant {
            Variant::Frozen => testbed.kafka.broker(id).thaw(),
            _ => testbed.kafka.broker(id).restart().await,
        }
        testbed.log(&format!("broker {id} is back"));
        Ok(())
    }
}
