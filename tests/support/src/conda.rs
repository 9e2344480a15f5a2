//! Installs server versions that the system lacks from conda-forge into the cache.
//!
//! Some programs depend on their installation path, so the folder is never renamed. The cache entry links to
//! it.

use std::fs;
use std::io::Write;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::cache;

/// Returns whether `micromamba` is on the search path.
pub(crate) fn is_available() -> bool {
    crate::programs::find("micromamba").is_some()
}

/// Returns the folder with the programs of the newest release of `version`, such as `8.4`. `otherwise` is the
/// advice for a user who has no `micromamba`.
pub(crate) fn programs(package: &str, version: &str, otherwise: &str) -> PathBuf {
    programs_with(package, version, &[], otherwise)
}

/// Like [`programs`], with more packages in the same installation.
pub(crate) fn programs_with(package: &str, version: &str, extras: &[&str], otherwise: &str) -> PathBuf {
    let name = [&[package, version], extras].concat().join("-");
    let installed = cache::entry(&name, |link| {
        // Unlike `eprintln!`, this is not captured by the test harness.
        let notice = format!("installing from conda-forge: {package} {version}\n");
        std::io::stderr().write_all(notice.as_bytes()).expect("writing to standard error");

        let home = cache::folder().join("conda").join(&name);
        if home.exists() {
            fs::remove_dir_all(&home).expect("removing an incomplete installation");
        }
        install(&format!("{package}={version}"), extras, &home, otherwise);
        symlink(&home, link).expect("linking to an installed server");
    });
    installed.join("bin")
}

fn install(what: &str, extras: &[&str], home: &Path, otherwise: &str) {
    // All installations share micromamba's cache of packages.
    let _lock = cache::lock("micromamba");

    let mut micromamba = Command::new("micromamba");
    micromamba.args(["create", "-y", "-q", "-c", "conda-forge", "-p"]).arg(home).arg(what).args(extras);
    let output = micromamba.stdin(Stdio::null()).output().unwrap_or_else(|error| {
        panic!("{what} is installed from conda-forge with micromamba, which cannot be run: {error}. Install it, or {otherwise}")
    });
    assert!(
        output.status.success(),
        "micromamba cannot install {what}:\n{}{}\nFix that, or {otherwise}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
}
