//! The abilities that only the stores that come with oncesink have. Each function here also works with a
//! custom store, which lacks them.

use std::collections::BTreeMap;

use async_trait::async_trait;

use super::other_groups::OtherGroups;
use super::{Row, Store, StoredIdentity};
use crate::model::error::Failure;
use crate::model::record::TopicPartition;
use crate::model::settings::SinkSettings;

/// The stored times that show whether a partition can have missed a tombstone, in milliseconds since 1970.
#[derive(Clone, Debug, Default)]
pub struct StoredTimes {
    /// The time until which the topic is complete.
    pub complete_until: Option<i64>,
    /// If that is unknown, the time at which each partition has written its first row. A reset and an
    /// accepted gap clear these times for the whole topic.
    pub first_rows: BTreeMap<i32, i64>,
    /// The timestamp of the last record that was written from the partition.
    pub last_record: Option<i64>,
}

/// The methods that a built-in store has in addition to those of [`Store`].
#[async_trait]
pub trait BuiltInStore: Send + Sync {
    /// Checks that the store was created for these settings, and takes over those that concern it.
    ///
    /// # Errors
    /// Fails if the store belongs to another consumer group.
    fn apply_settings(&self, settings: &SinkSettings) -> Result<(), Failure>;

    /// Finishes the work that must precede the exit of the process. It is called after a sink's last write.
    /// The store may be used again afterwards.
    async fn on_sink_end(&self) {}

    /// Returns whether the target can lose all its data and offsets in normal operation, as in a restart.
    fn is_volatile(&self) -> bool {
        false
    }

    /// Returns a way to find the other consumer groups that write to this target. Only a store without
    /// [`tables`](Store::tables) needs it.
    fn other_groups(&self) -> Option<&dyn OtherGroups> {
        None
    }

    /// Returns the sink, topic and cluster that are recorded in the offset rows of these partitions, without
    /// claiming them.
    async fn stored_identities(&self, places: &[TopicPartition]) -> Result<Vec<StoredIdentity>, Failure>;

    /// Returns the sink, topic and cluster that are recorded in each offset row of the consumer group, with
    /// the time of the row's last record.
    ///
    /// With the default implementation, the copy of a topic from another cluster is not recognized.
    async fn group_identities(&self) -> Result<Vec<StoredIdentity>, Failure> {
        Ok(Vec::new())
    }

    /// Does the work of [`note_epoch`](Store::note_epoch) for many rows at once.
    async fn note_epochs(&self, epochs: &[(Row, i32)]) -> Result<(), Failure>;

    /// Returns the times of a partition and its topic, as far as the store has them.
    async fn stored_times(&self, place: &TopicPartition) -> Result<StoredTimes, Failure> {
        let _ = place;
        Ok(StoredTimes::default())
    }

    /// Records that a gap in a partition was accepted, and clears the [times](StoredTimes) of its topic. No
    /// gap stops the topic until it has caught up.
    async fn accept_gap(&self, place: &TopicPartition, reason: &str) -> Result<(), Failure> {
        let _ = (place, reason);
        Ok(())
    }
}

/// A custom store is not told the settings.
///
/// # Errors
/// Fails like [`BuiltInStore::apply_settings`].
pub fn apply_settings(store: &impl Store, settings: &SinkSettings) -> Result<(), Failure> {
    store.built_in().map_or(Ok(()), |store| store.apply_settings(settings))
}

pub(crate) fn is_volatile(store: &impl Store) -> bool {
    store.built_in().is_some_and(BuiltInStore::is_volatile)
}

/// Returns nothing for a custom store, in which only a claim finds another identity.
pub(crate) async fn stored_identities(
    store: &impl Store,
    places: &[TopicPartition],
) -> Result<Vec<StoredIdentity>, Failure> {
    let Some(store) = store.built_in() else { return Ok(Vec::new()) };
    store.stored_identities(places).await
}

/// Returns nothing for a custom store, in which the copy of a topic from another cluster is not recognized.
///
/// # Errors
/// Returns the failure of the store.
pub async fn group_identities(store: &impl Store) -> Result<Vec<StoredIdentity>, Failure> {
    let Some(store) = store.built_in() else { return Ok(Vec::new()) };
    store.group_identities().await
}

/// Stores the leader epochs of many rows. A custom store gets one row after another.
///
/// # Errors
/// Returns the failure of the store.
pub async fn note_epochs(store: &impl Store, epochs: &[(Row, i32)]) -> Result<(), Failure> {
    if let Some(store) = store.built_in() {
        return store.note_epochs(epochs).await;
    }

    for (seen, leader_epoch) in epochs {
        store.note_epoch(seen, *leader_epoch).await?;
    }
    Ok(())
}
