//! The file system calls that the exactly-once guarantee depends on.
//!
//! Invariant: a file is synced before it is linked or named in a manifest. Its name is durable only after its
//! folder has been synced too.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::path::Path;
#[cfg(test)]
use std::sync::Arc;

/// Access to the file system. Tests install a hook before each call to kill or freeze an owner there.
#[derive(Clone, Default)]
pub(super) struct Disk {
    #[cfg(test)]
    pub(super) before: Option<Arc<dyn Fn(&'static str) -> io::Result<()> + Send + Sync>>,
}

impl Disk {
    fn about_to(&self, _call: &'static str) -> io::Result<()> {
        #[cfg(test)]
        if let Some(before) = &self.before {
            before(_call)?;
        }
        Ok(())
    }

    /// Creates a file with these bytes and syncs it.
    pub(super) fn write(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        self.about_to("create")?;
        let mut file = OpenOptions::new().write(true).create_new(true).open(path)?;
        self.about_to("write")?;
        file.write_all(bytes)?;
        self.about_to("sync file")?;
        file.sync_all()
    }

    /// Creates the hard link `to` for the file `from`. Returns `false` if the name `to` is taken. A missing
    /// `from` means the same, because `Directory::collect_garbage` removes it only after the name was taken.
    pub(super) fn link(&self, from: &Path, to: &Path) -> io::Result<bool> {
        self.about_to("link")?;
        match fs::hard_link(from, to) {
            Ok(()) => Ok(true),
            Err(error) if matches!(error.kind(), ErrorKind::AlreadyExists | ErrorKind::NotFound) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Makes the names in a folder durable.
    pub(super) fn sync_folder(&self, folder: &Path) -> io::Result<()> {
        self.about_to("sync folder")?;
        File::open(folder)?.sync_all()
    }

    /// Removes a file that no manifest names. A file that is already gone is not an error.
    pub(super) fn remove(&self, path: &Path) -> io::Result<()> {
        self.about_to("remove")?;
        match fs::remove_file(path) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }
}
