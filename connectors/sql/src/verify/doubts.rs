//! The causes for which the records in Kafka do not determine a row, and how far each cause reaches.
//!
//! `model::causes` and `writers` have the message that explains each cause.

use oncesink_engine::internal::names;
use std::collections::BTreeMap;
use std::ops::{BitOr, BitOrAssign};

use serde::{Deserialize, Serialize};

/// A reason for which the correct content of a row, or of one of its columns, is not known.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cause {
    OtherLog,
    Retention,
    Compaction,
    EarlierRows,
    UnknownStart,
    SharedTable,
    CustomSql,
    PartitionOrder,
    EqualKeys,
    DeletedDeadLetters,
    RejectedRecords,
    MissingRow,
    Reset,
    LateRecords,
    ExpiredIds,
    UpdateMode,
    UpdatedRow,
    UnknownTotal,
    SkippedRecords,
    UniqueIndex,
    Cascade,
    RowSecurity,
    SkippedOffsets,
    OmittedField,
    UncommittedTotal,
    Uncommitted,
    OpenTransaction,
    /// The database or another program chooses the value. Any value is correct, so this is never reported.
    NotOurs,
}

impl Cause {
    /// Returns the stable code under which the cause is reported.
    pub(super) fn code(self) -> &'static str {
        match self {
            Self::OtherLog => "other_log",
            Self::Retention => "retention",
            Self::Compaction => "compaction",
            Self::EarlierRows => "earlier_rows",
            Self::UnknownStart => "unknown_start",
            Self::SharedTable => "shared_table",
            Self::CustomSql => "custom_sql",
            Self::PartitionOrder => "partition_order",
            Self::EqualKeys => "equal_keys",
            Self::DeletedDeadLetters => "deleted_dead_letters",
            Self::RejectedRecords | Self::MissingRow => "rejected_records",
            Self::Reset => "reset",
            Self::LateRecords => "late_records",
            Self::ExpiredIds => "expired_ids",
            Self::UpdateMode | Self::UpdatedRow | Self::NotOurs => "update_mode",
            Self::UnknownTotal => "null_or_default",
            Self::SkippedRecords => "skipped_records",
            Self::UniqueIndex => "unique_index",
            Self::Cascade => "cascade",
            Self::RowSecurity => "row_security",
            Self::SkippedOffsets => "skipped_offsets",
            Self::OmittedField => "omitted_field",
            Self::Uncommitted | Self::OpenTransaction => "uncommitted",
            Self::UncommittedTotal => "uncommitted_total",
        }
    }
}

/// A set of causes. It is empty for whatever the records determine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Doubts(u32);

impl Doubts {
    pub(super) const NONE: Self = Self(0);

    pub(super) fn is_empty(self) -> bool {
        self.0 == 0
    }

    pub(super) fn has(self, cause: Cause) -> bool {
        !self.within(cause.into()).is_empty()
    }

    pub(super) fn within(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }

    pub(super) fn without(self, other: impl Into<Self>) -> Self {
        Self(self.0 & !other.into().0)
    }

    /// Returns the cause if the condition holds, and otherwise no doubt.
    pub(super) fn when(condition: bool, cause: impl Into<Self>) -> Self {
        if condition { cause.into() } else { Self::NONE }
    }
}

impl From<Cause> for Doubts {
    fn from(cause: Cause) -> Self {
        Self(1 << cause as u32)
    }
}

impl<D: Into<Self>> BitOr<D> for Doubts {
    type Output = Self;

    fn bitor(self, other: D) -> Self {
        Self(self.0 | other.into().0)
    }
}

impl<D: Into<Self>> BitOrAssign<D> for Doubts {
    fn bitor_assign(&mut self, other: D) {
        self.0 |= other.into().0;
    }
}

/// The rows that a cause can have affected. Each scope includes the previous one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Scope {
    /// The expected rows that carry the cause in their notes.
    MarkedRows,
    /// Also the stored rows that no record accounts for.
    OtherRows,
    /// Any row that a record could change or delete. If records only append rows, this is `OtherRows`.
    AnyKey,
    /// Any row.
    AllRows,
}

/// How sure it is that a cause has had an effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Evidence {
    /// Nothing shows that it occurred. A row that matches its records is verified.
    Possible,
    /// The marked rows are unverified, even if they match.
    Certain,
    /// It may also have affected rows that cannot be named, so the table is never equal.
    Untraceable,
}

/// How far a cause reaches in one table.
#[derive(Clone, Debug)]
pub(super) struct Reach {
    pub(super) scope: Scope,
    pub(super) evidence: Evidence,
    /// The number of rows that it can have changed, or `None` if there is no limit.
    pub(super) rows_max: Option<u64>,
    pub(super) message: String,
}

/// The causes that apply to one table.
#[derive(Clone, Debug, Default)]
pub(super) struct Causes(pub(super) BTreeMap<Cause, Reach>);

impl Causes {
    /// Adds an occurrence of a cause. The cause keeps its first message.
    pub(super) fn add(
        &mut self,
        cause: Cause,
        scope: Scope,
        evidence: Evidence,
        rows_max: Option<u64>,
        message: &str,
    ) {
        let new = || Reach { scope, evidence, rows_max: Some(0), message: message.to_owned() };
        let reach = self.0.entry(cause).or_insert_with(new);
        (reach.scope, reach.evidence) = (reach.scope.max(scope), reach.evidence.max(evidence));
        reach.rows_max = reach.rows_max.zip(rows_max).map(|(sum, more)| sum.saturating_add(more));
    }

    /// Returns the causes whose reach meets a condition.
    pub(super) fn select(&self, condition: impl Fn(&Reach) -> bool) -> Doubts {
        self.0.iter().fold(Doubts::NONE, |all, (cause, reach)| all | Doubts::when(condition(reach), *cause))
    }

    /// Returns the cause under which a row with these doubts is counted.
    pub(super) fn first(&self, doubts: Doubts) -> Option<Cause> {
        self.0.keys().copied().find(|cause| doubts.has(*cause))
    }

    /// Returns the number of rows that some causes can have changed together.
    pub(super) fn rows_max(&self, doubts: Doubts) -> Option<u64> {
        let mut reaches = self.0.iter().filter(|(cause, _)| doubts.has(**cause));
        reaches.try_fold(0_u64, |sum, (_, reach)| Some(sum.saturating_add(reach.rows_max?)))
    }
}

/// Joins the first few items, or returns `None` if there are none.
pub(super) fn list(items: &[String]) -> Option<String> {
    (!items.is_empty()).then(|| names::list(items))
}
