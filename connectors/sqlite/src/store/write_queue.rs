//! Shares the file's write lock fairly. Writers in this process queue in order, and the first in line polls
//! the lock at short intervals.
//!
//! SQLite has no queue. Its busy handler polls only every 0.1 s, but a writer that begins again right after
//! its COMMIT leaves gaps of less than a millisecond. Claims, state updates and operator commands would
//! starve.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::{Duration, Instant};

use oncesink_engine::{Class, Failure};
use sqlx::{AssertSqlSafe, Database, SqlSafeStr, SqliteConnection};
use sqlx_core::transaction::TransactionManager;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::is_busy;

type SqlxTransactionManager = <sqlx::Sqlite as Database>::TransactionManager;

/// SQLite's busy timeout for one attempt, during which it polls after 1, 3 and 5 ms.
pub(super) const ATTEMPT: Duration = Duration::from_millis(5);

/// The queue of this process's writers for one database file.
pub(super) type WriteQueue = Arc<Semaphore>;

/// The right to take the write lock next. Dropping it admits the next writer.
pub(super) struct WritePermit {
    _permit: OwnedSemaphorePermit,
}

/// Returns the queue for this file.
pub(super) fn queue(database: &Path) -> WriteQueue {
    static QUEUES: Mutex<BTreeMap<PathBuf, Weak<Semaphore>>> = Mutex::new(BTreeMap::new());
    // Canonicalize the path, so that all names of an existing file share one queue.
    let path = std::fs::canonicalize(database).unwrap_or_else(|_| database.to_owned());
    let mut queues = QUEUES.lock().unwrap_or_else(PoisonError::into_inner);
    queues.retain(|_, queue| queue.strong_count() > 0);
    if let Some(queue) = queues.get(&path).and_then(Weak::upgrade) {
        return queue;
    }
    let queue = Arc::new(Semaphore::new(1));
    queues.insert(path, Arc::downgrade(&queue));
    queue
}

/// Waits for a permit, for at most `timeout` if that is given. The framework's timeouts limit how long
/// another writer can hold it.
pub(super) async fn wait(queue: &WriteQueue, timeout: Option<Duration>) -> Result<WritePermit, Failure> {
    let permit = Arc::clone(queue).acquire_owned();
    let permit = match timeout {
        None => permit.await,
        Some(timeout) => tokio::time::timeout(timeout, permit).await.map_err(|_| busy())?,
    };
    // The semaphore is never closed, so this cannot fail.
    permit.map(|permit| WritePermit { _permit: permit }).map_err(|_| busy())
}

/// Returns the failure that SQLite itself would report for a locked file.
fn busy() -> Failure {
    let mut failure = Failure::new(Class::Transient, "database is locked");
    failure.sql_state = Some("SQLITE_BUSY".to_owned());
    failure
}

/// Runs the BEGIN statement `begin`, and retries until the lock is free or `timeout` has elapsed.
pub(super) async fn begin(
    connection: &mut SqliteConnection,
    begin: &str,
    timeout: Duration,
) -> Result<(), Failure> {
    let began = Instant::now();
    loop {
        let answer =
            SqlxTransactionManager::begin(connection, Some(AssertSqlSafe(begin).into_sql_str())).await;
        let Err(error) = answer else { return Ok(()) };
        let failure = Failure::from(error);
        if !is_busy(&failure) || began.elapsed() >= timeout {
            return Err(failure);
        }
    }
}
