//! Nested transactions, which behave like those of sqlx on Postgres.

use std::ops::{Deref, DerefMut};

use sqlx::{AssertSqlSafe, Executor};

use super::sql::SqlExecutor;

/// A savepoint in the sink's transaction, from [`SqlExecutor::begin`]. Run statements on it as in
/// `query.execute(&mut *nested)`. Dropping it rolls it back.
#[derive(Debug)]
#[must_use = "a nested transaction is rolled back unless it is committed"]
pub struct NestedTransaction<'a> {
    executor: &'a mut SqlExecutor,
    savepoint: String,
    is_open: bool,
}

impl SqlExecutor {
    /// Begins a nested transaction. After its rollback, the outer transaction can commit although a statement
    /// has failed. That does not apply to a deadlock or a timeout, after which the records are retried.
    ///
    /// # Errors
    /// Fails if the savepoint cannot be set.
    pub async fn begin(&mut self) -> Result<NestedTransaction<'_>, sqlx::Error> {
        let savepoint = format!("oncesink_nested_{}", self.nested_depth);
        self.execute(AssertSqlSafe(format!("SAVEPOINT {savepoint}"))).await?;
        self.nested_depth += 1;
        Ok(NestedTransaction { executor: self, savepoint, is_open: true })
    }
}

impl NestedTransaction<'_> {
    /// Keeps the changes as part of the outer transaction.
    ///
    /// # Errors
    /// Fails if the savepoint cannot be released.
    pub async fn commit(self) -> Result<(), sqlx::Error> {
        self.end("RELEASE").await
    }

    /// Undoes the changes.
    ///
    /// # Errors
    /// Fails if the server has already rolled back the whole transaction.
    pub async fn rollback(self) -> Result<(), sqlx::Error> {
        self.end("ROLLBACK TO").await
    }

    async fn end(mut self, command: &str) -> Result<(), sqlx::Error> {
        self.executor.execute(AssertSqlSafe(format!("{command} SAVEPOINT {}", self.savepoint))).await?;
        self.is_open = false;
        Ok(())
    }
}

impl Drop for NestedTransaction<'_> {
    fn drop(&mut self) {
        self.executor.nested_depth -= 1;
        if self.is_open {
            // This covers any pending rollback of a transaction that was nested in this one.
            self.executor.pending_rollback = Some(std::mem::take(&mut self.savepoint));
        }
    }
}

impl Deref for NestedTransaction<'_> {
    type Target = SqlExecutor;

    fn deref(&self) -> &SqlExecutor {
        self.executor
    }
}

impl DerefMut for NestedTransaction<'_> {
    fn deref_mut(&mut self) -> &mut SqlExecutor {
        self.executor
    }
}
