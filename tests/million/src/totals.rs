//! Compares the count, the sum and the sequence numbers in a table with the orders that were produced.

use std::fmt;

use oncesink_test_support::database::Database;

use crate::accounts::Accounts;
use crate::database::integer_type;
use crate::orders::{Mode, Orders, PARTITIONS};

/// The result of the comparison.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Totals {
    pub(crate) rows: i64,
    pub(crate) missing: i64,
    pub(crate) duplicates: i64,
    /// The actual and the expected sum of the amounts, in cents.
    pub(crate) cents: (i64, i64),
    /// Describes each partition with a wrong sequence, and any wrong sums.
    pub(crate) broken: Vec<String>,
    /// A summary of the accounts, if the orders are added up.
    pub(crate) sums: Option<String>,
}

/// The totals of one partition.
#[derive(Debug, Clone, Copy)]
struct Sequence {
    partition: i32,
    rows: i64,
    different: i64,
    first: i64,
    last: i64,
    cents: i64,
}

impl Totals {
    /// Reads the table.
    pub(crate) async fn read(database: &Database, orders: Orders, mode: Mode) -> Self {
        if mode == Mode::Add {
            return Accounts::read(database).await.totals(orders);
        }
        let integer = integer_type(database);
        let query = format!(
            "SELECT partition_id, CAST(sum(times) AS {integer}), count(*), min(seq), max(seq),
                    CAST(round(sum(amount) * 100) AS {integer})
             FROM written GROUP BY partition_id ORDER BY partition_id"
        );
        let found = database.table(&query).await;
        let sequences = found.iter().map(|&[partition, rows, different, first, last, cents]| Sequence {
            partition: partition as i32,
            rows,
            different,
            first,
            last,
            cents,
        });

        let mut totals = Self::of(orders, &sequences.collect::<Vec<_>>());
        let bad = format!("SELECT count(*) FROM orders WHERE {}", orders.is_bad());
        match database.integers(&bad).await[0] {
            0 => {}
            bad => totals.broken.push(format!("{bad} rows of bad orders")),
        }
        totals
    }

    /// Compares the totals with the orders.
    fn of(orders: Orders, found: &[Sequence]) -> Self {
        let mut totals = Self {
            rows: 0,
            missing: 0,
            duplicates: 0,
            cents: (0, orders.cents()),
            broken: Vec::new(),
            sums: None,
        };

        let mut distinct = 0;
        for Sequence { partition, rows, different, first, last, cents } in found {
            let good = orders.good(*partition);
            let end = orders.end(*partition);
            totals.rows += rows;
            totals.cents.0 += cents;
            distinct += different;
            if (*rows, *different, *first, *last) != (good, good, 0, end - 1) {
                totals.broken.push(format!(
                    "partition {partition}: {rows} rows, {different} different, {first}..={last}, of {good} before {end}"
                ));
            }
        }

        let seen = |partition: &i32| found.iter().any(|sequence| sequence.partition == *partition);
        totals.broken.extend((0..PARTITIONS).filter(|p| !seen(p)).map(|p| format!("partition {p}: no row")));
        totals.missing = orders.total_good() - distinct;
        totals.duplicates = totals.rows - distinct;
        totals
    }

    /// Returns the failures, given the number of rows that must each exist once.
    pub(crate) fn faults(&self, rows: i64) -> Vec<String> {
        let mut faults = self.broken.clone();
        if (self.rows, self.missing, self.duplicates) != (rows, 0, 0) {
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

impl fmt::Display for Totals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "rows {}, missing {}, doubled {}", self.rows, self.missing, self.duplicates)?;
        self.sums.iter().try_for_each(|sums| write!(f, ", {sums}"))
    }
}
