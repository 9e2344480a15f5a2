//! The fixtures that the tests share. Most tests begin with a [`TestPipeline`].

mod account;
mod broker_restart;
mod database;
mod directions;
mod folder;
mod macros;
mod mocked;
mod mysql;
mod output;
mod pipeline;
mod pooled;
mod sqlite;
mod stores;
pub(crate) mod writer;

pub(crate) use account::{Account, schema_in_new_database};
pub(crate) use broker_restart::restart_during_transactions;
pub(crate) use database::{
    OpenTransaction, TestDatabase, TestDatabaseServer, before_trigger, drop_internal_tables,
};
pub(crate) use directions::AllClientsPipeline;
pub(crate) use folder::Folder;
pub(crate) use macros::{on_all, on_both, on_database, on_pooler, test_on};
pub(crate) use mocked::MockPipeline;
pub(crate) use mysql::Mysql;
pub(crate) use output::{CommandOutput, command_output};
pub(crate) use pipeline::{TestPipeline, row};
pub(crate) use pooled::Pooled;
pub(crate) use sqlite::Sqlite;
pub(crate) use stores::{mysql_config, postgres_config};

use std::time::Duration;

/// The deadline of each wait. It is about twenty times what a step takes on a busy machine.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(120);
