//! Control transactions, which write no rows of a sink. They are used for claims, settlements, queries and
//! operator commands.
//!
//! Invariant: a writing transaction holds the file's write lock from its first statement, so nothing changes
//! between its reads and its writes. Dropping a transaction closes the connection, which rolls it back.

use std::sync::Arc;
use std::time::Duration;

use oncesink_engine::Failure;
use oncesink_sql::internal::offsets::OwnTableNames;
use sqlx::{Database, SqliteConnection};
use sqlx_core::transaction::TransactionManager;

use super::session::Session;
use super::write_queue::{self, WritePermit};

type SqlxTransactionManager = <sqlx::Sqlite as Database>::TransactionManager;

/// An open transaction on oncesink's own tables, which writes no rows of a sink.
pub struct ControlTransaction {
    session: Session,
    names: Arc<OwnTableNames>,
    /// The permit from the write queue, if the transaction writes.
    turn: Option<WritePermit>,
}

impl ControlTransaction {
    /// Begins a writing transaction, and waits for the write lock.
    pub(super) async fn writing(
        mut session: Session,
        names: Arc<OwnTableNames>,
        turn: WritePermit,
        timeout: Duration,
    ) -> Result<Self, Failure> {
        write_queue::begin(&mut session.connection, "BEGIN IMMEDIATE", timeout).await?;
        Ok(Self { session, names, turn: Some(turn) })
    }

    /// Begins a reading transaction, which sees one snapshot and never waits for a lock.
    pub(super) async fn reading(mut session: Session, names: Arc<OwnTableNames>) -> Result<Self, Failure> {
        write_queue::begin(&mut session.connection, "BEGIN DEFERRED", Duration::ZERO).await?;
        Ok(Self { session, names, turn: None })
    }

    pub(super) fn sql(&mut self) -> &mut SqliteConnection {
        &mut self.session.connection
    }

    /// Returns whether the transaction holds the write lock.
    pub(super) fn writes(&self) -> bool {
        self.turn.is_some()
    }

    pub(super) fn names(&self) -> Arc<OwnTableNames> {
        Arc::clone(&self.names)
    }

    /// Commits. These transactions are idempotent, so the caller may start again after any failure.
    pub(super) async fn commit(mut self) -> Result<Session, Failure> {
        self.session.gate().open();
        let done = SqlxTransactionManager::commit(&mut self.session.connection).await;
        self.session.gate().shut();
        drop(self.turn);
        done?;
        Ok(self.session)
    }

    /// Rolls back and returns the session.
    pub(super) async fn rollback(mut self) -> Result<Session, Failure> {
        SqlxTransactionManager::rollback(&mut self.session.connection).await?;
        Ok(self.session)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use oncesink_engine::config::Durability;
    use oncesink_test_support::sqlite::File;
    use sqlx::{Executor, Row};

    use crate::store::{Sqlite, SqliteConfig};

    #[tokio::test]
    async fn control_transactions_are_durable_even_if_rows_are_asynchronous() {
        let file = File::new("control_durable");
        let mut config = SqliteConfig::new(file.url());
        config.durability = Durability::Asynchronous;
        let store = Sqlite::new(config, "g").unwrap();
        let mut control = store.write(Duration::from_secs(15), true).await.unwrap();
        let synchronous: i64 = control.sql().fetch_one("PRAGMA synchronous").await.unwrap().get(0);
        // The value 2 means FULL.
        assert_eq!(synchronous, 2);
        let flushes_the_drive: bool = control.sql().fetch_one("PRAGMA fullfsync").await.unwrap().get(0);
        assert!(flushes_the_drive);
    }
}
