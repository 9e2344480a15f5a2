//! Reads the id of the cluster and the list of its brokers.
//!
//! Invariant: `DescribeCluster` is used only after the brokers have reported a cluster id. The protocol allows
//! a null id, but librdkafka 2.16.0 dereferences it when it builds the result of that request.

use std::time::{Duration, Instant};

use rdkafka::bindings as native;
use rdkafka::consumer::{BaseConsumer, Consumer};

use super::admin::{AdminError, CHECK_EVERY, InterruptibleContext, PendingRequest, options, queue, serve};
use super::record::text;
use crate::clients::kafka::ErrorCode;

/// Returns the id of the cluster, which is empty if it has none, and the ids of its brokers.
pub(in crate::clients::kafka) fn describe_cluster<C: InterruptibleContext>(
    client: &BaseConsumer<C>,
    timeout: Duration,
) -> Result<(String, Vec<i32>), AdminError> {
    if has_id(client, timeout)? {
        return describe_with_id(client, timeout);
    }
    // This response also lists every topic, so it is requested only where it is needed.
    let metadata = client.fetch_metadata(None, timeout)?;
    let brokers = metadata.brokers().iter().map(|broker| broker.id()).collect();
    Ok((cached_id(client, Duration::ZERO).unwrap_or_default(), brokers))
}

/// Waits for the client's first metadata, and returns whether it contains a cluster id.
fn has_id<C: InterruptibleContext>(client: &BaseConsumer<C>, timeout: Duration) -> Result<bool, AdminError> {
    let began = Instant::now();
    loop {
        let asked = Instant::now();
        if cached_id(client, CHECK_EVERY).is_some() {
            return Ok(true);
        }
        // librdkafka returns before the timeout only if it has metadata.
        if asked.elapsed() < CHECK_EVERY / 2 {
            return Ok(false);
        }
        serve(client);
        if began.elapsed() >= timeout || client.context().is_hopeless(began) {
            return Err(AdminError::new(ErrorCode::OperationTimedOut, "no response in time"));
        }
    }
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

fn describe_with_id<C: InterruptibleContext>(
    client: &BaseConsumer<C>,
    timeout: Duration,
) -> Result<(String, Vec<i32>), AdminError> {
    let options = options(client, native::rd_kafka_admin_op_t::RD_KAFKA_ADMIN_OP_DESCRIBECLUSTER, timeout);
    let asked = PendingRequest { queue: queue(client), timeout, client, at: Instant::now() };
    // SAFETY: client, options and queue are valid.
    unsafe { native::rd_kafka_DescribeCluster(client.client().native_ptr(), options.0, asked.queue.0) };
    let event = asked.answer()?;
    // SAFETY: the event is valid and owns all that is read out of it; the id is copied.
    unsafe {
        let result = native::rd_kafka_event_DescribeCluster_result(event.as_ptr());
        if result.is_null() {
            return Err(AdminError::new(ErrorCode::Fail, "unexpected response type"));
        }
        let mut brokers = 0;
        let first = native::rd_kafka_DescribeCluster_result_nodes(result, &raw mut brokers);
        let brokers = (0..brokers).map(|index| native::rd_kafka_Node_id(*first.add(index)));
        Ok((text(native::rd_kafka_DescribeCluster_result_cluster_id(result)), brokers.collect()))
    }
}
