//! The [`Store`] trait, which keeps the offsets: it claims partitions, and provides the transaction that rows
//! and offsets share.

pub use crate::model::store::{
    Claim, Claimed, DeadLetterLimit, EventRow, Fence, Identity, Mark, Refusal, Row, Settled, Starts, Step,
    Store, TopicIdentity, UNCLAIMED, Wanted,
};
#[cfg(feature = "sqlx")]
pub use crate::model::store::{ErrorClassifier, translate_errors_of};

/// The decisions of a claim and of a settle, given the offset rows that they have locked. These functions use
/// no database, so bundled and third-party stores can share them.
pub mod claim_rules {
    pub use crate::model::store::claim_rules::{RowLockedForClaim, absent, all_raised, claims, settled};
}

/// The types and rules of operator commands, which are the same for every database: skip, resume, reset,
/// status, the checks before a start, and the adoption of existing offsets.
pub mod operator_rules {
    pub use crate::model::store::operator_rules::{
        CommandError, LockedRow, OffsetMeaning, OffsetMove, ResetRequest, ResetTarget, StatusRow,
        StoreCheckReport, expected, other_log, reset_all, reset_one, resumed, skipped, standing,
    };
}
