//! Rows against the ledger, one partition at a time. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// A row: its record's offset and number, and how often it was written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Row {
    pub(crate) offset: i64,
    pub(crate) seq: i64,
    pub(crate) times: i64,
}

/// What is known of a partition.
#[derive(Debug, Clone)]
pub(crate) struct Books {
    pub(crate) topic: &'static str,
    pub(crate) partition: i32,
    pub(crate) stored: i64,
    /// Offsets and numbers of the records that count, below the stored offset.
    pub(crate) records: Vec<(i64, i64)>,
    pub(crate) aborted: BTreeSet<i64>,
    /// In the order in which they were written.
    pub(crate) rows: Vec<Row>,
    /// Whether that is to be the order of the records: by key, a batch is sorted by the key.
    pub(crate) ordered: bool,
}

/// What is wrong with a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Wrong {
    Lost,
    /// Written so often.
    Doubled(i64),
    /// Of a transaction that was aborted.
    Aborted,
    /// Of no record that counts below the stored offset.
    Stray,
    /// Another record's content.
    Exchanged,
    /// Written behind a later record.
    Late,
}

/// All that is wrong with a partition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Verdict {
    pub(crate) records: usize,
    pub(crate) lost: usize,
    pub(crate) doubled: usize,
    /// Rows that are wrong in another way.
    pub(crate) others: usize,
    /// Those of them that stand behind a later one.
    pub(crate) late: usize,
    /// The lowest offset with a fault, and its words.
    pub(crate) first: Option<(i64, String)>,
}

impl fmt::Display for Wrong {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Lost => f.write_str("lost: it has no row"),
            Self::Doubled(times) => write!(f, "doubled: written {times} times"),
            Self::Aborted => f.write_str("a row of an aborted transaction"),
            Self::Stray => f.write_str("a row of no record below the stored offset"),
            Self::Exchanged => f.write_str("a row with the content of another record"),
            Self::Late => f.write_str("written after a later record"),
        }
    }
}

impl Books {
    pub(crate) fn judge(&self) -> Verdict {
        let wrong = self.wrong();
        let count = |kind: fn(&Wrong) -> bool| wrong.values().flatten().filter(|one| kind(one)).count();
        let (lost, doubled) = (count(|w| *w == Wrong::Lost), self.doubled(&wrong));
        let others = count(|w| !matches!(w, Wrong::Lost | Wrong::Doubled(_)));
        let first = wrong.first_key_value().map(|(offset, what)| (*offset, self.describe(*offset, what)));
        Verdict {
            records: self.records.len(),
            lost,
            doubled,
            others,
            late: count(|w| *w == Wrong::Late),
            first,
        }
    }

    /// Parts the records that were sent twice from the rest. Either copy may have won, so their rows tell neither offset nor order.
    pub(crate) fn apart(self, repeated: &BTreeSet<i64>) -> [Self; 2] {
        let (records, other_records) = self.records.iter().partition(|(_, seq)| repeated.contains(seq));
        let (rows, other_rows) = self.rows.iter().partition(|row| repeated.contains(&row.seq));
        let twice = Self { records, rows, ordered: false, aborted: self.aborted.clone(), ..self };
        [twice.by_numbers(), Self { records: other_records, rows: other_rows, ..self }]
    }

    /// Gives each row the offset of the record with its number.
    pub(crate) fn by_numbers(mut self) -> Self {
        let offsets: BTreeMap<i64, i64> = self.records.iter().map(|(offset, seq)| (*seq, *offset)).collect();
        for row in &mut self.rows {
            row.offset = offsets.get(&row.seq).copied().unwrap_or(-1);
        }
        self
    }

    /// Rows too many.
    fn doubled(&self, wrong: &BTreeMap<i64, Vec<Wrong>>) -> usize {
        let extra = |one: &Wrong| if let Wrong::Doubled(times) = one { *times as usize - 1 } else { 0 };
        wrong.values().flatten().map(extra).sum()
    }

    /// Faults by offsets.
    fn wrong(&self) -> BTreeMap<i64, Vec<Wrong>> {
        let records: BTreeMap<i64, i64> = self.records.iter().copied().collect();
        let mut times = BTreeMap::<i64, i64>::new();
        let mut wrong = BTreeMap::<i64, Vec<Wrong>>::new();
        let mut highest = i64::MIN;
        for row in &self.rows {
            let seen = times.entry(row.offset).or_default();
            let again = *seen > 0;
            *seen += row.times;
            let fault = match records.get(&row.offset) {
                _ if self.aborted.contains(&row.seq) => Some(Wrong::Aborted),
                None => Some(Wrong::Stray),
                Some(seq) if *seq != row.seq => Some(Wrong::Exchanged),
                // A second row of a record is late by nature.
                Some(_) if self.ordered && row.offset < highest && !again => Some(Wrong::Late),
                Some(_) => None,
            };
            if let Some(fault) = fault {
                wrong.entry(row.offset).or_default().push(fault);
            }
            highest = highest.max(row.offset);
        }
        for offset in records.keys() {
            match times.get(offset).copied().unwrap_or(0) {
                0 => wrong.entry(*offset).or_default().push(Wrong::Lost),
                1 => {}
                times => wrong.entry(*offset).or_default().push(Wrong::Doubled(times)),
            }
        }
        wrong
    }

    /// The record, what is wrong with it, and its neighbours in the log and in the table.
    fn describe(&self, offset: i64, wrong: &[Wrong]) -> String {
        let words: Vec<String> = wrong.iter().map(Wrong::to_string).collect();
        let mut text = format!("{}/{} offset {offset}: {}", self.topic, self.partition, words.join("; "));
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

    /// Records at offsets 0, 1, 3 and 4; number 9 was aborted at 2.
    fn books(rows: &[(i64, i64)]) -> Books {
        let rows = rows.iter().map(|&(offset, seq)| Row { offset, seq, times: 1 }).collect();
        let records = vec![(0, 0), (1, 1), (3, 2), (4, 3)];
        Books {
            topic: "orders",
            partition: 5,
            stored: 5,
            records,
            aborted: BTreeSet::from([9]),
            rows,
            ordered: true,
        }
    }

    fn judged(rows: &[(i64, i64)]) -> Verdict {
        books(rows).judge()
    }

    #[test]
    fn exactly_the_records_that_count_in_their_order_are_right() {
        let right = Verdict { records: 4, ..Verdict::default() };
        assert_eq!(judged(&[(0, 0), (1, 1), (3, 2), (4, 3)]), right);
    }

    #[test]
    fn whatever_else_is_there_is_found_and_the_first_is_named() {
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
        for (rows, [lost, doubled, others], words) in cases {
            let verdict = judged(rows);
            assert_eq!(
                [verdict.lost, verdict.doubled, verdict.others],
                [*lost, *doubled, *others],
                "{rows:?}"
            );
            let (_, first) = verdict.first.expect("a first one");
            assert!(first.starts_with(words), "{first}");
        }
    }

    #[test]
    fn of_a_record_that_was_sent_twice_either_copy_may_have_a_row_but_not_both() {
        let wrong = |rows: &[(i64, i64)]| {
            books(rows)
                .apart(&BTreeSet::from([1]))
                .map(|books| books.judge())
                .map(|of| [of.lost, of.doubled, of.others])
        };
        assert_eq!(wrong(&[(77, 1), (0, 0), (3, 2), (4, 3)]), [[0; 3]; 2]);
        assert_eq!(wrong(&[(77, 1), (0, 0), (1, 1), (4, 3)]), [[0, 1, 0], [1, 0, 0]]);
    }

    #[test]
    fn a_row_that_was_replaced_counts_as_often_as_it_was_written() {
        let rows = vec![Row { offset: 0, seq: 0, times: 3 }];
        let aborted = BTreeSet::new();
        let books = Books {
            topic: "orders",
            partition: 0,
            stored: 1,
            records: vec![(0, 0)],
            aborted,
            rows,
            ordered: false,
        };
        assert_eq!(books.judge().doubled, 2);
    }
}
