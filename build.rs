//! Finds the commit that `--version` prints.
//!
//! This script must not watch `.git`, because each run rebuilds the library and the whole test suite. It runs
//! only when the sources change, so a build in a working tree reports the commit at their last change.

use std::path::Path;
use std::process::Command;

/// The variable that names the commit for packages and for sources without a repository.
const COMMIT_VARIABLE: &str = "ONCESINK_COMMIT";
/// The length of the abbreviated commit hash.
const DIGITS: usize = 12;

fn main() {
    println!("cargo::rerun-if-env-changed={COMMIT_VARIABLE}");
    let given = std::env::var(COMMIT_VARIABLE).ok().filter(|commit| !commit.is_empty());
    let commit = given.or_else(commit_from_package).or_else(commit_from_git);
    println!("cargo::rustc-env=BUILT_FROM={}", commit.as_deref().unwrap_or("unknown commit"));
}

/// Reads the commit that `cargo package` recorded.
fn commit_from_package() -> Option<String> {
    let vcs_info = std::fs::read_to_string(".cargo_vcs_info.json").ok()?;
    format_commit(vcs_info.split_once("\"sha1\": \"")?.1, vcs_info.contains("\"dirty\": true"))
}

fn commit_from_git() -> Option<String> {
    // Without this check, git would describe any repository that happens to contain a copy of the sources.
    if !Path::new(".git").exists() {
        return None;
    }

    let sources = sources();
    for source in &sources {
        println!("cargo::rerun-if-changed={source}");
    }

    let changes = git(&["status", "--porcelain", "--"], &sources)?;
    format_commit(&git(&["rev-parse", "HEAD"], &[])?, !changes.is_empty())
}

/// Returns the paths from which the program is built.
fn sources() -> Vec<String> {
    let fixed =
        ["Cargo.toml", "Cargo.lock", "src", "framework/src", "framework/engine/src", "framework/mapping/src"];
    let connectors = std::fs::read_dir("connectors").into_iter().flatten().flatten();
    let connectors = connectors
        .flat_map(|entry| ["src", "migrations"].map(|name| entry.path().join(name)))
        .filter(|path| path.exists());
    connectors.map(|path| path.display().to_string()).chain(fixed.map(String::from)).collect()
}

fn git(arguments: &[&str], paths: &[String]) -> Option<String> {
    let output = Command::new("git").arg("--no-optional-locks").args(arguments).args(paths).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).into_owned())
}

fn format_commit(hash: &str, is_dirty: bool) -> Option<String> {
    Some(format!("{}{}", hash.get(..DIGITS)?, if is_dirty { "-dirty" } else { "" }))
}
