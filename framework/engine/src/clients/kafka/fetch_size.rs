//! Chooses the size of a consumer's fetches, so that a response fits into a writer's queue.
//!
//! Kafka limits a response in compressed bytes. librdkafka decompresses all of it at once, and does so for
//! every broker, so a megabyte on the wire can become hundreds in memory. It does not report that ratio.
//! The size therefore starts small, and follows how full the queues turn out to be. It grows only during a
//! backlog, because only a response that was cut off shows what the size amounts to.
//!
//! A broker always returns at least one record batch, so no size can stall a partition.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::settings::FETCH_MAX;

const SIZE_MIN: usize = 8192;
/// The first response fits into a queue if its records are compressed by up to this factor.
const INITIAL_COMPRESSION: usize = 64;
/// It takes at least this many responses to fill a queue, so that its partitions take turns.
const RESPONSES_PER_QUEUE: usize = 3;
/// The size can double while a queue holds at most this multiple of its limit.
const GROWS_BELOW: f64 = 1.25;
const SHRINKS_ABOVE: f64 = 2.0 * GROWS_BELOW;
/// The time between two increases once a queue has overflowed. Without it, a writer with uncompressed topics
/// would restore the full size before the writer with the compressed topic fetches again.
const CAUTIOUS_GROWTH_EVERY: Duration = Duration::from_secs(10);
/// After this long without a backlog, the size returns to its initial value, because producers can change.
const BACKLOG_REMEMBERED: Duration = Duration::from_secs(30);
const FULL_REMEMBERED: Duration = Duration::from_secs(5);

/// The limits at which librdkafka stops fetching for a queue.
#[derive(Clone, Copy, Debug)]
pub(super) struct QueueLimits {
    pub(super) records: usize,
    pub(super) value_bytes: usize,
}

/// The fetch size of one consumer, which all its writers adjust.
pub(super) struct FetchSize {
    limits: QueueLimits,
    bytes: usize,
    initial: usize,
    largest: usize,
    next_growth: Option<Instant>,
    last_backlog: Option<Instant>,
    apply: Box<dyn Fn(usize) + Send>,
}

impl std::fmt::Debug for FetchSize {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "FetchSize({})", self.bytes)
    }
}

impl FetchSize {
    /// Calls `apply` with the initial size now, and later with each new size.
    pub(super) fn shared(limits: QueueLimits, apply: impl Fn(usize) + Send + 'static) -> Arc<Mutex<Self>> {
        let largest = (limits.value_bytes / RESPONSES_PER_QUEUE).clamp(SIZE_MIN, FETCH_MAX as usize);
        let initial = (limits.value_bytes / INITIAL_COMPRESSION).clamp(SIZE_MIN, largest);
        apply(initial);
        Arc::new(Mutex::new(Self {
            limits,
            bytes: initial,
            initial,
            largest,
            next_growth: None,
            last_backlog: None,
            apply: Box::new(apply),
        }))
    }

    fn set(&mut self, bytes: usize) {
        let bytes = bytes.clamp(SIZE_MIN, self.largest);
        if std::mem::replace(&mut self.bytes, bytes) != bytes {
            (self.apply)(bytes);
        }
    }

    fn shrink_to(&mut self, bytes: usize, now: Instant) {
        self.next_growth = Some(now + CAUTIOUS_GROWTH_EVERY);
        self.set(bytes.min(self.bytes));
    }

    fn grow_to(&mut self, bytes: usize, now: Instant) {
        if bytes > self.bytes && self.next_growth.is_none_or(|next| next <= now) {
            self.next_growth = self.next_growth.map(|_| now + CAUTIOUS_GROWTH_EVERY);
            self.set(bytes);
        }
    }

    fn forget_old_backlog(&mut self, now: Instant) {
        if self.last_backlog.take_if(|last| now >= *last + BACKLOG_REMEMBERED).is_some() {
            self.set(self.initial.min(self.bytes));
        }
    }
}

/// The items that were in a queue at one moment. librdkafka reports only their number, so their size is
/// added up while they are polled. The next round consists of the items that have arrived meanwhile.
#[derive(Debug, Default)]
struct Round {
    remaining: usize,
    records: usize,
    value_bytes: usize,
}

/// The rounds since the last decision about growth. A fill of 1 is a queue at its limit.
#[derive(Debug, Default)]
struct RecentRounds {
    total_fill: f64,
    highest_fill: f64,
    most_records: usize,
    /// The fetch size that applied while the last of them arrived.
    fetch_bytes: usize,
}

/// Measures how full one writer's queue gets, and adjusts the fetch size.
#[derive(Debug)]
pub(super) struct QueueMeter {
    size: Arc<Mutex<FetchSize>>,
    limits: QueueLimits,
    round: Round,
    recent: RecentRounds,
    /// The fetch sizes that applied while the current round arrived, and while the next one arrives.
    current_fetch_bytes: usize,
    next_fetch_bytes: usize,
    last_full: Option<Instant>,
}

impl QueueMeter {
    pub(super) fn new(size: &Arc<Mutex<FetchSize>>) -> Self {
        let FetchSize { limits, bytes, .. } = *locked(size);
        Self {
            size: Arc::clone(size),
            limits,
            round: Round::default(),
            recent: RecentRounds::default(),
            current_fetch_bytes: bytes,
            next_fetch_bytes: bytes,
            last_full: None,
        }
    }

    /// Counts an item that was polled. `waiting` returns the number of items that are still in the queue.
    pub(super) fn polled(&mut self, value_bytes: usize, waiting: impl FnOnce() -> usize) {
        if self.round.remaining == 0 {
            self.end_round(Instant::now());
            self.round.remaining = waiting() + 1;
        }
        self.round.remaining -= 1;
        self.round.records += 1;
        // A smaller fetch would not help against a single large record.
        self.round.value_bytes += value_bytes.min(self.limits.value_bytes);
    }

    /// Ends the current round. Call it when the queue is empty, because a poll skips outdated items.
    pub(super) fn end_round(&mut self, now: Instant) {
        let Round { records, value_bytes, .. } = std::mem::take(&mut self.round);
        if records == 0 {
            return;
        }
        let fill = f64::max(
            records as f64 / self.limits.records as f64,
            value_bytes as f64 / self.limits.value_bytes as f64,
        );
        if fill >= 1.0 {
            self.last_full = Some(now);
        }
        self.recent = RecentRounds {
            total_fill: self.recent.total_fill + fill,
            highest_fill: self.recent.highest_fill.max(fill),
            most_records: self.recent.most_records.max(records),
            fetch_bytes: self.current_fetch_bytes,
        };
        let mut size = locked(&self.size);
        if fill > SHRINKS_ABOVE {
            size.shrink_to((self.current_fetch_bytes as f64 / fill) as usize, now);
        }
        self.current_fetch_bytes = std::mem::replace(&mut self.next_fetch_bytes, size.bytes);
    }

    /// Returns whether enough records have passed for [`Self::decide_growth`].
    pub(super) fn is_decision_due(&self) -> bool {
        self.recent.total_fill >= 1.0
    }

    /// Doubles the fetch size if there is a backlog and the queue has room. `unfetched` is the number of
    /// offsets that are still at the brokers, in all partitions of the writer.
    pub(super) fn decide_growth(&mut self, unfetched: usize, now: Instant) {
        let recent = std::mem::take(&mut self.recent);
        let mut size = locked(&self.size);
        // In a steady flow, about one round is on its way or belongs to an open transaction.
        if unfetched <= 2 * recent.most_records {
            return size.forget_old_backlog(now);
        }
        size.last_backlog = Some(now);
        if recent.highest_fill <= GROWS_BELOW {
            size.grow_to(2 * recent.fetch_bytes, now);
        }
    }

    /// Returns whether the queue has recently reached its limit.
    pub(super) fn was_full(&self, now: Instant) -> bool {
        self.last_full.is_some_and(|last| now < last + FULL_REMEMBERED)
    }
}

fn locked(size: &Mutex<FetchSize>) -> MutexGuard<'_, FetchSize> {
    size.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMITS: QueueLimits = QueueLimits { records: 9000, value_bytes: 3_600_000 };
    const INITIAL: usize = LIMITS.value_bytes / INITIAL_COMPRESSION;
    const RECORD: usize = 10_000;

    fn meter() -> QueueMeter {
        QueueMeter::new(&FetchSize::shared(LIMITS, drop))
    }

    fn size(meter: &QueueMeter) -> usize {
        locked(&meter.size).bytes
    }

    fn receive(meter: &mut QueueMeter, bytes: usize, unfetched: usize, now: Instant) {
        for waiting in (0..bytes / RECORD).rev() {
            meter.polled(RECORD, || waiting);
        }
        meter.end_round(now);
        if meter.is_decision_due() {
            meter.decide_growth(unfetched, now);
        }
    }

    /// Receives full responses, and returns the decompressed size of the largest.
    fn read_backlog(meter: &mut QueueMeter, compression: usize, now: Instant) -> usize {
        let response = |_| {
            let bytes = size(meter) * compression;
            receive(meter, bytes, usize::MAX, now);
            bytes
        };
        (0..200).map(response).max().unwrap()
    }

    #[test]
    fn an_uncompressed_backlog_gets_the_largest_fetches_until_it_is_forgotten() {
        let mut meter = meter();
        let start = Instant::now();
        read_backlog(&mut meter, 1, start);
        receive(&mut meter, LIMITS.value_bytes, 0, start);
        assert_eq!(size(&meter), FETCH_MAX as usize);
        receive(&mut meter, LIMITS.value_bytes, 0, start + BACKLOG_REMEMBERED);
        assert_eq!(size(&meter), INITIAL);
    }

    #[test]
    fn responses_stay_near_the_limit_of_the_queue_at_any_compression() {
        for compression in [3, 10, 50, 150] {
            let largest = read_backlog(&mut meter(), compression, Instant::now());
            assert!(largest as f64 <= SHRINKS_ABOVE * LIMITS.value_bytes as f64, "{compression}: {largest}");
        }
    }

    #[test]
    fn a_steady_flow_does_not_increase_the_size() {
        let mut meter = meter();
        for _ in 0..200 {
            receive(&mut meter, 20 * RECORD, 20, Instant::now());
        }
        assert_eq!(size(&meter), INITIAL);
    }

    #[test]
    fn another_writer_does_not_undo_the_reaction_to_an_overflow() {
        let mut compressed = meter();
        let mut plain = QueueMeter::new(&compressed.size);
        let start = Instant::now();
        receive(&mut compressed, 4 * LIMITS.value_bytes, usize::MAX, start);
        read_backlog(&mut plain, 10, start);
        assert_eq!(size(&plain), INITIAL / 4);
        read_backlog(&mut plain, 10, start + CAUTIOUS_GROWTH_EVERY);
        assert_eq!(size(&plain), INITIAL / 4 * 2);
    }
}
