//! The limits and policies that the options of a sink choose between.

use std::time::Duration;

use crate::model::position::StartPolicy;

/// What to do when a stored offset has expired.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum OnExpired {
    /// The partition stops; the lost range is named.
    #[default]
    Stop,
    /// Goes on from there; the lost range is named and counted.
    Continue(StartPolicy),
}

/// What to do with a record that cannot become a row.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum OnBadRecord {
    /// The partition stops before it.
    #[default]
    Stop,
    /// It is kept among the dead letters, in the transaction of the records around it.
    DeadLetter,
    /// It is passed over, counted and told in the log.
    Skip,
}

impl OnBadRecord {
    pub(crate) const WORDS: [&str; 3] = ["stop", "dead-letter", "skip"];

    /// The word in the file.
    pub const fn word(self) -> &'static str {
        let [stop, dead_letter, skip] = Self::WORDS;
        match self {
            Self::Stop => stop,
            Self::DeadLetter => dead_letter,
            Self::Skip => skip,
        }
    }
}

/// From when on the bad records of a partition are an outage and no data: it stops, instead of setting all of them aside.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct BadRecordsMax {
    /// So many of them, for one reason.
    pub number: u64,
    /// Percent of the records from the first of them on; 100: one behind the other, with no good one between.
    pub share: u64,
}

/// The limits on the size of a batch and on how long it waits to fill.
#[derive(Clone, Copy, Debug)]
pub struct BatchLimits {
    /// The maximum number of records in one transaction.
    pub rows: usize,
    /// The maximum number of payload bytes in one transaction. The last record may exceed it, because a
    /// record is never split.
    pub bytes: usize,
    /// How long the first record of a batch waits for more records when no transaction is running.
    pub linger: Duration,
}

/// The rebalance protocol of the consumer group. The eager protocol is not offered, because it revokes all
/// partitions at every change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum GroupProtocol {
    /// The classic protocol with the cooperative-sticky assignor.
    #[default]
    Cooperative,
    /// The protocol of KIP-848, which needs Kafka 4.0 or later.
    Consumer,
}
