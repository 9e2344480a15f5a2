//! Stores the reasons for stalls in the database, where `status` reads them. A reason goes into the
//! partition's offset row if that is ours, and into an event if the row cannot be claimed.
//!
//! This module must not write under another owner's fence or store short-lived stalls. It makes one write at
//! a time, so that it does not add load to a struggling database.

use std::time::Instant;

use super::*;
use crate::clients::kafka::ClaimNumber;
use crate::model::store::{StoredState, UNCLAIMED};
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::stalls::StallNote;

/// The delay before the next attempt after a write has failed.
const RETRY_AFTER: Duration = Duration::from_secs(3);

/// Where the reason for a stall is stored: in the offset row or as an event.
enum Destination {
    /// A row has the leader epoch of the record at its offset, if the partition waits at that record.
    Row(ClaimNumber, Fence, Option<i32>),
    Event(EventRow),
}

impl<S: Store> RowNotes<S> {
    /// Remembers the leader epoch of a record that is retried. It is stored with the reason that allows
    /// `skip`, because that command works without Kafka.
    pub(crate) fn wait_at(&mut self, place: &TopicPartition, offset: i64, leader_epoch: Option<i32>) {
        self.waiting_records.insert(place.clone(), (offset, leader_epoch));
    }

    /// Starts to store the stall reasons that have changed, unless an earlier write is still running.
    pub(crate) fn store_stalls(&mut self, live: &LiveSink, partitions: &PartitionMachine) {
        if is_running(self.stall_task.as_ref()) {
            return;
        }

        let notes = live.stall_table().notes(Instant::now());
        let writes: Vec<(Destination, StallNote)> =
            notes.into_iter().filter_map(|note| Some((self.destination(&note, partitions)?, note))).collect();

        if !writes.is_empty() {
            let task = store_notes(Arc::clone(&self.store), writes, self.to_supervisor.clone());
            self.stall_task = Some(tokio::spawn(task).abort_handle());
        }
    }

    /// Returns where to store a stall reason. Returns `None` for a partition between two attempts, whose
    /// reason is stored during the next one.
    fn destination(&self, note: &StallNote, partitions: &PartitionMachine) -> Option<Destination> {
        let partition = partitions.get(&note.place);
        let stored = partition.and_then(|partition| partition.stored);
        if let Some(ours) = partition
            && ours.writer().is_some()
            && let Some(fence) = ours.fence
        {
            let waiting = self.waiting_records.get(&note.place).filter(|(offset, _)| Some(*offset) == stored);
            return Some(Destination::Row(ours.claim, fence, waiting.and_then(|(_, epoch)| *epoch)));
        }

        if !note.unclaimed {
            return None;
        }

        let reason = note.reason.clone()?;
        let place = note.place.clone();
        let event = EventRow { place, kind: UNCLAIMED, old_offset: stored, new_offset: stored, reason };
        Some(Destination::Event(event))
    }
}

async fn store_notes<S: Store>(
    store: Arc<S>,
    writes: Vec<(Destination, StallNote)>,
    to_supervisor: UnboundedSender<BackgroundTaskResult>,
) {
    let mut has_failed = false;

    for (destination, StallNote { place, reason, .. }) in writes {
        let write = async {
            match &destination {
                Destination::Row(_, fence, leader_epoch) => {
                    let state = if reason.is_some() { StoredState::Blocked } else { StoredState::Running };
                    store.note_state(&place, *fence, state.as_str(), reason.as_deref(), *leader_epoch).await
                }
                Destination::Event(event) => store.record(event).await,
            }
        };
        let Ok(Ok(())) = tokio::time::timeout(NOTE_MAX, write).await else {
            has_failed = true;
            continue;
        };

        let claim = match destination {
            Destination::Row(claim, ..) => Some(claim),
            Destination::Event(_) => None,
        };
        let _ = to_supervisor.send(BackgroundTaskResult::Noted(place, claim, reason));
    }

    if has_failed {
        tokio::time::sleep(RETRY_AFTER).await;
    }
}
