//! One process per file: a running sink holds an advisory lock on a file beside the database, which the system frees when the process ends, however it ends.
//!
//! Why: the write lock of SQLite belongs to a transaction. Two processes that share a group on one file would fence each other by turns and wait for each other's
//! commits, and a frozen one could not be told from a slow one.
//!
//! The file also takes the one word that the database cannot take: why nothing can be written into it. Like the states in its rows it tells what was so last, also of a
//! process that was killed.
//!
//! Must not: open the database or its log by any other means than SQLite. Closing such a descriptor would drop SQLite's own locks of the whole process.

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions, TryLockError};
use std::io::{Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::{Duration, Instant};

use oncesink_engine::{Class, Failure};

/// Locks of this process, by the canonical path of the database.
static HELD: Mutex<BTreeMap<PathBuf, Weak<ProcessLock>>> = Mutex::new(BTreeMap::new());

/// Another store of this process may be about to let go.
const OWN_PATIENCE: Duration = Duration::from_secs(1);
const PAUSE: Duration = Duration::from_millis(5);

/// Held while it lives.
pub(super) struct ProcessLock {
    /// Closing it frees the lock.
    file: Mutex<File>,
    name: String,
    /// Whether a word stands behind the name.
    speaks: AtomicBool,
}

impl ProcessLock {
    /// Says why nothing can be written into the database.
    pub(super) fn say(&self, word: &str) {
        self.speaks.store(true, Ordering::SeqCst);
        self.write(&word.replace('\n', " "));
    }

    /// Something was written into it.
    pub(super) fn unsay(&self) {
        if self.speaks.swap(false, Ordering::SeqCst) {
            self.write("");
        }
    }

    fn write(&self, word: &str) {
        let mut file = self.file.lock().unwrap_or_else(PoisonError::into_inner);
        if let Err(error) = write_lines(&mut file, &self.name, word) {
            tracing::debug!(
                "the reason why the database is not writable could not be written to the lock file: {error}"
            );
        }
    }
}

/// The file that is locked.
fn side_file(database: &Path) -> PathBuf {
    let mut name = database.as_os_str().to_owned();
    name.push("-oncesink");
    name.into()
}

/// What the lock file says of its holder.
pub(super) fn holder(database: &Path) -> Option<String> {
    let path = std::fs::canonicalize(database).ok()?;
    let text = std::fs::read_to_string(side_file(&path)).ok()?;
    let line = text.lines().next()?.trim();
    (!line.is_empty()).then(|| line.to_owned())
}

/// Why its holder could write nothing into the database when it tried last; none where it could.
pub(super) fn word(database: &Path) -> Option<String> {
    let path = std::fs::canonicalize(database).ok()?;
    let text = std::fs::read_to_string(side_file(&path)).ok()?;
    let line = text.lines().nth(1)?.trim();
    (!line.is_empty()).then(|| line.to_owned())
}

/// How this process is named there.
fn myself() -> String {
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").ok();
    let host = host.as_deref().map_or("unknown", str::trim);
    format!("process {} on {host}", std::process::id())
}

/// Takes the lock, or joins the other stores of this process that hold it.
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
        let mine = holder.as_deref().is_some_and(|holder| holder.starts_with(&myself()));
        if !mine || began.elapsed() > OWN_PATIENCE {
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

/// Takes the lock if nobody has it.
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
    let name = format!("{}, since {}", myself(), jiff::Timestamp::now().strftime("%Y-%m-%dT%H:%M:%SZ"));
    write_lines(&mut file, &name, "").map_err(failed)?;
    Ok(Some(ProcessLock { file: Mutex::new(file), name, speaks: AtomicBool::new(false) }))
}

/// Over what is there, so that a full disk has room for it.
fn write_lines(file: &mut File, name: &str, word: &str) -> std::io::Result<()> {
    let text = format!("{name}\n{word}\n");
    file.seek(SeekFrom::Start(0))?;
    file.write_all(text.as_bytes())?;
    file.set_len(text.len() as u64)
}
