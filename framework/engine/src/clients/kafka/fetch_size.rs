//! Chooses the size of a consumer's fetches, so that a response fits into a writer's queue.
//!
//! Kafka limits a response in compressed bytes. librdkafka decompresses all of it at once, and does so for
//! every broker, so a megabyte on the wire can become hundreds in memory. It does not report that ratio.
//! The size therefore starts small, and follows how full the queues turn out to be. It grows only during a
//! backlog, because only a response that was cut off shows what the size amounts to.
//!
//! No size that is chosen in advance suits a process with many sinks. A distant broker needs hundreds of
//! kilobytes, while twelve highly compressed backlogs allow only tens. The compression of records that have not
//! been produced yet is unknown, and a new client would cause a rebalance.
//!
//! A broker always returns at least one record batch, so no size is too small. However, it discards a
//! response that exceeds what is left of the client's quota. Large responses then lose to the smaller ones of
//! other consumers, so a throttled client fetches no more than it would with the default memory.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use super::monitor::locked;
use super::settings::{FETCH_MAX, RECORD_OVERHEAD};

const SIZE_MIN: usize = 8192;
/// The first response fits into a queue if its records are compressed by up to this factor.
const INITIAL_COMPRESSION: usize = 64;
/// It takes at least this many responses to fill a queue, so that its partitions take turns.
const RESPONSES_PER_QUEUE: usize = 3;
/// The size grows fourfold while a queue holds at most this fraction of its limit.
const GROWS_FAST_BELOW: f64 = 0.125;
/// The size can double while a queue holds at most this multiple of its limit.
const GROWS_BELOW: f64 = 1.25;
const SHRINKS_ABOVE: f64 = 2.0 * GROWS_BELOW;
/// The time between two increases once a queue has overflowed. Without it, a writer with uncompressed topics
/// would restore the full size before the writer with the compressed topic fetches again.
const CAUTIOUS_GROWTH_EVERY: Duration = Duration::from_secs(10);
/// After this long without a backlog, the size returns to its initial value, because producers can change.
const BACKLOG_REMEMBERED: Duration = Duration::from_secs(30);
const FULL_REMEMBERED: Duration = Duration::from_secs(5);
/// A client counts as throttled for this long after a broker has reported it. The broker reports nothing
/// while it delays the client, nor while it lets a burst pass. By default, it measures a quota over 11
/// seconds.
const THROTTLING_REMEMBERED: Duration = Duration::from_secs(30);

/// With a fixed size, a queue that exceeds its limit by this much causes a warning.
const WARNS_ABOVE_BYTES: usize = 32 << 20;

/// The limits at which librdkafka stops fetching for a queue.
#[derive(Clone, Copy, Debug)]
pub(super) struct QueueLimits {
    pub(super) records: usize,
    pub(super) value_bytes: usize,
    /// The largest response that the sink's memory allows.
    pub(super) fetch_max: usize,
}

impl QueueLimits {
    /// Returns how full a queue with these items is. A fill of 1 is a queue at its limit.
    fn fill(self, round: &Round) -> f64 {
        f64::max(
            round.records as f64 / self.records as f64,
            round.value_bytes as f64 / self.value_bytes as f64,
        )
    }

    fn largest_fetch(self) -> usize {
        (self.value_bytes / RESPONSES_PER_QUEUE).clamp(SIZE_MIN, self.fetch_max)
    }
}

/// The fetch size of one consumer, which all its writers adjust.
pub(super) struct FetchSize {
    /// What a queue may hold. It exceeds librdkafka's limits while the sink uses the memory of idle sinks.
    limits: QueueLimits,
    bytes: usize,
    initial: usize,
    /// The consumer group of a client with a fixed size, until the warning about its memory has been logged.
    group_to_warn: Option<String>,
    next_growth: Option<Instant>,
    last_backlog: Option<Instant>,
    last_throttled: Option<Instant>,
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
        let initial = (limits.value_bytes / INITIAL_COMPRESSION).clamp(SIZE_MIN, limits.largest_fetch());
        apply(initial);
        Arc::new(Mutex::new(Self {
            limits,
            bytes: initial,
            initial,
            group_to_warn: None,
            next_growth: None,
            last_backlog: None,
            last_throttled: None,
            apply: Box::new(apply),
        }))
    }

    /// Returns a size that is never applied. It only warns if the client's own size is far too large.
    pub(super) fn fixed(limits: QueueLimits, group: &str) -> Arc<Mutex<Self>> {
        let size = Self::shared(limits, drop);
        locked(&size).group_to_warn = Some(group.to_owned());
        size
    }

    /// Makes the fetches large while their records are skipped. If the next records are committed, a response
    /// has about as many as fit into a queue.
    pub(super) fn grow_for_skipping(&mut self, bytes_per_offset: usize, now: Instant) {
        self.last_backlog = Some(now);
        self.grow_to(bytes_per_offset.saturating_mul(self.limits.records), now);
    }

    /// Limits the size, because a broker has delayed the client.
    pub(super) fn note_throttling(&mut self, now: Instant) {
        self.last_throttled = Some(now);
        self.set(self.bytes.min(FETCH_MAX as usize));
    }

    pub(super) fn is_throttled(&self, now: Instant) -> bool {
        self.last_throttled.is_some_and(|last| now < last + THROTTLING_REMEMBERED)
    }

    fn warn_about_overflow(&mut self, queued_bytes: usize) {
        if queued_bytes > self.limits.value_bytes + WARNS_ABOVE_BYTES
            && let Some(group) = self.group_to_warn.take()
        {
            tracing::warn!(
                "group {group}: fetched records took {} MiB after decompression, which is far more than the \
                 sink's share of memory. Set a lower fetch.max.bytes in [kafka], or remove that option to let the \
                 sink choose",
                queued_bytes >> 20
            );
        }
    }

    fn set(&mut self, bytes: usize) {
        let bytes = bytes.clamp(SIZE_MIN, self.limits.largest_fetch());
        if std::mem::replace(&mut self.bytes, bytes) != bytes {
            (self.apply)(bytes);
        }
    }

    fn shrink_to(&mut self, bytes: usize, now: Instant) {
        self.next_growth = Some(now + CAUTIOUS_GROWTH_EVERY);
        self.set(bytes.min(self.bytes));
    }

    fn grow_to(&mut self, bytes: usize, now: Instant) {
        let bytes = if self.is_throttled(now) { bytes.min(FETCH_MAX as usize) } else { bytes };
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

/// The rounds since the last decision about growth.
#[derive(Debug, Default)]
struct RecentRounds {
    /// Whether the last of them may be a response that was cut off, although a larger one is allowed.
    may_grow: bool,
    highest_fill: f64,
    most_records: usize,
    /// The fetch size that applied while the last of them arrived.
    fetch_bytes: usize,
}

/// Measures how full one writer's queue gets, and adjusts the fetch size.
#[derive(Debug)]
pub(super) struct QueueMeter {
    size: Arc<Mutex<FetchSize>>,
    /// The limits that librdkafka enforces.
    native_limits: QueueLimits,
    /// What the queue may hold at present.
    limits: QueueLimits,
    round: Round,
    /// How many full queues have been polled since overdue partitions could last get a turn.
    fill_since_turn: f64,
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
            native_limits: limits,
            limits,
            round: Round::default(),
            fill_since_turn: 0.0,
            recent: RecentRounds::default(),
            current_fetch_bytes: bytes,
            next_fetch_bytes: bytes,
            last_full: None,
        }
    }

    /// Lets responses fill the queue up to this many bytes, even if librdkafka stops fetching earlier.
    pub(super) fn allow(&mut self, value_bytes: usize) {
        let value_bytes = value_bytes.max(self.native_limits.value_bytes);
        self.limits = QueueLimits {
            value_bytes,
            records: self.native_limits.records.max(value_bytes / RECORD_OVERHEAD as usize),
            ..self.native_limits
        };

        let mut size = locked(&self.size);
        size.limits = self.limits;
        let bytes = size.bytes;
        size.set(bytes);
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
        let round = std::mem::take(&mut self.round);
        if round.records == 0 {
            return;
        }

        if self.native_limits.fill(&round) >= 1.0 {
            self.last_full = Some(now);
        }
        let fill = self.limits.fill(&round);
        self.fill_since_turn += fill;

        let mut size = locked(&self.size);
        self.recent = RecentRounds {
            may_grow: size.bytes < self.limits.largest_fetch()
                && 2 * round.value_bytes >= self.current_fetch_bytes,
            highest_fill: self.recent.highest_fill.max(fill),
            most_records: self.recent.most_records.max(round.records),
            fetch_bytes: self.current_fetch_bytes,
        };
        if fill > SHRINKS_ABOVE {
            size.warn_about_overflow(round.value_bytes);
            size.shrink_to((self.current_fetch_bytes as f64 / fill) as usize, now);
        }
        self.current_fetch_bytes = std::mem::replace(&mut self.next_fetch_bytes, size.bytes);
    }

    /// Returns whether enough records have passed for [`Self::decide_growth`].
    pub(super) fn is_decision_due(&self) -> bool {
        self.recent.may_grow || self.fill_since_turn >= 1.0
    }

    /// Returns true once for each full queue that has been polled.
    pub(super) fn take_turn(&mut self) -> bool {
        let is_due = self.fill_since_turn >= 1.0;
        if is_due {
            self.fill_since_turn = 0.0;
        }
        is_due
    }

    /// Increases the fetch size if there is a backlog and the queue has room. `unfetched` is the number of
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
            let has_overflowed = size.next_growth.is_some();
            let factor = if recent.highest_fill <= GROWS_FAST_BELOW && !has_overflowed { 4 } else { 2 };
            size.grow_to(factor * recent.fetch_bytes, now);
        }
    }

    /// Returns whether the queue has recently reached its limit.
    pub(super) fn was_full(&self, now: Instant) -> bool {
        self.last_full.is_some_and(|last| now < last + FULL_REMEMBERED)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMITS: QueueLimits = QueueLimits { records: 9000, value_bytes: 3_600_000, fetch_max: 1 << 20 };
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
            meter.take_turn();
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
        assert_eq!(size(&meter), LIMITS.fetch_max);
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
    fn small_queue_gets_large_fetches_within_a_few_responses_while_memory_is_free() {
        let small = QueueLimits { records: 1000, value_bytes: 120_000, ..LIMITS };
        let mut meter = QueueMeter::new(&FetchSize::shared(small, drop));

        meter.allow(LIMITS.value_bytes);
        for _ in 0..12 {
            let bytes = size(&meter).max(RECORD);
            receive(&mut meter, bytes, usize::MAX, Instant::now());
        }
        assert_eq!(size(&meter), LIMITS.fetch_max);

        meter.allow(small.value_bytes);
        assert_eq!(size(&meter), small.largest_fetch());
    }

    #[test]
    fn throttling_limits_the_size_until_it_is_forgotten() {
        let large = QueueLimits { records: 200_000, value_bytes: 80_000_000, fetch_max: 8 << 20 };
        let mut meter = QueueMeter::new(&FetchSize::shared(large, drop));
        let start = Instant::now();
        assert_eq!(read_backlog(&mut meter, 1, start), large.fetch_max);

        locked(&meter.size).note_throttling(start);
        let later = start + THROTTLING_REMEMBERED - Duration::from_secs(1);
        locked(&meter.size).grow_for_skipping(RECORD, later);
        assert_eq!(read_backlog(&mut meter, 1, later), FETCH_MAX as usize);

        assert_eq!(read_backlog(&mut meter, 1, start + THROTTLING_REMEMBERED), large.fetch_max);
    }

    #[test]
    fn throttling_changes_nothing_with_the_default_memory() {
        let mut meter = meter();
        let start = Instant::now();

        locked(&meter.size).note_throttling(start);

        assert_eq!(size(&meter), INITIAL);
        assert_eq!(read_backlog(&mut meter, 1, start), LIMITS.fetch_max);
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
