//! Reads the server's counters, which show what a procedure has done in the transaction.

use async_trait::async_trait;
use oncesink_engine::Failure;
use sqlx::mysql::MySqlRow;
use sqlx::{AssertSqlSafe, Executor, Row};

use super::SqlExecutor;
use crate::store::guard::{ENDINGS, GuardedConnection};

/// A query for the number of statements that the server has rolled back in this session.
pub(super) const ROLLBACK_COUNT: &str = "SHOW SESSION STATUS LIKE 'Handler_rollback'";

/// Reads the result of [`ROLLBACK_COUNT`].
pub(super) fn rollback_count(rows: Vec<MySqlRow>) -> Result<u64, sqlx::Error> {
    counter(&rows, "Handler_rollback")
}

fn counter(rows: &[MySqlRow], name: &str) -> Result<u64, sqlx::Error> {
    let has_name = |row: &&MySqlRow| row.try_get_unchecked(0).is_ok_and(|found: &str| found == name);
    let count: &str = rows.iter().find(has_name).ok_or(sqlx::Error::RowNotFound)?.try_get_unchecked(1)?;
    count.parse().map_err(|_| sqlx::Error::Decode("a count that is not a number".into()))
}

/// The counters of a session at one moment.
#[derive(Clone, Copy, Default)]
pub(in crate::store) struct Counters {
    rolled_back_statements: u64,
    endings: [u64; 3],
}

impl Counters {
    pub(in crate::store) fn query() -> String {
        format!("SHOW SESSION STATUS WHERE Variable_name IN ('Handler_rollback', '{}')", ENDINGS.join("', '"))
    }

    /// Reads the result of [`Self::query`].
    pub(in crate::store) fn read(rows: &[MySqlRow]) -> Result<Self, sqlx::Error> {
        let [begins, commits, rollbacks] = ENDINGS.map(|name| counter(rows, name));
        Ok(Self {
            rolled_back_statements: counter(rows, "Handler_rollback")?,
            endings: [begins?, commits?, rollbacks?],
        })
    }
}

impl SqlExecutor {
    /// Returns whether the server has rolled back a statement that no savepoint has undone.
    pub(in crate::store) async fn has_hidden_error(&mut self) -> Result<bool, Failure> {
        let count = rollback_count(self.connection().fetch_all(ROLLBACK_COUNT).await?)?;
        Ok(count
            != self.counters_at_start.unwrap_or_default().rolled_back_statements + self.forgiven_rollbacks())
    }
}

#[async_trait]
impl GuardedConnection for SqlExecutor {
    async fn run_script(&mut self, script: &str) -> Result<(), Failure> {
        self.connection().execute(AssertSqlSafe(script)).await?;
        Ok(())
    }

    async fn holds(&mut self, condition: &str) -> Result<bool, Failure> {
        Ok(!self
            .connection()
            .fetch_all(AssertSqlSafe(format!("SELECT 1 FROM DUAL WHERE {condition}")))
            .await?
            .is_empty())
    }

    async fn endings(&mut self) -> Result<[u64; 3], Failure> {
        let before = self.counters_at_start.unwrap_or_default().endings;
        let now =
            Counters::read(&self.connection().fetch_all(AssertSqlSafe(Counters::query())).await?)?.endings;
        Ok(std::array::from_fn(|index| now[index].saturating_sub(before[index])))
    }
}
