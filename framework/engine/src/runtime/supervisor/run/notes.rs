//! What does not move, written down for whoever asks the database: in the row of a partition that is ours, and as an event where its row cannot be claimed.
//!
//! Must not: write under a fence that is not ours, note what passes, or crowd a database that is in trouble: one note is on its way at a time.

use super::*;
use crate::model::store::UNCLAIMED;
use crate::runtime::supervisor::standstill::Note;

/// After a note that could not be taken.
const AGAIN_AFTER: Duration = Duration::from_secs(3);

/// Where a note goes.
enum Slip {
    Row(ClaimNumber, Fence),
    Event(EventRow),
}

impl<S: Store> Supervisor<S> {
    /// Brings the rows up to date, a look at a time.
    pub(super) fn note(&mut self) {
        let is_busy = self.noting.as_ref().is_some_and(|noting| !noting.is_finished());
        if is_busy || self.stopping.is_some() {
            return;
        }
        let notes = self.live.standstills().notes(Instant::now());
        let slips: Vec<(Note, Slip)> =
            notes.into_iter().filter_map(|note| Some((note.clone(), self.slip(&note)?))).collect();
        if !slips.is_empty() {
            let (store, seen) = (Arc::clone(&self.store), self.observations.clone());
            self.noting = Some(tokio::spawn(take_notes(store, slips, seen)).abort_handle());
        }
    }

    /// None for a partition that is on its way to its next try, where it is noted.
    fn slip(&self, note: &Note) -> Option<Slip> {
        let partition = self.partitions.get(&note.place);
        if let Some(ours) = partition.filter(|partition| partition.writer().is_some())
            && let Some(fence) = ours.fence
        {
            return Some(Slip::Row(ours.claim, fence));
        }
        let reason = note.reason.clone().filter(|_| note.unclaimed)?;
        let stored = partition.and_then(|partition| partition.stored);
        let place = note.place.clone();
        let event = EventRow { place, kind: UNCLAIMED, old_offset: stored, new_offset: stored, reason };
        Some(Slip::Event(event))
    }

    /// A claim that came in between has written the row anew, and what was noted may be gone.
    pub(super) fn noted(&self, place: &TopicPartition, claim: Option<ClaimNumber>, reason: Option<String>) {
        if claim.is_none_or(|claim| self.partitions.is_current(place, claim)) {
            self.live.standstills().noted(place, reason);
        }
    }
}

async fn take_notes<S: Store>(
    store: Arc<S>,
    slips: Vec<(Note, Slip)>,
    observations: UnboundedSender<Observation>,
) {
    let mut refused = false;
    for (Note { place, reason, .. }, slip) in slips {
        let noting = async {
            match &slip {
                Slip::Row(_, fence) => {
                    let state = if reason.is_some() { "blocked" } else { "running" };
                    store.note_state(&place, *fence, state, reason.as_deref(), None).await
                }
                Slip::Event(event) => store.record(event).await,
            }
        };
        let Ok(Ok(())) = tokio::time::timeout(NOTE_MAX, noting).await else {
            refused = true;
            continue;
        };
        let claim = match slip {
            Slip::Row(claim, _) => Some(claim),
            Slip::Event(_) => None,
        };
        let _ = observations.send(Observation::Noted(place, claim, reason));
    }
    if refused {
        tokio::time::sleep(AGAIN_AFTER).await;
    }
}
