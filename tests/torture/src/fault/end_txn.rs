//! The request that ends a Kafka transaction loses its connection, and the client sends it again without a word. The first copy is lost, was carried
//! out, or reaches the broker when the next transaction is half written.

use std::time::Duration;

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;
use oncesink_test_support::kafka::{Cut, Late, RequestFault};

use super::{Fault, Kind, StepError};
use crate::arena::Arena;
use crate::run::Direction;

pub(crate) const DELAYED: Kind =
    Kind::new("endtxn_delayed", 10, |dice| EndTxn::of(true, dice)).going(Direction::TO_KAFKA);
pub(crate) const CUT: Kind =
    Kind::new("endtxn_cut", 6, |dice| EndTxn::of(false, dice)).going(Direction::TO_KAFKA);

struct EndTxn {
    is_late: bool,
    dice: SeededRandom,
    snares: Vec<RequestFault>,
}

impl EndTxn {
    fn of(is_late: bool, dice: SeededRandom) -> Box<dyn Fault> {
        Box::new(Self { is_late, dice, snares: Vec::new() })
    }
}

#[async_trait(?Send)]
impl Fault for EndTxn {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let place = arena.pick(&mut self.dice).await?;
        let (network, client) = (arena.kafka.network(), &arena.crew.running[place].client);
        if self.is_late {
            let by = Late::By(Duration::from_millis(self.dice.within(600..1_600)));
            for late in [Late::InNextTransaction, by] {
                self.snares.push(network.delay_end(client, late));
                // Or the next snare would catch the second copy of the same request.
                arena
                    .until("a late EndTxn has arrived", async || {
                        self.snares.iter().all(RequestFault::is_complete)
                    })
                    .await?;
            }
        } else {
            let mut cuts = [Cut::BeforeBroker, Cut::AfterBroker];
            self.dice.shuffle(&mut cuts);
            self.snares.extend(cuts.map(|cut| network.cut_end(client, cut)));
        }
        arena.say(&format!(
            "EndTxn of instance {place} is {} twice",
            if self.is_late { "late" } else { "cut" }
        ));
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let mut answers = Vec::new();
        for snare in &self.snares {
            answers.extend(snare.wait_until_complete().await);
        }
        arena.say(&format!("the broker answered with the error codes {answers:?}"));
        if answers.is_empty() { Err(StepError("no first copy reached a broker".into())) } else { Ok(()) }
    }

    async fn heal(&mut self, _: &mut Arena) -> Result<(), StepError> {
        self.snares.iter().for_each(RequestFault::release);
        Ok(())
    }
}
