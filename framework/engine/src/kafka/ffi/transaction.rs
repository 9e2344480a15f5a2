//! A producer's calls as librdkafka has them. The safe binding adds 100 ms to each flush and commit, takes names of headers as UTF-8 only, and sends offsets
//! with no other membership than that of the moment.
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
use crate::kafka::ErrorCode;
use crate::kafka::producer::{Member, Outgoing, Trouble};

/// Queues a copy of a record; `number` comes back with its delivery report.
pub(in crate::kafka) fn produce<C: ClientContext>(
    client: &Client<C>,
    record: &Outgoing<'_>,
    number: usize,
) -> Result<(), ErrorCode> {
    use native::rd_kafka_vtype_t::*;
    let topic = CString::new(record.topic).map_err(|_| ErrorCode::InvalidTopic)?;
    let ((key, key_size), (value, value_size)) = (raw(record.key), raw(record.value));
    // SAFETY: the client is valid; all bytes are copied by the calls; each tag is followed by the types that rdkafka.h gives for it. The headers belong to the
    // record once it is taken, and are destroyed here otherwise.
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

/// Waits until every record has had its report.
pub(in crate::kafka) fn flush<C: ClientContext>(
    client: &Client<C>,
    timeout: Duration,
) -> Result<(), ErrorCode> {
    // SAFETY: the client is valid.
    of_code(unsafe { native::rd_kafka_flush(client.native_ptr(), milliseconds(timeout)) })
}

pub(in crate::kafka) fn commit<C: ClientContext>(
    client: &Client<C>,
    timeout: Duration,
) -> Result<(), Trouble> {
    // SAFETY: the client is valid, and the error is ours.
    unsafe { of_error(native::rd_kafka_commit_transaction(client.native_ptr(), milliseconds(timeout))) }
}

pub(in crate::kafka) fn send_offsets<C: ClientContext>(
    client: &Client<C>,
    offsets: &TopicPartitionList,
    member: &Member,
    timeout: Duration,
) -> Result<(), Trouble> {
    let name = |text: &str| CString::new(text).map_err(|_| Trouble::from(ErrorCode::InvalidArgument));
    let (group, id) = (name(&member.group)?, name(&member.id)?);
    let instance = member.instance.as_deref().map(name).transpose()?;
    // SAFETY: client and list are valid; the names outlive the call that copies them; the metadata and the error are ours, and destroyed once.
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
/// `error` is null, or valid and the caller's to destroy.
unsafe fn of_error(error: *mut native::rd_kafka_error_t) -> Result<(), Trouble> {
    if error.is_null() {
        return Ok(());
    }
    // SAFETY: as this function demands; the words are copied first.
    unsafe {
        let code = native::rd_kafka_error_code(error).into();
        let reason = text(native::rd_kafka_error_string(error));
        native::rd_kafka_error_destroy(error);
        Err(Trouble { code, reason, record: None })
    }
}
