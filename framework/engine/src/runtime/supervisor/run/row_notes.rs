//! Stores what the supervisor knows about its partitions in the database, where `status` and `resume` read
//! it.
//!
//! This module must not write to a row that is no longer ours. It works in the background, except at the end
//! of a session, which it delays for at most a few seconds.

mod release;
mod stalls;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedSender;
use tokio::task::{AbortHandle, JoinSet};

use crate::model::record::TopicPartition;
use crate::model::store::{EventRow, Fence, Store};
use crate::runtime::supervisor::claimer::{Claimer, CurrentClaims, RETRY_DELAY};
use crate::runtime::supervisor::state::{AssignedPartition, PartitionHalt, PartitionMachine};
use crate::runtime::supervisor::watch::BackgroundTaskResult;
use crate::util::back_off::back_off;

/// The timeout for storing a state or an event.
const NOTE_MAX: Duration = Duration::from_secs(10);
/// The timeout for the final writes, so that an unresponsive database cannot block the end.
const FINAL_WRITE_MAX: Duration = Duration::from_secs(2);

pub(super) struct RowNotes<S: Store> {
    store: Arc<S>,
    current_claims: CurrentClaims,
    to_supervisor: UnboundedSender<BackgroundTaskResult>,
    /// The tasks that are storing the state of halted partitions.
    halt_tasks: JoinSet<()>,
    /// The task that is storing the reasons for stalls.
    stall_task: Option<AbortHandle>,
    /// The offset and the leader epoch of the record at which each partition has last waited.
    waiting_records: HashMap<TopicPartition, (i64, Option<i32>)>,
    /// The fences of the rows that were ours when the sink began to end. The map is empty before that.
    final_fences: HashMap<TopicPartition, Fence>,
}

impl<S: Store> RowNotes<S> {
    pub(super) fn new(claimer: &Claimer<S>, to_supervisor: UnboundedSender<BackgroundTaskResult>) -> Self {
        Self {
            store: Arc::clone(&claimer.store),
            current_claims: claimer.current.clone(),
            to_supervisor,
            halt_tasks: JoinSet::new(),
            stall_task: None,
            waiting_records: HashMap::new(),
            final_fences: HashMap::new(),
        }
    }

    /// Stores the event of an offset or a pause that the target has lost.
    pub(super) fn store_rewind(&self, event: EventRow) {
        let store = Arc::clone(&self.store);

        tokio::spawn(async move {
            match tokio::time::timeout(NOTE_MAX, store.record(&event)).await {
                Ok(Ok(())) => {}
                Ok(Err(failure)) => tracing::warn!("the rewind event could not be recorded: {failure}"),
                Err(_) => tracing::warn!("the rewind event could not be recorded in time"),
            }
        });
    }

    /// Stores the state of a halted partition, and keeps trying until it is claimed again.
    pub(super) fn store_halt(
        &mut self,
        place: &TopicPartition,
        halt: &PartitionHalt,
        partitions: &PartitionMachine,
    ) {
        let Some(state) = halt.noted() else { return };
        // After the reset that may follow, the same offset can belong to another record.
        self.waiting_records.remove(place);

        let Some(&AssignedPartition { fence: Some(fence), claim, .. }) = partitions.get(place) else {
            return;
        };
        let reason = halt.stored_reason();
        let leader_epoch = halt.leader_epoch;

        // A halt during a claim gets a new claim number.
        self.current_claims.set(place, claim);

        let store = Arc::clone(&self.store);
        let current_claims = self.current_claims.clone();
        let place = place.clone();

        while self.halt_tasks.try_join_next().is_some() {}
        self.halt_tasks.spawn(async move {
            let mut attempts = 0;

            // `resume` depends on the stored state. The first attempt is always made, because a shutdown may
            // already have removed the partition. That is safe, because nothing is written under another
            // fence.
            while attempts == 0 || current_claims.is(&place, claim) {
                let noted = store.note_state(&place, fence, state, Some(&reason), leader_epoch);
                match tokio::time::timeout(NOTE_MAX, noted).await {
                    Ok(Ok(())) => return,
                    Ok(Err(failure)) => tracing::debug!("{place}: its state could not be stored: {failure}"),
                    Err(_) => tracing::debug!("{place}: its state could not be stored in time"),
                }

                attempts += 1;
                tokio::time::sleep(back_off(RETRY_DELAY, attempts)).await;
            }
        });
    }

    /// Returns whether the offsets are kept in Kafka, where only a group member can store a state.
    pub(super) fn needs_membership(&self) -> bool {
        self.store.seat().is_some()
    }

    /// Waits until the state of recently halted partitions is stored. Otherwise `resume` and `status` would
    /// not know that they stopped.
    pub(super) async fn finish_halts(&mut self) {
        let finished = async { while self.halt_tasks.join_next().await.is_some() {} };
        if tokio::time::timeout(FINAL_WRITE_MAX, finished).await.is_err() {
            tracing::debug!("the reason why a partition stopped could not be stored in time");
        }
    }
}

fn is_running(task: Option<&AbortHandle>) -> bool {
    task.is_some_and(|task| !task.is_finished())
}
