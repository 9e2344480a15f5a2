//! Finds the other consumer groups that write a topic to the same keys.
//!
//! Keys have no identity that would show who filled them. At each start, a group therefore stores how far the
//! others have read. If one of them has moved by the next start, that group has written last.

use std::collections::HashMap;
use std::sync::Arc;

use async_trait::async_trait;

use super::stored::{PartitionEntry, TopicEntry};
use super::{GroupEntries, keys};
use crate::model::error::Failure;
use crate::model::store::StoredSinkName;
use crate::model::store::other_groups::{OtherGroup, OtherGroupProgress, OtherGroups};
use crate::model::tables::target_tables;

impl GroupEntries {
    async fn partition_entries(&self, topic: &str) -> Result<Vec<PartitionEntry>, Failure> {
        Ok(self
            .read_range(self.keys.partitions_of(topic))
            .await?
            .into_iter()
            .map(|(_, entry)| entry)
            .collect())
    }

    /// Returns `None` if the other group writes elsewhere, or has read another topic of the same name.
    async fn compare_with(
        &self,
        other: &Self,
        topic: &Arc<str>,
        target: &str,
    ) -> Result<Option<OtherGroup>, Failure> {
        let (ours, theirs) = (self.partition_entries(topic).await?, other.partition_entries(topic).await?);
        let their_sink = theirs.first().and_then(|entry| StoredSinkName::parse(entry.sink.as_deref()?));
        let shared = target_tables(target)
            .find(|part| their_sink.into_iter().flat_map(StoredSinkName::tables).any(|other| other == *part));
        let [our_id, their_id] = [&ours, &theirs].map(|entries| entries.first()?.topic_id.as_deref());
        let is_same_log = our_id.zip(their_id).is_none_or(|(ours, theirs)| ours == theirs);
        let Some(shared) = shared.filter(|_| is_same_log) else { return Ok(None) };

        let [ours, theirs] =
            [ours, theirs].map(|entries| Vec::from_iter(entries.iter().map(|entry| entry.offset)));
        let accepted: Option<Vec<i64>> = self.read(self.keys.other_group(topic, &other.group)).await?;
        let has_moved = match accepted {
            Some(accepted) => accepted != theirs,
            None if ours.is_empty() => true,
            // If neither group has a record of the other, only higher offsets show which one wrote last.
            None => {
                self.read::<Vec<i64>>(other.keys.other_group(topic, &self.group)).await?.is_some()
                    || theirs.iter().zip(&ours).any(|(theirs, ours)| theirs > ours)
            }
        };
        let progress = if !has_moved || ours == theirs || theirs.iter().all(|offset| *offset == 0) {
            OtherGroupProgress::Known
        } else if ours.is_empty() {
            OtherGroupProgress::WroteFirst
        } else {
            OtherGroupProgress::WroteSince
        };
        let (group, topic, target) = (other.group.to_string(), Arc::clone(topic), shared.to_owned());
        Ok(Some(OtherGroup { group, topic, target, offsets: theirs, progress }))
    }
}

#[async_trait]
impl OtherGroups for GroupEntries {
    async fn find(&self, targets: &[(Arc<str>, String)]) -> Result<Vec<OtherGroup>, Failure> {
        let targets: HashMap<Arc<str>, String> = targets.iter().cloned().collect();
        let mut found = Vec::new();
        for (key, _) in self.read_range::<TopicEntry>(keys::below(keys::TOPIC)).await? {
            let (group, topic) = (keys::group_of(&key)?, keys::topic_of(&key)?);
            if let Some((topic, target)) =
                targets.get_key_value(topic.as_str()).filter(|_| *group != *self.group)
            {
                found.extend(self.compare_with(&self.of_group(&group), topic, target).await?);
            }
        }
        Ok(found)
    }

    async fn accept(&self, others: &[OtherGroup]) -> Result<(), Failure> {
        let mut change = self.change();
        loop {
            for other in others {
                change.put(self.keys.other_group(&other.topic, &other.group), &other.offsets)?;
            }
            if change.commit().await? {
                return Ok(());
            }
        }
    }
}
