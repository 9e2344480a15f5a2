//! Compares each account of `--mode add` with the orders that were produced for it.
//!
//! The table of accounts is called `orders`, because faults recognise statements by that name. `seq` is the
//! sequence number of an account's last order. `times` counts its orders, which reveals losses and
//! duplicates.

use std::collections::BTreeMap;

use oncesink_test_support::database::Database;

use crate::database::integer_type;
use crate::orders::{Orders, PARTITIONS, cents, share};
use crate::totals::Totals;

pub(crate) const ACCOUNTS: i64 = 10_000;

/// This definition works on all databases.
pub(crate) const TABLE: &str = "
    CREATE TABLE orders (partition_id int NOT NULL, customer bigint NOT NULL, seq bigint, total decimal(12,2) NOT NULL, times bigint NOT NULL,
                         PRIMARY KEY (partition_id, customer), CONSTRAINT known CHECK (customer >= 0))";

/// The table options of the sink.
pub(crate) const KEYS: &str = r#"
mode = "upsert"
key = ["partition_id", "customer"]
key_from = "value"
delete = "none"
unknown_fields = "ignore"
columns.total = { from = "value.amount", add = true }
columns.times = { from = "value.times", add = true }
"#;

/// Returns the account of an order. An account stays in one partition, as in a topic with keys. Every tenth
/// order repeats the previous account, so that each batch has orders to combine.
pub(crate) fn of(partition: i32, seq: i64) -> i64 {
    (seq - (seq + 5) / 10) % share(ACCOUNTS, partition) * i64::from(PARTITIONS) + i64::from(partition)
}

/// The partition, number, last sequence number, order count and total in cents of each account.
pub(crate) struct Accounts(Vec<[i64; 5]>);

impl Accounts {
    pub(crate) async fn read(database: &Database) -> Self {
        let integer = integer_type(database);
        let sql = format!(
            "SELECT partition_id, customer, seq, times, CAST(round(total * 100) AS {integer}) FROM orders"
        );
        Self(database.table(&sql).await)
    }

    /// Compares the accounts with all orders.
    pub(crate) fn totals(&self, orders: Orders) -> Totals {
        self.totals_until(orders, |_| i64::MAX)
    }

    /// Returns the number of duplicates so far, while the run continues.
    pub(crate) fn duplicates(&self, orders: Orders) -> i64 {
        let last = |partition| {
            let accounts = self.0.iter().filter(|[of, ..]| *of == i64::from(partition));
            accounts.map(|[_, _, seq, ..]| *seq).max().unwrap_or(-1)
        };
        self.totals_until(orders, last).duplicates
    }

    fn totals_until(&self, orders: Orders, last: impl Fn(i32) -> i64) -> Totals {
        // The surplus of each account, in orders and in cents.
        let mut surplus: BTreeMap<i64, (i64, i64)> =
            self.0.iter().map(|&[_, account, _, times, total]| (account, (times, total))).collect();
        for partition in 0..PARTITIONS {
            let last = last(partition);
            for seq in orders.valid_sequence_numbers(partition).take_while(|seq| *seq <= last) {
                let (times, total) = surplus.entry(of(partition, seq)).or_default();
                *times -= 1;
                *total -= cents(seq);
            }
        }

        let errors: Vec<i64> =
            surplus.values().map(|(_, total)| total.abs()).filter(|error| *error > 0).collect();
        let sums = format!(
            "{} of {} sums are off, by {} hundredths",
            errors.len(),
            surplus.len(),
            errors.iter().sum::<i64>()
        );
        Totals {
            rows: self.0.iter().map(|[.., times, _]| times).sum(),
            missing: surplus.values().map(|(times, _)| 0.max(-times)).sum(),
            duplicates: surplus.values().map(|(times, _)| 0.max(*times)).sum(),
            cents: (self.0.iter().map(|[.., total]| total).sum(), orders.cents()),
            broken: if errors.is_empty() { Vec::new() } else { vec![sums.clone()] },
            sums: Some(sums),
        }
    }
}
