//! The requirements of installation that can be tested without a package. `scripts/installed` tests packages.

use std::process::Command;

use oncesink_test_support::documents::root;
use serde_json::Value;

const ONCESINK: &str = env!("CARGO_BIN_EXE_oncesink");

fn printed(program: &str, arguments: &[&str]) -> String {
    let output = Command::new(program).args(arguments).current_dir(root()).output().expect(program);
    assert!(output.status.success(), "{program} {arguments:?}: {output:?}");
    String::from_utf8_lossy(&output.stdout).trim_end().to_owned()
}

/// With a second binary, `cargo install --git` would need a package name.
#[test]
fn the_command_is_the_only_binary_of_the_repository() {
    let mut binaries = Vec::new();
    for manifest in ["Cargo.toml", "tests/released/Cargo.toml"] {
        let arguments = ["metadata", "--format-version=1", "--no-deps", "--manifest-path", manifest];
        let workspace: Value = serde_json::from_str(&printed(env!("CARGO"), &arguments)).unwrap();
        let packages = workspace["packages"].as_array().unwrap().iter();
        let targets = packages.flat_map(|package| package["targets"].as_array().unwrap());
        binaries.extend(targets.filter(|target| target["kind"][0] == "bin").map(|bin| bin["name"].clone()));
    }

    assert_eq!(binaries, ["oncesink"]);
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
