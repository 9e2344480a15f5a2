//! The increments, and the comparison of each counter with the value that it must have.
//!
//! An increment is [`UNIT`] plus an amount that differs from record to record. A counter therefore shows how
//! many increments it has received, and it is wrong even if one was lost and another was applied twice.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::redis::{RedisServer, cmd};

use crate::accounts::{self, ACCOUNTS};
use crate::orders::{PARTITIONS, cents};
use crate::totals::Totals;

/// The key of a counter is this prefix and the number of its account.
pub(super) const PREFIX: &str = "account:";
/// This is far more than the amounts of one counter add up to.
const UNIT: i64 = 1_000_000_000_000;

/// Returns the partition, the account and the increment of the nth record.
fn increment(nth: i64) -> (i32, i64, i64) {
    let partition = (nth % i64::from(PARTITIONS)) as i32;
    let seq = nth / i64::from(PARTITIONS);
    (partition, accounts::of(partition, seq), UNIT + cents(seq))
}

/// Returns the nth record.
pub(super) fn record(nth: i64) -> Record {
    let (partition, account, amount) = increment(nth);
    Record::to(partition).value(format!(r#"{{"account":{account},"amount":{amount}}}"#))
}

fn read(server: &RedisServer) -> Vec<i64> {
    let keys = Vec::from_iter((0..ACCOUNTS).map(|account| format!("{PREFIX}{account}")));
    let values: Vec<Option<i64>> = cmd("MGET").arg(keys).query(&mut server.connect()).expect("the counters");
    values.into_iter().map(Option::unwrap_or_default).collect()
}

/// Returns how many increments the counters have received.
pub(super) fn applied(server: &RedisServer) -> i64 {
    read(server).iter().map(|value| value / UNIT).sum()
}

/// Compares each counter with the sum of its increments among the first `rows` records.
pub(super) fn totals(server: &RedisServer, rows: i64) -> Totals {
    let found = read(server);
    let mut expected = vec![0; found.len()];
    for (_, account, amount) in (0..rows).map(increment) {
        expected[account as usize] += amount;
    }
    let pairs = || found.iter().zip(&expected);
    let surpluses = || pairs().map(|(found, expected)| found / UNIT - expected / UNIT);
    let amounts = |values: &[i64]| values.iter().map(|value| value % UNIT).sum();
    let wrong = pairs().filter(|(found, expected)| found != expected).count();
    let sums = (wrong > 0).then(|| format!("{wrong} of {ACCOUNTS} counters are wrong"));
    Totals {
        rows: found.iter().map(|value| value / UNIT).sum(),
        missing: surpluses().map(|surplus| 0.max(-surplus)).sum(),
        duplicates: surpluses().map(|surplus| 0.max(surplus)).sum(),
        cents: (amounts(&found), amounts(&expected)),
        broken: Vec::from_iter(sums.clone()),
        sums,
    }
}
