//! Features of librdkafka's mock cluster that the safe binding does not expose.

use rdkafka::bindings as native;
use rdkafka::client::{Client, ClientContext};
use rdkafka::types::RDKafkaRespErr;

/// The broker id that a mock cluster reports for its controller. No broker has this id at first.
const CONTROLLER: i32 = 0;

/// Adds a controller to the mock cluster, which it needs to answer requests for ids. Also lets the first
/// member of a group join at once instead of after three seconds. Returns `false` if the client has no mock
/// cluster or the call fails.
pub(in crate::clients::kafka) fn make_usable<C: ClientContext>(client: &Client<C>) -> bool {
    // SAFETY: the client is valid; the cluster belongs to it and lives as long.
    unsafe {
        let cluster = native::rd_kafka_handle_mock_cluster(client.native_ptr());
        if cluster.is_null() {
            return false;
        }
        native::rd_kafka_mock_group_initial_rebalance_delay_ms(cluster, 0);
        native::rd_kafka_mock_broker_add(cluster, CONTROLLER) == RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR
    }
}
