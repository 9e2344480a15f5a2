//! The result of a verification. Its JSON form is part of the output of `oncesink verify --json`.

use std::collections::BTreeMap;
use std::ops::AddAssign;

use serde::Serialize;

/// The overall result, in order of severity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum VerifyOutcome {
    /// Everything was compared, and nothing differs.
    Equal,
    /// No difference was proven, but something could not be compared.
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
    /// Rows that do not match, but for which a [`VerificationGap`] is a possible explanation.
    pub unverified: u64,
}

impl MismatchCounts {
    pub(super) fn differences(self) -> u64 {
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

/// What happened to the records below the stored offsets.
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
}

/// Something that could not be compared.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct VerificationGap {
    /// A stable code for the cause.
    pub code: &'static str,
    /// The cause and its consequence.
    pub message: String,
    /// The number of unverified rows that this cause accounts for.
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
}

/// Values by column name. `None` is NULL.
type ValuesByColumn = BTreeMap<String, Option<String>>;

/// A row that does not match.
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
    /// Whether an extra row is a copy of the row that `record` produces.
    pub duplicate: bool,
    /// The columns in which a different row differs.
    pub columns: Vec<String>,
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
    /// Some of the rows that do not match.
    pub examples: Vec<MismatchExample>,
    /// What could not be compared.
    pub not_verified: Vec<VerificationGap>,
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
        Self { sink: sink.to_owned(), result, counts, records, tables, not_verified: limits }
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
