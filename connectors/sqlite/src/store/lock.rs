//! Ensures that only one process runs sinks on a database file. The process holds an advisory lock on a file
//! next to the database, which the operating system releases however the process ends.
//!
//! SQLite's own write lock lasts only for a transaction. Two processes with the same group and file would
//! keep fencing each other and waiting for each other's commits. A frozen process would also look like a slow
//! one.
//!
//! The lock file also stores the one thing that the database cannot: the reason why the database is not
//! writable. Like the states in the offset rows, that reason remains after the process is killed.
//!
//! This module must never open the database or its log directly. Closing such a descriptor would release all
//! of SQLite's own locks in this process.

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions, TryLockError};
use std::io::{Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::{Duration, Instant};

use oncesink_engine::internal::read_text;
use oncesink_engine::{Class, Failure};

/// The locks that this process holds, by the canonical path of the database.
static HELD: Mutex<BTreeMap<PathBuf, Weak<ProcessLock>>> = Mutex::new(BTreeMap::new());

/// How long to wait for another store in this process that may be about to release the lock.
const OWN_LOCK_TIMEOUT: Duration = Duration::from_secs(1);
const PAUSE: Duration = Duration::from_millis(5);

/// The exclusive right of this process to run sinks on a database file. Dropping it releases the lock.
pub(super) struct ProcessLock {
    /// The lock file. Closing it releases the lock.
    file: Mutex<File>,
    name: String,
    /// Whether the lock file currently contains a write error.
    has_error: AtomicBool,
}

impl ProcessLock {
    /// Records in the lock file why the database is not writable.
    pub(super) fn record_error(&self, reason: &str) {
        self.has_error.store(true, Ordering::SeqCst);
        self.write(&reason.replace('\n', " "));
    }

    /// Clears the recorded error after a successful write.
    pub(super) fn clear_error(&self) {
        if self.has_error.swap(false, Ordering::SeqCst) {
            self.write("");
        }
    }

    fn write(&self, reason: &str) {
        let mut file = self.file.lock().unwrap_or_else(PoisonError::into_inner);
        if let Err(error) = write_lines(&mut file, &self.name, reason) {
            tracing::debug!(
                "the reason why the database is not writable could not be written to the lock file: {error}"
            );
        }
    }
}

/// Returns the path of the lock file for a database.
fn side_file(database: &Path) -> PathBuf {
    let mut name = database.as_os_str().to_owned();
    name.push("-oncesink");
    name.into()
}

/// Returns the description of the process that is recorded in the lock file.
pub(super) fn holder(database: &Path) -> Option<String> {
    let path = std::fs::canonicalize(database).ok()?;
    let text = read_text(&side_file(&path)).ok()?;
    let line = text.lines().next()?.trim();
    (!line.is_empty()).then(|| line.to_owned())
}

/// Returns the reason why the lock holder's last write to the database failed, or `None` if it succeeded.
pub(super) fn recorded_error(database: &Path) -> Option<String> {
    let path = std::fs::canonicalize(database).ok()?;
    let text = read_text(&side_file(&path)).ok()?;
    let line = text.lines().nth(1)?.trim();
    (!line.is_empty()).then(|| line.to_owned())
}

/// Returns the description of this process for the lock file.
fn process_description() -> String {
    let host = oncesink_engine::internal::host_name().unwrap_or_else(|| "unknown".to_owned());
    format!("process {} on {host}", std::process::id())
}

/// Takes the lock, or shares it with the other stores in this process that hold it.
pub(super) fn acquire(database: &Path) -> Result<Arc<ProcessLock>, Failure> {
    let path = std::fs::canonicalize(database).map_err(|error| {
        Failure::fatal(format!(
            "{}: {error}. Run: {}, which creates the file",
            database.display(),
            oncesink_engine::command_hints::command("migrate")
        ))
    })?;

    let began = Instant::now();
    loop {
        let mut held = HELD.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(lock) = held.get(&path).and_then(Weak::upgrade) {
            return Ok(lock);
        }
        if let Some(lock) = attempt(&path)? {
            let lock = Arc::new(lock);
            held.insert(path, Arc::downgrade(&lock));
            return Ok(lock);
        }
        drop(held);

        let holder = holder(&path);
        let mine = holder.as_deref().is_some_and(|holder| holder.starts_with(&process_description()));
        if !mine || began.elapsed() > OWN_LOCK_TIMEOUT {
            let holder = holder.as_deref().unwrap_or("a process that has not written its name yet");
            return Err(Failure::fatal(format!(
                "{}: {holder} runs sinks on this file, and only one process may do so at a time. Stop that \
                 one first, or put all sinks of this file into one configuration (the lock is {}; it is \
                 released when its process ends)",
                path.display(),
                side_file(&path).display()
            )));
        }
        std::thread::sleep(PAUSE);
    }
}

/// Takes the lock if it is free.
fn attempt(database: &Path) -> Result<Option<ProcessLock>, Failure> {
    let path = side_file(database);
    let failed = |error: std::io::Error| {
        let message =
            format!("{}: {error}. Give this user write permission on the directory", path.display());
        Failure::new(Class::Fatal, message).with_source(error)
    };
    let mut file =
        OpenOptions::new().read(true).write(true).create(true).truncate(false).open(&path).map_err(failed)?;
    match file.try_lock() {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => return Ok(None),
        Err(TryLockError::Error(error)) => return Err(failed(error)),
    }
    let name =
        format!("{}, since {}", process_description(), jiff::Timestamp::now().strftime("%Y-%m-%dT%H:%M:%SZ"));
    write_lines(&mut file, &name, "").map_err(failed)?;
    Ok(Some(ProcessLock { file: Mutex::new(file), name, has_error: AtomicBool::new(false) }))
}

/// Overwrites the lock file in place, so that this also works on a full disk.
fn write_lines(file: &mut File, name: &str, reason: &str) -> std::io::Result<()> {
    let text = format!("{name}\n{reason}\n");
    file.seek(SeekFrom::Start(0))?;
    file.write_all(text.as_bytes())?;
    file.set_len(text.len() as u64)
}
