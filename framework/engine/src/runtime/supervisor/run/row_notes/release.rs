//! Stores the end of a sink: that its partitions were released, and the reason if it was not asked to stop.

use super::*;
use crate::model::error::Class;

const RETRY_AFTER: Duration = Duration::from_millis(50);

impl<S: Store> RowNotes<S> {
    /// Remembers the fences of our rows before the shutdown removes their partitions. Halted partitions are
    /// left out, so that their rows keep their state.
    pub(crate) fn remember_fences(&mut self, partitions: &PartitionMachine) {
        if !self.final_fences.is_empty() {
            return;
        }

        let running = partitions.iter().filter(|(_, partition)| !partition.is_halted());
        self.final_fences =
            running.filter_map(|(place, partition)| Some((place.clone(), partition.fence?))).collect();
    }

    /// Updates a remembered fence, because settling a transaction during the shutdown raises it. Before the
    /// shutdown, no fences are remembered and this does nothing.
    pub(crate) fn update_fence(&mut self, place: &TopicPartition, fence: Fence) {
        if let Some(remembered) = self.final_fences.get_mut(place) {
            *remembered = fence;
        }
    }

    /// Stores that the partitions were released. Call it after the writers have ended and the client has left
    /// the group.
    pub(crate) async fn store_release(&mut self, reason: Option<&str>) {
        let mut fences: Vec<(TopicPartition, Fence)> = self.final_fences.drain().collect();
        if fences.is_empty() {
            return;
        }
        fences.sort_by(|(a, _), (b, _)| a.cmp(b));

        let release = async {
            loop {
                match self.store.let_go(&fences, reason).await {
                    // The server may still be rolling back what a writer had open.
                    Err(failure) if failure.class == Class::SickObject => {
                        tokio::time::sleep(RETRY_AFTER).await
                    }
                    result => return result,
                }
            }
        };

        match tokio::time::timeout(FINAL_WRITE_MAX, release).await {
            Ok(Ok(())) => {}
            Ok(Err(failure)) => {
                tracing::debug!("the release of the partitions could not be stored: {failure}")
            }
            Err(_) => tracing::debug!("the release of the partitions could not be stored in time"),
        }
    }
}
