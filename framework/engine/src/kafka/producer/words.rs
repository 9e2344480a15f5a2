//! What a producer is given, and what it answers.

use rdkafka::error::KafkaError;

use crate::kafka::ErrorCode;

/// A header's name and value.
pub type Header<'r> = (&'r [u8], Option<&'r [u8]>);

/// A record on its way to a topic.
#[derive(Clone, Copy, Debug, Default)]
pub struct Outgoing<'r> {
    /// It must exist.
    pub topic: &'r str,
    /// None: by the key, as Java's producers choose it.
    pub partition: Option<i32>,
    /// Its key.
    pub key: Option<&'r [u8]>,
    /// None makes a tombstone.
    pub value: Option<&'r [u8]>,
    /// Its headers, in order.
    pub headers: &'r [Header<'r>],
    /// Milliseconds since the epoch; none: now.
    pub timestamp: Option<i64>,
}

/// Who sends offsets, as his group knows him.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    /// The group.
    pub group: String,
    /// The group's generation, or the member's epoch.
    pub generation: i32,
    /// The id that the group gave him.
    pub id: String,
    /// `group.instance.id`.
    pub instance: Option<String>,
}

/// An offset that commits with a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupOffset {
    /// The partition.
    pub place: crate::TopicPartition,
    /// Next to read.
    pub offset: i64,
    /// Kept beside it; at most 4,095 characters.
    pub metadata: String,
}

/// What became of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// All of it is in the log, and readable a moment later.
    Committed,
    /// No commit was asked for: nothing of it will ever be readable.
    Aborted(Trouble),
    /// Only the log tells, once a new producer of the same id is open. Also where the answer is [that it was fenced](Trouble::is_fenced): that may be the
    /// answer to the second copy of a commit whose first one got through.
    InDoubt(Trouble),
}

/// Why a call failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct Trouble {
    /// librdkafka's code.
    pub code: ErrorCode,
    /// For people.
    pub reason: String,
    /// The first record of the transaction, counted from 0, that was refused for what it is or where it goes. Brokers refuse those together that travel
    /// together: the one at fault may be a later one.
    pub record: Option<usize>,
}

impl Trouble {
    /// Another producer has taken the transactional.id, or the transaction ran out of time: the brokers say both in the same way.
    pub fn is_fenced(&self) -> bool {
        matches!(self.code, ErrorCode::Fenced | ErrorCode::ProducerFenced | ErrorCode::InvalidProducerEpoch)
    }

    /// Whether the same record would meet the same again.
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

    pub(super) fn of_record(number: usize, code: ErrorCode) -> Self {
        let trouble = Self::from(code);
        Self { record: trouble.is_refusal().then_some(number), ..trouble }
    }
}

impl From<ErrorCode> for Trouble {
    fn from(code: ErrorCode) -> Self {
        Self { code, reason: code.to_string(), record: None }
    }
}

impl From<KafkaError> for Trouble {
    fn from(error: KafkaError) -> Self {
        let code = error.rdkafka_error_code().unwrap_or(ErrorCode::InvalidArgument);
        let reason = match error {
            KafkaError::Transaction(error) => error.string(),
            // Without the value, which may be a secret.
            KafkaError::ClientConfig(_, words, ..) => words,
            other => other.to_string(),
        };
        Self { code, reason, record: None }
    }
}
