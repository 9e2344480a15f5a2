//! The open transaction: begin, advance, guard, commit.
//!
//! Two forms, by whose statements run in it. Ours and the bundled sinks', which are known: a savepoint with a name that nobody can guess, released in the same
//! trip as COMMIT is sent, so that a transaction which is not the one begun here is not committed. Anybody's: XA, inside of which the server itself refuses whatever
//! would end the transaction, before anything is committed, and goes on with nothing after a deadlock; and a count of the statements that the server rolled back,
//! which also sees an error that a procedure swallowed.
//!
//! Invariant: COMMIT is sent once, only by [`commit`], and never for a transaction in which a statement failed.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use oncesink_engine::{Class, CommitFailure, Failure, Statements, TopicPartition};
use oncesink_sql::offsets::Names;
use sqlx::mysql::MySqlRow;
use sqlx::{Executor, MySqlConnection, Row};
use uuid::Uuid;

use super::server::Server;
use super::session::{Session, SessionId};
use super::sql::Sql;
use super::{Timeouts, classify, session_settings};

/// An open transaction. Owns its connection: dropping it closes the connection, which the server takes for a rollback. It never goes back to a pool.
pub struct Tx {
    sql: Sql,
    id: SessionId,
    server: Arc<Server>,
    pub(crate) names: Arc<Names>,
    form: Form,
    /// What this transaction moves.
    pub(super) places: Vec<TopicPartition>,
}

/// How the transaction is known again.
#[derive(Clone, Debug)]
enum Form {
    Known {
        savepoint: String,
    },
    /// Where the server refuses XA. `undone`: the count at the beginning.
    Watched {
        savepoint: String,
        undone: u64,
    },
    Xa {
        name: String,
        undone: u64,
        ended: bool,
    },
}

impl Tx {
    /// For statements: `sqlx::query(..).execute(tx.sql())`. An error of any of them keeps the transaction from being committed, whether it is passed on or not.
    pub fn sql(&mut self) -> &mut Sql {
        &mut self.sql
    }

    /// The identity by which the session can be ended on the server.
    pub fn session_id(&self) -> SessionId {
        self.id.clone()
    }

    /// What is known of the server: its kind, and the largest packet that it takes.
    pub fn server(&self) -> &Server {
        &self.server
    }

    /// The database in which the offsets stand.
    pub fn database(&self) -> &str {
        &self.names.schema
    }

    /// For statements of our own, whose errors are returned.
    pub(super) fn connection(&mut self) -> &mut MySqlConnection {
        self.sql.connection()
    }
}

/// How many statements of the session the server has rolled back.
const UNDONE: &str = "SHOW SESSION STATUS LIKE 'Handler_rollback'";

fn random_name() -> String {
    format!("oncesink_{}", Uuid::new_v4().simple())
}

/// Begins in one trip. With foreign statements the pins are set anew: what ran before may have changed them.
pub(super) async fn begin(
    mut session: Session,
    names: Arc<Names>,
    timeouts: &Timeouts,
    statements: Statements,
) -> Result<Tx, Failure> {
    let name = random_name();
    let connection = &mut session.connection;
    let form = match statements {
        Statements::Known => {
            let text = format!("START TRANSACTION; SAVEPOINT {name}");
            connection.execute(&*text).await.map_err(begin_failed)?;
            Form::Known { savepoint: name }
        }
        Statements::Foreign => {
            let pins = session_settings::statement(&session.server, timeouts);
            let text = format!("{pins}; XA START '{name}'; {UNDONE}");
            match undone(connection, &text).await {
                Ok(undone) => Form::Xa { name, undone, ended: false },
                Err(error) if classify::number(&error).is_some_and(refuses_xa) => {
                    let text = format!("{pins}; START TRANSACTION; SAVEPOINT {name}; {UNDONE}");
                    let undone = undone(connection, &text).await.map_err(begin_failed)?;
                    Form::Watched { savepoint: name, undone }
                }
                Err(error) => return Err(begin_failed(error)),
            }
        }
    };
    let Session { connection, id, server, .. } = session;
    Ok(Tx { sql: Sql::new(connection), id, server, names, form, places: Vec::new() })
}

/// Begins a transaction that reads from one snapshot, and allows its statements to run long and to sort wide
/// rows. It cannot be committed, and its session must not be used again.
pub(super) async fn begin_snapshot(session: Session, names: Arc<Names>) -> Result<Tx, Failure> {
    let Session { mut connection, id, server, .. } = session;
    let time_limit = if server.is_mariadb { "max_statement_time" } else { "max_execution_time" };
    let text = format!(
        "SET SESSION {time_limit} = 0, wait_timeout = 600, net_write_timeout = 600, \
         sort_buffer_size = 67108864; \
         SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ; START TRANSACTION WITH CONSISTENT SNAPSHOT"
    );
    connection.execute(&*text).await.map_err(begin_failed)?;
    let form = Form::Known { savepoint: random_name() };
    Ok(Tx { sql: Sql::new(connection), id, server, names, form, places: Vec::new() })
}

fn begin_failed(error: sqlx::Error) -> Failure {
    Failure::from(error).context("begin")
}

/// Runs a text whose only row is that count.
async fn undone(connection: &mut MySqlConnection, text: &str) -> Result<u64, sqlx::Error> {
    let rows = connection.fetch_all(text).await?;
    let row = rows.first().ok_or(sqlx::Error::RowNotFound)?;
    let count: String = row.try_get_unchecked(1)?;
    count.parse().map_err(|_| sqlx::Error::Decode("a count that is not a number".into()))
}

/// Numbers by which a server says that it has no XA, or none for us: not understood, not supported, switched off, no privilege.
fn refuses_xa(number: u16) -> bool {
    matches!(number, 1064 | 1047 | 1105 | 1178 | 1227 | 1235 | 1289 | 1398)
}

/// Proves that no statement failed and, where anything may have run, that this is still the transaction that [`begin`] opened. Where all is known, the latter is
/// proved by [`commit`], in the trip of COMMIT.
pub(super) async fn guard(tx: &mut Tx) -> Result<(), Failure> {
    if let Some(flaw) = tx.sql.flaw() {
        return Err(flaw);
    }
    let (text, before) = match &tx.form {
        Form::Known { .. } => return Ok(()),
        Form::Watched { undone, .. } => (UNDONE.to_owned(), *undone),
        Form::Xa { name, undone, .. } => (format!("{UNDONE}; XA END '{name}'"), *undone),
    };
    let after = undone(tx.connection(), &text).await.map_err(|error| broken(error).context("guard"))?;
    if let Form::Xa { ended, .. } = &mut tx.form {
        *ended = true;
    }
    if after != before {
        // XA would have refused it.
        let or = match tx.form {
            Form::Watched { .. } => "the connector rolled the transaction back by itself, or ",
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

/// What a statement of ours finds that the connector did to the transaction.
fn broken(error: sqlx::Error) -> Failure {
    let found = match classify::number(&error) {
        Some(1402 | 1613 | 1614) => {
            "the connector swallowed a deadlock and continued; the server has rolled the transaction back"
        }
        Some(1397 | 1399 | 1400) => {
            "the connector ended the transaction by itself, or swallowed a deadlock and continued"
        }
        Some(1305) => {
            "the connector ended the transaction by itself (COMMIT, ROLLBACK, or a statement that commits, \
             as DDL does), or swallowed a deadlock and continued. Anything it committed that way remains; \
             compare the target with the stored offsets"
        }
        _ => return error.into(),
    };
    let failure = Failure::from(error);
    Failure { class: Class::Fatal, data: None, message: format!("{found}: {}", failure.message), ..failure }
}

/// Sends COMMIT, once. Only the server's own verdicts count as rolled back; everything else is in doubt.
pub(super) async fn commit(mut tx: Tx) -> Result<Session, CommitFailure> {
    let text = match &tx.form {
        Form::Known { savepoint } | Form::Watched { savepoint, .. } => {
            format!("RELEASE SAVEPOINT {savepoint}; COMMIT")
        }
        Form::Xa { name, ended: true, .. } => format!("XA COMMIT '{name}' ONE PHASE"),
        Form::Xa { name, ended: false, .. } => format!("XA END '{name}'; XA COMMIT '{name}' ONE PHASE"),
    };
    match tx.connection().execute(&*text).await {
        Ok(_) => Ok(tx.into_session()),
        Err(error) => {
            let verdict = classify::number(&error).is_some_and(is_rollback);
            let failure = broken(error).context("commit");
            Err(if verdict { CommitFailure::RolledBack(failure) } else { CommitFailure::InDoubt(failure) })
        }
    }
}

/// Numbers by which the server says that nothing was committed by this: a deadlock, rolled back within XA, no such savepoint, which comes before COMMIT.
fn is_rollback(number: u16) -> bool {
    matches!(number, 1213 | 1305 | 1402 | 1613 | 1614)
}

/// Rolls back. The session is given back only if it answers a question of ours with the right answer: a statement that was dropped half-way may leave an answer
/// in the line. Notes when the server says that it could not roll back everything.
pub(super) async fn rollback(mut tx: Tx, left_behind: &AtomicBool) -> Option<Session> {
    let end = match tx.form.clone() {
        Form::Known { .. } | Form::Watched { .. } => "ROLLBACK".to_owned(),
        Form::Xa { name, ended, .. } => {
            if !ended {
                // Refused where the server has rolled back already; the next one is what counts.
                let _ = tx.connection().execute(&*format!("XA END '{name}'")).await;
            }
            format!("XA ROLLBACK '{name}'")
        }
    };
    let told = tx.connection().fetch_all(&*format!("{end}; {UNDONE_IN_PART}")).await.ok()?;
    if is_left_behind(&told) {
        left_behind.store(true, Ordering::Relaxed);
    }
    let question = Uuid::new_v4();
    let row = tx.connection().fetch_one(&*format!("SELECT '{question}'")).await.ok()?;
    let answer: String = row.try_get_unchecked(0).ok()?;
    (answer == question.to_string()).then(|| tx.into_session())
}

/// What the server warns of behind a rollback, and whether the session has made temporary tables: MariaDB has the same warning for these, and says so in its counts.
const UNDONE_IN_PART: &str = "SHOW WARNINGS; SHOW SESSION STATUS LIKE 'Com_create_temporary_table'";

/// Whether a table without transactions keeps what was written into it.
fn is_left_behind(told: &[MySqlRow]) -> bool {
    // Level, number and words of a warning; name and value of a count.
    let second = |row: &MySqlRow| row.try_get_unchecked::<String, _>(1).unwrap_or_default();
    let warned = told.iter().any(|row| row.len() == 3 && second(row) == "1196");
    warned && !told.iter().any(|row| row.len() == 2 && second(row) != "0")
}

/// Each further attempt would write it again.
pub(super) fn left_behind() -> Failure {
    Failure::fatal(
        "a trigger or a procedure wrote to a table without transactions (MyISAM, Aria, MEMORY): those \
         writes remain although the transaction was rolled back, and would be repeated on each attempt. Run \
         ALTER TABLE .. ENGINE = InnoDB for each such table, and check its latest rows",
    )
}

impl Tx {
    fn into_session(self) -> Session {
        Session::again(self.sql.into_connection(), self.id, self.server)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_servers_own_verdicts_are_rollbacks() {
        assert!([1213, 1614, 1305].into_iter().all(is_rollback));
        // Timed out or ended by somebody while it committed, shutting down, a read-only server: no verdicts.
        assert!(![1205, 1317, 1969, 1180, 1053, 1927, 4031, 1290, 1062].into_iter().any(is_rollback));
    }

    #[test]
    fn a_server_without_xa_is_told_from_one_in_trouble() {
        assert!([1064, 1235].into_iter().all(refuses_xa));
        assert!(![1213, 1040, 1399, 1400, 4031, 1290].into_iter().any(refuses_xa));
    }
}
