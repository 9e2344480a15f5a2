//! Data folders in the system's temporary folder, whose names carry the pid of their owner.
//!
//! A process removes its own folders. If it is killed, the next process that creates a folder removes them.
//! The folders of a running process are never touched.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Once;

use nix::errno::Errno;
use nix::sys::signal::kill;
use nix::unistd::Pid;

const PREFIX: &str = "oncesink-tests-";

/// A folder that is removed when this value is dropped.
#[derive(Debug)]
pub(crate) struct Workdir(PathBuf);

impl Workdir {
    pub(crate) fn new(label: &str) -> Self {
        Self::within(&std::env::temp_dir(), label)
    }

    /// Creates a folder on a real disk, for a program that behaves differently in `/dev/shm`.
    pub(crate) fn on_disk(label: &str) -> Self {
        Self::within(&on_disk(), label)
    }

    fn within(parent: &Path, label: &str) -> Self {
        crate::panics::record();

        static SWEEP: Once = Once::new();
        SWEEP.call_once(|| {
            remove_abandoned_folders(&std::env::temp_dir());
            remove_abandoned_folders(&on_disk());
        });

        let name = format!("{PREFIX}{}-{}", std::process::id(), crate::unique(label));
        let path = parent.join(name);
        fs::create_dir_all(&path).expect("creating a work folder");
        Self(path)
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for Workdir {
    fn drop(&mut self) {
        // If this fails, a later process removes the folder.
        let _ = fs::remove_dir_all(&self.0);
    }
}

fn on_disk() -> PathBuf {
    let usual = std::env::temp_dir();
    if usual.starts_with("/dev/shm") { "/tmp".into() } else { usual }
}

fn remove_abandoned_folders(parent: &Path) {
    let Ok(entries) = fs::read_dir(parent) else { return };
    for entry in entries.flatten() {
        let name = entry.file_name();
        let owner = name.to_str().and_then(|name| name.strip_prefix(PREFIX)?.split('-').next()?.parse().ok());
        if let Some(owner) = owner
            && kill(Pid::from_raw(owner), None) == Err(Errno::ESRCH)
        {
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}
