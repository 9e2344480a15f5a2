//! The records that a sink will read first, before it does: what the file names is looked for in them, and where all of them are bad, they would all be set aside.
//!
//! Must not: hold up a start for what cannot be read, or let a value reach the log.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::clients::kafka::{Ends, Monitor};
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

/// Records of each partition that are looked at, and how many have to be bad, all of them, to speak for those behind them.
const SAMPLED: usize = 20;
const READ_MAX: Duration = Duration::from_secs(5);
/// For the schemas of all topics together: enough to learn that a registry is not the producers'.
const SCHEMAS_MAX: Duration = Duration::from_secs(8);

/// Looks at the first records of each topic, and at its last ones before it speaks for all of them.
///
/// # Errors
/// Where nothing of a topic was read before, and all that was looked at would be set aside, or lacks the schema that the file counts on.
pub(crate) async fn look<S: Store, K: Sink<S>>(
    settings: &SinkConfig,
    store: &Arc<S>,
    monitor: &Monitor,
    sink: &K,
    partitions: &BTreeMap<Arc<str>, i32>,
) -> Result<(), Failure> {
    let mut patience = if settings.schemas.has_registry() { SCHEMAS_MAX } else { Duration::ZERO };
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
            let most = READ_MAX + patience;
            let looked = async {
                let next = next(settings, store, monitor, places.clone()).await?;
                let first = records(settings, monitor, &next.logs).await?;
                fetch::<S, K>(sink, settings, topic, &first, &mut patience).await?;
                let foreseen = sink.foresee(&Vec::from_iter(first.iter().flat_map(Part::records)))?;
                let bad = judge::<S, K>(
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
                fetch::<S, K>(sink, settings, topic, &last, &mut patience).await?;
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

/// What is still to be read of a topic.
struct Next {
    logs: Vec<(TopicPartition, Ends)>,
    /// Nothing of it was read before in this group.
    is_new: bool,
}

impl Next {
    /// The same without what stands before the last records.
    fn tails(&self) -> Vec<(TopicPartition, Ends)> {
        let tail = |(place, ends): &(TopicPartition, Ends)| {
            let log_start = ends.log_start.max(ends.last_stable - SAMPLED as i64);
            (place.clone(), Ends { log_start, ..*ends })
        };
        self.logs.iter().map(tail).collect()
    }
}

async fn next<S: Store>(
    settings: &SinkConfig,
    store: &Arc<S>,
    monitor: &Monitor,
    places: Vec<TopicPartition>,
) -> Result<Next, Failure> {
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
            // Where else it begins is found out when it is claimed.
            None if settings.start == StartPolicy::Earliest => ends.log_start,
            None => return None,
        };
        Some((place, Ends { log_start: begin, ..ends }))
    });
    Ok(Next { logs: logs.collect(), is_new: stored.is_empty() })
}

async fn records(
    settings: &SinkConfig,
    monitor: &Monitor,
    logs: &[(TopicPartition, Ends)],
) -> Result<Vec<Part>, Failure> {
    monitor.first_records(&settings.group, logs, SAMPLED).await.map_err(starts::from_kafka)
}

/// Fetches the schemas that the sink looks up for these records, and takes the time from `patience`.
async fn fetch<S: Store, K: Sink<S>>(
    sink: &K,
    settings: &SinkConfig,
    topic: &str,
    parts: &[Part],
    patience: &mut Duration,
) -> Result<(), Failure> {
    settings.schemas.serve(parts);
    if !settings.schemas.has_registry() {
        return Ok(());
    }
    let records: Vec<Record<'_>> = parts.iter().flat_map(Part::records).collect();
    let ask = || drop((sink.account(topic, &records), all_bad::<S, K>(sink, settings, parts)));
    let began = Instant::now();
    let fetched = tokio::time::timeout(*patience, settings.schemas.answer(&records, ask)).await;
    *patience = patience.saturating_sub(began.elapsed());
    fetched.unwrap_or_else(|_| Err(Failure::new(Class::Timeout, "fetching their schemas timed out")))
}

/// Tells what was seen; where all are bad, how many they are and the first of them.
fn judge<S: Store, K: Sink<S>>(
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

/// Where bad records are set aside, all of the topic would be.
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

/// The first bad record, where there is no other kind.
fn all_bad<S: Store, K: Sink<S>>(sink: &K, settings: &SinkConfig, parts: &[Part]) -> Option<BadRecord> {
    let mut first = None;
    for record in parts.iter().flat_map(Part::records) {
        let without_id = settings.dedupe.as_ref().and_then(|dedupe| dedupe.refuses(&record));
        match without_id.map_or_else(|| sink.preview(&record), |bad| Err(bad.into())) {
            Err(SinkError::Bad(bad)) => {
                first = first.or(bad.into_iter().next());
            }
            // A sink that cannot say, or a record that is none.
            _ => return None,
        }
    }
    first
}
