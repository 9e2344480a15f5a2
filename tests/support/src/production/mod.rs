//! A database as it is in production: large, busy, and shared with others.
//!
//! The parts can be used separately. They show what the sink costs the database's other users.
//!
//! - On Postgres, [`PartitionedTable`] creates a large table and analyses the catalogue. Create it in an
//!   [`own_database`]. [`TableStatistics`] and [`relation_locks`] measure what is read and locked.
//! - On MySQL and MariaDB, [`ReplicatedMysql`] is a primary with a binary log and a replica that can lag.
//! - An [`Application`] updates and deletes rows, and [`IdleConnections`] fill a pooler.
//! - [`cpu_time`] returns the CPU time of a server that the tests have started.

mod application;
mod cpu;
mod idle;
mod partitioned;
mod postgres;
mod replicated;

use std::time::Duration;

pub use application::{Application, ApplicationReport, KEY};
pub use cpu::cpu_time;
pub use idle::IdleConnections;
pub use partitioned::{PartitionLock, PartitionedTable};
pub use postgres::{TableStatistics, analyze_catalogue, has_jit, own_database, relation_locks};
pub use replicated::ReplicatedMysql;

use crate::database::Session;

const DEADLINE: Duration = Duration::from_secs(120);

async fn open(url: &str) -> Session {
    Session::open(url).await.expect("connecting to the database")
}

async fn execute(session: &mut Session, sql: &str) {
    session.execute(sql).await.unwrap_or_else(|error| panic!("{sql}: {error}"));
}

/// Returns the only row of a query whose values are numbers. NULL is returned as 0.
async fn numbers<const N: usize>(session: &mut Session, sql: &str) -> [u64; N] {
    let row = session.texts(sql).await.remove(0);
    std::array::from_fn(|column| row[column].as_ref().map_or(0, |text| text.parse().expect("a number")))
}
