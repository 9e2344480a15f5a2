//! The operator's commands next to running processes: `status`, `events`, `pause` and `resume --dead-letter`.

mod load;
mod pause;
mod ranges;
mod status;

use oncesink_test_support::eventually_within;
use oncesink_test_support::process::Process;
use serde_json::Value;

use crate::commands::{Ended, ended};
use crate::harness::{Home, PATIENCE, Rig};

/// Runs a command line, in which `@` stands for the topic.
async fn command<P: Home>(rig: &Rig<P>, line: &str) -> Ended {
    let line = line.replace('@', &rig.topic);
    ended(rig.command(&Vec::from_iter(line.split(' '))).run(PATIENCE).await)
}

/// Runs a command line that must succeed. The topic's name is `@` in its output too.
async fn output<P: Home>(rig: &Rig<P>, line: &str) -> String {
    command(rig, line).await.done().replace(&rig.topic, "@")
}

/// Returns one member of each element that a command prints with `--json`.
async fn members<P: Home>(rig: &Rig<P>, line: &str, member: &str) -> Value {
    let elements: Vec<Value> = serde_json::from_str(&output(rig, &format!("{line} --json")).await).unwrap();
    elements.iter().map(|element| element[member].clone()).collect()
}

/// Waits until `status` shows these states.
async fn states_become<P: Home>(rig: &Rig<P>, states: &[&str]) {
    let shown = || members(rig, "status", "effective_state");
    eventually_within(PATIENCE, shown, |shown| *shown == serde_json::json!(states)).await;
}

/// Waits until the processes together have logged this text so many times.
async fn logged(processes: &[&Process], text: &str, times: usize) {
    let count = async || processes.iter().map(|process| process.text().matches(text).count()).sum::<usize>();
    eventually_within(PATIENCE, count, |count| *count >= times).await;
}

async fn end(process: Process) {
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0, "{}", process.text());
}
