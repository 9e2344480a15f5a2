//! The transaction that a sink writes its rows in, with its steps begin, advance, guard and commit.
//!
//! The built-in sinks run only known statements. Their transaction is protected by a savepoint, which
//! disappears if the transaction ends early. We release it in the same round trip as COMMIT, so no other
//! transaction can be committed in place of ours.
//!
//! Custom code runs arbitrary statements (`Statements::Foreign`), so its transaction also has a [`Guard`].
//! MySQL cannot refuse a COMMIT from such code. The guard therefore *marks* the offset rows as paused, and
//! removes the marks just before our own COMMIT. Any other commit stores the marks, which stops the
//! partitions. We also compare the server's count of rolled-back statements with that at the start, which
//! reveals an error that a procedure has ignored.
//!
//! Invariant: COMMIT is sent once, only by [`commit`], and never after an error that no savepoint has undone.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::internal::FailureCause;
use oncesink_engine::internal::custom_sink::TransactionProbe;
use oncesink_engine::{Class, CommitFailure, Failure, Isolation, SinkError, Statements, TopicPartition};
use oncesink_sql::internal::offsets::OwnTableNames;
use sqlx::mysql::MySqlRow;
use sqlx::{Executor, MySqlConnection, Row};
use uuid::Uuid;

use super::guard::{Guard, SAVEPOINT, commit_failure, hidden_error};
use super::script::{Command, Replies};
use super::server::ServerInfo;
use super::session::{Session, SessionId};
use super::sql::{Counters, SqlExecutor, is_recoverable};
use super::{Timeouts, classify, session_settings};
use crate::error_numbers::{
    ER_COLUMNACCESS_DENIED_ERROR, ER_DBACCESS_DENIED_ERROR, ER_PROCACCESS_DENIED_ERROR, ER_SP_DOES_NOT_EXIST,
    ER_TABLEACCESS_DENIED_ERROR, ER_WARNING_NOT_COMPLETE_ROLLBACK,
};

/// An open MySQL or MariaDB transaction that covers both rows and offsets. It owns its connection. Dropping
/// it closes the connection, and the server rolls it back.
pub struct Tx {
    sql: SqlExecutor,
    id: SessionId,
    server: Arc<ServerInfo>,
    pub(crate) names: Arc<OwnTableNames>,
    /// Only a transaction with arbitrary statements has a guard.
    custom_code_guard: Option<Guard>,
    /// Whether custom code could send a COMMIT. If so, the guard marks the offset rows as paused.
    pub(super) may_commit: bool,
    /// The partitions whose offsets this transaction advances.
    pub(super) places: Vec<TopicPartition>,
}

impl Tx {
    fn new(Session { connection, id, server, .. }: Session, names: Arc<OwnTableNames>) -> Self {
        Self {
            sql: SqlExecutor::new(connection),
            id,
            server,
            names,
            custom_code_guard: None,
            may_commit: false,
            places: Vec::new(),
        }
    }

    fn into_session(self) -> Session {
        Session::from_parts(self.sql.into_connection(), self.id, self.server)
    }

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

    /// Runs statements in as few round trips as possible, until one fails. If a statement has IGNORE, the
    /// server turns its errors into warnings, and the caller must check those.
    pub(crate) async fn run(&mut self, commands: &[Command<'_>]) -> Replies {
        self.sql.run(self.server.max_allowed_packet, commands).await
    }

    /// Returns the guard that marks the offset rows as paused, or `None` if no custom code could commit.
    pub(super) fn marking_guard(&mut self) -> Option<&mut Guard> {
        if self.may_commit { self.custom_code_guard.as_mut() } else { None }
    }

    /// Returns the raw connection for oncesink's own statements, whose errors are always propagated.
    pub(super) fn connection(&mut self) -> &mut MySqlConnection {
        self.sql.connection()
    }
}

/// Begins the transaction in one round trip. For custom code it also applies the session settings again,
/// because the code may have changed them, and reads the counters that the guard compares later.
pub(super) async fn begin(
    mut session: Session,
    names: Arc<OwnTableNames>,
    timeouts: &Timeouts,
    statements: Statements,
    isolation: Isolation,
) -> Result<Tx, Failure> {
    let set_zone = session.server.set_time_zone();
    let mut text = format!("{set_zone}START TRANSACTION; {SAVEPOINT}");
    if statements == Statements::Foreign {
        let mut settings = session_settings::statement(&session.server, timeouts);
        if isolation == Isolation::Serializable {
            settings.push_str("; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE");
        }
        text = format!("{settings}; {text}; {}", Counters::query());
    }

    let rows = session.begin(&text).await.map_err(begin_failed)?;

    let mut tx = Tx::new(session, names);
    if statements == Statements::Foreign {
        tx.sql.counters_at_start = Some(Counters::read(&rows).map_err(begin_failed)?);
        tx.custom_code_guard = Some(Guard::default());
        tx.may_commit = true;
    }
    Ok(tx)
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
    Ok(Tx::new(session, names))
}

fn begin_failed(error: sqlx::Error) -> Failure {
    Failure::from(error).context("begin")
}

#[async_trait]
impl TransactionProbe for Tx {
    /// Returns the error of a statement that has failed and that no savepoint has undone.
    ///
    /// A statement may commit the transaction before it fails, as DDL does. Its error must then not be blamed
    /// on a record. Without a `Guard`, we find that out by rolling back to our savepoint. If the savepoint
    /// is gone, this returns `None`. The error stays recorded, so the check before COMMIT ends the sink.
    async fn unrecovered_error(&mut self) -> Option<Failure> {
        let failure = self.sql.unrecovered_error().await?;

        // A conflict or an outage is not recoverable, and is never blamed on a record.
        if self.custom_code_guard.is_none() && is_recoverable(&failure) {
            let rollback = self.connection().execute(&*format!("ROLLBACK TO {SAVEPOINT}")).await;
            if rollback.is_err() {
                return None;
            }
        }
        Some(failure)
    }

    /// Fails if custom code has returned an error after its transaction had ended.
    async fn check_after_call(&mut self, error: Option<&SinkError>, _: Duration) -> Result<(), Failure> {
        match (&self.custom_code_guard, error) {
            // The code has left a statement running, for which the check would have to wait. The record is
            // retried anyway.
            (_, Some(SinkError::Failed(failure)))
                if self.sql.is_busy() && failure.class != Class::BadRecord =>
            {
                Ok(())
            }
            (Some(guard), Some(error)) if self.may_commit => {
                guard.check_failed_call(&mut self.sql, error).await
            }
            _ => Ok(()),
        }
    }

    /// Returns whether the statement itself has caused this error, through its values, its names or a missing
    /// privilege, as opposed to a conflict or an outage.
    fn is_of_statement(&self, recorded: &Failure) -> bool {
        // A wrong name can also show as a denial, because that is how the server reports an unknown database
        // to an ordinary account.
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

/// Checks that no statement has failed. [`commit`] checks that this is still the transaction that [`begin`]
/// opened.
pub(super) async fn guard(tx: &mut Tx) -> Result<(), Failure> {
    // This covers an error that no savepoint has undone, and also a result that was left unread.
    let failure = tx.sql.unhandled_failure().await;
    let Some(guard) = &tx.custom_code_guard else { return failure.map_or(Ok(()), Err) };

    // We need not check here whether the code has also committed. Such a commit has stored the marks, so a
    // retry would find the partitions paused and write nothing.
    if let Some(failure) = failure {
        return Err(failure.with_source(FailureCause::IgnoredError));
    }

    // A procedure or a trigger may have ignored an error that never reached us.
    if tx.sql.has_hidden_rollbacks().await? {
        // If the whole transaction has ended, report that instead.
        guard.require_transaction(&mut tx.sql).await?;
        return Err(hidden_error());
    }
    Ok(())
}

/// Sends COMMIT exactly once. A failure counts as a rollback only if the server says so. After any other
/// failure, the outcome is in doubt.
pub(super) async fn commit(mut tx: Tx) -> Result<Session, CommitFailure> {
    const ENDED: &str = "the connector ended the transaction by itself (COMMIT, ROLLBACK, or a statement that \
                         commits, as DDL does), or swallowed a deadlock and continued. Anything it committed \
                         that way remains; compare the target with the stored offsets";

    if let Some(guard) = &tx.custom_code_guard {
        let sql_after_commit = "";
        guard.commit(&mut tx.sql, sql_after_commit).await?;
        return Ok(tx.into_session());
    }

    match tx.connection().execute(&*format!("RELEASE {SAVEPOINT}; COMMIT")).await {
        Ok(_) => Ok(tx.into_session()),
        Err(error) if classify::number(&error) == Some(ER_SP_DOES_NOT_EXIST) => {
            // MySQL uses this error number for a missing savepoint too. Our transaction had therefore already
            // ended, and the COMMIT has not run.
            Err(CommitFailure::RolledBack(Failure {
                class: Class::Fatal,
                ..Failure::from(error).context(ENDED)
            }))
        }
        Err(error) => Err(commit_failure(Failure::from(error).context("commit"))),
    }
}

/// Rolls back, and sets `incomplete_rollback` if the server could not undo everything. The session is
/// returned only if it replies correctly to a test query, because an interrupted statement may leave an
/// unread reply.
pub(super) async fn rollback(mut tx: Tx, incomplete_rollback: &AtomicBool) -> Option<Session> {
    let warnings = tx.connection().fetch_all(&*format!("ROLLBACK; {ROLLBACK_WARNINGS}")).await.ok()?;
    if is_incomplete_rollback(&warnings) {
        incomplete_rollback.store(true, Ordering::Relaxed);
    }

    let nonce = Uuid::new_v4();
    let row = tx.connection().fetch_one(&*format!("SELECT '{nonce}'")).await.ok()?;
    let answer: String = row.try_get_unchecked(0).ok()?;
    (answer == nonce.to_string()).then(|| tx.into_session())
}

/// Reads the warnings of a rollback, and the number of temporary tables that the session has created.
const ROLLBACK_WARNINGS: &str = "SHOW WARNINGS; SHOW SESSION STATUS LIKE 'Com_create_temporary_table'";

/// Returns whether a non-transactional table has kept changes, given the rows of [`ROLLBACK_WARNINGS`].
/// MariaDB gives the same warning for temporary tables, so it counts only if the session has created none.
fn is_incomplete_rollback(rows: &[MySqlRow]) -> bool {
    rows.iter().any(is_incomplete_rollback_warning) && !rows.iter().any(has_created_temporary_tables)
}

fn is_incomplete_rollback_warning(row: &MySqlRow) -> bool {
    // A row of SHOW WARNINGS has the three columns level, code and message.
    let is_warning = row.len() == 3;
    is_warning && text_at(row, 1) == ER_WARNING_NOT_COMPLETE_ROLLBACK.to_string()
}

fn has_created_temporary_tables(row: &MySqlRow) -> bool {
    // A row of SHOW STATUS has the two columns name and value.
    let is_status = row.len() == 2;
    is_status && text_at(row, 1) != "0"
}

fn text_at(row: &MySqlRow, column: usize) -> String {
    row.try_get_unchecked(column).unwrap_or_default()
}

/// Returns the failure for an incomplete rollback. It is fatal, because each retry would repeat the write.
pub(super) fn incomplete_rollback() -> Failure {
    Failure::fatal(
        "a trigger or a procedure wrote to a table without transactions (MyISAM, Aria, MEMORY): those \
         writes remain although the transaction was rolled back, and would be repeated on each attempt. Run \
         ALTER TABLE .. ENGINE = InnoDB for each such table, and check its latest rows",
    )
}
