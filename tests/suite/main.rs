//! Tests of the command against real servers. They are one binary, so that they can share the servers.

// A test's helper functions may panic, like the test itself.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod commands;
mod compatibility;
mod custom;
mod databases;
mod delivery;
mod directions;
mod documents;
mod example;
mod harness;
mod mapping;
mod operations;
