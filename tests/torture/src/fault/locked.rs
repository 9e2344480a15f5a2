//! Another session holds a lock for longer than the command waits. It locks a partition's offset row, one of
//! the two tables, or the whole SQLite file.

use std::time::Duration;

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;
use oncesink_test_support::database::Session;

use super::{Fault, Kind, StepError};
use crate::run::{Direction, Target};
use crate::testbed::{SECOND, Testbed};

pub(crate) const ROW: Kind =
    Kind::new("row_locked", 10, |random| Box::new(Locked::new(LockScope::Row, random)))
        .at_least_minutes(10)
        .on_targets(&[Target::Postgres, Target::Mysql]);

pub(crate) const TABLE: Kind =
    Kind::new("table_locked", 10, |random| Box::new(Locked::new(LockScope::Table, random)))
        .at_least_minutes(10)
        .in_directions(Direction::TO_TABLES)
        .on_targets(&[Target::Postgres, Target::Mysql]);

pub(crate) const FILE: Kind =
    Kind::new("file_locked", 10, |random| Box::new(Locked::new(LockScope::File, random)))
        .at_least_minutes(10)
        .on_targets(&[Target::Sqlite]);

/// The message of an instance that postpones a partition because its offset row is locked.
const CONTENDED: &str = "its offset row is locked by another transaction";
/// No message reports the wait for a file, so the fault checks that no offset advances for this long.
const FILE_HELD: Duration = Duration::from_secs(6);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LockScope {
    Row,
    Table,
    File,
}

struct Locked {
    scope: LockScope,
    random: SeededRandom,
    holder: Option<Session>,
    /// The numbers of such messages and of retries before the fault.
    before: (usize, f64),
}

impl Locked {
    fn new(scope: LockScope, random: SeededRandom) -> Self {
        Self { scope, random, holder: None, before: (0, 0.0) }
    }
}

#[async_trait(?Send)]
impl Fault for Locked {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        self.before = (testbed.instances.count_lines(CONTENDED), testbed.retries("sick_object").await);
        let partition = self.random.index(testbed.ledger.partitions() as usize);
        let topic = testbed.ledger.topic;
        let lock = match (self.scope, testbed.run.target) {
            (LockScope::Row, _) => format!(
                "BEGIN; SELECT last_offset FROM kafka_offsets WHERE topic = '{topic}' AND partition_id = {partition} FOR UPDATE"
            ),
            (LockScope::Table, Target::Mysql) => format!("LOCK TABLES {SECOND} WRITE"),
            (LockScope::Table, _) => format!("BEGIN; LOCK TABLE {SECOND} IN ACCESS EXCLUSIVE MODE"),
            (LockScope::File, _) => "BEGIN IMMEDIATE".to_owned(),
        };

        let mut session = testbed.open_session().await?;
        session.execute(&lock).await.map_err(|error| StepError(format!("{lock}: {error}")))?;
        testbed.log(&lock);
        self.holder = Some(session);
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        if self.scope == LockScope::File {
            let before = testbed.stored().await;
            tokio::time::sleep(FILE_HELD).await;
            let held = testbed.stored().await == before;
            return if held { Ok(()) } else { Err(StepError("rows were written despite the lock".into())) };
        }

        let gave_up = async || match self.scope {
            LockScope::Row => testbed.instances.count_lines(CONTENDED) > self.before.0,
            _ => testbed.retries("sick_object").await > self.before.1,
        };
        testbed.wait_until("an instance has given up waiting for the lock", gave_up).await?;
        if self.scope == LockScope::Table {
            // The other table must still receive rows.
            testbed.wait_until_all_advance().await?;
        }
        Ok(())
    }

    async fn heal(&mut self, _: &mut Testbed) -> Result<(), StepError> {
        // Closing the session releases its locks.
        if let Some(session) = self.holder.take() {
            session.close().await.map_err(|error| StepError(format!("releasing the lock: {error}")))?;
        }
        Ok(())
    }
}
