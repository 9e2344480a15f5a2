//! The fixtures that the tests share. Most tests begin with a [`TestPipeline`].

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

/// Ten times what anything here needs on a busy machine, and twice that.
pub(crate) const PATIENCE: Duration = Duration::from_secs(120);

/// One module for each database, with tests that are functions of it: `on_both!(tests: name, ...)` makes `postgres::name` and `mysql::name` of `tests::name`.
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

/// The same with `sqlite::name` beside them, for functions of a [`TestDatabase`].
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

/// The same by way of a transaction pooler in front of Postgres: `pooler::name`.
macro_rules! on_pooler {
    ($($name:ident),+ $(,)?) => {
        mod pooler {
            $( #[tokio::test(flavor = "multi_thread")]
            async fn $name() { super::$name::<$crate::harness::Pooled>().await; } )+
        }
    };
}
pub(crate) use on_pooler;
