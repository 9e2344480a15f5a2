//! A folder outside the repository that caches jars, the class archive, server programs and database
//! templates.
//!
//! An entry is built under a lock and then renamed to its final path, so concurrent or killed test processes
//! never leave a partial entry.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

/// Returns `$XDG_CACHE_HOME/oncesink-tests`. The default parent is `~/.cache`, or `/var/cache` for root,
/// because a server that drops root privileges cannot read programs in root's home.
pub(crate) fn folder() -> PathBuf {
    let base = match std::env::var_os("XDG_CACHE_HOME") {
        Some(set) if !set.is_empty() => PathBuf::from(set),
        _ if nix::unistd::geteuid().is_root() => PathBuf::from("/var/cache"),
        _ => Path::new(&std::env::var_os("HOME").expect("HOME or XDG_CACHE_HOME must be set")).join(".cache"),
    };
    base.join("oncesink-tests")
}

/// Returns the path of an entry. If the entry is missing, `make` creates it at the path that it is given.
pub(crate) fn entry(name: &str, make: impl FnOnce(&Path)) -> PathBuf {
    let path = folder().join(name);
    if path.exists() {
        return path;
    }

    let parent = path.parent().expect("an entry has a folder");
    fs::create_dir_all(parent).expect("creating the cache folder");
    let _lock = lock(name);

    if !path.exists() {
        let partial = parent.join(crate::unique("half"));
        make(&partial);
        fs::rename(&partial, &path).expect("renaming a cache entry to its final path");
    }
    path
}

/// Waits for the lock with this name, which is held until the file is dropped. Each entry has its own lock,
/// because making one entry can require another.
pub(crate) fn lock(name: &str) -> File {
    let file =
        File::create(folder().join(format!("{name}.lock"))).expect("creating a lock file in the cache");
    file.lock().expect("locking a file in the cache");
    file
}
