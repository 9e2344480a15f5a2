//! Exactly-once delivery to any storage system that can compare and write several keys atomically.
//!
//! [`crate::entries`] describes what users see of it.

mod change;
mod completeness;
mod controls;
mod dead_letters;
mod events;
mod inbox;
mod keys;
mod operator;
mod other_groups;
mod partitions;
mod store;
mod stored;
pub(crate) mod survey;
mod target;
mod transaction;

use std::ops::Range;
use std::sync::Arc;

use async_trait::async_trait;
use serde::de::DeserializeOwned;

pub use self::keys::partition_keys;
pub use self::store::EntryStore;
pub(crate) use self::survey::EntrySurvey;
pub use self::target::{CommitOutcome, EntryTarget, EntryUpdate, TargetCheck};
pub use self::transaction::EntryTx;
use self::{change::Change, keys::GroupKeys};
use crate::model::error::Failure;
pub(crate) use crate::model::store::controls::EventIdCapacity;

/// The number of entries that one call of [`EntryTarget::scan`] asks for.
const PAGE: usize = 500;

/// The methods of [`EntryTarget`] that do not involve a sink's data, as a trait object.
#[async_trait]
trait EntryAccess: Send + Sync {
    async fn get(&self, keys: &[String]) -> Result<Vec<Option<String>>, Failure>;
    async fn scan(&self, keys: &Range<String>, limit: usize) -> Result<Vec<(String, String)>, Failure>;
    async fn replace(&self, update: &EntryUpdate) -> Result<bool, Failure>;
    async fn accept_damage(&self) -> Result<Option<String>, Failure>;
    async fn event_id_capacity(&self) -> Result<Option<EventIdCapacity>, Failure>;
}

#[async_trait]
impl<T: EntryTarget> EntryAccess for T {
    async fn get(&self, keys: &[String]) -> Result<Vec<Option<String>>, Failure> {
        let values = if keys.is_empty() { Vec::new() } else { EntryTarget::get(self, keys).await? };
        if values.len() != keys.len() {
            let message = format!("the target returned {} values for {} keys", values.len(), keys.len());
            return Err(Failure::fatal(message));
        }
        Ok(values)
    }

    async fn scan(&self, keys: &Range<String>, limit: usize) -> Result<Vec<(String, String)>, Failure> {
        if keys.is_empty() {
            return Ok(Vec::new());
        }
        EntryTarget::scan(self, &keys.start, &keys.end, limit).await
    }

    async fn replace(&self, update: &EntryUpdate) -> Result<bool, Failure> {
        EntryTarget::replace(self, update).await
    }

    async fn accept_damage(&self) -> Result<Option<String>, Failure> {
        EntryTarget::accept_damage(self).await
    }

    async fn event_id_capacity(&self) -> Result<Option<EventIdCapacity>, Failure> {
        EntryTarget::event_id_capacity(self).await
    }
}

/// The entries of one consumer group, and all operations on them. It is not generic, so that its code is
/// compiled once for all targets.
#[derive(Clone)]
pub struct GroupEntries {
    access: Arc<dyn EntryAccess>,
    group: Arc<str>,
    keys: GroupKeys,
    /// The user and host that events name as their author.
    who: Arc<str>,
}

impl GroupEntries {
    /// Returns the entries of another consumer group in the same target.
    fn of_group(&self, group: &str) -> Self {
        Self { group: group.into(), keys: GroupKeys::new(group), ..self.clone() }
    }

    /// Begins a change, which has read and written nothing yet.
    fn change(&self) -> Change {
        Change::new(self.clone())
    }

    /// Reads entries from one committed state.
    async fn read_many<V: DeserializeOwned>(&self, keys: &[String]) -> Result<Vec<Option<V>>, Failure> {
        let values = keys.iter().zip(self.access.get(keys).await?);
        values.map(|(key, value)| value.map(|value| stored::parse(key, &value)).transpose()).collect()
    }

    async fn read<V: DeserializeOwned>(&self, key: String) -> Result<Option<V>, Failure> {
        Ok(self.read_many(&[key]).await?.pop().flatten())
    }

    /// Reads the first entries of a range, and removes their keys from the range. Returns an empty list at
    /// the end of the range.
    async fn next_page<V: DeserializeOwned>(
        &self,
        range: &mut Range<String>,
    ) -> Result<Vec<(String, V)>, Failure> {
        let page = self.access.scan(range, PAGE).await?;
        range.start = match page.last() {
            Some((last, _)) if page.len() >= PAGE => keys::after(last),
            _ => range.end.clone(),
        };
        page.into_iter().map(|(key, value)| stored::parse(&key, &value).map(|value| (key, value))).collect()
    }

    /// Reads all entries of a range. They may come from different committed states.
    async fn read_range<V: DeserializeOwned>(
        &self,
        mut range: Range<String>,
    ) -> Result<Vec<(String, V)>, Failure> {
        let mut all = Vec::new();
        while !range.is_empty() {
            all.extend(self.next_page(&mut range).await?);
        }
        Ok(all)
    }
}
