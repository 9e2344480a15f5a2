//! Finds out what became of a transaction that did not end with a quick, confirmed commit.
//!
//! The work runs in the background, because the caller may have been cancelled. It holds the transactional.id
//! and the locks of the input partitions until it has an answer. Nothing can therefore be sent again, or be
//! decided by another marker of the same id, while the outcome is unknown.

use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::sync::{OwnedMutexGuard, oneshot};

use super::producers::ProducerLease;
use super::stored::StoredOffsets;
use super::topics::from_kafka;
use super::tx::OffsetChange;
use super::{Kafka, StoreState, failures};
use crate::clients::kafka::monitor::locked;
use crate::clients::kafka::receipt::{OPEN_WAIT, RecordCommitState, TransactionReceipt, last_records};
use crate::util::back_off::back_off;
use crate::util::names;
use crate::{Failure, TopicPartition};

/// The pause after the first failed attempt, and the longest pause.
const RETRY: [Duration; 2] = [Duration::from_millis(100), Duration::from_secs(1)];

/// How far a Kafka transaction has progressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum TransactionStage {
    Writing,
    OffsetsSent,
    CommitSent,
    CommitConfirmed,
}

/// Everything that is needed to recover from a transaction.
pub(super) struct TransactionProgress {
    pub(super) lease: ProducerLease,
    pub(super) change: OffsetChange,
    pub(super) receipt: TransactionReceipt,
    pub(super) stage: TransactionStage,
    /// The locks of the input partitions, unless the caller holds them.
    pub(super) _locks: Vec<OwnedMutexGuard<()>>,
}

/// Starts the recovery when it is dropped, unless the transaction was [finished](Self::finish).
pub(super) struct RecoveryGuard {
    store: Kafka,
    progress: Option<TransactionProgress>,
    outcome: Option<oneshot::Sender<bool>>,
}

impl RecoveryGuard {
    pub(super) fn new(store: Kafka, progress: TransactionProgress) -> Self {
        Self { store, progress: Some(progress), outcome: None }
    }

    pub(super) fn progress(&mut self) -> Result<&mut TransactionProgress, Failure> {
        self.progress.as_mut().ok_or_else(|| Failure::fatal("the transaction has already ended"))
    }

    /// Disarms the guard, because the outcome is certain.
    pub(super) fn finish(mut self) -> Option<TransactionProgress> {
        self.progress.take()
    }

    /// Runs the recovery and returns whether the transaction was committed completely.
    pub(super) async fn recover(mut self) -> bool {
        let (sender, outcome) = oneshot::channel();
        self.outcome = Some(sender);
        drop(self);
        outcome.await.unwrap_or(false)
    }
}

impl Drop for RecoveryGuard {
    fn drop(&mut self) {
        let (Some(progress), Ok(runtime)) = (self.progress.take(), tokio::runtime::Handle::try_current())
        else {
            return;
        };
        progress.lease.note_failure();
        let (store, outcome) = (Arc::clone(&self.store.0), self.outcome.take());
        runtime.spawn(async move {
            let is_committed = progress.recover(store).await;
            if let Some(outcome) = outcome {
                let _ = outcome.send(is_committed);
            }
        });
    }
}

impl TransactionProgress {
    /// Tries until it has an answer or the store is dropped.
    async fn recover(mut self, mut store: Arc<StoreState>) -> bool {
        let places = self.change.places();
        let mut attempts = 0;
        loop {
            let outcome = self.look_up(&store, &places).await;
            let failure = outcome.as_ref().err().map(failures::copy);
            *locked(&store.recovery_failure) = failure;
            if let Ok(is_committed) = outcome {
                return is_committed;
            }
            let weak: Weak<StoreState> = Arc::downgrade(&store);
            drop(store);
            tokio::time::sleep(back_off(RETRY[0], attempts).min(RETRY[1])).await;
            attempts += 1;
            let Some(alive) = weak.upgrade() else { return false };
            store = alive;
        }
    }

    async fn look_up(&mut self, store: &StoreState, places: &[TopicPartition]) -> Result<bool, Failure> {
        // A new producer of the same id ends the transaction, one way or the other.
        self.lease.reopen().await?;
        let found = match self.stage {
            TransactionStage::Writing => Some(StoredOffsets::new()),
            _ => store.offsets.decided(places).await?,
        };
        let Some(found) = found else {
            self.lease.abort_offsets(places).await?;
            return Err(failures::held());
        };
        if self.stage < TransactionStage::CommitSent {
            self.lease.failed(&self.receipt, places);
            return Ok(false);
        }

        let records =
            store.monitor.read_back(&store.group, &self.receipt, OPEN_WAIT).await.map_err(from_kafka)?;
        let has_offsets = self.change.is_applied(&found);
        let has_records = records.any(RecordCommitState::Committed)
            || self.stage == TransactionStage::CommitConfirmed && !self.receipt.is_empty();
        if !has_offsets && !has_records {
            self.lease.failed(&self.receipt, places);
            return Ok(false);
        }
        self.lease.committed(&self.receipt);
        if has_offsets && !records.any(RecordCommitState::Aborted) {
            return Ok(true);
        }
        let ranges = self.change.new.iter().filter_map(|(place, new)| {
            let receipt = new.receipt.as_ref()?;
            Some(format!("{place} offsets {} to {}", receipt.from, receipt.to - 1))
        });
        tracing::warn!(
            "{}: Kafka committed only part of the transaction that copies {} and ends with {}. These partitions are \
             claimed again to repair it",
            store.sink,
            names::list(ranges),
            last_records(&self.receipt)
        );
        locked(&store.repairs).add(self.change.new.clone());
        Ok(false)
    }
}
