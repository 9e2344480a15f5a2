//! Runs the work that handlers have registered for after their commit.
//!
//! Invariant: a writer never waits for this work. It runs on a thread of its own, so that even work that
//! blocks cannot hold up the runtime. If too much of it is waiting, further work is dropped.

use std::panic::AssertUnwindSafe;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures_util::{FutureExt, StreamExt, stream};
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tracing::Instrument;

use crate::model::batch::Batch;

/// The number of pieces of work that may be waiting or running.
const PENDING_MAX: u32 = 50_000;
const RUNNING_MAX: usize = 64;
/// How long a sink that ends waits for its remaining work.
const FINISH_MAX: Duration = Duration::from_secs(5);

/// Work for after a commit. Its error is logged.
pub type AfterCommit = Pin<Box<dyn Future<Output = Result<(), String>> + Send>>;

type Sender = mpsc::UnboundedSender<(AfterCommit, OwnedSemaphorePermit)>;

/// The pending work of one sink.
#[derive(Debug)]
pub struct AfterCommitQueue {
    /// The name of the sink, for messages.
    sink: Arc<str>,
    runtime: Handle,
    timeout: Duration,
    room: Arc<Semaphore>,
    is_overflowing: AtomicBool,
    /// The thread starts with the first work, and ends after this has been dropped.
    sender: OnceLock<Sender>,
}

impl AfterCommitQueue {
    /// Creates a queue whose work uses the current runtime, and is cancelled after `timeout`.
    pub fn new(sink: &str, timeout: Duration) -> Self {
        Self {
            sink: sink.into(),
            runtime: Handle::current(),
            timeout,
            room: Arc::new(Semaphore::new(PENDING_MAX as usize)),
            is_overflowing: AtomicBool::new(false),
            sender: OnceLock::new(),
        }
    }

    /// Starts the work of a batch that has been committed.
    pub fn start(&self, batch: &Batch) {
        let mut dropped = 0;
        for work in batch.replace_after_commit(Vec::new()) {
            let sender = self.sender.get_or_init(|| self.start_thread());
            let permit = Arc::clone(&self.room).try_acquire_owned();
            if !permit.is_ok_and(|permit| sender.send((work, permit)).is_ok()) {
                dropped += 1;
            }
        }

        let was_overflowing = self.is_overflowing.swap(dropped > 0, Ordering::Relaxed);
        if dropped > 0 && !was_overflowing {
            tracing::warn!(
                "{}: the work of after_commit does not keep up, so new work is dropped. Writing continues",
                self.sink
            );
        }
    }

    /// Waits a few seconds for the pending work.
    pub async fn finish(&self) {
        if tokio::time::timeout(FINISH_MAX, self.room.acquire_many(PENDING_MAX)).await.is_err() {
            let pending = PENDING_MAX as usize - self.room.available_permits();
            tracing::warn!(
                pending,
                "{}: work of after_commit has not finished, and may be omitted",
                self.sink
            );
        }
    }

    fn start_thread(&self) -> Sender {
        let (sender, mut receiver): (Sender, _) = mpsc::unbounded_channel();
        let runtime = self.runtime.clone();
        let timeout = self.timeout;
        let sink = Arc::clone(&self.sink);

        let pending = stream::poll_fn(move |context| receiver.poll_recv(context));
        let running = pending.for_each_concurrent(RUNNING_MAX, move |(work, permit)| {
            run(Arc::clone(&sink), work, timeout).map(move |()| drop(permit))
        });
        let running = running.in_current_span();

        let thread = std::thread::Builder::new().name("after-commit".to_owned());
        if let Err(error) = thread.spawn(move || runtime.block_on(running)) {
            tracing::error!("the thread for after_commit cannot be started: {error}");
        }
        sender
    }
}

async fn run(sink: Arc<str>, work: AfterCommit, timeout: Duration) {
    let problem = match tokio::time::timeout(timeout, AssertUnwindSafe(work).catch_unwind()).await {
        Ok(Ok(Ok(()))) => return,
        Ok(Ok(Err(error))) => format!("failed: {error}"),
        Ok(Err(_)) => "panicked".to_owned(),
        Err(_) => "did not finish within the option timeout".to_owned(),
    };
    tracing::warn!("{sink}: the work of after_commit {problem}. It is not repeated");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn work_beyond_the_limit_is_dropped_while_earlier_work_hangs() {
        let queue = AfterCommitQueue::new("orders", Duration::from_secs(600));
        let gate = Arc::new(Semaphore::new(0));
        let hanging = |_| -> AfterCommit {
            let gate = Arc::clone(&gate);
            Box::pin(async move {
                drop(gate.acquire().await);
                Ok(())
            })
        };
        let batch = Batch::new(Vec::new());
        batch.replace_after_commit((0..PENDING_MAX + 500).map(hanging).collect());

        queue.start(&batch);
        assert_eq!(Arc::strong_count(&gate), PENDING_MAX as usize + 1);

        gate.close();
        drop(queue.room.acquire_many(PENDING_MAX).await);
        assert_eq!(Arc::strong_count(&gate), 1);
    }
}
