//! librdkafka's callbacks on the consumer thread. They only record what happened.
//!
//! Invariant: a callback never answers a rebalance. All answers come from the thread's loop, which runs
//! directly afterwards. Whether an assignment was lost can be queried only here, at the start of the
//! callback.

use std::collections::{HashMap, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use rdkafka::TopicPartitionList;
use rdkafka::client::ClientContext;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{BaseConsumer, Consumer, ConsumerContext};
use rdkafka::error::{KafkaError, KafkaResult};
use rdkafka::types::{RDKafkaErrorCode, RDKafkaRespErr};

use super::skips::SkipDetector;
use super::statistics::Statistics;
use crate::clients::diagnose::brokers::plain;
use crate::model::record::TopicPartition;

/// An event that one of librdkafka's callbacks has recorded.
#[derive(Debug)]
pub(super) enum CallbackEvent {
    Assigned(Vec<TopicPartition>),
    Revoked(Vec<TopicPartition>),
    Lost(Vec<TopicPartition>),
    Error {
        code: RDKafkaErrorCode,
        reason: String,
    },
    /// The result of a commit of mirrored offsets.
    Mirrored(KafkaResult<()>),
    /// Most of the fetched data is skipped. Holds the number of bytes for each offset.
    Skipping(usize),
    /// A broker has delayed the client because of a quota.
    Throttled,
    /// A callback panicked, so the state of the group is unknown.
    Panicked,
}

/// The consumer's librdkafka context. It queues the events of the callbacks in order.
#[derive(Debug)]
pub(super) struct CallbackContext {
    /// The least severe level that is logged. The client's own level is lower, because it must log its
    /// [topic ids](super::topic_ids).
    log_level: RDKafkaLogLevel,
    notes: Mutex<VecDeque<CallbackEvent>>,
    warned: RecentWarnings,
    is_closing: AtomicBool,
    pub(super) skips: Arc<SkipDetector>,
}

impl CallbackContext {
    pub(super) fn new(log_level: RDKafkaLogLevel) -> Self {
        Self {
            log_level,
            notes: Mutex::default(),
            warned: RecentWarnings::default(),
            is_closing: AtomicBool::default(),
            skips: Arc::default(),
        }
    }

    fn notes(&self) -> MutexGuard<'_, VecDeque<CallbackEvent>> {
        self.notes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn note(&self, note: CallbackEvent) {
        self.notes().push_back(note);
    }

    /// Makes the callback answer all later rebalances itself, with an empty list.
    pub(super) fn begin_closing(&self) {
        self.is_closing.store(true, Ordering::Relaxed);
    }

    /// Removes and returns the oldest event.
    pub(super) fn take(&self) -> Option<CallbackEvent> {
        self.notes().pop_front()
    }
}

impl ClientContext for CallbackContext {
    fn log(&self, level: RDKafkaLogLevel, facility: &str, message: &str) {
        if level as i32 > self.log_level as i32 {
            return;
        }

        // The monitor's client has the same configuration, and already logs the warnings about it.
        let is_warning = (level as i32) <= RDKafkaLogLevel::Warning as i32;
        let repeated = facility == "CONFWARN" || (is_warning && !self.warned.is_due(plain(message)));
        if repeated {
            tracing::debug!(target: "librdkafka", facility, "{message}");
        } else {
            log(level, facility, message);
        }
    }

    fn stats(&self, _statistics: rdkafka::Statistics) {}

    fn stats_raw(&self, json: &[u8]) {
        let Some(statistics) = Statistics::parse(json) else { return };

        if statistics.is_throttled() {
            self.note(CallbackEvent::Throttled);
        }
        if let Some(bytes_per_offset) = self.skips.observe(statistics) {
            self.note(CallbackEvent::Skipping(bytes_per_offset));
        }
    }

    fn error(&self, error: KafkaError, reason: &str) {
        // This is also called at the end of each partition, which is not an error.
        let code = error.rdkafka_error_code();
        if let Some(code) = code.filter(|code| *code != RDKafkaErrorCode::PartitionEOF) {
            self.note(CallbackEvent::Error { code, reason: reason.to_owned() });
        }
    }
}

impl ConsumerContext for CallbackContext {
    fn commit_callback(&self, result: KafkaResult<()>, list: &TopicPartitionList) {
        let of_each = |()| list.elements().iter().try_for_each(|element| element.error());
        self.note(CallbackEvent::Mirrored(result.and_then(of_each)));
    }

    /// Records a rebalance. The default implementation would assign the partitions without our stored
    /// offsets.
    fn rebalance(&self, consumer: &BaseConsumer<Self>, code: RDKafkaRespErr, list: &mut TopicPartitionList) {
        if self.is_closing.load(Ordering::Relaxed) {
            return match code {
                RDKafkaRespErr::RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS => {
                    super::assignment::answer_assign_with_nothing(consumer)
                }
                _ => super::assignment::answer_revoke_with_nothing(consumer),
            };
        }
        let noted = catch_unwind(AssertUnwindSafe(|| {
            let places = places(list);
            match code {
                RDKafkaRespErr::RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS => CallbackEvent::Assigned(places),
                _ if consumer.assignment_lost() => CallbackEvent::Lost(places),
                _ => CallbackEvent::Revoked(places),
            }
        }));
        self.note(noted.unwrap_or(CallbackEvent::Panicked));
    }
}

/// Returns the partitions in a librdkafka list.
pub(super) fn places(list: &TopicPartitionList) -> Vec<TopicPartition> {
    list.elements().iter().map(|e| TopicPartition::new(e.topic(), e.partition())).collect()
}

/// Returns whether librdkafka uses this log facility for connections that have failed or are about to.
pub(super) fn is_connection(facility: &str) -> bool {
    matches!(facility, "FAIL" | "SSL")
}

/// The minimum time between two warnings about the same problem with the same broker.
const REPEAT: Duration = Duration::from_secs(300);

/// The warnings that were logged recently. librdkafka retries forever, and repeats its warning every 30 s for
/// each broker.
#[derive(Debug, Default)]
struct RecentWarnings(Mutex<HashMap<String, Instant>>);

impl RecentWarnings {
    /// Returns whether this warning is new, or has not been logged for [`REPEAT`].
    fn is_due(&self, words: &str) -> bool {
        let mut warned = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Instant::now();
        warned.retain(|_, at| now.duration_since(*at) < REPEAT);
        let due = !warned.contains_key(words);
        if due {
            warned.insert(words.to_owned(), now);
        }
        due
    }
}

/// Forwards a librdkafka log line to `tracing`. Its errors become warnings, because it recovers from them by
/// itself.
pub(super) fn log(level: RDKafkaLogLevel, facility: &str, message: &str) {
    match level {
        // Cyrus SASL logs every attempt of a login as critical. The error of the connection repeats its text.
        _ if facility == "LIBSASL" => tracing::debug!(target: "librdkafka", facility, "{message}"),
        RDKafkaLogLevel::Emerg | RDKafkaLogLevel::Alert | RDKafkaLogLevel::Critical => {
            tracing::error!(target: "librdkafka", facility, "{message}");
        }
        RDKafkaLogLevel::Error | RDKafkaLogLevel::Warning => {
            tracing::warn!(target: "librdkafka", facility, "{message}");
        }
        RDKafkaLogLevel::Notice | RDKafkaLogLevel::Info => {
            tracing::info!(target: "librdkafka", facility, "{message}");
        }
        RDKafkaLogLevel::Debug => tracing::debug!(target: "librdkafka", facility, "{message}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_warnings_are_rate_limited() {
        let warned = RecentWarnings::default();
        let line = |ms: u32| {
            format!("[thrd:b:1/1]: b:1/1: Connect failed: Connection refused (after {ms}ms in state CONNECT)")
        };
        assert!(warned.is_due(plain(&line(1))));
        assert!(!warned.is_due(plain(&line(2))), "only the time differs");
        assert!(warned.is_due("b:2/2: Connect failed: Connection refused"), "another broker");
    }
}
