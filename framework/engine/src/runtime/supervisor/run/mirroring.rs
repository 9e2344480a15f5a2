//! Chooses the stored offsets that are mirrored to the consumer group.

use std::sync::Arc;
use std::time::Duration;

use crate::clients::kafka::MirroredOffsets;
use crate::model::record::TopicPartition;
use crate::model::store::Store;
use crate::runtime::supervisor::state::{PartitionMachine, PartitionState};

/// The timeout for reading the final offsets, so that an unresponsive database cannot block the end.
const READ_MAX: Duration = Duration::from_secs(3);

pub(super) struct OffsetMirror<S: Store> {
    store: Arc<S>,
    offsets: MirroredOffsets,
}

impl<S: Store> OffsetMirror<S> {
    pub(super) fn new(store: &Arc<S>, offsets: MirroredOffsets) -> Self {
        Self { store: Arc::clone(store), offsets }
    }

    /// Updates the mirrored offsets of the partitions that an event has concerned. One that the event has
    /// removed keeps its offset, which is committed for as long as the group leaves the partition with us.
    pub(super) fn update(&self, places: &[TopicPartition], partitions: &PartitionMachine) {
        for place in places {
            let Some(partition) = partitions.get(place) else { continue };
            let offset = match &partition.lifecycle {
                // Another owner may have moved the offset, and the position that a claim finds is not checked
                // yet.
                PartitionState::Claiming => None,
                // If the log was truncated or recreated, a consumer that continued from this offset would
                // skip records. The offset of a program that is ahead must stay as evidence.
                PartitionState::Halted(halt) if !halt.in_place || halt.read_to.is_some() => None,
                _ => partition.stored,
            };
            self.offsets.set(place, offset, partition.assignment_epoch);
        }
    }

    /// Mirrors the final offsets. They are read from the store, because a writer releases a partition without
    /// reporting what its last transaction stored.
    pub(super) async fn finish(&self, group: &str) {
        match tokio::time::timeout(READ_MAX, self.store.rows(&self.offsets.places())).await {
            Ok(Ok(rows)) => rows.iter().for_each(|row| self.offsets.replace(&row.place, row.offset)),
            _ => MirroredOffsets::warn_behind(group),
        }
    }
}
