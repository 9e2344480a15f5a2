//! Stores the first occurrence of each field that has no column as an event.
//!
//! Invariant: a writer never waits for these events, and does not learn of a failure. One task stores them
//! for all writers of a sink, in transactions of its own.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::{Notify, oneshot};
use tokio::task::JoinHandle;
use tracing::Instrument;

use crate::model::error::{Class, Failure};
use crate::model::store::Store;
use crate::model::unknown_fields::{FieldNames, TopicField};

/// How long one attempt to store the events may take.
const ATTEMPT_MAX: Duration = Duration::from_secs(30);
/// The delay after a failure doubles from the first of these to the second.
const RETRY_DELAYS: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(300));
/// How long a sink that ends waits for its remaining events.
const FINISH_MAX: Duration = Duration::from_secs(3);

/// The fields that the writers of a sink have reported.
#[derive(Debug, Default)]
pub(crate) struct NewFieldQueue {
    fields: Mutex<ReportedFields>,
    has_grown: Notify,
}

#[derive(Debug, Default)]
struct ReportedFields {
    /// Each name is queued only once, so the limit on names also limits the queue.
    seen: FieldNames,
    unstored: Vec<TopicField>,
}

impl NewFieldQueue {
    /// Queues a field, unless it was reported before.
    pub(crate) fn report(&self, (topic, field): TopicField) {
        let mut fields = self.locked();
        if fields.seen.insert(&field) {
            fields.unstored.push((topic, field));
            self.has_grown.notify_one();
        }
    }

    fn locked(&self) -> MutexGuard<'_, ReportedFields> {
        self.fields.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Stores the queued fields. After a failure, they stay in the queue.
    async fn store<S: Store>(&self, store: &S) -> Result<(), Failure> {
        let fields = self.locked().unstored.clone();
        if let Some(tables) = store.tables() {
            let stored = tokio::time::timeout(ATTEMPT_MAX, tables.record_new_fields(&fields)).await;
            stored.map_err(|_| Failure::new(Class::Timeout, "the database did not answer in time"))??;
        }

        self.locked().unstored.drain(..fields.len());
        Ok(())
    }

    /// Stores fields as they are reported, and a last time when the sender of `end` is dropped.
    async fn run<S: Store>(self: Arc<Self>, store: Arc<S>, mut end: oneshot::Receiver<()>) {
        let mut retry_delay: Option<Duration> = None;
        loop {
            let is_last = tokio::select! {
                _ = &mut end => true,
                () = self.has_grown.notified(), if retry_delay.is_none() => false,
                () = tokio::time::sleep(retry_delay.unwrap_or_default()), if retry_delay.is_some() => false,
            };

            retry_delay = match (self.store(&*store).await, retry_delay) {
                (Ok(()), _) => None,
                (Err(_), Some(delay)) => Some(RETRY_DELAYS.1.min(delay * 2)),
                (Err(failure), None) => {
                    tracing::warn!("new fields cannot be recorded as events: {failure}. Writing continues");
                    Some(RETRY_DELAYS.0)
                }
            };
            if is_last {
                return;
            }
        }
    }
}

/// The task that stores the fields of a queue. If this is dropped, the task makes a last attempt and ends.
pub(crate) struct NewFieldRecorder {
    task: JoinHandle<()>,
    end: oneshot::Sender<()>,
}

impl NewFieldRecorder {
    pub(crate) fn start<S: Store>(queue: &Arc<NewFieldQueue>, store: &Arc<S>) -> Self {
        let (end, has_ended) = oneshot::channel();
        let task = tokio::spawn(Arc::clone(queue).run(Arc::clone(store), has_ended).in_current_span());
        Self { task, end }
    }

    /// Waits a few seconds for the last attempt.
    pub(crate) async fn finish(self) {
        let Self { mut task, end } = self;
        drop(end);

        if tokio::time::timeout(FINISH_MAX, &mut task).await.is_err() {
            task.abort();
        }
    }
}
