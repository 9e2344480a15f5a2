//! Deletes the expired event ids of `dedupe`, in chunks.
//!
//! Invariant: an id's age is measured against the time until which the sink's topics are complete, not
//! against the clock. After a week without a sink, duplicates of its last records may still be waiting in
//! Kafka. Deleting must not take more than a tenth of the time.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::clients::kafka::TopicState;
use crate::model::error::{Class, Failure};
use crate::model::inbox::{self, DedupeOptions};
use crate::model::record::TopicPartition;
use crate::model::store::Store;
use crate::runtime::supervisor::preflight::StartupCheckReport;
use crate::runtime::supervisor::starts::from_kafka;
use crate::runtime::supervisor::watch::SharedWatchList;

/// The number of ids that one transaction deletes.
const CHUNK_SIZE: u64 = 10_000;
/// The timeout for deleting one chunk. After a timeout, the next round tries again.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) struct EventIdExpiry<S> {
    store: Arc<S>,
    checked: Arc<StartupCheckReport>,
    window: Duration,
}

impl<S: Store> EventIdExpiry<S> {
    pub(super) fn new(dedupe: &DedupeOptions, store: &Arc<S>, checked: &Arc<StartupCheckReport>) -> Self {
        Self { store: Arc::clone(store), checked: Arc::clone(checked), window: dedupe.window }
    }

    /// Runs rounds until the task is aborted. If there are several processes, only the one that has the
    /// sink's first partition deletes.
    pub(super) async fn watch(self, watch_list: SharedWatchList) {
        let every = (self.window / 10).clamp(Duration::from_secs(1), Duration::from_secs(30));
        let mut is_logged = false;
        loop {
            tokio::time::sleep(every).await;
            let failure = self.round(|first| watch_list.get().places.contains_key(first)).await.err();
            if let Some(failure) = failure.as_ref().filter(|_| !is_logged) {
                self.log_failure(failure);
            }
            is_logged = failure.is_some();
        }
    }

    /// Runs one round after a run with `until_end`, which may have been too short for a regular round.
    pub(super) async fn finish(self) {
        if let Err(failure) = self.round(|_| true).await {
            self.log_failure(&failure);
        }
    }

    fn log_failure(&self, failure: &Failure) {
        tracing::warn!(
            "{}: expired event ids could not be deleted and are kept until the next attempt: {failure}",
            self.checked.identity.sink
        );
    }

    async fn round(&self, is_ours: impl Fn(&TopicPartition) -> bool) -> Result<(), Failure> {
        loop {
            let began = Instant::now();
            let late = |_| Failure::new(Class::Timeout, "no answer in time");
            if tokio::time::timeout(CHUNK_TIMEOUT, self.delete_chunk(&is_ours)).await.map_err(late)??
                < CHUNK_SIZE
            {
                return Ok(());
            }
            tokio::time::sleep(began.elapsed() * 9).await;
        }
    }

    async fn delete_chunk(&self, is_ours: impl Fn(&TopicPartition) -> bool) -> Result<u64, Failure> {
        let StartupCheckReport { monitor, subscription, .. } = &*self.checked;
        let facts = monitor.poll_topics(&subscription.topics()).await.map_err(from_kafka)?;
        // A topic that does not exist holds no duplicates, and would never become complete.
        let there = facts.iter().filter(|topic| !matches!(topic.state, TopicState::Unknown));
        let topics: Vec<&str> = there.map(|topic| &*topic.name).collect();
        if !topics.iter().min().is_some_and(|first| is_ours(&TopicPartition::new(*first, 0))) {
            return Ok(0);
        }
        inbox::of(&*self.store)?.forget(&topics, self.window, CHUNK_SIZE).await
    }
}
