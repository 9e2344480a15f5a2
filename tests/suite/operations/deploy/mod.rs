//! Checks the files in `deploy/` against the running command.

mod chart;
mod dashboard;
mod managers;
mod prometheus;
mod templates;

use std::path::PathBuf;

use oncesink_test_support::documents::root;
use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Launch;
use oncesink_test_support::scrape::Http;

use crate::harness::{CommandOutput, TIMEOUT, TestPipeline, command_output};

const MANIFEST: &str = "kubernetes/oncesink.yaml";
const MANUAL: &str = "docs/operations/kubernetes.md";

fn path(name: &str) -> PathBuf {
    root().join("deploy").join(name)
}

fn text(name: &str) -> String {
    std::fs::read_to_string(path(name)).expect("a file of deploy/")
}

async fn output(launch: Launch) -> CommandOutput {
    command_output(launch.run(TIMEOUT).await)
}

fn fixture(name: &str) -> String {
    std::fs::read_to_string(root().join("tests/suite/operations/deploy").join(name)).unwrap()
}

/// Returns the rest of each line that begins with this key.
fn values<'t>(text: &'t str, key: &str) -> Vec<&'t str> {
    let values = Vec::from_iter(text.lines().filter_map(|line| line.trim().strip_prefix(key)));
    assert!(!values.is_empty(), "no {key}");
    values
}

async fn send_bad_record(pipeline: &TestPipeline) {
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value("no JSON")]).await;
}
