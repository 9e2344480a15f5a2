//! The consumer thread and the writer threads of a session, and the commands that are sent to them.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedReceiver;

use crate::clients::kafka::{ConsumerCommand, ConsumerEvent, ConsumerHandle, FetchStart};
use crate::model::record::TopicPartition;
use crate::runtime::writer::{WriterHandle, WriterInstruction};

/// How long closing the client may take.
const CLOSE_MAX: Duration = Duration::from_secs(6);
/// The further time in which the consumer thread has to report that it has stopped.
const REPORT_MAX: Duration = Duration::from_secs(1);

/// The threads of a session. Assignments and unassignments are collected while a burst of events is handled,
/// and [`Threads::flush`] then sends them together.
pub(super) struct Threads {
    consumer: ConsumerHandle,
    writers: Vec<WriterHandle>,
    pending_assignments: Vec<FetchStart>,
    pending_unassignments: Vec<TopicPartition>,
}

impl Threads {
    pub(super) fn new(consumer: ConsumerHandle, writers: Vec<WriterHandle>) -> Self {
        Self { consumer, writers, pending_assignments: Vec::new(), pending_unassignments: Vec::new() }
    }

    pub(super) fn consumer(&self) -> &ConsumerHandle {
        &self.consumer
    }

    pub(super) fn writers(&self) -> &[WriterHandle] {
        &self.writers
    }

    pub(super) fn instruct(&self, writer: usize, instruction: WriterInstruction) {
        if let Some(writer) = self.writers.get(writer) {
            // Sending fails only if the writer has ended, and it has then reported why.
            let _ = writer.instructions.send(instruction);
        }
    }

    pub(super) fn subscribe(&self, topics: &[Arc<str>]) {
        self.consumer.send(ConsumerCommand::Subscribe(topics.iter().map(ToString::to_string).collect()));
    }

    pub(super) fn assign(&mut self, start: FetchStart) {
        self.pending_assignments.push(start);
    }

    pub(super) fn unassign(&mut self, place: TopicPartition) {
        // If a partition is assigned and unassigned within one burst, the assignment must be sent first.
        // Otherwise the partition would stay assigned without the supervisor knowing.
        if self.pending_assignments.iter().any(|start| start.place == place) {
            self.flush();
        }

        self.pending_unassignments.push(place);
    }

    pub(super) fn answer_revoke(&self, places: Vec<TopicPartition>) {
        self.consumer.send(ConsumerCommand::Unassign { places, revoke: true });
    }

    /// Sends the pending unassignments and assignments to the consumer, as one command each. A partition is
    /// never in both lists, because a claim lies between its unassignment and its next assignment, and a
    /// pending assignment is sent before it is unassigned.
    pub(super) fn flush(&mut self) {
        if !self.pending_unassignments.is_empty() {
            let places = std::mem::take(&mut self.pending_unassignments);
            self.consumer.send(ConsumerCommand::Unassign { places, revoke: false });
        }

        if !self.pending_assignments.is_empty() {
            self.consumer.send(ConsumerCommand::Assign(std::mem::take(&mut self.pending_assignments)));
        }
    }

    /// Returns the longest time for which one of the threads has not completed a round of its loop.
    pub(super) fn longest_silence(&self) -> Duration {
        self.writers.iter().map(WriterHandle::idle_for).fold(self.consumer.last_tick(), Duration::max)
    }

    pub(super) fn has_finished_writer(&self) -> bool {
        self.writers.iter().any(WriterHandle::is_finished)
    }

    pub(super) fn end_writers(&self) {
        for writer in &self.writers {
            let _ = writer.instructions.send(WriterInstruction::End);
        }
    }

    /// Closes the Kafka client, and waits for a limited time until it has left the group.
    pub(super) async fn stop_consumer(&mut self, events: &mut UnboundedReceiver<ConsumerEvent>) {
        self.consumer.send(ConsumerCommand::Stop { deadline: CLOSE_MAX });

        let stopped = async {
            while let Some(event) = events.recv().await {
                if matches!(event, ConsumerEvent::Stopped { .. }) {
                    return;
                }
            }
        };
        if tokio::time::timeout(CLOSE_MAX + REPORT_MAX, stopped).await.is_err() {
            tracing::warn!("the Kafka client did not close in time and is abandoned");
        }
    }
}
