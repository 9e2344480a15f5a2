//! How long something waits before it is tried again.

use std::time::Duration;

const MAX: Duration = Duration::from_secs(5);

/// `first`, then twice as long each time, up to 5 s; with jitter, so that those who failed together do not try again together.
pub(crate) fn back_off(first: Duration, attempts: u32) -> Duration {
    first.saturating_mul(1 << attempts.min(10)).min(MAX).mul_f64(rand::random_range(0.5..1.0))
}
