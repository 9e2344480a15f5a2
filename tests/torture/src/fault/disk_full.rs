//! The disk with the rows is full for a while.

use async_trait::async_trait;
use oncesink_test_support::database::Database;

use super::{Fault, Kind, StepError};
use crate::arena::Arena;
use crate::run::{Direction, Target};
use crate::watch::Excuse;

pub(crate) const KIND: Kind = Kind::new("disk_full", 12, |_| Box::new(DiskFull { excuse: None, before: 0 }))
    .at_least_minutes(10)
    .going(Direction::TO_TABLES)
    .on(&[Target::Postgres, Target::Sqlite]);

struct DiskFull {
    excuse: Option<Excuse>,
    /// How often the instances had said so before.
    before: usize,
}

/// The server's words in an instance's log.
fn words(target: Target) -> &'static str {
    match target {
        Target::Sqlite => "database or disk is full",
        _ => "No space left on device",
    }
}

/// Behind a checkpoint SQLite writes over its log from the start, and so needs no room for minutes.
async fn empty_log(arena: &Arena) -> Result<(), StepError> {
    let file = Database::connect(&arena.admin).await;
    // Its first column is 1 while a reader or a writer is in the way.
    let emptied = async || {
        matches!(file.try_table("PRAGMA wal_checkpoint(TRUNCATE)").await.as_deref(), Ok([[0, _, _]]))
    };
    arena.until("the log of the file is emptied", emptied).await
}

#[async_trait(?Send)]
impl Fault for DiskFull {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        self.before = arena.crew.count_lines(words(arena.run.target));
        self.excuse = Some(arena.watch.excuse());
        arena.say("the disk is full");
        arena.disk.fill();
        if arena.run.target == Target::Sqlite {
            empty_log(arena).await?;
        }
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let refused = async || arena.crew.count_lines(words(arena.run.target)) > self.before;
        arena.until("an instance says that there is no room for its rows", refused).await
    }

    async fn heal(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        arena.disk.free();
        self.excuse = None;
        Ok(())
    }
}
