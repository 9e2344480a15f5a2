//! Tests the sink on SQLite files. Behaviour that all databases share is tested in the workspace's
//! `tests/suite/mapping`.

// Test helpers may panic, just as tests do.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod fixture;

mod catalog;
mod conformance;
mod limits;
mod modes;
mod more_topics;
mod names;
mod refusals;
mod values;
