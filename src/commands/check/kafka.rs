//! The part of `check` that examines the brokers, the sink's topics and the schema registry.

use std::sync::Arc;

use oncesink::Topics;
use oncesink::config::SinkSection;
use oncesink::internal::TopicIdSupport;
use oncesink::internal::kafka::{Monitor, MonitorError, TopicState};
use oncesink::internal::manual::RECOVERING_OFFSETS;
use oncesink::internal::store::copies;

use super::report::CheckFinding;
use super::stored_offsets;
use crate::commands::CommandContext;
use crate::commands::shared::cluster::StoredTopicStatus;
use crate::commands::shared::{cluster, obstacles};
use crate::output::counted;

/// The result of checking the brokers and the topics of a sink.
pub(super) struct KafkaCheck {
    pub(super) finding: CheckFinding,
    /// The topics that the sink selects. If its patterns could not be expanded, these are the named topics.
    pub(super) topics: Vec<Arc<str>>,
    /// Whether the brokers report topic IDs, or `None` if the check has failed.
    pub(super) topic_ids: Option<TopicIdSupport>,
}

/// Checks the brokers and the sink's topics, including whether a topic was recreated after its offsets were
/// stored.
pub(super) async fn check_kafka(context: &CommandContext, sink: &SinkSection) -> KafkaCheck {
    let finding = |verdict| CheckFinding::new("kafka", context.config.kafka.brokers(), verdict);
    let failed = |problem, topics| KafkaCheck { finding: finding(Err(problem)), topics, topic_ids: None };

    let monitor = match cluster::monitor(&context.config.kafka) {
        Ok(monitor) => monitor,
        Err(error) => return failed(error.message, Vec::new()),
    };

    let topics = match cluster::topics(&monitor, sink).await {
        Ok(topics) => topics,
        Err(error) => {
            let named = sink.topics.iter().filter(|topic| !topic.starts_with('^'));
            let named = named.map(|topic| topic.as_str().into()).collect();
            return failed(explain(context, &monitor, &error), named);
        }
    };

    match describe_cluster(context, sink, &monitor, &topics).await {
        Ok(ClusterDescription { facts, topic_ids }) => {
            KafkaCheck { finding: finding(Ok(facts.join("; "))), topics, topic_ids: Some(topic_ids) }
        }
        Err(problem) => failed(problem, topics),
    }
}

fn explain(context: &CommandContext, monitor: &Monitor, error: &MonitorError) -> String {
    monitor.explain(error, context.config.kafka.brokers())
}

struct ClusterDescription {
    /// The parts of the line that `check` prints, such as `3 brokers; TLS`.
    facts: Vec<String>,
    topic_ids: TopicIdSupport,
}

/// Describes the brokers and the topics, or returns the first problem that would stop the sink.
async fn describe_cluster(
    context: &CommandContext,
    sink: &SinkSection,
    monitor: &Monitor,
    topics: &[Arc<str>],
) -> Result<ClusterDescription, String> {
    let kafka = &context.config.kafka;
    let cluster = monitor.cluster().await.map_err(|error| explain(context, monitor, &error))?;
    if let Some(problem) = describe_other_cluster(context, sink, &cluster.id, topics).await {
        return Err(problem);
    }

    let encryption = if kafka.is_encrypted() { "TLS" } else { "not encrypted" };
    let mut facts = vec![format!("{}; {encryption}", counted(cluster.brokers, "broker"))];
    if cluster.id.is_empty() {
        facts.push("no cluster ID".to_owned());
    }

    let metadata = monitor.topics(topics).await.map_err(|error| explain(context, monitor, &error))?;
    let stored = stored_offsets(context, sink).await.unwrap_or_default();
    let mut topic_ids = TopicIdSupport::Told;
    let mut sizes = Vec::new();
    for topic in metadata {
        if matches!(topic.state, TopicState::Exists { id: None, .. }) {
            topic_ids = TopicIdSupport::Untold;
        }

        let row = stored.iter().find(|row| row.place.topic == topic.name);
        let status = StoredTopicStatus::new(&topic.state, row);
        // The advice for a topic that is gone is not left out of a long list.
        let list = if status == StoredTopicStatus::Absent { &mut facts } else { &mut sizes };
        list.push(describe_topic(sink, monitor, &topic.name, topic.state, status).await?);
    }
    facts.extend((!sizes.is_empty()).then(|| context.output.list(sizes, "; ")));

    if let Some(refusal) = obstacles::group(monitor, kafka, sink).await {
        return Err(refusal);
    }

    facts.extend(describe_unmatched_patterns(sink, topics));
    Ok(ClusterDescription { facts, topic_ids })
}

/// Describes the size of a topic, or returns why the sink cannot read it.
async fn describe_topic(
    sink: &SinkSection,
    monitor: &Monitor,
    name: &Arc<str>,
    state: TopicState,
    status: StoredTopicStatus,
) -> Result<String, String> {
    if status == StoredTopicStatus::Recreated {
        return Err(status.advice(&sink.name, name));
    }

    match state {
        TopicState::Exists { partitions, .. } => {
            let records = counted(count_offsets(monitor, name, partitions).await?, "record");
            Ok(format!("topic {name}: {}, up to {records}", counted(partitions, "partition")))
        }
        TopicState::Unknown if status == StoredTopicStatus::Absent => Ok(status.advice(&sink.name, name)),
        TopicState::Unknown => Err(obstacles::absent(monitor, sink, name).await),
        TopicState::Error(reason) => Err(format!("topic {name}: {reason}")),
    }
}

/// Returns the number of offsets in all partitions of a topic, which is an upper limit for its records.
async fn count_offsets(monitor: &Monitor, topic: &str, partition_count: i32) -> Result<i64, String> {
    let partitions = cluster::partitions(topic, partition_count);
    let ends = monitor.ends(&partitions).await.map_err(|error| error.to_string())?;
    let mut offsets = 0;
    for (partition, ends) in partitions.iter().zip(ends) {
        let ends = ends.map_err(|reason| format!("{partition}: {reason}"))?;
        offsets += ends.high_watermark - ends.log_start;
    }
    Ok(offsets)
}

fn describe_unmatched_patterns(sink: &SinkSection, topics: &[Arc<str>]) -> Vec<String> {
    sink.topics
        .iter()
        .filter(|topic| topic.starts_with('^'))
        .filter_map(|text| Topics::parse([text]).ok()?.patterns().first().cloned())
        .filter(|pattern| !topics.iter().any(|topic| pattern.matches(topic)))
        .map(|pattern| format!("no topic matches {} yet", pattern.text()))
        .collect()
}

/// Checks each URL of the schema registry. One reachable URL is enough for a sink to run.
pub(super) async fn check_registry(context: &CommandContext) -> Vec<CheckFinding> {
    // All sinks share the registry.
    let Some(sink) = context.config.sinks.first() else { return Vec::new() };
    let verdicts = sink.schemas.probe().await;
    let is_any_reachable = verdicts.iter().any(|(_, verdict)| verdict.is_ok());

    let mut findings = Vec::new();
    for (url, verdict) in verdicts {
        let encryption = if url.starts_with("https") { "TLS" } else { "not encrypted" };
        findings.push(match verdict {
            Ok(()) => CheckFinding::new("registry", url, Ok(format!("reachable; {encryption}"))),
            Err(reason) if is_any_reachable => CheckFinding::warning("registry", url, reason),
            Err(reason) => CheckFinding::new("registry", url, Err(reason)),
        });
    }
    findings
}

/// Returns the message of `check` if the offsets of one of these topics belong to another cluster, or
/// have been moved to a copy with another name.
pub(super) async fn describe_other_cluster(
    context: &CommandContext,
    sink: &SinkSection,
    cluster_id: &str,
    topics: &[Arc<str>],
) -> Option<String> {
    // The check of the database reports why the offsets cannot be read.
    let store = context.store(sink).ok()?;
    // The counts are read first, so that a first claim in between does not look like missing offsets.
    let counts = match store.controls() {
        Some(_) => store.recorded(topics).await.ok()?,
        None => Vec::new(),
    };
    let stored = store.group_identities().await.ok()?;

    let foreign =
        stored.iter().find(|row| row.is_of_other_cluster(cluster_id) && topics.contains(&row.place.topic));
    if let Some(row) = foreign {
        let topic = &row.place.topic;
        return Some(format!(
            "topic {topic}: its stored offsets belong to another Kafka cluster ({}, not {cluster_id}). {}",
            row.cluster_id.as_deref()?,
            copies::advice(&sink.name, topic)
        ));
    }

    let (topic, _) = topics.iter().zip(counts).find(|(topic, count)| {
        count.is_some_and(|count| count > 0) && stored.iter().all(|row| row.place.topic != **topic)
    })?;
    Some(format!(
        "topic {topic}: its stored offsets were moved to a copy, or were deleted. If they were lost, see \
         {RECOVERING_OFFSETS}. To continue in a mirrored copy, run: {}",
        copies::move_command(&sink.name)
    ))
}
