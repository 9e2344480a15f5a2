//! Starts a failed sink again while other sinks keep its process alive.
//!
//! Invariant: once all sinks have failed, they all end, so that the process exits and its manager notices.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::watch;

use crate::model::error::FailureCause;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::shutdown_requested;
use crate::runtime::supervisor::sinks::SinkOutcome;

const FIRST_DELAY: Duration = Duration::from_secs(2);
/// The longest delay. A sink that has run for this long starts again with the first one.
const DELAY_MAX: Duration = Duration::from_secs(300);

/// Counts a sink among those that are starting or running, until it is dropped.
pub(super) struct ActiveSink(watch::Sender<usize>);

impl ActiveSink {
    pub(super) fn new(count: &watch::Sender<usize>) -> Self {
        count.send_modify(|count| *count += 1);
        Self(count.clone())
    }
}

impl Drop for ActiveSink {
    fn drop(&mut self) {
        self.0.send_modify(|count| *count -= 1);
    }
}

/// Runs a sink, and starts it again after each failure. Returns its last outcome.
pub(super) async fn run_with_restarts<F: Future<Output = SinkOutcome>>(
    name: Arc<str>,
    live: Arc<LiveSink>,
    mut active: ActiveSink,
    mut shutdown: watch::Receiver<bool>,
    mut start: impl FnMut() -> F,
) -> SinkOutcome {
    let count = active.0.clone();
    let mut active_sinks = count.subscribe();
    let mut delay = FIRST_DELAY;
    let mut began = Instant::now();
    let mut outcome = start().await;

    loop {
        drop(active);
        let (SinkOutcome::Refused(failure) | SinkOutcome::Fatal(failure)) = &outcome else { return outcome };
        if failure.has_cause(FailureCause::UnsafeToRestart) || *count.borrow() == 0 || *shutdown.borrow() {
            return outcome;
        }

        if began.elapsed() >= DELAY_MAX {
            delay = FIRST_DELAY;
        }
        live.end(&outcome);
        tracing::error!("{name}: ended: {failure}; starting it again in {} s", delay.as_secs());
        tokio::select! {
            () = tokio::time::sleep(delay) => {}
            () = shutdown_requested(&mut shutdown) => return outcome,
            _ = active_sinks.wait_for(|count| *count == 0) => return outcome,
        }

        delay = (delay * 2).min(DELAY_MAX);
        began = Instant::now();
        active = ActiveSink::new(&count);
        let next = start().await;

        // A sink that is stopped before it has passed its startup checks still counts as failed.
        if live.started().is_ok() || !matches!(next, SinkOutcome::Stopped) {
            outcome = next;
        }
    }
}
