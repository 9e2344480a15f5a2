//! Control transactions, which write no rows of a sink. They are used for claims, settlements, queries and
//! operator commands.
//!
//! Invariant: every statement runs in an explicit transaction with our session settings. Dropping the
//! transaction closes the connection, and the server rolls it back.

use std::sync::Arc;
use std::time::Duration;

use oncesink_engine::Failure;
use oncesink_sql::internal::offsets::OwnTableNames;
use sqlx::{Executor, MySqlConnection};

use super::session::Session;

/// An open transaction on oncesink's own tables, which writes no rows of a sink.
pub struct ControlTransaction {
    session: Session,
    names: Arc<OwnTableNames>,
    /// Whether the session has a custom lock timeout, so that it must not be kept for reuse.
    has_custom_timeout: bool,
}

impl ControlTransaction {
    pub(super) async fn begin(mut session: Session, names: Arc<OwnTableNames>) -> Result<Self, Failure> {
        session.begin("START TRANSACTION").await?;
        Ok(Self { session, names, has_custom_timeout: false })
    }

    /// Begins a transaction with a custom lock timeout. The session must be closed afterwards.
    pub(super) async fn begin_with_lock_timeout(
        mut session: Session,
        names: Arc<OwnTableNames>,
        lock: Duration,
    ) -> Result<Self, Failure> {
        let seconds = lock.as_secs().max(1);
        let text = format!(
            "SET SESSION innodb_lock_wait_timeout = {seconds}, lock_wait_timeout = {seconds}; START TRANSACTION"
        );
        session.begin(&text).await?;
        Ok(Self { session, names, has_custom_timeout: true })
    }

    pub(super) fn sql(&mut self) -> &mut MySqlConnection {
        &mut self.session.connection
    }

    pub(super) fn names(&self) -> Arc<OwnTableNames> {
        Arc::clone(&self.names)
    }

    pub(super) fn has_custom_timeout(&self) -> bool {
        self.has_custom_timeout
    }

    pub(super) fn session(&self) -> &Session {
        &self.session
    }

    /// Commits. These transactions are idempotent, so the caller may start again after any failure.
    pub(super) async fn commit(mut self) -> Result<Session, Failure> {
        self.session.connection.execute("COMMIT").await?;
        self.session.answered();
        Ok(self.session)
    }

    /// Rolls back and returns the session.
    pub(super) async fn rollback(mut self) -> Result<Session, Failure> {
        self.session.connection.execute("ROLLBACK").await?;
        self.session.answered();
        Ok(self.session)
    }
}
