//! An optimistic transaction on entries. It remembers what it has read, and its writes are applied only if
//! all of that is unchanged.
//!
//! A busy writer changes a partition's entry with every batch, so a slower client would never find it
//! unchanged. Such a client therefore *locks* the partition by writing a lock entry. A writer expects the
//! lock entry to be unchanged, and waits while it is recent. Locks only ensure progress. Correctness never
//! depends on them, so they can expire, and clocks may differ.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use uuid::Uuid;

use super::stored::{self, LockEntry, PartitionEntry};
use super::{EntryUpdate, GroupEntries};
use crate::model::error::{Class, Failure};
use crate::model::record::TopicPartition;
use crate::util::back_off::back_off;

/// How long a lock that was not released keeps writers waiting, in milliseconds.
const LOCK_DURATION: u64 = 5_000;
/// How often a waiting writer reads the locks again.
const LOCK_POLL: Duration = Duration::from_millis(10);
/// The number of attempts at a change whose entries keep changing.
const ATTEMPTS: u32 = 20;

/// The reads and writes of one change. Use it in a loop that loads entries, decides, and ends when
/// [`Change::commit`] returns true.
pub(super) struct Change {
    pub(super) entries: GroupEntries,
    read: BTreeMap<String, Option<String>>,
    writes: BTreeMap<String, Option<String>>,
    /// The partitions whose entries were loaded. They are locked after a conflict.
    partitions: BTreeSet<TopicPartition>,
    /// The lock entries that this change has written and not yet deleted.
    locks: Vec<(String, Option<String>)>,
    conflicts: u32,
}

impl Change {
    pub(super) fn new(entries: GroupEntries) -> Self {
        let (read, writes, partitions) = Default::default();
        Self { entries, read, writes, partitions, locks: Vec::new(), conflicts: 0 }
    }

    /// Reads the entries that have not been read yet. The change then expects them to stay as they are.
    pub(super) async fn load(&mut self, mut keys: Vec<String>) -> Result<(), Failure> {
        keys.retain(|key| !self.read.contains_key(key));
        let values = self.entries.access.get(&keys).await?;
        self.read.extend(keys.into_iter().zip(values));
        Ok(())
    }

    /// Returns an entry that was loaded or written.
    pub(super) fn get<V: DeserializeOwned>(&self, key: &str) -> Result<Option<V>, Failure> {
        let value = self.writes.get(key).or_else(|| self.read.get(key));
        let value =
            value.ok_or_else(|| Failure::fatal(format!("the entry {key} was used before it was read")))?;
        value.as_deref().map(|value| stored::parse(key, value)).transpose()
    }

    /// Loads one entry and returns it.
    pub(super) async fn read<V: DeserializeOwned>(&mut self, key: &str) -> Result<Option<V>, Failure> {
        self.load(vec![key.to_owned()]).await?;
        self.get(key)
    }

    pub(super) fn put(&mut self, key: String, value: &impl Serialize) -> Result<(), Failure> {
        self.writes.insert(key, Some(stored::to_text(value)?));
        Ok(())
    }

    pub(super) fn delete(&mut self, key: String) {
        self.writes.insert(key, None);
    }

    pub(super) async fn load_partitions(&mut self, places: &[TopicPartition]) -> Result<(), Failure> {
        self.partitions.extend(places.iter().cloned());
        self.load(places.iter().map(|place| self.entries.keys.partition(place)).collect()).await
    }

    /// Returns the entry of a partition that was loaded.
    pub(super) fn partition(&self, place: &TopicPartition) -> Result<Option<PartitionEntry>, Failure> {
        self.get(&self.entries.keys.partition(place))
    }

    /// Loads the entry of one partition and returns it.
    pub(super) async fn read_partition(
        &mut self,
        place: &TopicPartition,
    ) -> Result<Option<PartitionEntry>, Failure> {
        self.load_partitions(std::slice::from_ref(place)).await?;
        self.partition(place)
    }

    pub(super) fn put_partition(
        &mut self,
        place: &TopicPartition,
        entry: &PartitionEntry,
    ) -> Result<(), Failure> {
        self.put(self.entries.keys.partition(place), entry)
    }

    /// Loads the entries of a writer's partitions, after waiting until none of them is locked.
    pub(super) async fn load_unlocked(&mut self, places: &[TopicPartition]) -> Result<(), Failure> {
        let keys = self.entries.keys.clone();
        let locks: Vec<String> = places.iter().map(|place| keys.lock(place)).collect();
        let all: Vec<String> =
            places.iter().map(|place| keys.partition(place)).chain(locks.clone()).collect();

        loop {
            self.load(all.clone()).await?;
            let mut is_locked = false;
            for key in &locks {
                match self.get::<LockEntry>(key)? {
                    Some(lock) if lock.taken_at.abs_diff(stored::now()) < LOCK_DURATION => is_locked = true,
                    Some(_) => self.delete(key.clone()),
                    None => {}
                }
            }
            if !is_locked {
                return Ok(());
            }

            for key in &all {
                self.read.remove(key);
                self.writes.remove(key);
            }
            tokio::time::sleep(LOCK_POLL).await;
        }
    }

    /// Locks partitions until this change is committed or dropped. It replaces the locks of others. A
    /// transaction of a writer that is already open can no longer commit.
    async fn lock(&mut self, places: &[TopicPartition]) -> Result<(), Failure> {
        let value = stored::to_text(&LockEntry { taken_at: stored::now(), token: Uuid::new_v4() })?;
        self.locks =
            places.iter().map(|place| (self.entries.keys.lock(place), Some(value.clone()))).collect();
        let update = EntryUpdate { expected: Vec::new(), writes: self.locks.clone() };
        // Some targets report a conflict for any concurrent write. The change then has a conflict too.
        self.entries.access.replace(&update).await.map(drop)
    }

    /// Locks a partition, and makes the change fail if somebody else locks it afterwards. Returns false if
    /// the lock could not be taken.
    pub(super) async fn lock_exclusively(&mut self, place: &TopicPartition) -> Result<bool, Failure> {
        self.lock(std::slice::from_ref(place)).await?;
        self.load(vec![self.entries.keys.lock(place)]).await?;
        Ok(self.locks.iter().all(|(key, value)| self.read.get(key) == Some(value)))
    }

    /// Removes the reads and writes from the change, and returns them as an update. It also releases the
    /// locks.
    pub(super) fn take_update(&mut self) -> EntryUpdate {
        let (read, mut writes) = (std::mem::take(&mut self.read), std::mem::take(&mut self.writes));
        writes.retain(|key, value| read.get(key) != Some(value));
        writes.extend(self.locks.iter().map(|(key, _)| (key.clone(), None)));
        EntryUpdate { expected: read.into_iter().collect(), writes: writes.into_iter().collect() }
    }

    /// Notes that the update has been applied.
    pub(super) fn committed(&mut self) {
        self.locks.clear();
        self.conflicts = 0;
    }

    /// Applies the change. Returns false if an entry has changed since it was read, and the caller must then
    /// begin again with loading.
    pub(super) async fn commit(&mut self) -> Result<bool, Failure> {
        let (update, partitions) = (self.take_update(), Vec::from_iter(std::mem::take(&mut self.partitions)));
        if update.writes.is_empty() || self.entries.access.replace(&update).await? {
            self.committed();
            return Ok(true);
        }
        self.conflicts += 1;
        if self.conflicts == ATTEMPTS {
            let message = format!("other processes changed the entries during each of {ATTEMPTS} attempts");
            return Err(Failure::new(Class::Transient, message));
        }
        tokio::time::sleep(back_off(Duration::from_millis(1), self.conflicts.min(7))).await;
        if !partitions.is_empty() {
            self.lock(&partitions).await?;
        }
        Ok(false)
    }

    /// Deletes the locks of a change that was not committed. After a failure, they expire instead.
    pub(super) fn release_locks(&mut self) -> impl Future<Output = ()> + use<> {
        let (access, expected) = (self.entries.access.clone(), std::mem::take(&mut self.locks));
        async move {
            let writes: Vec<_> = expected.iter().map(|(key, _)| (key.clone(), None)).collect();
            if !writes.is_empty() {
                let update = EntryUpdate { expected, writes };
                let _ =
                    tokio::time::timeout(Duration::from_millis(LOCK_DURATION), access.replace(&update)).await;
            }
        }
    }
}

impl Drop for Change {
    fn drop(&mut self) {
        if !self.locks.is_empty()
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            runtime.spawn(self.release_locks());
        }
    }
}
