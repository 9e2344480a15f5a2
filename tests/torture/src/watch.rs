//! Looks all the time whether a partition stands still although records wait for it.
//!
//! A partition's clock runs while its stored offset does not move and a record that counts, and that Kafka gives out, lies behind it; not while a fault keeps everything
//! from flowing, which says so by [`Watch::excuse`].

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use oncesink_test_support::kafka::Kafka;
use rdkafka::consumer::{BaseConsumer, Consumer};
use tokio::task::JoinHandle;

use crate::ledger::Ledger;
use crate::positions::Positions;
use crate::run::Direction;

/// Longer than any takeover: the session timeout, five seconds for a frozen holder, and several times that for a busy machine.
pub(crate) const BOUND: Duration = Duration::from_secs(45);
const LOOK_EVERY: Duration = Duration::from_secs(1);
const CALL: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
struct State {
    excuses: AtomicUsize,
    ended: AtomicBool,
    found: Mutex<Found>,
}

/// What was seen.
#[derive(Debug, Default, Clone)]
pub(crate) struct Found {
    /// Partitions that stood still beyond the bound, each time.
    pub(crate) idle: Vec<String>,
    /// The longest time that one stood still.
    pub(crate) longest: Duration,
}

/// The one who looks.
pub(crate) struct Watch {
    state: Arc<State>,
    tasks: Vec<JoinHandle<()>>,
}

/// While it lives, nobody is expected to move.
pub(crate) struct Excuse(Arc<State>);

impl Drop for Excuse {
    fn drop(&mut self) {
        self.0.excuses.fetch_sub(1, Ordering::SeqCst);
    }
}

/// One partition's clock.
#[derive(Debug, Default, Clone, Copy)]
struct Clock {
    stored: i64,
    still: Duration,
}

impl Clock {
    /// Time has passed; gives how long the partition has stood still.
    fn tick(&mut self, stored: i64, waits: bool, passed: Duration, excused: bool) -> Duration {
        if stored != self.stored || !waits {
            *self = Self { stored, still: Duration::ZERO };
        } else if !excused {
            self.still += passed;
        }
        self.still
    }
}

impl Watch {
    /// Looks at the topics of these ledgers.
    pub(crate) fn start(kafka: &Kafka, positions: &Positions, ledgers: &[&Arc<Ledger>]) -> Self {
        let state = Arc::<State>::default();
        let mut config = kafka.client_config();
        let consumer: BaseConsumer =
            config.set("isolation.level", "read_committed").create().expect("making a consumer");
        let consumer = Arc::new(consumer);
        let look = |ledger: &&Arc<Ledger>| {
            tokio::spawn(look(
                Arc::clone(&state),
                Arc::clone(&consumer),
                positions.clone(),
                Arc::clone(ledger),
            ))
        };
        Self { tasks: ledgers.iter().map(look).collect(), state }
    }

    /// Stops all clocks for as long as what is returned lives.
    pub(crate) fn excuse(&self) -> Excuse {
        self.state.excuses.fetch_add(1, Ordering::SeqCst);
        Excuse(Arc::clone(&self.state))
    }

    /// Looks no more; gives what was seen.
    pub(crate) async fn end(&mut self) -> Found {
        self.state.ended.store(true, Ordering::SeqCst);
        for task in self.tasks.drain(..) {
            task.await.expect("the watch");
        }
        self.state.found.lock().expect("the watch's lock").clone()
    }
}

async fn look(state: Arc<State>, consumer: Arc<BaseConsumer>, positions: Positions, ledger: Arc<Ledger>) {
    let topic = ledger.topic;
    let (mut clocks, mut stable) = (Vec::new(), Vec::new());
    let mut last = Instant::now();
    while !state.ended.load(Ordering::SeqCst) {
        // Before the questions, which may wait for whatever the excuse was for.
        let excused = state.excuses.load(Ordering::SeqCst) > 0;
        tokio::time::sleep(LOOK_EVERY).await;
        // Topics grow.
        clocks.resize(ledger.partitions() as usize, Clock::default());
        stable.resize(clocks.len(), 0);
        stable = stable_ends(Arc::clone(&consumer), topic, stable).await;
        // A database that does not answer is looked at again.
        let Some(stored) = positions.of(&ledger).await else { continue };
        let (passed, excused) = (last.elapsed(), excused || state.excuses.load(Ordering::SeqCst) > 0);
        last = Instant::now();
        for [partition, stored] in stored {
            let Some(clock) = clocks.get_mut(partition as usize) else { continue };
            // An application writes all the time.
            let waits = ledger.direction == Direction::Outbox
                || ledger.has(partition as i32, stored..stable[partition as usize]);
            let before = clock.still;
            let still = clock.tick(stored, waits, passed, excused);
            let mut found = state.found.lock().expect("the watch's lock");
            found.longest = found.longest.max(still);
            if before < BOUND && still >= BOUND {
                found.idle.push(format!("{topic}/{partition} stood still at {stored} for {still:.0?}"));
            }
        }
    }
}

/// Where each partition ends for readers of committed records; as before where its leader does not answer.
async fn stable_ends(consumer: Arc<BaseConsumer>, topic: &'static str, before: Vec<i64>) -> Vec<i64> {
    let ask = move || {
        let end = |(partition, before)| {
            consumer.fetch_watermarks(topic, partition, CALL).map_or(before, |(_, stable)| stable)
        };
        (0..).zip(before).map(end).collect()
    };
    tokio::task::spawn_blocking(ask).await.expect("asking for the ends")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_partition_that_stands_still_with_work_and_without_excuse_is_idle() {
        let second = Duration::from_secs(1);
        let mut clock = Clock::default();
        assert_eq!(clock.tick(0, true, second, false), second);
        assert_eq!(clock.tick(0, true, second, true), second, "excused");
        assert_eq!(clock.tick(0, true, second, false), 2 * second);
        assert_eq!(clock.tick(0, false, second, false), Duration::ZERO, "nothing waits");
        assert_eq!(clock.tick(0, true, second, false), second);
        assert_eq!(clock.tick(5, true, second, false), Duration::ZERO, "it moved");
    }
}
