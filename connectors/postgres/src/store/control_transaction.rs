//! Control transactions, which write no rows of a sink. They are used for claims, settlements, queries and
//! operator commands.
//!
//! Invariant: every statement runs in an explicit transaction with our session settings. Dropping the
//! transaction closes the connection, and the server rolls it back.

use std::sync::Arc;

use oncesink_engine::{Class, Failure};
use oncesink_sql::internal::offsets::OwnTableNames;
use sqlx::{AssertSqlSafe, Executor, PgConnection};

use super::session::{Session, SessionId};

/// An open transaction on oncesink's own tables, which writes no rows of a sink.
pub struct ControlTransaction {
    session: Session,
}

impl ControlTransaction {
    /// Begins the transaction and applies the session settings in one round trip.
    pub(super) async fn begin(mut session: Session, settings: String) -> Result<Self, Failure> {
        let begin = format!("{settings}{}", session.id.mark());
        session.connection.execute(AssertSqlSafe(begin)).await.map_err(begin_failed)?;
        Ok(Self { session })
    }

    pub(super) fn sql(&mut self) -> &mut PgConnection {
        &mut self.session.connection
    }

    pub(super) fn names(&self) -> Arc<OwnTableNames> {
        Arc::clone(&self.session.names)
    }

    pub(super) fn session(&self) -> &Session {
        &self.session
    }

    pub(super) fn id(&self) -> SessionId {
        self.session.id
    }

    pub(super) fn version(&self) -> &str {
        &self.session.version
    }

    /// Commits. These transactions are idempotent, so the caller may start again after any failure.
    pub(super) async fn commit(mut self) -> Result<Session, Failure> {
        self.session.clear_statements().await?;
        self.session.connection.execute("COMMIT").await?;
        Ok(self.session)
    }

    /// Rolls back and returns the session.
    pub(super) async fn rollback(mut self) -> Result<Session, Failure> {
        self.session.clear_statements().await?;
        self.session.connection.execute("ROLLBACK").await?;
        Ok(self.session)
    }
}

/// Classifies a failed BEGIN. A standby rejects `BEGIN .. READ WRITE` with "feature not supported", which
/// would otherwise be taken for a stale plan.
pub(super) fn begin_failed(error: sqlx::Error) -> Failure {
    let mut failure = Failure::from(error);
    if failure.sql_state.as_deref() == Some("0A000") {
        failure.class = Class::WrongServer;
    }
    failure
}
