//! Detects partitions that make no progress although they have records to write.
//!
//! A partition counts as stalled while its stored offset stays the same and a readable, committed record
//! follows it. Time does not count during an outage that a fault has announced with
//! [`StallWatcher::expect_outage`].

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use oncesink_test_support::kafka::Kafka;
use rdkafka::consumer::{BaseConsumer, Consumer};
use tokio::task::JoinHandle;

use crate::ledger::Ledger;
use crate::positions::Positions;
use crate::run::Direction;

/// The longest acceptable stall. A takeover needs the session timeout, plus five seconds if the owner is
/// frozen. This allows several times as much for a busy machine.
pub(crate) const BOUND: Duration = Duration::from_secs(45);
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
struct State {
    outages: AtomicUsize,
    ended: AtomicBool,
    stalls: Mutex<Stalls>,
}

/// The stalls that were observed.
#[derive(Debug, Default, Clone)]
pub(crate) struct Stalls {
    /// A message for each stall that exceeded the bound.
    pub(crate) idle: Vec<String>,
    /// The duration of the longest stall.
    pub(crate) longest: Duration,
}

/// The tasks that watch for stalls.
pub(crate) struct StallWatcher {
    state: Arc<State>,
    tasks: Vec<JoinHandle<()>>,
}

/// While this guard exists, no partition is expected to advance.
pub(crate) struct OutageGuard(Arc<State>);

impl Drop for OutageGuard {
    fn drop(&mut self) {
        self.0.outages.fetch_sub(1, Ordering::SeqCst);
    }
}

/// Measures the current stall of one partition.
#[derive(Debug, Default, Clone, Copy)]
struct Clock {
    stored: i64,
    stalled_for: Duration,
}

impl Clock {
    /// Accounts for the time that has passed, and returns how long the partition has been stalled.
    fn tick(&mut self, stored: i64, has_work: bool, passed: Duration, in_outage: bool) -> Duration {
        if stored != self.stored || !has_work {
            *self = Self { stored, stalled_for: Duration::ZERO };
        } else if !in_outage {
            self.stalled_for += passed;
        }
        self.stalled_for
    }
}

impl StallWatcher {
    /// Starts watching the topics of these ledgers.
    pub(crate) fn start(kafka: &Kafka, positions: &Positions, ledgers: &[&Arc<Ledger>]) -> Self {
        let state = Arc::<State>::default();
        let mut config = kafka.client_config();
        let consumer: BaseConsumer =
            config.set("isolation.level", "read_committed").create().expect("making a consumer");
        let consumer = Arc::new(consumer);

        let watch_topic = |ledger: &&Arc<Ledger>| {
            tokio::spawn(watch_topic(
                Arc::clone(&state),
                Arc::clone(&consumer),
                positions.clone(),
                Arc::clone(ledger),
            ))
        };
        Self { tasks: ledgers.iter().map(watch_topic).collect(), state }
    }

    /// Stops all clocks until the returned guard is dropped.
    pub(crate) fn expect_outage(&self) -> OutageGuard {
        self.state.outages.fetch_add(1, Ordering::SeqCst);
        OutageGuard(Arc::clone(&self.state))
    }

    /// Stops watching, and returns the observed stalls.
    pub(crate) async fn end(&mut self) -> Stalls {
        self.state.ended.store(true, Ordering::SeqCst);
        for task in self.tasks.drain(..) {
            task.await.expect("the watch");
        }
        self.state.stalls.lock().expect("the watch's lock").clone()
    }
}

async fn watch_topic(
    state: Arc<State>,
    consumer: Arc<BaseConsumer>,
    positions: Positions,
    ledger: Arc<Ledger>,
) {
    let topic = ledger.topic;
    let (mut clocks, mut stable) = (Vec::new(), Vec::new());
    let mut last = Instant::now();

    while !state.ended.load(Ordering::SeqCst) {
        // This is read before the requests, because they may block until the outage is over.
        let in_outage = state.outages.load(Ordering::SeqCst) > 0;
        tokio::time::sleep(POLL_INTERVAL).await;

        // The topic may have gained partitions.
        clocks.resize(ledger.partitions() as usize, Clock::default());
        stable.resize(clocks.len(), 0);
        stable = stable_ends(Arc::clone(&consumer), topic, stable).await;
        // If the database does not respond, the next round tries again.
        let Some(stored) = positions.of(&ledger).await else { continue };
        let (passed, in_outage) = (last.elapsed(), in_outage || state.outages.load(Ordering::SeqCst) > 0);
        last = Instant::now();

        for [partition, stored] in stored {
            let Some(clock) = clocks.get_mut(partition as usize) else { continue };
            // An outbox always has work, because the application writes continuously.
            let has_work = ledger.direction == Direction::Outbox
                || ledger.has(partition as i32, stored..stable[partition as usize]);
            let before = clock.stalled_for;
            let stalled_for = clock.tick(stored, has_work, passed, in_outage);

            let mut stalls = state.stalls.lock().expect("the watch's lock");
            stalls.longest = stalls.longest.max(stalled_for);
            if before < BOUND && stalled_for >= BOUND {
                stalls
                    .idle
                    .push(format!("{topic}/{partition} was stalled at {stored} for {stalled_for:.0?}"));
            }
        }
    }
}

/// Returns the last stable offset of each partition. It keeps the previous value if the leader does not
/// respond.
async fn stable_ends(consumer: Arc<BaseConsumer>, topic: &'static str, before: Vec<i64>) -> Vec<i64> {
    let ask = move || {
        let end = |(partition, before)| {
            consumer.fetch_watermarks(topic, partition, REQUEST_TIMEOUT).map_or(before, |(_, stable)| stable)
        };
        (0..).zip(before).map(end).collect()
    };
    tokio::task::spawn_blocking(ask).await.expect("asking for the ends")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stall_time_counts_only_with_waiting_records_and_outside_outages() {
        let second = Duration::from_secs(1);
        let mut clock = Clock::default();
        assert_eq!(clock.tick(0, true, second, false), second);
        assert_eq!(clock.tick(0, true, second, true), second, "an outage does not count");
        assert_eq!(clock.tick(0, true, second, false), 2 * second);
        assert_eq!(clock.tick(0, false, second, false), Duration::ZERO, "no record is waiting");
        assert_eq!(clock.tick(0, true, second, false), second);
        assert_eq!(clock.tick(5, true, second, false), Duration::ZERO, "the offset has advanced");
    }
}
