//! Copies the write-ahead log into the database when a sink or a command ends, so that the file is complete
//! without its `-wal` file.
//!
//! SQLite does this when the last connection closes. That is not enough, because another program may keep a
//! connection open, and the process does not wait for the driver's threads to close ours.
//!
//! Invariant: a checkpoint does not wait for another transaction to end, and its failure is only a warning,
//! because the commits are safe in the log.

use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use oncesink_engine::Failure;
use oncesink_engine::config::Durability;
use sqlx::{Executor, SqliteConnection};
use tokio::runtime::Runtime;

use super::session::{self, Session, SessionOptions};

/// How long to wait for a connection that locks the whole file while it closes and runs its own checkpoint.
const OPEN_TIMEOUT: Duration = Duration::from_secs(10);
/// How long to retry while another connection is in the way. This lets a short query end.
const RETRY_FOR: Duration = Duration::from_millis(250);
const RETRY_PAUSE: Duration = Duration::from_millis(10);

/// Lets the stores of this process take turns, because SQLite refuses a checkpoint while another is running.
static TURN: Mutex<()> = Mutex::new(());

/// The checkpoint that is due after a store has written.
pub(super) struct Checkpoint {
    pub(super) path: PathBuf,
    /// The store's idle session. It is closed, so that SQLite can remove the log.
    pub(super) spare: Option<Session>,
}

impl Checkpoint {
    /// Runs the checkpoint. It blocks, and must not be called from an asynchronous task.
    pub(super) fn run(mut self) {
        if let Err(failure) = self.try_run() {
            let path = self.path.display();
            tracing::warn!("{path}: the file is complete only together with {path}-wal: {failure}");
        }
    }

    fn try_run(&mut self) -> Result<(), Failure> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
        let runtime = runtime.map_err(|error| Failure::fatal(format!("cannot start a runtime: {error}")))?;

        let mut session = runtime.block_on(session::open(&SessionOptions {
            path: &self.path,
            lock: Duration::ZERO,
            timeout: OPEN_TIMEOUT,
            create: false,
            read_only: false,
            is_replica: false,
            durability: Durability::Synchronous,
        }))?;
        if let Some(spare) = self.spare.take() {
            runtime.block_on(spare.close());
        }

        let copied = copy_log(&runtime, &mut session.connection);
        runtime.block_on(session.close());
        copied
    }
}

/// Copies all commits from the log into the database, and then empties the log unless it is in use.
fn copy_log(runtime: &Runtime, connection: &mut SqliteConnection) -> Result<(), Failure> {
    let deadline = Instant::now() + RETRY_FOR;
    loop {
        // A passive checkpoint does not take the write lock, so the other writers continue meanwhile.
        let turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
        let is_last_attempt = Instant::now() >= deadline;
        let passive = sqlx::query_as("PRAGMA wal_checkpoint(PASSIVE)").fetch_one(&mut *connection);
        let (is_refused, frames, copied): (bool, i64, i64) = runtime.block_on(passive)?;

        if !is_refused && copied == frames {
            runtime.block_on(connection.execute("PRAGMA wal_checkpoint(TRUNCATE)"))?;
            return Ok(());
        }
        if is_last_attempt {
            return Err(Failure::fatal("another connection is reading older data, or running a checkpoint"));
        }

        drop(turn);
        std::thread::sleep(RETRY_PAUSE);
    }
}
