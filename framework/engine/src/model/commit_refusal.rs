//! The reasons for which a store can refuse a commit, if it checks offsets and records only at that point.
//!
//! [`CommitFailure`] has no variant for a refusal, so its [`Failure`] holds the reason.

use crate::model::error::{BadRecord, Class, CommitFailure, Failure};
use crate::model::record::TopicPartition;

/// Why a commit was refused without changing anything.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum CommitRefusal {
    #[error("some partitions have another owner or another offset")]
    Fenced(Vec<TopicPartition>),
    #[error("the target rejected some records")]
    Bad(Vec<BadRecord>),
    #[error("another process or task changed the stored state during the transaction")]
    Conflict,
}

impl CommitRefusal {
    fn into_failure(self, class: Class) -> CommitFailure {
        let mut failure = Failure::new(class, self.to_string());
        failure.marks.refusal = Some(self);
        CommitFailure::RolledBack(failure)
    }
}

impl CommitFailure {
    /// Reports that nothing was committed, because these partitions no longer have the fence or the offset of
    /// their steps. It has the same effect as a mismatch in [`Store::advance`](crate::store::Store::advance).
    pub fn fenced(partitions: Vec<TopicPartition>) -> Self {
        CommitRefusal::Fenced(partitions).into_failure(Class::Transient)
    }

    /// Reports that nothing was committed, because these records are bad. It has the same effect as
    /// [`SinkError::Bad`](crate::SinkError::Bad).
    pub fn bad_records(records: Vec<BadRecord>) -> Self {
        CommitRefusal::Bad(records).into_failure(Class::BadRecord)
    }

    /// Reports that nothing was committed because of a concurrent change that has not fenced this process.
    /// The batch is retried, and the conflict is logged only if it keeps occurring.
    pub fn conflict() -> Self {
        CommitRefusal::Conflict.into_failure(Class::Transient)
    }
}

impl Failure {
    /// Returns the reason for the refusal, if this failure is a refused commit.
    pub(crate) fn commit_refusal(&self) -> Option<&CommitRefusal> {
        self.marks.refusal.as_ref()
    }
}
