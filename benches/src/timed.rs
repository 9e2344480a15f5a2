//! The speed of one run of the command, on any database.
//!
//! Not all keep commit times. So the stored offsets are read every few milliseconds while the command runs: what was written between the first and the
//! last change that was seen is divided by the time between them, and neither the start of the process nor the join of the group counts.

use std::convert::Infallible;
use std::time::Duration;

use crate::{cost, process};

/// Between two looks at the stored offsets.
const LOOK_EVERY: Duration = Duration::from_millis(5);

pub(crate) struct Run {
    pub(crate) rows_per_second: f64,
    /// Microseconds a row.
    pub(crate) cpu: f64,
    pub(crate) peak_mb: f64,
}

/// Makes our tables and runs to the end of a topic of `rows` records. `stored` gives the sum of the stored offsets.
pub(crate) async fn run(config: &str, rows: u64, stored: impl AsyncFnMut() -> i64) -> Run {
    let binary = process::built();
    process::run(&binary, config, &["migrate"]).await;
    let mut seen = Vec::new();
    let watched = tokio::select! {
        watched = process::run(&binary, config, &["run", "--until-end"]) => watched,
        never = watch(stored, &mut seen) => match never {},
    };
    let (Some(first), Some(last)) = (seen.first(), seen.last()) else { panic!("no commit was seen") };
    // The last commits may have come after the last look.
    let counted = (last.1 - first.1) as f64;
    assert!(counted > 0.5 * rows as f64, "only {counted} of {rows} rows were seen to come");
    let threads = cost::within(&watched.samples, first.0, last.0);
    Run {
        rows_per_second: counted / (last.0 - first.0),
        cpu: threads.values().sum::<f64>() * 1e6 / counted,
        peak_mb: watched.samples.last().map_or(0.0, |sample| sample.peak_mb),
    }
}

/// Keeps each change of the stored offsets, with its time.
async fn watch(mut stored: impl AsyncFnMut() -> i64, seen: &mut Vec<(f64, i64)>) -> Infallible {
    loop {
        let stored = stored().await;
        if stored > seen.last().map_or(0, |(_, stored)| *stored) {
            seen.push((cost::now(), stored));
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}
