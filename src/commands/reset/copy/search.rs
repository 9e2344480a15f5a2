//! Reads the records around a stored offset, and those of the same time in a copy of the partition.
//!
//! Both logs are read from their first record at or after a common time. Neither window then misses an earlier
//! record of that time, so identical records can be counted.
//!
//! Invariant: a window has a bounded number of pieces, however long the logs are.

use std::collections::HashSet;

use oncesink::position::Interval;

use super::comparison::{Comparison, Position};
use super::problems::Obstacle;
use super::seek::{Strategy, first_since};

/// The numbers of offsets before the stored one in which the last written records are looked for.
const LOOK_BACK: [i64; 3] = [64, 2048, 65_536];
/// The number of pieces after which the search for the position gives up.
pub(super) const PIECES_MAX: usize = 100;
/// The number of pieces that are compared after the one with the position.
pub(super) const FOLLOWING_PIECES: usize = 2;

/// What is compared of a record. Headers are left out, because some mirrors add their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Fingerprint {
    /// The timestamp, which is negative if the record has none.
    pub(super) time: i64,
    pub(super) key_hash: u64,
    pub(super) value_hash: u64,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct LogRecord {
    pub(super) offset: i64,
    pub(super) print: Fingerprint,
}

/// The bounds of a partition, and the settings of its topic.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LogFacts {
    pub(super) start: i64,
    /// The last stable offset.
    pub(super) end: i64,
    pub(super) is_compacted: bool,
    /// Whether the brokers replace the timestamps of the records.
    pub(super) has_append_times: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Isolation {
    Committed,
    Uncommitted,
}

/// One partition of one cluster.
pub(super) trait Log {
    fn facts(&self) -> LogFacts;

    /// Returns the offset of the first record or marker at or after a time, or else the end of the log.
    async fn offset_at(&self, time: i64) -> Result<i64, Obstacle>;

    /// Reads the next piece of a range that is not empty, and advances the start of the range.
    async fn read(&mut self, left: &mut Interval, isolation: Isolation) -> Result<Vec<LogRecord>, Obstacle>;
}

/// What the target has stored about one partition.
#[derive(Clone, Copy, Debug)]
pub(super) struct StoredPosition {
    pub(super) offset: i64,
    /// The timestamp of the last record that the sink processed.
    pub(super) time: Option<i64>,
}

impl StoredPosition {
    pub(super) fn is_beginning(self) -> bool {
        self.offset == 0 && self.time.is_none()
    }
}

/// All records in a range of offsets.
pub(super) struct Window {
    pub(super) facts: LogFacts,
    pub(super) range: Interval,
    pub(super) records: Vec<LogRecord>,
}

impl Window {
    /// Reads a range until shortly after the first record that `is_goal` accepts.
    async fn read(
        log: &mut impl Log,
        range: Interval,
        isolation: Isolation,
        is_goal: impl Fn(&LogRecord) -> bool,
    ) -> Result<Self, Obstacle> {
        let mut left = range;
        let mut records = Vec::new();
        let mut pieces_left = PIECES_MAX;
        let mut has_goal = false;
        while left.from < left.to && pieces_left > 0 {
            let piece = log.read(&mut left, isolation).await?;
            pieces_left -= 1;
            if !has_goal && piece.iter().any(&is_goal) {
                has_goal = true;
                pieces_left = FOLLOWING_PIECES;
            }
            records.extend(piece);
        }
        Ok(Self { facts: log.facts(), range: Interval { from: range.from, to: left.from }, records })
    }

    /// Returns whether the window ends amid unwritten records that have the timestamp of `record`.
    pub(super) fn may_continue_with(&self, record: &LogRecord, stored: StoredPosition) -> bool {
        let time = Some(record.print.time);
        !self.reaches_end() && time != stored.time && self.records.last().map(|last| last.print.time) == time
    }

    pub(super) fn reaches_end(&self) -> bool {
        self.range.to >= self.facts.end
    }
}

/// Finds the offset in `copy` that corresponds to the stored offset in `original`.
pub(super) async fn find(
    original: &mut impl Log,
    copy: &mut impl Log,
    stored: StoredPosition,
) -> Result<Position, Obstacle> {
    let LogFacts { start, end, .. } = original.facts();
    if stored.offset > end {
        return Err(Obstacle::BeyondOriginal);
    }
    let written = records_before(original, stored.offset).await?;
    let since = common_time(original, &written, stored).await?;

    let latest = written
        .iter()
        .find(|record| record.print.time >= since)
        .map_or(stored.offset, |record| record.offset);
    let from = first_since(original, since, Strategy::Bisect).await?.min(latest).max(start);
    let is_unwritten = |record: &LogRecord| record.offset >= stored.offset;
    let old = Window::read(original, Interval { from, to: end }, Isolation::Committed, is_unwritten).await?;
    if !old.reaches_end() && !old.records.last().is_some_and(is_unwritten) {
        return Err(Obstacle::TooFar);
    }
    let aborted = aborted_records(original, &old).await?;

    let last_written = old.records.partition_point(|record| !is_unwritten(record)).saturating_sub(1);
    let goals: HashSet<_> = old.records[last_written..].iter().map(|record| record.print).collect();
    let is_goal =
        |record: &LogRecord| goals.contains(&record.print) || (goals.is_empty() && record.print.time > since);
    let range = Interval { from: first_since(copy, since, Strategy::Bisect).await?, to: copy.facts().end };
    let new = Window::read(copy, range, Isolation::Committed, is_goal).await?;

    Comparison::new(&old, &new, &aborted, stored, since).position()
}

/// Chooses the time from which both logs are read.
async fn common_time(
    original: &mut impl Log,
    written: &[LogRecord],
    stored: StoredPosition,
) -> Result<i64, Obstacle> {
    if stored.is_beginning() {
        return Ok(0);
    }

    // The median leaves several written records to compare, and ignores a few with very old timestamps.
    let mut times = Vec::from_iter(written.iter().map(|record| record.print.time));
    times.sort_unstable();
    let mut time = times.get(times.len() / 2).copied();

    let facts = original.facts();
    let mut unwritten = Interval { from: stored.offset.max(facts.start), to: facts.end };
    if time.is_none() && unwritten.from < unwritten.to {
        let next = original.read(&mut unwritten, Isolation::Committed).await?;
        time = next.first().map(|record| record.print.time).into_iter().chain(stored.time).min();
    }

    let time = time.or(stored.time).unwrap_or(0);
    if time < 0 { Err(Obstacle::NoTimestamps) } else { Ok(time) }
}

/// Returns some committed records that directly precede an offset, unless there are none nearby.
pub(super) async fn records_before(log: &mut impl Log, offset: i64) -> Result<Vec<LogRecord>, Obstacle> {
    for distance in LOOK_BACK {
        let range = Interval { from: (offset - distance).max(log.facts().start), to: offset };
        let window = Window::read(log, range, Isolation::Committed, |_| false).await?;
        if window.range.to < offset {
            return Err(Obstacle::TooFar);
        }
        if !window.records.is_empty() {
            return Ok(window.records);
        }
    }
    Ok(Vec::new())
}

/// Returns the aborted records between the committed ones of a window.
async fn aborted_records(log: &mut impl Log, window: &Window) -> Result<HashSet<Fingerprint>, Obstacle> {
    if usize::try_from(window.range.to - window.range.from) == Ok(window.records.len()) {
        return Ok(HashSet::new());
    }

    let all = Window::read(log, window.range, Isolation::Uncommitted, |_| false).await?;
    let is_aborted = |record: &&LogRecord| {
        window.records.binary_search_by_key(&record.offset, |committed| committed.offset).is_err()
    };
    Ok(all.records.iter().filter(is_aborted).map(|record| record.print).collect())
}
