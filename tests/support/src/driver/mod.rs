//! The processes, faults and queries that the programs `million` and `torture` share. Each program has its
//! own schedule of faults and its own verdict.

mod command;
pub mod faults;
mod instances;
mod server;
pub mod sql;

use std::fmt;
use std::time::{Duration, Instant};

pub use command::{migrate, oncesink};
pub use instances::{Instance, InstanceGroup, Launcher};
pub use server::{Server, Urls};

/// The deadline of each wait. It is far more than any step needs on a busy machine.
pub const STEP_TIMEOUT: Duration = Duration::from_secs(90);

/// The reason why a step or a fault did not happen as planned.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StepError(pub String);

impl fmt::Display for StepError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Polls until a condition holds, or until [`STEP_TIMEOUT`] has passed. `what` states the condition.
pub async fn until(
    what: &str,
    interval: Duration,
    mut holds: impl AsyncFnMut() -> bool,
) -> Result<(), StepError> {
    let start = Instant::now();
    while !holds().await {
        if start.elapsed() > STEP_TIMEOUT {
            return Err(StepError(format!("not seen within {:?}: {what}", STEP_TIMEOUT)));
        }
        tokio::time::sleep(interval).await;
    }
    Ok(())
}
