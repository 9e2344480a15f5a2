//! Lists the reasons for which a correct table can differ from its scratch table.
//!
//! Invariant: a doubt covers only the kinds of difference that its cause can produce, so that every other
//! difference is still reported.

use std::collections::BTreeSet;

use oncesink_engine::config::{OnBadRecord, SinkSection};
use oncesink_mapping::internal::{ColumnUsage, DestinationTable};

use super::RealTableBehaviour;
use super::report::VerificationGap;
use super::sources::SourceTopic;
use crate::plan::Table;

/// The number of partitions that a message lists.
const LISTED_MAX: usize = 5;

/// A reason to count a row that does not match as unverified.
#[derive(Debug)]
pub(super) struct UnverifiedReason {
    pub(super) limit: VerificationGap,
    /// Whether to report the cause even if all rows match, because some records could not be compared.
    pub(super) is_always_reported: bool,
    pub(super) covers: ExplainableDifferences,
}

/// The differences that a cause can produce.
#[derive(Clone, Debug, Default)]
pub(super) struct ExplainableDifferences {
    pub(super) missing: bool,
    pub(super) extra: ExplainableExtraRows,
    pub(super) different: ExplainableColumns,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum ExplainableExtraRows {
    #[default]
    None,
    /// Rows that can come from records that are not in the log.
    OfUnavailableRecords,
    All,
}

#[derive(Clone, Debug, Default)]
pub(super) enum ExplainableColumns {
    #[default]
    None,
    Columns(BTreeSet<usize>),
    /// Differences in these columns, but only where NULL is expected.
    Nulls(BTreeSet<usize>),
    All,
}

impl ExplainableDifferences {
    pub(super) const ALL: Self =
        Self { missing: true, extra: ExplainableExtraRows::All, different: ExplainableColumns::All };
    const REFUSED_ROWS: Self =
        Self { missing: true, extra: ExplainableExtraRows::None, different: ExplainableColumns::All };
}

impl UnverifiedReason {
    /// Returns a doubt that is reported only if it accounts for a row.
    pub(super) fn possible(code: &'static str, message: String, covers: ExplainableDifferences) -> Self {
        Self { limit: VerificationGap::new(code, message), is_always_reported: false, covers }
    }

    fn certain(code: &'static str, message: String, covers: ExplainableDifferences) -> Self {
        Self { is_always_reported: true, ..Self::possible(code, message, covers) }
    }
}

/// Everything that is known about a table after the replay.
pub(super) struct TableReplayFacts<'e, T> {
    pub(super) sink: &'e SinkSection,
    pub(super) destination: &'e DestinationTable<T>,
    pub(super) facts: &'e RealTableBehaviour,
    pub(super) usage: &'e ColumnUsage,
    /// Other sinks, or topics that this sink no longer reads, that have written the table.
    pub(super) other_writers: Vec<String>,
    /// Tables from which the sink has deleted rows, and whose deletes cascade to this table.
    pub(super) cascades_from: Vec<String>,
    /// Whether the database can refuse one of its records in a way that the replay does not repeat. A record
    /// that another table or a custom statement refuses has no row in this table either.
    pub(super) may_refuse_records: bool,
}

impl<T: Table> TableReplayFacts<'_, T> {
    /// Returns the columns that get a value from the database, or keep one, if a record omits them.
    pub(super) fn filled_columns(&self) -> BTreeSet<usize> {
        let is_filled =
            |column: &usize| self.destination.only_updates || self.facts.generated_defaults.contains(column);
        self.usage.written.intersection(&self.usage.omitted).copied().filter(is_filled).collect()
    }

    pub(super) fn doubts(&self, sources: &[SourceTopic]) -> Vec<UnverifiedReason> {
        let sources = sources.iter().filter(|source| self.destination.topics.contains(&source.name));
        let mut doubts: Vec<UnverifiedReason> =
            sources.flat_map(|source| self.topic_doubts(source)).collect();
        doubts.extend(self.table_doubts());
        doubts
    }

    fn skips_bad_records(&self) -> bool {
        self.sink.on_bad_record == OnBadRecord::Skip
    }

    /// Returns the differences that records written before the replayed ones can have caused.
    fn earlier_records(&self) -> ExplainableDifferences {
        let DestinationTable { ignores_conflicts, has_version, only_inserts, sums, table, .. } =
            self.destination;
        let first_wins = *ignores_conflicts || (self.skips_bad_records() && !table.primary_key().is_empty());
        let different = if first_wins || *has_version {
            ExplainableColumns::All
        } else if *only_inserts {
            ExplainableColumns::None
        } else {
            ExplainableColumns::Columns(self.usage.omitted.union(sums).copied().collect())
        };
        ExplainableDifferences {
            missing: *ignores_conflicts,
            extra: ExplainableExtraRows::OfUnavailableRecords,
            different,
        }
    }

    /// Returns the differences that records written at any time, but not replayed, can have caused.
    fn other_records(&self) -> ExplainableDifferences {
        if self.destination.only_inserts {
            ExplainableDifferences { extra: ExplainableExtraRows::All, ..ExplainableDifferences::default() }
        } else {
            ExplainableDifferences::ALL
        }
    }

    fn topic_doubts(&self, source: &SourceTopic) -> Vec<UnverifiedReason> {
        let (topic, findings, mut doubts) = (&source.name, &source.findings, Vec::new());
        if let Some(mismatch) = &source.mismatch {
            let message = format!("records of {topic} could not be read again, because {mismatch}");
            doubts.push(UnverifiedReason::certain("other_log", message, self.other_records()));
        }
        let removed = source.partitions.iter().filter_map(|(number, partition)| {
            let removed = partition.removed?;
            Some(format!("{topic}/{number} offsets {} to {}", removed.from, removed.to - 1))
        });
        if let Some(removed) = list(removed.collect()) {
            let message = format!("retention has removed {removed}, so their rows could not be checked");
            doubts.push(UnverifiedReason::certain("retention", message, self.earlier_records()));
        }
        doubts.extend(self.compaction_doubt(source));
        // Such a record may never have been written, or may have been corrected before its replay.
        if source.partitions.values().any(|partition| {
            partition.history.letters_deleted_until > partition.removed.map_or(0, |removed| removed.to)
        }) {
            let message = format!(
                "dead letters of {topic} were deleted while Kafka still has their records, so it is not known \
                 what was written for them"
            );
            doubts.push(UnverifiedReason::possible(
                "deleted_dead_letters",
                message,
                ExplainableDifferences::ALL,
            ));
        }
        if findings.rejected > 0 {
            let message = format!(
                "the replay rejected {} of the records of {topic} that have no dead letter, first {}. The \
                 mapping, the table or on_bad_record may have changed, dead letters may have been deleted, or \
                 the row that a record updates is not in the topic",
                findings.rejected, findings.first_rejected
            );
            let absent_rows = ExplainableDifferences {
                extra: ExplainableExtraRows::All,
                ..ExplainableDifferences::default()
            };
            let covers = if findings.rejected_values { self.other_records() } else { absent_rows };
            doubts.push(UnverifiedReason::certain("rejected_records", message, covers));
        }
        if source.has_unknown_start {
            let message = format!(
                "the offsets at which the sink started to read {topic} are not recorded, so it may never have \
                 read the oldest records"
            );
            doubts.push(UnverifiedReason::possible("unknown_start", message, ExplainableDifferences::ALL));
        }
        // A sink that inserts refuses to start on a table with rows, unless it is configured to.
        let may_have_had_rows = !self.destination.only_inserts
            || self.sink.into_rows
            || self.sink.start_group.is_some()
            || source.histories().any(|history| history.was_taken_over);
        if may_have_had_rows && source.histories().any(|history| history.start() > 0) {
            let message =
                format!("the sink did not start at offset 0 of {topic}, and the table may have older rows");
            doubts.push(UnverifiedReason::possible("earlier_rows", message, self.earlier_records()));
        }
        if source.histories().any(|history| history.is_rewound()) {
            let message = format!(
                "{topic} was reset to an earlier offset, and the table may have rows from beyond the stored \
                 offsets. Verify again when the sink has caught up"
            );
            doubts.push(UnverifiedReason::possible("reset", message, self.other_records()));
        }
        if findings.unrecorded_duplicates > 0 {
            let message = format!(
                "{topic} has duplicates whose event IDs are not stored, so it is not known which copies were \
                 written"
            );
            doubts.push(UnverifiedReason::possible("expired_ids", message, ExplainableDifferences::ALL));
        }
        doubts
    }

    fn compaction_doubt(&self, source: &SourceTopic) -> Option<UnverifiedReason> {
        let (topic, compaction) = (&source.name, source.findings.compaction?);
        let message = if compaction.is_confirmed {
            format!("compaction may have removed records of {topic} that the sink has written")
        } else {
            format!(
                "some offsets of {topic} have no record, because of transactions or compaction. Allow \
                 DescribeConfigs on the topic, so that verify can read its cleanup.policy"
            )
        };
        let mut covers = self.earlier_records();
        if !self.destination.last_record_wins {
            // The removed records can be later than the replayed records of the same row.
            if !self.destination.only_inserts {
                covers = ExplainableDifferences::ALL;
            }
            return Some(UnverifiedReason::certain("compaction", message, covers));
        }
        // A bad record replaces the earlier records of its key in the log, but not their row.
        let has_bad_records =
            self.skips_bad_records() || source.histories().any(|history| history.has_letters);
        if compaction.is_caught_up && self.destination.always_deletes && !has_bad_records {
            covers.extra = ExplainableExtraRows::None;
        }
        Some(UnverifiedReason::possible("compaction", message, covers))
    }

    fn table_doubts(&self) -> Vec<UnverifiedReason> {
        let (destination, facts, mut doubts) = (self.destination, self.facts, Vec::new());
        let missing_rows = ExplainableDifferences { missing: true, ..ExplainableDifferences::default() };
        if destination.only_updates && !destination.sums.is_empty() {
            let message = format!(
                "mode = \"update\" adds to {}, whose initial values are not in the topic",
                self.names(&destination.sums)
            );
            let different = ExplainableColumns::Columns(destination.sums.clone());
            doubts.push(UnverifiedReason::certain(
                "update_mode",
                message,
                ExplainableDifferences { different, ..ExplainableDifferences::default() },
            ));
        }
        if destination.only_updates && destination.may_delete {
            let message = "with mode = \"update\", the topic does not show which rows should exist, so \
                           deletes could not be checked";
            doubts.push(UnverifiedReason::certain("update_mode", message.to_owned(), missing_rows.clone()));
        }
        if destination.only_updates && destination.has_version {
            let message = "with mode = \"update\", a row may have been newer than its records from the start";
            let covers = ExplainableDifferences {
                different: ExplainableColumns::All,
                ..ExplainableDifferences::default()
            };
            doubts.push(UnverifiedReason::possible("update_mode", message.to_owned(), covers));
        }
        if facts.hides_rows {
            let message = "row-level security may hide rows from this role";
            doubts.push(UnverifiedReason::certain("row_security", message.to_owned(), missing_rows.clone()));
        }
        if let Some(writers) = list(self.other_writers.clone()) {
            let message = format!("the table is also written by {writers}");
            doubts.push(UnverifiedReason::possible("shared_table", message, self.other_records()));
        }
        if let Some(parents) = list(self.cascades_from.clone()) {
            let message = format!("deletes from {parents} cascade to this table, which was not replayed");
            doubts.push(UnverifiedReason::possible("cascade", message, ExplainableDifferences::REFUSED_ROWS));
        }
        let refuses = self.may_refuse_records;
        if self.skips_bad_records() && (refuses || destination.only_updates) {
            let message = "on_bad_record = \"skip\" keeps no trace of the records that the database refused, \
                           and not every reason to refuse one could be replayed. Use on_bad_record = \
                           \"dead-letter\" to make this table verifiable";
            let covers = match (refuses, destination.only_inserts) {
                (true, false) => ExplainableDifferences::ALL,
                (true, true) | (false, _) => missing_rows,
            };
            doubts.push(UnverifiedReason::possible("skipped_records", message.to_owned(), covers));
        }
        if destination.uses_other_unique_indexes && facts.has_other_unique_indexes {
            let message = "a unique index that decides which records are ignored could not be replayed";
            doubts.push(UnverifiedReason::possible(
                "unique_index",
                message.to_owned(),
                ExplainableDifferences::REFUSED_ROWS,
            ));
        }
        let ambiguous: BTreeSet<usize> =
            self.filled_columns().intersection(&self.usage.nulled).copied().collect();
        if !ambiguous.is_empty() {
            let message = format!(
                "some records set {} to NULL and others leave the value to the database, which could not be \
                 told apart",
                self.names(&ambiguous)
            );
            let covers = ExplainableDifferences {
                different: ExplainableColumns::Nulls(ambiguous),
                ..ExplainableDifferences::default()
            };
            doubts.push(UnverifiedReason::possible("null_or_default", message, covers));
        }
        doubts
    }

    fn names(&self, columns: &BTreeSet<usize>) -> String {
        let all = self.destination.table.columns();
        list(columns.iter().map(|column| all[*column].name.clone()).collect()).unwrap_or_default()
    }
}

/// Joins the first few items, or returns `None` if there are none.
fn list(items: Vec<String>) -> Option<String> {
    let listed = items.get(..LISTED_MAX).unwrap_or(&items).join(", ");
    match items.len() {
        0 => None,
        1..=LISTED_MAX => Some(listed),
        count => Some(format!("{listed} and {} more", count - LISTED_MAX)),
    }
}
