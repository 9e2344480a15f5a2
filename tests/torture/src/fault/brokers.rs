//! All brokers are killed at once and come back.

use async_trait::async_trait;
use futures_util::future::join_all;
use tokio::net::TcpStream;

use super::{Fault, Kind, StepError};
use crate::testbed::Testbed;
use crate::watch::OutageGuard;

pub(crate) const KIND: Kind =
    Kind::new("brokers_restarted", 40, |_| Box::new(Brokers { outage: None })).at_least_minutes(10).lasting();

struct Brokers {
    outage: Option<OutageGuard>,
}

#[async_trait(?Send)]
impl Fault for Brokers {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        self.outage = Some(testbed.watch.expect_outage());
        testbed.log("killing all brokers");
        for broker in testbed.kafka.brokers() {
            broker.kill9();
        }
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        for broker in testbed.kafka.brokers() {
            let is_down = async || TcpStream::connect(broker.address()).await.is_err();
            testbed.wait_until("the server refuses connections", is_down).await?;
        }
        Ok(())
    }

    async fn heal(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        // The brokers start together, because one alone has no quorum.
        join_all(testbed.kafka.brokers().iter().map(|broker| broker.restart())).await;
        testbed.log("the brokers are back");
        self.outage = None;
        Ok(())
    }
}
