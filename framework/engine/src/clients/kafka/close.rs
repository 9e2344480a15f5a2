//! Shuts down the consumer thread.
//!
//! Invariant: first all partitions are unassigned, then the writers' queues are destroyed, and then the
//! client is closed and dropped. Closing hangs forever while a partition is still forwarded to a queue. If
//! the deadline passes first, the client is leaked intact. That is safe, because the database protects the
//! data.

use std::mem::ManuallyDrop;
use std::sync::Arc;
use std::sync::mpsc;
use std::time::{Duration, Instant};

use rdkafka::consumer::Consumer;

use super::assignment;
use super::consumer::ConsumerThread;
use super::context::CallbackEvent;
use super::events::{ConsumerCommand, ConsumerEvent};

/// The minimum time for leaving the group, even if the writers have used up the deadline.
const LEAVE_MIN: Duration = Duration::from_secs(1);

impl ConsumerThread {
    /// Closes the client, or leaks it if the deadline passes. [`ConsumerEvent::Stopped`] reports which
    /// happened.
    pub(super) fn close(mut self, mut deadline: Instant) {
        self.writer_queues.iter().for_each(|queue| queue.retain(|_| false));
        assignment::answer_revoke(&self.client, &self.writer_queues, &assignment::assigned(&self.client));
        let events = self.events.clone();
        let clean = self.wait_for_writers(&mut deadline) && self.leave_in_time(deadline);
        if !clean {
            tracing::error!("the Kafka client did not close in time and is abandoned");
        }
        let _ = events.send(ConsumerEvent::Stopped { clean });
    }

    /// Leaves the group on a separate thread, and waits for that thread until the deadline. Some librdkafka
    /// calls, such as dropping a client, have no timeout.
    fn leave_in_time(self, deadline: Instant) -> bool {
        let deadline = deadline.max(Instant::now() + LEAVE_MIN);
        let (done, left) = mpsc::channel();
        let leaving = move || {
            let clean = self.leave(deadline);
            let _ = done.send(clean);
        };
        // If the thread cannot start, the closure is dropped, but `ManuallyDrop` protects the client in it.
        let thread = std::thread::Builder::new().name("oncesink-close".into()).spawn(leaving);
        thread.is_ok()
            && left.recv_timeout(deadline.saturating_duration_since(Instant::now())).unwrap_or(false)
    }

    /// Waits until the writers have dropped their queue handles, and then destroys the queues.
    fn wait_for_writers(&mut self, deadline: &mut Instant) -> bool {
        loop {
            self.answer_everything();
            while let Ok(command) = self.commands.try_recv() {
                if let ConsumerCommand::Stop { deadline: shorter } = command {
                    *deadline = (*deadline).min(Instant::now() + shorter);
                }
            }
            if self.writer_queues.iter().all(|queue| Arc::strong_count(queue) == 1) {
                self.writer_queues.clear();
                return true;
            }
            if Instant::now() >= *deadline {
                return false;
            }
            self.sleep();
        }
    }

    /// Answers all pending rebalances with an empty list, because nothing is assigned any more.
    fn answer_everything(&self) {
        loop {
            let polled = self.poll();
            while let Some(event) = self.client.context().take() {
                match event {
                    CallbackEvent::Assigned(_) => assignment::answer_assign_with_nothing(&self.client),
                    CallbackEvent::Revoked(_) | CallbackEvent::Lost(_) | CallbackEvent::Panicked => {
                        assignment::answer_revoke_with_nothing(&self.client);
                    }
                    CallbackEvent::Mirrored(_) | CallbackEvent::Skipping(_) | CallbackEvent::Throttled => {}
                    CallbackEvent::Error { code, reason } => self.send(ConsumerEvent::Error { code, reason }),
                }
            }
            if !polled && self.consumer_queue.is_empty() {
                return;
            }
        }
    }

    /// Leaves the group by dropping the client. rdkafka closes a consumer when it is dropped, and logs an
    /// error if it is already closed. Returns `false` if a remaining handle keeps the client alive.
    fn leave(self, deadline: Instant) -> bool {
        self.client.context().begin_closing();
        self.answer_everything();
        let Self { mut client, consumer_queue, topic_ids, writer_queues, .. } = self;
        drop((consumer_queue, topic_ids, writer_queues));
        while Instant::now() < deadline {
            match Arc::try_unwrap(client) {
                Ok(client) => {
                    drop(ManuallyDrop::into_inner(client));
                    return true;
                }
                Err(shared) => client = shared,
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        false
    }
}
