//! Finds the commit that `--version` tells.
//!
//! Must not: watch `.git`. Each run of this script builds the library and the whole suite anew, so it runs only when sources change. A build in a
//! working tree thus tells where that tree stood at their last change.

use std::path::Path;
use std::process::Command;

/// Names the commit, for packages and for sources without their repository.
const GIVEN: &str = "ONCESINK_COMMIT";
/// Of a commit's hash.
const DIGITS: usize = 12;

fn main() {
    println!("cargo::rerun-if-env-changed={GIVEN}");
    let given = std::env::var(GIVEN).ok().filter(|commit| !commit.is_empty());
    let commit = given.or_else(of_the_crate).or_else(of_the_repository);
    println!("cargo::rustc-env=BUILT_FROM={}", commit.as_deref().unwrap_or("unknown commit"));
}

/// As `cargo package` wrote it down.
fn of_the_crate() -> Option<String> {
    let note = std::fs::read_to_string(".cargo_vcs_info.json").ok()?;
    named(note.split_once("\"sha1\": \"")?.1, note.contains("\"dirty\": true"))
}

fn of_the_repository() -> Option<String> {
    // Or git would answer for a repository that a copy of the sources happens to lie in.
    if !Path::new(".git").exists() {
        return None;
    }
    let sources = sources();
    for source in &sources {
        println!("cargo::rerun-if-changed={source}");
    }
    let changes = git(&["status", "--porcelain", "--"], &sources)?;
    named(&git(&["rev-parse", "HEAD"], &[])?, !changes.is_empty())
}

/// What the program is made of.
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

fn named(hash: &str, is_changed: bool) -> Option<String> {
    Some(format!("{}{}", hash.get(..DIGITS)?, if is_changed { "-dirty" } else { "" }))
}
