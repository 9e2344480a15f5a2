//! Reads the id of the cluster and the list of its brokers.
//!
//! Invariant: `DescribeCluster` is never sent. librdkafka 2.16.0 aborts the process if its response lists no
//! brokers, as that of a fenced broker does, or has a null cluster id.

use std::time::{Duration, Instant};

use rdkafka::bindings as native;
use rdkafka::consumer::{BaseConsumer, Consumer};

use super::admin::{AdminError, CHECK_EVERY, InterruptibleContext, serve};
use super::record::text;
use crate::clients::kafka::ErrorCode;

/// Returns the id from the client's latest metadata, which is empty if the cluster has none. It waits only for
/// the first metadata, so a later call does not show that the brokers are reachable.
pub(in crate::clients::kafka) fn cluster_id<C: InterruptibleContext>(
    client: &BaseConsumer<C>,
    timeout: Duration,
) -> Result<String, AdminError> {
    let began = Instant::now();
    loop {
        let asked = Instant::now();
        if let Some(id) = cached_id(client, CHECK_EVERY) {
            return Ok(id);
        }
        // librdkafka returns before the timeout only if it has metadata.
        if asked.elapsed() < CHECK_EVERY / 2 {
            return Ok(String::new());
        }

        serve(client);
        if began.elapsed() >= timeout || client.context().is_hopeless(began) {
            return Err(AdminError::new(ErrorCode::OperationTimedOut, "no response in time"));
        }
    }
}

/// Returns the ids of the live brokers, of which there is at least one. The response also lists every topic, so
/// this must not be polled.
pub(in crate::clients::kafka) fn broker_ids<C: InterruptibleContext>(
    client: &BaseConsumer<C>,
    timeout: Duration,
) -> Result<Vec<i32>, AdminError> {
    // Unlike the request, this wait ends as soon as a login is refused.
    cluster_id(client, timeout)?;

    let metadata = client.fetch_metadata(None, timeout)?;
    if metadata.brokers().is_empty() {
        return Err(AdminError::new(ErrorCode::BrokerNotAvailable, "its metadata lists no brokers"));
    }
    Ok(metadata.brokers().iter().map(|broker| broker.id()).collect())
}

/// Unlike the safe binding, this frees the id and accepts one that is not UTF-8.
fn cached_id<C: InterruptibleContext>(client: &BaseConsumer<C>, timeout: Duration) -> Option<String> {
    let client = client.client().native_ptr();
    // SAFETY: the client is valid. We own the returned string, copy it, and free it once.
    unsafe {
        let id = native::rd_kafka_clusterid(client, i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX));
        if id.is_null() {
            return None;
        }
        let copy = text(id);
        native::rd_kafka_mem_free(client, id.cast());
        Some(copy)
    }
}
