//! Compares the rows of one partition with the ledger. This module performs no I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// A row: its record's offset and number, and how often it was written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Row {
    pub(crate) offset: i64,
    pub(crate) seq: i64,
    pub(crate) times: i64,
}

/// The expected records and the actual rows of a partition.
#[derive(Debug, Clone)]
pub(crate) struct Comparison {
    pub(crate) topic: &'static str,
    pub(crate) partition: i32,
    pub(crate) stored: i64,
    /// The offsets and sequence numbers of the committed records below the stored offset.
    pub(crate) records: Vec<(i64, i64)>,
    pub(crate) aborted: BTreeSet<i64>,
    /// The rows in the order in which they were written.
    pub(crate) rows: Vec<Row>,
    /// Whether the rows must be in the order of their records. Upserts are not, because a batch is sorted by
    /// key.
    pub(crate) ordered: bool,
}

/// What is wrong with a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RowError {
    Lost,
    /// The record was written this many times.
    Duplicated(i64),
    /// The row belongs to an aborted transaction.
    Aborted,
    /// The row belongs to no committed record below the stored offset.
    Stray,
    /// The row has the content of another record.
    WrongContent,
    /// The row was written after that of a later record.
    OutOfOrder,
}

/// The errors that were found in a partition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Verdict {
    pub(crate) records: usize,
    pub(crate) lost: usize,
    pub(crate) doubled: usize,
    /// Rows that are wrong in another way.
    pub(crate) others: usize,
    /// How many of those rows are out of order.
    pub(crate) late: usize,
    /// The lowest offset that has an error, and a description of the error.
    pub(crate) first: Option<(i64, String)>,
}

impl fmt::Display for RowError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Lost => f.write_str("lost: it has no row"),
            Self::Duplicated(times) => write!(f, "doubled: written {times} times"),
            Self::Aborted => f.write_str("a row of an aborted transaction"),
            Self::Stray => f.write_str("a row of no record below the stored offset"),
            Self::WrongContent => f.write_str("a row with the content of another record"),
            Self::OutOfOrder => f.write_str("written after a later record"),
        }
    }
}

impl Comparison {
    pub(crate) fn check(&self) -> Verdict {
        let errors = self.errors();
        let count = |kind: fn(&RowError) -> bool| errors.values().flatten().filter(|one| kind(one)).count();
        let (lost, doubled) = (count(|w| *w == RowError::Lost), self.doubled(&errors));
        let others = count(|w| !matches!(w, RowError::Lost | RowError::Duplicated(_)));
        let first = errors.first_key_value().map(|(offset, what)| (*offset, self.describe(*offset, what)));

        Verdict {
            records: self.records.len(),
            lost,
            doubled,
            others,
            late: count(|w| *w == RowError::OutOfOrder),
            first,
        }
    }

    /// Separates the records that were sent twice from the rest. Either copy may have been written, so the
    /// offsets and the order of their rows are not checked.
    pub(crate) fn split_repeated(self, repeated: &BTreeSet<i64>) -> [Self; 2] {
        let (records, other_records) = self.records.iter().partition(|(_, seq)| repeated.contains(seq));
        let (rows, other_rows) = self.rows.iter().partition(|row| repeated.contains(&row.seq));
        let twice = Self { records, rows, ordered: false, aborted: self.aborted.clone(), ..self };
        [twice.match_by_sequence_number(), Self { records: other_records, rows: other_rows, ..self }]
    }

    /// Gives each row the offset of the record that has its sequence number.
    pub(crate) fn match_by_sequence_number(mut self) -> Self {
        let offsets: BTreeMap<i64, i64> = self.records.iter().map(|(offset, seq)| (*seq, *offset)).collect();
        for row in &mut self.rows {
            row.offset = offsets.get(&row.seq).copied().unwrap_or(-1);
        }
        self
    }

    /// Returns the number of surplus rows.
    fn doubled(&self, errors: &BTreeMap<i64, Vec<RowError>>) -> usize {
        let extra =
            |one: &RowError| if let RowError::Duplicated(times) = one { *times as usize - 1 } else { 0 };
        errors.values().flatten().map(extra).sum()
    }

    /// Returns the errors by offset.
    fn errors(&self) -> BTreeMap<i64, Vec<RowError>> {
        let records: BTreeMap<i64, i64> = self.records.iter().copied().collect();
        let mut times = BTreeMap::<i64, i64>::new();
        let mut errors = BTreeMap::<i64, Vec<RowError>>::new();
        let mut highest = i64::MIN;

        for row in &self.rows {
            let seen = times.entry(row.offset).or_default();
            let is_duplicate = *seen > 0;
            *seen += row.times;
            let fault = match records.get(&row.offset) {
                _ if self.aborted.contains(&row.seq) => Some(RowError::Aborted),
                None => Some(RowError::Stray),
                Some(seq) if *seq != row.seq => Some(RowError::WrongContent),
                // A duplicate is not also reported as out of order.
                Some(_) if self.ordered && row.offset < highest && !is_duplicate => {
                    Some(RowError::OutOfOrder)
                }
                Some(_) => None,
            };
            if let Some(fault) = fault {
                errors.entry(row.offset).or_default().push(fault);
            }
            highest = highest.max(row.offset);
        }

        for offset in records.keys() {
            match times.get(offset).copied().unwrap_or(0) {
                0 => errors.entry(*offset).or_default().push(RowError::Lost),
                1 => {}
                times => errors.entry(*offset).or_default().push(RowError::Duplicated(times)),
            }
        }
        errors
    }

    /// Describes the errors of a record, and lists its neighbours in the log and in the table.
    fn describe(&self, offset: i64, errors: &[RowError]) -> String {
        let description: Vec<String> = errors.iter().map(RowError::to_string).collect();
        let mut text =
            format!("{}/{} offset {offset}: {}", self.topic, self.partition, description.join("; "));

        let near = |other: i64| (offset - 3..=offset + 3).contains(&other);
        let records = self.records.iter().filter(|(other, _)| near(*other));
        let records: Vec<String> = records.map(|(offset, seq)| format!("{offset} (seq {seq})")).collect();
        text += &format!("\n  records there: {}", records.join(", "));

        let places = self.rows.iter().enumerate().filter(|(_, row)| row.offset == offset);
        for (place, _) in places {
            let around = &self.rows[place.saturating_sub(3)..(place + 4).min(self.rows.len())];
            let around: Vec<String> =
                around.iter().map(|row| format!("{} (seq {})", row.offset, row.seq)).collect();
            text += &format!("\n  row {place} of {}, among {}", self.rows.len(), around.join(", "));
        }
        text + &format!("\n  stored offset: {}", self.stored)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Expects records at offsets 0, 1, 3 and 4. The record at offset 2 has the sequence number 9, and was
    /// aborted.
    fn comparison(rows: &[(i64, i64)]) -> Comparison {
        let rows = rows.iter().map(|&(offset, seq)| Row { offset, seq, times: 1 }).collect();
        let records = vec![(0, 0), (1, 1), (3, 2), (4, 3)];
        Comparison {
            topic: "orders",
            partition: 5,
            stored: 5,
            records,
            aborted: BTreeSet::from([9]),
            rows,
            ordered: true,
        }
    }

    fn verdict_for(rows: &[(i64, i64)]) -> Verdict {
        comparison(rows).check()
    }

    #[test]
    fn committed_records_in_order_have_no_errors() {
        let right = Verdict { records: 4, ..Verdict::default() };
        assert_eq!(verdict_for(&[(0, 0), (1, 1), (3, 2), (4, 3)]), right);
    }

    #[test]
    fn each_kind_of_error_is_counted_and_the_first_is_described() {
        type Case = (&'static [(i64, i64)], [usize; 3], &'static str);
        let cases: &[Case] = &[
            (&[(0, 0), (3, 2), (4, 3)], [1, 0, 0], "orders/5 offset 1: lost"),
            (
                &[(0, 0), (1, 1), (3, 2), (4, 3), (3, 2), (4, 3)],
                [0, 2, 0],
                "orders/5 offset 3: doubled: written 2 times",
            ),
            (
                &[(0, 0), (1, 1), (2, 9), (3, 2), (4, 3)],
                [0, 0, 1],
                "orders/5 offset 2: a row of an aborted transaction",
            ),
            (&[(0, 0), (1, 1), (3, 2), (4, 3), (5, 4)], [0, 0, 1], "orders/5 offset 5: a row of no record"),
            (
                &[(0, 0), (1, 2), (3, 2), (4, 3)],
                [0, 0, 1],
                "orders/5 offset 1: a row with the content of another record",
            ),
            (&[(0, 0), (3, 2), (1, 1), (4, 3)], [0, 0, 1], "orders/5 offset 1: written after a later record"),
        ];

        for (rows, [lost, doubled, others], description) in cases {
            let verdict = verdict_for(rows);
            assert_eq!(
                [verdict.lost, verdict.doubled, verdict.others],
                [*lost, *doubled, *others],
                "{rows:?}"
            );
            let (_, first) = verdict.first.expect("an error");
            assert!(first.starts_with(description), "{first}");
        }
    }

    #[test]
    fn record_that_was_sent_twice_must_have_exactly_one_row() {
        let errors = |rows: &[(i64, i64)]| {
            comparison(rows)
                .split_repeated(&BTreeSet::from([1]))
                .map(|comparison| comparison.check())
                .map(|of| [of.lost, of.doubled, of.others])
        };
        assert_eq!(errors(&[(77, 1), (0, 0), (3, 2), (4, 3)]), [[0; 3]; 2]);
        assert_eq!(errors(&[(77, 1), (0, 0), (1, 1), (4, 3)]), [[0, 1, 0], [1, 0, 0]]);
    }

    #[test]
    fn upserted_row_counts_once_for_each_write() {
        let rows = vec![Row { offset: 0, seq: 0, times: 3 }];
        let aborted = BTreeSet::new();
        let comparison = Comparison {
            topic: "orders",
            partition: 0,
            stored: 1,
            records: vec![(0, 0)],
            aborted,
            rows,
            ordered: false,
        };
        assert_eq!(comparison.check().doubled, 2);
    }
}
