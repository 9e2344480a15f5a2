//! The transaction that a sink writes its rows in, with its steps begin, advance, guard and commit. It wraps
//! the connection and offers a connector no way to commit.
//!
//! Invariants: the transaction holds the file's write lock from its BEGIN, so a claim or settlement that gets
//! the lock knows that it has ended. COMMIT is allowed once, only from [`commit`], and only after the guard
//! has passed.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::internal::custom_sink::TransactionProbe;
use oncesink_engine::store::Step;
use oncesink_engine::{Class, CommitFailure, DataError, Failure, Reason};
use oncesink_sql::internal::offsets::OwnTableNames;
use serde_json::json;
use sqlx::{AssertSqlSafe, Connection, Database, Executor, SqliteConnection};
use sqlx_core::transaction::TransactionManager;
use uuid::Uuid;

use super::ffi::LockedConnection;
use super::partition_lists::{by_partition, list};
use super::session::{Session, SessionId};
use super::write_queue::{self, WritePermit};
use super::{NOW, is_busy};

type SqlxTransactionManager = <sqlx::Sqlite as Database>::TransactionManager;

/// An open SQLite transaction that covers both rows and offsets. It owns its connection. Dropping it closes
/// the connection, which rolls it back.
pub struct Tx {
    session: Session,
    pub(crate) names: Arc<OwnTableNames>,
    savepoint: String,
    /// The permit from the write queue. A snapshot has none, because it does not take the write lock.
    _turn: Option<WritePermit>,
}

impl Tx {
    /// Returns the connection for running statements. A COMMIT through it fails and rolls everything back,
    /// and ATTACH is disabled. If you end the transaction, the framework detects that and commits nothing.
    pub fn sql(&mut self) -> &mut SqliteConnection {
        &mut self.session.connection
    }

    /// Returns the id by which the session's running statement can be interrupted.
    pub fn session_id(&self) -> SessionId {
        self.session.id()
    }

    /// Returns whether the store is in replica mode.
    pub(crate) fn is_replica(&self) -> bool {
        self.session.is_replica
    }

    /// Returns the maximum number of parameters in one statement, which depends on how SQLite was built.
    ///
    /// # Errors
    /// Fails if the connection is closed.
    pub async fn variable_limit(&mut self) -> Result<usize, Failure> {
        Ok(LockedConnection::lock(self.sql()).await?.variable_limit())
    }

    /// Returns whether the connector has no nested transaction open. It first waits for the driver's thread,
    /// which rolls back a dropped transaction asynchronously.
    async fn is_outermost(&mut self) -> bool {
        let connection = &mut self.session.connection;
        connection.ping().await.is_ok() && SqlxTransactionManager::get_transaction_depth(connection) == 1
    }
}

#[async_trait]
impl TransactionProbe for Tx {
    /// Most errors undo only their own statement, so a connector may continue after them.
    async fn unrecovered_error(&mut self) -> Option<Failure> {
        match LockedConnection::lock(self.sql()).await.map(|mut locked| locked.in_transaction()) {
            Ok(true) => None,
            Ok(false) => Some(Failure::fatal("SQLite has rolled the transaction back")),
            Err(failure) => Some(failure),
        }
    }
}

/// Begins the transaction with the write lock. It sets a savepoint with a random name, by which the guard
/// recognizes this transaction.
pub(super) async fn begin(
    mut session: Session,
    names: Arc<OwnTableNames>,
    turn: WritePermit,
    timeout: Duration,
) -> Result<Tx, Failure> {
    let savepoint = format!("oncesink_{}", Uuid::new_v4().simple());
    session.gate().shut();
    session.check_not_replaced()?;
    let begin = format!("BEGIN IMMEDIATE; SAVEPOINT {savepoint}");
    write_queue::begin(&mut session.connection, &begin, timeout).await?;
    Ok(Tx { session, names, savepoint, _turn: Some(turn) })
}

/// Begins a transaction that reads from one snapshot and keeps its temporary tables on disk. It cannot be
/// committed, because its gate stays shut.
pub(super) async fn begin_snapshot(mut session: Session, names: Arc<OwnTableNames>) -> Result<Tx, Failure> {
    LockedConnection::lock(&mut session.connection).await?.add_hash_function()?;
    let settings =
        "PRAGMA temp_store = FILE; PRAGMA main.cache_size = -8192; PRAGMA temp.cache_size = -32768";
    session.connection.execute(AssertSqlSafe(settings)).await?;
    write_queue::begin(&mut session.connection, "BEGIN DEFERRED", Duration::ZERO).await?;
    Ok(Tx { session, names, savepoint: String::new(), _turn: None })
}

/// Advances all offsets in one statement. A row is updated only if it has our fence and the expected offset,
/// and is not paused.
pub(super) async fn advance(tx: &mut Tx, group: &str, steps: &[Step]) -> Result<Vec<bool>, Failure> {
    let statement = format!(
        "UPDATE {} AS o
         SET last_offset = w.to_offset,
             leader_epoch = w.leader_epoch,
             record_timestamp = COALESCE(strftime('%Y-%m-%dT%H:%M:%fZ', w.milliseconds / 1000.0, 'unixepoch'), o.record_timestamp),
             updated_at = {NOW}
         FROM (SELECT value ->> 0 AS topic, value ->> 1 AS partition_id, value ->> 2 AS epoch, value ->> 3 AS token,
                      value ->> 4 AS from_offset, value ->> 5 AS to_offset, value ->> 6 AS leader_epoch, value ->> 7 AS milliseconds
               FROM json_each(?2)) AS w
         WHERE o.consumer_group = ?1
           AND o.state IS NOT 'paused'
           AND o.topic = w.topic
           AND o.partition_id = w.partition_id
           AND o.owner_epoch = w.epoch
           AND o.owner_token = w.token
           AND o.last_offset = w.from_offset
         RETURNING topic, partition_id",
        tx.names.offsets
    );

    let wanted = list(steps.iter().map(|step| {
        json!([
            &*step.place.topic,
            step.place.partition,
            step.fence.epoch,
            step.fence.token.to_string(),
            step.interval.from,
            step.interval.to,
            step.end.leader_epoch,
            step.end.timestamp,
        ])
    }));

    let moved =
        sqlx::query(AssertSqlSafe(statement)).bind(group).bind(wanted).fetch_all(tx.sql()).await.map_err(
            |error| {
                let mut failure = Failure::from(error);
                // We have held the write lock since BEGIN, so whatever still blocks us affects all
                // partitions.
                if is_busy(&failure) {
                    failure.class = Class::SickObject;
                }
                failure
            },
        )?;

    let mut matched = by_partition(&moved, |_| Ok(()))?;
    Ok(steps.iter().map(|step| matched.remove(&step.place).is_some()).collect())
}

/// Checks that this is still the transaction that [`begin`] opened, that the file was not replaced, and that
/// no deferred foreign key is violated.
pub(super) async fn guard(tx: &mut Tx) -> Result<(), Failure> {
    tx.session.check_not_replaced()?;
    if !tx.is_outermost().await {
        return Err(left_open());
    }
    let release = format!("RELEASE SAVEPOINT {}", tx.savepoint);
    let released = tx.sql().execute(AssertSqlSafe(release)).await;
    let mut locked = LockedConnection::lock(tx.sql()).await?;
    if released.is_err() || !locked.in_transaction() {
        return Err(Failure::fatal(
            "the connector ended the transaction by itself (COMMIT or ROLLBACK), or swallowed an error by which SQLite rolled it back",
        ));
    }
    if locked.violates_foreign_keys()? {
        let mut failure =
            Failure::new(Class::BadRecord, "a deferred foreign key refers to a row that does not exist");
        failure.sql_state = Some("SQLITE_CONSTRAINT_FOREIGNKEY".to_owned());
        failure.data = Some(Box::new(DataError { reason: Reason::ForeignKey, table: None, column: None }));
        failure.session_alive = true;
        return Err(failure);
    }
    Ok(())
}

/// Sends COMMIT exactly once. A failure counts as a rollback only if the transaction was still open and we
/// rolled it back. Any other failure is in doubt.
pub(super) async fn commit(mut tx: Tx) -> Result<Session, CommitFailure> {
    if !tx.is_outermost().await {
        return Err(CommitFailure::InDoubt(left_open()));
    }
    tx.session.gate().open();
    let answer = SqlxTransactionManager::commit(tx.sql()).await;
    tx.session.gate().shut();
    match answer {
        Ok(()) => Ok(tx.session),
        Err(error) => {
            let failure = Failure::from(error);
            Err(if roll_back_if_open(&mut tx).await {
                CommitFailure::RolledBack(failure)
            } else {
                CommitFailure::InDoubt(failure)
            })
        }
    }
}

/// Rolls back after a failed COMMIT. Returns whether the transaction was still open, which proves that it did
/// not commit.
async fn roll_back_if_open(tx: &mut Tx) -> bool {
    let open = match LockedConnection::lock(tx.sql()).await {
        Ok(mut locked) => locked.in_transaction(),
        Err(_) => return false,
    };
    open && SqlxTransactionManager::rollback(tx.sql()).await.is_ok()
}

/// Rolls back. The session is returned only if the transaction was still the one that we opened.
pub(super) async fn rollback(mut tx: Tx) -> Option<Session> {
    if !tx.is_outermost().await || !LockedConnection::lock(tx.sql()).await.ok()?.in_transaction() {
        return None;
    }
    SqlxTransactionManager::rollback(tx.sql()).await.ok()?;
    Some(tx.session)
}

fn left_open() -> Failure {
    Failure::fatal("the connector left a transaction of its own open inside the sink's transaction")
}

#[cfg(test)]
mod tests {
    use oncesink_test_support::sqlite::File;

    use super::*;
    use crate::store::session::{SessionOptions, open};

    #[tokio::test]
    async fn busy_commit_is_rolled_back_and_not_in_doubt() {
        let file = File::new("commit_busy");
        file.execute("CREATE TABLE rows (n bigint)").await;
        let path = file.path();
        let timeout = Duration::from_millis(100);
        let durability = oncesink_engine::config::Durability::default();
        let opening = SessionOptions {
            path: &path,
            lock: timeout,
            timeout,
            create: false,
            read_only: false,
            is_replica: false,
            durability,
        };
        let mut session = open(&opening).await.unwrap();
        // A reader never blocks a COMMIT in WAL mode, so switch to a rollback journal.
        session.gate().open();
        session.connection.execute("PRAGMA journal_mode = DELETE").await.unwrap();
        let names = Arc::new(crate::store::names::parse(None).unwrap());
        let turn = write_queue::wait(&write_queue::queue(&path), None).await.unwrap();
        let mut tx = begin(session, names, turn, timeout).await.unwrap();
        tx.sql().execute("INSERT INTO rows VALUES (1)").await.unwrap();
        let mut reader = file.connection().await;
        reader.execute("BEGIN; SELECT * FROM rows").await.unwrap();

        let failure = match commit(tx).await {
            Err(CommitFailure::RolledBack(failure)) => failure,
            other => panic!("no verdict: {:?}", other.err()),
        };
        assert_eq!((failure.class, failure.sql_state.as_deref()), (Class::Transient, Some("SQLITE_BUSY")));
        reader.execute("COMMIT").await.unwrap();
        assert_eq!(file.count("rows").await, 0);
    }
}
