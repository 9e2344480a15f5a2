//! Writes 10,000 events per second, and measures how long each takes to reach a `read_committed` reader.
//!
//! An event contains the time at which it was passed to the database or the producer, so the latency includes
//! that first write.

use std::sync::Arc;
use std::time::{Duration, Instant};

use oncesink_test_support::events::{numbers, value};
use oncesink_test_support::kafka::Reader;

use crate::cost;

/// The number of events that are written together.
pub(super) const AT_ONCE: usize = 50;
const EVERY: Duration = Duration::from_millis(5);
const TIMES: u32 = 1_000;
/// The number of events in a round.
pub(super) const EVENTS: usize = AT_ONCE * TIMES as usize;
const TIMEOUT: Duration = Duration::from_secs(120);

/// Writes the events of one round. Each call of `write` must write [`AT_ONCE`] events with the given value.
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

/// Runs a round and reads its events. Returns the median latency and the 99th percentile in milliseconds.
pub(super) async fn measure(reader: &Arc<Reader>, write: impl AsyncFnMut(String)) -> [f64; 2] {
    let reader = Arc::clone(reader);
    let reading = tokio::task::spawn_blocking(move || {
        let (mut latencies, begin) = (Vec::new(), Instant::now());
        while latencies.len() < EVENTS {
            assert!(begin.elapsed() < TIMEOUT, "{} of {EVENTS} events have arrived", latencies.len());
            let read = reader.next(Duration::from_secs(1));
            latencies.extend(read.map(|read| cost::now() * 1e3 - numbers(read.value_text()).1 as f64 / 1e3));
        }
        latencies
    });

    offer(write).await;
    let mut latencies = reading.await.expect("the reader");
    latencies.sort_by(f64::total_cmp);
    [latencies[EVENTS / 2], latencies[EVENTS * 99 / 100]]
}
