//! Support for the tests of oncesink: real Kafka and database servers on loopback, proxies that inject
//! faults, child processes, and polling with a deadline.
//!
//! Nothing that is started here outlives the test process. Every wait polls for a state and has a deadline.
//! On external servers, which `ONCESINK_TEST_KAFKA`, `ONCESINK_TEST_POSTGRES` and `ONCESINK_TEST_MYSQL` name,
//! this crate changes only the topics, schemas, databases and accounts that it has created.
//!
//! This is test code: it panics where a test should fail.

pub mod aws;
mod cache;
mod child;
mod clock;
mod conda;
pub mod connector_values;
pub mod control;
pub mod database;
pub mod disk;
pub mod documents;
pub mod driver;
pub mod events;
mod eventually;
pub mod fleet;
pub mod kafka;
pub mod kdc;
pub mod kubernetes;
pub mod layers;
pub mod mysql;
mod names;
mod on_demand;
mod panics;
mod ports;
pub mod postgres;
pub mod process;
pub mod production;
pub mod programs;
pub mod prometheus;
pub mod proxy;
mod random;
pub mod redis;
pub mod registry;
pub mod relay;
pub mod schema_tools;
pub mod scrape;
mod secured;
mod servers;
mod sockets;
pub mod sqlite;
mod stopwatch;
pub mod tls;
pub mod tokens;
pub mod url;
pub mod watched;
pub mod web;
mod workdir;
pub mod workloads;

pub use eventually::{eventually, eventually_within};
pub use names::{topic, unique};
pub use on_demand::OnDemandServers;
pub use ports::free as free_port;
pub use random::SeededRandom;
pub use secured::Secured;
pub use servers::{KAFKA_VARIABLE, MYSQL_VARIABLE, POSTGRES_VARIABLE, Servers, raise_open_file_limit};
pub use sockets::tcp_ports;
pub use stopwatch::Stopwatch;

/// Returns the number of random inputs to try: `all` under `scripts/test --all`, and otherwise a third of it.
pub fn cases(all: u32) -> u32 {
    if std::env::var_os("ONCESINK_TEST_EVERYTHING").is_some() { all } else { all.div_ceil(3) }
}
