//! Rebuilding a table beside the live one, and undoing what a sink has written.

mod swap;
mod undo;
mod undo_loss;
mod undo_writers;

use oncesink_test_support::process::Launch;

use crate::harness::{CommandOutput, TIMEOUT, TestDatabase, TestPipeline, command_output};

/// Runs the command with a configuration file.
fn launch(file: &str, line: &str) -> Launch {
    Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", file).args(line.split(' '))
}

async fn run(file: &str, line: &str) -> CommandOutput {
    command_output(launch(file, line).run(TIMEOUT).await)
}

/// Runs the command with the pipeline's configuration. `%` stands for the topic.
async fn run_in<P: TestDatabase>(pipeline: &TestPipeline<P>, line: &str) -> CommandOutput {
    run(&pipeline.config(), &line.replace('%', &pipeline.topic)).await
}
