//! Writes the files with the SQL of a repair, and with the SQL that reverses it.
//!
//! Invariants: only their owner can read the files, because they contain rows. The statements that reverse a
//! transaction are on disk before it commits.

use std::fs::File;
use std::io::{self, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use oncesink_engine::Failure;
use tempfile::NamedTempFile;

const REPAIR_HEADER: &str = "\
-- This script was written by oncesink verify --repair. It does not notice newer records, so the sink
-- must stay paused from before the script was written until it has run. Run it only once.
-- Use psql with -v ON_ERROR_STOP=1, and sqlite3 with -bail, so that an error ends the script.
";

const REVERSE_HEADER: &str = "\
-- This script reverses a repair by oncesink verify, but not what triggers did during that repair.
-- Pause the sink, and run the script only once.
-- Use psql with -v ON_ERROR_STOP=1, and sqlite3 with -bail, so that an error ends the script.
";

const UNFINISHED_HEADER: &str = "\
-- The repair has not finished. The last transaction below may not have been committed. Remove it if
-- oncesink events shows fewer transactions. If a constraint fails, run them from the last to the first.
";

/// A container with a read-only file system can still write here.
const SHARED_MEMORY: &str = "/dev/shm";

fn transaction<'s>(start: &str, statements: impl Iterator<Item = &'s String>) -> String {
    let mut text = start.to_owned();
    statements.for_each(|statement| text.extend([statement, ";\n"]));
    text + "COMMIT;\n"
}

/// Returns a private file with this text, which can be renamed to `path`.
fn draft(path: &Path, text: &str) -> io::Result<NamedTempFile> {
    let mut file = NamedTempFile::new_in(path.parent().unwrap_or(path))?;
    file.write_all(text.as_bytes())?;
    file.as_file().sync_all()?;
    Ok(file)
}

/// Saves the statements of a repair in a new file.
pub(super) fn save_repair(path: &Path, start: &str, statements: &[String]) -> Result<(), Failure> {
    let text = REPAIR_HEADER.to_owned() + &transaction(start, statements.iter());
    let saved = draft(path, &text).and_then(|file| Ok(file.persist_noclobber(path)?));
    saved.map(drop).map_err(|error| {
        Failure::fatal(format!("cannot create {}: {}. Give --sql another path", path.display(), error.kind()))
    })
}

/// The file that reverses a repair. It grows by one transaction at a time, and is put in order at the end.
pub(super) struct ReverseScript {
    file: File,
    path: PathBuf,
    /// The statements that begin a transaction.
    pub(super) start: String,
    /// The statements of each transaction, with the position in the file at which they begin.
    transactions: Vec<(u64, Vec<String>)>,
}

impl ReverseScript {
    /// Creates the file in the chosen directory, or else in the first default directory that is writable.
    pub(super) fn create(chosen: Option<&Path>, start: String) -> Result<Self, Failure> {
        let directories = match chosen {
            Some(chosen) => vec![chosen.to_owned()],
            None => vec![PathBuf::from("."), std::env::temp_dir(), PathBuf::from(SHARED_MEMORY)],
        };

        let mut errors = Vec::new();
        for directory in directories {
            match Self::create_in(&directory) {
                Ok((file, path)) => {
                    if errors.is_empty() {
                        tracing::info!("saving the SQL that reverses the repair in {}", path.display());
                    } else {
                        tracing::warn!(
                            "the working directory is not writable, so the SQL that reverses the repair is saved \
                             in {}. Use --reverse-dir to keep it in a lasting place",
                            path.display()
                        );
                    }
                    return Ok(Self { file, path, start, transactions: Vec::new() });
                }
                Err(error) => errors.push(format!("{} ({})", directory.display(), error.kind())),
            }
        }

        Err(Failure::fatal(format!(
            "nothing was changed, because the SQL that reverses the repair cannot be saved in {}. Give \
             --reverse-dir a writable directory",
            errors.join(", ")
        )))
    }

    fn create_in(directory: &Path) -> io::Result<(File, PathBuf)> {
        let directory = directory.canonicalize()?;
        let prefix = format!("oncesink-reverse-{}-", UNIX_EPOCH.elapsed().unwrap_or_default().as_secs());
        let mut file = tempfile::Builder::new().prefix(&prefix).suffix(".sql").tempfile_in(&directory)?;
        write!(file, "{REVERSE_HEADER}{UNFINISHED_HEADER}")?;
        // Not every file system can synchronize a directory.
        let _ = File::open(&directory).and_then(|directory| directory.sync_all());
        Ok(file.keep()?)
    }

    /// Saves the statements that reverse one transaction. They are given in the order of its corrections.
    pub(super) fn append(&mut self, statements: Vec<String>) -> Result<(), Failure> {
        let text = transaction(&self.start, statements.iter().rev());
        let position = self.file.seek(SeekFrom::End(0)).map_err(|error| self.failure(&error))?;
        self.transactions.push((position, statements));
        if let Err(error) = self.file.write_all(text.as_bytes()).and_then(|()| self.file.sync_all()) {
            self.remove_last()?;
            return Err(self.failure(&error));
        }
        Ok(())
    }

    /// Removes the last transaction, which was rolled back.
    pub(super) fn remove_last(&mut self) -> Result<(), Failure> {
        let Some((position, _)) = self.transactions.pop() else { return Ok(()) };
        self.file.set_len(position).map_err(|error| self.failure(&error))
    }

    /// Ends the script with the result of the repair, and adds the path of the file. After a success, the file
    /// has one transaction that begins with the last correction. A file without statements is removed.
    pub(super) fn finish<T>(self, result: Result<T, Failure>) -> Result<(T, Option<String>), Failure> {
        if self.transactions.is_empty() {
            std::fs::remove_file(&self.path).map_err(|error| self.failure(&error))?;
            return Ok((result?, None));
        }
        let path = self.path.display().to_string();
        let value = result.map_err(|failure| {
            failure.context(&format!("the repair has ended early, and {path} reverses what it has changed"))
        })?;
        let statements = self.transactions.iter().flat_map(|(_, statements)| statements).rev();
        let text = REVERSE_HEADER.to_owned() + &transaction(&self.start, statements);
        let replaced = draft(&self.path, &text).and_then(|file| Ok(file.persist(&self.path)?));
        if let Err(error) = replaced {
            tracing::warn!("{path} is complete, but its transactions could not be merged: {error}");
        }
        Ok((value, Some(path)))
    }

    fn failure(&self, error: &io::Error) -> Failure {
        Failure::fatal(format!(
            "cannot write {}: {error}. Give --reverse-dir another directory",
            self.path.display()
        ))
    }
}
