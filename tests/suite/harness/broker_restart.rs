//! Provokes KAFKA-20734, in which a broker that has just started ends transactions without writing their
//! markers.

use std::time::Duration;

use oncesink_test_support::kafka::{KafkaCluster, RequestFault};

/// The outage is part of the fault: the open transactions must be due for an abort when the broker is back.
const OUTAGE: Duration = Duration::from_secs(8);

/// Kills the only broker, drops the requests that are held, and starts the broker again.
pub(crate) async fn restart_during_transactions(cluster: &KafkaCluster, held: &[RequestFault]) {
    let broker = &cluster.brokers()[0];
    broker.kill9();
    held.iter().for_each(RequestFault::discard);
    tokio::time::sleep(OUTAGE).await;
    broker.restart().await;
}
