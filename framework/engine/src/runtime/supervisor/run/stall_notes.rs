//! Stores the reasons for stalls in the database, where `status` reads them. A reason goes into the
//! partition's offset row if that is ours, and into an event if the row cannot be claimed.
//!
//! This module must not write under another owner's fence or store short-lived stalls. It makes one write at
//! a time, so that it does not add load to a struggling database.

use super::*;
use crate::model::store::{StoredState, UNCLAIMED};
use crate::runtime::supervisor::stalls::StallNote;

/// The delay before the next attempt after a write has failed.
const AGAIN_AFTER: Duration = Duration::from_secs(3);

/// Where the reason for a stall is stored: in the offset row or as an event.
enum StallNoteDestination {
    Row(ClaimNumber, Fence),
    Event(EventRow),
}

impl<S: Store> Supervisor<S> {
    /// Starts to store the stall reasons that have changed, unless an earlier write is still running.
    pub(super) fn note(&mut self) {
        let is_busy = self.noting.as_ref().is_some_and(|noting| !noting.is_finished());
        if is_busy || self.stopping.is_some() {
            return;
        }
        let notes = self.live.stall_table().notes(Instant::now());
        let targets: Vec<(StallNote, StallNoteDestination)> =
            notes.into_iter().filter_map(|note| Some((note.clone(), self.target(&note)?))).collect();
        if !targets.is_empty() {
            let (store, seen) = (Arc::clone(&self.store), self.observations.clone());
            self.noting = Some(tokio::spawn(store_notes(store, targets, seen)).abort_handle());
        }
    }

    /// Returns where to store a stall reason. Returns `None` for a partition between two attempts, whose
    /// reason is stored during the next one.
    fn target(&self, note: &StallNote) -> Option<StallNoteDestination> {
        let partition = self.partitions.get(&note.place);
        if let Some(ours) = partition.filter(|partition| partition.writer().is_some())
            && let Some(fence) = ours.fence
        {
            return Some(StallNoteDestination::Row(ours.claim, fence));
        }
        let reason = note.reason.clone().filter(|_| note.unclaimed)?;
        let stored = partition.and_then(|partition| partition.stored);
        let place = note.place.clone();
        let event = EventRow { place, kind: UNCLAIMED, old_offset: stored, new_offset: stored, reason };
        Some(StallNoteDestination::Event(event))
    }

    /// Records that a reason was stored, unless a newer claim has rewritten the row and may have erased it.
    pub(super) fn noted(&self, place: &TopicPartition, claim: Option<ClaimNumber>, reason: Option<String>) {
        if claim.is_none_or(|claim| self.partitions.is_current(place, claim)) {
            self.live.stall_table().noted(place, reason);
        }
    }
}

async fn store_notes<S: Store>(
    store: Arc<S>,
    targets: Vec<(StallNote, StallNoteDestination)>,
    observations: UnboundedSender<BackgroundTaskResult>,
) {
    let mut refused = false;
    for (StallNote { place, reason, .. }, target) in targets {
        let noting = async {
            match &target {
                StallNoteDestination::Row(_, fence) => {
                    let state = if reason.is_some() { StoredState::Blocked } else { StoredState::Running };
                    store.note_state(&place, *fence, state.as_str(), reason.as_deref(), None).await
                }
                StallNoteDestination::Event(event) => store.record(event).await,
            }
        };
        let Ok(Ok(())) = tokio::time::timeout(NOTE_MAX, noting).await else {
            refused = true;
            continue;
        };
        let claim = match target {
            StallNoteDestination::Row(claim, _) => Some(claim),
            StallNoteDestination::Event(_) => None,
        };
        let _ = observations.send(BackgroundTaskResult::Noted(place, claim, reason));
    }
    if refused {
        tokio::time::sleep(AGAIN_AFTER).await;
    }
}
