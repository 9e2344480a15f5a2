//! Real servers and rude helpers for the tests of oncesink: Apache Kafka, Postgres, MySQL and MariaDB on loopback, a proxy that sees
//! a COMMIT, the command as a child process, and polling with a deadline.
//!
//! Invariant: nothing started here outlives the test process, and nothing here waits by sleeping for luck; every wait
//! polls for a state and has a deadline. Servers named by `ONCESINK_TEST_KAFKA`,
//! `ONCESINK_TEST_POSTGRES` and `ONCESINK_TEST_MYSQL` are foreign: only topics, schemas, databases and accounts made here
//! are touched on them.
//!
//! This is test code: it panics where a test should fail.

mod cache;
mod child;
mod clock;
mod conda;
pub mod control;
pub mod database;
pub mod disk;
pub mod documents;
pub mod events;
mod eventually;
pub mod kafka;
pub mod layers;
pub mod mysql;
mod names;
mod ports;
pub mod postgres;
pub mod process;
pub mod prometheus;
pub mod proxy;
pub mod redis;
pub mod registry;
pub mod scrape;
mod secured;
mod servers;
mod sockets;
pub mod sqlite;
pub mod tls;
pub mod tokens;
mod url;
pub mod watched;
pub mod web;
mod workdir;

pub use eventually::{eventually, eventually_within};
pub use names::{topic, unique};
pub use ports::free as free_port;
pub use secured::Secured;
pub use servers::{KAFKA_VARIABLE, MYSQL_VARIABLE, POSTGRES_VARIABLE, Servers};
pub use sockets::tcp_ports;

/// How many random inputs a test tries that tries `all` in `scripts/test --all`: a third of them for each commit.
pub fn cases(all: u32) -> u32 {
    if std::env::var_os("ONCESINK_TEST_EVERYTHING").is_some() { all } else { all.div_ceil(3) }
}
