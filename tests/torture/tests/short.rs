//! Three minutes of the harness, as a part of all tests: the common kinds of faults, by a schedule that stays the same.

use std::process::Command;

use oncesink_test_support::process::sibling;

/// Needs the command to be built beside it, as a build of the workspace does.
#[test]
fn three_minutes_of_faults_lose_and_double_nothing_and_the_controls_fail() {
    let status = Command::new(sibling("examples/torture")).args(["--minutes", "3", "--seed", "8"]).status();
    assert!(status.expect("running the harness").success(), "see the lines above");
}
