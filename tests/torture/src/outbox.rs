//! Both ends of a relay: the application that fills the outbox, and a reader that follows the events' topic.

use std::sync::Arc;

use oncesink_test_support::events::{Application, Follower, Quota, usual};
use oncesink_test_support::kafka::Kafka;

/// The relay's table.
pub(crate) const TABLE: &str = "oncesink_outbox";
/// The topic to which the events are published.
pub(crate) const EVENTS: &str = "order.events";
/// The relay's ledger topic. The instance that owns its only partition publishes the events.
pub(crate) const RELAY_LEDGER: &str = "oncesink.relay.orders";
/// The number of events in a burst, which fills several batches.
const BURST: i64 = 1_500;

pub(crate) struct Outbox {
    pub(crate) application: Application,
    pub(crate) follower: Follower,
    quota: Arc<Quota>,
}

impl Outbox {
    /// Starts the application and the reader. The outbox tables of the relay and of the control must exist.
    pub(crate) async fn start(kafka: &Kafka, url: &str) -> Self {
        let quota = Arc::new(Quota::new(i64::MAX));
        let application = Application::start(url, &[TABLE, usual::OUTBOX], &quota).await;
        Self { application, follower: Follower::start(kafka, EVENTS), quota }
    }

    /// Makes the application write many events at once.
    pub(crate) fn burst(&self) {
        self.quota.burst_until(self.quota.taken() + BURST);
    }

    /// Stops the application.
    pub(crate) async fn close(&mut self) {
        self.quota.close();
        self.application.wait_until_finished().await;
    }
}
