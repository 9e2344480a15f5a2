//! Compares the rows of a table with the expected rows, one group of rows with the same identity at a time.
//!
//! Invariant: a row that does not match is counted exactly once, as a difference or as unverified. Only the
//! distinct rows of the current group are held in memory.

use std::collections::{BTreeMap, BTreeSet};
use std::str::FromStr;

use super::doubts::{ExplainableColumns, ExplainableDifferences, ExplainableExtraRows, UnverifiedReason};
use super::report::{MismatchCounts, MismatchExample, MismatchKind, VerificationGap};
use super::sources::SourceTopic;

/// The number of characters of a value that an example shows.
const SHOWN_MAX: usize = 200;

/// The table that a row comes from.
#[derive(Clone, Copy, Debug)]
pub(super) enum ComparisonSide {
    /// The scratch table.
    Expected = 0,
    /// The scratch table into which the partitions were replayed in reverse order.
    Reversed = 1,
    /// The real table.
    Stored = 2,
}

/// How the values of a column are compared.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum ColumnMatchRule {
    Exact,
    /// An expected NULL means that no record had a value, so the database has chosen one.
    NullIsFilled,
    /// The number of trailing zeros depends on how the records were batched.
    ExactSum,
    /// The rounding depends on how the records were batched.
    FloatSum {
        tolerance: f64,
    },
}

impl ColumnMatchRule {
    fn matches(self, expected: Option<&[u8]>, found: Option<&[u8]>) -> bool {
        expected == found
            || match self {
                Self::Exact => false,
                Self::NullIsFilled => expected.is_none(),
                Self::ExactSum => expected.map(without_trailing_zeros) == found.map(without_trailing_zeros),
                Self::FloatSum { tolerance } => {
                    number::<f64>(expected).zip(number::<f64>(found)).is_some_and(|(expected, found)| {
                        (expected - found).abs() <= tolerance * expected.abs().max(1.0)
                    })
                }
            }
    }
}

fn without_trailing_zeros(mut digits: &[u8]) -> &[u8] {
    if digits.contains(&b'.') && !digits.contains(&b'e') {
        while let Some(shorter) = digits.strip_suffix(b"0") {
            digits = shorter;
        }
    }
    digits.strip_suffix(b".").unwrap_or(digits)
}

pub(super) fn number<N: FromStr>(text: Option<&[u8]>) -> Option<N> {
    std::str::from_utf8(text?).ok()?.parse().ok()
}

#[derive(Clone, Debug)]
pub(super) struct ComparedColumn {
    /// The position of the column in the table.
    pub(super) index: usize,
    pub(super) name: String,
    pub(super) rule: ColumnMatchRule,
}

/// What a row of the comparison contains after its side and its record.
#[derive(Debug, Default)]
pub(super) struct ComparisonLayout {
    /// The columns that are compared.
    pub(super) columns: Vec<ComparedColumn>,
    /// The number of leading columns by which rows are grouped.
    pub(super) identity: usize,
    /// Whether the grouping columns are a key. If not, they are the content of the row.
    pub(super) has_key: bool,
    /// Further columns that help to find a stored row of a table without such a key.
    pub(super) labels: Vec<ComparedColumn>,
    /// The positions in the table of the columns that store the topic, the partition and the offset.
    pub(super) record_columns: [Option<usize>; 3],
    /// Whether to ignore rows that no record touches, because they belong to another writer.
    pub(super) ignores_extra_rows: bool,
    pub(super) has_deletes: bool,
}

type RowValues = Vec<Option<Vec<u8>>>;

/// A set of rows that have the same values.
#[derive(Debug)]
struct IdenticalRows {
    count: u64,
    /// The topic number, the partition and the offset of the record that wrote one of them.
    record: Option<(usize, i32, i64)>,
    labels: RowValues,
}

type DistinctRows = BTreeMap<RowValues, IdenticalRows>;
type DistinctRow<'r> = (&'r RowValues, &'r IdenticalRows);

/// Rows that are only expected, only found, or both with different values.
struct RowMismatch<'r> {
    expected: Option<DistinctRow<'r>>,
    found: Option<DistinctRow<'r>>,
    count: u64,
}

impl ComparisonLayout {
    /// Returns the positions in a row at which it does not match.
    fn differing<'d>(
        &'d self,
        expected: &'d RowValues,
        found: &'d RowValues,
    ) -> impl Iterator<Item = usize> + 'd {
        (0..self.columns.len())
            .filter(|nth| !self.columns[*nth].rule.matches(expected[*nth].as_deref(), found[*nth].as_deref()))
    }

    /// Cancels identical rows, then rows that match by the rules, and pairs the rest as different rows.
    fn mismatches<'r>(&self, expected: &'r DistinctRows, found: &'r DistinctRows) -> Vec<RowMismatch<'r>> {
        let surplus = |rows: &'r DistinctRows, other: &DistinctRows| -> Vec<(DistinctRow<'r>, u64)> {
            let left = |row: DistinctRow<'r>| {
                row.1.count.saturating_sub(other.get(row.0).map_or(0, |same| same.count))
            };
            rows.iter().map(|row| (row, left(row))).filter(|(_, count)| *count > 0).collect()
        };
        let (mut missing, mut extra) = (surplus(expected, found), surplus(found, expected));
        let mut mismatches = Vec::new();
        for must_match in [true, false] {
            // NULL sorts first, so the rows that can match the most are tried last.
            for (expected, wanted) in missing.iter_mut().rev() {
                for (found, left) in extra.iter_mut().filter(|(_, left)| *left > 0) {
                    if *wanted == 0 {
                        break;
                    }
                    if must_match && self.differing(expected.0, found.0).next().is_some() {
                        continue;
                    }
                    let count = (*wanted).min(*left);
                    (*wanted, *left) = (*wanted - count, *left - count);
                    if !must_match {
                        mismatches.push(RowMismatch {
                            expected: Some(*expected),
                            found: Some(*found),
                            count,
                        });
                    }
                }
            }
        }
        let missing =
            missing.into_iter().map(|(row, count)| RowMismatch { expected: Some(row), found: None, count });
        let extra =
            extra.into_iter().map(|(row, count)| RowMismatch { expected: None, found: Some(row), count });
        mismatches.extend(missing.chain(extra.filter(|_| !self.ignores_extra_rows)));
        mismatches.retain(|mismatch| mismatch.count > 0);
        mismatches
    }
}

/// The state and the result of the comparison of one table.
pub(super) struct TableComparison<'c> {
    pub(super) layout: &'c ComparisonLayout,
    /// All topics of the sink, by number.
    sources: &'c [SourceTopic],
    /// The topics that write this table.
    topics: &'c BTreeSet<String>,
    doubts: Vec<UnverifiedReason>,
    /// Present if the partitions were also replayed in reverse order.
    order_doubt: Option<UnverifiedReason>,
    examples_max: usize,
    shows_values: bool,
    identity: RowValues,
    group: [DistinctRows; 3],
    pub(super) counts: MismatchCounts,
    examples: BTreeMap<MismatchKind, Vec<MismatchExample>>,
}

impl<'c> TableComparison<'c> {
    pub(super) fn new(
        layout: &'c ComparisonLayout,
        sources: &'c [SourceTopic],
        topics: &'c BTreeSet<String>,
        doubts: Vec<UnverifiedReason>,
    ) -> Self {
        Self {
            layout,
            sources,
            topics,
            doubts,
            order_doubt: None,
            examples_max: 0,
            shows_values: false,
            identity: Vec::new(),
            group: Default::default(),
            counts: MismatchCounts::default(),
            examples: BTreeMap::new(),
        }
    }

    pub(super) fn with_examples(self, examples_max: usize, shows_values: bool) -> Self {
        Self { examples_max, shows_values, ..self }
    }

    /// Announces that rows of [`ComparisonSide::Reversed`] will be pushed too.
    pub(super) fn expect_reversed(&mut self) {
        let message = "records in several partitions write the same rows, and the order in which the sink \
                       wrote them is not recorded";
        self.order_doubt = Some(UnverifiedReason::possible(
            "partition_order",
            message.to_owned(),
            ExplainableDifferences::ALL,
        ));
    }

    /// Takes the next row: its side, the three columns of its record, its values and its labels.
    pub(super) fn push(&mut self, row: &[Option<&[u8]>]) {
        let owned =
            |cells: &[Option<&[u8]>]| -> RowValues { cells.iter().map(|cell| cell.map(Vec::from)).collect() };
        let (values, labels) = row[4..].split_at(self.layout.columns.len());
        let identity = &values[..self.layout.identity];
        if !self.identity.iter().map(Option::as_deref).eq(identity.iter().copied()) {
            self.end_group();
            self.identity = owned(identity);
        }
        let record = || Some((number(row[1])?, number(row[2])?, number(row[3])?));
        let side = number(row[0]).unwrap_or(ComparisonSide::Stored as usize);
        let copies = self.group[side].entry(owned(values));
        copies
            .or_insert_with(|| IdenticalRows { count: 0, record: record(), labels: owned(labels) })
            .count += 1;
    }

    /// Judges the rows since the last change of identity.
    pub(super) fn end_group(&mut self) {
        let [expected, reversed, stored] = std::mem::take(&mut self.group);
        let mismatches = self.layout.mismatches(&expected, &stored);
        if mismatches.is_empty() {
            return;
        }
        if self.order_doubt.is_some() && self.layout.mismatches(&reversed, &stored).is_empty() {
            return;
        }
        let depends_on_order =
            self.order_doubt.is_some() && self.depends_on_order(&expected, &reversed, &mismatches);
        for mismatch in mismatches {
            let doubt = self.doubt_about(&mismatch).map(|nth| &mut self.doubts[nth]);
            if let Some(doubt) = doubt.or(self.order_doubt.as_mut().filter(|_| depends_on_order)) {
                doubt.limit.rows += mismatch.count;
                self.counts.unverified += mismatch.count;
            } else {
                self.add_difference(&mismatch, &expected);
            }
        }
    }

    /// Returns whether another order of the partitions could have produced the stored rows.
    fn depends_on_order(
        &self,
        expected: &DistinctRows,
        reversed: &DistinctRows,
        mismatches: &[RowMismatch<'_>],
    ) -> bool {
        if expected.len() != reversed.len() || !self.layout.mismatches(expected, reversed).is_empty() {
            return true;
        }
        let partitions = |rows: &DistinctRows| -> BTreeSet<(usize, i32)> {
            rows.values()
                .filter_map(|copies| copies.record)
                .map(|(topic, number, _)| (topic, number))
                .collect()
        };
        // A sum is the same in any order, unless a delete restarts it.
        let is_sum = |nth: usize| {
            matches!(
                self.layout.columns[nth].rule,
                ColumnMatchRule::ExactSum | ColumnMatchRule::FloatSum { .. }
            )
        };
        let is_overwrite = |mismatch: &RowMismatch<'_>| {
            let rows = mismatch.expected.zip(mismatch.found);
            rows.is_some_and(|(expected, found)| !self.layout.differing(expected.0, found.0).any(is_sum))
        };
        partitions(expected) != partitions(reversed)
            && (self.layout.has_deletes || mismatches.iter().all(is_overwrite))
    }

    /// Returns the first doubt that can explain a mismatch.
    fn doubt_about(&self, mismatch: &RowMismatch<'_>) -> Option<usize> {
        let first = |covers: &dyn Fn(&ExplainableDifferences) -> bool| {
            self.doubts.iter().position(|doubt| covers(&doubt.covers))
        };
        match (mismatch.expected, mismatch.found) {
            (Some((expected, _)), Some((found, _))) => {
                let of_column = |nth: usize| {
                    let index = self.layout.columns[nth].index;
                    first(&|covers| match &covers.different {
                        ExplainableColumns::None => false,
                        ExplainableColumns::Columns(columns) => columns.contains(&index),
                        ExplainableColumns::Nulls(columns) => {
                            columns.contains(&index) && expected[nth].is_none()
                        }
                        ExplainableColumns::All => true,
                    })
                };
                // `None` is the least, so one column without a doubt makes the difference certain.
                self.layout.differing(expected, found).map(of_column).min().flatten()
            }
            (None, Some((found, _))) => first(&|covers| match covers.extra {
                ExplainableExtraRows::None => false,
                ExplainableExtraRows::OfUnavailableRecords => !self.names_available_record(found),
                ExplainableExtraRows::All => true,
            }),
            (_, None) => first(&|covers| covers.missing),
        }
    }

    /// Returns whether a stored row has a partition and an offset for which the log is complete.
    fn names_available_record(&self, row: &RowValues) -> bool {
        let [topic, partition, offset] = self.layout.record_columns.map(|index| {
            let nth = self.layout.columns.iter().position(|column| Some(column.index) == index)?;
            row[nth].as_deref()
        });
        let Some((partition, offset)) = number::<i32>(partition).zip(number::<i64>(offset)) else {
            return false;
        };
        let is_candidate = |source: &&SourceTopic| {
            self.topics.contains(&source.name) && topic.is_none_or(|topic| topic == source.name.as_bytes())
        };
        let partitions = self.sources.iter().filter(is_candidate);
        let partitions = partitions.filter_map(|source| source.partitions.get(&partition));
        partitions.map(|partition| partition.complete_from).max().is_some_and(|from| offset >= from)
    }

    fn add_difference(&mut self, mismatch: &RowMismatch<'_>, all_expected: &DistinctRows) {
        let RowMismatch { expected, found, count } = *mismatch;
        let (kind, total) = match (expected, found) {
            (Some(_), Some(_)) => (MismatchKind::Different, &mut self.counts.different),
            (Some(_), None) => (MismatchKind::Missing, &mut self.counts.missing),
            (None, _) => (MismatchKind::Extra, &mut self.counts.extra),
        };
        *total += count;
        let (layout, examples) = (self.layout, self.examples.entry(kind).or_default());
        if examples.len() >= self.examples_max {
            return;
        }
        let original = found.filter(|_| expected.is_none()).and_then(|(found, _)| {
            all_expected.iter().find(|(values, _)| layout.differing(values, found).next().is_none())
        });
        let key = match found {
            _ if layout.has_key => named(layout.columns.iter().zip(&self.identity)),
            Some((_, copies)) => named(layout.labels.iter().zip(&copies.labels)),
            None => BTreeMap::new(),
        };
        let record = expected.or(original).and_then(|(_, copies)| {
            let (topic, partition, offset) = copies.record?;
            Some(format!("{}/{partition}@{offset}", self.sources.get(topic)?.name))
        });
        let differing: Vec<usize> = match expected.zip(found) {
            Some((expected, found)) => layout.differing(expected.0, found.0).collect(),
            None => Vec::new(),
        };
        let values = |row: Option<DistinctRow<'_>>| {
            let (values, _) = row.filter(|_| self.shows_values)?;
            let shown = (0..values.len()).filter(|nth| differing.is_empty() || differing.contains(nth));
            Some(named(shown.map(|nth| (&layout.columns[nth], &values[nth]))))
        };
        examples.push(MismatchExample {
            kind,
            rows: count,
            key,
            record,
            duplicate: original.is_some(),
            columns: differing.iter().map(|nth| layout.columns[*nth].name.clone()).collect(),
            expected: values(expected),
            found: values(found),
        });
    }

    /// Returns the examples, and the doubts that have to be reported.
    pub(super) fn finish(self) -> (Vec<MismatchExample>, Vec<VerificationGap>) {
        let doubts = self.doubts.into_iter().chain(self.order_doubt);
        let reported = doubts.filter(|doubt| doubt.is_always_reported || doubt.limit.rows > 0);
        (self.examples.into_values().flatten().collect(), reported.map(|doubt| doubt.limit).collect())
    }
}

fn named<'v>(
    cells: impl Iterator<Item = (&'v ComparedColumn, &'v Option<Vec<u8>>)>,
) -> BTreeMap<String, Option<String>> {
    let shown = |bytes: &[u8]| {
        let text =
            std::str::from_utf8(bytes).map_or_else(|_| format!("\\x{}", hex::encode(bytes)), String::from);
        match text.char_indices().nth(SHOWN_MAX) {
            Some((end, _)) => format!("{}...", &text[..end]),
            None => text,
        }
    };
    cells.map(|(column, value)| (column.name.clone(), value.as_deref().map(shown))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Compares rows that are written as `side partition key value`, where `-` is NULL. Returns the numbers
    /// of missing, extra, different and unverified rows.
    fn compare(rule: ColumnMatchRule, doubt: Option<ExplainableDifferences>, rows: &[&str]) -> [u64; 4] {
        let column = |index, rule| ComparedColumn { index, name: format!("c{index}"), rule };
        let columns = vec![column(0, ColumnMatchRule::Exact), column(1, rule)];
        let layout = ComparisonLayout { columns, identity: 1, has_key: true, ..ComparisonLayout::default() };
        let doubts = doubt.map(|covers| UnverifiedReason::possible("test", String::new(), covers));
        let topics = BTreeSet::new();
        let mut comparison = TableComparison::new(&layout, &[], &topics, Vec::from_iter(doubts));
        if rows.iter().any(|row| row.starts_with('1')) {
            comparison.expect_reversed();
        }
        for row in rows {
            let cells: Vec<_> = row.split(' ').map(|cell| (cell != "-").then_some(cell.as_bytes())).collect();
            comparison.push(&[cells[0], Some(b"0"), cells[1], Some(b"0"), cells[2], cells[3]]);
        }
        comparison.end_group();
        let MismatchCounts { missing, extra, different, unverified } = comparison.counts;
        [missing, extra, different, unverified]
    }

    #[test]
    fn each_row_that_does_not_match_is_counted_once() {
        let rows = ["0 0 a 1", "0 0 b 1", "2 - b 1", "2 - b 1", "2 - b 1", "0 0 c -", "2 - c 1", "2 - - 1"];
        assert_eq!(compare(ColumnMatchRule::Exact, None, &rows), [1, 3, 1, 0]);
        assert_eq!(compare(ColumnMatchRule::NullIsFilled, None, &rows), [1, 3, 0, 0]);
    }

    #[test]
    fn a_doubt_covers_only_its_own_kinds_of_difference() {
        let rows = ["0 0 a 1", "2 - b 1", "0 0 c -", "2 - c 1", "0 0 d 1", "2 - d 2"];
        let extra =
            ExplainableDifferences { extra: ExplainableExtraRows::All, ..ExplainableDifferences::default() };
        assert_eq!(compare(ColumnMatchRule::Exact, Some(extra), &rows), [1, 0, 2, 1]);
        let nulls = ExplainableDifferences {
            different: ExplainableColumns::Nulls([1].into()),
            ..ExplainableDifferences::default()
        };
        assert_eq!(compare(ColumnMatchRule::Exact, Some(nulls), &rows), [1, 1, 1, 1]);
        assert_eq!(compare(ColumnMatchRule::Exact, Some(ExplainableDifferences::ALL), &rows), [0, 0, 0, 4]);
    }

    #[test]
    fn a_row_from_several_partitions_is_different_only_if_no_order_explains_it() {
        assert_eq!(compare(ColumnMatchRule::Exact, None, &["0 2 a 2", "1 0 a 0", "2 - a 0"]), [0; 4]);
        assert_eq!(compare(ColumnMatchRule::Exact, None, &["0 2 a 2", "1 0 a 0", "2 - a 1"]), [0, 0, 0, 1]);
        assert_eq!(compare(ColumnMatchRule::Exact, None, &["0 2 a 2", "1 0 a 2", "2 - a 1"]), [0, 0, 0, 1]);
        assert_eq!(compare(ColumnMatchRule::Exact, None, &["0 2 a 2", "1 2 a 2", "2 - a 1"]), [0, 0, 1, 0]);
        assert_eq!(
            compare(ColumnMatchRule::ExactSum, None, &["0 2 a 2", "1 0 a 2", "2 - a 1"]),
            [0, 0, 1, 0]
        );
    }

    #[test]
    fn sums_may_differ_only_in_their_form_or_rounding() {
        let matches = |rule: ColumnMatchRule, one: &str, other: &str| {
            rule.matches(Some(one.as_bytes()), Some(other.as_bytes()))
        };
        assert!(
            matches(ColumnMatchRule::ExactSum, "10.00", "10")
                && !matches(ColumnMatchRule::ExactSum, "10", "100")
        );
        let float = ColumnMatchRule::FloatSum { tolerance: 1e-9 };
        assert!(matches(float, "0.30000000000000004", "0.3") && !matches(float, "0.3", "0.31"));
    }
}
