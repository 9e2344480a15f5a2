//! Random tables, mappings and batches give the same rows and dead letters as a reference that applies one
//! record at a time. [`reference::Force`] describes the only difference that is allowed, and [`order`] the
//! order that the writes must have. For complete records, [`server_upsert`] uses the server's own statement
//! as the reference. [`triggers`] also compares the tables that triggers write, and [`omitted_nulls`] the
//! result of writing each record by itself.
//!
//! `ONCESINK_TEST_SEEDS` chooses the seeds, as in `7`, `0..500` or `7,20..30`.

mod compare;
mod features;
pub(crate) mod generator;
mod omitted_nulls;
mod order;
pub(crate) mod reference;
mod render;
pub(crate) mod scenario;
mod server_upsert;
mod shrink;
mod triggers;
pub(crate) mod values;

use oncesink::plan::capability::Target;
use oncesink_test_support::Servers;
use oncesink_test_support::database::Session;
use oncesink_test_support::sqlite::File;

pub(crate) use self::compare::read_rows;
use self::compare::{Comparison, Tally};
use self::generator::Family;
use crate::harness::writer::migrate;
use crate::harness::{Account, schema_in_new_database};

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

/// Runs all seeds, and reduces the first one that fails. `url` has all privileges, and the sink uses it
/// unless there is an `account`.
async fn check(database: Target, url: &str, account: Option<&Account>, family: Family) {
    migrate(url).await;
    let session = Session::open(url).await.unwrap();
    let mut comparison = Comparison {
        database,
        url: account.map_or(url, |account| &account.url),
        grantee: account.map(|account| account.name.as_str()),
        session,
        tally: Tally::default(),
    };
    let mut failures = Vec::new();
    for seed in seeds(if family == Family::SecondUniqueIndex { "0..6" } else { "0..10" }) {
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
    ($name:ident, $family:expr $(, sqlite: #[$on_sqlite:meta])?) => {
        mod $name {
            use super::*;

            #[tokio::test]
            async fn postgres() {
                let schema = Servers::shared().await.postgres().schema("random").await;
                check(Target::Postgres, schema.url(), None, $family).await;
            }

            #[tokio::test]
            async fn mysql() {
                let database = Servers::shared().await.mysql().await.database("random").await;
                check(Target::Mysql, database.url(), None, $family).await;
            }

            #[tokio::test]
            $(#[$on_sqlite])?
            async fn sqlite() {
                let file = File::new("random");
                file.execute("PRAGMA journal_mode = WAL").await;
                check(Target::Sqlite, &file.url(), None, $family).await;
            }
        }
    };
}

tests!(general, Family::General);
tests!(second_unique_index, Family::SecondUniqueIndex, sqlite: #[ignore = "slow"]);

/// On the servers, the sink of this family has only the documented privileges.
mod application {
    use super::*;

    #[tokio::test]
    async fn postgres() {
        let schema = schema_in_new_database("random").await;
        let account = Account::on_postgres(&schema).await;
        check(Target::Postgres, schema.url(), Some(&account), Family::Application).await;
    }

    #[tokio::test]
    async fn mysql() {
        let database = Servers::shared().await.mysql().await.database("random").await;
        let account = Account::on_mysql(&database).await;
        check(Target::Mysql, &database.root_url(), Some(&account), Family::Application).await;
    }

    #[tokio::test]
    #[ignore = "slow"]
    async fn sqlite() {
        let file = File::new("random");
        file.execute("PRAGMA journal_mode = WAL").await;
        check(Target::Sqlite, &file.url(), None, Family::Application).await;
    }
}
