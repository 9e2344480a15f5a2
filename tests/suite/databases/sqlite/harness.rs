//! Additions to `TestPipeline` for the SQLite tests.

use std::time::Duration;

use oncesink::sqlx::{Connection, Executor};
use oncesink_test_support::eventually_within;
use oncesink_test_support::process::Process;

use crate::harness::{Sqlite, TIMEOUT, TestPipeline};

impl TestPipeline<Sqlite> {
    /// Whether another connection holds the write lock.
    pub(super) async fn is_locked(&self) -> bool {
        let mut connection = self.schema.file.connection().await;
        connection.execute("PRAGMA busy_timeout = 0").await.unwrap();
        let locked = connection.execute("BEGIN IMMEDIATE; ROLLBACK").await.is_err();
        connection.close().await.unwrap();
        locked
    }

    /// Waits until a partition has the given offset and state.
    pub(super) async fn wait_for_offset_and_state(&self, partition: i32, wanted: &str) {
        eventually_within(TIMEOUT, || self.offset_and_state(partition), |stored| stored == wanted).await;
    }

    /// Returns the offset and the state of a partition, separated by a space.
    pub(super) async fn offset_and_state(&self, partition: i32) -> String {
        let sql = "SELECT last_offset || ' ' || state FROM kafka_offsets WHERE partition_id";
        self.schema.file.value(&format!("{sql} = {partition}")).await
    }
}

/// Waits until the process prints a line that contains `words`.
pub(super) async fn wait_for_log(process: &Process, words: &str) {
    let words = words.to_owned();
    process.wait_for_line(move |line| line.text.contains(&words), TIMEOUT).await;
}

/// How long to poll for an open transaction before the process is killed regardless.
pub(super) const TRANSACTION_WAIT: Duration = Duration::from_secs(5);
