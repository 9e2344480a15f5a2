//! The transaction in which a sink writes its rows and advances its offsets.
//!
//! A writer calls [`begin`], advances the offsets (see `advance.rs`) and writes its rows. It then calls
//! [`check_before_commit`] and [`commit`], or else [`rollback`].
//!
//! Rows and offsets could become separated in two ways: a statement can end the transaction early, and MySQL
//! keeps it open after most errors. Its [`Protection`] detects both. There are two kinds of error to find:
//! - An *unrecovered* error has reached us, and no savepoint has undone it. [`SqlExecutor`] records it, even
//!   if the sink ignores it.
//! - A *hidden* error was caught by a procedure or a trigger. It shows only in the session's [`Counters`],
//!   which count the statements that the server has rolled back.
//!
//! Invariant: COMMIT is sent once, only by [`commit`], and never after an unrecovered error.

mod probe;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use oncesink_engine::{Class, CommitFailure, Failure, Isolation, Statements, TopicPartition};
use oncesink_sql::internal::offsets::OwnTableNames;
use oncesink_sql::internal::replica::TableObject;
use sqlx::mysql::MySqlRow;
use sqlx::{AssertSqlSafe, Executor, MySqlConnection, Row};
use uuid::Uuid;

use super::guard::{Guard, SAVEPOINT_NAME, commit_failure, hidden_error};
use super::script::{Command, Replies};
use super::server::ServerInfo;
use super::session::{Session, SessionId};
use super::sql::{Counters, SqlExecutor};
use super::{Timeouts, classify, session_settings};
use crate::error_numbers::{ER_SP_DOES_NOT_EXIST, ER_WARNING_NOT_COMPLETE_ROLLBACK};

/// How a transaction is protected from its own statements. Each level includes those before it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Protection {
    /// For `Statements::Known`. A savepoint disappears if the transaction ends early. We release it in the
    /// round trip of COMMIT, so no other transaction can be committed in place of ours.
    Savepoint,
    /// For foreign statements that cannot commit, such as an expression from the configuration. The server's
    /// counters are read at the start and before COMMIT, which reveals a hidden error.
    Counters,
    /// For foreign statements that could commit, such as a handler's. MySQL cannot refuse their COMMIT,
    /// so the [`Guard`] *marks* the offset rows as paused until just before our own. Any other commit stores
    /// the marks, which stops the partitions.
    Marks,
}

/// An open MySQL or MariaDB transaction that covers both rows and offsets. It owns its connection. Dropping
/// it closes the connection, and the server rolls it back.
pub struct Tx {
    sql: SqlExecutor,
    id: SessionId,
    server: Arc<ServerInfo>,
    pub(crate) names: Arc<OwnTableNames>,
    protection: Protection,
    /// Sets the marks, and explains a missing savepoint. It is not used with [`Protection::Savepoint`].
    guard: Guard,
    /// The partitions whose offsets this transaction advances.
    pub(super) places: Vec<TopicPartition>,
    /// The foreign keys with an action, once they have been read. Each has the table that it refers to.
    pub(crate) foreign_key_actions: Option<Vec<(String, TableObject)>>,
}

impl Tx {
    fn new(Session { connection, id, server, .. }: Session, names: Arc<OwnTableNames>) -> Self {
        Self {
            sql: SqlExecutor::new(connection),
            id,
            server,
            names,
            protection: Protection::Savepoint,
            guard: Guard::default(),
            places: Vec::new(),
            foreign_key_actions: None,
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
        if self.protection == Protection::Marks { Some(&mut self.guard) } else { None }
    }

    /// Lowers the protection for a sink that cannot commit. Call it before the offsets are advanced.
    pub(super) fn omit_marks(&mut self) {
        if self.protection == Protection::Marks {
            self.protection = Protection::Counters;
        }
    }

    /// Returns the raw connection for oncesink's own statements, whose errors are always propagated.
    pub(super) fn connection(&mut self) -> &mut MySqlConnection {
        self.sql.connection()
    }
}

/// Begins the transaction in one round trip. For foreign statements it also reads the counters, and applies
/// the session settings again, because earlier statements may have changed them.
pub(super) async fn begin(
    mut session: Session,
    names: Arc<OwnTableNames>,
    timeouts: &Timeouts,
    statements: Statements,
    isolation: Isolation,
) -> Result<Tx, Failure> {
    // This is either empty or a statement with its semicolon.
    let set_zone = session.server.set_time_zone();
    let mut text = format!("{set_zone}START TRANSACTION; SAVEPOINT {SAVEPOINT_NAME}");
    if statements == Statements::Foreign {
        let mut settings = session_settings::statement(&session.server, timeouts);
        if isolation == Isolation::Serializable {
            settings.push_str("; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE");
        }
        text = format!("{settings}; {text}; {}", Counters::query());
    }

    let rows = session.begin(&text).await?;

    let mut tx = Tx::new(session, names);
    if statements == Statements::Foreign {
        tx.sql.counters_at_start = Some(Counters::read(&rows)?);
        tx.protection = Protection::Marks;
    }
    Ok(tx)
}

/// Begins a transaction that reads from one snapshot, and allows its statements to run long and to sort wide
/// rows. It cannot be committed, and its session must not be used again.
pub(super) async fn begin_snapshot(mut session: Session, names: Arc<OwnTableNames>) -> Result<Tx, Failure> {
    const WAIT_SECONDS: u32 = 600;
    const SORT_BUFFER_BYTES: u32 = 64 << 20;
    const SORTED_BYTES_PER_VALUE: u32 = 16 << 10;

    let set_zone = session.server.set_time_zone();
    let time_limit = if session.server.is_mariadb { "max_statement_time" } else { "max_execution_time" };
    let text = format!(
        "{set_zone}SET SESSION {time_limit} = 0, wait_timeout = {WAIT_SECONDS}, net_write_timeout = {WAIT_SECONDS}, \
         sort_buffer_size = {SORT_BUFFER_BYTES}, max_sort_length = {SORTED_BYTES_PER_VALUE}; \
         SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ; START TRANSACTION WITH CONSISTENT SNAPSHOT"
    );
    session.begin(&text).await?;
    Ok(Tx::new(session, names))
}

/// Fails after an unrecovered error or a result that was left unread. With foreign statements, it also fails
/// after a hidden error. It is [`commit`] that checks that the transaction has not ended.
pub(super) async fn check_before_commit(tx: &mut Tx) -> Result<(), Failure> {
    let has_foreign_statements = tx.protection != Protection::Savepoint;

    if let Some(failure) = tx.sql.unrecovered_error_or_unread_result().await {
        if has_foreign_statements {
            // The writer then searches for the record that causes the error, by writing again. That is safe:
            // with `Counters` nothing can have committed, and with `Marks` a commit has paused the
            // partitions.
            return Err(failure.of_ignored_error());
        }
        return Err(failure);
    }

    if has_foreign_statements && tx.sql.has_hidden_error().await? {
        // If the whole transaction has ended, report that instead.
        tx.guard.require_transaction(&mut tx.sql).await?;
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

    if tx.protection != Protection::Savepoint {
        // The guard releases the savepoint, removes any marks and commits.
        let sql_after_commit = "";
        tx.guard.commit(&mut tx.sql, sql_after_commit).await?;
        return Ok(tx.into_session());
    }

    match tx.connection().execute(AssertSqlSafe(format!("RELEASE SAVEPOINT {SAVEPOINT_NAME}; COMMIT"))).await
    {
        Ok(_) => Ok(tx.into_session()),
        Err(error) if classify::number(&error) == Some(ER_SP_DOES_NOT_EXIST) => {
            // MySQL uses this error number for a missing savepoint too. Our transaction had therefore already
            // ended, and the COMMIT has not run.
            Err(CommitFailure::RolledBack(Failure::from(error).context(ENDED).with_class(Class::Fatal)))
        }
        Err(error) => Err(commit_failure(Failure::from(error))),
    }
}

/// Rolls back, and sets `incomplete_rollback` if the server could not undo everything. The session is
/// returned only if it replies correctly to a test query, because an interrupted statement may leave an
/// unread reply.
pub(super) async fn rollback(mut tx: Tx, incomplete_rollback: &AtomicBool) -> Option<Session> {
    let warnings =
        tx.connection().fetch_all(AssertSqlSafe(format!("ROLLBACK; {ROLLBACK_WARNINGS}"))).await.ok()?;
    if is_incomplete_rollback(&warnings) {
        incomplete_rollback.store(true, Ordering::Relaxed);
    }

    let nonce = Uuid::new_v4();
    let row = tx.connection().fetch_one(AssertSqlSafe(format!("SELECT '{nonce}'"))).await.ok()?;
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
