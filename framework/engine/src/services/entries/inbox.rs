//! The event ids of sinks with `dedupe`. See [`crate::inbox`].
//!
//! Each id is an entry, which the transaction that stores it expects to be absent. That transaction also
//! lists its ids in expiry entries, whose keys sort by time.
//!
//! Invariant: an id is in exactly one expiry entry, and is deleted only together with its place in that list.

use std::collections::HashMap;
use std::time::Duration;

use async_trait::async_trait;

use super::change::Change;
use super::stored::{self, EventIdOrigin, TopicEntry};
use super::{EntryTarget, EntryTx, GroupEntries, PAGE, keys};
use crate::model::error::Failure;
use crate::model::inbox::{EventIdEntry, EventIdPathStore, SeenIds, StoredEventIds};
use crate::model::record::TopicPartition;
use crate::model::store::events::EventKind;
use crate::model::store::pauses::PauseScope;

/// The number of ids in one expiry entry.
const IDS_PER_LIST: usize = 100;

impl Change {
    /// Loads the entries of these ids, and returns the key of each.
    async fn load_ids(&mut self, ids: &[EventIdEntry]) -> Result<Vec<String>, Failure> {
        let keys =
            Vec::from_iter(ids.iter().map(|id| self.entries.keys.event_id(&id.id.simple().to_string())));
        self.load(keys.clone()).await?;
        Ok(keys)
    }

    /// Returns the topic id that is stored for the partition of each record, or else the topic's name.
    async fn topic_ids(
        &mut self,
        records: &[EventIdEntry],
    ) -> Result<HashMap<TopicPartition, String>, Failure> {
        let mut topic_ids = HashMap::new();
        for EventIdEntry { place, .. } in records {
            if !topic_ids.contains_key(place) {
                let stored = self.read_partition(place).await?.and_then(|entry| entry.topic_id);
                topic_ids.insert(place.clone(), stored.unwrap_or_else(|| place.topic.to_string()));
            }
        }
        Ok(topic_ids)
    }

    async fn add_ids(&mut self, new: &[EventIdEntry]) -> Result<bool, Failure> {
        let (keys, topic_ids) = (self.load_ids(new).await?, self.topic_ids(new).await?);
        for (key, EventIdEntry { place, offset, .. }) in keys.into_iter().zip(new) {
            if self.get::<EventIdOrigin>(&key)?.is_some() {
                return Ok(false);
            }
            self.put(key, &(&topic_ids[place], place.partition, offset))?;
        }
        for ids in new.chunks(IDS_PER_LIST) {
            let list = Vec::from_iter(ids.iter().map(|id| id.id.simple().to_string()));
            self.put(self.entries.keys.id_expiry(stored::now()), &list)?;
        }
        Ok(true)
    }

    async fn look_up_ids(&mut self, asked: &[EventIdEntry]) -> Result<StoredEventIds, Failure> {
        let (keys, topic_ids) = (self.load_ids(asked).await?, self.topic_ids(asked).await?);
        let mut known = StoredEventIds::new();
        for (key, record) in keys.iter().zip(asked) {
            let Some((topic, partition, offset)) = self.get::<EventIdOrigin>(key)? else { continue };
            let origin = known.entry(record.id).or_insert(None);
            let is_same_topic = topic == topic_ids[&record.place] || *topic == *record.place.topic;
            if is_same_topic && (partition, offset) == (record.place.partition, record.offset) {
                *origin = Some(record.clone());
            }
        }
        Ok(known)
    }
}

impl GroupEntries {
    async fn delete_expired_ids(&self, topics: &[&str], window: Duration, most: u64) -> Result<u64, Failure> {
        let keys = Vec::from_iter(topics.iter().map(|topic| self.keys.topic(topic)));
        let topics = self.read_many::<TopicEntry>(&keys).await?;
        // `None` is the least value, so one topic without a time makes the result `None`.
        let Some(complete) = topics.into_iter().map(|topic| topic?.complete_until).min().flatten() else {
            return Ok(0);
        };
        let window = i64::try_from(window.as_millis()).unwrap_or(i64::MAX);
        self.delete_ids_before(complete.min(stored::now()).saturating_sub(window), most).await
    }

    /// Deletes at most `most` of the ids that were stored before this time, in small changes.
    async fn delete_ids_before(&self, time: i64, most: u64) -> Result<u64, Failure> {
        let (mut change, range, mut deleted) = (self.change(), self.keys.id_expiry_before(time), 0);
        loop {
            let lists = self.access.scan(&range, PAGE / 10).await?;
            let lists = Vec::from_iter(lists.into_iter().map(|(key, _)| key));
            change.load(lists.clone()).await?;
            let (room, mut count) = (usize::try_from(most - deleted).unwrap_or(PAGE).min(PAGE), 0);
            for key in lists {
                let mut ids: Vec<String> = change.get(&key)?.unwrap_or_default();
                for id in ids.drain(..ids.len().min(room - count)) {
                    change.delete(self.keys.event_id(&id));
                    count += 1;
                }
                if ids.is_empty() { change.delete(key) } else { change.put(key, &ids)? }
            }
            if count == 0 {
                return Ok(deleted);
            }
            if change.commit().await? {
                deleted += count as u64;
            }
        }
    }
}

#[async_trait]
impl<T: EntryTarget> SeenIds<EntryTx<T>> for GroupEntries {
    async fn migrate(&self) -> Result<Option<String>, Failure> {
        Ok(None)
    }

    async fn migration_text(&self) -> Result<String, Failure> {
        Ok(String::new())
    }

    async fn problem(&self) -> Result<Option<String>, Failure> {
        Ok(None)
    }

    /// Does not wait for another open transaction with the same id. The later commit has a conflict instead.
    async fn note(&self, tx: &mut EntryTx<T>, new: &[EventIdEntry]) -> Result<bool, Failure> {
        tx.change.add_ids(new).await
    }

    async fn look(&self, tx: &mut EntryTx<T>, asked: &[EventIdEntry]) -> Result<StoredEventIds, Failure> {
        tx.change.look_up_ids(asked).await
    }

    async fn forget(&self, topics: &[&str], window: Duration, most: u64) -> Result<u64, Failure> {
        self.delete_expired_ids(topics, window, most).await
    }

    fn paths(&self) -> Option<&dyn EventIdPathStore> {
        Some(self)
    }
}

#[async_trait]
impl EventIdPathStore for GroupEntries {
    async fn recorded(&self) -> Result<Option<Vec<String>>, Failure> {
        self.read(self.keys.id_paths()).await
    }

    async fn record(&self, paths: &[String], reason: Option<&str>) -> Result<(), Failure> {
        let mut change = self.change();
        loop {
            change.put(self.keys.id_paths(), &paths)?;
            if let Some(reason) = reason {
                change.add_event(EventKind::DedupeChanged.name(), reason, &PauseScope::Sink.stored()).await?;
            }
            if change.commit().await? {
                return Ok(());
            }
        }
    }

    async fn has_ids(&self) -> Result<bool, Failure> {
        Ok(!self.access.scan(&self.keys.all(keys::ID_EXPIRY), 1).await?.is_empty())
    }

    async fn delete_ids(&self) -> Result<u64, Failure> {
        self.delete_ids_before(i64::MAX, u64::MAX).await
    }
}
