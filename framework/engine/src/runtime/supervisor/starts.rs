//! Resolves start policies to offsets.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::clients::kafka::{Monitor, MonitorError, PartitionBounds};
use crate::model::error::{Class, Failure};
use crate::model::position::StartPolicy;
use crate::model::record::TopicPartition;
use crate::model::store::{Starts, TopicIdentity};

/// Lists the partitions of topics that are given with their partition counts.
pub(crate) fn places(partitions: &BTreeMap<Arc<str>, i32>) -> Vec<TopicPartition> {
    let places = partitions.iter().flat_map(|(topic, count)| {
        (0..*count).map(|partition| TopicPartition::new(Arc::clone(topic), partition))
    });
    places.collect()
}

/// Reads the start and end offsets of all these partitions. If any cannot be read, the whole call fails and
/// should be retried.
pub(crate) async fn all_ends(
    monitor: &Monitor,
    places: &[TopicPartition],
) -> Result<Vec<PartitionBounds>, Failure> {
    let answers = monitor.ends(places).await.map_err(from_kafka)?;
    let mut ends = Vec::with_capacity(answers.len());
    for (place, answer) in places.iter().zip(answers) {
        ends.push(answer.map_err(|reason| {
            Failure::new(Class::Transient, format!("reading the start and end offsets of {place}: {reason}"))
        })?);
    }
    Ok(ends)
}

/// Resolves a start policy to an offset for each partition.
///
/// `latest` is the last stable offset, as for any `read_committed` consumer, so records that commit later are
/// still read. For a timestamp, the high watermark is read first, and both requests use `read_uncommitted`. A
/// record that arrives between them is then found by its time, and a partition without a match starts at that
/// watermark.
pub(crate) async fn resolve(
    monitor: &Monitor,
    places: &[TopicPartition],
    policy: StartPolicy,
) -> Result<Vec<i64>, Failure> {
    let ends = all_ends(monitor, places).await?;
    match policy {
        StartPolicy::Earliest => Ok(ends.iter().map(|ends| ends.log_start).collect()),
        StartPolicy::Latest => Ok(ends.iter().map(|ends| ends.last_stable).collect()),
        StartPolicy::Timestamp(time) => {
            let found = monitor.at_time(places, time).await.map_err(from_kafka)?;
            Ok(found
                .into_iter()
                .zip(ends)
                .map(|(offset, ends)| offset.unwrap_or(ends.high_watermark))
                .collect())
        }
    }
}

/// Returns the start offsets for the partitions of a topic that have no offset row. They follow the policy at
/// the topic's first claim. Partitions that are added later start at their beginning.
pub(crate) async fn of_topic(
    monitor: &Monitor,
    topic: &TopicIdentity,
    partitions: i32,
    policy: StartPolicy,
    first_claim: bool,
) -> Result<Starts, Failure> {
    let places: Vec<TopicPartition> =
        (0..partitions).map(|partition| TopicPartition::new(Arc::clone(&topic.name), partition)).collect();
    let beginning = resolve(monitor, &places, StartPolicy::Earliest).await?;
    let first = match policy {
        StartPolicy::Earliest => beginning.clone(),
        _ if !first_claim => beginning.clone(),
        policy => resolve(monitor, &places, policy).await?,
    };
    Ok(Starts { topic: topic.clone(), policy, first, beginning })
}

/// Returns what a store needs to record a name, such as a pattern, as a topic without partitions.
pub(crate) fn of_name(name: &Arc<str>, policy: StartPolicy) -> Starts {
    let topic = TopicIdentity { name: Arc::clone(name), id: "".into(), target: Arc::clone(name) };
    Starts { topic, policy, first: Vec::new(), beginning: Vec::new() }
}

/// Classifies the error of a metadata request.
pub(crate) fn from_kafka(error: MonitorError) -> Failure {
    let class = match error {
        MonitorError::Transient(_) => Class::Transient,
        MonitorError::Authentication(_) | MonitorError::Authorization(_) => Class::Fatal,
    };
    Failure::new(class, error.to_string())
}
