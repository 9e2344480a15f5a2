//! Tests the sink on a real MySQL or MariaDB server. Behaviour that all databases share is tested in the
//! workspace's `tests/suite/mapping`.

// Test helpers may panic, just as tests do.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod fixture;
#[path = "../../../sql/tests/shared/search.rs"]
mod search;

mod conformance;
mod mysql;
mod server_rules;
