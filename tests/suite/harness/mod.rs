//! The fixtures that the tests share. Most tests begin with a [`TestPipeline`].

mod account;
mod broker_restart;
mod database;
mod directions;
mod folder;
mod mocked;
mod mysql;
mod output;
mod pipeline;
mod pooled;
mod sqlite;
pub(crate) mod writer;

pub(crate) use account::{Account, schema_in_new_database};
pub(crate) use broker_restart::restart_during_transactions;
pub(crate) use database::{OpenTransaction, TestDatabase, TestDatabaseServer};
pub(crate) use directions::Directions;
pub(crate) use folder::Folder;
pub(crate) use mocked::MockPipeline;
pub(crate) use mysql::Mysql;
pub(crate) use output::{CommandOutput, ended};
pub(crate) use pipeline::{TestPipeline, row};
pub(crate) use pooled::Pooled;
pub(crate) use sqlite::Sqlite;

use std::time::Duration;

/// The deadline of each wait. It is about twenty times what a step takes on a busy machine.
pub(crate) const PATIENCE: Duration = Duration::from_secs(120);

/// Declares tests for functions that are generic over the database. `on_both!(name)` declares
/// `postgres::name` and `mysql::name`.
macro_rules! on_both {
    ($($name:ident),+ $(,)?) => {
        mod postgres {
            $( #[tokio::test(flavor = "multi_thread")]
            async fn $name() { super::$name::<oncesink_test_support::postgres::Schema>().await; } )+
        }
        mod mysql {
            $( #[tokio::test(flavor = "multi_thread")]
            async fn $name() { super::$name::<$crate::harness::Mysql>().await; } )+
        }
    };
}
pub(crate) use on_both;

/// Like `on_both!`, and also declares `sqlite::name`. The functions may only require [`TestDatabase`].
macro_rules! on_all {
    ($($name:ident),+ $(,)?) => {
        $crate::harness::on_both!($($name),+);
        mod sqlite {
            $( #[tokio::test(flavor = "multi_thread")]
            async fn $name() { super::$name::<$crate::harness::Sqlite>().await; } )+
        }
    };
}
pub(crate) use on_all;

/// Declares `pooler::name`, which runs the function on Postgres through a transaction pooler.
macro_rules! on_pooler {
    ($($name:ident),+ $(,)?) => {
        mod pooler {
            $( #[tokio::test(flavor = "multi_thread")]
            async fn $name() { super::$name::<$crate::harness::Pooled>().await; } )+
        }
    };
}
pub(crate) use on_pooler;
