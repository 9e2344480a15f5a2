//! Admin requests that the safe binding lacks: topic ids, and the offsets of several partitions at a chosen
//! isolation level.
//!
//! Each call blocks for at most its timeout. Results are copied before their event is destroyed.

use std::ffi::{CString, c_char};
use std::time::{Duration, Instant};

use rdkafka::bindings as native;
use rdkafka::consumer::{BaseConsumer, Consumer, ConsumerContext};
use rdkafka::error::KafkaError;
use rdkafka::types::RDKafkaRespErr;
use rdkafka::{Offset, TopicPartitionList};

use super::group::{may, may_read};
use super::main_thread;
use super::record::{NativeEvent, text};
use crate::clients::kafka::{ErrorCode, TopicWritability};
use crate::model::record::TopicPartition;

/// The error of an admin request, or of one topic or partition in it.
#[derive(Clone, Debug)]
pub(in crate::clients::kafka) struct AdminError {
    pub(in crate::clients::kafka) code: ErrorCode,
    pub(in crate::clients::kafka) reason: String,
}

impl AdminError {
    pub(super) fn new(code: ErrorCode, reason: &str) -> Self {
        Self { code, reason: reason.into() }
    }

    /// Returns whether the brokers will not answer this request however often it is sent, because they do not
    /// implement it or do not allow it.
    pub(in crate::clients::kafka) fn is_permanent(&self) -> bool {
        use ErrorCode::*;
        matches!(
            self.code,
            UnsupportedFeature
                | UnsupportedVersion
                | InvalidRequest
                | PolicyViolation
                | ClusterAuthorizationFailed
                | GroupAuthorizationFailed
                | TopicAuthorizationFailed
        )
    }
}

impl From<KafkaError> for AdminError {
    fn from(error: KafkaError) -> Self {
        Self { code: error.rdkafka_error_code().unwrap_or(ErrorCode::Fail), reason: error.to_string() }
    }
}

/// The description of one topic. `found` holds its id and its partition count. The id is `None` if the
/// brokers predate topic ids. A topic that we may describe but not read is an error, as it would be on a
/// fetch.
#[derive(Clone, Debug)]
pub(in crate::clients::kafka) struct TopicDescription {
    pub(in crate::clients::kafka) name: String,
    pub(in crate::clients::kafka) found: Result<(Option<String>, i32), AdminError>,
    /// Whether and how the topic can be written to.
    pub(in crate::clients::kafka) output: Result<TopicWritability, AdminError>,
}

/// The kind of offset that a `ListOffsets` request asks for.
#[derive(Clone, Copy, Debug)]
pub(in crate::clients::kafka) enum OffsetQuery {
    LogStart,
    HighWatermark,
    LastStable,
    /// The offset of the first record at or after this time, whether it is committed or not.
    AtTime(i64),
}

/// The offset and leader epoch of one partition. The offset is never negative, except for -1 when a search by
/// time finds no record.
#[derive(Clone, Debug)]
pub(in crate::clients::kafka) struct ListedOffset {
    pub(in crate::clients::kafka) place: TopicPartition,
    pub(in crate::clients::kafka) found: Result<(i64, Option<i32>), AdminError>,
}

pub(super) struct ResponseQueue(pub(super) *mut native::rd_kafka_queue_t);

impl Drop for ResponseQueue {
    fn drop(&mut self) {
        // SAFETY: the queue was created in this file, is not null, and is destroyed once, before its client.
        unsafe { native::rd_kafka_queue_destroy(self.0) }
    }
}

pub(super) struct RequestOptions(pub(super) *mut native::rd_kafka_AdminOptions_t);

impl Drop for RequestOptions {
    fn drop(&mut self) {
        // SAFETY: the options were created in this file, are not null, and are destroyed once, before their
        // client.
        unsafe { native::rd_kafka_AdminOptions_destroy(self.0) }
    }
}

struct TopicCollection(*mut native::rd_kafka_TopicCollection_t);

impl Drop for TopicCollection {
    fn drop(&mut self) {
        // SAFETY: the collection was created in this file, is not null, and is destroyed once.
        unsafe { native::rd_kafka_TopicCollection_destroy(self.0) }
    }
}

/// A client context that can end the wait for an admin request before its timeout.
pub(in crate::clients::kafka) trait InterruptibleContext: ConsumerContext {
    /// Returns whether a request that was sent at this time will get no response. This is polled during the
    /// wait.
    fn is_hopeless(&self, asked: Instant) -> bool;
}

/// An admin request that has been sent, with its own queue for the response.
pub(super) struct PendingRequest<'a, C: ConsumerContext> {
    pub(super) queue: ResponseQueue,
    pub(super) timeout: Duration,
    pub(super) client: &'a BaseConsumer<C>,
    pub(super) at: Instant,
}

/// How often a waiting request checks whether a response can still come.
pub(super) const CHECK_EVERY: Duration = Duration::from_millis(50);
/// The number of events that are served per check. No client produces more in that time.
const EVENTS_MAX: usize = 32;

/// The timeout of a request whose only purpose is to wake the threads of partition leaders.
const WAKE_TIMEOUT: Duration = Duration::from_secs(5);

/// Serves the client's log lines and errors, which would otherwise pile up. It polls a fixed number of times,
/// because a poll returns nothing whether or not it has served an event.
pub(in crate::clients::kafka) fn serve<C: InterruptibleContext>(client: &BaseConsumer<C>) {
    for _ in 0..EVENTS_MAX {
        client.poll(Duration::ZERO);
    }
}

pub(super) fn options<C: ConsumerContext>(
    client: &BaseConsumer<C>,
    operation: native::rd_kafka_admin_op_t,
    timeout: Duration,
) -> RequestOptions {
    let mut words = [0 as c_char; 256];
    // SAFETY: the client is valid, we own the options, and the buffer's length is passed with it.
    unsafe {
        let options =
            RequestOptions(native::rd_kafka_AdminOptions_new(client.client().native_ptr(), operation));
        let milliseconds = i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX);
        native::rd_kafka_AdminOptions_set_request_timeout(
            options.0,
            milliseconds,
            words.as_mut_ptr(),
            words.len(),
        );
        options
    }
}

pub(super) fn queue<C: ConsumerContext>(client: &BaseConsumer<C>) -> ResponseQueue {
    // SAFETY: the client is valid, and we own the new queue.
    ResponseQueue(unsafe { native::rd_kafka_queue_new(client.client().native_ptr()) })
}

impl<C: InterruptibleContext> PendingRequest<'_, C> {
    /// Waits for the response. It waits slightly longer than librdkafka does, in order to get librdkafka's
    /// error message.
    pub(super) fn answer(self) -> Result<NativeEvent, AdminError> {
        let patience = self.timeout + Duration::from_millis(500);
        let milliseconds = i32::try_from(CHECK_EVERY.as_millis()).unwrap_or(i32::MAX);
        let event = loop {
            // SAFETY: the queue is valid, and we own the returned event.
            let event = unsafe { native::rd_kafka_queue_poll(self.queue.0, milliseconds) };
            if let Some(event) = NativeEvent::adopt(event) {
                break event;
            }
            serve(self.client);
            if self.at.elapsed() >= patience || self.client.context().is_hopeless(self.at) {
                return Err(AdminError::new(ErrorCode::OperationTimedOut, "no response in time"));
            }
        };
        // SAFETY: the event is valid, and its message is copied.
        let (code, reason) = unsafe {
            let code = native::rd_kafka_event_error(event.as_ptr());
            (code, text(native::rd_kafka_event_error_string(event.as_ptr())))
        };
        match code {
            RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR => Ok(event),
            code => Err(AdminError { code: code.into(), reason }),
        }
    }
}

/// Whether a description of topics includes the operations that we may perform on them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::clients::kafka) enum IncludeAuthorizedOperations {
    /// The broker evaluates every operation against its ACLs, and some services audit each one that is
    /// denied.
    Check,
    /// A topic that we may describe is reported as readable and writable.
    Skip,
}

/// Returns the ids and partition counts of topics, using one request. Each topic has its own result.
///
/// librdkafka 2.16.0 aborts the process if the response has an error at its top level, such as
/// `REBOOTSTRAP_REQUIRED`. It has no other request that returns topic ids.
pub(in crate::clients::kafka) fn describe_topics<C: InterruptibleContext>(
    client: &BaseConsumer<C>,
    names: &[&str],
    permissions: IncludeAuthorizedOperations,
    timeout: Duration,
) -> Result<Vec<TopicDescription>, AdminError> {
    let names: Result<Vec<CString>, _> = names.iter().map(|name| CString::new(*name)).collect();
    let names = names
        .map_err(|_| AdminError::new(ErrorCode::InvalidTopic, "the topic name contains a null character"))?;
    let mut pointers: Vec<*const c_char> = names.iter().map(|name| name.as_ptr()).collect();

    let options = options(client, native::rd_kafka_admin_op_t::RD_KAFKA_ADMIN_OP_DESCRIBETOPICS, timeout);
    let asked = PendingRequest { queue: queue(client), timeout, client, at: Instant::now() };
    // SAFETY: the names outlive the call, which copies them. The client, collection, options and queue are
    // valid. We own the error object, and destroying a null one is allowed.
    unsafe {
        let include = i32::from(permissions == IncludeAuthorizedOperations::Check);
        let error = native::rd_kafka_AdminOptions_set_include_authorized_operations(options.0, include);
        native::rd_kafka_error_destroy(error);
        let topics = TopicCollection(native::rd_kafka_TopicCollection_of_topic_names(
            pointers.as_mut_ptr(),
            pointers.len(),
        ));
        native::rd_kafka_DescribeTopics(client.client().native_ptr(), topics.0, options.0, asked.queue.0);
    }

    let event = asked.answer()?;
    // SAFETY: the event is valid until the end of this function and owns everything that is read from it.
    // Strings are copied.
    unsafe {
        let result = native::rd_kafka_event_DescribeTopics_result(event.as_ptr());
        if result.is_null() {
            return Err(AdminError::new(ErrorCode::Fail, "unexpected response type"));
        }
        let mut count = 0;
        let found = native::rd_kafka_DescribeTopics_result_topics(result, &raw mut count);
        Ok((0..count).map(|index| topic_description(*found.add(index))).collect())
    }
}

/// # Safety
///
/// `topic` must be a valid pointer.
unsafe fn topic_description(topic: *const native::rd_kafka_TopicDescription_t) -> TopicDescription {
    // SAFETY: all pointers come from the description and are valid with it; strings are copied.
    unsafe {
        let name = text(native::rd_kafka_TopicDescription_name(topic));
        let error = native::rd_kafka_TopicDescription_error(topic);
        let code = native::rd_kafka_error_code(error);
        if code != RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR {
            let reason = text(native::rd_kafka_error_string(error));
            let error = AdminError { code: code.into(), reason };
            return TopicDescription { name, found: Err(error.clone()), output: Err(error) };
        }

        let output = Ok(output(topic));
        let mut count = 0;
        let operations = native::rd_kafka_TopicDescription_authorized_operations(topic, &raw mut count);
        if !may_read(operations, count) {
            let refused = AdminError::new(
                ErrorCode::TopicAuthorizationFailed,
                "the user may describe the topic but not read it",
            );
            return TopicDescription { name, found: Err(refused), output };
        }

        let mut partitions = 0;
        native::rd_kafka_TopicDescription_partitions(topic, &raw mut partitions);
        let id = topic_id(native::rd_kafka_TopicDescription_topic_id(topic));
        TopicDescription { name, found: Ok((id, i32::try_from(partitions).unwrap_or(i32::MAX))), output }
    }
}

/// # Safety
///
/// `topic` must be a valid pointer.
unsafe fn output(topic: *const native::rd_kafka_TopicDescription_t) -> TopicWritability {
    // SAFETY: all pointers come from the description and are valid with it.
    unsafe {
        let mut count = 0;
        let operations = native::rd_kafka_TopicDescription_authorized_operations(topic, &raw mut count);
        if !may(native::rd_kafka_AclOperation_t::RD_KAFKA_ACL_OPERATION_WRITE, operations, count) {
            return TopicWritability::Refused;
        }
        let first = native::rd_kafka_TopicDescription_partitions(topic, &raw mut count);
        let (mut replicas, mut in_sync, mut nodes) = (usize::MAX, usize::MAX, 0);
        for partition in (0..count).map(|index| *first.add(index)) {
            native::rd_kafka_TopicPartitionInfo_replicas(partition, &raw mut nodes);
            replicas = replicas.min(nodes);
            native::rd_kafka_TopicPartitionInfo_isr(partition, &raw mut nodes);
            in_sync = in_sync.min(nodes);
        }
        TopicWritability::Writable { partitions: i32::try_from(count).unwrap_or(i32::MAX), replicas, in_sync }
    }
}

/// Returns a topic id as text. A response without ids yields an id of zeros, which becomes `None`.
///
/// # Safety
///
/// `id` must be a valid pointer.
unsafe fn topic_id(id: *const native::rd_kafka_Uuid_t) -> Option<String> {
    // SAFETY: the id is valid, and its text is copied.
    unsafe {
        let zeros = native::rd_kafka_Uuid_most_significant_bits(id) == 0
            && native::rd_kafka_Uuid_least_significant_bits(id) == 0;
        (!zeros).then(|| text(native::rd_kafka_Uuid_base64str(id)))
    }
}

/// Returns offsets of partitions, in the order of the queries. One request is sent per query and leader, and
/// all run concurrently.
pub(in crate::clients::kafka) fn list_offsets<C: InterruptibleContext>(
    client: &BaseConsumer<C>,
    places: &[TopicPartition],
    queries: &[OffsetQuery],
    timeout: Duration,
) -> Result<Vec<Vec<ListedOffset>>, AdminError> {
    let ask_all = || Vec::from_iter(queries.iter().map(|query| ask_offsets(client, places, *query, timeout)));
    let asked = main_thread::while_paused(client, timeout, ask_all)?;
    asked.into_iter().zip(queries).map(|(asked, query)| listed_offsets(&asked.answer()?, *query)).collect()
}

/// Starts a request. It must be called within [`main_thread::while_paused`].
fn ask_offsets<'a, C: ConsumerContext>(
    client: &'a BaseConsumer<C>,
    places: &[TopicPartition],
    query: OffsetQuery,
    timeout: Duration,
) -> PendingRequest<'a, C> {
    use native::rd_kafka_IsolationLevel_t::{
        RD_KAFKA_ISOLATION_LEVEL_READ_COMMITTED, RD_KAFKA_ISOLATION_LEVEL_READ_UNCOMMITTED,
    };

    let (spec, isolation) = match query {
        OffsetQuery::LogStart => (Offset::Beginning, RD_KAFKA_ISOLATION_LEVEL_READ_UNCOMMITTED),
        OffsetQuery::HighWatermark => (Offset::End, RD_KAFKA_ISOLATION_LEVEL_READ_UNCOMMITTED),
        OffsetQuery::LastStable => (Offset::End, RD_KAFKA_ISOLATION_LEVEL_READ_COMMITTED),
        OffsetQuery::AtTime(time) => (Offset::Offset(time), RD_KAFKA_ISOLATION_LEVEL_READ_UNCOMMITTED),
    };

    let mut list = TopicPartitionList::new();
    for place in places {
        // The values -2 and -1 and timestamps are passed on unchanged. Only a negative timestamp is rejected,
        // and it is replaced by the beginning of the log.
        let added = list.add_partition_offset(&place.topic, place.partition, spec);
        if added.is_err() {
            let _ = list.add_partition_offset(&place.topic, place.partition, Offset::Beginning);
        }
    }

    let options = options(client, native::rd_kafka_admin_op_t::RD_KAFKA_ADMIN_OP_LISTOFFSETS, timeout);
    let asked = PendingRequest { queue: queue(client), timeout, client, at: Instant::now() };
    // SAFETY: the client, list, options and queue are valid, and the call copies the list. We own the error
    // object, and destroying a null one is allowed.
    //
    // The isolation level is always set, because the default is read uncommitted, whatever the client's own
    // setting is.
    unsafe {
        let error = native::rd_kafka_AdminOptions_set_isolation_level(options.0, isolation);
        native::rd_kafka_error_destroy(error);
        native::rd_kafka_ListOffsets(client.client().native_ptr(), list.ptr(), options.0, asked.queue.0);
    }
    asked
}

/// Sends a request to the leaders of these partitions and ignores the response. It has a normal timeout,
/// because librdkafka closes a connection, with all its fetches, when a request on it times out.
pub(in crate::clients::kafka) fn wake_leaders<C: ConsumerContext>(
    client: &BaseConsumer<C>,
    places: &[TopicPartition],
) {
    // Without the request, the threads wake by themselves within a second.
    let ask = || ask_offsets(client, places, OffsetQuery::HighWatermark, WAKE_TIMEOUT);
    let _ = main_thread::while_paused(client, Duration::from_secs(1), ask);
}

/// Accepts only an offset that a broker has sent.
///
/// librdkafka sends one request to each leader and drops the error of a request that times out or loses its
/// connection. The partitions of that request keep their initial state: no error, and the offset -1001.
fn checked_offset(offset: i64, query: OffsetQuery) -> Result<i64, AdminError> {
    match (offset, query) {
        (0.., _) | (-1, OffsetQuery::AtTime(_)) => Ok(offset),
        _ => Err(AdminError::new(
            ErrorCode::OperationTimedOut,
            "the partition's leader did not return an offset",
        )),
    }
}

fn listed_offsets(event: &NativeEvent, query: OffsetQuery) -> Result<Vec<ListedOffset>, AdminError> {
    // SAFETY: the event is valid and owns everything that is read from it. Strings are copied, and the
    // message of an error code is static.
    unsafe {
        let result = native::rd_kafka_event_ListOffsets_result(event.as_ptr());
        if result.is_null() {
            return Err(AdminError { code: ErrorCode::Fail, reason: "unexpected response type".into() });
        }

        let mut count = 0;
        let infos = native::rd_kafka_ListOffsets_result_infos(result, &raw mut count);
        let answers = (0..count).map(|index| {
            let element = native::rd_kafka_ListOffsetsResultInfo_topic_partition(*infos.add(index));
            let place = TopicPartition::new(text((*element).topic), (*element).partition);
            let found = match (*element).err {
                RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR => {
                    let epoch = native::rd_kafka_topic_partition_get_leader_epoch(element);
                    checked_offset((*element).offset, query)
                        .map(|offset| (offset, (epoch >= 0).then_some(epoch)))
                }
                code => Err(AdminError { code: code.into(), reason: text(native::rd_kafka_err2str(code)) }),
            };
            ListedOffset { place, found }
        });
        Ok(answers.collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_negative_offset_is_an_error_unless_a_search_by_time_found_nothing() {
        for query in [OffsetQuery::LogStart, OffsetQuery::HighWatermark, OffsetQuery::LastStable] {
            assert_eq!(
                [-1001, -1, 0].map(|offset| checked_offset(offset, query).ok()),
                [None, None, Some(0)]
            );
        }
        let by_time = [-1001, -1, 7].map(|offset| checked_offset(offset, OffsetQuery::AtTime(0)).ok());
        assert_eq!(by_time, [None, Some(-1), Some(7)]);
    }
}
