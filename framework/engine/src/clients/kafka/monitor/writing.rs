//! Checks, without writing, whether we can write transactions to a cluster and how durable they are.
//!
//! These checks must not fence a running producer.

use std::ffi::CStr;

use rdkafka::producer::{BaseProducer, DeliveryResult, Producer, ProducerContext};
use rdkafka::{ClientContext, config::RDKafkaLogLevel, error::KafkaError};

use super::{Monitor, MonitorError, TIMEOUT, config, locked};
use crate::clients::kafka::ErrorCode;
use crate::clients::kafka::ffi::{self, AdminError};
use crate::clients::kafka::login::{self, AuthenticatedClient};
use crate::clients::kafka::producer::TRANSACTION_TIMEOUT;

/// Whether a topic can be written to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TopicWritability {
    /// The topic exists, and we may write to it.
    Writable {
        /// The number of partitions.
        partitions: i32,
        /// The lowest number of replicas of any partition.
        replicas: usize,
        /// The lowest number of in-sync replicas of any partition.
        in_sync: usize,
    },
    /// The brokers do not know the topic.
    Missing,
    /// We are not allowed to write to the topic.
    Refused,
}

/// The brokers' response to a producer that initializes a `transactional.id`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TransactionalIdResponse {
    /// The producer got the id.
    Given,
    /// The producer is not allowed to use the id.
    Refused,
    /// The producer may use the id, but its transaction timeout is too long.
    TooLong,
    /// Any other error, with its message.
    Failed(String),
}

/// What `cleanup.policy` and `delete.retention.ms` say about the gaps in a topic.
#[derive(Clone, Copy, Debug)]
pub(crate) enum TopicCleanup {
    /// We may not read these settings.
    Unknown,
    Uncompacted,
    /// With `also_deletes`, retention removes the last record of a key too.
    Compacted {
        /// `None` means that tombstones are never purged.
        tombstone_retention_ms: Option<i64>,
        also_deletes: bool,
    },
}

/// # Errors
/// As [`MonitorError`] says.
impl Monitor {
    /// Returns whether records can be written to this topic.
    pub async fn output(&self, topic: &str) -> Result<TopicWritability, MonitorError> {
        let name = topic.to_owned();
        self.ask(move |client| {
            let answer =
                ffi::describe_topics(client, &[&name], ffi::IncludeAuthorizedOperations::Check, TIMEOUT)?
                    .pop();
            match answer.map_or_else(super::missing, |answer| answer.output) {
                Err(AdminError {
                    code: ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopic,
                    ..
                }) => Ok(TopicWritability::Missing),
                Err(AdminError { code: ErrorCode::TopicAuthorizationFailed, .. }) => {
                    Ok(TopicWritability::Refused)
                }
                output => output,
            }
        })
        .await
    }

    /// Returns a numeric setting of a topic, or `None` if we may not read it.
    pub async fn topic_number(&self, topic: &str, key: &'static CStr) -> Result<Option<usize>, MonitorError> {
        let name = topic.to_owned();
        self.ask(move |client| Ok(number(ffi::topic_setting(client, &name, &[key], TIMEOUT)?))).await
    }

    /// Returns whether a topic is compacted, or `None` if we may not read its configuration.
    pub async fn is_compacted(&self, topic: &str) -> Result<Option<bool>, MonitorError> {
        let name = topic.to_owned();
        let policy = self.ask(move |client| ffi::topic_setting(client, &name, &[c"cleanup.policy"], TIMEOUT));
        Ok(policy.await?.pop().flatten().map(|policy| policy.contains("compact")))
    }

    /// Returns how the brokers clean a topic up.
    pub(crate) async fn cleanup(&self, topic: &str) -> Result<TopicCleanup, MonitorError> {
        let (name, keys) = (topic.to_owned(), [c"cleanup.policy", c"delete.retention.ms"]);
        let settings = self.ask(move |client| ffi::topic_setting(client, &name, &keys, TIMEOUT)).await?;
        let [Some(policy), retention] = &settings[..] else { return Ok(TopicCleanup::Unknown) };

        Ok(match retention.as_ref().and_then(|milliseconds| milliseconds.parse::<i64>().ok()) {
            _ if !policy.contains("compact") => TopicCleanup::Uncompacted,
            Some(milliseconds) => TopicCleanup::Compacted {
                // Redpanda reports -1 if it keeps tombstones for ever, which is its default.
                tombstone_retention_ms: (milliseconds >= 0).then_some(milliseconds),
                also_deletes: policy.contains("delete"),
            },
            None => TopicCleanup::Unknown,
        })
    }

    /// Returns whether the brokers replace the timestamps of a topic's records, or `None` if we may not read
    /// its configuration.
    pub async fn has_append_times(&self, topic: &str) -> Result<Option<bool>, MonitorError> {
        let name = topic.to_owned();
        let kind =
            self.ask(move |client| ffi::topic_setting(client, &name, &[c"message.timestamp.type"], TIMEOUT));
        Ok(kind.await?.pop().flatten().map(|kind| kind == "LogAppendTime"))
    }

    /// Returns a numeric setting of each live broker, or `None` if we may not read it.
    pub async fn broker_numbers(&self, key: &'static CStr) -> Result<Option<Vec<usize>>, MonitorError> {
        self.ask(move |client| {
            ffi::broker_ids(client, TIMEOUT)?
                .into_iter()
                .map(|broker| Ok(number(ffi::broker_setting(client, broker, &[key], TIMEOUT)?)))
                .collect()
        })
        .await
    }

    /// Returns whether we may commit offsets in this group. Only a short-lived process may call this.
    pub async fn may_use_group(&self, group: &str) -> Result<bool, MonitorError> {
        let group = group.to_owned();
        match self.ask(move |client| ffi::describe_group(client, &group, TIMEOUT)).await {
            Err(MonitorError::Authorization(_)) => Ok(false),
            described => described.map(|group| group.readable),
        }
    }

    pub(in crate::clients::kafka) async fn has_members(&self, group: &str) -> Result<bool, MonitorError> {
        let group = group.to_owned();
        self.ask(move |client| Ok(!ffi::describe_group(client, &group, TIMEOUT)?.members.is_empty())).await
    }

    /// Initializes a producer with this id followed by `check`, which none of our real producers uses.
    pub async fn try_id_beside(&self, id: &str) -> TransactionalIdResponse {
        self.ask_for_id(beside(id), TRANSACTION_TIMEOUT.as_millis().to_string()).await
    }

    /// Returns whether we may use exactly this id, or `None` if that cannot be tested without fencing its
    /// current producer.
    ///
    /// Brokers check the permission first, then the timeout, and only then fence the id's producer. The id is
    /// therefore requested with a timeout that every broker is known to reject.
    pub async fn may_have_id(&self, id: &str) -> Result<Option<bool>, MonitorError> {
        let longest =
            self.broker_numbers(c"transaction.max.timeout.ms").await?.and_then(|all| all.into_iter().max());
        // librdkafka adds to the timeout, and would overflow at `i32::MAX`.
        let too_long = i32::MAX - 1_000;
        if longest.is_none_or(|longest| longest >= too_long as usize) {
            return Ok(None);
        }
        // Some Kafka-compatible servers do not enforce the limit that they report, so test it on an unused id
        // first.
        if !matches!(
            self.ask_for_id(beside(id), too_long.to_string()).await,
            TransactionalIdResponse::TooLong | TransactionalIdResponse::Refused
        ) {
            return Ok(None);
        }
        match self.ask_for_id(id.to_owned(), too_long.to_string()).await {
            TransactionalIdResponse::Failed(why) => Err(MonitorError::Transient(why)),
            answer => Ok(Some(answer != TransactionalIdResponse::Refused)),
        }
    }

    async fn ask_for_id(&self, id: String, timeout_ms: String) -> TransactionalIdResponse {
        let mut config = config(&locked(&self.0.properties));
        config.remove("message.timeout.ms");
        config.set("transactional.id", id).set("transaction.timeout.ms", timeout_ms);
        config.set("socket.timeout.ms", TIMEOUT.as_millis().to_string());
        let asked = tokio::task::spawn_blocking(move || {
            let producer: AuthenticatedClient<BaseProducer<QuietContext>> =
                login::create(&config, QuietContext)?;
            // Connect first, because librdkafka waits for half a second if no broker is connected yet.
            producer.client().fetch_cluster_id(TIMEOUT);
            producer.init_transactions(TRANSACTION_TIMEOUT)
        });
        match asked.await.unwrap_or(Err(KafkaError::Canceled)) {
            Ok(()) => TransactionalIdResponse::Given,
            Err(error) => match error.rdkafka_error_code() {
                Some(ErrorCode::TransactionalIdAuthorizationFailed) => TransactionalIdResponse::Refused,
                Some(ErrorCode::InvalidTransactionTimeout) => TransactionalIdResponse::TooLong,
                _ => TransactionalIdResponse::Failed(error.to_string()),
            },
        }
    }
}

fn beside(id: &str) -> String {
    format!("{id}check")
}

fn number(mut values: Vec<Option<String>>) -> Option<usize> {
    values.pop()??.parse().ok()
}

/// A producer context that logs nothing, because a refusal is an expected answer here.
struct QuietContext;

impl ClientContext for QuietContext {
    fn log(&self, _: RDKafkaLogLevel, _: &str, _: &str) {}

    fn error(&self, _: KafkaError, _: &str) {}
}

impl ProducerContext for QuietContext {
    type DeliveryOpaque = ();

    fn delivery(&self, _: &DeliveryResult<'_>, (): ()) {}
}
