//! A queue that receives the consumer's log lines, and that any thread can read.

use std::ffi::c_char;
use std::ptr;
use std::sync::Arc;

use rdkafka::bindings as native;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::Consumer;

use super::queue::{QueueHandle, SharedClient};
use super::record::{NativeEvent, text};
use super::wake_pipe::WakePipe;

/// One line of librdkafka's log.
pub(in crate::clients::kafka) struct LogLine {
    pub(in crate::clients::kafka) level: RDKafkaLogLevel,
    pub(in crate::clients::kafka) facility: String,
    pub(in crate::clients::kafka) message: String,
    /// The values of the property `debug` that each enable this line, separated by commas.
    pub(in crate::clients::kafka) contexts: String,
}

/// Receives all log lines of a client for as long as it exists.
#[derive(Debug)]
pub(in crate::clients::kafka) struct LogQueue(QueueHandle);

impl LogQueue {
    /// Redirects the client's log to a new queue, which writes to `wake` when it becomes non-empty.
    pub(in crate::clients::kafka) fn of(client: &SharedClient, wake: Arc<WakePipe>) -> Option<Self> {
        let native_client = client.client().native_ptr();
        // SAFETY: the client is valid, and we own the returned queue.
        let queue = QueueHandle::adopt(unsafe { native::rd_kafka_queue_new(native_client) }, wake, client)?;

        // SAFETY: the client and the queue are valid, and librdkafka keeps its own reference to the queue.
        unsafe { native::rd_kafka_set_log_queue(native_client, queue.as_ptr()) };
        Some(Self(queue))
    }

    pub(in crate::clients::kafka) fn client(&self) -> &SharedClient {
        self.0.client()
    }

    /// Returns the oldest line without waiting.
    pub(in crate::clients::kafka) fn poll(&self) -> Option<LogLine> {
        // SAFETY: the queue is valid, and we own the returned event.
        let event = NativeEvent::adopt(unsafe { native::rd_kafka_queue_poll(self.0.as_ptr(), 0) })?;

        let (mut facility, mut message, mut level) = (ptr::null(), ptr::null(), 0);
        let mut contexts = [0 as c_char; 256];
        // SAFETY: the event and the outputs are valid. The texts are null or belong to the event, and are
        // copied while it lives. `contexts` stays terminated by a zero.
        unsafe {
            native::rd_kafka_event_log(event.as_ptr(), &raw mut facility, &raw mut message, &raw mut level);
            native::rd_kafka_event_debug_contexts(event.as_ptr(), contexts.as_mut_ptr(), contexts.len());
            Some(LogLine {
                level: level_of(level),
                facility: text(facility),
                message: text(message),
                contexts: text(contexts.as_ptr()),
            })
        }
    }
}

impl Drop for LogQueue {
    fn drop(&mut self) {
        // SAFETY: the client is valid. Without a queue, it logs to its main queue again.
        unsafe { native::rd_kafka_set_log_queue(self.client().client().native_ptr(), ptr::null_mut()) };
    }
}

/// Converts a syslog severity.
fn level_of(severity: i32) -> RDKafkaLogLevel {
    use RDKafkaLogLevel::{Alert, Critical, Debug, Emerg, Error, Info, Notice, Warning};

    let levels = [Emerg, Alert, Critical, Error, Warning, Notice, Info];
    levels.into_iter().find(|level| *level as i32 == severity).unwrap_or(Debug)
}
