//! Measures the speed of one run of the command on any database.
//!
//! Not every database records commit times, so the stored offsets are polled every few milliseconds. The
//! speed is measured between the first and the last observed change, which excludes starting the process and
//! joining the group.

use std::convert::Infallible;
use std::time::Duration;

use crate::{cost, process};

/// The pause between two reads of the stored offsets.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

pub(crate) struct Run {
    pub(crate) rows_per_second: f64,
    /// The CPU time per row, in microseconds.
    pub(crate) cpu: f64,
    pub(crate) peak_mb: f64,
}

/// Creates the internal tables, and runs to the end of a topic with `rows` records. `stored` must return the
/// sum of the stored offsets.
pub(crate) async fn run(config: &str, rows: u64, stored: impl AsyncFnMut() -> i64) -> Run {
    let binary = process::built();
    process::run(&binary, config, &["migrate"]).await;

    let mut seen = Vec::new();
    let watched = tokio::select! {
        watched = process::run(&binary, config, &["run", "--until-end"]) => watched,
        never = watch(stored, &mut seen) => match never {},
    };

    let (Some(first), Some(last)) = (seen.first(), seen.last()) else { panic!("no commit was seen") };
    // The last commits may have happened after the last poll.
    let counted = (last.1 - first.1) as f64;
    assert!(counted > 0.5 * rows as f64, "only {counted} of {rows} rows were observed");

    let threads = cost::within(&watched.samples, first.0, last.0);
    Run {
        rows_per_second: counted / (last.0 - first.0),
        cpu: threads.values().sum::<f64>() * 1e6 / counted,
        peak_mb: watched.samples.last().map_or(0.0, |sample| sample.peak_mb),
    }
}

/// Records each change of the stored offsets with its time.
async fn watch(mut stored: impl AsyncFnMut() -> i64, seen: &mut Vec<(f64, i64)>) -> Infallible {
    loop {
        let stored = stored().await;
        if stored > seen.last().map_or(0, |(_, stored)| *stored) {
            seen.push((cost::now(), stored));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
