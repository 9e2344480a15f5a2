//! The cases of `tests/payloads`, each through the real command on every database: whole, in batches of one, and with a kill in the middle.
//!
//! A case that fails hides no other: all are run, and all differences are told.

mod case;
mod keys;
mod trial;
mod verdict;

use std::panic::AssertUnwindSafe;

use futures_util::{FutureExt, StreamExt, stream};
use oncesink_test_support::postgres::Schema;

use crate::harness::{Home, Mysql, Sqlite};

/// A case mostly waits, and has a dozen connections to a server that other tests use too.
const SIDE_BY_SIDE: usize = 4;

async fn all_cases<H: Home>() {
    let mut cases = case::chosen();
    cases.retain(|case| case.ddl.contains_key(H::KIND));
    let trials = stream::iter(&cases).map(async |case| {
        let outcome = AssertUnwindSafe(trial::run::<H>(case)).catch_unwind().await;
        let outcome = outcome.unwrap_or_else(|_| Err("panicked, see above".to_owned()));
        outcome.err().map(|why| format!("== {}: {}\n{}", case.name, case.idea, why.trim_end()))
    });
    let mut failed: Vec<String> =
        trials.buffer_unordered(SIDE_BY_SIDE).filter_map(async |failed| failed).collect().await;
    failed.sort();
    assert!(
        failed.is_empty(),
        "{} of {} cases fail on {}:\n\n{}",
        failed.len(),
        cases.len(),
        H::KIND,
        failed.join("\n\n")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn records_become_their_rows_on_postgres() {
    all_cases::<Schema>().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn records_become_their_rows_on_mysql() {
    all_cases::<Mysql>().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn records_become_their_rows_on_sqlite() {
    all_cases::<Sqlite>().await;
}
