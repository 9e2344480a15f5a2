//! Lets tests misuse librdkafka's queues, which the framework's own wrapper does not allow.

#![allow(unsafe_code)]

use std::ffi::CString;

use rdkafka::ClientConfig;
use rdkafka::bindings as native;
use rdkafka::client::ClientContext;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{BaseConsumer, Consumer, ConsumerContext};
use rdkafka::error::KafkaError;

/// A client context that discards log messages and errors.
pub(super) struct SilentContext;

impl ClientContext for SilentContext {
    fn log(&self, _level: RDKafkaLogLevel, _facility: &str, _message: &str) {}
    fn error(&self, _error: KafkaError, _reason: &str) {}
}

impl ConsumerContext for SilentContext {}

/// Creates a consumer for manual assignment. It is configured like the framework's consumer, except for
/// `settings`.
pub(super) fn consumer(bootstrap: &str, settings: &[(&str, &str)]) -> BaseConsumer<SilentContext> {
    let mut config = ClientConfig::new();
    config
        .set("bootstrap.servers", bootstrap)
        .set("group.id", oncesink_test_support::unique("by_hand"))
        .set("enable.auto.commit", "false")
        .set("auto.offset.reset", "error")
        .set("enable.partition.eof", "true")
        .set("fetch.queue.backoff.ms", "5");
    for (key, value) in settings {
        config.set(*key, *value);
    }
    config.create_with_context(SilentContext).expect("creating a consumer")
}

/// A queue to which partitions can be forwarded. Dropping it destroys the native queue.
pub(super) struct RawQueue(*mut native::rd_kafka_queue_t);

// SAFETY: librdkafka's queues can be used from any thread.
unsafe impl Send for RawQueue {}

impl RawQueue {
    pub(super) fn new(consumer: &BaseConsumer<SilentContext>) -> Self {
        // SAFETY: the client is valid, and this value owns the new queue.
        Self(unsafe { native::rd_kafka_queue_new(consumer.client().native_ptr()) })
    }

    pub(super) fn forward(&self, consumer: &BaseConsumer<SilentContext>, topic: &str, partition: i32) {
        let topic = CString::new(topic).expect("a name");
        // SAFETY: the client, the topic name and the queue are valid. This block owns the `source` handle and
        // destroys it once.
        unsafe {
            let source = native::rd_kafka_queue_get_partition(
                consumer.client().native_ptr(),
                topic.as_ptr(),
                partition,
            );
            native::rd_kafka_queue_forward(source, self.0);
            native::rd_kafka_queue_destroy(source);
        }
    }

    /// Returns the offset of the next queued record. Other events, such as the end of a partition, are
    /// skipped.
    pub(super) fn poll(&self) -> Option<i64> {
        loop {
            // SAFETY: the queue is valid. This block owns the event, and destroys it only after reading the
            // offset.
            unsafe {
                let event = native::rd_kafka_queue_poll(self.0, 0);
                if event.is_null() {
                    return None;
                }
                let is_record = native::rd_kafka_event_type(event) == native::RD_KAFKA_EVENT_FETCH;
                let offset = is_record.then(|| (*native::rd_kafka_event_message_next(event)).offset);
                native::rd_kafka_event_destroy(event);
                if offset.is_some() {
                    return offset;
                }
            }
        }
    }
}

impl Drop for RawQueue {
    fn drop(&mut self) {
        // SAFETY: this value owns the queue, and destroys it only here.
        unsafe { native::rd_kafka_queue_destroy(self.0) }
    }
}
