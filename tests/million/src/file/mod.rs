//! The run on SQLite. A file has a single process and no network, so kills are the only faults, and only the
//! naive control runs.

mod side;

use std::process::ExitCode;

use crate::contender::Kind;
use crate::file::side::Side;
use crate::orders::{Mode, Orders};
use crate::verdict::Verdict;
use crate::verification::Verification;

/// Runs the command and the control, prints the results, and judges them.
pub(crate) async fn run(brokers: &str, orders: Orders, mode: Mode, keep: bool) -> ExitCode {
    let side = async |kind| {
        let side = Side::new(brokers, orders, mode, kind).await;
        let damage = side.inflict().await;
        let totals = side.totals().await;
        eprintln!("{kind}: {damage}; {totals}");
        (side, damage, totals)
    };
    let ((_naive, naive_damage, naive), (once, damage, result)) =
        tokio::join!(side(Kind::Naive), side(Kind::Oncesink));
    println!("damage: {damage}");
    println!("control naive: {naive}");
    println!("result: {result}");
    let mut verdict = Verdict::default();
    verdict.add("result", damage.shortcomings_of_kills());
    verdict.add("control naive", naive_damage.shortcomings_of_kills());
    verdict.add("result", result.faults(orders.total_good()));
    verdict.check_control("naive", &naive);
    let empty = Side::new(brokers, orders, mode, Kind::Oncesink).await;
    let verification = Verification { brokers, kind: "sqlite", orders, mode };
    verdict.add("verify", verification.run(&once.url(), &empty.url()).await);
    if keep {
        println!("kept: {}", once.keep().await);
    }
    verdict.finish()
}
