//! Gives a child process its own wall clock, which a test can move.
//!
//! libfaketime fakes the wall clock and leaves the monotonic clock alone, as setting a real clock does.
//! Unlike a real jump, it does not lengthen a wait on the wall clock that is already in progress.

use std::fs;

use crate::process::{Launch, Process};
use crate::programs;

/// The file in the child's working folder that holds the clock offset.
const FILE: &str = "clock";

impl Launch {
    /// Gives the child its own wall clock, which is correct until [`Process::set_clock`] is called.
    ///
    /// # Panics
    /// When libfaketime is not installed.
    pub fn with_clock(self) -> Self {
        let launch = self.file(FILE, "+0h").env("FAKETIME_TIMESTAMP_FILE", FILE);
        let launch = launch.env("FAKETIME_CACHE_DURATION", "1").env("FAKETIME_DONT_FAKE_MONOTONIC", "1");
        launch.env("LD_PRELOAD", &library())
    }
}

impl Process {
    /// Offsets the child's clock from the real time by `hours`. This takes effect within a second.
    pub fn set_clock(&self, hours: i64) {
        let next = self.folder().join("next");
        // The file is replaced atomically, so that the child never reads part of it.
        fs::write(&next, format!("{hours:+}h"))
            .and_then(|()| fs::rename(next, self.folder().join(FILE)))
            .expect("setting a child's clock");
    }
}

/// Asks the `faketime` command for the thread-safe library, whose path differs between distributions.
fn library() -> String {
    programs::probe(&programs::require("faketime"), &["-m", "-f", "+0", "printenv", "LD_PRELOAD"])
        .expect("asking faketime for its library")
}
