//! Delays writes with a trigger, so that the rows do not run out before all faults have happened. The same
//! delay applies to every contender.
//!
//! As a result, a transaction is open nearly all the time, so a kill can hit one.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use crate::contender::Contender;

/// The range of the delay for each transaction, while faults remain.
const SHORTEST_MS: i64 = 60;
const LONGEST_MS: i64 = 250;
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The share of the faults that have happened, in thousandths.
#[derive(Debug, Default)]
pub(crate) struct Progress(AtomicU32);

impl Progress {
    pub(crate) fn set(&self, done: usize, total: usize) {
        self.0.store((1000 * done / total.max(1)) as u32, Ordering::Relaxed);
    }

    fn get(&self) -> i64 {
        self.0.load(Ordering::Relaxed).into()
    }
}

/// Adjusts the delay so that the fastest partition keeps pace with the faults. This function never returns.
///
/// The faults may use 70 % of the rows. The rest is reserved for the time after them, so that no partition
/// runs out even if its owner is the fastest.
pub(crate) async fn pace(contender: &Contender, progress: &Progress) {
    loop {
        let written = contender.written().await;
        let shares =
            written.iter().zip(0..).map(|(seq, partition)| 1000 * seq / contender.orders.of(partition));
        let ahead = shares.max().unwrap_or(0) - progress.get() * 7 / 10;
        let ms = (SHORTEST_MS + ahead * 10).clamp(SHORTEST_MS, LONGEST_MS);
        set(contender, ms).await;
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Removes the delay.
pub(crate) async fn disable(contender: &Contender) {
    set(contender, 0).await;
}

async fn set(contender: &Contender, ms: i64) {
    contender.execute(&(contender.dialect().set_delay)(ms)).await;
}
