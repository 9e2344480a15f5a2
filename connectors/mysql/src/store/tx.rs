//! The transaction that a sink writes its rows in, with its steps begin, advance, guard and commit.
//!
//! A transaction with only known statements, ours and those of the built-in sinks, is protected by a
//! savepoint. The savepoint is released in the same round trip as COMMIT, so no other
//! transaction can be committed in its place.
//!
//! A transaction with arbitrary statements uses XA. The server then rejects anything that would end the
//! transaction, and any statement after a deadlock. We also compare the server's count of rolled-back
//! statements, which reveals an error that a procedure has ignored.
//!
//! Invariant: COMMIT is sent once, only by [`commit`], and never after an error that no savepoint has undone.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use async_trait::async_trait;
use oncesink_engine::internal::FailureCause;
use oncesink_engine::internal::custom_sink::TransactionProbe;
use oncesink_engine::{Class, CommitFailure, Failure, Isolation, Statements, TopicPartition};
use oncesink_sql::internal::offsets::OwnTableNames;
use sqlx::mysql::MySqlRow;
use sqlx::{Executor, MySqlConnection, Row};
use uuid::Uuid;

use super::script::{Command, Replies};
use super::server::ServerInfo;
use super::session::{Session, SessionId};
use super::sql::{SqlExecutor, is_recoverable};
use super::{Timeouts, classify, session_settings};
use crate::error_numbers::{
    ER_CHECK_NOT_IMPLEMENTED, ER_COLUMNACCESS_DENIED_ERROR, ER_DBACCESS_DENIED_ERROR, ER_FEATURE_DISABLED,
    ER_LOCK_DEADLOCK, ER_NOT_SUPPORTED_YET, ER_PARSE_ERROR, ER_PROCACCESS_DENIED_ERROR, ER_SP_DOES_NOT_EXIST,
    ER_SPECIFIC_ACCESS_DENIED_ERROR, ER_TABLEACCESS_DENIED_ERROR, ER_UNKNOWN_COM_ERROR, ER_UNKNOWN_ERROR,
    ER_WARNING_NOT_COMPLETE_ROLLBACK, ER_XA_RBDEADLOCK, ER_XA_RBROLLBACK, ER_XA_RBTIMEOUT, ER_XAER_INVAL,
    ER_XAER_NOTA, ER_XAER_OUTSIDE, ER_XAER_RMFAIL,
};

/// An open MySQL or MariaDB transaction that covers both rows and offsets. It owns its connection. Dropping
/// it closes the connection, and the server rolls it back.
pub struct Tx {
    sql: SqlExecutor,
    id: SessionId,
    server: Arc<ServerInfo>,
    pub(crate) names: Arc<OwnTableNames>,
    protection: TransactionProtection,
    /// The partitions whose offsets this transaction advances.
    pub(super) places: Vec<TopicPartition>,
}

/// The mechanism that detects whether a transaction was ended or partly rolled back.
#[derive(Clone, Debug)]
enum TransactionProtection {
    Savepoint,
    /// The fallback for a server that rejects XA. `rollbacks` is the number of rolled-back statements at the
    /// start.
    SavepointAndCount {
        rollbacks: u64,
    },
    Xa {
        name: String,
        rollbacks: u64,
        ended: bool,
    },
}

impl Tx {
    /// Returns the executor for statements, as in `sqlx::query(..).execute(tx.sql())`. Any error prevents the
    /// commit, whether or not you propagate it, unless a [nested transaction](SqlExecutor::begin) undoes it.
    pub fn sql(&mut self) -> &mut SqlExecutor {
        &mut self.sql
    }

    /// Returns the id by which the session can be terminated on the server.
    pub fn session_id(&self) -> SessionId {
        self.id.clone()
    }

    /// Returns the facts about the server, such as its product and its packet size limit.
    pub fn server(&self) -> &ServerInfo {
        &self.server
    }

    /// Returns whether the store is in replica mode.
    pub(crate) fn is_replica(&self) -> bool {
        self.server.is_replica
    }

    /// Returns the name of the database that contains the offsets table.
    pub fn database(&self) -> &str {
        &self.names.schema
    }

    /// Runs statements in as few round trips as possible, until one fails. The caller is responsible for the
    /// errors that IGNORE hides.
    pub(crate) async fn run(&mut self, commands: &[Command<'_>]) -> Replies {
        self.sql.run(self.server.max_allowed_packet, commands).await
    }

    /// Returns the raw connection for oncesink's own statements, whose errors are always propagated.
    pub(super) fn connection(&mut self) -> &mut MySqlConnection {
        self.sql.connection()
    }
}

/// A query for the number of statements that the server has rolled back in this session.
pub(super) const ROLLBACK_COUNT: &str = "SHOW SESSION STATUS LIKE 'Handler_rollback'";

/// The name is constant, because each name would get a digest in the server's statement statistics. The name
/// of an XA transaction must be unique, but it is a literal, which digests leave out.
pub(super) const GUARD_SAVEPOINT: &str = "oncesink_guard";

/// Begins the transaction in one round trip. With foreign statements it also applies the session settings
/// again, because earlier statements may have changed them.
pub(super) async fn begin(
    mut session: Session,
    names: Arc<OwnTableNames>,
    timeouts: &Timeouts,
    statements: Statements,
    isolation: Isolation,
) -> Result<Tx, Failure> {
    let set_zone = session.server.set_time_zone();
    let protection = match statements {
        Statements::Known => {
            let text = format!("{set_zone}START TRANSACTION; SAVEPOINT {GUARD_SAVEPOINT}");
            session.begin(&text).await.map_err(begin_failed)?;
            TransactionProtection::Savepoint
        }
        Statements::Foreign => {
            let mut settings = session_settings::statement(&session.server, timeouts);
            if isolation == Isolation::Serializable {
                settings.push_str("; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE");
            }
            let name = format!("oncesink_{}", Uuid::new_v4().simple());
            let text = format!("{settings}; {set_zone}XA START '{name}'; {ROLLBACK_COUNT}");
            match session.begin(&text).await.and_then(rollback_count) {
                Ok(rollbacks) => TransactionProtection::Xa { name, rollbacks, ended: false },
                Err(error) if classify::number(&error).is_some_and(refuses_xa) => {
                    let text = format!(
                        "{settings}; {set_zone}START TRANSACTION; SAVEPOINT {GUARD_SAVEPOINT}; {ROLLBACK_COUNT}"
                    );
                    let rollbacks =
                        session.begin(&text).await.and_then(rollback_count).map_err(begin_failed)?;
                    TransactionProtection::SavepointAndCount { rollbacks }
                }
                Err(error) => return Err(begin_failed(error)),
            }
        }
    };
    let Session { connection, id, server, .. } = session;
    Ok(Tx { sql: SqlExecutor::new(connection), id, server, names, protection, places: Vec::new() })
}

/// Begins a transaction that reads from one snapshot, and allows its statements to run long and to sort wide
/// rows. It cannot be committed, and its session must not be used again.
pub(super) async fn begin_snapshot(mut session: Session, names: Arc<OwnTableNames>) -> Result<Tx, Failure> {
    let set_zone = session.server.set_time_zone();
    let time_limit = if session.server.is_mariadb { "max_statement_time" } else { "max_execution_time" };
    let text = format!(
        "{set_zone}SET SESSION {time_limit} = 0, wait_timeout = 600, net_write_timeout = 600, \
         sort_buffer_size = 67108864, max_sort_length = 16384; \
         SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ; START TRANSACTION WITH CONSISTENT SNAPSHOT"
    );
    session.begin(&text).await.map_err(begin_failed)?;
    let Session { connection, id, server, .. } = session;
    let protection = TransactionProtection::Savepoint;
    Ok(Tx { sql: SqlExecutor::new(connection), id, server, names, protection, places: Vec::new() })
}

fn begin_failed(error: sqlx::Error) -> Failure {
    Failure::from(error).context("begin")
}

/// Returns the count of rolled-back statements, which is the only result row of a script.
pub(super) fn rollback_count(rows: Vec<sqlx::mysql::MySqlRow>) -> Result<u64, sqlx::Error> {
    let row = rows.first().ok_or(sqlx::Error::RowNotFound)?;
    let count: String = row.try_get_unchecked(1)?;
    count.parse().map_err(|_| sqlx::Error::Decode("a count that is not a number".into()))
}

/// Returns whether an error means that XA is unavailable: it is unknown, unsupported, disabled or not
/// permitted.
fn refuses_xa(number: u16) -> bool {
    matches!(
        number,
        ER_PARSE_ERROR
            | ER_UNKNOWN_COM_ERROR
            | ER_UNKNOWN_ERROR
            | ER_CHECK_NOT_IMPLEMENTED
            | ER_SPECIFIC_ACCESS_DENIED_ERROR
            | ER_NOT_SUPPORTED_YET
            | ER_FEATURE_DISABLED
            | ER_XAER_INVAL
    )
}

#[async_trait]
impl TransactionProbe for Tx {
    /// Without XA, a failed statement may have committed the transaction first, as DDL does. That is left to
    /// the guard, which ends the sink.
    async fn unrecovered_error(&mut self) -> Option<Failure> {
        let failure = self.sql.unrecovered_error().await?;

        let is_xa = matches!(self.protection, TransactionProtection::Xa { .. });
        if !is_xa && is_recoverable(&failure) {
            self.connection().execute(&*format!("ROLLBACK TO SAVEPOINT {GUARD_SAVEPOINT}")).await.ok()?;
        }
        Some(failure)
    }

    fn is_of_statement(&self, recorded: &Failure) -> bool {
        // An account sees a table in an unknown database as one for which it has no privilege.
        let is_denied = [
            ER_DBACCESS_DENIED_ERROR,
            ER_TABLEACCESS_DENIED_ERROR,
            ER_COLUMNACCESS_DENIED_ERROR,
            ER_PROCACCESS_DENIED_ERROR,
        ]
        .into_iter()
        .any(|number| recorded.has_cause(FailureCause::ErrorNumber(number)));
        is_denied || matches!(recorded.class, Class::BadRecord | Class::StaleCatalog)
    }

    async fn is_disconnected(&mut self) -> bool {
        let answer = self.connection().execute("DO 1").await.map_err(Failure::from);
        answer.is_err_and(|failure| failure.class != Class::Fatal && !failure.session_alive)
    }
}

/// Checks that no statement has failed. With foreign statements, it also checks that this is still the
/// transaction that [`begin`] opened. With known statements, [`commit`] checks that in the same round trip as
/// COMMIT.
pub(super) async fn guard(tx: &mut Tx) -> Result<(), Failure> {
    let guarded = check_statements(tx).await;
    guarded.map_err(|failure| match (&tx.protection, failure.class) {
        // The server has rejected every attempt to commit.
        (TransactionProtection::Xa { .. }, Class::Fatal) => failure.with_source(FailureCause::IgnoredError),
        _ => failure,
    })
}

async fn check_statements(tx: &mut Tx) -> Result<(), Failure> {
    if let Some(flaw) = tx.sql.flaw().await {
        return Err(flaw);
    }
    let (text, before) = match &tx.protection {
        TransactionProtection::Savepoint => return Ok(()),
        TransactionProtection::SavepointAndCount { rollbacks, .. } => (ROLLBACK_COUNT.to_owned(), *rollbacks),
        TransactionProtection::Xa { name, rollbacks, .. } => {
            (format!("{ROLLBACK_COUNT}; XA END '{name}'"), *rollbacks)
        }
    };
    let after = tx
        .connection()
        .fetch_all(&*text)
        .await
        .and_then(rollback_count)
        .map_err(|error| broken(error).context("guard"))?;
    if let TransactionProtection::Xa { ended, .. } = &mut tx.protection {
        *ended = true;
    }
    if after != before + tx.sql.forgiven_rollbacks() {
        // Only without XA can the connector have rolled back by itself.
        let or = match tx.protection {
            TransactionProtection::SavepointAndCount { .. } => {
                "the connector rolled the transaction back by itself, or "
            }
            _ => "",
        };
        let mut failure = Failure::fatal(format!(
            "{or}a procedure or a trigger that the connector ran swallowed an error of one of its \
             statements (a lock timeout, a duplicate key) and continued, but the server has rolled back \
             that statement. Let the error propagate (do not use a CONTINUE HANDLER for it)",
        ));
        failure.session_alive = true;
        return Err(failure);
    }
    Ok(())
}

/// Converts an error, and makes it fatal if it shows that the connector ended the transaction or ignored a
/// deadlock.
fn broken(error: sqlx::Error) -> Failure {
    let found = match classify::number(&error) {
        Some(ER_XA_RBROLLBACK | ER_XA_RBTIMEOUT | ER_XA_RBDEADLOCK) => {
            "the connector swallowed a deadlock and continued; the server has rolled the transaction back"
        }
        Some(ER_XAER_NOTA | ER_XAER_RMFAIL | ER_XAER_OUTSIDE) => {
            "the connector ended the transaction by itself, or swallowed a deadlock and continued"
        }
        Some(ER_SP_DOES_NOT_EXIST) => {
            "the connector ended the transaction by itself (COMMIT, ROLLBACK, or a statement that commits, \
             as DDL does), or swallowed a deadlock and continued. Anything it committed that way remains; \
             compare the target with the stored offsets"
        }
        _ => return error.into(),
    };
    let failure = Failure::from(error);
    Failure { class: Class::Fatal, data: None, message: format!("{found}: {}", failure.message), ..failure }
}

/// Sends COMMIT exactly once. A failure counts as a rollback only if the server says so. Any other failure is
/// in doubt.
pub(super) async fn commit(mut tx: Tx) -> Result<Session, CommitFailure> {
    let text = match &tx.protection {
        TransactionProtection::Savepoint | TransactionProtection::SavepointAndCount { .. } => {
            format!("RELEASE SAVEPOINT {GUARD_SAVEPOINT}; COMMIT")
        }
        TransactionProtection::Xa { name, ended: true, .. } => format!("XA COMMIT '{name}' ONE PHASE"),
        TransactionProtection::Xa { name, ended: false, .. } => {
            format!("XA END '{name}'; XA COMMIT '{name}' ONE PHASE")
        }
    };
    match tx.connection().execute(&*text).await {
        Ok(_) => Ok(tx.into_session()),
        Err(error) => {
            let rolled_back = classify::number(&error).is_some_and(is_rollback);
            let failure = broken(error).context("commit");
            Err(if rolled_back {
                CommitFailure::RolledBack(failure)
            } else {
                CommitFailure::InDoubt(failure)
            })
        }
    }
}

/// Returns whether an error proves that this COMMIT committed nothing. That holds for a deadlock, an XA
/// rollback, and a missing savepoint, whose release precedes COMMIT.
pub(super) fn is_rollback(number: u16) -> bool {
    matches!(
        number,
        ER_LOCK_DEADLOCK | ER_SP_DOES_NOT_EXIST | ER_XA_RBROLLBACK | ER_XA_RBTIMEOUT | ER_XA_RBDEADLOCK
    )
}

/// Rolls back, and sets the flag if the server could not undo everything. The session is returned only if it
/// replies correctly to a test query, because an interrupted statement may leave an unread reply.
pub(super) async fn rollback(mut tx: Tx, incomplete_rollback: &AtomicBool) -> Option<Session> {
    let end = match tx.protection.clone() {
        TransactionProtection::Savepoint | TransactionProtection::SavepointAndCount { .. } => {
            "ROLLBACK".to_owned()
        }
        TransactionProtection::Xa { name, ended, .. } => {
            if !ended {
                // XA END fails if the server has already rolled back. Only the result of XA ROLLBACK matters.
                let _ = tx.connection().execute(&*format!("XA END '{name}'")).await;
            }
            format!("XA ROLLBACK '{name}'")
        }
    };
    let warnings = tx.connection().fetch_all(&*format!("{end}; {ROLLBACK_WARNINGS}")).await.ok()?;
    if is_incomplete_rollback(&warnings) {
        incomplete_rollback.store(true, Ordering::Relaxed);
    }
    let nonce = Uuid::new_v4();
    let row = tx.connection().fetch_one(&*format!("SELECT '{nonce}'")).await.ok()?;
    let answer: String = row.try_get_unchecked(0).ok()?;
    (answer == nonce.to_string()).then(|| tx.into_session())
}

/// Reads the warnings of a rollback, and the number of temporary tables that the session has created. MariaDB
/// gives the same warning for those as for non-transactional tables.
const ROLLBACK_WARNINGS: &str = "SHOW WARNINGS; SHOW SESSION STATUS LIKE 'Com_create_temporary_table'";

/// Returns whether a non-transactional table has kept changes after the rollback.
fn is_incomplete_rollback(warnings: &[MySqlRow]) -> bool {
    // A warning has the columns level, code and message. A status row has a name and a value.
    let second = |row: &MySqlRow| row.try_get_unchecked::<String, _>(1).unwrap_or_default();
    let warned = warnings
        .iter()
        .any(|row| row.len() == 3 && second(row) == ER_WARNING_NOT_COMPLETE_ROLLBACK.to_string());
    warned && !warnings.iter().any(|row| row.len() == 2 && second(row) != "0")
}

/// Returns the failure for an incomplete rollback. It is fatal, because each retry would repeat the write.
pub(super) fn incomplete_rollback() -> Failure {
    Failure::fatal(
        "a trigger or a procedure wrote to a table without transactions (MyISAM, Aria, MEMORY): those \
         writes remain although the transaction was rolled back, and would be repeated on each attempt. Run \
         ALTER TABLE .. ENGINE = InnoDB for each such table, and check its latest rows",
    )
}

impl Tx {
    fn into_session(self) -> Session {
        Session::from_parts(self.sql.into_connection(), self.id, self.server)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_definite_errors_prove_a_rollback() {
        assert!([1213, 1614, 1305].into_iter().all(is_rollback));
        // A timeout, a KILL, a shutdown or a read-only server does not prove a rollback.
        assert!(![1205, 1317, 1969, 1180, 1053, 1927, 4031, 1290, 1062].into_iter().any(is_rollback));
    }

    #[test]
    fn missing_xa_support_is_distinguished_from_other_errors() {
        assert!([1064, 1235].into_iter().all(refuses_xa));
        assert!(![1213, 1040, 1399, 1400, 4031, 1290].into_iter().any(refuses_xa));
    }
}
