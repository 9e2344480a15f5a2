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
    /// No record or update is lost when partitions are written concurrently, even if they share a key.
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
            // These scenarios test transactions and ownership.
            Self::RowsAndOffsetsTogether => {
                "Rows and offsets must become visible together, or a crash loses or duplicates rows. Every \
                 record that is counted as written must be stored."
            }
            Self::DroppedTransaction => {
                "A connection can be lost after any statement. Anything that the transaction leaves behind \
                 would cause duplicate or lost rows."
            }
            Self::SameStepTwice => {
                "A batch that is repeated or leaves a gap must be refused, so the stored offset must be \
                 compared before it is updated."
            }
            Self::TwoOwners => {
                "Kafka can reassign a partition before its previous owner notices. The epoch and the token \
                 decide which owner may commit."
            }
            Self::FrozenOwner => {
                "A process that freezes during a transaction must not block its partition forever, and \
                 must not commit when it resumes."
            }
            Self::InDoubt => {
                "The connection can break before or after COMMIT takes effect. Only the stored offset \
                 shows which, and a guess would lose or duplicate rows."
            }
            Self::EightPartitions => {
                "Partitions share tables and connections. Concurrent writes must not overwrite each other, \
                 block forever or lose rows in a deadlock."
            }

            // These scenarios test the stored offset.
            Self::OffsetGoesBack => {
                "A failover or a restore can move the stored offset back. Continuing to write would leave \
                 an unnoticed gap."
            }
            Self::FirstClaim => {
                "The start offset of a partition is chosen once. If a deleted offset row were taken for a \
                 new partition, all its records would be written again."
            }
            Self::AnotherIdentity => {
                "A stored offset is not valid for another cluster, a recreated topic or another table."
            }

            // These scenarios test failures.
            Self::ErrorClasses => {
                "The class of a failure decides how it is handled. If a lost connection were reported as a \
                 bad record, good records would become dead letters."
            }
            Self::OneBadRecord => {
                "A bad record must be saved as a dead letter, and the other records of its batch must be \
                 written."
            }

            // These scenarios test the contents of a batch.
            Self::SameKeyTwice => {
                "Batch boundaries depend on timing, so the contents of the table must not depend on them."
            }
            Self::DeleteThenInsert => {
                "A tombstone and a later record with the same key must be applied in order, even within \
                 one batch."
            }
            Self::Extremes => {
                "An extreme value must give the same result in every batch size, and must not cause a \
                 panic. Its stored form is checked only for records given to .extremes(..)."
            }
            Self::BatchAtLimit => {
                "Databases limit the parameters, bytes and rows of a statement, and a configured batch can \
                 exceed these limits."
            }

            // These scenarios interrupt a transaction.
            Self::Cancelled => {
                "A timeout or a rebalance can cancel a transaction at any await point, even in the middle \
                 of a request."
            }
            Self::Killed => {
                "A process can be killed at any moment. The next owner must continue from the stored \
                 offset and produce the same rows as an uninterrupted run."
            }
        }
    }
}

impl fmt::Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
