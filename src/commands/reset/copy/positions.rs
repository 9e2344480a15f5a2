//! The three ways to choose the offsets in the copy of a topic: by its records, by the stored times, and by
//! the operator's word that the offsets are equal.

use std::collections::BTreeMap;

use oncesink::config::SinkSection;
use oncesink::position::{StartPolicy, after};
use oncesink::store::operator_rules::StatusRow;
use oncesink::{TopicPartition, command_hints};

use super::logs::{Cluster, TopicLog, read_error};
use super::problems::Obstacle;
use super::refusal;
use super::search::{self, Log, StoredPosition};
use super::seek::{Strategy, first_since};
use super::topics::TopicPair;
use crate::commands::reset::other_log::StoredOffsets;
use crate::commands::reset::place::require_topic;
use crate::commands::shared::duplicates;
use crate::exit::CliError;
use crate::output::counted;

/// The next offset to read in each partition of a copy.
#[derive(Default)]
pub(super) struct Positions {
    pub(super) offsets: Vec<i64>,
    /// Whether each partition had records to compare, or no records in either cluster.
    pub(super) is_proven: bool,
    pub(super) warnings: Vec<String>,
}

/// Messages about partitions. Each is shown once, with all the partitions that it applies to.
#[derive(Default)]
struct Findings(BTreeMap<String, Vec<String>>);

impl Findings {
    fn add(&mut self, place: &TopicPartition, message: impl std::fmt::Display) {
        self.0.entry(message.to_string()).or_default().push(place.to_string());
    }

    fn add_obstacle(&mut self, place: &TopicPartition, obstacle: Obstacle) -> Result<(), CliError> {
        if let Obstacle::Unreadable(message) = obstacle {
            return Err(CliError::preflight(message));
        }
        self.add(place, obstacle);
        Ok(())
    }

    fn lines(&self) -> Vec<String> {
        self.0.iter().map(|(message, places)| format!("{}: {message}", places.join(", "))).collect()
    }

    fn refuse_any(&self, sink: &SinkSection) -> Result<(), CliError> {
        if self.0.is_empty() { Ok(()) } else { Err(refusal(sink, &self.lines().join(". "))) }
    }
}

/// Finds the positions by comparing the records of both clusters. The copy must have been opened before, so
/// that the original has all of its records. Refuses defects that the sink would read, unless `write_again`
/// is set.
pub(super) async fn by_records(
    sink: &SinkSection,
    pair: &TopicPair,
    copy: &mut TopicLog<'_>,
    old_cluster: &Cluster<'_>,
    stored: &StoredOffsets,
    write_again: bool,
) -> Result<Positions, CliError> {
    let mut original = open_original(sink, pair, old_cluster, stored).await?;
    original.require_settings()?;
    copy.require_settings()?;
    let mut positions = require_same_partitions(sink, pair, copy)?;

    positions.is_proven = true;

    let mut obstacles = Findings::default();
    let mut warnings = Findings::default();
    let mut ahead = Findings::default();
    for (partition, row) in pair.rows.iter().enumerate() {
        let stored = StoredPosition { offset: row.offset, time: row.record_timestamp };
        let found = search::find(original.select(partition), copy.select(partition), stored).await;
        let place = &copy.places[partition];
        let found = match found {
            Ok(found) => found,
            Err(obstacle) => {
                obstacles.add_obstacle(place, obstacle)?;
                continue;
            }
        };

        positions.offsets[partition] = found.offset;
        if !found.is_proven {
            positions.is_proven = false;
            warnings.add(place, "the two clusters have no record in common that could be compared");
        }
        for defect in found.defects_before.union(&found.defects_after) {
            warnings.add(place, defect);
        }
        for defect in &found.defects_after {
            ahead.add(place, format!("{defect}. {}", defect.remedy()));
        }
    }

    obstacles.refuse_any(sink)?;
    if !write_again && !ahead.0.is_empty() {
        let reason = format!("{}. To write those records, add --write-again", ahead.lines().join(". "));
        return Err(refusal(sink, &reason));
    }
    positions.warnings.extend(warnings.lines());
    Ok(positions)
}

/// Opens the original topic, and refuses unless it is the one that the stored offsets belong to.
async fn open_original<'o>(
    sink: &'o SinkSection,
    pair: &TopicPair,
    cluster: &'o Cluster<'o>,
    stored: &StoredOffsets,
) -> Result<TopicLog<'o>, CliError> {
    let name = &pair.original.topic;
    let brokers = cluster.kafka.brokers();
    if stored.identities.iter().any(|row| row.place.topic == *name && row.is_of_other_cluster(&cluster.id)) {
        let reason = format!(
            "the stored offsets of {name} do not belong to the cluster at {brokers}. Give --from the \
             configuration with which the sink last ran"
        );
        return Err(refusal(sink, &reason));
    }

    let (id, partitions) = require_topic(&cluster.monitor, cluster.kafka, sink, name)
        .await
        .map_err(|failed| CliError { message: format!("--from: {}", failed.message), ..failed })?;
    let reason = if pair.rows.iter().any(|row| duplicates::is_for_earlier_topic(row, &id)) {
        format!("topic {name} at {brokers} was deleted and created again. Run the command without --from")
    } else if usize::try_from(partitions) != Ok(pair.rows.len()) {
        format!(
            "some partitions of {name} have no stored offset. Run the sink with the old configuration first"
        )
    } else {
        return TopicLog::open(cluster, &sink.group, name, partitions).await;
    };
    Err(refusal(sink, &reason))
}

/// Describes the difference, if the copy has another number of partitions.
fn other_partitions(pair: &TopicPair) -> Option<String> {
    (usize::try_from(pair.partitions) != Ok(pair.rows.len())).then(|| {
        let count = counted(pair.partitions, "partition");
        format!("the copy {} has {count}, but its original has {}", pair.copy.name, pair.rows.len())
    })
}

/// Refuses if records may be in other partitions than their originals. Returns the start of each partition.
fn require_same_partitions(
    sink: &SinkSection,
    pair: &TopicPair,
    copy: &TopicLog<'_>,
) -> Result<Positions, CliError> {
    let additional = copy.ends.get(pair.rows.len()..);
    let are_unused = additional.is_some_and(|ends| ends.iter().all(|ends| ends.high_watermark == 0));
    let difference = other_partitions(pair);
    if let Some(difference) = difference.as_ref().filter(|_| !are_unused) {
        let reason = format!(
            "{difference}. The mirror must keep each record in its partition. Let it create the topic, and add \
             new partitions with refresh.topics.enabled=true"
        );
        return Err(refusal(sink, &reason));
    }

    let offsets = copy.ends.iter().map(|ends| ends.log_start).collect();
    Ok(Positions { offsets, warnings: Vec::from_iter(difference), ..Positions::default() })
}

/// Chooses the first record that is not older than the last written one. No unwritten record can precede it in
/// a copy that has the last written record, even if the timestamps are not in order.
pub(super) async fn by_time(
    sink: &SinkSection,
    pair: &TopicPair,
    copy: &mut TopicLog<'_>,
) -> Result<Positions, CliError> {
    require_create_times(sink, pair, copy)?;
    let difference = other_partitions(pair);
    let oldest = pair.rows.iter().map(|row| row.record_timestamp).min().flatten();

    let mut offsets = Vec::new();
    let mut findings = Findings::default();
    for (partition, place) in copy.places.clone().iter().enumerate() {
        let row = pair.rows.get(partition).filter(|_| difference.is_none());
        let log = copy.select(partition);
        let Some(time) = row.map_or(oldest, |row| row.record_timestamp) else {
            if row.is_none_or(|row| row.offset > 0) {
                findings.add(place, "no time is stored, so the sink reads the copy from its beginning");
            }
            offsets.push(log.facts().start);
            continue;
        };

        let offset = first_since(log, time, Strategy::Scan).await.map_err(read_error)?;
        if offset == log.facts().end {
            findings.add(
                place,
                "the copy ends before the last written record. If the mirror resumes, the \
                                 sink writes the records up to that one again",
            );
        } else if offset == log.facts().start {
            findings.add(place, "the copy has no older record, so it may also lack some unwritten ones");
        }
        offsets.push(offset);
    }

    let mut warnings = findings.lines();
    warnings
        .extend(difference.map(|text| format!("{text}, so all partitions begin at the oldest stored time")));
    Ok(Positions { offsets, warnings, ..Positions::default() })
}

/// Refuses to look for a stored time among timestamps that may come from the clocks of the copy's brokers.
fn require_create_times(sink: &SinkSection, pair: &TopicPair, copy: &TopicLog<'_>) -> Result<(), CliError> {
    let Some(oldest) = pair.rows.iter().filter_map(|row| row.record_timestamp).min() else { return Ok(()) };
    let name = &pair.copy.name;
    let cause = match copy.has_append_times {
        Some(false) => return Ok(()),
        Some(true) => format!("{name} has message.timestamp.type=LogAppendTime"),
        None => format!("message.timestamp.type of {name} is unknown without the DescribeConfigs permission"),
    };

    let reset = |to| {
        command_hints::command(format_args!(
            "reset {} {name} --to {to} --write-again --reason \"...\"",
            sink.name
        ))
    };
    let reason = format!(
        "{cause}, so a position that is chosen by the stored times could skip records. Decide how many records \
         may be written again. To read the whole copy, run: {}. To read less, choose a time before {}, early \
         enough to allow for a wrong clock of the producers, and run: {}",
        reset("earliest"),
        StartPolicy::Timestamp(oldest),
        reset("TIME")
    );
    Err(refusal(sink, &reason))
}

/// Keeps the stored offsets, unless the copy contradicts them.
pub(super) async fn unchanged(
    sink: &SinkSection,
    pair: &TopicPair,
    copy: &mut TopicLog<'_>,
) -> Result<Positions, CliError> {
    let mut positions = require_same_partitions(sink, pair, copy)?;

    let mut obstacles = Findings::default();
    for (partition, row) in pair.rows.iter().enumerate() {
        positions.offsets[partition] = row.offset;
        if let Err(obstacle) = check_same_offset(copy.select(partition), row).await {
            obstacles.add_obstacle(&copy.places[partition], obstacle)?;
        }
    }

    obstacles.refuse_any(sink)?;
    Ok(positions)
}

async fn check_same_offset(copy: &mut impl Log, row: &StatusRow) -> Result<(), Obstacle> {
    let facts = copy.facts();
    if !(facts.start..=facts.end).contains(&row.offset) {
        return Err(Obstacle::OtherOffsets);
    }

    let last = search::records_before(copy, row.offset).await?.pop();
    let last = last.filter(|last| !facts.is_compacted || after(last.offset) == row.offset);
    match last.zip(row.record_timestamp) {
        Some((last, time)) if last.print.time != time => Err(Obstacle::OtherOffsets),
        _ => Ok(()),
    }
}
