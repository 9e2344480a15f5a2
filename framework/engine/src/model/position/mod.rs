//! Positions in a partition: intervals of offsets, and policies for where to start.
//!
//! Invariant: [`after`] is the only place that adds one to an offset. All other code compares and joins
//! intervals.

use std::fmt;

/// Returns the offset that follows `offset`, which is the next one to read once that record is stored.
pub const fn after(offset: i64) -> i64 {
    offset + 1
}

/// The offsets `from <= offset < to` of one partition. An interval may hold fewer than `to - from` records,
/// because control records, aborted records and compacted records use offsets but are not delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Interval {
    /// The first offset. A transaction expects to find this as the stored offset.
    pub from: i64,
    /// The next offset to read. A transaction stores this as the new offset.
    pub to: i64,
}

impl Interval {
    /// Creates an empty interval that starts and ends at `at`.
    pub const fn empty(at: i64) -> Self {
        Self { from: at, to: at }
    }

    /// Returns whether the interval contains no offsets.
    pub const fn is_empty(&self) -> bool {
        self.from == self.to
    }
}

impl fmt::Display for Interval {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}..{}", self.from, self.to)
    }
}

/// Where to start reading a partition that has no stored offset.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum StartPolicy {
    /// The log start offset.
    #[default]
    Earliest,
    /// The last stable offset, before which no transaction is open. It is read once, when the topic is first
    /// claimed.
    Latest,
    /// The first record at or after this time, in milliseconds since the Unix epoch. If there is no such
    /// record, reading starts at the high watermark.
    Timestamp(i64),
}

impl fmt::Display for StartPolicy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Earliest => f.write_str("earliest"),
            Self::Latest => f.write_str("latest"),
            Self::Timestamp(ms) => match jiff::Timestamp::from_millisecond(*ms) {
                Ok(time) => write!(f, "{time}"),
                Err(_) => write!(f, "{ms} ms"),
            },
        }
    }
}
