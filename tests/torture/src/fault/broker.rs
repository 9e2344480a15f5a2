//! One broker of three goes away and comes back: killed (any, or the one that coordinates the groups), stopped in good order so that its leaders move, or frozen with all of
//! its connections open.

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;

use super::{Fault, Kind, StepError};
use crate::arena::Arena;

pub(crate) const KILLED: Kind =
    Kind::new("broker_killed", 20, |dice| Away::of(How::Killed, dice)).at_least_minutes(10).lasting();
pub(crate) const COORDINATOR: Kind =
    Kind::new("coordinator_killed", 25, |dice| Away::of(How::Coordinator, dice))
        .at_least_minutes(10)
        .lasting();
pub(crate) const MOVED: Kind =
    Kind::new("leaders_moved", 20, |dice| Away::of(How::Stopped, dice)).at_least_minutes(10).lasting();
pub(crate) const FROZEN: Kind =
    Kind::new("broker_frozen", 20, |dice| Away::of(How::Frozen, dice)).at_least_minutes(10).lasting();

/// With one partition here, whose leader is the coordinator of every group.
const GROUPS: &str = "__consumer_offsets";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum How {
    Killed,
    Coordinator,
    Stopped,
    Frozen,
}

struct Away {
    how: How,
    dice: SeededRandom,
    broker: Option<i32>,
}

impl Away {
    fn of(how: How, dice: SeededRandom) -> Box<dyn Fault> {
        Box::new(Self { how, dice, broker: None })
    }
}

#[async_trait(?Send)]
impl Fault for Away {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        // Right behind a restart of all, one may be the only one that can lead.
        for topic in [arena.ledger.topic, GROUPS] {
            arena.until("all replicas are in sync", async || arena.kafka.is_in_sync(topic).await).await?;
        }
        // One that leads something, or nobody would notice.
        let id = match self.how {
            How::Coordinator => arena.kafka.leader(GROUPS, 0).await,
            _ => {
                arena
                    .kafka
                    .leader(arena.ledger.topic, self.dice.index(arena.ledger.partitions() as usize) as i32)
                    .await
            }
        };
        arena.say(&format!("broker {id}: {:?}", self.how));
        self.broker = Some(id);
        let broker = arena.kafka.broker(id);
        match self.how {
            How::Killed | How::Coordinator => broker.kill9(),
            How::Stopped => broker.stop().await,
            How::Frozen => broker.freeze(),
        }
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let Some(id) = self.broker else { return Ok(()) };
        let moved = async || {
            for partition in 0..arena.ledger.partitions() {
                if arena.kafka.leader(arena.ledger.topic, partition).await == id {
                    return false;
                }
            }
            arena.kafka.leader(GROUPS, 0).await != id
        };
        arena.until("other brokers lead what it led", moved).await
    }

    async fn heal(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let Some(id) = self.broker else { return Ok(()) };
        match self.how {
            How::Frozen => arena.kafka.broker(id).thaw(),
            _ => arena.kafka.broker(id).restart().await,
        }
        arena.say(&format!("broker {id} is back"));
        Ok(())
    }
}
