//! Checks that the brokers implement the requests that a configuration needs.
//!
//! Without this check, librdkafka retries a request that the brokers lack for as long as the process runs. It
//! has no function that returns their `ApiVersions` reply, but it logs that reply with `debug = feature`. A
//! short-lived client collects those lines. Their format belongs to the pinned version of librdkafka.

use std::collections::{BTreeMap, HashMap};
use std::ops::RangeInclusive;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{BaseConsumer, Consumer as _, ConsumerContext};
use rdkafka::error::KafkaError;
use rdkafka::{ClientConfig, ClientContext};

use super::{Monitor, MonitorError, TIMEOUT, config, locked};
use crate::clients::kafka::ffi::AdminError;
use crate::clients::kafka::login::{self, AuthenticatedClient};
use crate::clients::kafka::{ErrorCode, GroupProtocol};

/// The versions of each request that a broker implements, by API key.
type ApiVersions = BTreeMap<i16, RangeInclusive<i16>>;

const CONSUMER_GROUP_HEARTBEAT: i16 = 68;
/// The only version that librdkafka sends. Kafka 3.7 to 3.9 offer version 0, the preview of the protocol.
const HEARTBEAT_VERSION: i16 = 1;

const FOR_RECORDS: [(i16, &str); 3] = [(22, "InitProducerId"), (24, "AddPartitionsToTxn"), (26, "EndTxn")];
const FOR_OFFSETS: [(i16, &str); 2] = [(25, "AddOffsetsToTxn"), (28, "TxnOffsetCommit")];

/// What is written in Kafka transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TransactionContents {
    /// Only records, as a relay does.
    Records,
    /// Records and the offsets of a consumer group, as a sink to Kafka does.
    RecordsAndOffsets,
}

impl Monitor {
    /// Returns why the brokers cannot use this group protocol, or `None` if they can.
    pub(crate) async fn unsupported_protocol(
        &self,
        protocol: GroupProtocol,
    ) -> Result<Option<String>, MonitorError> {
        if protocol != GroupProtocol::Consumer {
            return Ok(None);
        }
        let apis = self.api_versions().await?;
        let supported =
            apis.get(&CONSUMER_GROUP_HEARTBEAT).is_some_and(|versions| versions.contains(&HEARTBEAT_VERSION));
        Ok((!supported).then(|| {
            "these brokers do not support group.protocol = \"consumer\", which needs Kafka 4.0 or later. Remove \
             group.protocol from [kafka]"
                .to_owned()
        }))
    }

    /// Returns why the brokers cannot run these transactions, or `None` if they can.
    ///
    /// # Errors
    /// These methods fail if the brokers do not answer or deny access.
    pub async fn unsupported_transactions(
        &self,
        kind: TransactionContents,
    ) -> Result<Option<String>, MonitorError> {
        let apis = self.api_versions().await?;
        let for_offsets = FOR_OFFSETS.iter().filter(|_| kind == TransactionContents::RecordsAndOffsets);
        let missing = FOR_RECORDS.iter().chain(for_offsets).filter(|(key, _)| !apis.contains_key(key));
        let missing: Vec<&str> = missing.map(|(_, name)| *name).collect();
        Ok((!missing.is_empty()).then(|| {
            format!(
                "these brokers do not support transactions: they do not implement {}. Writing to Kafka exactly once \
                 needs transactions. Enable them in the service, or use a cluster that has them",
                missing.join(", ")
            )
        }))
    }

    async fn api_versions(&self) -> Result<ApiVersions, MonitorError> {
        let mut config = config(&locked(&self.0.properties));
        config.set("debug", "feature").set("log_level", "7").set("log.thread.name", "true");
        config.set_log_level(RDKafkaLogLevel::Debug);
        self.ask(move |_| read_api_versions(&config)).await
    }
}

/// Connects to one broker and returns what it implements.
fn read_api_versions(config: &ClientConfig) -> Result<ApiVersions, AdminError> {
    let client: AuthenticatedClient<BaseConsumer<ApiVersionCollector>> =
        login::create(config, ApiVersionCollector::default()).map_err(|error| AdminError {
            code: ErrorCode::Fail,
            reason: crate::clients::kafka::ClientError::new(&error).to_string(),
        })?;
    let deadline = Instant::now() + TIMEOUT;
    while Instant::now() < deadline {
        // The client connects only when it has something to ask.
        client.client().fetch_cluster_id(Duration::from_millis(50));
        client.poll(Duration::from_millis(10));
        if let Some(apis) = locked(&client.context().0).complete.take() {
            return Ok(apis);
        }
    }
    Err(AdminError {
        code: ErrorCode::OperationTimedOut,
        reason: "no broker answered an ApiVersions request".into(),
    })
}

#[derive(Default)]
struct ApiVersionCollector(Mutex<ApiVersionLists>);

#[derive(Default)]
struct ApiVersionLists {
    /// The lists that are still being logged, by the name of the connection's thread.
    partial: HashMap<String, ApiVersions>,
    complete: Option<ApiVersions>,
}

impl ApiVersionLists {
    /// Reads a line such as `[thrd:b:9092/1]: b:9092/1:   ApiKey EndTxn (26) Versions 0..5`. The lines about
    /// librdkafka's features follow the last of these, so the first one marks the list as complete.
    fn read(&mut self, line: &str) {
        let Some((thread, text)) = line.split_once("]: ") else { return };
        if let Some((key, versions)) = parse_api(text) {
            self.partial.entry(thread.to_owned()).or_default().insert(key, versions);
        } else if text.contains(" Feature ")
            && let Some(apis) = self.partial.remove(thread)
        {
            self.complete = Some(apis);
        }
    }
}

fn parse_api(text: &str) -> Option<(i16, RangeInclusive<i16>)> {
    let (_, rest) = text.split_once(" ApiKey ")?.1.rsplit_once('(')?;
    let (key, versions) = rest.split_once(") Versions ")?;
    let (lowest, highest) = versions.trim_end().split_once("..")?;
    Some((key.parse().ok()?, lowest.parse().ok()?..=highest.parse().ok()?))
}

impl ClientContext for ApiVersionCollector {
    fn log(&self, _: RDKafkaLogLevel, facility: &str, message: &str) {
        if facility == "APIVERSION" {
            locked(&self.0).read(message);
        }
    }

    /// The monitor's own client reports connection errors.
    fn error(&self, _: KafkaError, _: &str) {}
}

impl ConsumerContext for ApiVersionCollector {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_is_used_only_when_its_own_connection_has_logged_all_of_it() {
        let mut lists = ApiVersionLists::default();
        lists.read("[thrd:a:1/1]: a:1/1:   ApiKey EndTxn (26) Versions 0..5");
        lists.read("[thrd:b:1/2]: b:1/2:  Feature MsgVer1: Produce (2..2) supported by broker");
        assert_eq!(lists.complete, None);
        lists.read("[thrd:a:1/1]: a:1/1:   ApiKey Unknown-90? (90) Versions 1..2");
        lists.read("[thrd:a:1/1]: a:1/1:  Feature MsgVer1: Produce (2..2) supported by broker");
        assert_eq!(lists.complete, Some(ApiVersions::from([(26, 0..=5), (90, 1..=2)])));
    }
}
