//! All brokers are killed at once and come back.

use async_trait::async_trait;
use futures_util::future::join_all;
use tokio::net::TcpStream;

use super::{Fault, Kind, StepError};
use crate::arena::Arena;
use crate::watch::Excuse;

pub(crate) const KIND: Kind =
    Kind::new("brokers_restarted", 40, |_| Box::new(Brokers { excuse: None })).at_least_minutes(10).lasting();

struct Brokers {
    excuse: Option<Excuse>,
}

#[async_trait(?Send)]
impl Fault for Brokers {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        self.excuse = Some(arena.watch.excuse());
        arena.say("killing all brokers");
        for broker in arena.kafka.brokers() {
            broker.kill9();
        }
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        for broker in arena.kafka.brokers() {
            let silent = async || TcpStream::connect(broker.address()).await.is_err();
            arena.until("nobody answers there", silent).await?;
        }
        Ok(())
    }

    async fn heal(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        // Together: one alone is no quorum.
        join_all(arena.kafka.brokers().iter().map(|broker| broker.restart())).await;
        arena.say("the brokers are back");
        self.excuse = None;
        Ok(())
    }
}
