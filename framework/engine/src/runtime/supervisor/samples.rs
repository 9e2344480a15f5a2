//! Checks the first records that a sink will read, before it starts. It looks for the configured field paths
//! in them, and refuses a start that would reject every record.
//!
//! This check must not block a start because records cannot be read, or write a value to the log.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::clients::kafka::{Monitor, PartitionBounds};
use crate::config::SinkConfig;
use crate::model::batch::Part;
use crate::model::error::{BadRecord, Class, Failure, SinkError};
use crate::model::position::StartPolicy;
use crate::model::record::{Record, TopicPartition};
use crate::model::settings::OnBadRecord;
use crate::model::sink::Sink;
use crate::model::store::Store;
use crate::runtime::supervisor::starts;
use crate::util::command_hints;

/// The number of records that are sampled from each partition. At least this many must be bad, with no good
/// one, before a start is refused.
const SAMPLED: usize = 20;
const READ_MAX: Duration = Duration::from_secs(5);
/// The total time for fetching the schemas of all topics. It is enough to find out that the producers use
/// another registry.
const SCHEMAS_MAX: Duration = Duration::from_secs(8);

/// Checks the first records of each topic. Before it refuses a start, it checks the last records too.
///
/// # Errors
/// Fails if a topic has never been read, and its sampled records would all be rejected or all lack the schema
/// that the configuration needs.
pub(crate) async fn look<S: Store, K: Sink<S>>(
    settings: &SinkConfig,
    store: &Arc<S>,
    monitor: &Monitor,
    sink: &K,
    partitions: &BTreeMap<Arc<str>, i32>,
) -> Result<(), Failure> {
    let mut schema_budget = if settings.schemas.has_registry() { SCHEMAS_MAX } else { Duration::ZERO };
    // One lost reply must not skip the check. More retries would delay the start during an outage.
    let mut may_retry = true;
    for (topic, count) in partitions {
        let account = sink.account(topic, &[]).unwrap_or_default();
        if settings.start_group.is_some() {
            account.takeover_warnings.iter().for_each(|text| tracing::warn!(%topic, "{topic}: {text}"));
        }
        let names_places =
            !account.places.is_empty() || account.has_conditions || account.has_ambiguous_columns;
        if !names_places && settings.on_bad_record == OnBadRecord::Stop && sink.managed(topic).is_empty() {
            continue;
        }
        let places: Vec<_> =
            (0..*count).map(|partition| TopicPartition::new(Arc::clone(topic), partition)).collect();
        loop {
            let most = READ_MAX + schema_budget;
            let looked = async {
                let next = next(settings, store, monitor, places.clone()).await?;
                let first = records(settings, monitor, &next.logs).await?;
                fetch::<S, K>(sink, settings, topic, &first, &mut schema_budget).await?;
                let foreseen = sink.foresee(&Vec::from_iter(first.iter().flat_map(Part::records)))?;
                let bad = warn_about_sample::<S, K>(
                    foreseen.as_ref().map_or(sink, |foreseen| &foreseen.sink),
                    settings,
                    topic,
                    &first,
                );
                let plain = without_schema::<S, K>(sink, topic, &first);
                if !next.is_new || (bad.is_none() && plain.is_none()) {
                    return Ok(None);
                }
                // An old topic may begin with records of another kind.
                let last = records(settings, monitor, &next.tails()).await?;
                fetch::<S, K>(sink, settings, topic, &last, &mut schema_budget).await?;
                if let Some(why) = plain.and(without_schema::<S, K>(sink, topic, &last)) {
                    return Ok(Some(Failure::fatal(format!(
                        "sinks.{}: topic {topic}: {why}",
                        settings.name
                    ))));
                }
                let foreseen =
                    sink.foresee(&Vec::from_iter(first.iter().chain(&last).flat_map(Part::records)))?;
                let sink = foreseen.as_ref().map_or(sink, |foreseen| &foreseen.sink);
                let bad = bad.filter(|_| {
                    settings.bad_records_max.is_some() && all_bad::<S, K>(sink, settings, &last).is_some()
                });
                Ok::<_, Failure>(bad.and_then(|(count, bad)| refuse(settings, topic, count, &bad).err()))
            };
            let failure = match tokio::time::timeout(most, looked).await {
                Ok(Ok(Some(refusal))) => return Err(refusal),
                Ok(Ok(None)) => break,
                Ok(Err(failure)) => failure,
                Err(_) => Failure::new(Class::Timeout, "they did not arrive in time"),
            };
            tracing::debug!("{topic}: cannot check its first records: {failure}");
            if !matches!(failure.class, Class::Transient | Class::Timeout) || !std::mem::take(&mut may_retry)
            {
                break;
            }
        }
    }
    Ok(())
}

/// The unread part of each partition of a topic.
struct UnreadRanges {
    logs: Vec<(TopicPartition, PartitionBounds)>,
    /// Whether this consumer group has never read the topic.
    is_new: bool,
}

impl UnreadRanges {
    /// Returns the ranges of only the last few records of each partition.
    fn tails(&self) -> Vec<(TopicPartition, PartitionBounds)> {
        let tail = |(place, ends): &(TopicPartition, PartitionBounds)| {
            let log_start = ends.log_start.max(ends.last_stable - SAMPLED as i64);
            (place.clone(), PartitionBounds { log_start, ..*ends })
        };
        self.logs.iter().map(tail).collect()
    }
}

async fn next<S: Store>(
    settings: &SinkConfig,
    store: &Arc<S>,
    monitor: &Monitor,
    places: Vec<TopicPartition>,
) -> Result<UnreadRanges, Failure> {
    let stored: BTreeMap<TopicPartition, i64> =
        store.rows(&places).await?.into_iter().map(|row| (row.place, row.offset)).collect();
    let ends = monitor.ends(&places).await.map_err(starts::from_kafka)?;
    if let Some(Err(reason)) = ends.first().filter(|_| ends.iter().all(Result::is_err)) {
        return Err(Failure::new(Class::Transient, reason.clone()));
    }
    let logs = places.into_iter().zip(ends).filter_map(|(place, ends)| {
        let ends = ends.ok()?;
        let begin = match stored.get(&place) {
            Some(offset) => (*offset).max(ends.log_start),
            // With any other policy, the start offset is only determined by the claim.
            None if settings.start == StartPolicy::Earliest => ends.log_start,
            None => return None,
        };
        Some((place, PartitionBounds { log_start: begin, ..ends }))
    });
    Ok(UnreadRanges { logs: logs.collect(), is_new: stored.is_empty() })
}

async fn records(
    settings: &SinkConfig,
    monitor: &Monitor,
    logs: &[(TopicPartition, PartitionBounds)],
) -> Result<Vec<Part>, Failure> {
    monitor.first_records(&settings.group, logs, SAMPLED).await.map_err(starts::from_kafka)
}

/// Fetches the schemas that the sink looks up for these records, and deducts the time taken from
/// `schema_budget`.
async fn fetch<S: Store, K: Sink<S>>(
    sink: &K,
    settings: &SinkConfig,
    topic: &str,
    parts: &[Part],
    schema_budget: &mut Duration,
) -> Result<(), Failure> {
    settings.schemas.serve(parts);
    if !settings.schemas.has_registry() {
        return Ok(());
    }
    let records: Vec<Record<'_>> = parts.iter().flat_map(Part::records).collect();
    let ask = || drop((sink.account(topic, &records), all_bad::<S, K>(sink, settings, parts)));
    let began = Instant::now();
    let fetched = tokio::time::timeout(*schema_budget, settings.schemas.answer(&records, ask)).await;
    *schema_budget = schema_budget.saturating_sub(began.elapsed());
    fetched.unwrap_or_else(|_| Err(Failure::new(Class::Timeout, "fetching their schemas timed out")))
}

/// Logs warnings about the sampled records. If all of them are bad, returns their number and the first error.
fn warn_about_sample<S: Store, K: Sink<S>>(
    sink: &K,
    settings: &SinkConfig,
    topic: &str,
    first: &[Part],
) -> Option<(usize, BadRecord)> {
    let records: Vec<Record<'_>> = first.iter().flat_map(Part::records).collect();
    if records.is_empty() {
        return None;
    }
    let account = sink.account(topic, &records).unwrap_or_default();
    let there: Vec<String> =
        account.places.iter().filter(|met| !met.is_missing()).map(ToString::to_string).collect();
    if !there.is_empty() {
        tracing::debug!(topic, "{topic}: field paths in its next records: {}", there.join(", "));
    }
    account.remarks().iter().for_each(|(_, text)| tracing::warn!(topic, "{topic}: {text}"));
    let bad = all_bad::<S, K>(sink, settings, first)?;
    tracing::warn!(topic, "{topic}: all of its next {} records are bad. The first is {bad}", records.len());
    Some((records.len(), bad))
}

fn without_schema<S: Store, K: Sink<S>>(sink: &K, topic: &str, parts: &[Part]) -> Option<String> {
    sink.account(topic, &Vec::from_iter(parts.iter().flat_map(Part::records)))?.without_schema
}

/// Refuses a start with a policy that passes over bad records, because it would pass over the whole topic.
fn refuse(settings: &SinkConfig, topic: &str, count: usize, bad: &BadRecord) -> Result<(), Failure> {
    if settings.on_bad_record == OnBadRecord::Stop || count < SAMPLED {
        return Ok(());
    }
    let (name, policy, preview) =
        (&settings.name, settings.on_bad_record.word(), command_hints::command("preview"));
    Err(Failure::fatal(format!(
        "sinks.{name}: the first {count} records of topic {topic} are all bad, and so are the last, so \
         on_bad_record = {policy:?} would reject the whole topic. Fix the configuration or the table, \
         or set bad_records_max = \"none\" if this is intended. To see the records, run: {preview}. \
         The first is {bad}"
    )))
}

/// Returns the first error if all records are bad.
fn all_bad<S: Store, K: Sink<S>>(sink: &K, settings: &SinkConfig, parts: &[Part]) -> Option<BadRecord> {
    let mut first = None;
    for record in parts.iter().flat_map(Part::records) {
        let without_id = settings.dedupe.as_ref().and_then(|dedupe| dedupe.refuses(&record));
        match without_id.map_or_else(|| sink.preview(&record), |bad| Err(bad.into())) {
            Err(SinkError::Bad(bad)) => {
                first = first.or(bad.into_iter().next());
            }
            // The record is not bad, or the sink does not support previews.
            _ => return None,
        }
    }
    first
}
