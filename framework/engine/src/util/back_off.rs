//! Computes the delay before a retry.

use std::time::Duration;

pub(crate) const MAX: Duration = Duration::from_secs(5);

/// Returns a delay that starts at `first` and doubles with each attempt, up to 5 s. It has jitter, so that
/// callers that failed together do not retry together.
pub(crate) fn back_off(first: Duration, attempts: u32) -> Duration {
    first.saturating_mul(1 << attempts.min(10)).min(MAX).mul_f64(rand::random_range(0.5..1.0))
}
