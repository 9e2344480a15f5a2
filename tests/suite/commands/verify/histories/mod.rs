//! Random histories on the scenarios of [`crate::mapping::random`]. The sink writes the right table, which is
//! then migrated, damaged and repaired.
//!
//! `ONCESINK_TEST_SEEDS` chooses the seeds, as in `7` or `0..1000`. The remainder of a seed divided by three
//! chooses its database.

mod aging;
mod damage;
mod history;

use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;

use futures_util::{FutureExt, StreamExt, stream};
use oncesink::plan::capability::Target;
use oncesink_test_support::postgres::Schema;

use self::history::History;
use crate::harness::{Mysql, Sqlite, TestDatabase};
use crate::mapping::random::seeds;

async fn check<P: TestDatabase>(database: Target, remainder: u64) {
    let run = async |seed| {
        let mut history = History::<P>::new(seed, database).await;
        let checks = async {
            history.happen().await;
            history.check_verdicts().await;
        };
        let has_passed = AssertUnwindSafe(checks).catch_unwind().await.is_ok();
        if !has_passed {
            println!("seed {seed} failed after:\n{}", history.journal);
        }
        (seed, has_passed, history.finish().await)
    };
    let seeds = seeds("0..12").into_iter().filter(|seed| seed % 3 == remainder);
    let results: Vec<_> = stream::iter(seeds).map(run).buffer_unordered(2).collect().await;
    let mut tally = BTreeMap::<_, usize>::new();
    results
        .iter()
        .flat_map(|(.., features)| features)
        .for_each(|feature| *tally.entry(feature).or_default() += 1);
    println!("{} histories on {database:?}: {tally:?}", results.len());
    let failed = Vec::from_iter(
        results.iter().filter(|(_, has_passed, _)| !has_passed).map(|(seed, ..)| seed.to_string()),
    );
    assert!(failed.is_empty(), "ONCESINK_TEST_SEEDS={} failed", failed.join(","));
}

#[tokio::test(flavor = "multi_thread")]
async fn postgres() {
    check::<Schema>(Target::Postgres, 0).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn mysql() {
    check::<Mysql>(Target::Mysql, 1).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sqlite() {
    check::<Sqlite>(Target::Sqlite, 2).await;
}
