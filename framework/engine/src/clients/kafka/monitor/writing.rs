//! What is known without writing of whether transactions can be written, and how safely.
//!
//! Must not: fence a producer.

use std::ffi::CStr;

use rdkafka::producer::{BaseProducer, DeliveryResult, Producer, ProducerContext};
use rdkafka::{ClientContext, config::RDKafkaLogLevel, error::KafkaError};

use super::{Monitor, MonitorError, TIMEOUT, config, locked};
use crate::clients::kafka::ErrorCode;
use crate::clients::kafka::ffi::{self, AdminError};
use crate::clients::kafka::login::{self, AuthenticatedClient};
use crate::clients::kafka::producer::TRANSACTION_TIMEOUT;

/// A topic as one to write to.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Output {
    /// It is there, and we may.
    Writable {
        /// How many partitions it has.
        partitions: i32,
        /// The fewest replicas that one of them has.
        replicas: usize,
        /// The fewest that are in sync.
        in_sync: usize,
    },
    /// The brokers do not know it.
    Missing,
    /// We may not.
    Refused,
}

/// What the brokers say to a producer that asks for a transactional.id.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IdAnswer {
    /// It has the id.
    Given,
    /// It may not have it.
    Refused,
    /// It may have it, with a shorter timeout.
    TooLong,
    /// Anything else, for people.
    Failed(String),
}

/// # Errors
/// As [`MonitorError`] says.
impl Monitor {
    /// Whether records can go to this topic.
    pub async fn output(&self, topic: &str) -> Result<Output, MonitorError> {
        let name = topic.to_owned();
        self.ask(move |client| {
            let answer = ffi::describe_topics(client, &[&name], ffi::Permissions::Check, TIMEOUT)?.pop();
            match answer.map_or_else(super::missing, |answer| answer.output) {
                Err(AdminError {
                    code: ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopic,
                    ..
                }) => Ok(Output::Missing),
                Err(AdminError { code: ErrorCode::TopicAuthorizationFailed, .. }) => Ok(Output::Refused),
                output => output,
            }
        })
        .await
    }

    /// A setting of a topic; none where we may not see it.
    pub async fn topic_number(&self, topic: &str, key: &'static CStr) -> Result<Option<usize>, MonitorError> {
        let name = topic.to_owned();
        self.ask(move |client| Ok(number(ffi::topic_setting(client, &name, &[key], TIMEOUT)?))).await
    }

    /// Returns whether a topic is compacted, or `None` if we may not read its configuration.
    #[doc(hidden)]
    pub async fn is_compacted(&self, topic: &str) -> Result<Option<bool>, MonitorError> {
        let name = topic.to_owned();
        let policy = self.ask(move |client| ffi::topic_setting(client, &name, &[c"cleanup.policy"], TIMEOUT));
        Ok(policy.await?.pop().flatten().map(|policy| policy.contains("compact")))
    }

    /// A setting of each broker that is up; none where we may not see it.
    pub async fn broker_numbers(&self, key: &'static CStr) -> Result<Option<Vec<usize>>, MonitorError> {
        self.ask(move |client| {
            let (_, brokers) = ffi::describe_cluster(client, TIMEOUT)?;
            brokers
                .into_iter()
                .map(|broker| Ok(number(ffi::broker_setting(client, broker, &[key], TIMEOUT)?)))
                .collect()
        })
        .await
    }

    /// Whether we may commit offsets in this group. Only for a process that soon ends.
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

    /// Asks for the id with `check` behind it, which no producer of ours has, as a producer of ours would.
    pub async fn try_id_beside(&self, id: &str) -> IdAnswer {
        self.ask_for_id(beside(id), TRANSACTION_TIMEOUT.as_millis().to_string()).await
    }

    /// Whether we may have this very id; none where that cannot be asked without taking it from whoever has it.
    ///
    /// Brokers look at the right first, then at the timeout, and only then at the id's producer. So it is asked for with a timeout that each is known to refuse.
    pub async fn may_have_id(&self, id: &str) -> Result<Option<bool>, MonitorError> {
        let longest =
            self.broker_numbers(c"transaction.max.timeout.ms").await?.and_then(|all| all.into_iter().max());
        // librdkafka adds to it, and would overflow.
        let too_long = i32::MAX - 1_000;
        if longest.is_none_or(|longest| longest >= too_long as usize) {
            return Ok(None);
        }
        // Not every server that speaks the protocol keeps the limit that it tells.
        if !matches!(
            self.ask_for_id(beside(id), too_long.to_string()).await,
            IdAnswer::TooLong | IdAnswer::Refused
        ) {
            return Ok(None);
        }
        match self.ask_for_id(id.to_owned(), too_long.to_string()).await {
            IdAnswer::Failed(why) => Err(MonitorError::Transient(why)),
            answer => Ok(Some(answer != IdAnswer::Refused)),
        }
    }

    async fn ask_for_id(&self, id: String, timeout_ms: String) -> IdAnswer {
        let mut config = config(&locked(&self.0.properties));
        config.remove("message.timeout.ms");
        config.set("transactional.id", id).set("transaction.timeout.ms", timeout_ms);
        config.set("socket.timeout.ms", TIMEOUT.as_millis().to_string());
        let asked = tokio::task::spawn_blocking(move || {
            let producer: AuthenticatedClient<BaseProducer<Quiet>> = login::create(&config, Quiet)?;
            // Asked before a broker is connected, librdkafka looks again only after half a second.
            producer.client().fetch_cluster_id(TIMEOUT);
            producer.init_transactions(TRANSACTION_TIMEOUT)
        });
        match asked.await.unwrap_or(Err(KafkaError::Canceled)) {
            Ok(()) => IdAnswer::Given,
            Err(error) => match error.rdkafka_error_code() {
                Some(ErrorCode::TransactionalIdAuthorizationFailed) => IdAnswer::Refused,
                Some(ErrorCode::InvalidTransactionTimeout) => IdAnswer::TooLong,
                _ => IdAnswer::Failed(error.to_string()),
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

/// A refusal is an answer here, and nothing for the log.
struct Quiet;

impl ClientContext for Quiet {
    fn log(&self, _: RDKafkaLogLevel, _: &str, _: &str) {}

    fn error(&self, _: KafkaError, _: &str) {}
}

impl ProducerContext for Quiet {
    type DeliveryOpaque = ();

    fn delivery(&self, _: &DeliveryResult<'_>, (): ()) {}
}
