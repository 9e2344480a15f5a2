//! Change events, type by type. `types.toml` lists what each Debezium source sends for each column type.

mod cells;
mod manual;
mod table;
mod times;
mod warnings;

use oncesink_test_support::postgres::{PostgresServer, extension};

use crate::mapping::behaviour::CaseDatabase;
use crate::mapping::behaviour::mysql::Mysql;
use crate::mapping::behaviour::postgres::Postgres;
use crate::mapping::behaviour::sqlite::Sqlite;

#[tokio::test]
async fn every_cell_is_written_or_names_its_option_on_postgres() {
    let extensions = ["hstore", "ltree"].map(extension).join("; ");
    cells::run(&Postgres::new("cells", &[&extensions]).await, table::POSTGRES, false).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_cells_of_pgvector_and_postgis_are_written() {
    let server = PostgresServer::start_with_extensions(&[]).await;
    let extensions = ["vector", "postgis"].map(extension).join("; ");
    cells::run(&Postgres::on(&server, "cells", &[&extensions]).await, table::POSTGRES, true).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn every_cell_is_written_or_names_its_option_on_mysql() {
    cells::run(&Mysql::new("cells", &[]).await, table::MYSQL, false).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn every_cell_is_written_or_names_its_option_on_sqlite() {
    cells::run(&Sqlite::new("cells", &[]).await, table::SQLITE, false).await;
}
