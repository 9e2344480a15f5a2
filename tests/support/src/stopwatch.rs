//! Measures a delay in a way that allows for a busy machine.
//!
//! Prefer to assert a state, an order or a count. A [`Stopwatch`] is for a limit that follows from a constant of
//! the product, which a test cannot configure.

use std::time::{Duration, Instant};

/// How many times slower a stopwatch runs while processes are waiting for a CPU. It does not stop, so that a
/// limit still applies on a machine that is always busy.
const SLOWDOWN: u32 = 5;

/// A clock that runs more slowly while processes are waiting for a CPU. It measures the real time on an idle
/// machine, and on a kernel without pressure stall information.
#[derive(Debug)]
pub struct Stopwatch {
    started_at: Instant,
    initial_cpu_wait: Option<Duration>,
}

impl Stopwatch {
    /// Starts measuring.
    pub fn start() -> Self {
        Self { started_at: Instant::now(), initial_cpu_wait: total_cpu_wait() }
    }

    /// Returns the measured time, which is never longer than the real time.
    pub fn elapsed(&self) -> Duration {
        let real = self.started_at.elapsed();
        let busy = match (self.initial_cpu_wait, total_cpu_wait()) {
            (Some(initial), Some(current)) => current.saturating_sub(initial).min(real),
            _ => Duration::ZERO,
        };

        real - busy + busy / SLOWDOWN
    }
}

/// Returns the time since boot during which some process was waiting for a CPU.
fn total_cpu_wait() -> Option<Duration> {
    let pressure = std::fs::read_to_string("/proc/pressure/cpu").ok()?;
    let line = pressure.lines().find(|line| line.starts_with("some "))?;
    let (_, microseconds) = line.split_once("total=")?;
    microseconds.parse().ok().map(Duration::from_micros)
}
