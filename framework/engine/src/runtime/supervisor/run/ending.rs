//! How a sink ends, and what it leaves behind: that its partitions were let go, and why, if nobody told it to stop; and the leader epochs that its offsets lack.
//!
//! Must not: write to a row that is not ours any more, or hold up an end for longer than a moment.

use super::*;
use crate::model::error::Class;

/// How long that may take; whoever ends must not wait for a database that does not answer.
const LET_GO_MAX: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(50);

impl<S: Store> Supervisor<S> {
    pub(super) fn stop(&mut self) {
        tracing::info!("{}: stopping: finishing the transactions in progress", self.settings.name);
        self.stop_as(Ended::Stopped);
    }

    pub(super) fn stop_as(&mut self, ended: Ended) {
        self.keep_hold();
        self.stopping = Some(Stopping::Draining { until: Instant::now() + self.settings.drain });
        self.step(Event::Shutdown);
        // Drained at once when nothing was open.
        if let Some(Over::Ended(over @ Ended::Stopped)) = &mut self.over {
            *over = ended;
        } else {
            self.log_lines.ending = Some(ended);
        }
    }

    pub(super) fn withdraw(&mut self) {
        self.stopping = Some(Stopping::Withdrawing { until: Instant::now() + WITHDRAW_MAX });
        self.step(Event::DrainOverdue);
    }

    /// Writers first: their queues must be gone before the client closes.
    pub(super) async fn close(mut self, mut events: UnboundedReceiver<kafka::Event>) -> Over {
        self.watchers.iter().for_each(tokio::task::AbortHandle::abort);
        for writer in &self.writers {
            let _ = writer.instructions.send(Instruction::End);
        }
        if self.store.seat().is_some() {
            // Only a member can note why a partition stopped.
            self.finish_halts().await;
        }
        self.mirror_last().await;
        self.consumer.send(Command::Stop { deadline: CLOSE_MAX });
        let stopped = async {
            while let Some(event) = events.recv().await {
                if matches!(event, kafka::Event::Stopped { .. }) {
                    return;
                }
            }
        };
        if tokio::time::timeout(CLOSE_MAX + WITHDRAW_MAX, stopped).await.is_err() {
            tracing::warn!("the Kafka client did not close in time and is abandoned");
        }
        self.finish_halts().await;
        self.let_go().await;
        self.live.set_joined(false);
        self.live.rest();
        self.live.partitions().clear();
        match self.over.take() {
            Some(Over::Ended(Ended::Stopped)) => {
                self.log_lines.ended();
                Over::Ended(self.log_lines.ending.take().unwrap_or(Ended::Stopped))
            }
            Some(over) => over,
            None => Over::ClientLost,
        }
    }

    /// Remembers which rows are ours, before the end takes their partitions out. A partition that is halted has its own word in its row, which stays.
    pub(super) fn keep_hold(&mut self) {
        if !self.held.is_empty() {
            return;
        }
        let running = self.partitions.iter().filter(|(_, partition)| !partition.is_halted());
        self.held =
            running.filter_map(|(place, partition)| Some((place.clone(), partition.fence?))).collect();
    }

    /// A transaction that was settled on the way out has raised the fence. Before an end nothing is held, and this looks at nothing.
    pub(super) fn hold_by(&mut self, place: &TopicPartition, fence: Fence) {
        if let Some(held) = self.held.get_mut(place) {
            *held = fence;
        }
    }

    /// A partition that stopped a moment before the end has its word in its row, or `resume` and `status` would know nothing of it.
    pub(super) async fn finish_halts(&mut self) {
        let finished = async { while self.halts.join_next().await.is_some() {} };
        if tokio::time::timeout(LET_GO_MAX, finished).await.is_err() {
            tracing::debug!("the reason why a partition stopped could not be stored in time");
        }
    }

    /// Called when the writers have ended and the group has been left.
    pub(super) async fn let_go(&mut self) {
        let why = match &self.over {
            Some(Over::Ended(Ended::Stopped | Ended::Reached | Ended::Short(_))) => None,
            Some(Over::Ended(Ended::Fatal(failure))) => Some(failure.to_string()),
            // Goes on with another client, or has a COMMIT in doubt.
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
        // Behind the last transaction may stand its marker, and nobody looks again.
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

/// A run to the end may be over before its first round, and a report may wait right behind it.
pub(super) async fn note_complete<S: Store>(store: &S, checked: &Checked) {
    let topics = checked.subscription.topics();
    if let Err(failure) = checked.completeness.note(store, &topics, HashMap::new()).await {
        tracing::warn!("oncesink_complete_until was not updated: {failure}; the next run will update it");
    }
}
