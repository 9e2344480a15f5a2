//! The transaction that covers both lines and offsets. It collects lines in memory and writes them to a new
//! data file. It is committed when a manifest names that file.

use std::path::PathBuf;
use std::sync::Arc;

use oncesink::store::Step;
use oncesink::{Class, CommitFailure, Failure, Uuid};

use super::directory::{Directory, ManifestWriteError};
use super::manifest::{DataFile, ManifestAdditions, StoredDeadLetter, now};

/// The equivalent of a database connection. A directory needs no connection, so this is only an id and a
/// handle to the directory.
pub(super) struct Session {
    pub(super) number: Uuid,
    pub(super) directory: Arc<Directory>,
}

/// An open transaction.
pub(super) struct Tx {
    pub(super) session: Session,
    pub(super) steps: Vec<Step>,
    pub(super) letters: Vec<StoredDeadLetter>,
    lines: Vec<u8>,
    count: u64,
    file: Option<UncommittedFile>,
}

/// A data file that no manifest names yet. It is deleted if its transaction does not commit.
struct UncommittedFile {
    directory: Arc<Directory>,
    file: DataFile,
    path: PathBuf,
    /// Whether to keep the file, because a manifest names it or may name it.
    kept: bool,
}

impl Drop for UncommittedFile {
    fn drop(&mut self) {
        if !self.kept {
            // If the removal fails or never runs, readers ignore the file and the next startup removes it.
            let _ = self.directory.disk.remove(&self.path);
        }
    }
}

impl Tx {
    pub(super) fn new(session: Session) -> Self {
        Self { session, steps: Vec::new(), letters: Vec::new(), lines: Vec::new(), count: 0, file: None }
    }

    /// Appends a line, which must not contain a line break.
    pub(super) fn line(&mut self, line: &[u8]) {
        self.lines.extend_from_slice(line);
        self.lines.push(b'\n');
        self.count += 1;
    }

    /// Returns the number of committed lines in the directory.
    pub(super) fn lines_before(&self) -> Result<u64, Failure> {
        Ok(self.session.directory.newest()?.lines)
    }

    /// Writes the lines to a new file and syncs it. The file name contains the owner's token, so that garbage
    /// collection can check whether the file may still be committed.
    pub(super) fn write_data_file(&mut self) -> Result<(), Failure> {
        if self.lines.is_empty() {
            return Ok(());
        }
        let Some(step) = self.steps.first() else {
            return Err(Failure::fatal("lines were written in a transaction that advances no offset"));
        };
        let name = format!("{}-{}.jsonl", step.fence.token, Uuid::new_v4());
        let directory = Arc::clone(&self.session.directory);
        let path = directory.data_file(&name);
        let file = DataFile { name, lines: self.count };
        let uncommitted = self.file.insert(UncommittedFile { directory, file, path, kept: false });
        let disk = &uncommitted.directory.disk;
        let folder = uncommitted.path.parent().unwrap_or(&uncommitted.path);
        let written = disk.write(&uncommitted.path, &self.lines).and_then(|()| disk.sync_folder(folder));
        self.lines = Vec::new();
        written.map_err(|error| super::directory::failed(&uncommitted.path, error))
    }

    /// Creates the manifest that names the data file and advances the offsets. Every partition must still
    /// have our fence and the expected offset. This is checked against the newest manifest, not the one that
    /// the transaction saw when it began.
    pub(super) fn commit(mut self, group: &str) -> Result<Session, CommitFailure> {
        self.write_data_file().map_err(CommitFailure::RolledBack)?;
        let directory = Arc::clone(&self.session.directory);
        let file = self.file.as_ref().map(|uncommitted| uncommitted.file.clone());
        let made = directory.update_manifest(|next| {
            for step in &self.steps {
                let row = next.row_mut(group, &step.place);
                let row = row.filter(|row| row.fence() == step.fence && row.offset == step.interval.from);
                let Some(row) = row else { return Err(step.place.clone()) };
                row.offset = step.interval.to;
                row.leader_epoch = step.end.leader_epoch;
                row.timestamp = step.end.timestamp.or(row.timestamp);
                row.updated_at = now();
            }
            next.lines += self.count;
            next.added = ManifestAdditions {
                file: file.clone(),
                dead_letters: self.letters.clone(),
                events: Vec::new(),
            };
            Ok(())
        });
        if let Some(uncommitted) = &mut self.file {
            uncommitted.kept = matches!(made, Ok(Ok(())) | Err(ManifestWriteError::InDoubt(_)));
        }
        match made {
            Ok(Ok(())) => Ok(self.session),
            Ok(Err(place)) => {
                let message = format!("{place} was taken over while the transaction ran");
                Err(CommitFailure::RolledBack(Failure::new(Class::Transient, message)))
            }
            Err(ManifestWriteError::NotWritten(failure)) => Err(CommitFailure::RolledBack(failure)),
            Err(ManifestWriteError::InDoubt(failure)) => Err(CommitFailure::InDoubt(failure)),
        }
    }
}
