//! Which stored offsets the group is told of.

use super::*;

/// An end does not wait long for a database that does not answer.
const READ_MAX: Duration = Duration::from_secs(3);

impl<S: Store> Supervisor<S> {
    /// Called before any event that may take a partition out, and at every tick.
    pub(super) fn mirror(&self) {
        let Some(mirror) = &self.mirror else { return };
        for (place, partition) in self.partitions.iter() {
            let is_void = match &partition.life {
                // Another owner may have moved it, and what a claim finds is not checked yet.
                Life::Claiming => true,
                // In a log that was cut or made anew, whoever went on from this offset would pass over records.
                Life::Halted(halt) => !halt.in_place,
                _ => false,
            };
            mirror.set(place, partition.stored.filter(|_| !is_void));
        }
    }

    /// Writers let go of a partition without telling what its last transaction stored, so the store is asked.
    pub(super) async fn mirror_last(&mut self) {
        let (Some(mirror), Some(Over::Ended(_))) = (&self.mirror, &self.over) else { return };
        match tokio::time::timeout(READ_MAX, self.store.rows(&mirror.places())).await {
            Ok(Ok(rows)) => rows.iter().for_each(|row| mirror.set(&row.place, Some(row.offset))),
            _ => kafka::MirroredOffsets::warn_behind(&self.settings.group),
        }
    }
}
