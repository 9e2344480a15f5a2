//! Macros that declare one test for each database from a function that is generic over the database.
//!
//! An attribute before a name says where the test is slow:
//!
//! ```text
//! on_all!(
//!     runs_for_every_commit,
//!     #[slow_on(mysql, sqlite)]
//!     runs_for_every_commit_on_postgres_only,
//!     #[ignore = "slow"]
//!     is_slow_on_every_database,
//! );
//! ```

/// `on_both!(name)` declares `postgres::name` and `mysql::name`.
macro_rules! on_both {
    ($($tests:tt)+) => {
        $crate::harness::on_database!(postgres, oncesink_test_support::postgres::Schema, $($tests)+);
        $crate::harness::on_database!(mysql, $crate::harness::Mysql, $($tests)+);
    };
}
pub(crate) use on_both;

/// Like `on_both!`, and also declares `sqlite::name`. The functions may only require `TestDatabase`.
macro_rules! on_all {
    ($($tests:tt)+) => {
        $crate::harness::on_both!($($tests)+);
        $crate::harness::on_database!(sqlite, $crate::harness::Sqlite, $($tests)+);
    };
}
pub(crate) use on_all;

/// Declares `pooler::name`, which runs the function on Postgres through a transaction pooler.
macro_rules! on_pooler {
    ($($tests:tt)+) => {
        $crate::harness::on_database!(pooler, $crate::harness::Pooled, $($tests)+);
    };
}
pub(crate) use on_pooler;

/// Declares the module with the tests of one database.
macro_rules! on_database {
    ($database:ident, $fixture:ty, $($(#$attribute:tt)? $name:ident),+ $(,)?) => {
        mod $database {
            $($crate::harness::test_on! {
                $database,
                $(#$attribute)?
                #[tokio::test(flavor = "multi_thread")]
                async fn $name() {
                    super::$name::<$fixture>().await;
                }
            })+
        }
    };
}
pub(crate) use on_database;

/// Declares a test for one database. A leading `#[slow_on(...)]` becomes `#[ignore = "slow"]` if it lists
/// that database, and is removed otherwise. A macro cannot compare two names, so each database has a rule.
macro_rules! test_on {
    (postgres, #[slow_on(postgres $($rest:tt)*)] $test:item) => {
        #[ignore = "slow"]
        $test
    };
    (postgres_pooled, #[slow_on(postgres_pooled $($rest:tt)*)] $test:item) => {
        #[ignore = "slow"]
        $test
    };
    (pooler, #[slow_on(pooler $($rest:tt)*)] $test:item) => {
        #[ignore = "slow"]
        $test
    };
    (mysql, #[slow_on(mysql $($rest:tt)*)] $test:item) => {
        #[ignore = "slow"]
        $test
    };
    (sqlite, #[slow_on(sqlite $($rest:tt)*)] $test:item) => {
        #[ignore = "slow"]
        $test
    };
    ($database:ident, #[slow_on($other:ident $(, $rest:ident)*)] $test:item) => {
        $crate::harness::test_on! { $database, #[slow_on($($rest),*)] $test }
    };
    ($database:ident, #[slow_on()] $test:item) => {
        $test
    };
    ($database:ident, $test:item) => {
        $test
    };
}
pub(crate) use test_on;
