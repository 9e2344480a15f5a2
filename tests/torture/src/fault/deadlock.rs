//! A deadlock with somebody else's transaction, of which the database ends the command's.
//!
//! The other one keeps new rows out of the small table, and asks for the offsets' rows when a transaction of the command, which has them, waits for the table.

use std::time::{Duration, Instant};

use async_trait::async_trait;

use super::{Fault, Kind, StepError};
use crate::arena::{Arena, SECOND, STEP_TIMEOUT};
use crate::run::{Direction, Target};

pub(crate) const KIND: Kind = Kind::new("deadlock", 8, |_| Box::new(Deadlock { before: 0 }))
    .at_least_minutes(10)
    .going(Direction::TO_TABLES)
    .on(&[Target::Postgres, Target::Mysql]);

/// InnoDB's list of transactions is renewed only when nobody has asked for it for a tenth of a second.
const LOOK_EVERY: Duration = Duration::from_millis(150);

struct Deadlock {
    before: i64,
}

/// What each database is told and asked.
struct Words {
    /// Keeps rows out of the table; and makes this transaction the one that lives on.
    hold: String,
    /// Whether a transaction waits for that.
    waits: &'static str,
    /// How many deadlocks there were.
    count: &'static str,
}

fn words(target: Target) -> Words {
    if target == Target::Mysql {
        // The lighter transaction is ended: ours has written thousands of rows.
        let heavy = vec!["(1)"; 3_000].join(", ");
        Words {
            hold: format!(
                "CREATE TABLE IF NOT EXISTS ballast (n int); SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ;
                 BEGIN; INSERT INTO ballast VALUES {heavy}; SELECT id FROM {SECOND} WHERE id > 1000000000 FOR UPDATE"
            ),
            waits: "SELECT count(*) FROM information_schema.innodb_trx WHERE trx_state = 'LOCK WAIT'",
            count: "SELECT `count` FROM information_schema.innodb_metrics WHERE name = 'lock_deadlocks'",
        }
    } else {
        // Whoever looks for a deadlock first is ended: ours is in no hurry.
        Words {
            hold: format!("SET deadlock_timeout = '30s'; BEGIN; LOCK TABLE {SECOND} IN SHARE MODE"),
            waits: "SELECT count(*) FROM pg_stat_activity WHERE application_name LIKE 'oncesink%' AND wait_event = 'relation'",
            count: "SELECT deadlocks FROM pg_stat_database WHERE datname = current_database()",
        }
    }
}

impl Deadlock {
    async fn count(arena: &Arena, words: &Words) -> i64 {
        arena.database().integers(words.count).await.first().copied().unwrap_or(0)
    }
}

#[async_trait(?Send)]
impl Fault for Deadlock {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let (words, begin) = (words(arena.run.target), Instant::now());
        let failed = |what: &str, error| StepError(format!("{what}: {error}"));
        self.before = Self::count(arena, &words).await;
        let offsets = format!("SELECT last_offset FROM kafka_offsets WHERE topic = '{SECOND}' FOR UPDATE");
        // On a busy machine the command may have given up before we ask: then once more.
        while begin.elapsed() < STEP_TIMEOUT {
            let mut session = arena.foreign().await?;
            session.execute(&words.hold).await.map_err(|error| failed("holding the table", error))?;
            while arena.database().integers(words.waits).await == [0] && begin.elapsed() < STEP_TIMEOUT {
                tokio::time::sleep(LOOK_EVERY).await;
            }
            let went_on = session.execute(&offsets).await.is_ok();
            session.close().await.map_err(|error| failed("letting go", error))?;
            if went_on && Self::count(arena, &words).await > self.before {
                arena.say("a deadlock, which ended the command's transaction");
                return Ok(());
            }
        }
        Err(StepError("no deadlock came about".into()))
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let said = async || arena.retries("transient").await > 0.0;
        arena.until("an instance tried again after it", said).await
    }

    async fn heal(&mut self, _: &mut Arena) -> Result<(), StepError> {
        Ok(())
    }
}
