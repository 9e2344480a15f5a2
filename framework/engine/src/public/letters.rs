//! Stored dead letters: how to query them, and how to replay them into the target.

pub use crate::services::dead_letters::{
    AcceptedRisks, DISCARDED, DeadLetterContent, DeadLetterFilter, DeadLetterMetadata, DeadLetterStore,
    DeadLetterTally, EVERY_OFFSET, NEW, NotReplayedReason, OffsetHistory, REPLAYED, RecordReadSettings,
    ReplayOperations, ReplayReport, records, replay,
};
