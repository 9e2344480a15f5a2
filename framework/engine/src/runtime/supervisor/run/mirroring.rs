//! Chooses the stored offsets that are mirrored to the consumer group.

use super::*;

/// The timeout for reading the final offsets, so that an unresponsive database cannot block the end.
const READ_MAX: Duration = Duration::from_secs(3);

impl<S: Store> Supervisor<S> {
    /// Updates the mirrored offsets. It is called at every tick, and before any event that may remove a
    /// partition.
    pub(super) fn mirror(&self) {
        let Some(mirror) = &self.mirror else { return };
        for (place, partition) in self.partitions.iter() {
            let is_void = match &partition.lifecycle {
                // Another owner may have moved the offset, and the position that a claim finds is not checked
                // yet.
                PartitionState::Claiming => true,
                // If the log was truncated or recreated, a consumer that continued from this offset would
                // skip records.
                PartitionState::Halted(halt) => !halt.in_place,
                _ => false,
            };
            mirror.set(place, partition.stored.filter(|_| !is_void));
        }
    }

    /// Mirrors the final offsets. They are read from the store, because a writer releases a partition without
    /// reporting what its last transaction stored.
    pub(super) async fn mirror_last(&mut self) {
        let (Some(mirror), Some(SessionEnd::Ended(_))) = (&self.mirror, &self.session_end) else { return };
        match tokio::time::timeout(READ_MAX, self.store.rows(&mirror.places())).await {
            Ok(Ok(rows)) => rows.iter().for_each(|row| mirror.set(&row.place, Some(row.offset))),
            _ => kafka::MirroredOffsets::warn_behind(&self.settings.group),
        }
    }
}
