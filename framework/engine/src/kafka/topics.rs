//! Makes topics of our own.

use std::collections::BTreeMap;
use std::time::Duration;

use rdkafka::ClientConfig;
use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::client::DefaultClientContext;

use super::login::{self, LoggedIn};
use super::producer::Trouble;
use super::{CLIENT_ID, ErrorCode, FORCED_PROPERTIES};

/// That of Kafka's own tools for a request. It covers a token and two logins of a new client, at any broker and then at the controller.
const PATIENCE: Duration = Duration::from_secs(30);

/// Makes a topic of one partition with the cluster's replication; answers whether it was not there before.
///
/// # Errors
/// The brokers do not answer, or do not allow it.
pub async fn create(
    properties: &BTreeMap<String, String>,
    name: &str,
    settings: &[(&str, &str)],
) -> Result<bool, Trouble> {
    let mut config = ClientConfig::new();
    config.set("client.id", CLIENT_ID);
    config
        .extend(properties.clone().into_iter().filter(|(key, _)| !FORCED_PROPERTIES.contains(&key.as_str())));
    let admin: LoggedIn<AdminClient<_>> = login::create(&config, DefaultClientContext)?;
    let topic = NewTopic { config: settings.to_vec(), ..NewTopic::new(name, 1, TopicReplication::Fixed(-1)) };
    let options = AdminOptions::new().request_timeout(Some(PATIENCE)).operation_timeout(Some(PATIENCE));
    match admin.create_topics([&topic], &options).await?.pop() {
        Some(Ok(_)) => Ok(true),
        Some(Err((_, ErrorCode::TopicAlreadyExists))) => Ok(false),
        Some(Err((_, code))) => Err(code.into()),
        None => Err(ErrorCode::Fail.into()),
    }
}
