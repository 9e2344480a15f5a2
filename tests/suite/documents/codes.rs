//! The manual lists exactly the reason codes, states and exit codes that the source defines.

use std::collections::BTreeSet;

use oncesink::BadRecord;
use oncesink_test_support::documents::{Page, root};

const PAGE: &str = "docs/reference/reason-codes.md";

/// Returns the code in the first cell of each table row, from a heading up to the next one of its level.
fn documented(page: &str, heading: &str) -> BTreeSet<String> {
    let text = Page::read(page).text;
    let (_, section) = text.split_once(&format!("\n{heading}\n")).expect("the heading");
    let level = heading.split(' ').next().unwrap();
    let section = section.split(&format!("\n{level} ")).next().unwrap();
    let codes = section.lines().filter_map(|line| line.strip_prefix("| `")?.split('`').next());
    codes.map(str::to_owned).collect()
}

fn source(file: &str) -> String {
    std::fs::read_to_string(root().join(file)).unwrap_or_else(|error| panic!("{file}: {error}"))
}

/// Returns the string literals that the match arms of a method return. Most of these methods are private.
fn returned_by(file: &str, signature: &str) -> BTreeSet<String> {
    let text = source(file);
    let (_, rest) = text.split_once(signature).unwrap_or_else(|| panic!("{file} has no {signature}"));
    let body = rest.split("\n    }\n").next().unwrap();
    let literals: BTreeSet<String> = body.split('"').skip(1).step_by(2).map(str::to_owned).collect();
    assert!(literals.len() > 2, "{file}: {signature} returns {literals:?}");
    literals
}

#[test]
fn every_reason_code_is_listed() {
    assert_eq!(documented(PAGE, "## Reason codes"), BadRecord::codes().map(str::to_owned).collect());
}

#[test]
fn every_partition_state_is_listed() {
    let mut states =
        returned_by("framework/engine/src/runtime/supervisor/state.rs", "fn metric_label(&self)");
    states.extend(returned_by("framework/engine/src/model/store/stored_state.rs", "fn as_str("));
    states.extend(returned_by("src/diagnosis.rs", "fn word(self)"));
    // The remaining states are written by SQL statements, or are a constant.
    for (file, before) in [
        ("connectors/sql/src/offsets/partition_state.rs", "state = '"),
        ("connectors/sql/src/offsets/operator.rs", "state = '"),
        ("framework/engine/src/runtime/supervisor/live.rs", "ASSIGNED_ELSEWHERE: &str = \""),
    ] {
        let text = source(file);
        let found = text.split(before).skip(1).filter_map(|rest| rest.split(['\'', '"']).next());
        states.extend(found.map(str::to_owned));
    }
    assert_eq!(documented(PAGE, "## Partition states"), states);
}

#[test]
fn every_stall_cause_is_listed() {
    let causes = returned_by("framework/engine/src/runtime/supervisor/stalls.rs", "fn label(self)");
    assert_eq!(documented(PAGE, "## Stall causes"), causes);
}

#[test]
fn every_exit_code_is_listed() {
    let text = source("src/exit.rs");
    let variants = text.split("pub enum Exit {").nth(1).unwrap().split("\n}").next().unwrap();
    let codes = variants.lines().filter_map(|line| line.split_once(" = ")?.1.strip_suffix(','));
    assert_eq!(documented(PAGE, "## Exit codes"), codes.map(str::to_owned).collect());
}

#[test]
fn every_replay_code_is_listed() {
    let codes = returned_by("framework/engine/src/services/dead_letters/report.rs", "fn code(&self)");
    assert_eq!(documented("docs/operations/bad-records.md", "### When a dead letter is not replayed"), codes);
}
