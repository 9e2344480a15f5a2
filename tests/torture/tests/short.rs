//! Injects the common kinds of fault for three minutes, with a fixed seed.

use std::process::Command;

use oncesink_test_support::process::sibling;

/// The command must already be built, as it is after a build of the workspace.
#[test]
fn three_minutes_of_faults_harm_only_the_controls() {
    let status = Command::new(sibling("examples/torture")).args(["--minutes", "3", "--seed", "8"]).status();
    assert!(status.expect("running the harness").success(), "see the lines above");
}
