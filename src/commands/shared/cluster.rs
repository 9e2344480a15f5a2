//! The Kafka metadata queries of the commands. They use a client that joins no consumer group.

use std::sync::Arc;
use std::time::{Duration, Instant};

use oncesink::config::{KafkaSection, SinkSection};
use oncesink::internal::kafka::{Monitor, MonitorError, PartitionBounds, TopicFacts, TopicState};
use oncesink::internal::store::halts::NeededReset;
use oncesink::store::operator_rules::StatusRow;
use oncesink::{TopicPartition, Topics, command_hints};
use serde::Serialize;

use crate::exit::CliError;

/// How long to wait for a partition leader. This is longer than an election takes while the brokers are up.
const LEADER_TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Creates a Kafka client that joins no consumer group.
pub(crate) fn monitor(kafka: &KafkaSection) -> Result<Monitor, CliError> {
    let properties = kafka.current().map_err(CliError::configuration)?;
    // This fails if a file that the configuration names is unusable. The configuration itself is valid, so
    // this is not reported as a configuration error.
    Monitor::new(&properties).map_err(|error| CliError::preflight(format!("kafka: {error}")))
}

/// Converts a Kafka error into a command error that begins with the broker addresses.
pub(crate) fn kafka_error(kafka: &KafkaSection, error: &MonitorError) -> CliError {
    let reason = error.advertised_address_remedy(kafka.brokers()).unwrap_or_else(|| error.to_string());
    CliError::preflight(format!("kafka {}: {reason}", kafka.brokers()))
}

/// Returns the id and the partition count of a topic that must exist. The id is empty if the brokers report
/// none.
pub(crate) fn id_and_partition_count(facts: TopicFacts) -> Result<(Arc<str>, i32), String> {
    match facts.state {
        TopicState::Exists { id, partitions } => Ok((id.unwrap_or_default().into(), partitions)),
        TopicState::Unknown => Err(format!("topic {}: no such topic", facts.name)),
        TopicState::Error(reason) => Err(format!("topic {}: {reason}", facts.name)),
    }
}

/// Whether the topic for which an offset was stored still exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum StoredTopicStatus {
    /// The topic exists, and there is no sign that it was recreated.
    Present,
    /// The topic was deleted and created again with the same name.
    Recreated,
    /// The offset was stored for a topic of the same name in another cluster.
    #[serde(rename = "other_cluster")]
    OtherCluster,
    /// No topic has this name.
    Absent,
    /// No offset is stored, or the brokers did not report the topic's state.
    Unknown,
}

impl StoredTopicStatus {
    pub(crate) fn new(now: &TopicState, row: Option<&StatusRow>) -> Self {
        let Some(row) = row else { return Self::Unknown };
        match now {
            TopicState::Exists { id: Some(id), .. } if row.topic_id.as_ref().is_some_and(|of| of != id) => {
                Self::Recreated
            }
            TopicState::Exists { .. } => Self::Present,
            TopicState::Unknown => Self::Absent,
            TopicState::Error(_) => Self::Unknown,
        }
    }

    /// Returns the advice for an operator about a topic that was deleted or recreated.
    pub(crate) fn advice(self, sink: &str, topic: &str) -> String {
        let reset =
            command_hints::command(format_args!("reset {sink} {topic} --to earliest --reason \"...\""));
        let finding = match self {
            Self::Absent => "does not exist any more. If it is created again, it will not be read",
            _ => "it was deleted and created again since its offsets were stored. It will not be read",
        };
        format!("topic {topic}: {finding} without a reset. {}, run: {reset}", NeededReset::Earliest.purpose())
    }
}

/// Returns the topics of a sink: the named ones, and those that currently match a pattern.
pub(crate) async fn topics(monitor: &Monitor, sink: &SinkSection) -> Result<Vec<Arc<str>>, MonitorError> {
    // Parsing cannot fail here, because the same parser has validated the configuration.
    let topics = Topics::parse(&sink.topics).map_err(MonitorError::Transient)?;
    let matching = monitor.matching(&topics).await?.into_iter().map(|(name, _)| name);
    Ok(topics.names().iter().cloned().chain(matching).collect())
}

/// Returns all partitions of a topic that has `count` partitions.
pub(crate) fn partitions(topic: &str, count: i32) -> Vec<TopicPartition> {
    let topic: Arc<str> = topic.into();
    (0..count).map(|partition| TopicPartition { topic: Arc::clone(&topic), partition }).collect()
}

/// Returns the start and end offsets of all given partitions. Waits for a partition that has no leader yet,
/// because it is new or its leader is changing.
pub(crate) async fn ends(
    monitor: &Monitor,
    kafka: &KafkaSection,
    places: &[TopicPartition],
) -> Result<Vec<PartitionBounds>, CliError> {
    let begin = Instant::now();
    loop {
        let answers = match monitor.ends(places).await {
            // The whole request fails if none of the partitions has a leader.
            Err(MonitorError::Transient(_)) if begin.elapsed() < LEADER_TIMEOUT => {
                tokio::time::sleep(RETRY_PAUSE).await;
                continue;
            }
            answers => answers.map_err(|error| kafka_error(kafka, &error))?,
        };

        let named = places.iter().zip(answers);
        let ends: Result<Vec<PartitionBounds>, String> =
            named.map(|(place, answer)| answer.map_err(|reason| format!("{place}: {reason}"))).collect();
        match ends {
            Ok(ends) => return Ok(ends),
            Err(_) if begin.elapsed() < LEADER_TIMEOUT => tokio::time::sleep(RETRY_PAUSE).await,
            Err(reason) => return Err(CliError::preflight(format!("kafka {}: {reason}", kafka.brokers()))),
        }
    }
}
