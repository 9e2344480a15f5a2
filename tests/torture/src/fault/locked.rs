//! Somebody else holds a lock for longer than the command waits: the offset's row of a partition, one table of two, or a whole SQLite file.

use std::time::Duration;

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;
use oncesink_test_support::database::Session;

use super::{Fault, Kind, StepError};
use crate::arena::{Arena, SECOND};
use crate::run::{Direction, Target};

pub(crate) const ROW: Kind = Kind::new("row_locked", 10, |dice| Box::new(Locked::new(What::Row, dice)))
    .at_least_minutes(10)
    .on(&[Target::Postgres, Target::Mysql]);

pub(crate) const TABLE: Kind = Kind::new("table_locked", 10, |dice| Box::new(Locked::new(What::Table, dice)))
    .at_least_minutes(10)
    .going(Direction::TO_TABLES)
    .on(&[Target::Postgres, Target::Mysql]);

pub(crate) const FILE: Kind = Kind::new("file_locked", 10, |dice| Box::new(Locked::new(What::File, dice)))
    .at_least_minutes(10)
    .on(&[Target::Sqlite]);

/// The words of an instance that sets a partition aside for its offset's row.
const CONTENDED: &str = "its offset row is locked by another transaction";
/// Of a file nobody says that he waits: nothing moves for so long.
const FILE_HELD: Duration = Duration::from_secs(6);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum What {
    Row,
    Table,
    File,
}

struct Locked {
    what: What,
    dice: SeededRandom,
    holder: Option<Session>,
    /// What the instances had said and counted before.
    before: (usize, f64),
}

impl Locked {
    fn new(what: What, dice: SeededRandom) -> Self {
        Self { what, dice, holder: None, before: (0, 0.0) }
    }
}

#[async_trait(?Send)]
impl Fault for Locked {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        self.before = (arena.crew.count_lines(CONTENDED), arena.retries("sick_object").await);
        let partition = self.dice.index(arena.ledger.partitions() as usize);
        let topic = arena.ledger.topic;
        let lock = match (self.what, arena.run.target) {
            (What::Row, _) => format!(
                "BEGIN; SELECT last_offset FROM kafka_offsets WHERE topic = '{topic}' AND partition_id = {partition} FOR UPDATE"
            ),
            (What::Table, Target::Mysql) => format!("LOCK TABLES {SECOND} WRITE"),
            (What::Table, _) => format!("BEGIN; LOCK TABLE {SECOND} IN ACCESS EXCLUSIVE MODE"),
            (What::File, _) => "BEGIN IMMEDIATE".to_owned(),
        };
        let mut session = arena.foreign().await?;
        session.execute(&lock).await.map_err(|error| StepError(format!("{lock}: {error}")))?;
        arena.say(&lock);
        self.holder = Some(session);
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        if self.what == What::File {
            let before = arena.stored().await;
            tokio::time::sleep(FILE_HELD).await;
            let held = arena.stored().await == before;
            return if held { Ok(()) } else { Err(StepError("rows were written past the lock".into())) };
        }
        let gave_up = async || match self.what {
            What::Row => arena.crew.count_lines(CONTENDED) > self.before.0,
            _ => arena.retries("sick_object").await > self.before.1,
        };
        arena.until("an instance has given up waiting for the lock", gave_up).await?;
        if self.what == What::Table {
            // The other table's rows flow on meanwhile.
            arena.all_go_on().await?;
        }
        Ok(())
    }

    async fn heal(&mut self, _: &mut Arena) -> Result<(), StepError> {
        // With the session its locks end.
        if let Some(session) = self.holder.take() {
            session.close().await.map_err(|error| StepError(format!("letting go: {error}")))?;
        }
        Ok(())
    }
}
