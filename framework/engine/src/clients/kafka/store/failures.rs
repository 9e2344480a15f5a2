//! Converts producer errors into classified failures.

use std::time::Duration;

use super::producers::{ProducerPool, transactional_prefix};
use crate::clients::kafka::producer::{ProducerError, TRANSACTION_TIMEOUT};
use crate::clients::kafka::{ErrorCode, ProducerPermission};
use crate::{Class, DataError, Failure, Reason};

pub(super) fn held() -> Failure {
    Failure::new(
        Class::Transient,
        "an offset of the consumer group is held by a transaction that is still open",
    )
}

pub(super) fn no_member() -> Failure {
    Failure::new(Class::Transient, "the consumer group has rebalanced")
}

/// Copies the parts of a failure that a writer acts on.
pub(super) fn copy(failure: &Failure) -> Failure {
    Failure { refused: failure.refused, ..Failure::new(failure.class, failure.message.clone()) }
}

impl ProducerPool {
    /// Classifies an error of the producer `id`, whose transaction has been open for `age`.
    pub(super) fn failure(&self, trouble: &ProducerError, id: &str, age: Duration) -> Failure {
        use ErrorCode::*;

        let refused = |why: String| Failure { refused: true, ..Failure::new(Class::Transient, why) };
        let properties = (self.properties)().unwrap_or_default();

        match trouble.code {
            IllegalGeneration | UnknownMemberId | FencedInstanceId | StaleMemberEpoch => no_member(),
            MessageSizeTooLarge | MessageBatchTooLarge => {
                bad(Reason::TooLong, "it is larger than max.message.bytes of the output topic")
            }
            InvalidRecord => bad(
                Reason::ServerData,
                "the output topic rejects it; for example, a compacted topic rejects records without a key",
            ),
            InvalidTimestamp => bad(
                Reason::OutOfRange,
                "its timestamp is outside message.timestamp.before.max.ms or .after.max.ms of the output \
                 topic",
            ),
            TransactionalIdAuthorizationFailed => {
                refused(ProducerPermission::IdsFrom(&transactional_prefix(&self.group)).missing(&properties))
            }
            GroupAuthorizationFailed => refused(ProducerPermission::Group(&self.group).missing(&properties)),
            InvalidTransactionTimeout => refused(format!(
                "the brokers do not allow a transaction timeout of {0} ms. Raise their \
                 transaction.max.timeout.ms to {0}",
                TRANSACTION_TIMEOUT.as_millis()
            )),
            // Opening the sink again produces an error that names the topic.
            _ if trouble.is_refusal() => {
                Failure::new(Class::StaleCatalog, format!("an output topic: {trouble}"))
            }
            _ if age >= TRANSACTION_TIMEOUT => Failure::new(
                Class::Timeout,
                format!("the transaction took more than {} s: {trouble}", TRANSACTION_TIMEOUT.as_secs()),
            ),
            _ if trouble.is_fenced() => refused(format!(
                "another producer has taken over transactional.id {id}: either another process of this \
                 sink, which considered this one frozen, or another program, which needs an id of its own"
            )),
            _ => Failure::new(Class::Transient, format!("Kafka: {trouble}")),
        }
    }
}

/// Returns a data error that names no record. Brokers reject a whole batch, so the framework searches for the
/// record.
fn bad(reason: Reason, message: &str) -> Failure {
    let data = Some(Box::new(DataError { reason, table: None, column: None }));
    Failure { data, session_alive: true, ..Failure::new(Class::BadRecord, message) }
}
