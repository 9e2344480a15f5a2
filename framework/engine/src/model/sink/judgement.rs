//! [`RecordJudgement`], which is what `check` learns about a record without writing it.

use crate::model::error::{BadRecord, Reason};

/// What a sink would do with one record.
#[derive(Clone, Debug)]
pub enum RecordJudgement {
    /// The record changes nothing.
    Skipped,
    /// The record writes or deletes something.
    Written,
    /// The record is bad.
    Bad {
        /// The reason with which the sink reports it. `on_bad_record` looks only at this one.
        reason: Reason,
        /// Each error of the record, and each decision that it needs.
        problems: Vec<BadRecord>,
    },
}

impl RecordJudgement {
    /// Returns the judgement of a good record.
    pub fn good(writes: bool) -> Self {
        if writes { Self::Written } else { Self::Skipped }
    }
}

impl From<BadRecord> for RecordJudgement {
    fn from(bad: BadRecord) -> Self {
        Self::Bad { reason: bad.reason, problems: vec![bad] }
    }
}
