//! The connector against a real Redis or Valkey server. Each test starts its own.

// Test helpers may panic, just as tests do.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod atomicity;
mod changed_keys;
mod conditions;
mod configuration;
mod conformance;
mod decisions;
mod fixture;
mod integrity;
mod moved_rows;
mod nulls;
mod operations;
mod server;
mod times;
