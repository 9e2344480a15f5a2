//! Ends a sink. It stores that the partitions were released, the reason if the sink was not asked to stop,
//! and the leader epochs that the offsets lack.
//!
//! This module must not write to a row that is no longer ours, or delay the end for more than a few seconds.

use super::*;
use crate::model::error::Class;

/// The timeout for the final writes, so that an unresponsive database cannot block the end.
const LET_GO_MAX: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(50);

impl<S: Store> Supervisor<S> {
    pub(super) fn stop(&mut self) {
        tracing::debug!("{}: stopping: finishing the transactions in progress", self.settings.name);
        self.stop_as(SinkOutcome::Stopped);
    }

    pub(super) fn stop_as(&mut self, ended: SinkOutcome) {
        self.remember_fences();
        self.stopping = Some(StopPhase::Draining { until: Instant::now() + self.settings.drain });
        self.step(PartitionEvent::Shutdown);
        // If no transaction was open, the sink has already drained.
        if let Some(SessionEnd::Ended(session_end @ SinkOutcome::Stopped)) = &mut self.session_end {
            *session_end = ended;
        } else {
            self.status_logger.ending = Some(ended);
        }
    }

    pub(super) fn withdraw(&mut self) {
        self.stopping = Some(StopPhase::Withdrawing { until: Instant::now() + WITHDRAW_MAX });
        self.step(PartitionEvent::DrainOverdue);
    }

    /// Ends the writers and then closes the client, because their queues must be gone before the client
    /// closes.
    pub(super) async fn close(mut self, mut events: UnboundedReceiver<kafka::ConsumerEvent>) -> SessionEnd {
        self.watchers.iter().for_each(tokio::task::AbortHandle::abort);
        for writer in &self.writers {
            let _ = writer.instructions.send(WriterInstruction::End);
        }
        if self.store.seat().is_some() {
            // If the offsets are kept in Kafka, only a group member can store why a partition stopped.
            self.finish_halts().await;
        }
        self.mirror_last().await;
        self.consumer.send(ConsumerCommand::Stop { deadline: CLOSE_MAX });
        let stopped = async {
            while let Some(event) = events.recv().await {
                if matches!(event, kafka::ConsumerEvent::Stopped { .. }) {
                    return;
                }
            }
        };
        if tokio::time::timeout(CLOSE_MAX + WITHDRAW_MAX, stopped).await.is_err() {
            tracing::warn!("the Kafka client did not close in time and is abandoned");
        }
        self.finish_halts().await;
        self.store_release().await;
        self.live.set_joined(false);
        self.live.clear_heartbeat();
        self.live.partitions().clear();
        match self.session_end.take() {
            Some(SessionEnd::Ended(SinkOutcome::Stopped)) => {
                self.status_logger.ended();
                SessionEnd::Ended(self.status_logger.ending.take().unwrap_or(SinkOutcome::Stopped))
            }
            Some(session_end) => session_end,
            None => SessionEnd::ClientLost,
        }
    }

    /// Remembers the fences of our rows before the shutdown removes their partitions. Halted partitions are
    /// left out, so that their rows keep their state.
    pub(super) fn remember_fences(&mut self) {
        if !self.held.is_empty() {
            return;
        }
        let running = self.partitions.iter().filter(|(_, partition)| !partition.is_halted());
        self.held =
            running.filter_map(|(place, partition)| Some((place.clone(), partition.fence?))).collect();
    }

    /// Updates a remembered fence, because settling a transaction during the shutdown raises it. Before the
    /// shutdown, no fences are remembered and this does nothing.
    pub(super) fn update_remembered_fence(&mut self, place: &TopicPartition, fence: Fence) {
        if let Some(held) = self.held.get_mut(place) {
            *held = fence;
        }
    }

    /// Waits until the state of recently halted partitions is stored. Otherwise `resume` and `status` would
    /// not know that they stopped.
    pub(super) async fn finish_halts(&mut self) {
        let finished = async { while self.halts.join_next().await.is_some() {} };
        if tokio::time::timeout(LET_GO_MAX, finished).await.is_err() {
            tracing::debug!("the reason why a partition stopped could not be stored in time");
        }
    }

    /// Stores that the partitions were released. Call it after the writers have ended and the client has left
    /// the group.
    pub(super) async fn store_release(&mut self) {
        let why = match &self.session_end {
            Some(SessionEnd::Ended(SinkOutcome::Stopped | SinkOutcome::Reached | SinkOutcome::Short(_))) => {
                None
            }
            Some(SessionEnd::Ended(SinkOutcome::Fatal(failure))) => Some(failure.to_string()),
            // The sink continues with another client, or has a COMMIT in doubt.
            _ => return,
        };

        let mut held: Vec<(TopicPartition, Fence)> = std::mem::take(&mut self.held).into_iter().collect();
        if held.is_empty() {
            return;
        }
        held.sort_by(|(a, _), (b, _)| a.cmp(b));

        let noted = async {
            loop {
                match self.store.let_go(&held, why.as_deref()).await {
                    // The server may still be rolling back what a writer had open.
                    Err(failure) if failure.class == Class::SickObject => tokio::time::sleep(PAUSE).await,
                    ended => return ended,
                }
            }
        };

        // An offset that passed a final transaction marker has no leader epoch, and no later check will add
        // it.
        let completed = async {
            let places: Vec<TopicPartition> = held.iter().map(|(place, _)| place.clone()).collect();
            if let Ok(mut rows) = self.store.rows(&places).await {
                rows.retain(|row| held.contains(&(row.place.clone(), row.fence)));
                epochs::complete(&*self.store, &self.claimer.monitor, rows).await;
            }
        };

        let (noted, _) = tokio::join!(
            tokio::time::timeout(LET_GO_MAX, noted),
            tokio::time::timeout(LET_GO_MAX, completed)
        );
        match noted {
            Ok(Ok(())) => {}
            Ok(Err(failure)) => {
                tracing::debug!("the release of the partitions could not be stored: {failure}")
            }
            Err(_) => tracing::debug!("the release of the partitions could not be stored in time"),
        }
    }
}

/// Updates the completeness times after a run with `until_end`. The run may have ended before the first
/// regular round, and a report may query the times right afterwards.
pub(super) async fn note_complete<S: Store>(store: &S, checked: &StartupCheckReport) {
    let topics = checked.subscription.topics();
    if let Err(failure) = checked.completeness.note(store, &topics, HashMap::new()).await {
        tracing::warn!("oncesink_complete_until was not updated: {failure}; the next run will update it");
    }
}
