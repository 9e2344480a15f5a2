//! The properties that a seed fixes for a whole sequence.

use std::fmt;

use oncesink_test_support::{SeededRandom, unique};

use crate::world::Cluster;

/// What the sink does with a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SinkKind {
    /// It inserts a row into a table without a key.
    Inserts,
    /// It inserts a row, unless it has seen the event ID that this value of the option `dedupe` selects.
    Dedupe(&'static str),
    /// It adds an amount to a total.
    Totals,
    /// It writes or deletes the row of the record's key.
    Upserts,
    /// It writes two tables, as `Upserts` and `Totals` do.
    UpsertsAndTotals,
}

impl SinkKind {
    pub(crate) fn has_upserts(self) -> bool {
        matches!(self, Self::Upserts | Self::UpsertsAndTotals)
    }

    pub(crate) fn has_totals(self) -> bool {
        matches!(self, Self::Totals | Self::UpsertsAndTotals)
    }
}

pub(crate) struct Scenario {
    pub(crate) seed: u64,
    /// The name of the topic that the producers write. It is unique, because sequences share the clusters.
    pub(crate) topic: String,
    pub(crate) partitions: usize,
    pub(crate) sink: SinkKind,
    /// Whether a mirror names its copy after the source cluster, as MirrorMaker does by default.
    pub(crate) has_prefixes: bool,
    /// Whether the sink selects its topics with a pattern.
    pub(crate) has_pattern: bool,
    /// Whether the mirrors write in transactions, whose markers take up offsets.
    pub(crate) has_transactions: bool,
    pub(crate) is_compacted: bool,
    /// Whether the topic gets more records than `reset --to copy` compares.
    pub(crate) is_large: bool,
    /// The cluster whose brokers replace the timestamps of the records.
    pub(crate) append_times: Option<Cluster>,
    /// Whether the clock of the producers is ahead of that of the brokers. Otherwise, it is behind.
    pub(crate) is_clock_ahead: bool,
    pub(crate) bad_percent: u64,
    pub(crate) on_bad_record: &'static str,
}

impl Scenario {
    pub(crate) fn of(seed: u64) -> Self {
        let mut random = SeededRandom::new(seed);
        let sink = match random.within(0..100) {
            0..35 => SinkKind::Inserts,
            35..40 => SinkKind::Dedupe("'value.n'"),
            40..45 => SinkKind::Dedupe("['topic', 'value.n']"),
            45..65 => SinkKind::Totals,
            65..88 => SinkKind::Upserts,
            _ => SinkKind::UpsertsAndTotals,
        };

        // The test can predict a compaction only if it chooses the timestamps, and there are no markers.
        let is_compacted = sink.has_upserts() && random.chance(50);
        let has_transactions = !is_compacted && random.chance(15);
        let append_times = match random.within(0..100) {
            _ if is_compacted => None,
            0..16 => Some(Cluster::B),
            16..22 => Some(Cluster::A),
            _ => None,
        };

        let is_large = random.chance(15);
        // The clock of the producers matters most if the brokers have their own timestamps.
        let is_clock_ahead = random.chance(if append_times.is_some() { 60 } else { 25 });

        Self {
            seed,
            topic: unique("orders"),
            partitions: random.choose(if is_large { &[1, 1, 2] } else { &[1, 2, 3] }),
            sink,
            has_prefixes: random.chance(50),
            has_pattern: random.chance(35),
            has_transactions,
            is_compacted,
            is_large,
            append_times,
            is_clock_ahead,
            bad_percent: if sink.has_upserts() {
                random.choose(&[0, 15, 25])
            } else {
                random.choose(&[0, 0, 10])
            },
            on_bad_record: random.choose(&["stop", "dead-letter"]),
        }
    }

    /// Returns the name of the sink. `init` names a sink after its topic.
    pub(crate) fn sink_name(&self) -> &str {
        if self.sink == SinkKind::Inserts { &self.topic } else { "shop" }
    }
}

impl fmt::Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:?}, partitions = {}, on_bad_record = {}",
            self.sink, self.partitions, self.on_bad_record
        )?;
        let properties = [
            (self.has_prefixes, "prefixed names"),
            (!self.has_prefixes, "equal names"),
            (self.has_pattern, "a pattern"),
            (self.has_transactions, "a transactional mirror"),
            (self.is_compacted, "compacted"),
            (self.is_clock_ahead, "the producers' clock is ahead"),
        ];
        for (applies, property) in properties {
            if applies {
                write!(f, ", {property}")?;
            }
        }
        match self.append_times {
            Some(cluster) => write!(f, ", append times in {cluster}"),
            None => Ok(()),
        }
    }
}
