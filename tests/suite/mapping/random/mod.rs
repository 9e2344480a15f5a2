//! Random tables, mappings and batches give the same rows and dead letters as a reference that applies one
//! record at a time. [`reference::Force`] describes the only differences that are allowed.
//!
//! `ONCESINK_TEST_SEEDS` chooses the seeds, as in `7`, `0..500` or `7,20..30`.

mod compare;
pub(crate) mod generator;
pub(crate) mod reference;
mod render;
pub(crate) mod scenario;
mod shrink;
pub(crate) mod values;

use oncesink::plan::capability::Target;
use oncesink_test_support::Servers;
use oncesink_test_support::database::Session;
use oncesink_test_support::sqlite::File;

pub(crate) use self::compare::read_rows;
use self::compare::{Comparison, Tally};
use self::generator::Family;

const SEEDS_VARIABLE: &str = "ONCESINK_TEST_SEEDS";

pub(crate) fn seeds(default: &str) -> Vec<u64> {
    let text = std::env::var(SEEDS_VARIABLE).unwrap_or_else(|_| default.to_owned());
    let usage = format!("{SEEDS_VARIABLE} is {text:?}, but must list seeds or ranges, as in 7,20..30");
    let number = |text: &str| text.parse::<u64>().expect(&usage);
    let seeds = Vec::from_iter(text.split(',').flat_map(|item| match item.split_once("..") {
        Some((start, end)) => number(start)..number(end),
        None => number(item)..number(item) + 1,
    }));
    assert!(!seeds.is_empty(), "{usage}");
    seeds
}

/// Runs all seeds, and reduces the first one that fails.
async fn check(database: Target, url: &str, family: Family) {
    let session = Session::open(url).await.unwrap();
    let mut comparison = Comparison { database, url, session, tally: Tally::default() };
    let mut failures = Vec::new();
    for seed in seeds(if family == Family::General { "0..10" } else { "0..6" }) {
        if let Err(error) = comparison.run(&generator::scenario(seed, family)).await {
            println!("seed {seed} on {database:?}: {error}");
            failures.push((seed, error));
        }
    }
    println!("{family:?} on {database:?}: {:?}", comparison.tally);
    let failed = Vec::from_iter(failures.iter().map(|(seed, _)| seed.to_string())).join(",");
    if let Some((seed, error)) = failures.into_iter().next() {
        let (scenario, error) =
            shrink::shrink(&mut comparison, generator::scenario(seed, family), error).await;
        panic!(
            "{SEEDS_VARIABLE}={failed} failed on {database:?}. Seed {seed} was reduced to:\n{}{error}",
            scenario.describe(database)
        );
    }
}

macro_rules! tests {
    ($name:ident, $family:expr) => {
        mod $name {
            use super::*;

            #[tokio::test]
            async fn postgres() {
                let schema = Servers::shared().await.postgres().schema("random").await;
                check(Target::Postgres, schema.url(), $family).await;
            }

            #[tokio::test]
            async fn mysql() {
                let database = Servers::shared().await.mysql().await.database("random").await;
                check(Target::Mysql, database.url(), $family).await;
            }

            #[tokio::test]
            async fn sqlite() {
                let file = File::new("random");
                file.execute("PRAGMA journal_mode = WAL").await;
                check(Target::Sqlite, &file.url(), $family).await;
            }
        }
    };
}

tests!(general, Family::General);
tests!(second_unique_index, Family::SecondUniqueIndex);
