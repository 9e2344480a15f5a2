//! The message and exit code for each mistake that is detected before any record is consumed.
//!
//! The modules group the cases by kind. `check` and `run` must agree, and must neither store an offset nor
//! create the consumer group.

mod configuration;
mod database;
mod fixture;
mod kafka;
mod mysql;
mod offsets;
mod target;
mod topic;
mod unique_index;

use fixture::{Row, StartupCases};

/// Runs a group of cases, several at a time.
async fn all(kind: &str, rows: Vec<Row>) {
    let fixture = StartupCases::new(kind).await;
    fixture.all(rows).await;
}
