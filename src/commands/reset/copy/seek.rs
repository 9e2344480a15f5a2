//! Finds the first committed record at or after a time.
//!
//! Kafka's time index also finds transaction markers. Those of a mirror have the time of copying, so the index
//! points to the start of a copy for all records that are older than the mirror.

use oncesink::position::{Interval, after};

use super::problems::Obstacle;
use super::search::{Isolation, Log};

/// How to get past the older records that follow a transaction marker.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Strategy {
    /// Reads all of them, which is right for any order of timestamps.
    Scan,
    /// Reads only some pieces. This can miss a record that is followed by a whole piece of older ones.
    Bisect,
}

/// Returns the offset of the first committed record at or after a time, or else the end of the log.
pub(super) async fn first_since(log: &mut impl Log, time: i64, strategy: Strategy) -> Result<i64, Obstacle> {
    let end = log.facts().end;
    let indexed = log.offset_at(time).await?;
    if indexed >= end {
        return Ok(end);
    }
    if let Some(offset) =
        find_in_piece(log, &mut Interval { from: indexed, to: after(indexed) }, time).await?
    {
        return Ok(offset);
    }

    let mut left = Interval { from: indexed, to: end };
    let mut may_bisect = strategy == Strategy::Bisect;
    while left.from < left.to {
        if let Some(offset) = find_in_piece(log, &mut left, time).await? {
            return Ok(offset);
        }
        if std::mem::take(&mut may_bisect) {
            left.from = bisect(log, left, time, left.from - indexed).await?;
        }
    }
    Ok(end)
}

/// Returns an offset that is at most a few pieces before the first record at or after a time.
async fn bisect(
    log: &mut impl Log,
    mut range: Interval,
    time: i64,
    piece_offsets: i64,
) -> Result<i64, Obstacle> {
    while range.to - range.from > 4 * piece_offsets {
        let middle = range.from.midpoint(range.to);
        let mut probe = Interval { from: middle, to: range.to };
        let piece = log.read(&mut probe, Isolation::Committed).await?;

        if piece.is_empty() || piece.iter().any(|record| record.print.time >= time) {
            range.to = middle;
        } else {
            range.from = probe.from;
        }
    }
    Ok(range.from)
}

async fn find_in_piece(log: &mut impl Log, left: &mut Interval, time: i64) -> Result<Option<i64>, Obstacle> {
    let piece = log.read(left, Isolation::Committed).await?;
    Ok(piece.iter().find(|record| record.print.time >= time).map(|record| record.offset))
}
