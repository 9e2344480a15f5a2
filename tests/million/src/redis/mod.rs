//! A million increments of 10,000 counters in Redis, through kills, freezes, lost replies and server crashes.
//!
//! The control writes to Redis and then commits its offsets to Kafka. It suffers the same faults, and the run
//! fails unless its counters come out wrong.
//!
//! In half of the server crashes, the end of the append-only file is lost too. `redis-check-aof` then
//! repairs the file.

pub(crate) mod control;
mod counters;
mod faults;
mod proxy;
mod side;

use std::process::ExitCode;

use oncesink_test_support::kafka::Kafka;

use self::side::Side;
use crate::contender::Kind;
use crate::verdict::Verdict;

/// With fewer records, some partitions would receive none around a fault.
pub(crate) const ROWS_MIN: i64 = 1_000;

/// Runs oncesink and then the control, prints the results, and judges them.
pub(crate) async fn run(kafka: &Kafka, rows: i64) -> ExitCode {
    let contend = async |kind| {
        let mut side = Side::start(kafka, kind).await;
        let damage = faults::inflict(&mut side, rows).await;
        let totals = counters::totals(&side.server, rows);
        eprintln!("{kind}: {damage}; {totals}");
        (damage, totals)
    };
    let (damage, result) = contend(Kind::Oncesink).await;
    let (naive_damage, naive) = contend(Kind::Naive).await;
    println!("damage: {damage}");
    println!("control naive: {naive}");
    println!("result: {result}");

    let mut verdict = Verdict::default();
    verdict.add("result", result.faults(rows));
    verdict.add("result", damage.shortcomings());
    verdict.add("control naive", naive_damage.shortcomings());
    verdict.require_duplicates("naive", naive.duplicates > 0);
    verdict.finish()
}
