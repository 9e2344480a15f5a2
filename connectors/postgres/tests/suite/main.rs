//! Tests the Postgres sink on a real server. The tests share the server, and each has its own schema.

// Test helpers may panic, just as tests do.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod blocks;
mod conformance;
mod fields;
mod fixture;
mod kept_plans;
mod matches_postgres;
mod modes;
mod names;
mod partition_plans;
mod paths;
mod postgres_types;
mod properties;
mod publications;
mod refusals;
mod rejections;
#[path = "../../../sql/tests/shared/search.rs"]
mod search;
mod values;
mod volume;
