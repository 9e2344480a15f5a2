//! Provides a monitor that polls the database to measure how long each stored offset stalls.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use oncesink_test_support::Stopwatch;
use oncesink_test_support::postgres::Schema;
use tokio::task::JoinHandle;

const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// A background task that polls the stored offsets.
pub(crate) struct StallMonitor {
    stop: Arc<AtomicBool>,
    task: JoinHandle<Vec<Duration>>,
}

impl StallMonitor {
    /// Starts polling.
    pub(crate) fn start(schema: &Schema) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let stopped = Arc::clone(&stop);
        let schema = schema.clone();

        let task = tokio::spawn(async move {
            let mut last: Vec<(i64, Stopwatch)> = Vec::new();
            let mut longest: Vec<Duration> = Vec::new();
            while !stopped.load(Ordering::Relaxed) {
                let offsets: Vec<i64> =
                    schema.column("SELECT last_offset FROM kafka_offsets ORDER BY partition_id").await;
                last.resize_with(offsets.len(), || (-1, Stopwatch::start()));
                longest.resize(offsets.len(), Duration::ZERO);
                for ((offset, last), longest) in offsets.into_iter().zip(&mut last).zip(&mut longest) {
                    *longest = last.1.elapsed().max(*longest);
                    if offset != last.0 {
                        *last = (offset, Stopwatch::start());
                    }
                }
                tokio::time::sleep(POLL_INTERVAL).await;
            }
            longest
        });

        Self { stop, task }
    }

    /// Stops polling, and returns the longest stall of each partition in partition order. The time between
    /// two produced records also counts as a stall.
    pub(crate) async fn longest_stalls(self) -> Vec<Duration> {
        self.stop.store(true, Ordering::Relaxed);
        self.task.await.expect("the polling task")
    }
}
