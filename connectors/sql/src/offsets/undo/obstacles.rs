//! The reasons why a row must not be deleted, and the message that counts such rows.

use std::collections::BTreeMap;

use oncesink_engine::TopicPartition;

/// Why a row must not be deleted.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Obstacle {
    RecordGone,
    LogReplaced,
    OtherGroup(String),
    NotWritten,
    CorrectedLetter,
    DeletedLetter,
    /// The row is itself a pending dead letter, which the sink would overwrite.
    PendingCorrection,
    /// The record is a bad record with this reason code.
    Rejected(&'static str),
    Surplus,
}

impl Obstacle {
    fn describe(&self) -> String {
        match self {
            Self::RecordGone => "Kafka has no committed record at the offset, for example after compaction".into(),
            Self::LogReplaced => "the record is gone, because the topic was recreated or truncated, or is in another cluster".into(),
            Self::OtherGroup(group) => format!("consumer group {group:?} has also read the record for this table"),
            Self::NotWritten => "this consumer group did not write the record; it started later, skipped the record or saved it as a dead letter".into(),
            Self::CorrectedLetter => "written from a corrected dead letter, which differs from the record in Kafka".into(),
            Self::DeletedLetter => "dead letters in this range were deleted, so the row may have come from a corrected one".into(),
            Self::PendingCorrection => "a corrected dead letter would be overwritten; copy the correction and discard the dead letter".into(),
            Self::Rejected(code) => format!("the current configuration rejects the record ({code})"),
            Self::Surplus => "the table has more rows for the record than the current configuration produces".into(),
        }
    }
}

/// For each table and obstacle, the number of rows and the record of the last one.
#[derive(Default)]
pub(super) struct Obstacles(BTreeMap<(String, Obstacle), (u64, TopicPartition, i64)>);

impl Obstacles {
    pub(super) fn add(
        &mut self,
        table: &str,
        obstacle: Obstacle,
        rows: u64,
        place: &TopicPartition,
        offset: i64,
    ) {
        let found = self.0.entry((table.to_owned(), obstacle)).or_insert((0, place.clone(), offset));
        *found = (found.0 + rows, place.clone(), offset);
    }

    /// Returns the reason to refuse the deletion, if there is one. `total` counts all rows in the range.
    pub(super) fn refusal(&self, total: u64) -> Option<String> {
        let lines = self.0.iter().map(|((table, obstacle), (count, place, offset))| {
            format!("\n  {} of {table}, up to {place}@{offset}: {}", rows(*count), obstacle.describe())
        });
        let lost = self.0.values().map(|(count, ..)| count).sum();
        (lost > 0).then(|| {
            format!(
                "--delete-rows would delete {}, and {} might not be written again; nothing was changed.{}\n\
                 Choose a later position with --to. If you do not need these rows, delete them with SQL and \
                 run the command again",
                rows(total),
                rows(lost),
                String::from_iter(lines)
            )
        })
    }
}

/// Formats a number of rows.
pub(super) fn rows(count: u64) -> String {
    format!("{count} {}", if count == 1 { "row" } else { "rows" })
}
