//! The command against real servers: what reaches the table, whatever happens on the way. One binary, so that the tests share their servers.

// Helpers of tests fail as tests do.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod architecture;
mod attack;
mod basics;
mod behaviour;
mod brokers;
mod capabilities;
mod cases;
mod command;
mod dead_letters;
mod debezium_types;
mod demo;
mod deploy;
mod documents;
mod example;
mod expressions;
mod faults;
mod first;
mod handover;
mod harness;
mod hosted;
mod inbox;
mod kafka;
mod logins;
mod logs;
mod metrics;
mod monitor;
mod mysql;
mod operator;
mod payloads;
mod pooler;
mod positions;
mod rebalance;
mod rebuild;
mod redis;
mod registry;
mod relay;
mod reports;
mod schema_files;
mod secrets;
mod secured;
mod sqlite;
mod startup;
mod tables;
mod verify;
