//! The limits and policies that the options of a sink choose between.

use std::time::Duration;

use crate::model::position::StartPolicy;

/// What to do when a stored offset has expired.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum OnExpired {
    /// The partition stops, and the error names the lost range.
    #[default]
    Stop,
    /// The partition continues at the position of this policy. The lost range is logged and recorded.
    Continue(StartPolicy),
}

/// What to do with a record that cannot become a row.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum OnBadRecord {
    /// The partition stops before the record.
    #[default]
    Stop,
    /// The record is saved as a dead letter, in the same transaction as the records around it.
    DeadLetter,
    /// The record is skipped, counted and logged.
    Skip,
}

impl OnBadRecord {
    pub(crate) const WORDS: [&str; 3] = ["stop", "dead-letter", "skip"];

    /// Returns the name of the policy in the configuration file.
    pub const fn word(self) -> &'static str {
        let [stop, dead_letter, skip] = Self::WORDS;
        match self {
            Self::Stop => stop,
            Self::DeadLetter => dead_letter,
            Self::Skip => skip,
        }
    }
}

/// The limit at which the bad records of a partition are treated as an outage. The partition then stops,
/// instead of rejecting all its records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct BadRecordsMax {
    /// The number of bad records with the same reason.
    pub number: u64,
    /// The percentage of bad records among all records since the first bad one. 100 means that they are
    /// consecutive.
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
