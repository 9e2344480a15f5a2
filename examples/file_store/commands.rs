//! Supports the operator commands `migrate`, `check`, `status`, `skip`, `resume` and `reset`. Their rules are
//! in `oncesink::store::operate`. There is no script to print, so `migrate --print` reports that it is not
//! supported.

use std::collections::HashSet;
use std::sync::Arc;

use oncesink::config::SinkSection;
use oncesink::store::operate::{
    CommandError, Moved, OffsetMeaning, Preflight, Reset, ResetTo, StatusRow, reset_all, reset_one, resumed,
    skipped, standing,
};
use oncesink::store::{EventRow, Fence, Store, TopicIdentity};
use oncesink::{Failure, TopicPartition, Uuid, async_trait};
use oncesink_cli::Operated;

use super::directory::Directory;
use super::disk::Disk;
use super::manifest::{AuditEvent, Manifest, PartitionRow};
use super::store::{FileStore, parse_directory_url};

#[async_trait]
impl Operated for FileStore {
    const SCHEMES: &'static [&'static str] = &["lines"];
    const EXAMPLE: &'static str = "lines:///srv/archive";

    fn check_url(url: &str) -> Result<(), String> {
        parse_directory_url(url).map(drop)
    }

    fn of(sink: &SinkSection, group: &str, who: &str) -> Result<Self, Failure> {
        if sink.target.password.is_some() {
            return Err(Failure::fatal("a directory takes no password: leave the key out"));
        }
        let url = sink.target.url.current().map_err(Failure::fatal)?;
        Ok(Self::new(parse_directory_url(&url).map_err(Failure::fatal)?, group, who, Disk::default()))
    }

    async fn preflight(&self) -> Result<Preflight, Failure> {
        let problems = self.verify().await.err().map(|failure| failure.to_string());
        Ok(Preflight {
            server_version: "a directory of lines".to_owned(),
            offsets: format!("{}/manifests", self.directory.display_path()),
            role: None,
            encryption: None,
            problems: problems.into_iter().collect(),
        })
    }

    async fn migrate(&self, adopt: Option<OffsetMeaning>) -> Result<Vec<String>, CommandError> {
        if adopt.is_some() {
            return Err(CommandError::Refused(
                "a directory has no older offsets that could be adopted".to_owned(),
            ));
        }
        let made = self.on_disk(|directory, _| directory.initialize()).await??;
        Ok(made.then(|| format!("created {}", self.directory.display_path())).into_iter().collect())
    }

    async fn status(&self, group: &str) -> Result<Vec<StatusRow>, CommandError> {
        let group = group.to_owned();
        Ok(self.on_disk(move |directory, _| status(directory, &group)).await??)
    }

    async fn skip(&self, place: &TopicPartition, expect: i64, reason: &str) -> Result<Moved, CommandError> {
        let place = place.clone();
        self.moved("skipped", reason, move |next, group| {
            let row = standing(next.row(group, &place).map(PartitionRow::standing), group, &place)?;
            let moved = skipped(&place, expect, &row)?;
            if let (Some(row), Some(to)) = (next.row_mut(group, &place), moved.new) {
                row.offset = to;
                fence_owner(row);
                row.set_state("waiting", None);
            }
            Ok(vec![moved])
        })
        .await
        .and_then(single_move)
    }

    async fn resume(&self, place: &TopicPartition, reason: Option<&str>) -> Result<Moved, CommandError> {
        let place = place.clone();
        self.moved("resumed", reason.unwrap_or("resumed"), move |next, group| {
            let row = standing(next.row(group, &place).map(PartitionRow::standing), group, &place)?;
            let moved = resumed(&place, &row)?;
            if let Some(row) = next.row_mut(group, &place) {
                fence_owner(row);
                row.set_state("waiting", None);
            }
            Ok(vec![moved])
        })
        .await
        .and_then(single_move)
    }

    async fn reset(&self, reset: &Reset<'_>) -> Result<Vec<Moved>, CommandError> {
        let (topic, cluster_id) = (reset.topic.clone(), reset.cluster_id.to_owned());
        match reset.to {
            ResetTo::One { partition, expect, to } => {
                let place = TopicPartition::new(Arc::clone(&topic.name), partition);
                self.moved("reset", reset.reason, move |next, group| {
                    let count = next.topic(group, &topic.name).map(|topic| topic.partitions);
                    let row = next.row(group, &place).map(PartitionRow::standing);
                    let moves = vec![reset_one(group, &place, expect, to, count, row.as_ref())?];
                    move_rows(next, group, &topic, &cluster_id, &moves);
                    Ok(moves)
                })
                .await
            }
            ResetTo::All { to, policy } => {
                let (to, policy) = (to.to_vec(), policy.to_string());
                self.moved("reset", reset.reason, move |next, group| {
                    let stored = next.topic_mut(group, &topic.name);
                    stored.policy.clone_from(&policy);
                    stored.partitions = i32::try_from(to.len()).unwrap_or(i32::MAX);
                    let rows: Vec<(i32, i64)> =
                        stored.rows.iter().map(|(number, row)| (*number, row.offset)).collect();
                    let moves = reset_all(&topic, &to, &rows);
                    move_rows(next, group, &topic, &cluster_id, &moves);
                    Ok(moves)
                })
                .await
            }
        }
    }
}

impl FileStore {
    /// Applies an operator command, and records an event for each affected partition in the same manifest.
    async fn moved(
        &self,
        kind: &'static str,
        reason: &str,
        mut change: impl FnMut(&mut Manifest, &str) -> Result<Vec<Moved>, CommandError> + Send + 'static,
    ) -> Result<Vec<Moved>, CommandError> {
        let (who, reason) = (Arc::clone(&self.who), reason.to_owned());
        let step = self.on_disk(move |directory, group| {
            directory.update_manifest(|next| {
                let moves = change(next, group)?;
                let events = moves.iter().map(|moved| EventRow {
                    place: moved.place.clone(),
                    kind,
                    old_offset: moved.old,
                    new_offset: moved.new,
                    reason: reason.clone(),
                });
                next.added.events.extend(events.map(|event| AuditEvent::new(group, &who, &event)));
                Ok(moves)
            })
        });
        step.await?.map_err(Failure::from)?
    }
}

/// Fences the current owner, so that it must claim the partition again and sees the operator's change.
fn fence_owner(row: &mut PartitionRow) {
    row.raise(Fence { epoch: row.epoch + 1, token: Uuid::new_v4() });
}

/// Applies a reset. It stores the new offsets with the current cluster id and topic id, and removes the rows
/// of partitions that no longer exist.
fn move_rows(next: &mut Manifest, group: &str, topic: &TopicIdentity, cluster_id: &str, moves: &[Moved]) {
    let filled = |text: &str| (!text.is_empty()).then(|| text.to_owned());
    let stored = next.topic_mut(group, &topic.name);
    stored.id = filled(&topic.id);
    for moved in moves {
        let Some(to) = moved.new else {
            stored.rows.remove(&moved.place.partition);
            continue;
        };
        let row = stored.rows.entry(moved.place.partition).or_default();
        fence_owner(row);
        (row.offset, row.leader_epoch, row.timestamp) = (to, None, None);
        row.cluster_id = filled(cluster_id).or(row.cluster_id.take());
        row.topic_id = filled(&topic.id);
        row.sink = Some(topic.target.to_string());
        row.set_state_unless_paused("waiting");
    }
}

fn single_move(moves: Vec<Moved>) -> Result<Moved, CommandError> {
    let moved = moves.into_iter().next();
    moved.ok_or_else(|| Failure::fatal("a verb that moved nothing").into())
}

/// Returns the status of each partition of a group. Dead letters are counted across all manifests, once for
/// each record.
fn status(directory: &Directory, group: &str) -> Result<Vec<StatusRow>, Failure> {
    let newest = directory.newest()?;
    let mut letters = HashSet::new();
    for number in 1..=newest.number {
        let added = directory.read(number)?.map(|manifest| manifest.added.dead_letters).unwrap_or_default();
        let of_group = added.into_iter().filter(|letter| letter.group == group);
        letters.extend(of_group.map(|letter| (letter.topic, letter.partition, letter.offset)));
    }
    let topics = newest.groups.get(group).into_iter().flatten();
    let rows =
        topics.flat_map(|(name, topic)| topic.rows.iter().map(move |(number, row)| (name, *number, row)));
    let status = rows.map(|(topic, partition, row)| StatusRow {
        group: group.to_owned(),
        place: TopicPartition::new(topic.as_str(), partition),
        offset: row.offset,
        owner: row.owner.clone(),
        epoch: row.epoch,
        topic_id: row.topic_id.clone(),
        sink: row.sink.clone(),
        state: row.state.clone(),
        state_reason: row.state_reason.clone(),
        state_since: row.state_since,
        record_timestamp: row.timestamp,
        updated_at: row.updated_at,
        new_dead_letters: letters.iter().filter(|letter| letter.0 == *topic && letter.1 == partition).count()
            as i64,
    });
    Ok(status.collect())
}
