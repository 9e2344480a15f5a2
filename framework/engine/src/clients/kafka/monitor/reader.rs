//! The consumer that reads partitions outside a consumer group. Its callers decide when to stop, and which
//! errors they can tolerate.
//!
//! Invariants: partitions are assigned and never subscribed to, so no group is joined or rebalanced. Nothing
//! is committed.

use std::time::{Duration, Instant};

use rdkafka::consumer::Consumer;
use rdkafka::error::{KafkaError, KafkaResult};
use rdkafka::message::BorrowedMessage;
use rdkafka::{ClientConfig, Offset, TopicPartitionList};

use super::{Monitor, MonitorClient, client_of, config, locked};
use crate::clients::kafka::skips::STATISTICS_INTERVAL;
use crate::clients::kafka::{ClientError, ErrorCode, decompression};

/// The maximum time for which one poll blocks.
const POLL_MAX: Duration = Duration::from_millis(50);

/// The properties of a consumer that reads outside a group. It still needs a `group.id`, because librdkafka
/// assigns nothing without one.
pub(super) const READING: [(&str, &str); 9] = [
    ("enable.auto.commit", "false"),
    ("enable.auto.offset.store", "false"),
    ("auto.offset.reset", "error"),
    ("isolation.level", "read_committed"),
    ("enable.partition.eof", "true"),
    ("check.crcs", "true"),
    ("queued.max.messages.kbytes", "1024"),
    ("fetch.wait.max.ms", "50"),
    // By default, librdkafka waits for a second before it fetches again after its queue was full.
    ("fetch.queue.backoff.ms", "5"),
];

/// The properties of a consumer that needs only a few records. A response is decompressed as a whole, so it
/// is kept small. librdkafka requires `message.max.bytes` to follow, which does not limit the size of a
/// record.
pub(super) const SMALL_RESPONSES: [(&str, &str); 2] =
    [("fetch.max.bytes", "65536"), ("message.max.bytes", "65536")];

/// The property with which [`is_skipping`] works. The client must be polled, or its reports pile up.
pub(super) const REPORTS_SKIPS: (&str, &str) = (STATISTICS_INTERVAL, "2000");

/// Returns whether a consumer has passed over aborted or compacted records since the last call.
pub(super) fn is_skipping(client: &MonitorClient) -> bool {
    !client.context().skips.take_skipping().is_empty()
}

impl Monitor {
    /// Returns the configuration of a [`PartitionReader`]. The consumer group is named for brokers that check
    /// it, and is not joined.
    pub(super) fn reader_config(&self, group: &str, overrides: &[(&str, &str)]) -> ClientConfig {
        let mut config = config(&locked(&self.0.properties));
        config.set("group.id", group);
        for (key, value) in READING.iter().chain(overrides) {
            config.set(*key, *value);
        }
        config
    }
}

/// The result of one poll.
pub(super) enum ReaderEvent<'r> {
    Record(BorrowedMessage<'r>),
    /// This partition has no more records that the isolation level allows.
    End(i32),
    /// A broker cannot be reached. The client retries, and skips no record.
    Disconnected(KafkaError),
    /// Any other error, such as an expired offset or a damaged batch. The client may continue without some
    /// records.
    Failed(KafkaError),
    Idle,
}

/// Reads one topic at a time, because the event for the end of a partition does not name its topic.
pub(super) struct PartitionReader {
    pub(super) client: MonitorClient,
}

impl PartitionReader {
    pub(super) fn new(config: &ClientConfig) -> Result<Self, ClientError> {
        Ok(Self { client: client_of(config)? })
    }

    /// Replaces the assignment with these partitions, each of which starts at the given offset.
    pub(super) fn assign(
        &self,
        topic: &str,
        starts: impl IntoIterator<Item = (i32, i64)>,
    ) -> KafkaResult<()> {
        let mut assignment = TopicPartitionList::new();
        for (partition, offset) in starts {
            assignment.add_partition_offset(topic, partition, Offset::Offset(offset))?;
        }
        self.client.assign(&assignment)
    }

    pub(super) fn unassign(&self) -> KafkaResult<()> {
        self.client.unassign()
    }

    pub(super) fn poll(&self) -> ReaderEvent<'_> {
        match self.client.poll(POLL_MAX) {
            Some(Ok(message)) => ReaderEvent::Record(message),
            Some(Err(KafkaError::PartitionEOF(partition))) => ReaderEvent::End(partition),
            Some(Err(error)) if is_of_a_connection(&error) => ReaderEvent::Disconnected(error),
            Some(Err(error)) => ReaderEvent::Failed(error),
            None => ReaderEvent::Idle,
        }
    }

    /// Describes the error that the last poll has returned, with librdkafka's reason.
    pub(super) fn describe(&self, error: &KafkaError) -> String {
        if let Some(message) = self.describe_failed_decompression(error) {
            return message;
        }

        let reason = locked(&self.client.context().last_reason).clone();
        if reason.is_empty() { error.to_string() } else { reason }
    }

    /// Like [`Self::describe`], but only for a batch that cannot be decompressed.
    pub(super) fn describe_failed_decompression(&self, error: &KafkaError) -> Option<String> {
        let reason = locked(&self.client.context().last_reason);
        decompression::has_failed(error.rdkafka_error_code()?, &reason)
            .then(|| decompression::explain(None, &reason))
    }

    /// Discards the events that have queued up since the last poll.
    pub(super) fn discard_events(&self, deadline: Instant) {
        while Instant::now() < deadline && self.client.poll(Duration::ZERO).is_some() {}
    }
}

pub(super) fn is_of_a_connection(error: &KafkaError) -> bool {
    use ErrorCode::{AllBrokersDown, BrokerTransportFailure, Resolve};
    matches!(error.rdkafka_error_code(), Some(AllBrokersDown | BrokerTransportFailure | Resolve))
}
