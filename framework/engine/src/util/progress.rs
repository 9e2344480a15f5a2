//! A time limit that applies to each step of a task, so that a sink can open any number of tables.

use std::cell::Cell;
use std::pin::pin;
use std::time::Duration;

use tokio::time::error::Elapsed;
use tokio::time::{Instant, timeout_at};

tokio::task_local! {
    /// The time at which the current step began.
    static STEP_BEGAN: Cell<Instant>;
}

/// Works like [`tokio::time::timeout`], but the time starts again whenever the future calls [`note_progress`].
pub(crate) async fn timeout_for_each_step<T>(
    limit: Duration,
    future: impl Future<Output = T>,
) -> Result<T, Elapsed> {
    let steps = async {
        let mut future = pin!(future);
        loop {
            let began = STEP_BEGAN.with(Cell::get);
            match timeout_at(began + limit, &mut future).await {
                Err(_) if STEP_BEGAN.with(Cell::get) > began => {}
                result => return result,
            }
        }
    };
    STEP_BEGAN.scope(Cell::new(Instant::now()), steps).await
}

/// Says that the database has answered for one of possibly many tables. It has no effect without a time limit.
pub fn note_progress() {
    let _ = STEP_BEGAN.try_with(|began| began.set(Instant::now()));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn many_short_steps_pass_and_one_long_step_fails() {
        for (longest, expected) in [(59, Ok(100)), (61, Err(()))] {
            let steps = async {
                for nth in 0..100 {
                    tokio::time::sleep(Duration::from_secs(if nth == 50 { longest } else { 10 })).await;
                    note_progress();
                }
                100
            };

            assert_eq!(timeout_for_each_step(Duration::from_secs(60), steps).await.map_err(drop), expected);
        }
    }
}
