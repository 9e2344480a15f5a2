//! Stops a sink, and closes a session.
//!
//! This module must not delay the end for more than a few seconds after the drain deadline.

use std::collections::HashMap;

use super::*;

impl<S: Store> Supervisor<S> {
    pub(super) fn stop(&mut self) {
        tracing::debug!("{}: stopping: finishing the transactions in progress", self.settings.name);
        if let Some(until_end) = &mut self.until_end {
            until_end.on_interrupted(&self.partitions, self.membership.is_joined());
        }

        self.stop_as(SinkOutcome::Stopped);
    }

    /// Stops a run with `until_end` if these offset rows show that it is over.
    pub(super) fn stop_if_at_end(&mut self, rows: Option<Vec<Row>>) {
        let Some(until_end) = &mut self.until_end else { return };
        let is_joined = self.membership.is_joined();
        let Some(outcome) = until_end.on_offsets_read(rows, &self.partitions, is_joined) else { return };

        self.status_logger.reached(&outcome);
        self.until_end = None;
        self.stop_as(outcome);
    }

    pub(super) fn stop_as(&mut self, outcome: SinkOutcome) {
        self.row_notes.remember_fences(&self.partitions);
        self.ending.begin_draining(self.settings.drain);
        self.step(PartitionEvent::Shutdown);
        self.ending.set_outcome(outcome);
    }

    pub(super) fn enforce_stop_deadline(&mut self) {
        match self.ending.overdue_phase() {
            Some(StopPhase::Draining) => {
                self.ending.begin_withdrawing();
                self.step(PartitionEvent::DrainOverdue);
            }
            Some(StopPhase::Withdrawing) => self.ending.end_sink(SinkOutcome::DrainPassed),
            None => {}
        }
    }

    /// Ends the writers and then closes the client, because their queues must be gone before the client
    /// closes.
    pub(super) async fn close(mut self, events: &mut UnboundedReceiver<kafka::ConsumerEvent>) -> SessionEnd {
        self.background.abort();
        self.threads.end_writers();

        if self.row_notes.needs_membership() {
            self.row_notes.finish_halts().await;
        }
        if let (Some(mirror), Some(SessionEnd::Ended(_))) = (&self.mirror, self.ending.session_end()) {
            mirror.finish(&self.settings.group).await;
        }
        self.threads.stop_consumer(events).await;

        self.row_notes.finish_halts().await;
        match self.ending.session_end() {
            Some(SessionEnd::Ended(SinkOutcome::Stopped | SinkOutcome::Reached | SinkOutcome::Short(_))) => {
                self.row_notes.store_release(None).await
            }
            Some(SessionEnd::Ended(SinkOutcome::Fatal(failure))) => {
                self.row_notes.store_release(Some(&failure.to_string())).await
            }
            // The sink continues with another client, or has a COMMIT in doubt.
            _ => {}
        }

        self.live.set_joined(false);
        self.live.clear_heartbeat();
        self.live.partitions().clear();
        if matches!(self.ending.session_end(), Some(SessionEnd::Ended(SinkOutcome::Stopped))) {
            if let Some(until_end) = &self.until_end
                && until_end.is_interrupted_at_end().await
            {
                self.live.set_stopped_at_end();
            }
            self.status_logger.ended();
        }

        self.ending.finish()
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
