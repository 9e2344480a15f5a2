//! The command opens the data that earlier versions have stored, and keeps the interface of the last release.
//! `tests/compatibility` has the recordings, and its README describes them.

mod answers;
mod chart;
mod command;
mod events;
mod monitor;
mod moved;
mod moving;
mod offline;
mod operations;
mod pattern;
mod place;
mod purged;
mod remembered;
mod schema;
mod session;
mod stored;
mod stray_commit;
mod takeover;
mod target;

use std::path::{Path, PathBuf};

/// Returns the path of a file or a folder in `tests/compatibility`.
fn recorded(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compatibility").join(name)
}

/// Returns the name of the version that `scripts/record` is recording.
fn version_to_record() -> Option<String> {
    std::env::var("ONCESINK_RECORD").ok()
}
