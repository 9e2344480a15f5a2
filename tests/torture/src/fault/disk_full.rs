//! The disk with the rows is full for a while.

use async_trait::async_trait;
use oncesink_test_support::database::Database;

use super::{Fault, Kind, StepError};
use crate::run::{Direction, Target};
use crate::testbed::Testbed;
use crate::watch::OutageGuard;

pub(crate) const KIND: Kind = Kind::new("disk_full", 12, |_| Box::new(DiskFull { outage: None, before: 0 }))
    .at_least_minutes(10)
    .in_directions(Direction::TO_TABLES)
    .on_targets(&[Target::Postgres, Target::Sqlite]);

struct DiskFull {
    outage: Option<OutageGuard>,
    /// How often the error had been logged before the fault.
    before: usize,
}

/// Returns the database's error message, as it appears in an instance's log.
fn error_message(target: Target) -> &'static str {
    match target {
        Target::Sqlite => "database or disk is full",
        _ => "No space left on device",
    }
}

/// Truncates SQLite's WAL. After a checkpoint, SQLite reuses that file and would need no new space for
/// minutes.
async fn truncate_wal(testbed: &Testbed) -> Result<(), StepError> {
    let file = Database::connect(&testbed.admin).await;
    // The first column is 1 while a reader or a writer blocks the checkpoint.
    let emptied = async || {
        matches!(file.try_table("PRAGMA wal_checkpoint(TRUNCATE)").await.as_deref(), Ok([[0, _, _]]))
    };
    testbed.wait_until("the WAL is truncated", emptied).await
}

#[async_trait(?Send)]
impl Fault for DiskFull {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        self.before = testbed.instances.count_lines(error_message(testbed.run.target));
        self.outage = Some(testbed.watch.expect_outage());
        testbed.log("the disk is full");
        testbed.disk.fill();
        if testbed.run.target == Target::Sqlite {
            truncate_wal(testbed).await?;
        }
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let refused = async || testbed.instances.count_lines(error_message(testbed.run.target)) > self.before;
        testbed.wait_until("an instance reports the full disk", refused).await
    }

    async fn heal(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        testbed.disk.free();
        self.outage = None;
        Ok(())
    }
}
