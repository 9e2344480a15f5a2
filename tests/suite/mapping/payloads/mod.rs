//! Runs the cases of `tests/payloads` through the command on every database: all records at once, in batches
//! of one, and with a kill halfway.
//!
//! All cases run even if one fails, and all differences are reported.
//!
//! Starting a sink costs far more than writing a few records, so cases share sinks by default. Each has its
//! own sink under `scripts/test --all`, or when cases are selected by name.

pub(crate) mod case;
mod names;
mod schemas;
mod trial;
mod verdict;

use std::panic::AssertUnwindSafe;

use futures_util::{FutureExt, StreamExt, stream};
use oncesink_test_support::postgres::Schema;

use self::case::Case;
use self::trial::Connector;
use crate::harness::{Mysql, Sqlite, TestDatabase};

/// The number of concurrent trials. Each mostly waits, but has a dozen connections to a shared server.
const SIDE_BY_SIDE: usize = 4;
/// The number of cases that share a sink, which checks its topics sequentially at startup.
const GOOD_TOGETHER: usize = 24;
/// The same limit for cases with bad records. It is lower, because each bad record makes the sink reread its
/// tables.
const BAD_TOGETHER: usize = 6;

/// The cases that the outside connector refuses at startup, each with a part of its message.
const REFUSED_OUTSIDE: [(&str, &str); 10] = [
    ("add-column", "does not support unknown_fields"),
    ("avro-similar-branches", "does not support unknown_fields"),
    ("create-table", "does not support create"),
    ("debezium-structured-times", "does not support create"),
    ("protobuf-create", "does not support create"),
    ("avro-schema-defaults", "does not support convert_like"),
    ("connect-omitted-fields", "does not support convert_like"),
    ("debezium-truncate", "does not support truncate"),
    ("debezium-truncate-of-two-partitions", "does not support truncate"),
    ("sums-and-statements", "does not support sql"),
];

fn refusal_outside(case: &Case) -> Option<&'static str> {
    REFUSED_OUTSIDE.iter().find(|(name, _)| *name == case.name).map(|(_, message)| *message)
}

async fn all_cases<H: TestDatabase>(connector: Connector) {
    let mut cases = case::chosen();
    cases.retain(|case| case.ddl.contains_key(H::KIND));
    cases.retain(|case| connector == Connector::Bundled || refusal_outside(case).is_none());
    // Group the cases that have schemas, so that few sinks wait for the registry to start.
    cases.sort_by_key(|case| case.schemas.is_empty());
    let apart = [case::ONLY, "ONCESINK_TEST_EVERYTHING"].iter().any(|name| std::env::var_os(name).is_some());
    let (sharing, mut alone): (Vec<_>, Vec<_>) =
        cases.iter().partition(|case| !apart && case.can_share_a_sink(H::KIND));

    // Cases with bad records are separated, because the search for such a record splits the whole batch.
    let (good, bad): (Vec<_>, Vec<_>) = sharing.into_iter().partition(|case| case.bad.is_none());

    let mut failed = Vec::new();
    let groups = stream::iter(good.chunks(GOOD_TOGETHER).chain(bad.chunks(BAD_TOGETHER)));
    let trials = groups.map(async |group| (group, attempt::<H>(connector, group).await));
    for (group, outcome) in trials.buffer_unordered(SIDE_BY_SIDE).collect::<Vec<_>>().await {
        failed.extend(outcome.unwrap_or_else(|why| {
            alone.extend(group);
            vec![format!("== {} cases in one sink, then tried one by one\n{why:.1500}", group.len())]
        }));
    }
    let trials = stream::iter(alone).map(async |case| {
        attempt::<H>(connector, &[case]).await.unwrap_or_else(|why| vec![format!("== {}\n{why}", case.name)])
    });
    failed.extend(trials.buffer_unordered(SIDE_BY_SIDE).concat().await);
    failed.sort();
    assert!(
        failed.is_empty(),
        "of {} cases these fail on {}:\n\n{}",
        cases.len(),
        H::KIND,
        failed.join("\n")
    );
}

async fn attempt<H: TestDatabase>(connector: Connector, cases: &[&Case]) -> Result<Vec<String>, String> {
    let outcome = AssertUnwindSafe(trial::run::<H>(connector, cases)).catch_unwind().await;
    outcome.unwrap_or_else(|_| Err("panicked, see above".to_owned()))
}

#[tokio::test(flavor = "multi_thread")]
async fn records_become_their_rows_on_postgres() {
    all_cases::<Schema>(Connector::Bundled).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn records_become_their_rows_on_mysql() {
    all_cases::<Mysql>(Connector::Bundled).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn records_become_their_rows_on_sqlite() {
    all_cases::<Sqlite>(Connector::Bundled).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn outside_connector_writes_the_same_rows() {
    all_cases::<Sqlite>(Connector::Outside).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn outside_connector_refuses_the_other_cases_at_startup() {
    for case in case::chosen() {
        let Some(expected) = refusal_outside(&case) else { continue };
        let (code, log) = trial::start_outside(&case).await;
        assert!(code != 0 && log.contains(expected), "{}: {log}", case.name);
    }
}
