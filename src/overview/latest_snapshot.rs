//! Hands the latest snapshot from the collector to any number of requests.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::{Notify, watch};
use tokio::time::Instant;

use super::snapshot::StatusSnapshot;

/// How long a request waits for a snapshot. Prometheus gives up after 10 seconds by default.
const WAIT: Duration = Duration::from_secs(9);
/// How long the collector of `run` continues after the last request.
const WATCHED_FOR: Duration = Duration::from_secs(30);

#[derive(Default)]
pub(crate) struct LatestSnapshot {
    /// The snapshot, and when it was published.
    latest: watch::Sender<Option<(Arc<StatusSnapshot>, Instant)>>,
    requested_at: Mutex<Option<Instant>>,
    requested: Notify,
}

impl LatestSnapshot {
    /// Returns the latest snapshot, or waits for the next one if it has expired.
    pub(crate) async fn current(&self) -> Option<Arc<StatusSnapshot>> {
        *self.requested_at.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
        self.requested.notify_one();
        let mut receiver = self.latest.subscribe();
        let current = receiver.wait_for(|latest| {
            latest.as_ref().is_some_and(|(snapshot, published)| {
                published.elapsed() < Duration::from_millis(snapshot.stale_after_ms)
            })
        });
        let latest = tokio::time::timeout(WAIT, current).await.ok()?.ok()?;
        latest.as_ref().map(|(snapshot, _)| Arc::clone(snapshot))
    }

    /// Returns the time since the latest snapshot was published.
    pub(crate) fn age(&self) -> Duration {
        self.latest.borrow().as_ref().map_or(Duration::ZERO, |(_, published)| published.elapsed())
    }

    pub(super) fn publish(&self, snapshot: StatusSnapshot) {
        self.latest.send_replace(Some((Arc::new(snapshot), Instant::now())));
    }

    /// Makes requests wait for the next snapshot.
    pub(super) fn clear(&self) {
        self.latest.send_replace(None);
    }

    pub(super) fn is_watched(&self) -> bool {
        let requested_at = *self.requested_at.lock().unwrap_or_else(PoisonError::into_inner);
        requested_at.is_some_and(|at| at.elapsed() < WATCHED_FOR)
    }

    /// Waits for a request. It may also return for a request that came earlier.
    pub(super) async fn requested(&self) {
        self.requested.notified().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::overview::assess::tests::troubled;

    #[tokio::test]
    async fn an_expired_snapshot_is_never_served() {
        let latest_snapshot = LatestSnapshot::default();
        assert!(!latest_snapshot.is_watched());
        latest_snapshot.publish(StatusSnapshot { stale_after_ms: 0, ..troubled("expired") });
        let replace = async {
            latest_snapshot.requested().await;
            latest_snapshot.publish(troubled("current"));
        };
        let (served, ()) = tokio::join!(latest_snapshot.current(), replace);
        assert_eq!(served.unwrap().sinks[0].name, "current");
        assert!(latest_snapshot.is_watched());
    }
}
