//! Opens connections to the file, with their safeguards. Only we can commit, no other file can be attached, a
//! replaced file is detected, and no statement outlives its caller.
//!
//! Invariant: a transaction can commit only while its gate is open, and only [`super::tx::commit`] and
//! [`super::control_transaction::ControlTransaction`] open it. Dropping a session closes its connection. The
//! driver's thread then interrupts any running statement, and the transaction is rolled back.

use std::fmt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use oncesink_engine::config::Durability;
use oncesink_engine::{Class, Failure};
use sqlx::sqlite::{SqliteConnectOptions, SqliteSynchronous};
use sqlx::{ConnectOptions, Connection, Executor, Row, SqliteConnection};

use super::ffi::LockedConnection;
use super::is_busy;

/// The collation that orders versions in text columns. Every session registers it.
pub(crate) const VERSION_COLLATION: &str = "oncesink_version";

/// The number of virtual machine steps between checks for cancellation, which is a few tenths of a
/// millisecond.
const PROGRESS_HANDLER_STEPS: i32 = 10_000;
/// The number of WAL pages that triggers a checkpoint. This gives fewer and larger checkpoints than SQLite's
/// default of 1,000.
const CHECKPOINT_PAGES: &str = "10000";
/// The page cache of a connection, 64 MiB. A negative value means kibibytes.
const CACHE: &str = "-65536";
/// The delay before a retry while another connection opens, recovers or closes the file. SQLite's busy
/// handler does not cover all of these cases.
const MODE_PAUSE: Duration = Duration::from_millis(10);

/// The flags by which SQLite's callbacks decide whether a session may commit and whether its statement may
/// continue.
#[derive(Debug, Default)]
pub(super) struct SessionCallbackFlags {
    /// Whether COMMIT is allowed. It is false for a connector's own COMMIT, and for an autocommit after
    /// SQLite has rolled the transaction back.
    open: AtomicBool,
    /// Whether the session's owner is gone, so that a running statement must be interrupted.
    abandoned: AtomicBool,
}

impl SessionCallbackFlags {
    pub(super) fn open(&self) {
        self.open.store(true, Ordering::SeqCst);
    }

    pub(super) fn shut(&self) {
        self.open.store(false, Ordering::SeqCst);
    }
}

/// Interrupts a session's running statement when the session is dropped.
struct InterruptOnDrop(Arc<SessionCallbackFlags>);

impl Drop for InterruptOnDrop {
    fn drop(&mut self) {
        self.0.abandoned.store(true, Ordering::SeqCst);
    }
}

/// Identifies a session of this process, so that a statement that outlives its caller can be interrupted.
#[derive(Clone)]
pub struct SessionId {
    number: u64,
    gate: Weak<SessionCallbackFlags>,
}

impl SessionId {
    /// Interrupts the session's running statement. Returns whether the session still existed.
    pub(super) fn end(&self) -> bool {
        match self.gate.upgrade() {
            Some(gate) => {
                gate.abandoned.store(true, Ordering::SeqCst);
                true
            }
            None => false,
        }
    }
}

impl PartialEq for SessionId {
    fn eq(&self, other: &Self) -> bool {
        self.number == other.number
    }
}

impl Eq for SessionId {}

impl fmt::Debug for SessionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SessionId({})", self.number)
    }
}

/// The device and inode of a file. They stay the same when it is renamed, and differ for a file that replaces
/// it.
#[derive(Debug, PartialEq, Eq)]
struct FileId {
    device: u64,
    inode: u64,
}

impl FileId {
    /// Returns the id of the file at this path, or `None` if there is none.
    fn at(path: &Path) -> Option<Self> {
        let found = std::fs::metadata(path).ok()?;
        Some(Self { device: found.dev(), inode: found.ino() })
    }
}

/// A SQLite connection that has no open transaction.
pub struct Session {
    ending: InterruptOnDrop,
    number: u64,
    path: PathBuf,
    file: Option<FileId>,
    pub(super) is_replica: bool,
    pub(super) connection: SqliteConnection,
}

impl Session {
    /// Returns the id by which the session's running statement can be interrupted.
    pub fn id(&self) -> SessionId {
        SessionId { number: self.number, gate: Arc::downgrade(&self.ending.0) }
    }

    pub(super) fn gate(&self) -> &SessionCallbackFlags {
        &self.ending.0
    }

    /// Fails if the open file is no longer the one at its path. SQLite does not check this. It would keep
    /// committing to a file that was deleted, or replaced by a backup or a vacuumed copy, and nobody would
    /// ever read those rows.
    pub(super) fn check_not_replaced(&self) -> Result<(), Failure> {
        if FileId::at(&self.path) == self.file {
            return Ok(());
        }
        let message = format!(
            "{}: the file was deleted, moved or replaced while it was open; continuing with the file now at \
             this path. Stop the sink before you replace the file, and replace its -wal and -shm files with \
             it",
            self.path.display()
        );
        Err(Failure::new(Class::Transient, message))
    }

    /// Closes the connection, and waits until its thread has released the file.
    pub(super) async fn close(self) {
        let Self { ending: _ending, connection, .. } = self;
        // The error is ignored, because the connection is closed either way.
        let _ = connection.close().await;
    }
}

/// The options for opening a session on a database file.
pub(super) struct SessionOptions<'a> {
    pub(super) path: &'a Path,
    /// SQLite's own busy timeout for each lock.
    pub(super) lock: Duration,
    /// How long to keep retrying while other connections open, recover or close the file.
    pub(super) timeout: Duration,
    /// Whether to create the file if it is missing.
    pub(super) create: bool,
    /// Whether to open the file read-only. Its journal mode then stays unchanged.
    pub(super) read_only: bool,
    /// Whether foreign keys and triggers are turned off.
    pub(super) is_replica: bool,
    /// Whether commits wait for the disk. A commit that waits also syncs all earlier ones, because they share
    /// one log.
    pub(super) durability: Durability,
}

/// Opens a session and applies our settings. Unless it is read-only, the file must be in WAL mode, on which
/// the protocol depends.
pub(super) async fn open(opening: &SessionOptions<'_>) -> Result<Session, Failure> {
    static NUMBER: AtomicU64 = AtomicU64::new(1);
    let path = opening.path;
    if !opening.create && !path.exists() {
        let advice = oncesink_engine::internal::command_hints::migrate_advice();
        return Err(Failure::fatal(format!("{}: there is no such file. {advice}", path.display())));
    }

    let options = connect_options(opening);
    let began = Instant::now();
    // Read the id before opening the file. If the file is replaced in between, the check then fails safely
    // instead of accepting the wrong file.
    let found = FileId::at(path);
    let connection = loop {
        match options.connect().await.map_err(Failure::from) {
            Ok(connection) => break connection,
            Err(failure) if is_busy(&failure) && began.elapsed() < opening.timeout => {
                tokio::time::sleep(MODE_PAUSE).await;
            }
            Err(failure) => return Err(open_failure(failure, path)),
        }
    };

    let gate = Arc::new(SessionCallbackFlags::default());
    let number = NUMBER.fetch_add(1, Ordering::Relaxed);
    let file = found.or_else(|| FileId::at(path));
    let mut session = Session {
        ending: InterruptOnDrop(Arc::clone(&gate)),
        number,
        path: path.to_owned(),
        file,
        is_replica: opening.is_replica,
        connection,
    };

    if !opening.read_only {
        enable_wal(&mut session.connection, opening).await?;
    }
    configure_handle(&mut session.connection, gate, opening.is_replica).await?;
    Ok(session)
}

/// Returns the options with which the driver opens the file.
fn connect_options(opening: &SessionOptions<'_>) -> SqliteConnectOptions {
    SqliteConnectOptions::new()
        .filename(opening.path)
        .create_if_missing(opening.create)
        .read_only(opening.read_only)
        .busy_timeout(opening.lock)
        .foreign_keys(!opening.is_replica)
        .synchronous(match opening.durability {
            Durability::Synchronous => SqliteSynchronous::Full,
            Durability::Asynchronous => SqliteSynchronous::Normal,
        })
        // On macOS, an ordinary fsync leaves the data in the drive's cache. Other systems ignore this option.
        .pragma("fullfsync", "ON")
        .collation(VERSION_COLLATION, oncesink_sql::internal::text_version::compare)
        .pragma("trusted_schema", "OFF")
        .pragma("cache_size", CACHE)
        .pragma("wal_autocheckpoint", CHECKPOINT_PAGES)
        .disable_statement_logging()
}

/// Applies the settings that need SQLite's own handle, including the callbacks that obey `gate`.
async fn configure_handle(
    connection: &mut SqliteConnection,
    gate: Arc<SessionCallbackFlags>,
    is_replica: bool,
) -> Result<(), Failure> {
    let mut locked = LockedConnection::lock(connection).await?;
    locked.refuse_attach();
    locked.add_merge_function()?;

    let commits = Arc::clone(&gate);
    locked.handle().set_commit_hook(move || commits.open.load(Ordering::SeqCst));
    locked
        .handle()
        .set_progress_handler(PROGRESS_HANDLER_STEPS, move || !gate.abandoned.load(Ordering::SeqCst));

    if is_replica {
        locked.disable_triggers()?;
    }
    Ok(())
}

/// Enables write-ahead logging, in which readers never make a COMMIT fail with SQLITE_BUSY. The mode is
/// stored in the file, but is set each time in case somebody has changed it.
async fn enable_wal(connection: &mut SqliteConnection, opening: &SessionOptions<'_>) -> Result<(), Failure> {
    let path = opening.path;
    let began = Instant::now();
    let mode: String = loop {
        match connection.fetch_one("PRAGMA journal_mode = WAL").await {
            Ok(row) => break row.try_get(0)?,
            Err(error) => {
                let failure = Failure::from(error);
                if !is_busy(&failure) || began.elapsed() >= opening.timeout {
                    return Err(open_failure(failure, path));
                }
                tokio::time::sleep(MODE_PAUSE).await;
            }
        }
    };
    if mode == "wal" {
        return Ok(());
    }
    Err(Failure::fatal(format!(
        "{}: SQLite cannot keep a write-ahead log here (journal mode {mode:?}): put the file on a local \
         disk, not on a network share",
        path.display()
    )))
}

/// Adds the path and the fix to an error from opening the file. The known causes are fatal, because retrying
/// cannot fix them.
fn open_failure(mut failure: Failure, path: &Path) -> Failure {
    let fix = match failure.sql_state.as_deref() {
        Some(state) if state.starts_with("SQLITE_CANTOPEN") || state.starts_with("SQLITE_PERM") => {
            "Check that its directory exists, and that this user can read and write both the file and the \
             directory"
        }
        Some(state) if state.starts_with("SQLITE_READONLY") => {
            "Give this user write permission on the file and on its directory, which holds the write-ahead \
             log"
        }
        Some("SQLITE_NOTADB") => "Name another file, or check that this one is a SQLite database",
        _ => return failure.context(&path.display().to_string()),
    };
    failure.class = Class::Fatal;
    failure.message = format!("{}: {}. {fix}", path.display(), failure.message);
    failure
}
