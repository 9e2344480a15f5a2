//! The files that the demo creates in the working directory: two databases, the sink's configuration and the
//! log of the child processes.
//!
//! Invariant: an existing file is replaced only if a demo created it, and only one demo at a time runs in a
//! directory.

use std::fs::{File, OpenOptions};
use std::io::Write;
use std::path::Path;

use super::tables;
use super::workload::{DemoTable, DemoWorkload};
use crate::exit::CliError;

/// The database that oncesink writes.
pub(super) const DATABASE: &str = "demo.db";
/// The database that the naive consumer writes.
pub(super) const NAIVE_DATABASE: &str = "demo-naive.db";
/// The configuration file of the sink.
pub(super) const CONFIGURATION: &str = "demo.toml";
/// The file that receives the output of the child processes.
pub(super) const LOG: &str = "demo.log";

/// How long the consumer group waits for a member that was killed, in milliseconds.
pub(super) const SESSION_MS: u32 = 500;

/// The suffixes of a database file and of the files that SQLite and the sink create next to it.
const FILE_SUFFIXES: [&str; 4] = ["", "-wal", "-shm", "-oncesink"];
const HEADER_COMMENT: &str = "# Written by `oncesink demo`, and by the next one again.";

/// The files of one demo run. A lock keeps other demos from using them until this value is dropped.
pub(super) struct DemoFiles {
    _lock: File,
}

fn failed(name: &str, error: &std::io::Error) -> CliError {
    CliError::preflight(format!("{name}: {error}"))
}

fn foreign_file_error(name: &str) -> CliError {
    CliError::preflight(format!(
        "{name} already exists and was not created by the demo. Run the demo in another directory"
    ))
}

impl DemoFiles {
    /// Creates the files, and replaces those of an earlier demo.
    pub(super) fn prepare(load: &DemoWorkload) -> Result<Self, CliError> {
        let text = match oncesink::internal::read_text(Path::new(CONFIGURATION)) {
            Ok(text) => text,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => String::new(),
            Err(error) => return Err(failed(CONFIGURATION, &error)),
        };
        if !text.is_empty() && !text.starts_with(HEADER_COMMENT) {
            return Err(foreign_file_error(CONFIGURATION));
        }

        for name in [DATABASE, NAIVE_DATABASE] {
            if Path::new(name).exists() && !tables::is_marked(Path::new(name))? {
                return Err(foreign_file_error(name));
            }
        }

        // The log has no mark of its own. It belongs to a demo if the demo's other files are there too.
        let has_earlier_demo = !text.is_empty() || Path::new(DATABASE).exists();
        if has_log_content() && !has_earlier_demo {
            return Err(foreign_file_error(LOG));
        }

        let lock = OpenOptions::new().create(true).append(true).open(CONFIGURATION);
        let lock = lock.map_err(|error| failed(CONFIGURATION, &error))?;
        lock.try_lock().map_err(|_| CliError::preflight("another demo is running in this directory"))?;

        for (name, table) in [DATABASE, NAIVE_DATABASE].into_iter().zip(&load.tables) {
            for suffix in FILE_SUFFIXES {
                remove(&format!("{name}{suffix}"))?;
            }
            tables::create(Path::new(name), table)?;
        }
        // An empty log is kept, because the shell may have just redirected the demo's own output to it.
        if has_log_content() {
            remove(LOG)?;
        }
        Ok(Self { _lock: lock })
    }

    /// Writes the sink's configuration file.
    pub(super) fn configure(&self, text: &str) -> Result<(), CliError> {
        // Overwrite the file in place, because the lock is held on this file and not on its name.
        let written = OpenOptions::new().write(true).truncate(true).open(CONFIGURATION);
        written
            .and_then(|mut file| file.write_all(text.as_bytes()))
            .map_err(|error| failed(CONFIGURATION, &error))
    }

    /// Opens the log file for appending, so that a child process can write to it.
    pub(super) fn log(&self) -> Result<File, CliError> {
        OpenOptions::new().create(true).append(true).open(LOG).map_err(|error| failed(LOG, &error))
    }
}

/// Returns the text of the sink's configuration file.
pub(super) fn configuration(
    brokers: &str,
    batch: i64,
    DemoTable { name, .. }: DemoTable,
    section: &str,
) -> String {
    format!(
        "{HEADER_COMMENT}
[kafka]
brokers = \"{brokers}\"
# The demo kills the sink every second or two. By default, a group waits 10 s for a dead member.
session.timeout.ms = \"{SESSION_MS}\"
# The embedded broker delays an empty fetch response for the whole of this time.
fetch.wait.max.ms = \"20\"

[http]
listen = \"127.0.0.1:0\"

[sinks.{name}]
topics = [\"{name}\"]
batch = {{ rows = {batch} }}
target = {{ kind = \"sqlite\", url = \"sqlite:{DATABASE}\" }}
{section}"
    )
}

fn has_log_content() -> bool {
    std::fs::metadata(LOG).is_ok_and(|log| log.len() > 0)
}

fn remove(name: &str) -> Result<(), CliError> {
    match std::fs::remove_file(name) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(failed(name, &error)),
        _ => Ok(()),
    }
}
