//! The operator commands of the Kafka store. They are meant for a short-lived process. See
//! `ffi::describe_group` for the reason.
//!
//! Invariant: these commands change offsets only while the group has no members. We check that before reading
//! the offsets, and the brokers check it again when they are written.

use std::slice;
use std::sync::Arc;

use uuid::Uuid;

use super::stored::{StoredOffset, StoredOffsets};
use super::topics::from_kafka;
use super::{GROUP_OFFSETS, Kafka, failures};
use crate::clients::kafka::{TopicWritability, topics};
use crate::model::store::operator_rules::{
    self as rules, CommandError, LockedRow, OffsetMove, ResetRequest, ResetTarget, StatusRow,
    StoreCheckReport,
};
use crate::model::store::reset_guards::ResetGuards;
use crate::model::store::{Fence, Store, StoredState};
use crate::util::command_hints::quoted;
use crate::{Class, Failure, TopicPartition};

/// The settings of the dead-letter topic. It never expires records, because a dead letter may be the only
/// copy.
const LETTER_SETTINGS: [(&str, &str); 2] = [("retention.ms", "-1"), ("cleanup.policy", "delete")];

/// # Errors
///
/// These methods fail if the brokers fail, or if the command is refused. A refused command has changed
/// nothing.
impl Kafka {
    /// Returns what `oncesink check` reports about the store.
    pub async fn preflight(&self) -> Result<StoreCheckReport, Failure> {
        let problems = match self.verify().await {
            Ok(_) => Vec::new(),
            Err(failure) if failure.class == Class::Transient => return Err(failure),
            Err(failure) => vec![failure.to_string()],
        };
        let (server_version, offsets) = ("the cluster of [kafka]".to_owned(), GROUP_OFFSETS.to_owned());
        Ok(StoreCheckReport { server_version, offsets, role: None, encryption: None, problems })
    }

    /// Creates the dead-letter topic if the sink needs one. Returns a line for each action taken.
    pub async fn migrate(&self) -> Result<Vec<String>, Failure> {
        let Some(topic) = &self.0.letters else { return Ok(Vec::new()) };
        if self.0.monitor.output(topic).await.map_err(from_kafka)? != TopicWritability::Missing {
            return self.output(topic).await.map(|_| Vec::new());
        }
        let properties = (self.0.properties)().map_err(Failure::fatal)?;
        let made = topics::create(&properties, topic, &LETTER_SETTINGS).await.map_err(|trouble| {
            Failure::fatal(format!(
                "topic {topic} cannot be created: {trouble}. Have this run: {}",
                self.migration_text()
            ))
        })?;
        Ok(made.then(|| format!("created topic {topic}")).into_iter().collect())
    }

    /// Returns a shell command that does the same as [`migrate`](Self::migrate), for an administrator to run.
    pub fn migration_text(&self) -> String {
        let Some(topic) = &self.0.letters else { return String::new() };
        let properties = (self.0.properties)().unwrap_or_default();
        let brokers = quoted(properties.get("bootstrap.servers").map_or("", String::as_str));
        let settings = LETTER_SETTINGS.map(|(key, value)| format!("--config {key}={value}")).join(" ");
        format!(
            "kafka-topics.sh --bootstrap-server {brokers} --create --topic {topic} --partitions 1 {settings}"
        )
    }

    /// Returns the stored offsets and states of the sink's partitions.
    pub async fn status(&self) -> Result<Vec<StatusRow>, Failure> {
        let matching = self.0.monitor.matching(&self.0.inputs).await.map_err(from_kafka)?;
        let mut topics = self.0.inputs.names().to_vec();
        topics.extend(matching.into_iter().map(|(name, _)| name));
        let found = self.0.offsets.latest(&self.places(&topics).await?).await?;
        // A process that has left the group can no longer record that it has ended.
        let has_ended = !self.has_members().await?;

        let row = |(place, stored): (TopicPartition, StoredOffset)| StatusRow {
            group: self.0.group.to_string(),
            place,
            offset: stored.offset,
            epoch: stored.fence().epoch,
            owner: stored.owner,
            topic_id: stored.topic_id,
            sink: stored.sink,
            state: stored.state.map(|state| match StoredState::parse(&state) {
                StoredState::Running if has_ended => StoredState::Ended.as_str().to_owned(),
                _ => state,
            }),
            state_reason: stored.reason,
            state_since: stored.since,
            record_timestamp: stored.record_timestamp,
            updated_at: stored.updated_at.unwrap_or_default(),
            new_dead_letters: 0,
        };
        Ok(found.into_iter().map(row).collect())
    }

    /// Skips the record at which a partition has stopped.
    pub async fn skip(
        &self,
        place: &TopicPartition,
        expect: i64,
        reason: &str,
    ) -> Result<OffsetMove, CommandError> {
        let found = self.offsets_without_members(&place.topic).await?;
        let moved = rules::skipped(place, expect, &self.standing(&found, place)?)?;
        self.carry_out(found, slice::from_ref(&moved), Some(reason)).await.map(|()| moved)
    }

    /// Resumes a stopped or paused partition.
    pub async fn resume(
        &self,
        place: &TopicPartition,
        reason: Option<&str>,
    ) -> Result<OffsetMove, CommandError> {
        let found = self.offsets_without_members(&place.topic).await?;
        let moved = rules::resumed(place, &self.standing(&found, place)?)?;
        self.carry_out(found, slice::from_ref(&moved), reason).await.map(|()| moved)
    }

    /// Moves offsets, and adopts the current cluster id, topic id and target. If a single partition is the
    /// first of its topic to get an offset, the others stop until they are reset too.
    pub async fn reset(&self, reset: &ResetRequest<'_>) -> Result<Vec<OffsetMove>, CommandError> {
        self.reset_with(reset, &ResetGuards::default()).await
    }

    pub(crate) async fn reset_with(
        &self,
        reset: &ResetRequest<'_>,
        guards: &ResetGuards,
    ) -> Result<Vec<OffsetMove>, CommandError> {
        let name = &reset.topic.name;
        let mut found = self.offsets_without_members(name).await?;
        let all = i32::try_from(self.places(slice::from_ref(name)).await?.len()).unwrap_or(i32::MAX);
        let (mut moves, count) = match reset.to {
            ResetTarget::One { partition, expect, to } => {
                let place = TopicPartition::new(Arc::clone(name), partition);
                let (row, count) =
                    (self.standing(&found, &place).ok(), super::stored::count(&found, name).unwrap_or(all));
                (vec![rules::reset_one(&self.0.group, &place, expect, to, Some(count), row.as_ref())?], count)
            }
            ResetTarget::All { to, .. } => {
                let rows: Vec<_> =
                    found.iter().map(|(place, stored)| (place.partition, stored.offset)).collect();
                (rules::reset_all(reset.topic, to, &rows), i32::try_from(to.len()).unwrap_or(all))
            }
        };
        guards.apply(&mut moves)?;

        for moved in &moves {
            let stored = found.entry(moved.place.clone()).or_default();
            (stored.partitions, stored.record_timestamp) = (count, None);
            stored.leader_epoch = guards.epochs.change_for(moved).applied_to(stored.leader_epoch);
            stored.set_identity(reset.cluster_id, reset.topic);
        }
        self.carry_out(found, &moves, Some(reset.reason)).await.map(|()| moves)
    }

    async fn has_members(&self) -> Result<bool, Failure> {
        self.0.monitor.has_members(&self.0.group).await.map_err(from_kafka)
    }

    /// Returns the offsets of a topic. Fails if the group has members, which could move them.
    async fn offsets_without_members(&self, topic: &Arc<str>) -> Result<StoredOffsets, CommandError> {
        self.0.offsets.prepare();
        let places = self.places(slice::from_ref(topic)).await?;
        if self.has_members().await? {
            return Err(self.members_error());
        }
        Ok(self.0.offsets.decided(&places).await?.ok_or_else(failures::held)?)
    }

    fn members_error(&self) -> CommandError {
        CommandError::Refused(format!(
            "group {} has members, and Kafka lets nobody else move its offsets; nothing was changed. Stop every process of the sink, repeat this, and start \
             them again. One that was killed is a member until its session has timed out",
            self.0.group
        ))
    }

    fn standing(&self, found: &StoredOffsets, place: &TopicPartition) -> Result<LockedRow, CommandError> {
        let row =
            found.get(place).map(|stored| LockedRow { offset: stored.offset, state: stored.state.clone() });
        rules::standing(row, &self.0.group, place)
    }

    async fn carry_out(
        &self,
        mut found: StoredOffsets,
        moves: &[OffsetMove],
        reason: Option<&str>,
    ) -> Result<(), CommandError> {
        let new = moves.iter().filter_map(|moved| {
            let (place, mut stored) = found.remove_entry(&moved.place)?;
            stored.offset = moved.new?;
            stored.set_fence(Fence { epoch: stored.fence().epoch + 1, token: Uuid::new_v4() });
            stored.set_state(StoredState::Waiting, reason);
            Some((place, stored))
        });
        let new = new.collect();
        if self.0.offsets.overwrite(new).await? { Ok(()) } else { Err(self.members_error()) }
    }
}
