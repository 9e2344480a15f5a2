//! What a sink asks the brokers before it starts: their identity, their features, and its topics.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::clients::kafka::{Monitor, MonitorError, TopicFacts, TopicState, TransactionContents};
use crate::model::error::{Class, Failure};
use crate::model::record::TopicPartition;
use crate::model::settings::SinkSettings;
use crate::runtime::supervisor::starts;
use crate::runtime::supervisor::startup_line::TopicIdSupport;
use crate::util::secret::Secret;

/// How many times an unknown topic is requested before it counts as missing. Brokers disagree about a new
/// topic for tens of milliseconds.
const UNKNOWN_CONFIRMED: u32 = 3;

/// Reads the cluster id. This is the first request to Kafka, so its error explains a wrong broker address.
pub(crate) async fn cluster_id(monitor: &Monitor, settings: &SinkSettings) -> Result<String, Failure> {
    monitor.cluster_id().await.map_err(|error| explained(error, monitor, settings))
}

/// Describes topics. This is the first request that needs an address that the brokers advertise, so its error
/// explains a wrong one.
pub(crate) async fn describe_topics(
    monitor: &Monitor,
    settings: &SinkSettings,
    topics: &[Arc<str>],
) -> Result<Vec<TopicFacts>, Failure> {
    monitor.topics(topics).await.map_err(|error| explained(error, monitor, settings))
}

fn explained(error: MonitorError, monitor: &Monitor, settings: &SinkSettings) -> Failure {
    let brokers = settings.kafka.get("bootstrap.servers").map(Secret::expose).unwrap_or_default();
    let message = monitor.explain(&error, brokers);
    Failure { message, ..starts::from_kafka(error) }
}

/// Refuses brokers that lack the group protocol or the transactions that the sink needs.
pub(super) async fn refuse_unsupported(
    monitor: &Monitor,
    settings: &SinkSettings,
    transactions: Option<TransactionContents>,
) -> Result<(), Failure> {
    let mut refusal = monitor.unsupported_protocol(settings.protocol).await.map_err(starts::from_kafka)?;
    if let (None, Some(kind)) = (&refusal, transactions) {
        refusal = monitor.unsupported_transactions(kind).await.map_err(starts::from_kafka)?;
    }
    refusal.map_or(Ok(()), |refusal| Err(Failure::fatal(refusal)))
}

/// Which of the named topics exist at the start.
pub(super) struct ExistingTopics {
    /// The topics that exist, with their partition counts.
    pub(super) partitions: BTreeMap<Arc<str>, i32>,
    /// The topics that do not exist yet. The running sink waits for them, and then reads them from their
    /// beginning.
    pub(super) missing: Vec<Arc<str>>,
    pub(super) topic_id_support: TopicIdSupport,
}

pub(super) async fn existing_topics(
    monitor: &Monitor,
    settings: &SinkSettings,
    topics: &[Arc<str>],
) -> Result<ExistingTopics, Failure> {
    let mut asked = 0;
    loop {
        asked += 1;
        let facts = describe_topics(monitor, settings, topics).await?;

        let mut partitions = BTreeMap::new();
        let mut unknown = Vec::new();
        let mut ids = TopicIdSupport::Told;
        for fact in facts {
            match fact.state {
                TopicState::Exists { id, partitions: count } => {
                    partitions.insert(fact.name, count);
                    if id.is_none() {
                        ids = TopicIdSupport::Untold;
                    }
                }
                TopicState::Unknown => unknown.push(fact.name),
                TopicState::Error(reason) => {
                    return Err(Failure::new(
                        Class::SickObject,
                        format!("topic {:?}: {reason}", &*fact.name),
                    ));
                }
            }
        }

        if unknown.is_empty() || asked >= UNKNOWN_CONFIRMED {
            return Ok(ExistingTopics { partitions, missing: unknown, topic_id_support: ids });
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

pub(super) async fn ends(
    monitor: &Monitor,
    partitions: &BTreeMap<Arc<str>, i32>,
) -> Result<BTreeMap<TopicPartition, i64>, Failure> {
    let places = starts::places(partitions);
    let ends = starts::all_ends(monitor, &places).await?;
    Ok(places.into_iter().zip(ends).map(|(place, ends)| (place, ends.last_stable)).collect())
}
