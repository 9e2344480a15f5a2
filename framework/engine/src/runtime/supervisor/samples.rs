//! Checks the first records that a sink will read. It looks for the configured field paths in them, and
//! refuses a start that would reject every record.
//!
//! Only a topic without stored offsets, or one whose mappings may need a decision, can refuse a start, so the
//! start waits only for those. The other topics are checked while the sink runs.
//!
//! This check must not block a start because records cannot be read, or write a value to the log.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use tokio::sync::{Mutex, Semaphore};
use tokio::task::JoinSet;
use tracing::Instrument;

use crate::clients::kafka::{Monitor, PartitionBounds};
use crate::config::SinkConfig;
use crate::model::batch::Part;
use crate::model::diagnostic::{Diagnostic, Shown};
use crate::model::error::{BadRecord, Class, Failure, SinkError};
use crate::model::members::TableRequest;
use crate::model::position::StartPolicy;
use crate::model::record::{Record, TopicPartition};
use crate::model::settings::OnBadRecord;
use crate::model::store::Store;
use crate::model::tables;
use crate::runtime::erased::{ErasedStore, OpenSink};
use crate::runtime::supervisor::starts;
use crate::runtime::writer::open_named_erased;
use crate::util::command_hints;
use crate::util::plural::counted;

/// The number of records that are sampled from each partition. At least this many must be bad, with no good
/// one, before a start is refused.
const SAMPLED: usize = 20;
const READ_MAX: Duration = Duration::from_secs(5);
/// An immediate retry could use a connection that librdkafka is just replacing.
const RETRY_AFTER: Duration = Duration::from_millis(200);
/// The total time for fetching the schemas of all topics. It is enough to find out that the producers use
/// another registry.
const SCHEMAS_MAX: Duration = Duration::from_secs(8);
/// The number of topics that are sampled at the same time. Each needs a Kafka client.
const CONCURRENT_TOPICS: usize = 4;

/// The checks that continue while the sink runs. They only log warnings, and are cancelled on drop.
#[derive(Default)]
pub(crate) struct BackgroundSamples(JoinSet<Option<Failure>>);

impl BackgroundSamples {
    /// Waits for the remaining checks, so that a short run logs their warnings too.
    pub(crate) async fn finish(&mut self) {
        let all = async { while self.0.join_next().await.is_some() {} };
        if tokio::time::timeout(READ_MAX, all).await.is_err() {
            let topics = counted(self.0.len(), "topic");
            tracing::warn!(
                "the check of the first records was skipped for {topics}, because the run has ended"
            );
        }
    }
}

/// Checks the topics that can refuse the start, and starts the checks of the others.
///
/// # Errors
/// Fails if a topic has never been read, and its sampled records would all be rejected or all lack the schema
/// that the configuration needs. Also fails if the sample of any topic shows that a mapping needs a decision.
pub(crate) async fn look(
    settings: &SinkConfig,
    store: &Arc<ErasedStore>,
    monitor: &Monitor,
    sink: &Arc<dyn OpenSink>,
    partitions: &BTreeMap<Arc<str>, i32>,
) -> Result<BackgroundSamples, Failure> {
    let (mut places, mut undecided) = (Vec::new(), Vec::new());
    for (topic, count) in partitions {
        let account = sink.account(topic, &[]).unwrap_or_default();
        if settings.start_group.is_some() {
            account.shown(Shown::AtTakeover).for_each(|diagnostic| diagnostic.log(topic));
        }
        undecided.extend(account.may_need_decision.then_some(topic));
        let names_places =
            !account.places.is_empty() || account.has_conditions || account.has_ambiguous_columns;
        let tables_follow_records = !sink.managed(topic).is_empty() || sink.facts().has_table_pattern(topic);
        if names_places || settings.on_bad_record != OnBadRecord::Stop || tables_follow_records {
            places.extend((0..*count).map(|partition| TopicPartition::new(Arc::clone(topic), partition)));
        }
    }
    if places.is_empty() {
        return Ok(BackgroundSamples::default());
    }

    let sampler = Arc::new(Sampler {
        settings: settings.clone(),
        store: Arc::clone(store),
        monitor: monitor.clone(),
        sink: Arc::clone(sink),
        slots: Semaphore::new(CONCURRENT_TOPICS),
        schema_budget: Mutex::new(SCHEMAS_MAX),
        may_retry: AtomicBool::new(true),
    });
    let Some(rows) = sampler.attempt(&settings.name, || in_time(store.rows(&places))).await else {
        return Ok(BackgroundSamples::default());
    };

    let mut stored: BTreeMap<_, _> = rows.into_iter().map(|row| (row.place, row.offset)).collect();
    let topics = places.chunk_by(|one, other| one.topic == other.topic).map(|places| SampledTopic {
        name: Arc::clone(&places[0].topic),
        stored: places.iter().filter_map(|place| stored.remove_entry(place)).collect(),
        places: places.to_vec(),
        may_need_decision: undecided.contains(&&places[0].topic),
    });
    let (awaited, others) = topics.partition(|topic| topic.is_new() || topic.may_need_decision);

    let mut checks = sampler.spawn(awaited);
    while let Some(checked) = checks.join_next().await {
        let failed = |error| Failure::fatal(format!("the check of the first records has failed: {error}"));
        checked.map_err(failed)?.map_or(Ok(()), Err)?;
    }
    Ok(BackgroundSamples(sampler.spawn(others)))
}

/// A topic to check, with the offsets that were stored when the sink started.
struct SampledTopic {
    name: Arc<str>,
    places: Vec<TopicPartition>,
    stored: BTreeMap<TopicPartition, i64>,
    may_need_decision: bool,
}

impl SampledTopic {
    /// Returns whether this consumer group has never read the topic.
    fn is_new(&self) -> bool {
        self.stored.is_empty()
    }
}

type PartitionRange = (TopicPartition, PartitionBounds);

/// The state that the checks of all topics share.
struct Sampler {
    settings: SinkConfig,
    store: Arc<ErasedStore>,
    monitor: Monitor,
    sink: Arc<dyn OpenSink>,
    slots: Semaphore,
    /// What is left of [`SCHEMAS_MAX`].
    schema_budget: Mutex<Duration>,
    /// One lost reply must not skip a check. More retries would delay the start during an outage.
    may_retry: AtomicBool,
}

impl Sampler {
    /// Starts a task for each topic, which returns the reason to refuse the start, if there is one.
    fn spawn(self: &Arc<Self>, topics: Vec<SampledTopic>) -> JoinSet<Option<Failure>> {
        let check = |topic: SampledTopic| {
            let sampler = Arc::clone(self);
            async move {
                let _slot = sampler.slots.acquire().await;
                sampler.attempt(&topic.name, || sampler.check(&topic)).await.flatten()
            }
        };
        topics.into_iter().map(check).map(Instrument::in_current_span).collect()
    }

    /// Runs one step of the check of a sink or topic. If it fails, logs that the check was skipped.
    async fn attempt<T, F>(&self, name: &str, step: impl Fn() -> F) -> Option<T>
    where
        F: Future<Output = Result<T, Failure>>,
    {
        // A lost connection fails all steps that are running, so each of them may be retried.
        let mut may_retry = self.may_retry.load(Ordering::Relaxed);
        loop {
            match step().await {
                Ok(result) => return Some(result),
                Err(failure) if may_retry && matches!(failure.class, Class::Transient | Class::Timeout) => {
                    may_retry = false;
                    self.may_retry.store(false, Ordering::Relaxed);
                    tokio::time::sleep(RETRY_AFTER).await;
                }
                Err(failure) => {
                    let check = command_hints::command("check");
                    tracing::warn!(
                        "{name}: the check of the first records was skipped: {failure}. To repeat it, run: {check}"
                    );
                    return None;
                }
            }
        }
    }

    /// Checks the first records of a topic. Before it returns a refusal, it checks the last records too.
    async fn check(&self, sampled: &SampledTopic) -> Result<Option<Failure>, Failure> {
        let (settings, topic) = (&self.settings, &*sampled.name);
        let ranges = in_time(self.unread(sampled)).await?;
        let first = self.read(topic, &ranges).await?;
        let refusal = |why: Diagnostic| {
            Failure::fatal(format!("sinks.{}: topic {topic}: {why}", settings.name))
                .with_decision(why.decision)
        };
        if sampled.may_need_decision
            && let Some(why) = self.needed_decision(sampled, &first).await?
        {
            return Ok(Some(refusal(why)));
        }

        let sink = &*self.sink_for(topic, &[&first]).await?;
        let foreseen =
            sink.foresee(&Vec::from_iter(first.iter().flat_map(Part::records))).map_err(refused_ddl)?;
        let altered = foreseen.as_ref().map_or(sink, |foreseen| &*foreseen.sink);
        let bad = warn_about_sample(altered, settings, topic, &first);
        let misfit = failed_check(sink, topic, &first);
        if !sampled.is_new() || (bad.is_none() && misfit.is_none()) {
            return Ok(None);
        }

        // An old topic may begin with records of another kind.
        let last = self.read(topic, &last_records(ranges)).await?;
        let sink = &*self.sink_for(topic, &[&first, &last]).await?;
        if let Some(why) = misfit.and(failed_check(sink, topic, &last)) {
            return Ok(Some(refusal(why)));
        }

        let foreseen = sink
            .foresee(&Vec::from_iter(first.iter().chain(&last).flat_map(Part::records)))
            .map_err(refused_ddl)?;
        let altered = foreseen.as_ref().map_or(sink, |foreseen| &*foreseen.sink);
        let bad =
            bad.filter(|_| settings.bad_records_max.is_some() && all_bad(altered, settings, &last).is_some());
        Ok(bad.and_then(|(count, bad)| refuse(settings, topic, count, &bad).err()))
    }

    /// Returns a decision that the next, the last and the oldest records need together. The next ones alone may
    /// be too few to tell.
    async fn needed_decision(
        &self,
        topic: &SampledTopic,
        next: &[Part],
    ) -> Result<Option<Diagnostic>, Failure> {
        let ends =
            in_time(async { self.monitor.ends(&topic.places).await.map_err(starts::from_kafka) }).await?;
        let logs =
            topic.places.iter().zip(ends).filter_map(|(place, ends)| Some((place.clone(), ends.ok()?)));
        let logs = Vec::from_iter(logs);

        let last = self.read(&topic.name, &last_records(logs.clone())).await?;
        if self.decision_in(&topic.name, &[next, &last]).await?.is_none() {
            return Ok(None);
        }

        let oldest = self.read(&topic.name, &logs).await?;
        self.decision_in(&topic.name, &[next, &last, &oldest]).await
    }

    async fn decision_in(&self, topic: &str, samples: &[&[Part]]) -> Result<Option<Diagnostic>, Failure> {
        let records = Vec::from_iter(samples.iter().copied().flatten().flat_map(Part::records));
        let account = self.sink_for(topic, samples).await?.account(topic, &records).unwrap_or_default();
        Ok(account.diagnostics.into_iter().find(Diagnostic::awaits_decision))
    }

    /// Returns the sink with the tables that some sampled records name. None of them becomes a member.
    async fn sink_for(&self, topic: &str, samples: &[&[Part]]) -> Result<Arc<dyn OpenSink>, Failure> {
        let records = Vec::from_iter(samples.iter().copied().flatten().flat_map(Part::records));
        let named = self.sink.facts().named_tables(&records);
        if named.is_empty() {
            return Ok(Arc::clone(&self.sink));
        }

        let open = async {
            let membership = tables::of(&*self.store)?.membership().await?;
            let accepted_rows = self.settings.accepted_rows();
            let request = TableRequest { named, membership, accepted_rows, ..TableRequest::default() };
            open_named_erased(&self.store, self.store.connect().await?, &*self.sink, &request).await
        };
        let (_, sink) = in_time(open).await?;

        for parts in samples {
            self.fetch_schemas(&*sink, topic, parts).await?;
        }
        Ok(Arc::from(sink))
    }

    /// Returns the unread part of each partition of a topic.
    async fn unread(&self, topic: &SampledTopic) -> Result<Vec<PartitionRange>, Failure> {
        let ends = self.monitor.ends(&topic.places).await.map_err(starts::from_kafka)?;
        if let Some(Err(reason)) = ends.first().filter(|_| ends.iter().all(Result::is_err)) {
            return Err(Failure::new(Class::Transient, reason.clone()));
        }
        let ranges = topic.places.iter().zip(ends).filter_map(|(place, ends)| {
            let ends = ends.ok()?;
            let begin = match topic.stored.get(place) {
                Some(offset) => (*offset).max(ends.log_start),
                // With any other policy, the start offset is only determined by the claim.
                None if self.settings.start == StartPolicy::Earliest => ends.log_start,
                None => return None,
            };
            Some((place.clone(), PartitionBounds { log_start: begin, ..ends }))
        });
        Ok(ranges.collect())
    }

    /// Reads the first records of these ranges, and fetches the schemas that the sink looks up for them.
    async fn read(&self, topic: &str, ranges: &[PartitionRange]) -> Result<Vec<Part>, Failure> {
        let settings = &self.settings;
        let read = self.monitor.sample(&settings.group, ranges, SAMPLED, settings.schemas.is_glue());
        let parts = in_time(async { read.await.map_err(starts::from_kafka) }).await?;

        settings.schemas.serve(&parts);
        self.fetch_schemas(&*self.sink, topic, &parts).await?;
        Ok(parts)
    }

    async fn fetch_schemas(&self, sink: &dyn OpenSink, topic: &str, parts: &[Part]) -> Result<(), Failure> {
        let settings = &self.settings;
        if !settings.schemas.has_registry() {
            return Ok(());
        }

        let records: Vec<Record<'_>> = parts.iter().flat_map(Part::records).collect();
        let ask = || drop((sink.account(topic, &records), all_bad(sink, settings, parts)));
        let mut budget = self.schema_budget.lock().await;
        let began = Instant::now();
        let fetched = tokio::time::timeout(*budget, settings.schemas.answer(&records, ask)).await;
        *budget = budget.saturating_sub(began.elapsed());
        fetched.map_err(|_| Failure::new(Class::Timeout, "fetching their schemas timed out"))?
    }
}

/// Narrows each range to its last records.
fn last_records(mut ranges: Vec<PartitionRange>) -> Vec<PartitionRange> {
    for (_, ends) in &mut ranges {
        ends.log_start = ends.log_start.max(ends.last_stable - SAMPLED as i64);
    }
    ranges
}

/// Leaves out the statement and its fix, which the writer logs when it reaches the record.
fn refused_ddl(failure: Failure) -> Failure {
    Failure::new(failure.class, "they need a table or a column that the sink cannot add")
}

async fn in_time<T>(request: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let late =
        |_| Failure::new(Class::Timeout, format!("no response arrived within {} s", READ_MAX.as_secs()));
    tokio::time::timeout(READ_MAX, request).await.map_err(late)?
}

/// Logs warnings about the sampled records. If all of them are bad, returns their number and the first error.
fn warn_about_sample(
    sink: &dyn OpenSink,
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
    account.about_sample().iter().for_each(|diagnostic| diagnostic.log(topic));
    let bad = all_bad(sink, settings, first)?;
    tracing::warn!(topic, "{topic}: all of its next {} records are bad. The first is {bad}", records.len());
    Some((records.len(), bad))
}

/// Returns the finding with which these records fail `check`, such as the lack of a schema.
fn failed_check(sink: &dyn OpenSink, topic: &str, parts: &[Part]) -> Option<Diagnostic> {
    sink.account(topic, &Vec::from_iter(parts.iter().flat_map(Part::records)))?.failure().cloned()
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
         on_bad_record = {policy:?} would reject the whole topic. Fix the configuration or the table. To see \
         the records, run: {preview}. The first is {bad}. To reject any number of records, even all of them, \
         set bad_records_max = \"none\""
    ))
    .with_decision(bad.decision))
}

/// Returns the first error if all records are bad.
fn all_bad(sink: &dyn OpenSink, settings: &SinkConfig, parts: &[Part]) -> Option<BadRecord> {
    let mut first = None;
    for record in parts.iter().flat_map(Part::records) {
        let without_id = settings.dedupe.as_ref().and_then(|dedupe| dedupe.refuses(&record));
        match without_id.map_or_else(|| sink.preview(&record), |bad| Err(bad.into())) {
            Err(SinkError::Bad(bad)) if !bad.iter().any(|bad| bad.reason.waits()) => {
                first = first.or(bad.into_iter().next());
            }
            // The record is not bad, or only lacks its table, or the sink does not support previews.
            _ => return None,
        }
    }
    first
}
