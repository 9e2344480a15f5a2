//! The inputs, results and errors of the transactional producer.

use rdkafka::error::KafkaError;

use crate::clients::kafka::ErrorCode;
use crate::model::record::Header;

/// A record to send to a topic.
#[derive(Clone, Copy, Debug, Default)]
pub struct OutgoingRecord<'r> {
    /// The topic, which must exist.
    pub topic: &'r str,
    /// The partition. With `None` it is chosen from the key, as the Java producer does.
    pub partition: Option<i32>,
    /// The record's key.
    pub key: Option<&'r [u8]>,
    /// The record's value, or `None` for a tombstone.
    pub value: Option<&'r [u8]>,
    /// The record's headers, in order.
    pub headers: &'r [Header<'r>],
    /// The timestamp in milliseconds since the Unix epoch, or `None` for the current time.
    pub timestamp: Option<i64>,
}

/// An offset that commits with a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupOffset {
    /// The partition.
    pub place: crate::TopicPartition,
    /// The next offset to read.
    pub offset: i64,
    /// The metadata that is stored with the offset, at most 4,095 characters.
    pub metadata: String,
}

/// The outcome of committing a Kafka transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CommitOutcome {
    /// All its records are in the log, and become readable a moment later.
    Committed,
    /// No commit was requested, so none of its records will ever be readable.
    Aborted(ProducerError),
    /// The outcome is unknown. Only the log can show it, after a new producer with the same id has been
    /// opened. This includes an error that says the producer [was fenced](ProducerError::is_fenced), which
    /// may answer the second copy of a commit whose first copy succeeded.
    InDoubt(ProducerError),
}

/// The error of a producer call.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct ProducerError {
    /// librdkafka's error code.
    pub code: ErrorCode,
    /// A readable explanation.
    pub reason: String,
    /// The zero-based index in the transaction of the first record that was rejected because of its content
    /// or its destination. Brokers reject a whole batch, so the record at fault may be a later one.
    pub record: Option<usize>,
}

impl ProducerError {
    /// Returns whether another producer has taken the `transactional.id` or the transaction has timed out.
    /// The brokers report both in the same way.
    pub fn is_fenced(&self) -> bool {
        matches!(self.code, ErrorCode::Fenced | ErrorCode::ProducerFenced | ErrorCode::InvalidProducerEpoch)
    }

    /// Returns whether the record was rejected, so that sending it again would fail in the same way.
    pub fn is_refusal(&self) -> bool {
        use ErrorCode::*;
        matches!(
            self.code,
            MessageSizeTooLarge
                | MessageBatchTooLarge
                | InvalidRecord
                | InvalidTimestamp
                | InvalidTopic
                | UnknownTopic
                | UnknownPartition
                | UnknownTopicOrPartition
                | TopicAuthorizationFailed
        )
    }

    /// Returns whether librdkafka stopped waiting for a call or a record.
    pub(super) fn is_timeout(&self) -> bool {
        use ErrorCode::*;
        matches!(self.code, OperationTimedOut | MessageTimedOut | TimedOutQueue)
    }

    /// Creates the error for a record that librdkafka reports as delivered, but without an offset.
    ///
    /// librdkafka concludes from an acknowledged batch that the earlier ones were appended too. But a broker
    /// that has no state for a producer accepts any sequence number (KAFKA-15591), even if it has refused the
    /// previous batch during a leader change.
    pub(super) fn without_offset(topic: &str) -> Self {
        let reason =
            format!("the broker has not confirmed a record for topic {topic}, as during a leader change");
        Self { code: ErrorCode::NoOffset, reason, record: None }
    }

    pub(super) fn of_record(number: usize, code: ErrorCode) -> Self {
        let trouble = Self::from(code);
        Self { record: trouble.is_refusal().then_some(number), ..trouble }
    }
}

impl From<ErrorCode> for ProducerError {
    fn from(code: ErrorCode) -> Self {
        Self { code, reason: code.to_string(), record: None }
    }
}

impl From<KafkaError> for ProducerError {
    fn from(error: KafkaError) -> Self {
        let code = error.rdkafka_error_code().unwrap_or(ErrorCode::InvalidArgument);
        let reason = match error {
            KafkaError::Transaction(error) => error.string(),
            // Leave out the value, which may be a secret.
            KafkaError::ClientConfig(_, words, ..) => words,
            other => other.to_string(),
        };
        Self { code, reason, record: None }
    }
}
