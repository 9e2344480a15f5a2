//! Reads what `status`, the status page and `monitor` show. It writes nothing, and reads no dead letter.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::controls::to_pauses;
use super::stored::{LetterCountsEntry, PartitionEntry, TopicEntry};
use super::{GroupEntries, keys};
use crate::model::error::Failure;
use crate::model::record::TopicPartition;
use crate::model::store::controls::{EventFilter, StoredEvent};
use crate::model::store::operator_rules::StatusRow;
use crate::model::store::pauses::Pauses;

/// The state of one consumer group in a target, or of all groups.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct EntrySurvey {
    /// The partitions, sorted by group, topic and partition.
    pub rows: Vec<StatusRow>,
    /// The number of new dead letters for each group, topic and reason code.
    pub dead_letters: BTreeMap<(String, String, String), i64>,
    /// The latest events, the newest first.
    pub events: Vec<StoredEvent>,
    /// The pauses of each group that apply to partitions without an entry.
    pub pauses: BTreeMap<String, Pauses>,
    /// For each group, its recorded topics and patterns with their numbers of partitions.
    pub recorded: BTreeMap<String, BTreeMap<String, i32>>,
    /// The id of the Kafka cluster that each stored offset belongs to, by consumer group.
    pub clusters: BTreeMap<String, BTreeMap<TopicPartition, String>>,
}

impl GroupEntries {
    /// Returns the stored state of each partition of a consumer group.
    pub async fn status(&self, group: &str) -> Result<Vec<StatusRow>, Failure> {
        let mut survey = EntrySurvey::default();
        self.require_format().await?;
        self.of_group(group).survey_partitions(&mut survey).await?;
        Ok(survey.rows)
    }

    /// Reads the state of one consumer group or of all groups, with at most `events` events.
    pub async fn survey(&self, group: Option<&str>, events: usize) -> Result<EntrySurvey, Failure> {
        let mut survey = EntrySurvey::default();
        self.require_format().await?;
        let is_wanted = |found: &String| group.is_none_or(|group| group == found);

        // The topics are read first, so that a first claim in between does not look like a deleted entry.
        for (key, topic) in self.read_range::<TopicEntry>(keys::below(keys::TOPIC)).await? {
            let topics = survey.recorded.entry(keys::group_of(&key)?).or_default();
            topics.insert(keys::topic_of(&key)?, topic.partitions);
        }
        survey.recorded.retain(|found, _| is_wanted(found));

        let mut groups = BTreeSet::from_iter(survey.recorded.keys().cloned());
        for group in &groups {
            self.of_group(group).survey_partitions(&mut survey).await?;
        }

        // The pauses are read after the partitions, so that one that was just paused comes with its pause.
        for (key, pauses) in self.read_range(keys::below(keys::PAUSES)).await? {
            survey.pauses.insert(keys::group_of(&key)?, to_pauses(pauses));
        }
        survey.pauses.retain(|found, _| is_wanted(found));

        groups.extend(survey.pauses.keys().cloned());
        for group in groups {
            survey.events.extend(self.of_group(&group).recent_events(&EventFilter::default(), events).await?);
        }
        survey.events.sort_by_key(|event| std::cmp::Reverse(event.at_ms));
        survey.events.truncate(events);
        Ok(survey)
    }

    async fn survey_partitions(&self, survey: &mut EntrySurvey) -> Result<(), Failure> {
        let mut totals = HashMap::new();
        for (key, counts) in self.read_range::<LetterCountsEntry>(self.keys.all(keys::LETTER_COUNTS)).await? {
            let place = keys::partition_of(&key)?;
            totals.insert(place.clone(), counts.values().sum::<i64>());
            for (reason, count) in counts {
                let kind = (self.group.to_string(), place.topic.to_string(), reason);
                *survey.dead_letters.entry(kind).or_insert(0) += count;
            }
        }
        let mut rows = Vec::new();
        for (key, entry) in self.read_range::<PartitionEntry>(self.keys.all(keys::PARTITION)).await? {
            let place = keys::partition_of(&key)?;
            let letters = totals.get(&place).copied().unwrap_or(0);
            if let Some(id) = &entry.cluster_id {
                survey.clusters.entry(self.group.to_string()).or_default().insert(place.clone(), id.clone());
            }
            rows.push(self.status_row(place, entry, letters));
        }
        rows.sort_by(|one, other| one.place.cmp(&other.place));
        survey.rows.extend(rows);
        Ok(())
    }

    fn status_row(&self, place: TopicPartition, entry: PartitionEntry, new_dead_letters: i64) -> StatusRow {
        let row = StatusRow {
            group: self.group.to_string(),
            place,
            offset: entry.offset,
            epoch: entry.fence().epoch,
            owner: entry.owner,
            topic_id: entry.topic_id,
            sink: entry.sink,
            state: entry.state,
            state_reason: entry.state_reason,
            state_since: entry.state_since,
            record_timestamp: entry.record_timestamp,
            updated_at: entry.updated_at,
            new_dead_letters,
        };
        row.unclaimed(entry.unclaimed)
    }
}
