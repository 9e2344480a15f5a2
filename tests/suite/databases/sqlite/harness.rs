//! What the tests of SQLite add to the shared pipeline.

use std::time::Duration;

use oncesink::sqlx::{Connection, Executor};
use oncesink_test_support::eventually_within;
use oncesink_test_support::process::Process;

use crate::harness::{PATIENCE, Sqlite, TestPipeline};

impl TestPipeline<Sqlite> {
    /// Whether somebody is inside a transaction that writes.
    pub(super) async fn is_locked(&self) -> bool {
        let mut connection = self.schema.file.connection().await;
        connection.execute("PRAGMA busy_timeout = 0").await.unwrap();
        let locked = connection.execute("BEGIN IMMEDIATE; ROLLBACK").await.is_err();
        connection.close().await.unwrap();
        locked
    }

    /// Waits until a partition stands like this.
    pub(super) async fn wait_for_offset_and_state(&self, partition: i32, wanted: &str) {
        eventually_within(PATIENCE, || self.offset_and_state(partition), |stored| stored == wanted).await;
    }

    /// Offset and state of a partition.
    pub(super) async fn offset_and_state(&self, partition: i32) -> String {
        let sql = "SELECT last_offset || ' ' || state FROM kafka_offsets WHERE partition_id";
        self.schema.file.value(&format!("{sql} = {partition}")).await
    }
}

/// Waits until a process has said this.
pub(super) async fn says(process: &Process, words: &str) {
    let words = words.to_owned();
    process.wait_for_line(move |line| line.text.contains(&words), PATIENCE).await;
}

/// So long a poll for a moment inside a transaction takes at most; then the kill comes anyway.
pub(super) const MOMENT: Duration = Duration::from_secs(5);
