//! What is in the table, asked of the database alone: count, sum, and the sequence of each partition.

use std::fmt;

use oncesink_test_support::database::Database;

use crate::accounts::Accounts;
use crate::orders::{Mode, Orders, PARTITIONS};

/// The account of a contender's table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Books {
    pub(crate) rows: i64,
    pub(crate) missing: i64,
    pub(crate) doubled: i64,
    /// Sum of the amounts against what was produced, in hundredths.
    pub(crate) cents: (i64, i64),
    /// Partitions whose sequence is not 0 to its end, each once; or sums that are off.
    pub(crate) broken: Vec<String>,
    /// How the accounts stand, where orders are added up.
    pub(crate) sums: Option<String>,
}

/// What is there of one partition.
#[derive(Debug, Clone, Copy)]
struct Sequence {
    partition: i32,
    rows: i64,
    different: i64,
    first: i64,
    last: i64,
    cents: i64,
}

impl Books {
    /// Reads the table; `sequences` asks for the fields of each [`Sequence`].
    pub(crate) async fn read(database: &Database, sequences: &str, orders: Orders, mode: Mode) -> Self {
        if mode == Mode::Add {
            return Accounts::read(database).await.books(orders);
        }
        let found = database.table(sequences).await;
        let sequences = found.iter().map(|&[partition, rows, different, first, last, cents]| Sequence {
            partition: partition as i32,
            rows,
            different,
            first,
            last,
            cents,
        });
        let mut books = Self::of(orders, &sequences.collect::<Vec<_>>());
        let bad = format!("SELECT count(*) FROM orders WHERE {}", orders.is_bad());
        match database.integers(&bad).await[0] {
            0 => {}
            bad => books.broken.push(format!("{bad} rows of bad orders")),
        }
        books
    }

    /// The account of what was found.
    fn of(orders: Orders, found: &[Sequence]) -> Self {
        let mut books = Self {
            rows: 0,
            missing: 0,
            doubled: 0,
            cents: (0, orders.cents()),
            broken: Vec::new(),
            sums: None,
        };
        let mut distinct = 0;
        for Sequence { partition, rows, different, first, last, cents } in found {
            let (good, end) = (orders.good(*partition), orders.end(*partition));
            books.rows += rows;
            books.cents.0 += cents;
            distinct += different;
            if (*rows, *different, *first, *last) != (good, good, 0, end - 1) {
                books.broken.push(format!(
                    "partition {partition}: {rows} rows, {different} different, {first}..={last}, of {good} before {end}"
                ));
            }
        }
        let seen = |partition: &i32| found.iter().any(|sequence| sequence.partition == *partition);
        books.broken.extend((0..PARTITIONS).filter(|p| !seen(p)).map(|p| format!("partition {p}: no row")));
        books.missing = orders.total_good() - distinct;
        books.doubled = books.rows - distinct;
        books
    }

    /// What is wrong with rows that should be there once.
    pub(crate) fn faults(&self, rows: i64) -> Vec<String> {
        let mut faults = self.broken.clone();
        if (self.rows, self.missing, self.doubled) != (rows, 0, 0) {
            faults.push(self.to_string());
        }
        if self.cents.0 != self.cents.1 {
            faults.push(format!(
                "the amounts sum up to {} hundredths instead of {}",
                self.cents.0, self.cents.1
            ));
        }
        faults
    }
}

impl fmt::Display for Books {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "rows {}, missing {}, doubled {}", self.rows, self.missing, self.doubled)?;
        self.sums.iter().try_for_each(|sums| write!(f, ", {sums}"))
    }
}
