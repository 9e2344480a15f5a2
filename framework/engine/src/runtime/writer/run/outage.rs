//! Remembers the database failures since the last commit, and decides which of them are reported.

use std::time::{Duration, Instant};

use crate::model::batch::Batch;
use crate::model::error::{Class, Failure};
use crate::model::record::TopicPartition;
use crate::runtime::writer::transaction::{PhaseDurations, TransactionOutcome};
use crate::util::units::show_duration;

/// A series of database failures without a commit between them.
pub(super) struct DatabaseOutage {
    pub(super) since: Instant,
    reported_kinds: Vec<FailureKind>,
    /// The record whose write has timed out alone in the last failure.
    slow_record: Option<SlowRecord>,
}

/// What distinguishes one database failure from another in the log.
#[derive(PartialEq)]
struct FailureKind {
    class: Class,
    is_denied: bool,
    sql_state: Option<String>,
    /// The record to which the failure is attributed.
    record: Option<SlowRecord>,
}

/// The only record of a transaction whose write has timed out.
#[derive(Clone, PartialEq)]
pub(super) struct SlowRecord {
    place: TopicPartition,
    offset: i64,
    /// The number of its rows, if the sink has counted them.
    rows: Option<usize>,
}

impl SlowRecord {
    /// Returns the slow record of an attempt. A timeout before the write, as in connecting, has none.
    pub(super) fn of(outcome: &TransactionOutcome, batch: &Batch, took: &PhaseDurations) -> Option<Self> {
        let TransactionOutcome::RolledBack(failure) = outcome else { return None };
        if failure.class != Class::Timeout || took.write.is_zero() || batch.len() != 1 {
            return None;
        }

        let record = batch.records().next()?;
        Some(Self { place: record.topic_partition().clone(), offset: record.offset(), rows: batch.rows() })
    }

    fn explain(&self, failure: &Failure, timeout: Duration) -> String {
        let rows = match self.rows {
            Some(1) => ", which has 1 row,".to_owned(),
            Some(rows) => format!(", which has {rows} rows,"),
            None => String::new(),
        };
        format!(
            "the record at offset {} of {}{rows} repeatedly times out in a transaction of its own \
             ({failure}). Raise the option timeout, which is {}, and any shorter limit of the database, or \
             make the table faster",
            self.offset,
            self.place,
            show_duration(timeout)
        )
    }
}

impl DatabaseOutage {
    pub(super) fn begin() -> Self {
        Self { since: Instant::now(), reported_kinds: Vec::new(), slow_record: None }
    }

    /// Notes a failure, and returns its message if it is of a new kind. A different response from the server
    /// is a new kind, because an outage can turn into denied access, which an operator must fix. So is the
    /// second timeout in a row of a single record, because smaller transactions cannot help it.
    pub(super) fn note(
        &mut self,
        failure: &Failure,
        slow_record: Option<SlowRecord>,
        timeout: Duration,
    ) -> Option<String> {
        let previous = std::mem::replace(&mut self.slow_record, slow_record);
        let kind = FailureKind {
            class: failure.class,
            is_denied: failure.refused,
            sql_state: failure.sql_state.clone(),
            record: previous.filter(|previous| self.slow_record.as_ref() == Some(previous)),
        };
        if self.reported_kinds.contains(&kind) {
            return None;
        }

        // If another failure has replaced the message about a record, that message must be able to return.
        self.reported_kinds.retain(|reported| reported.record.is_none());
        let message = match &kind.record {
            Some(record) => record.explain(failure, timeout),
            None => failure.to_string(),
        };
        self.reported_kinds.push(kind);
        Some(message)
    }

    /// Returns the class of the last failure that was reported.
    pub(super) fn last_class(&self) -> Option<Class> {
        self.reported_kinds.last().map(|kind| kind.class)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_is_named_once_it_has_timed_out_twice_in_a_row() {
        let mut outage = DatabaseOutage::begin();
        let mut note = |class, offset: Option<i64>| {
            let record =
                offset.map(|offset| SlowRecord { place: TopicPartition::new("t", 0), offset, rows: Some(9) });
            outage.note(&Failure::new(class, "failed"), record, Duration::from_secs(1))
        };

        assert_eq!(note(Class::Timeout, Some(4)).as_deref(), Some("failed"));
        assert_eq!(note(Class::Timeout, Some(5)), None);
        let named = note(Class::Timeout, Some(5)).unwrap();
        assert!(named.starts_with("the record at offset 5 of t/0, which has 9 rows, repeatedly"), "{named}");
        assert_eq!(note(Class::Timeout, Some(5)), None);

        assert_eq!(note(Class::Transient, None).as_deref(), Some("failed"));
        assert_eq!(note(Class::Timeout, Some(5)), None);
        assert_eq!(note(Class::Timeout, Some(5)), Some(named));
    }
}
