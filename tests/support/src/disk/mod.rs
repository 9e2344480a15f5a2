//! Simulates a full disk for a process that was started with a preloaded library.
//!
//! A small file system would need mount privileges, which containers lack, and a killed test would leave it
//! mounted.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use crate::workdir::Workdir;

/// A simulated disk. While it is full, attempts to grow a file fail with ENOSPC.
#[derive(Debug)]
pub struct Disk {
    folder: Workdir,
}

impl Disk {
    /// Creates a disk for all files whose paths contain `files`. It is not full at first.
    ///
    /// # Panics
    /// When the library cannot be compiled.
    pub fn new(files: &str) -> Self {
        let disk = Self { folder: Workdir::new("disk") };
        let source = disk.folder.path().join("full.c");
        fs::write(&source, include_str!("full.c")).expect("writing the library's source");

        let mut compile = Command::new("cc");
        compile.args(["-shared", "-fPIC", "-O1", "-Wall", "-Werror"]);
        compile
            .arg(format!("-DMARK=\"{}\"", disk.marker_file().display()))
            .arg(format!("-DFILES=\"{files}\""));
        compile.arg(&source).arg("-o").arg(disk.library());
        let output = compile.output().expect("running cc");
        assert!(output.status.success(), "cc: {}", String::from_utf8_lossy(&output.stderr));
        disk
    }

    /// Returns the value for `LD_PRELOAD`.
    pub fn library(&self) -> PathBuf {
        self.folder.path().join("full.so")
    }

    fn marker_file(&self) -> PathBuf {
        self.folder.path().join("is-full")
    }

    /// Makes the disk full.
    pub fn fill(&self) {
        fs::write(self.marker_file(), "").expect("filling the disk");
    }

    /// Makes space available again.
    pub fn free(&self) {
        let _ = fs::remove_file(self.marker_file());
    }
}
