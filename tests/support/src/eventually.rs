//! Polling with a deadline, the only way that these tests wait for something.

use std::fmt::Debug;
use std::future::Future;
use std::time::{Duration, Instant};

/// Returns the pause before the next poll. It grows with the time waited, which adds little delay and spares
/// the servers: a dozen tests that each count rows fifty times a second occupy a whole core.
/// An expensive poll, such as one that runs a command, is followed by a longer pause from the start.
fn pause(waited: Duration, last_poll: Duration) -> Duration {
    (waited / 20).max(last_poll).clamp(Duration::from_millis(20), Duration::from_millis(150))
}

/// Calls `poll` at least once, and until it returns `Some`.
///
/// # Panics
/// When `deadline` has passed.
#[track_caller]
pub fn eventually<T, F, PollFuture>(deadline: Duration, mut poll: F) -> impl Future<Output = T>
where
    F: FnMut() -> PollFuture,
    PollFuture: Future<Output = Option<T>>,
{
    let caller = std::panic::Location::caller();
    async move {
        let start = Instant::now();
        loop {
            let poll_start = Instant::now();
            if let Some(found) = poll().await {
                return found;
            }
            assert!(start.elapsed() < deadline, "not seen within {deadline:?}, waited for at {caller}");
            tokio::time::sleep(pause(start.elapsed(), poll_start.elapsed())).await;
        }
    }
}

/// Calls `poll` until its result satisfies `wanted`, and returns that result.
///
/// # Panics
/// When `deadline` has passed; the message shows the last value seen.
#[track_caller]
pub fn eventually_within<T, F, PollFuture>(
    deadline: Duration,
    mut poll: F,
    wanted: impl Fn(&T) -> bool,
) -> impl Future<Output = T>
where
    T: Debug,
    F: FnMut() -> PollFuture,
    PollFuture: Future<Output = T>,
{
    let caller = std::panic::Location::caller();
    async move {
        let start = Instant::now();
        loop {
            let poll_start = Instant::now();
            let seen = poll().await;
            if wanted(&seen) {
                return seen;
            }
            assert!(
                start.elapsed() < deadline,
                "not seen within {deadline:?}, waited for at {caller}; last seen: {seen:?}"
            );
            tokio::time::sleep(pause(start.elapsed(), poll_start.elapsed())).await;
        }
    }
}
