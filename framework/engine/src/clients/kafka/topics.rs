//! Creates the topics that oncesink itself needs.

use std::collections::BTreeMap;
use std::time::Duration;

use rdkafka::ClientConfig;
use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::client::DefaultClientContext;

use super::login::{self, AuthenticatedClient};
use super::producer::ProducerError;
use super::{CLIENT_ID, ErrorCode, FORCED_PROPERTIES};

/// The request timeout of Kafka's own tools. It allows for fetching a token and for two logins, first at any
/// broker and then at the controller.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Creates a topic with one partition and the cluster's default replication factor. Returns `false` if it
/// already existed.
///
/// # Errors
///
/// Fails if the brokers do not respond or deny the request.
pub async fn create(
    properties: &BTreeMap<String, String>,
    name: &str,
    settings: &[(&str, &str)],
) -> Result<bool, ProducerError> {
    let mut config = ClientConfig::new();
    config.set("client.id", CLIENT_ID);
    config
        .extend(properties.clone().into_iter().filter(|(key, _)| !FORCED_PROPERTIES.contains(&key.as_str())));
    let admin: AuthenticatedClient<AdminClient<_>> = login::create(&config, DefaultClientContext)?;
    let topic = NewTopic { config: settings.to_vec(), ..NewTopic::new(name, 1, TopicReplication::Fixed(-1)) };
    let options = AdminOptions::new().request_timeout(Some(TIMEOUT)).operation_timeout(Some(TIMEOUT));
    match admin.create_topics([&topic], &options).await?.pop() {
        Some(Ok(_)) => Ok(true),
        Some(Err((_, ErrorCode::TopicAlreadyExists))) => Ok(false),
        Some(Err((_, code))) => Err(code.into()),
        None => Err(ErrorCode::Fail.into()),
    }
}
