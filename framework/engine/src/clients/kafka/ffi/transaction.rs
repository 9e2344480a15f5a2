//! Direct calls to librdkafka's producer. The safe binding adds 100 ms to each flush and commit, accepts only
//! UTF-8 header names, and can send offsets only with the consumer's current membership.
//!
//! Delivery reports must be served by another thread while these calls block.

use std::ffi::{CString, c_void};
use std::ptr::null;
use std::time::Duration;

use rdkafka::TopicPartitionList;
use rdkafka::bindings as native;
use rdkafka::client::{Client, ClientContext};
use rdkafka::types::RDKafkaRespErr;

use super::record::text;
use crate::clients::kafka::ErrorCode;
use crate::clients::kafka::producer::{GroupMemberIdentity, OutgoingRecord, ProducerError};

/// Queues a copy of a record. `number` is returned in its delivery report.
pub(in crate::clients::kafka) fn produce<C: ClientContext>(
    client: &Client<C>,
    record: &OutgoingRecord<'_>,
    number: usize,
) -> Result<(), ErrorCode> {
    use native::rd_kafka_vtype_t::*;
    let topic = CString::new(record.topic).map_err(|_| ErrorCode::InvalidTopic)?;
    let ((key, key_size), (value, value_size)) = (raw(record.key), raw(record.value));

    // SAFETY: the client is valid, and the calls copy all bytes. Each tag is followed by the types that
    // rdkafka.h specifies for it. The record owns the headers once it is accepted. Otherwise they are
    // destroyed here.
    unsafe {
        let headers = native::rd_kafka_headers_new(record.headers.len());
        for (name, value) in record.headers {
            let (value, size) = raw(*value);
            let name_size = name.len().cast_signed();
            native::rd_kafka_header_add(headers, name.as_ptr().cast(), name_size, value, size.cast_signed());
        }

        let code = native::rd_kafka_producev(
            client.native_ptr(),
            RD_KAFKA_VTYPE_TOPIC,
            topic.as_ptr(),
            RD_KAFKA_VTYPE_PARTITION,
            record.partition.unwrap_or(-1),
            RD_KAFKA_VTYPE_MSGFLAGS,
            native::RD_KAFKA_MSG_F_COPY,
            RD_KAFKA_VTYPE_KEY,
            key,
            key_size,
            RD_KAFKA_VTYPE_VALUE,
            value,
            value_size,
            RD_KAFKA_VTYPE_OPAQUE,
            std::ptr::without_provenance::<c_void>(number),
            RD_KAFKA_VTYPE_TIMESTAMP,
            record.timestamp.unwrap_or(0),
            RD_KAFKA_VTYPE_HEADERS,
            headers,
            RD_KAFKA_VTYPE_END,
        );
        of_code(code).inspect_err(|_| native::rd_kafka_headers_destroy(headers))
    }
}

/// Waits until every record has a delivery report.
pub(in crate::clients::kafka) fn flush<C: ClientContext>(
    client: &Client<C>,
    timeout: Duration,
) -> Result<(), ErrorCode> {
    // SAFETY: the client is valid.
    of_code(unsafe { native::rd_kafka_flush(client.native_ptr(), milliseconds(timeout)) })
}

pub(in crate::clients::kafka) fn commit<C: ClientContext>(
    client: &Client<C>,
    timeout: Duration,
) -> Result<(), ProducerError> {
    // SAFETY: the client is valid, and we own the returned error.
    unsafe { of_error(native::rd_kafka_commit_transaction(client.native_ptr(), milliseconds(timeout))) }
}

pub(in crate::clients::kafka) fn send_offsets<C: ClientContext>(
    client: &Client<C>,
    offsets: &TopicPartitionList,
    member: &GroupMemberIdentity,
    timeout: Duration,
) -> Result<(), ProducerError> {
    let name = |text: &str| CString::new(text).map_err(|_| ProducerError::from(ErrorCode::InvalidArgument));
    let (group, id) = (name(&member.group)?, name(&member.id)?);
    let instance = member.instance.as_deref().map(name).transpose()?;
    // SAFETY: the client and list are valid, and the names outlive the call that copies them. We own the
    // metadata and the error, and destroy each once.
    unsafe {
        let metadata = native::rd_kafka_consumer_group_metadata_new_with_genid(
            group.as_ptr(),
            member.generation,
            id.as_ptr(),
            instance.as_ref().map_or(null(), |instance| instance.as_ptr()),
        );
        let (client, timeout) = (client.native_ptr(), milliseconds(timeout));
        let error = native::rd_kafka_send_offsets_to_transaction(client, offsets.ptr(), metadata, timeout);
        native::rd_kafka_consumer_group_metadata_destroy(metadata);
        of_error(error)
    }
}

fn raw(bytes: Option<&[u8]>) -> (*const c_void, usize) {
    bytes.map_or((null(), 0), |bytes| (bytes.as_ptr().cast(), bytes.len()))
}

fn milliseconds(timeout: Duration) -> i32 {
    i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX)
}

fn of_code(code: RDKafkaRespErr) -> Result<(), ErrorCode> {
    if code == RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR { Ok(()) } else { Err(code.into()) }
}

/// # Safety
///
/// `error` must be null, or a valid error that the caller owns. This function destroys it.
unsafe fn of_error(error: *mut native::rd_kafka_error_t) -> Result<(), ProducerError> {
    if error.is_null() {
        return Ok(());
    }
    // SAFETY: the caller guarantees that the error is valid. Its message is copied before it is destroyed.
    unsafe {
        let code = native::rd_kafka_error_code(error).into();
        let reason = text(native::rd_kafka_error_string(error));
        native::rd_kafka_error_destroy(error);
        Err(ProducerError { code, reason, record: None })
    }
}
