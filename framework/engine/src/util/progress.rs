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

/// Works like [`tokio::time::timeout`], but the time starts again whenever the future calls
/// [`note_progress`].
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

/// Says that the database has answered for one of possibly many tables. It has no effect without a time
/// limit.
pub fn note_progress() {
    let _ = STEP_BEGAN.try_with(|began| began.set(Instant::now()));
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: Duration = Duration::from_millis(5);

    /// Takes steps for ten times the limit.
    async fn many_steps() {
        let began = Instant::now();
        while began.elapsed() < 10 * LIMIT {
            note_progress();
            tokio::task::yield_now().await;
        }
    }

    #[tokio::test]
    async fn steps_may_take_longer_than_the_limit_together() {
        assert!(timeout_for_each_step(LIMIT, many_steps()).await.is_ok());
    }

    #[tokio::test]
    async fn a_step_that_never_ends_is_cancelled() {
        let hanging = async {
            many_steps().await;
            std::future::pending::<()>().await;
        };

        assert!(timeout_for_each_step(LIMIT, hanging).await.is_err());
    }
}
