//! What verbs ask Kafka, through a client without a group.

use std::sync::Arc;
use std::time::{Duration, Instant};

use oncesink::config::{KafkaSection, SinkSection};
use oncesink::kafka::{Ends, Monitor, MonitorError, TopicFacts, TopicState};
use oncesink::store::operator_rules::StatusRow;
use oncesink::{TopicPartition, Topics, command_hints};
use serde::Serialize;

use crate::exit::Failed;

/// Longer than Kafka takes to give a partition another leader while brokers are up.
const LEADER_COMES: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(500);

/// A client without a group.
pub(crate) fn monitor(kafka: &KafkaSection) -> Result<Monitor, Failed> {
    let properties = kafka.current().map_err(Failed::configuration)?;
    // Files that are named but cannot be used: what the file of the configuration says is well, so it is not that.
    Monitor::new(&properties).map_err(|error| Failed::preflight(format!("kafka: {error}")))
}

/// Puts the brokers in front of what they say.
pub(crate) fn at(kafka: &KafkaSection, error: &MonitorError) -> Failed {
    Failed::preflight(format!("kafka {}: {error}", kafka.brokers()))
}

/// A topic's id, empty when the brokers tell none, and its partition count.
pub(crate) fn present(facts: TopicFacts) -> Result<(Arc<str>, i32), String> {
    match facts.state {
        TopicState::Exists { id, partitions } => Ok((id.unwrap_or_default().into(), partitions)),
        TopicState::Unknown => Err(format!("topic {}: no such topic", facts.name)),
        TopicState::Error(reason) => Err(format!("topic {}: {reason}", facts.name)),
    }
}

/// A topic beside an offset that is stored for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum TopicNow {
    /// Nothing speaks against its being the one that the offset belongs to.
    Present,
    /// It is another one of the same name.
    Recreated,
    /// There is none of the name.
    Absent,
    /// Nothing is stored, or the brokers do not tell.
    Unknown,
}

impl TopicNow {
    pub(crate) fn of(now: &TopicState, row: Option<&StatusRow>) -> Self {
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

    /// What a person has to know about a topic that is not the one that was read.
    pub(crate) fn advice(self, sink: &str, topic: &str) -> String {
        let reset =
            command_hints::command(format_args!("reset {sink} {topic} --to earliest --reason \"...\""));
        match self {
            Self::Absent => format!(
                "topic {topic}: does not exist any more. If it is created again, it will not be read \
                 until you run: {reset}"
            ),
            _ => format!(
                "topic {topic}: it was deleted and created again since its offsets were stored. It \
                 will not be read until you run: {reset}"
            ),
        }
    }
}

/// The topics of a sink: those that are named, and those that match a pattern now.
pub(crate) async fn topics(monitor: &Monitor, sink: &SinkSection) -> Result<Vec<Arc<str>>, MonitorError> {
    // The file was read with the same eyes.
    let topics = Topics::parse(&sink.topics).map_err(MonitorError::Transient)?;
    let matching = monitor.matching(&topics).await?.into_iter().map(|(name, _)| name);
    Ok(topics.names().iter().cloned().chain(matching).collect())
}

/// All partitions of a topic.
pub(crate) fn partitions(topic: &str, count: i32) -> Vec<TopicPartition> {
    let topic: Arc<str> = topic.into();
    (0..count).map(|partition| TopicPartition { topic: Arc::clone(&topic), partition }).collect()
}

/// The ends of partitions that must all be known. One whose leader is moving, or was just made, is waited for.
pub(crate) async fn ends(
    monitor: &Monitor,
    kafka: &KafkaSection,
    places: &[TopicPartition],
) -> Result<Vec<Ends>, Failed> {
    let begin = Instant::now();
    loop {
        let answers = match monitor.ends(places).await {
            // So it is when none of them has a leader.
            Err(MonitorError::Transient(_)) if begin.elapsed() < LEADER_COMES => {
                tokio::time::sleep(PAUSE).await;
                continue;
            }
            answers => answers.map_err(|error| at(kafka, &error))?,
        };
        let named = places.iter().zip(answers);
        let ends: Result<Vec<Ends>, String> =
            named.map(|(place, answer)| answer.map_err(|reason| format!("{place}: {reason}"))).collect();
        match ends {
            Ok(ends) => return Ok(ends),
            Err(_) if begin.elapsed() < LEADER_COMES => tokio::time::sleep(PAUSE).await,
            Err(reason) => return Err(Failed::preflight(format!("kafka {}: {reason}", kafka.brokers()))),
        }
    }
}
