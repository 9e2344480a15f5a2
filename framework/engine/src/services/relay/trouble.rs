//! The messages that explain why a relay does not publish, and how to fix it.

use crate::clients::kafka::ErrorCode;
use crate::clients::kafka::producer::{ProducerError, TRANSACTION_TIMEOUT};
use crate::util::command_hints::command;
use crate::{Class, Failure};

/// Returns a transient failure, which is logged and retried.
pub(super) fn transient(message: impl Into<String>) -> Failure {
    Failure::new(Class::Transient, message)
}

pub(super) fn not_applied(offset: i64) -> String {
    format!(
        "waiting until the database has applied the ledger up to offset {offset}. An open transaction of another \
         program in the ledger topic would delay that"
    )
}

pub(super) fn stopped(relay: &str, position: i64, why: &str) -> String {
    format!(
        "stopped before the event at position {position}: {why}. No later event is published. The event is \
         retried every few seconds; fix the row or the topic, or move the event to oncesink_dead_events \
         with: {}",
        command(format_args!("skip {relay} --expect {position} --reason \"...\""))
    )
}

/// Whether the brokers refused a record because its topic is missing or forbidden.
pub(super) fn is_of_topic(trouble: &ProducerError) -> bool {
    use ErrorCode::{TopicAuthorizationFailed, UnknownPartition, UnknownTopic, UnknownTopicOrPartition};
    matches!(
        trouble.code,
        UnknownTopic | UnknownTopicOrPartition | UnknownPartition | TopicAuthorizationFailed
    )
}

/// Explains why a topic rejects a record of this size.
pub(super) fn refused(trouble: &ProducerError, topic: &str, bytes: usize) -> String {
    match trouble.code {
        ErrorCode::MessageSizeTooLarge | ErrorCode::MessageBatchTooLarge => {
            format!("its {bytes} bytes are too large for topic {topic} (max.message.bytes)")
        }
        ErrorCode::UnknownTopic | ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownPartition => {
            format!("topic {topic} does not exist")
        }
        ErrorCode::TopicAuthorizationFailed => format!("the brokers deny WRITE on topic {topic}"),
        _ => format!("topic {topic} refuses it: {trouble}"),
    }
}

pub(super) fn of_producer(trouble: &ProducerError, id: &str) -> Failure {
    transient(match trouble.code {
        _ if trouble.is_fenced() => format!(
            "the producer was fenced, for example by a takeover or by a transaction that took more than {} \
             s. If this repeats, another program is using the transactional.id {id}; give that program a \
             different id",
            TRANSACTION_TIMEOUT.as_secs()
        ),
        ErrorCode::TransactionalIdAuthorizationFailed => {
            format!("the brokers deny WRITE on the transactional.id {id}. See: {}", command("check"))
        }
        _ => format!("publishing: {trouble}. If this persists, see: {}", command("check")),
    })
}
