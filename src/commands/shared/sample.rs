//! Samples the records of a topic, and finds out what a sink would make of them.
//!
//! This module must not join a consumer group, write anything, or log a record value.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use oncesink::config::{KafkaSection, SinkSection};
use oncesink::internal::kafka::{Monitor, MonitorError, PartitionBounds};
use oncesink::internal::store::controls::EventFilter;
use oncesink::internal::store::events::EventKind;
use oncesink::letters::{DeadLetterFilter, DeadLetterTally, NEW};
use oncesink::position::{Interval, StartPolicy};
use oncesink::{BadRecord, Part, Reason, Record, SinkError, TopicPartition};
use serde_json::value::RawValue;

use super::{cluster, duplicates};
use crate::commands::CommandContext;
use crate::exit::CliError;
use crate::output::counted;
use crate::registry::{SampledRecords, TopicJudgement, TopicPreview};

/// The number of the next records that `check` previews for each topic.
pub(crate) const SAMPLED: usize = 20;

/// The fewest offsets that are read before the end of a partition. Transaction markers take up some of them.
const TAIL_MIN: usize = 20;

/// The number of the latest skips that are looked for in a sample.
const SKIPS_MAX: usize = 1000;

/// Approximate limits for the records of one topic that `check` reads.
const WINDOW_RECORDS_MAX: usize = 10_000;
const WINDOW_BYTES_MAX: usize = 32 << 20;
/// The number of missing tables for which `check` reads a dead letter, each with a request of its own.
const MISSING_TABLES_MAX: usize = 100;

/// The records that a sink will read next, and the newest records of the topic. `check` adds further records,
/// and calls them all the *window*.
#[derive(Default)]
pub(crate) struct TopicSample {
    next: Vec<Part>,
    newest: Vec<Part>,
    /// The offsets between the next and the newest records.
    gaps: Vec<(TopicPartition, PartitionBounds)>,
    /// The waiting records in those gaps, as far as they have been read.
    between: Vec<Part>,
    /// The records before the waiting ones, as far as they have been read.
    recent: Vec<Part>,
    /// Records that were saved as dead letters because their table was missing.
    without_table: Vec<Part>,
    /// For each partition, the offsets that precede the waiting records.
    history: Vec<(TopicPartition, PartitionBounds)>,
    /// Whether some waiting records have not been read.
    pub(crate) is_incomplete: bool,
    /// The partitions whose next record is certain: they have a stored offset, or start at their beginning.
    positioned: BTreeSet<TopicPartition>,
    /// The stored offsets of the topic.
    stored: BTreeMap<TopicPartition, i64>,
    /// The partitions and offsets of the records that are left out, because an operator has skipped them.
    skipped: BTreeSet<(i32, i64)>,
    /// The offsets before which `resume --dead-letter` has bad records saved.
    dead_letter_ends: HashMap<TopicPartition, i64>,
    /// The message about a batch among the next records that cannot be decompressed.
    pub(crate) failed_batch: Option<String>,
}

impl TopicSample {
    /// Reads up to `limit` records at the sink's position in each partition. The newest records are read if
    /// `with_newest` is set, or if no record is waiting. Returns `None` if the topic does not exist.
    pub(crate) async fn read(
        context: &CommandContext,
        monitor: &Monitor,
        sink: &SinkSection,
        topic: &str,
        limit: usize,
        with_newest: bool,
    ) -> Result<Option<Self>, CliError> {
        let kafka = &context.config.kafka;
        let failed = |error| cluster::kafka_error(kafka, &error);
        let Some((id, logs)) = partitions(monitor, kafka, topic).await? else { return Ok(None) };
        let stored = stored_offsets(context, sink, topic, &id).await;
        let starts = match stored.is_empty() {
            true => start_offsets(monitor, kafka, sink, &logs).await?,
            false => stored.clone(),
        };

        let from = |start: &dyn Fn(&TopicPartition, &PartitionBounds) -> i64| -> Vec<(TopicPartition, PartitionBounds)> {
            let rest = |(place, ends): &(TopicPartition, PartitionBounds)| {
                (place.clone(), PartitionBounds { log_start: start(place, ends).max(ends.log_start), ..*ends })
            };
            logs.iter().map(rest).collect()
        };
        let waiting = from(&|place, ends| starts.get(place).copied().unwrap_or(ends.log_start));
        let (mut next, failed_batch) =
            monitor.first_records_and_failed_batch(&sink.group, &waiting, limit).await.map_err(failed)?;
        next.retain(|part| part.records().next().is_some());

        let mut newest = Vec::new();
        let mut gaps = Vec::new();
        if with_newest || next.is_empty() {
            let length = limit.max(TAIL_MIN);
            let tails = from(&|place, ends| {
                let read = next.iter().find(|part| part.topic_partition() == place);
                read.map_or(0, |part| part.interval().to).max(ends.last_stable - length as i64)
            });
            newest = monitor.first_records(&sink.group, &tails, length).await.map_err(failed)?;
            for (place, tail) in tails {
                let read = next.iter().find(|part| *part.topic_partition() == place);
                if let Some(start) =
                    read.map(|part| part.interval().to).filter(|start| *start < tail.log_start)
                {
                    gaps.push((
                        place,
                        PartitionBounds { log_start: start, last_stable: tail.log_start, ..tail },
                    ));
                }
            }
        }

        let before =
            |((place, ends), (_, rest)): (&(TopicPartition, PartitionBounds), &(_, PartitionBounds))| {
                (
                    place.clone(),
                    PartitionBounds { last_stable: rest.log_start.min(ends.last_stable), ..*ends },
                )
            };
        let history = logs.iter().zip(&waiting).map(before).collect();

        let starts_at_beginning =
            stored.is_empty() && sink.start_group.is_none() && matches!(sink.start, StartPolicy::Earliest);
        let places = logs.into_iter().map(|(place, _)| place);
        let positioned = places.filter(|place| starts_at_beginning || stored.contains_key(place)).collect();
        Ok(Some(Self { next, newest, gaps, history, positioned, stored, failed_batch, ..Self::default() }))
    }

    /// Reads what `skip` and `resume --dead-letter` have decided about the records. If the events cannot be
    /// read, the records are judged by the configuration alone.
    pub(crate) async fn read_operator_decisions(
        &mut self,
        context: &CommandContext,
        sink: &SinkSection,
        topic: &str,
    ) {
        if !self.has_stored_offsets() {
            return;
        }
        let Ok(store) = context.store(sink) else { return };
        let Some(controls) = store.controls() else { return };
        self.dead_letter_ends = controls.dead_letter_ranges().await.unwrap_or_default();

        let mut filter = EventFilter::of_group(Some(&sink.group));
        filter.places.push((topic.to_owned(), None));
        filter.kinds.push(EventKind::Skipped.name().to_owned());
        for event in controls.events(&filter, SKIPS_MAX).await.unwrap_or_default() {
            let Some((partition, offset)) = event.partition.zip(event.old_offset) else { continue };
            // After a reset, the sink may read the record again.
            if self.stored.get(&TopicPartition::new(topic, partition)).is_some_and(|next| offset < *next) {
                self.skipped.insert((partition, offset));
            }
        }
    }

    /// Reads the oldest dead letter of each missing table from Kafka. A problem with the table of dead
    /// letters is reported by a separate check.
    pub(crate) async fn read_letters_without_table(
        &mut self,
        context: &CommandContext,
        monitor: &Monitor,
        sink: &SinkSection,
    ) -> Result<(), MonitorError> {
        let Ok(store) = context.store(sink) else { return Ok(()) };
        let Ok(letters) = store.letters() else { return Ok(()) };
        let Some(topic) = self.stored.keys().next().map(|place| place.topic.to_string()) else {
            return Ok(());
        };

        let mut filter = DeadLetterFilter::default();
        filter.places.push((topic, None, None));
        filter.reason = Some(Reason::MissingTable.code().to_owned());
        filter.status = Some(NEW.to_owned());

        let mut tables = BTreeSet::new();
        for DeadLetterTally { place, .. } in letters.count(&filter).await.unwrap_or_default() {
            let Some((_, read)) = self.history.iter().find(|(of, _)| *of == place) else { continue };
            let retained = Interval { from: read.log_start, to: read.last_stable };

            for letter in
                letters.list(&filter, &place, retained, WINDOW_RECORDS_MAX).await.unwrap_or_default()
            {
                if tables.len() < MISSING_TABLES_MAX && tables.insert(letter.table) {
                    let one =
                        PartitionBounds { log_start: letter.offset, last_stable: letter.offset + 1, ..*read };
                    self.without_table
                        .extend(monitor.first_records(&sink.group, &[(place.clone(), one)], 1).await?);
                }
            }
        }
        Ok(())
    }

    /// Returns whether the sink has ever run on this topic.
    pub(crate) fn has_stored_offsets(&self) -> bool {
        !self.stored.is_empty()
    }

    /// Returns whether `resume --dead-letter` applies to a bad record.
    pub(crate) fn is_in_dead_letter_range(&self, bad: &BadRecord) -> bool {
        self.dead_letter_ends.get(&bad.place).is_some_and(|end| bad.offset < *end)
    }

    /// Reads further waiting records, and fills the rest of the window with those that precede them.
    pub(crate) async fn fill_window(
        &mut self,
        monitor: &Monitor,
        sink: &SinkSection,
    ) -> Result<(), MonitorError> {
        sink.schemas.serve(&self.next);
        sink.schemas.serve(&self.newest);
        let sizes = Vec::from_iter(
            self.next.iter().chain(&self.newest).flat_map(Part::records).map(decompressed_size),
        );
        let usual_size = sizes.iter().sum::<usize>() / sizes.len().max(1);
        let room = WINDOW_RECORDS_MAX.min(WINDOW_BYTES_MAX / usual_size.max(1));

        let each = equal_share(&self.gaps, room);
        self.is_incomplete = self.gaps.iter().any(|(_, gap)| length(gap) > each);
        self.between = monitor.first_records(&sink.group, &self.gaps, each).await?;

        let used: usize = self.between.iter().map(|part| part.records().count()).sum();
        let each = equal_share(&self.history, room.saturating_sub(used));
        let tail = |(place, ends): &(TopicPartition, PartitionBounds)| {
            (
                place.clone(),
                PartitionBounds { log_start: ends.log_start.max(ends.last_stable - each as i64), ..*ends },
            )
        };
        self.recent =
            monitor.first_records(&sink.group, &Vec::from_iter(self.history.iter().map(tail)), each).await?;
        Ok(())
    }

    /// Returns each record that has been read once, beginning with those of [`Self::records`].
    pub(crate) fn window(&self) -> Vec<Record<'_>> {
        let others =
            [&self.between, &self.newest, &self.recent].into_iter().flatten().flat_map(Part::records);
        let mut seen = self.skipped.clone();
        let all = self.records(usize::MAX).into_iter().chain(others);
        all.filter(|record| seen.insert((record.partition(), record.offset()))).collect()
    }

    /// Returns the waiting records of the window, or the newest ones if none is waiting. The dead letters
    /// that lack a table follow them.
    pub(crate) fn pending(&self) -> Vec<Record<'_>> {
        let mut records = if self.has_waiting() {
            Vec::from_iter(self.window().into_iter().filter(|record| self.is_waiting(record)))
        } else {
            Vec::from_iter(self.newest.iter().flat_map(Part::records))
        };

        records.extend(self.without_table.iter().flat_map(Part::records));
        records
    }

    /// Returns the offsets of a record's partition that precede the waiting ones.
    fn history_of(&self, record: &Record<'_>) -> Option<&PartitionBounds> {
        self.history.get(usize::try_from(record.partition()).ok()?).map(|(_, offsets)| offsets)
    }

    /// Returns whether the sink has yet to read a record.
    pub(crate) fn is_waiting(&self, record: &Record<'_>) -> bool {
        self.history_of(record).is_some_and(|history| record.offset() >= history.last_stable)
    }

    /// Returns whether the sink will read a record's partition from its first offset.
    pub(crate) fn is_read_from_beginning(&self, record: &Record<'_>) -> bool {
        self.history_of(record).is_some_and(|history| length(history) == 0)
    }

    /// Returns whether the sink has records to read.
    pub(crate) fn has_waiting(&self) -> bool {
        !self.next.is_empty()
    }

    /// Returns the number of partitions in which records are waiting.
    pub(crate) fn waiting_partitions(&self) -> usize {
        self.next.len()
    }

    /// Returns up to `limit` of the next records, or of the newest if none are waiting.
    pub(crate) fn records(&self, limit: usize) -> Vec<Record<'_>> {
        if self.has_waiting() { round_robin(&self.next, limit) } else { self.newest(limit) }
    }

    /// Returns up to `limit` of the newest records that are not among the next ones.
    pub(crate) fn newest(&self, limit: usize) -> Vec<Record<'_>> {
        let backwards = self.newest.iter().map(|part| {
            let mut records: Vec<Record<'_>> = part.records().collect();
            records.retain(|record| !self.skipped.contains(&(record.partition(), record.offset())));
            records.into_iter().rev()
        });
        alternate(backwards, limit)
    }

    /// Returns whether a partition is certain to continue with its records in [`Self::records`].
    pub(crate) fn has_certain_start(&self, place: &TopicPartition) -> bool {
        self.positioned.contains(place) && self.next.iter().any(|part| part.topic_partition() == place)
    }
}

fn length(offsets: &PartitionBounds) -> usize {
    usize::try_from(offsets.last_stable - offsets.log_start).unwrap_or(0)
}

/// Returns how many records to read from each range, so that all have about `total` together. What a short range
/// does not need goes to the longer ones.
fn equal_share(ranges: &[(TopicPartition, PartitionBounds)], total: usize) -> usize {
    let mut lengths = Vec::from_iter(ranges.iter().map(|(_, offsets)| length(offsets)));
    lengths.sort_unstable();

    let mut rest = total;
    for (index, length) in lengths.iter().enumerate() {
        let share = rest / (lengths.len() - index);
        if *length > share {
            return share;
        }
        rest -= length;
    }
    total
}

fn decompressed_size(record: Record<'_>) -> usize {
    let payload = record.framed_value().ok().flatten().map(|(_, payload)| payload);
    payload.or(record.value()).map_or(0, <[u8]>::len)
}

/// Returns the stored offsets that apply to this topic. There are none before `migrate`, and the callers
/// report an unavailable database when they open the sink.
async fn stored_offsets(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
    topic_id: &str,
) -> BTreeMap<TopicPartition, i64> {
    let Ok(store) = context.store(sink) else { return BTreeMap::new() };
    let rows = store.status(&sink.group).await.unwrap_or_default().into_iter();
    let rows =
        rows.filter(|row| &*row.place.topic == topic && !duplicates::is_for_earlier_topic(row, topic_id));
    rows.map(|row| (row.place, row.offset)).collect()
}

/// Returns where the `start` option begins. A partition that is left out begins at its oldest record.
async fn start_offsets(
    monitor: &Monitor,
    kafka: &KafkaSection,
    sink: &SinkSection,
    logs: &[(TopicPartition, PartitionBounds)],
) -> Result<BTreeMap<TopicPartition, i64>, CliError> {
    let places: Vec<TopicPartition> = logs.iter().map(|(place, _)| place.clone()).collect();
    if let Some(group) = &sink.start_group {
        let committed = monitor.committed(group, &places).await.map(BTreeMap::from_iter);
        return committed.map_err(|error| {
            CliError::preflight(format!("cannot read the offsets of group {group}: {error}"))
        });
    }

    let found = match sink.start {
        StartPolicy::Earliest => return Ok(BTreeMap::new()),
        StartPolicy::Latest => vec![None; logs.len()],
        StartPolicy::Timestamp(time) => {
            monitor.at_time(&places, time).await.map_err(|error| cluster::kafka_error(kafka, &error))?
        }
    };

    let start = |((place, ends), found): (&(TopicPartition, PartitionBounds), Option<i64>)| {
        (place.clone(), found.unwrap_or(ends.last_stable))
    };
    Ok(logs.iter().zip(found).map(start).collect())
}

/// Reads the record at an offset and up to `limit - 1` records after it. Refuses if there is no such record.
pub(crate) async fn records_at(
    context: &CommandContext,
    monitor: &Monitor,
    sink: &SinkSection,
    place: &TopicPartition,
    offset: i64,
    limit: usize,
) -> Result<Vec<Part>, CliError> {
    let kafka = &context.config.kafka;
    let missing =
        |reason: String| CliError::refused(format!("there is no record {place}@{offset}: {reason}"));

    let logs = partitions(monitor, kafka, &place.topic).await?;
    let (_, logs) = logs.ok_or_else(|| missing("the topic does not exist".to_owned()))?;
    let Some((_, ends)) = logs.iter().find(|(candidate, _)| candidate == place) else {
        return Err(missing(format!("the topic has {}", counted(logs.len(), "partition"))));
    };
    if offset < ends.log_start {
        return Err(missing(format!("Kafka has deleted the records before offset {}", ends.log_start)));
    }
    if offset >= ends.last_stable {
        return Err(missing(format!("the committed records end before offset {}", ends.last_stable)));
    }

    let wanted = [(place.clone(), PartitionBounds { log_start: offset, ..*ends })];
    let parts = monitor.first_records(&sink.group, &wanted, limit).await;
    let parts = parts.map_err(|error| cluster::kafka_error(kafka, &error))?;
    let first = parts.iter().flat_map(Part::records).next().map(|record| record.offset());
    if first == Some(offset) {
        return Ok(parts);
    }

    let next = first.map(|next| format!(". The next record is {place}@{next}")).unwrap_or_default();
    Err(missing(format!("it was compacted or aborted, or the offset holds a transaction marker{next}")))
}

/// Reads about `limit` of the oldest records and as many of the newest, because producers change their format
/// over time. Returns `None` if the topic does not exist.
pub(crate) async fn oldest_and_newest(
    monitor: &Monitor,
    kafka: &KafkaSection,
    sink: &SinkSection,
    topic: &str,
    limit: usize,
) -> Result<Option<Vec<Part>>, CliError> {
    let Some((_, mut partitions)) = partitions(monitor, kafka, topic).await? else { return Ok(None) };
    partitions.retain(|(_, ends)| ends.log_start < ends.last_stable);
    let each = limit.div_ceil(partitions.len().max(1)).max(SAMPLED);
    let failed = |error| cluster::kafka_error(kafka, &error);
    let mut parts = monitor.first_records(&sink.group, &partitions, each).await.map_err(failed)?;
    for (place, ends) in &mut partitions {
        let read = parts.iter().find(|part| part.topic_partition() == place);
        ends.log_start =
            read.map_or(ends.log_start, |part| part.interval().to).max(ends.last_stable - each as i64);
    }
    parts.extend(monitor.first_records(&sink.group, &partitions, each).await.map_err(failed)?);
    Ok(Some(parts))
}

/// Returns the id of a topic and the ends of its partitions, or `None` if the topic does not exist.
async fn partitions(
    monitor: &Monitor,
    kafka: &KafkaSection,
    topic: &str,
) -> Result<Option<(Arc<str>, Vec<(TopicPartition, PartitionBounds)>)>, CliError> {
    let facts = monitor.topics(&[topic.into()]).await.map_err(|error| cluster::kafka_error(kafka, &error))?;
    let Some((id, count)) =
        facts.into_iter().next().and_then(|facts| cluster::id_and_partition_count(facts).ok())
    else {
        return Ok(None);
    };
    let places = cluster::partitions(topic, count);
    let ends = cluster::ends(monitor, kafka, &places).await?;
    Ok(Some((id, places.into_iter().zip(ends).collect())))
}

/// Takes up to `limit` records from the partitions round-robin, and sorts them by partition and offset.
pub(crate) fn round_robin(parts: &[Part], limit: usize) -> Vec<Record<'_>> {
    alternate(parts.iter().map(Part::records), limit)
}

fn alternate<'p>(
    sources: impl Iterator<Item = impl Iterator<Item = Record<'p>>>,
    limit: usize,
) -> Vec<Record<'p>> {
    let mut sources: Vec<_> = sources.collect();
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

/// Returns the number of distinct top-level fields in the records, and what the sink would write for them.
pub(crate) async fn previewed(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
    records: Vec<Record<'_>>,
) -> Result<(usize, TopicPreview), SinkError> {
    let sampled = SampledRecords { fields: fields(&records), records };
    let preview = async { context.registry.inspector(sink)?.preview(sink, topic, &sampled).await };
    let previewed = preview.await.map_err(|error| of_sink(sink, error))?;
    Ok((sampled.fields.len(), previewed))
}

/// Returns all problems that the sink would have with each record, and the report on their fields.
pub(crate) async fn judged(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
    records: &[Record<'_>],
) -> Result<TopicJudgement, SinkError> {
    let judge = async { context.registry.inspector(sink)?.judge(sink, topic, records).await };
    judge.await.map_err(|error| of_sink(sink, error))
}

fn of_sink(sink: &SinkSection, error: SinkError) -> SinkError {
    match error {
        SinkError::Failed(failure) => SinkError::Failed(failure.of_sink(&sink.name)),
        bad => bad,
    }
}

/// Returns the names of the top-level fields in the values that are JSON objects.
fn fields(records: &[Record<'_>]) -> Vec<String> {
    let mut fields = BTreeSet::new();
    for value in records.iter().filter_map(Record::value) {
        let object: Result<BTreeMap<String, &RawValue>, _> = serde_json::from_slice(value);
        fields.extend(object.unwrap_or_default().into_keys());
    }
    fields.into_iter().collect()
}
