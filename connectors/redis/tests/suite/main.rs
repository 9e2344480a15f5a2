//! The connector against a real Redis or Valkey server. Each test starts its own.

// Test helpers may panic, just as tests do.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod atomicity;
mod configuration;
mod conformance;
mod fixture;
mod integrity;
mod operations;
mod server;
mod times;
