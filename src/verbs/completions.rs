//! `completions`: the script by which a shell completes verbs and options.

use clap::CommandFactory;
use clap_complete::Shell;
use serde_json::json;

use crate::arguments::Arguments;
use crate::exit::{Exit, Failed};
use crate::output::Output;

pub(crate) fn run(shell: Shell, output: Output) -> Result<Exit, Failed> {
    // Into memory first: the generator panics at a closed pipe.
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Arguments::command(), "oncesink", &mut script);
    let script = String::from_utf8_lossy(&script);
    output.print(&json!({ "script": script }), &script)?;
    Ok(Exit::Done)
}
