//! Finds the process that holds SQLite's write lock, for error messages.
//!
//! It reads only the kernel's list of locks. It must never open the database, its log or its index; see
//! `lock.rs`.

use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// The offset of the byte in the WAL index that SQLite locks for writing.
const WRITE_LOCK: u64 = 120;
/// How many times the kernel's list of locks is read before giving up.
const READ_ATTEMPTS: u32 = 4;

/// Describes the process that currently holds the write lock, according to `/proc/locks`. Only Linux has
/// such a list.
pub(super) fn write_lock_holder(database: &Path) -> Option<String> {
    if !cfg!(target_os = "linux") {
        return None;
    }
    let path = std::fs::canonicalize(database).ok()?;
    let mut index = path.into_os_string();
    index.push("-shm");
    let inode = std::fs::metadata(index).ok()?.ino();
    let look =
        || std::fs::read_to_string("/proc/locks").ok()?.lines().find_map(|line| holder_in(line, inode));
    // The kernel returns a long list in pieces, and can skip entries if locks are released in between.
    let pid = (0..READ_ATTEMPTS).find_map(|_| look())?;
    if pid == u64::from(std::process::id()) {
        return Some("this process itself".to_owned());
    }
    let name = std::fs::read_to_string(format!("/proc/{pid}/comm")).ok();
    Some(match name.as_deref().map(str::trim) {
        Some(name) if !name.is_empty() => format!("process {pid} ({name})"),
        _ => format!("process {pid}"),
    })
}

/// Returns the process id if a line such as `3: POSIX ADVISORY WRITE 4711 08:01:1234 120 120` covers the
/// write lock.
fn holder_in(line: &str, inode: u64) -> Option<u64> {
    let mut words = line.split_whitespace().skip(1);
    if words.next()? != "POSIX" {
        return None;
    }
    if words.nth(1)? != "WRITE" {
        return None;
    }
    let pid = words.next()?.parse().ok()?;
    let of: u64 = words.next()?.rsplit(':').next()?.parse().ok()?;
    let first: u64 = words.next()?.parse().ok()?;
    let last = words.next()?;
    let covers =
        first <= WRITE_LOCK && (last == "EOF" || last.parse().is_ok_and(|last: u64| WRITE_LOCK <= last));
    (of == inode && covers).then_some(pid)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn holder_of_the_write_lock_is_parsed_from_proc_locks() {
        let held = |line| holder_in(line, 1234);
        assert_eq!(held("3: POSIX  ADVISORY  WRITE 4711 08:01:1234 120 120"), Some(4711));
        assert_eq!(held("3: POSIX  ADVISORY  WRITE 4711 08:01:1234 120 122"), Some(4711));
        for other in [
            "3: POSIX  ADVISORY  WRITE 4711 08:01:1235 120 120",
            "3: POSIX  ADVISORY  READ 4711 08:01:1234 120 120",
            "3: POSIX  ADVISORY  WRITE 4711 08:01:1234 124 124",
            "3: -> POSIX  ADVISORY  WRITE 4711 08:01:1234 120 120",
            "3: FLOCK  ADVISORY  WRITE 4711 08:01:1234 0 EOF",
            "",
        ] {
            assert_eq!(held(other), None, "{other}");
        }
    }
}
