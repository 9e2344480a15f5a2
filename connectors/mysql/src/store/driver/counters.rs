//! Reads the server's counters through an application's driver, which cannot return the rows of SHOW.
//!
//! MySQL's tables of status variables leave out the counters of statements. The condition of a SHOW therefore
//! copies the values into user variables.

use std::fmt::Write;

use async_trait::async_trait;
use oncesink_engine::Failure;
use oncesink_sql::internal::driver::DriverConnection;

use super::single_row;
use crate::store::guard::{ENDINGS, GuardedConnection};

const ROLLBACKS: [&str; 2] = ["Handler_rollback", "Handler_savepoint_rollback"];
/// Counts the attempts to begin a nested transaction.
const SAVEPOINTS: &str = "Com_savepoint";

fn names() -> impl Iterator<Item = &'static str> {
    ENDINGS.into_iter().chain(ROLLBACKS).chain([SAVEPOINTS])
}

/// Returns a statement that saves all counters, for the `start` or the `end` of a transaction.
pub(super) fn save(moment: &str) -> String {
    let mut cases = String::new();
    for name in names() {
        let _ = write!(cases, " WHEN '{name}' THEN @oncesink_{moment}_{name} := Value + 0");
    }
    let listed = Vec::from_iter(names()).join("', '");
    format!("SHOW SESSION STATUS WHERE Variable_name IN ('{listed}') AND CASE Variable_name{cases} END < 0")
}

/// Returns the assignments that clear the variables of [`save`].
pub(super) fn cleared() -> String {
    Vec::from_iter(names().map(|name| format!("@oncesink_start_{name} = NULL, @oncesink_end_{name} = NULL")))
        .join(", ")
}

/// What the server has rolled back since the transaction began.
pub(super) struct RollbackCounts {
    pub(super) statements: i64,
    pub(super) savepoints: i64,
}

impl RollbackCounts {
    /// Reads the counts from the table of status variables, which takes only one round trip.
    pub(super) async fn read(db: &mut dyn DriverConnection, table: &str) -> Result<Self, Failure> {
        let grown = ROLLBACKS.map(|name| {
            format!("SUM(IF(VARIABLE_NAME = '{name}', VARIABLE_VALUE, 0)) - @oncesink_start_{name}")
        });
        let row = single_row(db, &format!("SELECT {} FROM {table}", grown.join(", ")), &[]).await?;
        Ok(Self { statements: row.int(0)?, savepoints: row.int(1)? })
    }
}

/// A connection of the application's pool, as the guard uses it.
pub(super) struct PoolConnection<'a>(pub(super) &'a mut dyn DriverConnection);

#[async_trait]
impl GuardedConnection for PoolConnection<'_> {
    async fn run_script(&mut self, script: &str) -> Result<(), Failure> {
        self.0.execute(script).await
    }

    async fn holds(&mut self, condition: &str) -> Result<bool, Failure> {
        Ok(single_row(self.0, &format!("SELECT IF({condition}, 1, 0) FROM DUAL"), &[]).await?.int(0)? == 1)
    }

    async fn endings(&mut self) -> Result<[u64; 3], Failure> {
        self.0.execute(&save("end")).await?;

        let grown = ENDINGS.map(|name| format!("@oncesink_end_{name} - @oncesink_start_{name}"));
        let row = single_row(self.0, &format!("SELECT {} FROM DUAL", grown.join(", ")), &[]).await?;
        Ok([row.int(0)?, row.int(1)?, row.int(2)?].map(|count| u64::try_from(count).unwrap_or(0)))
    }

    async fn may_have_lost_nesting(&mut self) -> Result<bool, Failure> {
        self.holds(&format!("@oncesink_end_{SAVEPOINTS} > @oncesink_start_{SAVEPOINTS}")).await
    }
}
