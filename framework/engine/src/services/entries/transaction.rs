//! The transaction that a sink's data shares with the offsets.
//!
//! Invariant: the commit expects every partition entry that [`EntryTx::advance`] read to be unchanged. The
//! comparison in `advance` only lets a stale owner stop early.

use std::ops::{Deref, DerefMut};

use super::change::Change;
use super::stored::{self, PartitionEntry};
use super::{CommitOutcome, EntryTarget};
use crate::model::error::{CommitFailure, Failure};
use crate::model::store::Step;

/// The transaction that a sink of an [`EntryStore`](super::EntryStore) receives. It dereferences to the
/// target's own [`Tx`](EntryTarget::Tx), to which the sink writes its data.
pub struct EntryTx<T: EntryTarget> {
    data: T::Tx,
    pub(super) change: Change,
    steps: Vec<Step>,
}

impl<T: EntryTarget> Deref for EntryTx<T> {
    type Target = T::Tx;

    fn deref(&self) -> &T::Tx {
        &self.data
    }
}

impl<T: EntryTarget> DerefMut for EntryTx<T> {
    fn deref_mut(&mut self) -> &mut T::Tx {
        &mut self.data
    }
}

impl<T: EntryTarget> EntryTx<T> {
    pub(super) fn new(data: T::Tx, change: Change) -> Self {
        Self { data, change, steps: Vec::new() }
    }

    pub(super) async fn advance(&mut self, steps: &[Step]) -> Result<Vec<bool>, Failure> {
        self.steps = steps.to_vec();
        self.change.advance(steps).await
    }

    pub(super) async fn commit(self, target: &T) -> Result<(), CommitFailure> {
        let Self { data, mut change, steps } = self;
        match target.commit(data, &change.take_update()).await.map_err(CommitFailure::InDoubt)? {
            CommitOutcome::Committed => {
                change.committed();
                Ok(())
            }
            CommitOutcome::Conflict => Err(change.explain_conflict(&steps).await),
            CommitOutcome::Bad(records) => Err(CommitFailure::bad_records(records)),
            CommitOutcome::Rejected(failure) => Err(CommitFailure::RolledBack(failure)),
        }
    }

    pub(super) async fn roll_back(self) {
        let Self { data, mut change, .. } = self;
        drop(data);
        change.release_locks().await;
    }
}

impl Change {
    /// Moves the offset of each partition that allows its step, and returns which ones do.
    async fn advance(&mut self, steps: &[Step]) -> Result<Vec<bool>, Failure> {
        self.load_unlocked(&Vec::from_iter(steps.iter().map(|step| step.place.clone()))).await?;
        let mut matched = Vec::with_capacity(steps.len());
        for step in steps {
            let entry = self.partition(&step.place)?.filter(|entry| entry.allows(step));
            matched.push(entry.is_some());
            if let Some(mut entry) = entry {
                (entry.offset, entry.leader_epoch) = (step.interval.to, step.end.leader_epoch);
                if entry.record_timestamp.is_none() {
                    entry.first_row_at = step.end.timestamp.map(|_| stored::now());
                }
                entry.record_timestamp = step.end.timestamp.or(entry.record_timestamp);
                entry.touch();
                self.put_partition(&step.place, &entry)?;
            }
        }
        Ok(matched)
    }

    /// Finds out whether a commit had a conflict because some of its partitions are no longer ours.
    async fn explain_conflict(&self, steps: &[Step]) -> CommitFailure {
        let keys = Vec::from_iter(steps.iter().map(|step| self.entries.keys.partition(&step.place)));
        let entries = match self.entries.read_many::<PartitionEntry>(&keys).await {
            Ok(entries) => entries,
            Err(failure) => return CommitFailure::RolledBack(failure),
        };
        let lost =
            steps.iter().zip(entries).filter(|(step, entry)| !entry.as_ref().is_some_and(|e| e.allows(step)));
        let lost = Vec::from_iter(lost.map(|(step, _)| step.place.clone()));
        if lost.is_empty() { CommitFailure::conflict() } else { CommitFailure::fenced(lost) }
    }
}
