//! The result of a verification. Its JSON form is part of the output of `oncesink verify --json`.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::AddAssign;

use serde::Serialize;

/// The overall result, in order of severity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum VerifyOutcome {
    /// Everything was compared, and nothing differs.
    Equal,
    /// No difference was found, but something could not be compared.
    Incomplete,
    /// A row is missing, extra or different.
    Different,
}

impl VerifyOutcome {
    pub(super) fn from_counts(counts: MismatchCounts, limits: &[VerificationGap]) -> Self {
        if counts.differences() > 0 {
            Self::Different
        } else if counts.unverified > 0 || !limits.is_empty() {
            Self::Incomplete
        } else {
            Self::Equal
        }
    }
}

/// The numbers of rows that do not match.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct MismatchCounts {
    /// Rows that the records produce and the table lacks.
    pub missing: u64,
    /// Rows in the table that no record produces, including duplicates.
    pub extra: u64,
    /// Rows that have other values than the records produce.
    pub different: u64,
    /// Rows that the records do not determine, whether or not they match.
    pub unverified: u64,
}

impl MismatchCounts {
    /// Returns the number of rows that are missing, extra or different.
    pub fn differences(self) -> u64 {
        self.missing + self.extra + self.different
    }
}

impl AddAssign for MismatchCounts {
    fn add_assign(&mut self, other: Self) {
        self.missing += other.missing;
        self.extra += other.extra;
        self.different += other.different;
        self.unverified += other.unverified;
    }
}

/// What happened to the records of the sink's topics.
#[derive(Clone, Copy, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct RecordCounts {
    /// Records that were replayed.
    pub replayed: u64,
    /// Dead letters that are new or discarded.
    pub dead_letters: u64,
    /// Bad records that `on_bad_record = "skip"` drops.
    pub bad: u64,
    /// Records that `dedupe` drops.
    pub duplicates: u64,
    /// Offsets that `skip`, `reset` or `on_expired` moved past.
    pub skipped_offsets: u64,
    /// Offsets beyond the stored ones, which the sink has not read yet.
    pub unread: u64,
}

/// Something that could not be compared or repaired.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct VerificationGap {
    /// A stable code for the cause.
    pub code: &'static str,
    /// The cause and its consequence.
    pub message: String,
    /// The number of rows that this cause accounts for.
    pub rows: u64,
}

impl VerificationGap {
    pub(super) fn new(code: &'static str, message: String) -> Self {
        Self { code, message, rows: 0 }
    }
}

/// A kind of difference.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum MismatchKind {
    /// See [`MismatchCounts::missing`].
    Missing,
    /// See [`MismatchCounts::extra`].
    Extra,
    /// See [`MismatchCounts::different`].
    Different,
    /// An unverified row that agrees with the records that Kafka still has.
    Matching,
}

/// Values by column name. `None` is NULL.
pub(super) type ValuesByColumn = BTreeMap<String, Option<String>>;

/// A row that differs or is unverified.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct MismatchExample {
    /// How the row differs.
    pub kind: MismatchKind,
    /// The number of identical rows that differ in this way.
    pub rows: u64,
    /// The columns that identify the row. It is empty if the table has none.
    pub key: ValuesByColumn,
    /// The record that last wrote the expected row, as `TOPIC/PARTITION@OFFSET`.
    pub record: Option<String>,
    /// The record that deletes an extra row, in the same form.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deleted_by: Option<String>,
    /// Whether an extra row is a copy of the row that `record` produces.
    pub duplicate: bool,
    /// Whether an extra row comes from a record that a takeover would write again.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub uncommitted: bool,
    /// The columns in which a different row differs.
    pub columns: Vec<String>,
    /// The code of the cause for which the records do not determine the row. A difference has one if more
    /// rows differ than that cause can explain, so that this row is one of the candidates.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cause: Option<&'static str>,
    /// The values that the records produce, if values were requested.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expected: Option<ValuesByColumn>,
    /// The values in the table, if values were requested.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub found: Option<ValuesByColumn>,
}

/// The result for one table.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct TableReport {
    /// The name of the table.
    pub table: String,
    /// The result of the comparison.
    pub result: VerifyOutcome,
    /// The number of rows in the snapshot.
    pub rows: u64,
    /// The rows that do not match.
    #[serde(flatten)]
    pub counts: MismatchCounts,
    /// The columns that were compared.
    pub columns: Vec<String>,
    /// The columns that were not compared, because no record writes them.
    pub unwritten_columns: Vec<String>,
    /// Those of the unwritten columns that are known to hold only their default.
    #[serde(skip)]
    pub empty_columns: Vec<String>,
    /// The partitions from which a stopped predecessor has inserted rows beyond its offsets.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub uncommitted: Vec<UncommittedPartition>,
    /// Some of the rows that do not match.
    pub examples: Vec<MismatchExample>,
    /// Some of the unverified rows.
    pub unverified_examples: Vec<MismatchExample>,
    /// What could not be compared.
    pub not_verified: Vec<VerificationGap>,
    /// What a repair would do, if one was requested.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repairable: Option<RepairCounts>,
    /// The differences that a repair would leave.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub not_repaired: Vec<VerificationGap>,
}

/// A partition whose rows are ahead of its committed offset.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct UncommittedPartition {
    /// The name of the topic.
    pub topic: String,
    /// The number of the partition.
    pub partition: i32,
    /// The offset at which a takeover would start.
    pub committed: i64,
    /// The number of rows that it would insert again.
    pub rows: u64,
    /// The offset that separates the written records from the unwritten ones, if that is certain.
    pub written_until: Option<i64>,
    /// Whether the rows may instead come from identical records that are removed or rejected, or from another
    /// writer.
    pub assumes_distinct_records: bool,
}

/// The consumer group whose rows were compared before a takeover.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct PredecessorReport {
    /// The name of the group.
    pub group: String,
    /// Whether it had members or committed offsets during the verification.
    pub active: bool,
}

/// The numbers of rows that a repair would write.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct RepairCounts {
    /// Missing rows.
    pub insert: u64,
    /// Rows with wrong values.
    pub update: u64,
    /// Extra rows.
    pub delete: u64,
}

/// The result for one sink.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct SinkReport {
    /// The name of the sink.
    pub sink: String,
    /// The most severe verdict of the sink and its tables.
    pub result: VerifyOutcome,
    /// The sum of the counts of all tables.
    #[serde(flatten)]
    pub counts: MismatchCounts,
    /// What happened to the sink's records.
    pub records: RecordCounts,
    /// The results for the sink's tables, sorted by name.
    pub tables: Vec<TableReport>,
    /// The partitions that have stopped, as `TOPIC/PARTITION`.
    pub stopped_partitions: Vec<String>,
    /// The consumer group that has written the tables, if that is not the sink's own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub predecessor: Option<PredecessorReport>,
    /// The number of rows that a repair has written before this comparison.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repaired: Option<u64>,
    /// The path of the file in which the repair was saved instead of being run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repair_script: Option<String>,
    /// The path of the file with the SQL that reverses the repair.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reverse_script: Option<String>,
    /// What could not be compared, apart from the limits of single tables.
    pub not_verified: Vec<VerificationGap>,
}

impl SinkReport {
    pub(super) fn new(
        sink: &str,
        records: RecordCounts,
        tables: Vec<TableReport>,
        limits: Vec<VerificationGap>,
    ) -> Self {
        let mut counts = MismatchCounts::default();
        tables.iter().for_each(|table| counts += table.counts);
        let result = tables
            .iter()
            .map(|table| table.result)
            .fold(VerifyOutcome::from_counts(counts, &limits), VerifyOutcome::max);

        Self {
            sink: sink.to_owned(),
            result,
            counts,
            records,
            tables,
            stopped_partitions: Vec::new(),
            predecessor: None,
            repaired: None,
            repair_script: None,
            reverse_script: None,
            not_verified: limits,
        }
    }

    /// Returns whether an operator has to act, because the sink has stopped or could not be compared at all, or
    /// because a takeover would be unsafe.
    pub fn needs_attention(&self) -> bool {
        !self.codes_for_attention().is_empty()
    }

    /// Returns the codes of the gaps that [need attention](Self::needs_attention).
    pub fn codes_for_attention(&self) -> BTreeSet<&'static str> {
        const CODES: [&str; 8] = [
            "stopped",
            "expired_unread",
            "not_started",
            "no_table",
            "table_pattern",
            "unusable_table",
            "unsupported_target",
            "unreadable_log",
        ];
        let endangers_takeover = |code: &&str| match (&self.predecessor, *code) {
            (Some(_), "rejected_records" | "unwritten_column" | "uncommitted_trigger") => true,
            (Some(predecessor), "uncommitted_total") => !predecessor.active,
            _ => false,
        };

        let of_tables = self.tables.iter().flat_map(|table| &table.not_verified).map(|gap| gap.code);
        let of_sink = self.not_verified.iter().map(|gap| gap.code).filter(|code| CODES.contains(code));
        of_tables.filter(endangers_takeover).chain(of_sink).collect()
    }

    /// Returns whether a repair would change any row.
    pub fn is_repairable(&self) -> bool {
        self.tables
            .iter()
            .any(|table| table.repairable.is_some_and(|counts| counts != RepairCounts::default()))
    }

    /// Withdraws all corrections, because the sink would not start.
    pub fn refuse_repair(&mut self, cause: &str) {
        for table in &mut self.tables {
            let counts = table.repairable.as_mut().map(std::mem::take).unwrap_or_default();
            let rows = counts.insert + counts.update + counts.delete;
            if rows > 0 {
                let message = format!("the sink would refuse to run: {cause}");
                table.not_repaired.push(VerificationGap { code: "sink_refused", message, rows });
            }
        }
    }

    /// Returns the report for a sink that does not write through the bundled table mappings.
    pub fn unsupported(sink: &str, kind: &str) -> Self {
        let message = format!(
            "its target has kind = {kind:?}, and verify compares only the tables of the bundled postgres, \
             mysql and sqlite connectors"
        );
        Self::new(
            sink,
            RecordCounts::default(),
            Vec::new(),
            vec![VerificationGap::new("unsupported_target", message)],
        )
    }
}
