//! The operator's commands next to running processes: `status`, `events`, `pause`, `resume` and `reset`.

mod load;
mod overtaken;
mod pause;
mod random;
mod ranges;
mod status;

use oncesink_test_support::eventually_within;
use oncesink_test_support::process::Process;
use serde_json::Value;

use crate::harness::{CommandOutput, TIMEOUT, TestDatabase, TestPipeline, command_output};

/// Runs a command line, in which `@` stands for the topic.
async fn command<P: TestDatabase>(pipeline: &TestPipeline<P>, line: &str) -> CommandOutput {
    let line = line.replace('@', &pipeline.topic);
    command_output(pipeline.command(&Vec::from_iter(line.split(' '))).run(TIMEOUT).await)
}

/// Runs a command line that must succeed. The topic's name is `@` in its output too.
async fn output<P: TestDatabase>(pipeline: &TestPipeline<P>, line: &str) -> String {
    command(pipeline, line).await.assert_success().replace(&pipeline.topic, "@")
}

/// Returns one member of each element that a command prints with `--json`.
async fn members<P: TestDatabase>(pipeline: &TestPipeline<P>, line: &str, member: &str) -> Value {
    let elements: Vec<Value> =
        serde_json::from_str(&output(pipeline, &format!("{line} --json")).await).unwrap();
    elements.iter().map(|element| element[member].clone()).collect()
}

/// Waits until `status` shows these states.
async fn wait_for_states<P: TestDatabase>(pipeline: &TestPipeline<P>, states: &[&str]) {
    let shown = || members(pipeline, "status", "effective_state");
    eventually_within(TIMEOUT, shown, |shown| *shown == serde_json::json!(states)).await;
}

/// Waits until the processes together have logged this text so many times.
async fn logged(processes: &[&Process], text: &str, times: usize) {
    let count = async || processes.iter().map(|process| process.text().matches(text).count()).sum::<usize>();
    eventually_within(TIMEOUT, count, |count| *count >= times).await;
}

async fn end(process: Process) {
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
}
