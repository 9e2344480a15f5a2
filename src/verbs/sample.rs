//! The first records of a topic, and what a sink would make of them.
//!
//! Must not: join a group, write, or let a value reach the log.

use std::collections::BTreeSet;

use oncesink::config::{KafkaSection, SinkSection};
use oncesink::kafka::{Ends, Monitor};
use oncesink::{Part, Record, SinkError, TopicPartition};
use serde_json::value::RawValue;

use super::{Context, cluster, who};
use crate::exit::Failed;
use crate::registry::{Previewed, Sampled};

/// The first records of a topic: of each partition in turn, `limit` in all. None for a topic that is not there.
pub(crate) async fn first_records(
    monitor: &Monitor,
    kafka: &KafkaSection,
    sink: &SinkSection,
    topic: &str,
    limit: usize,
) -> Result<Option<Vec<Part>>, Failed> {
    let Some(partitions) = partitions(monitor, kafka, topic).await? else { return Ok(None) };
    let parts = monitor.first_records(&sink.group, &partitions, limit).await;
    parts.map(Some).map_err(|error| cluster::at(kafka, &error))
}

/// About so many of the oldest records, and as many of the newest: producers change what they write. Those that `check` reads are among them.
pub(crate) async fn both_ends(
    monitor: &Monitor,
    kafka: &KafkaSection,
    sink: &SinkSection,
    topic: &str,
    limit: usize,
) -> Result<Option<Vec<Part>>, Failed> {
    let Some(mut partitions) = partitions(monitor, kafka, topic).await? else { return Ok(None) };
    partitions.retain(|(_, ends)| ends.log_start < ends.last_stable);
    let each = limit.div_ceil(partitions.len().max(1)).max(super::check::SAMPLED);
    let failed = |error| cluster::at(kafka, &error);
    let mut parts = monitor.first_records(&sink.group, &partitions, each).await.map_err(failed)?;
    for (place, ends) in &mut partitions {
        let read = parts.iter().find(|part| part.topic_partition() == place);
        ends.log_start =
            read.map_or(ends.log_start, |part| part.interval().to).max(ends.last_stable - each as i64);
    }
    parts.extend(monitor.first_records(&sink.group, &partitions, each).await.map_err(failed)?);
    Ok(Some(parts))
}

async fn partitions(
    monitor: &Monitor,
    kafka: &KafkaSection,
    topic: &str,
) -> Result<Option<Vec<(TopicPartition, Ends)>>, Failed> {
    let facts = monitor.topics(&[topic.into()]).await.map_err(|error| cluster::at(kafka, &error))?;
    let Some((_, count)) = facts.into_iter().next().and_then(|facts| cluster::present(facts).ok()) else {
        return Ok(None);
    };
    let places = cluster::partitions(topic, count);
    let ends = cluster::ends(monitor, kafka, &places).await?;
    Ok(Some(places.into_iter().zip(ends).collect()))
}

/// So many records, in words.
pub(crate) fn counted(records: usize) -> String {
    crate::output::counted(records, "record")
}

/// A record of each partition in turn, up to so many, then in the order of partitions and offsets.
pub(crate) fn in_turn(parts: &[Part], limit: usize) -> Vec<Record<'_>> {
    let mut sources: Vec<_> = parts.iter().map(Part::records).collect();
    let mut chosen = Vec::new();
    loop {
        let before = chosen.len();
        for source in &mut sources {
            if chosen.len() < limit {
                chosen.extend(source.next());
            }
        }
        if chosen.len() == before {
            break;
        }
    }
    chosen.sort_by_key(|record| (record.partition(), record.offset()));
    chosen
}

/// What the sink makes of records.
pub(crate) async fn previewed(
    context: &Context,
    sink: &SinkSection,
    topic: &str,
    records: Vec<Record<'_>>,
) -> Result<(usize, Previewed), SinkError> {
    let sampled = Sampled { fields: fields(&records), records };
    let kind = context.registry.of(sink).map_err(|failed| oncesink::Failure::fatal(failed.message))?;
    let previewed = kind.preview(sink, &who(), topic, &sampled).await.map_err(|error| match error {
        SinkError::Failed(failure) => SinkError::Failed(failure.of_sink(&sink.name)),
        bad => bad,
    })?;
    Ok((sampled.fields.len(), previewed))
}

/// The top-level fields of the values that are JSON objects.
fn fields(records: &[Record<'_>]) -> Vec<String> {
    let mut fields = BTreeSet::new();
    for value in records.iter().filter_map(Record::value) {
        let object: Result<std::collections::BTreeMap<String, &RawValue>, _> = serde_json::from_slice(value);
        fields.extend(object.unwrap_or_default().into_keys());
    }
    fields.into_iter().collect()
}
