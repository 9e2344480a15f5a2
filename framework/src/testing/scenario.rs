//! The list of conformance scenarios, with the reason why each one matters.

use std::fmt;

/// A property that the conformance kit checks for a connector and its store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Scenario {
    /// Rows and offsets become visible together, and every record changes the stored data.
    RowsAndOffsetsTogether,
    /// A transaction that is dropped or rolled back leaves no changes.
    DroppedTransaction,
    /// A batch that was already committed, or that does not begin at the stored offset, is rejected.
    SameStepTwice,
    /// If two consumers both believe that they own a partition, only one can commit.
    TwoOwners,
    /// The partition of an owner that freezes during a transaction is taken over, and that owner cannot
    /// commit afterwards.
    FrozenOwner,
    /// If the reply to COMMIT is lost, the stored offset decides whether the transaction committed.
    InDoubt,
    /// No record is lost when eight partitions are written concurrently.
    EightPartitions,
    /// A rewound offset is detected before any more rows are written.
    OffsetGoesBack,
    /// The first claim follows the start policy, a new partition starts at its beginning, and a missing
    /// offset row stops the partition.
    FirstClaim,
    /// Offsets that were stored for another cluster, topic or sink cannot be claimed.
    AnotherIdentity,
    /// Each failure has the class that leads to the correct handling.
    ErrorClasses,
    /// A bad record is found and stored as a dead letter, and the other records of its batch are written.
    OneBadRecord,
    /// Two records with the same key give the same result in one batch as in separate batches.
    SameKeyTwice,
    /// A delete and an insert of the same key give the same result in one batch as in separate batches.
    DeleteThenInsert,
    /// Extreme values give the same result for every batch size. The records from `Kit::extremes` produce the
    /// given rows, or are rejected where no row is given.
    Extremes,
    /// No record is lost from a batch that exceeds the parameter limit of a statement.
    BatchAtLimit,
    /// A transaction that is cancelled at any await point commits either completely or not at all.
    Cancelled,
    /// After a process dies between any two calls of the protocol, the next owner resumes without losing or
    /// duplicating a record.
    Killed,
}

impl Scenario {
    /// All scenarios, in the order in which the kit runs them.
    pub const ALL: [Self; 18] = [
        Self::RowsAndOffsetsTogether,
        Self::DroppedTransaction,
        Self::SameStepTwice,
        Self::TwoOwners,
        Self::FrozenOwner,
        Self::InDoubt,
        Self::EightPartitions,
        Self::OffsetGoesBack,
        Self::FirstClaim,
        Self::AnotherIdentity,
        Self::ErrorClasses,
        Self::OneBadRecord,
        Self::SameKeyTwice,
        Self::DeleteThenInsert,
        Self::Extremes,
        Self::BatchAtLimit,
        Self::Cancelled,
        Self::Killed,
    ];

    /// Returns the name used in reports, which is also that of its function in
    /// [`conformance`](super::conformance).
    pub const fn name(self) -> &'static str {
        match self {
            Self::RowsAndOffsetsTogether => "rows_and_offsets_together",
            Self::DroppedTransaction => "dropped_transaction",
            Self::SameStepTwice => "same_step_twice",
            Self::TwoOwners => "two_owners",
            Self::FrozenOwner => "frozen_owner",
            Self::InDoubt => "in_doubt",
            Self::EightPartitions => "eight_partitions",
            Self::OffsetGoesBack => "offset_goes_back",
            Self::FirstClaim => "first_claim",
            Self::AnotherIdentity => "another_identity",
            Self::ErrorClasses => "error_classes",
            Self::OneBadRecord => "one_bad_record",
            Self::SameKeyTwice => "same_key_twice",
            Self::DeleteThenInsert => "delete_then_insert",
            Self::Extremes => "extremes",
            Self::BatchAtLimit => "batch_at_limit",
            Self::Cancelled => "cancelled",
            Self::Killed => "killed",
        }
    }

    /// Explains why the scenario matters, by saying what would be lost or duplicated if it failed.
    pub const fn reason(self) -> &'static str {
        match self {
            Self::RowsAndOffsetsTogether => {
                "between rows without their offset and an offset without its rows there must be no moment to die in; and a record that is counted must be found"
            }
            Self::DroppedTransaction => {
                "a connection may be lost after any statement; what it leaves behind would be written again, or never"
            }
            Self::SameStepTwice => {
                "a batch that comes again, or leaves a gap, must not pass: the stored offset is compared, not overwritten"
            }
            Self::TwoOwners => {
                "Kafka gives a partition away before its old owner knows; epoch and token decide whose rows count"
            }
            Self::FrozenOwner => {
                "a process that was stopped in the middle of a transaction must neither hold its partition for ever nor write when it wakes up"
            }
            Self::InDoubt => {
                "an answer to COMMIT can be lost on either side of it; guessing loses rows or doubles them, only the stored offset tells"
            }
            Self::EightPartitions => {
                "partitions share tables and connections; none may overwrite, block for ever or deadlock away what another wrote"
            }
            Self::OffsetGoesBack => {
                "a failover or a restore takes offsets back; writing on would leave a hole that nobody sees"
            }
            Self::FirstClaim => {
                "where a partition begins is decided once; a row that vanished is not a new partition, or all its records would be written again"
            }
            Self::AnotherIdentity => {
                "offsets mean nothing in another cluster, in a topic that was created anew, or for another table"
            }
            Self::ErrorClasses => {
                "what is retried, isolated or ended goes by the class; a lost connection that looks like a bad record sets good records aside"
            }
            Self::OneBadRecord => {
                "a record that cannot become a row must not take its neighbours with it, and must not vanish either"
            }
            Self::SameKeyTwice => {
                "batches are cut by chance; what is in the table must not depend on the cut"
            }
            Self::DeleteThenInsert => {
                "a tombstone and its successor in one batch must not end in the wrong order"
            }
            Self::Extremes => {
                "what a value comes to must not depend on the cut into batches, and none may make the connector panic; what it must come to, only records given by .extremes(..) say"
            }
            Self::BatchAtLimit => {
                "databases take so many parameters, bytes and rows a statement; a batch is as long as the file allows"
            }
            Self::Cancelled => {
                "timers and rebalances drop a transaction wherever it stands, also between two bytes"
            }
            Self::Killed => {
                "SIGKILL can come at any moment; the next owner continues from what is stored, and the rows are those of an undisturbed run"
            }
        }
    }
}

impl fmt::Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
