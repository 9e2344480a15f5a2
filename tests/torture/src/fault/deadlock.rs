//! Causes a deadlock with another transaction, which the database resolves by aborting the command's
//! transaction.
//!
//! The other transaction blocks inserts into the small table. When the command has locked its offset rows and
//! waits for that table, the other transaction requests the offset rows.

use std::time::{Duration, Instant};

use async_trait::async_trait;

use super::{Fault, Kind, StepError};
use crate::run::{Direction, Target};
use crate::testbed::{SECOND, STEP_TIMEOUT, Testbed};

pub(crate) const KIND: Kind = Kind::new("deadlock", 8, |_| Box::new(Deadlock { before: 0 }))
    .at_least_minutes(10)
    .in_directions(Direction::TO_TABLES)
    .on_targets(&[Target::Postgres, Target::Mysql]);

/// InnoDB refreshes its list of transactions only if it has not been read for a tenth of a second.
const POLL_INTERVAL: Duration = Duration::from_millis(150);

struct Deadlock {
    before: i64,
}

/// The statements for one kind of database.
struct Statements {
    /// Blocks inserts into the table, and ensures that this transaction survives the deadlock.
    hold: String,
    /// Counts the transactions that wait for a lock.
    waits: &'static str,
    /// Counts the deadlocks so far.
    count: &'static str,
}

fn statements(target: Target) -> Statements {
    if target == Target::Mysql {
        // InnoDB aborts the smaller transaction, so this one writes thousands of rows.
        let heavy = vec!["(1)"; 3_000].join(", ");
        Statements {
            hold: format!(
                "CREATE TABLE IF NOT EXISTS ballast (n int); SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ;
                 BEGIN; INSERT INTO ballast VALUES {heavy}; SELECT id FROM {SECOND} WHERE id > 1000000000 FOR UPDATE"
            ),
            waits: "SELECT count(*) FROM information_schema.innodb_trx WHERE trx_state = 'LOCK WAIT'",
            count: "SELECT `count` FROM information_schema.innodb_metrics WHERE name = 'lock_deadlocks'",
        }
    } else {
        // Postgres aborts the transaction that detects the deadlock, so this one checks late.
        Statements {
            hold: format!("SET deadlock_timeout = '30s'; BEGIN; LOCK TABLE {SECOND} IN SHARE MODE"),
            waits: "SELECT count(*) FROM pg_stat_activity WHERE application_name LIKE 'oncesink%' AND wait_event = 'relation'",
            count: "SELECT deadlocks FROM pg_stat_database WHERE datname = current_database()",
        }
    }
}

impl Deadlock {
    async fn count(testbed: &Testbed, statements: &Statements) -> i64 {
        testbed.database().integers(statements.count).await.first().copied().unwrap_or(0)
    }
}

#[async_trait(?Send)]
impl Fault for Deadlock {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let (statements, begin) = (statements(testbed.run.target), Instant::now());
        let failed = |what: &str, error| StepError(format!("{what}: {error}"));
        self.before = Self::count(testbed, &statements).await;
        let offsets = format!("SELECT last_offset FROM kafka_offsets WHERE topic = '{SECOND}' FOR UPDATE");

        // On a busy machine, the command may time out before the deadlock forms. The attempt is then
        // repeated.
        while begin.elapsed() < STEP_TIMEOUT {
            let mut session = testbed.open_session().await?;
            session.execute(&statements.hold).await.map_err(|error| failed("holding the table", error))?;
            while testbed.database().integers(statements.waits).await == [0] && begin.elapsed() < STEP_TIMEOUT
            {
                tokio::time::sleep(POLL_INTERVAL).await;
            }

            let has_survived = session.execute(&offsets).await.is_ok();
            session.close().await.map_err(|error| failed("releasing the lock", error))?;
            if has_survived && Self::count(testbed, &statements).await > self.before {
                testbed.log("a deadlock, which ended the command's transaction");
                return Ok(());
            }
        }
        Err(StepError("no deadlock occurred".into()))
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let has_retried = async || testbed.retries("transient").await > 0.0;
        testbed.wait_until("an instance has retried after the deadlock", has_retried).await
    }

    async fn heal(&mut self, _: &mut Testbed) -> Result<(), StepError> {
        Ok(())
    }
}
