//! The requirements of installation that can be tested without a package. `scripts/installed` tests packages.

use std::process::Command;

use oncesink_test_support::documents::{Page, root};
use serde_json::Value;

const ONCESINK: &str = env!("CARGO_BIN_EXE_oncesink");

fn printed(program: &str, arguments: &[&str]) -> String {
    let output = Command::new(program).args(arguments).current_dir(root()).output().expect(program);
    assert!(output.status.success(), "{program} {arguments:?}: {output:?}");
    String::from_utf8_lossy(&output.stdout).trim_end().to_owned()
}

/// Returns the packages of a workspace, as `cargo metadata` describes them.
fn packages(manifest: &str) -> Vec<Value> {
    let arguments = ["metadata", "--format-version=1", "--no-deps", "--manifest-path", manifest];
    let workspace: Value = serde_json::from_str(&printed(env!("CARGO"), &arguments)).unwrap();
    workspace["packages"].as_array().unwrap().clone()
}

fn published_packages() -> Vec<Value> {
    let mut published = [packages("Cargo.toml"), packages("adapters/Cargo.toml")].concat();
    published.retain(|package| package["publish"].is_null());
    assert!(published.len() >= 11, "{} packages are published", published.len());
    published
}

/// With a second binary, `cargo install --git` would need a package name.
#[test]
fn the_command_is_the_only_binary_of_the_repository() {
    let packages = packages("Cargo.toml");
    let targets = packages.iter().flat_map(|package| package["targets"].as_array().unwrap());
    let binaries =
        Vec::from_iter(targets.filter(|target| target["kind"][0] == "bin").map(|bin| &bin["name"]));

    assert_eq!(binaries, ["oncesink"]);
}

/// Our crates use each other's internal items, and a published requirement cannot be corrected.
#[test]
fn published_crates_require_the_exact_version_of_each_other() {
    let published = published_packages();
    let is_ours = |dependency: &&Value| published.iter().any(|package| package["name"] == dependency["name"]);
    let exact = concat!("=", env!("CARGO_PKG_VERSION"));

    for package in &published {
        for dependency in package["dependencies"].as_array().unwrap().iter().filter(is_ours) {
            // `cargo publish` drops a development dependency that has no version.
            let is_dropped = dependency["kind"] == "dev" && dependency["req"] == "*";
            assert!(is_dropped || dependency["req"] == exact, "{} has {dependency}", package["name"]);
        }
    }
}

#[test]
fn published_crates_have_keywords_and_categories() {
    for package in published_packages() {
        for field in ["keywords", "categories"] {
            // crates.io accepts at most five of each.
            let count = package[field].as_array().unwrap().len();
            assert!((1..=5).contains(&count), "{} has {count} {field}", package["name"]);
        }
    }
}

#[test]
fn an_installed_command_has_no_testing_feature() {
    let arguments =
        ["tree", "--package=oncesink-cli", "--edges=normal", "--prefix=none", "--format={lib} {f}"];
    let crates = printed(env!("CARGO"), &arguments);

    let ours = Vec::from_iter(crates.lines().filter(|line| line.starts_with("oncesink")));
    assert!(ours.iter().any(|line| line.contains("verify")), "{crates}");
    assert!(!ours.iter().any(|line| line.contains("testing")), "{ours:#?}");
}

/// Builds an empty program with the command's name and profiles, because the command would take too long.
#[test]
#[ignore = "slow"]
fn optimized_builds_have_symbols_only_with_the_option_in_the_manual() {
    const KEEP_SYMBOLS: &str = "--config profile.release.package.oncesink-cli.strip=false";
    assert!(Page::read("docs/contributing/benchmarks.md").text.contains(KEEP_SYMBOLS));

    let ours = std::fs::read_to_string(root().join("Cargo.toml")).unwrap();
    let profiles = &ours[ours.find("[profile.release]").unwrap()..ours.find("[package]").unwrap()];
    let folder = tempfile::tempdir().unwrap();
    let manifest = folder.path().join("Cargo.toml");
    let package = "[package]\nname = 'oncesink-cli'\nedition = '2024'\n[workspace]";
    std::fs::write(&manifest, format!("{package}\n{profiles}")).unwrap();
    std::fs::create_dir(folder.path().join("src")).unwrap();
    std::fs::write(folder.path().join("src/main.rs"), "fn main() {}").unwrap();

    let has_symbols = |profile: &str, options: &str| {
        let target = folder.path().join("target");
        let mut arguments =
            vec!["build", "--profile", profile, "--manifest-path", manifest.to_str().unwrap()];
        arguments.extend(["--target-dir", target.to_str().unwrap()]);
        arguments.extend(options.split_whitespace());
        printed(env!("CARGO"), &arguments);

        let binary = target.join(profile).join("oncesink-cli");
        printed("nm", &[binary.to_str().unwrap()]).contains("oncesink_cli")
    };
    assert!(!has_symbols("release", ""));
    assert!(!has_symbols("dist", ""));
    assert!(has_symbols("release", KEEP_SYMBOLS));
}

#[test]
fn version_names_a_commit_of_the_repository() {
    let line = printed(ONCESINK, &["--version"]);
    let commit = line.strip_prefix(concat!("oncesink ", env!("CARGO_PKG_VERSION"), " ("));
    let commit = commit.and_then(|rest| rest.strip_suffix(')')).expect(&line);

    if let Some(given) = option_env!("ONCESINK_COMMIT") {
        assert_eq!(commit, given);
    } else if root().join(".git").exists() {
        assert_eq!(printed("git", &["cat-file", "-t", commit.trim_end_matches("-dirty")]), "commit");
    } else {
        assert_eq!(commit, "unknown commit");
    }
}

#[test]
fn bash_completes_a_flag_of_a_subcommand() {
    let typed = r#"source <("$0" completions bash)
        COMP_WORDS=(oncesink run --un) COMP_CWORD=2
        _oncesink oncesink --un run
        echo "${COMPREPLY[@]}""#;
    assert_eq!(printed("bash", &["-c", typed, ONCESINK]), "--until-end");
}

#[test]
fn bash_offers_file_names_only_for_paths() {
    let completed = |command: &str, option: &str| {
        let typed = format!(
            r#"source <("$0" completions bash)
            COMP_WORDS=(oncesink {command} {option} "") COMP_CWORD=3
            _oncesink oncesink "" {option}
            echo "${{COMPREPLY[@]}}""#
        );
        printed("bash", &["-c", &typed, ONCESINK])
    };
    assert_eq!(completed("reset", "--to"), "earliest latest stored copy");
    assert_eq!(completed("skip", "--expect"), "");
    assert!(completed("test", "--records").contains("Cargo.toml"));
}
