//! A steady 10,000 events a second, and how long each takes to a `read_committed` reader.
//!
//! An event bears the time at which it was handed to its database or producer, so the insert or the first hop counts too.

use std::sync::Arc;
use std::time::{Duration, Instant};

use oncesink_test_support::events::{numbers, value};
use oncesink_test_support::kafka::Reader;

use crate::cost;

/// Events that are written together, and how often.
pub(super) const AT_ONCE: usize = 50;
const EVERY: Duration = Duration::from_millis(5);
const TIMES: u32 = 1_000;
/// Of a round.
pub(super) const EVENTS: usize = AT_ONCE * TIMES as usize;
const PATIENCE: Duration = Duration::from_secs(120);

/// A round: `write` is to write [`AT_ONCE`] events with the value that it is given.
pub(super) async fn offer(mut write: impl AsyncFnMut(String)) {
    let (mut ticks, begin) = (tokio::time::interval(EVERY), Instant::now());
    for _ in 0..TIMES {
        ticks.tick().await;
        write(value(0, (cost::now() * 1e6) as i64)).await;
    }
    if begin.elapsed() > EVERY * TIMES * 21 / 20 {
        eprintln!("this round offered only {:.0} events/s", EVENTS as f64 / begin.elapsed().as_secs_f64());
    }
}

/// The same, until all has been read; gives the median and the 99th percentile in milliseconds.
pub(super) async fn measure(reader: &Arc<Reader>, write: impl AsyncFnMut(String)) -> [f64; 2] {
    let reader = Arc::clone(reader);
    let reading = tokio::task::spawn_blocking(move || {
        let (mut took, begin) = (Vec::new(), Instant::now());
        while took.len() < EVENTS {
            assert!(begin.elapsed() < PATIENCE, "{} of {EVENTS} events have come", took.len());
            let read = reader.next(Duration::from_secs(1));
            took.extend(read.map(|read| cost::now() * 1e3 - numbers(read.value_text()).1 as f64 / 1e3));
        }
        took
    });
    offer(write).await;
    let mut took = reading.await.expect("the reader");
    took.sort_by(f64::total_cmp);
    [took[EVENTS / 2], took[EVENTS * 99 / 100]]
}
